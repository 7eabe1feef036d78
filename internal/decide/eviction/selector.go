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
	// ServicePods is the field of the FleetPolicy. It applies only to the pods that no other selector names.
	ServicePods []metav1.LabelSelector `json:",omitempty"`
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
	if len(spec.ProtectedPods)+len(spec.ServicePods) == 0 {
		return OwnJobs(spec.PodNonInterruptLabels)
	}
	return &JobSelector{PodNonInterruptLabels: spec.PodNonInterruptLabels, ProtectedPods: spec.ProtectedPods, ServicePods: spec.ServicePods}
}

// NamesJobs reports whether s, which may be nil, has protectedPods. Rollouts then wait for unnamed jobs too.
func (s *JobSelector) NamesJobs() bool { return s != nil && len(s.ProtectedPods) > 0 }

// Protects reports whether s, which may be nil, can protect any pod.
func (s *JobSelector) Protects() bool {
	return s != nil && (!isEmpty(s.PodNonInterruptLabels) || len(s.ProtectedPods) > 0)
}

// ProtectsNothing reports whether s, which may be nil, is an explicit choice of no pod.
func (s *JobSelector) ProtectsNothing() bool { return s != nil && !s.Protects() }

// Parse returns the valid selectors of s that protect pods, and an error for each invalid selector of any kind. s may be nil.
func (s *JobSelector) Parse() (parsed []labels.Selector, errs field.ErrorList) {
	if s == nil {
		return nil, nil
	}
	var protected, services selectorList
	if !isEmpty(s.PodNonInterruptLabels) {
		protected.add(field.NewPath("spec", "podNonInterruptLabels"), s.PodNonInterruptLabels)
	}
	protected.addAll("protectedPods", s.ProtectedPods)
	services.addAll("servicePods", s.ServicePods)
	return protected.valid, append(protected.errs, services.errs...)
}

// Unnamed returns UnnamedJobs for the valid servicePods of s, which may be nil.
func (s *JobSelector) Unnamed() labels.Selector {
	var services selectorList
	if s != nil {
		services.addAll("servicePods", s.ServicePods)
	}
	return UnnamedJobs(services.valid...)
}

// selectorList collects the results of parsing.
type selectorList struct {
	valid []labels.Selector
	errs  field.ErrorList
}

func (l *selectorList) addAll(name string, written []metav1.LabelSelector) {
	for i := range written {
		l.add(field.NewPath("spec", name).Index(i), &written[i])
	}
}

func (l *selectorList) add(at *field.Path, written *metav1.LabelSelector) {
	switch selector, err := metav1.LabelSelectorAsSelector(written); {
	case err != nil:
		l.errs = append(l.errs, field.Invalid(at, field.OmitValueType{}, err.Error()))
	case selector.Empty():
		l.errs = append(l.errs, field.Required(at, "set matchLabels or matchExpressions, or remove this entry"))
	default:
		l.valid = append(l.valid, selector)
	}
}

func isEmpty(s *metav1.LabelSelector) bool {
	return s == nil || len(s.MatchLabels)+len(s.MatchExpressions) == 0
}
