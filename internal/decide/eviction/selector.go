package eviction

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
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

// NamesJobs reports whether s, which may be nil, has protectedPods. Rollouts then wait for unnamed jobs too.
func (s *JobSelector) NamesJobs() bool { return s != nil && len(s.ProtectedPods) > 0 }

// Protects reports whether s, which may be nil, can protect any pod.
func (s *JobSelector) Protects() bool {
	return s != nil && (!isEmpty(s.PodNonInterruptLabels) || len(s.ProtectedPods) > 0)
}

// ProtectsNothing reports whether s, which may be nil, is an explicit choice of no pod.
func (s *JobSelector) ProtectsNothing() bool { return s != nil && !s.Protects() }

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
