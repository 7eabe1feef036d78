package lint

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/calendar"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/text"
)

// These checks find what the API server accepts, but the controller cannot use.

func checkRepairPolicy(policy *fettlev1alpha1.RepairPolicy) (errs field.ErrorList, warnings []string) {
	for _, f := range repair.Review(&policy.Spec, nil) {
		if f.Reason != "" {
			warnings = append(warnings, rulePath(f.Rule).Child("when").Index(f.Entry).String()+" of "+f.Message)
		}
	}
	protectsNothing := eviction.OwnJobs(policy.Spec.PodNonInterruptLabels).ProtectsNothing()
	for i := range policy.Spec.Rules {
		if protectsNothing && policy.Spec.Rules[i].FinishJobs {
			warnings = append(warnings, rulePath(i).Child("finishJobs").String()+" lets no job finish, because podNonInterruptLabels is empty; select the jobs, or remove that field")
		}
		warnings = append(warnings, unreachable(rulePath(i).Child("steps"), policy.Spec.Rules[i].Steps)...)
	}
	return repair.Validate(&policy.Spec), warnings
}

func rulePath(index int) *field.Path { return field.NewPath("spec", "rules").Index(index) }

// repairNotes describes how a policy is read where that may be just what its author wants. Rules usually have fallbacks on purpose.
func repairNotes(where string, policy *fettlev1alpha1.RepairPolicy) (notes []string) {
	for _, f := range repair.Review(&policy.Spec, nil) {
		if f.Reason == "" {
			notes = append(notes, where+": "+f.Message)
		}
	}
	for i := range policy.Spec.Rules {
		steps := policy.Spec.Rules[i].Steps
		for j, step := range steps {
			if p := step.Provider; p != nil {
				notes = append(notes, where+": "+rulePath(i).Child("steps").Index(j).String()+" needs "+text.Join(" and ", p.Label, p.FaultAnnotation)+" in the chart value controller.providerKeys")
			}
		}
		if slices.ContainsFunc(steps, func(s fettlev1alpha1.MaintenanceStep) bool { return s.RunPackage != nil }) {
			for _, fallback := range fallbacks(rulePath(i).Child("steps"), steps) {
				notes = append(notes, where+": "+fallback)
			}
		}
	}
	return notes
}

func checkMaintenance(m *fettlev1alpha1.Maintenance) (field.ErrorList, []string) {
	spec := field.NewPath("spec")
	errs := checkSelector(spec.Child("podNonInterruptLabels"), m.Spec.PodNonInterruptLabels)
	for i := range m.Spec.Steps {
		errs = append(errs, maintenance.ValidatePackage(spec.Child("steps").Index(i).Child("runPackage"), m.Spec.Steps[i].RunPackage)...)
	}
	if m.Spec.Verify != nil {
		errs = append(errs, maintenance.ValidatePackage(spec.Child("verify", "package"), m.Spec.Verify.Package)...)
	}
	warnings := unreachable(spec.Child("steps"), m.Spec.Steps)
	if m.Spec.Repair == nil {
		for _, fallback := range fallbacks(spec.Child("steps"), m.Spec.Steps) {
			warnings = append(warnings, fallback+"; to run both, create one Maintenance after the other")
		}
	}
	return errs, warnings
}

func checkFleetPolicy(policy *fettlev1alpha1.FleetPolicy) (errs field.ErrorList, _ []string) {
	spec := field.NewPath("spec")
	_, errs = eviction.FleetJobs(&policy.Spec).Parse()
	for i := range policy.Spec.Windows {
		if err := calendar.Validate(&policy.Spec.Windows[i]); err != nil {
			errs = append(errs, field.Invalid(spec.Child("windows").Index(i), field.OmitValueType{}, err.Error()))
		}
	}
	for i := range policy.Spec.Freezes {
		errs = append(errs, checkSelector(spec.Child("freezes").Index(i).Child("nodeSelector"), policy.Spec.Freezes[i].NodeSelector)...)
	}
	return errs, nil
}

func checkSelector(at *field.Path, selector *metav1.LabelSelector) field.ErrorList {
	if _, err := metav1.LabelSelectorAsSelector(selector); err != nil {
		return field.ErrorList{field.Invalid(at, field.OmitValueType{}, err.Error())}
	}
	return nil
}
