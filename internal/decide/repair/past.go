package repair

import (
	"maps"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// FirstDue returns the rule that repairs a node with one lasting fault, or nil. due is as in faults.Match. It ignores the
// policy's selector, mode and limits.
func FirstDue(spec *fettlev1alpha1.RepairPolicySpec, health faults.Health) (rule *fettlev1alpha1.RepairRule, due time.Time) {
	for i := range spec.Rules {
		found := health.Match(spec.Rules[i].When)
		if found == nil {
			continue
		}
		if rule == nil || found.Due.Before(due) {
			rule = &spec.Rules[i]
			due = found.Due
		}
	}
	return rule, due
}

// Incidents returns the groups of faults that are incidents by the default limits. all must be sorted by their beginning, and
// so is the result.
func Incidents[T any](all []T, describe func(T) (node string, _ faults.Onset)) (incidents [][]T) {
	onset := func(f T) (string, time.Time) {
		node, o := describe(f)
		return node, o.Since
	}
	members := map[faults.Fault][]T{}
	for _, f := range all {
		if _, o := describe(f); spread.CanBeIncident(o.Reason) {
			members[o.Fault] = append(members[o.Fault], f)
		}
	}
	for _, fault := range slices.SortedFunc(maps.Keys(members), compareFaults) {
		for _, b := range spread.Bursts(members[fault], onset) {
			incidents = append(incidents, members[fault][b.First:b.End])
		}
	}
	slices.SortStableFunc(incidents, func(a, b []T) int {
		_, first := describe(a[0])
		_, second := describe(b[0])
		return first.Since.Compare(second.Since)
	})
	return incidents
}
