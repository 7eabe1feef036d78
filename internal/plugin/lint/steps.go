package lint

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// lastResorts are the steps that nobody expects to run after a step that has worked.
var lastResorts = []fettlev1alpha1.StepAction{fettlev1alpha1.StepReplace, fettlev1alpha1.StepProvider, fettlev1alpha1.StepQuarantine}

// fallbacks describes the steps that can be mistaken for the next part of a sequence.
func fallbacks(at *field.Path, steps []fettlev1alpha1.MaintenanceStep) (all []string) {
	for i := 1; i < len(steps) && steps[i-1].Quarantine == nil; i++ {
		before := steps[i-1].Action()
		action := steps[i].Action()
		if slices.Contains(lastResorts, action) || before == fettlev1alpha1.StepReboot && action == fettlev1alpha1.StepExternal {
			continue
		}
		all = append(all, fmt.Sprintf("%s is a fallback: %s runs only if %s fails", at.Index(i), action, before))
	}
	return all
}

// unreachable warns about a step after a quarantine.
func unreachable(at *field.Path, steps []fettlev1alpha1.MaintenanceStep) []string {
	for i := 1; i < len(steps); i++ {
		if steps[i-1].Quarantine != nil {
			return []string{fmt.Sprintf("%s never runs, because quarantine ends the Maintenance; put quarantine last", at.Index(i))}
		}
	}
	return nil
}
