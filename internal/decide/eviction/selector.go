package eviction

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/podstate"
)

// JobSelector selects the pods that match any of its label selectors. A nil JobSelector means that the user has not chosen the
// protected pods, which differs from choosing none.
type JobSelector struct {
	// PodNonInterruptLabels protects no pod if it is nil or empty.
	PodNonInterruptLabels *metav1.LabelSelector
	// ProtectedPods is the field of the FleetPolicy. An empty entry is an error.
	ProtectedPods []metav1.LabelSelector
}

// OwnJobs returns the JobSelector for the podNonInterruptLabels of a spec, or nil if that is nil.
func OwnJobs(selector *metav1.LabelSelector) *JobSelector {
	if selector == nil {
		return nil
	}
	return &JobSelector{PodNonInterruptLabels: selector}
}

// FleetJobs returns the JobSelector of the FleetPolicy, or nil if it has none.
func FleetJobs(spec *fettlev1alpha1.FleetPolicySpec) *JobSelector {
	if len(spec.ProtectedPods) == 0 {
		return OwnJobs(spec.PodNonInterruptLabels)
	}
	return &JobSelector{PodNonInterruptLabels: spec.PodNonInterruptLabels, ProtectedPods: spec.ProtectedPods}
}

// Protects reports whether s, which may be nil, can protect any pod.
func (s *JobSelector) Protects() bool {
	return s != nil && (!isEmpty(s.PodNonInterruptLabels) || len(s.ProtectedPods) > 0)
}

// Parse returns the valid selectors of s, which may be nil, and an error for each of the others.
func (s *JobSelector) Parse() (parsed []labels.Selector, errs field.ErrorList) {
	if s == nil {
		return nil, nil
	}
	add := func(at *field.Path, written *metav1.LabelSelector) {
		switch selector, err := metav1.LabelSelectorAsSelector(written); {
		case err != nil:
			errs = append(errs, field.Invalid(at, field.OmitValueType{}, err.Error()))
		case selector.Empty():
			errs = append(errs, field.Required(at, "set matchLabels or matchExpressions, or remove this entry"))
		default:
			parsed = append(parsed, selector)
		}
	}
	if !isEmpty(s.PodNonInterruptLabels) {
		add(field.NewPath("spec", "podNonInterruptLabels"), s.PodNonInterruptLabels)
	}
	for i := range s.ProtectedPods {
		add(field.NewPath("spec", "protectedPods").Index(i), &s.ProtectedPods[i])
	}
	return parsed, errs
}

func isEmpty(s *metav1.LabelSelector) bool {
	return s == nil || len(s.MatchLabels)+len(s.MatchExpressions) == 0
}

// PossibleJobs selects the pods that may be jobs although no selector names them. Its labels leave out the pods of Deployments and
// DaemonSets, so that the API server need not send them. Use it with IsJob.
var PossibleJobs = func() labels.Selector {
	selector, _ := labels.Parse("!pod-template-hash,!pod-template-generation") // it is valid
	return guess{selector}
}()

type guess struct{ labels.Selector }

// IsGuess reports whether a selector is PossibleJobs.
func IsGuess(s labels.Selector) bool {
	_, is := s.(guess)
	return is
}

// IsJob reports whether a selector protects a pod. One that has ended is no job.
func IsJob(pod *corev1.Pod, selector labels.Selector) bool {
	if IsGuess(selector) && isServer(pod) {
		return false
	}
	return selector.Matches(labels.Set(pod.Labels)) && !podstate.HasEnded(pod)
}

// isServer reports whether a pod never ends by itself, and loses no work if it is evicted.
func isServer(pod *corev1.Pod) bool {
	if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror {
		return true
	}
	switch owner := cmp.Or(metav1.GetControllerOf(pod), &metav1.OwnerReference{}); owner.Kind {
	case "DaemonSet", "ReplicaSet":
		return true
	case slinkyWorkerKind:
		return strings.HasPrefix(owner.APIVersion, slinkyGroup+"/") && !RunsSlurmJobs(pod)
	}
	return false
}
