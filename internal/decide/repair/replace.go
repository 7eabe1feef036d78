package repair

import (
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Replaces reports whether a rule of a policy has the step replace.
func Replaces(policy *fettlev1alpha1.RepairPolicy) bool {
	return slices.ContainsFunc(policy.Spec.Rules, func(r fettlev1alpha1.RepairRule) bool { return maintenance.Replaces(r.Steps) })
}

// countsPerHour reports whether limits.maxPerHour applies to a repair. A replacement has a new name, so no other limit stops a loop
// of them.
func countsPerHour(m *fettlev1alpha1.Maintenance) bool {
	mayReplace := !m.Finished() && maintenance.MayReplace(m.Spec.Steps)
	return maintenance.IsUrgent(m) || mayReplace || !maintenance.ReplacementTime(m).IsZero()
}

// limitLateReplacements applies limits.maxPerHour again to replacements that were admitted more than an hour ago. They take a
// slot only once they wait for it, because a long drain would otherwise starve other repairs.
func (e *evaluation) limitLateReplacements() {
	var late []*fettlev1alpha1.Maintenance
	for _, m := range e.owned {
		if maintenance.IsLateReplacement(m, e.Now) {
			late = append(late, m)
		}
	}
	slices.SortFunc(late, func(a, b *fettlev1alpha1.Maintenance) int { return strings.Compare(a.Name, b.Name) })
	for _, m := range late {
		switch quota := e.rateFor(m, true); {
		case quota.Free <= 0:
			e.beyondHourly = append(e.beyondHourly, m)
		case waitReasonOf(m) == planner.MaxPerHour:
			quota.Free--
			e.withinHourly = append(e.withinHourly, m)
		}
	}
}
