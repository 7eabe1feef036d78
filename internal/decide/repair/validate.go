package repair

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Validate returns the errors of a policy that its schema does not find.
func Validate(spec *fettlev1alpha1.RepairPolicySpec) field.ErrorList {
	var errs field.ErrorList
	at := field.NewPath("spec")
	selector := func(name string, s *metav1.LabelSelector) {
		if _, err := metav1.LabelSelectorAsSelector(s); err != nil {
			errs = append(errs, field.Invalid(at.Child(name), field.OmitValueType{}, err.Error()))
		}
	}
	verify := func(at *field.Path, v *fettlev1alpha1.RepairVerification) {
		if v != nil {
			errs = append(errs, maintenance.ValidatePackage(at.Child("verify", "package"), v.Package)...)
		}
	}
	selector("nodeSelector", &spec.NodeSelector)
	selector("podNonInterruptLabels", spec.PodNonInterruptLabels)
	verify(at, spec.Verify)
	for i := range spec.Rules {
		rule := &spec.Rules[i]
		at := at.Child("rules").Index(i)
		verify(at, rule.Verify)
		for j := range rule.Steps {
			errs = append(errs, maintenance.ValidatePackage(at.Child("steps").Index(j).Child("runPackage"), rule.Steps[j].RunPackage)...)
		}
	}
	return errs
}

// Templates returns the distinct templates of a policy's external steps.
func Templates(spec *fettlev1alpha1.RepairPolicySpec) (all []fettlev1alpha1.ObjectReference) {
	for i := range spec.Rules {
		for _, step := range spec.Rules[i].Steps {
			if step.External != nil && !slices.Contains(all, step.External.Template) {
				all = append(all, step.External.Template)
			}
		}
	}
	return all
}

// excludeLabel is the label with which users of medik8s keep remediation off a node.
const excludeLabel = "remediation.medik8s.io/exclude-from-remediation"

// Selector returns a function that reports whether a policy selects a node. An invalid selector selects none.
func Selector(spec *fettlev1alpha1.RepairPolicySpec) func(*corev1.Node) bool {
	selector, err := metav1.LabelSelectorAsSelector(&spec.NodeSelector)
	if err != nil {
		selector = labels.Nothing()
	}
	requirements, _ := selector.Requirements()
	return func(node *corev1.Node) bool {
		roles := planner.ControlPlaneRoles(node.Labels)
		eligible := len(roles) == 0 || slices.ContainsFunc(requirements, func(r labels.Requirement) bool { return slices.Contains(roles, r.Key()) })
		excluded := nodewrightv1alpha1.IsIgnored(node.Labels) || node.Labels[excludeLabel] == "true"
		return eligible && !excluded && selector.Matches(nodelabels.Set(node.Labels))
	}
}
