package repair

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// rate identifies a quota of limits.maxActive or limits.maxPerHour. By default each storm and incident has its own, so that it delays
// no other fault.
type rate struct {
	hourly bool
	shared faults.Fault
}

// rateFor returns the quota of maxActive or of maxPerHour that a repair needs and uses.
func (r *Result) rateFor(m *fettlev1alpha1.Maintenance, hourly bool) *planner.Quota {
	key := rate{hourly: hourly}
	if !r.setsRate(hourly) {
		key.shared = r.sharedFaultOf(m)
	}
	switch {
	case r.rates[key] != nil:
	case hourly:
		r.rates[key] = &planner.Quota{Free: r.limits.MaxPerHour, Wait: limitWait(planner.MaxPerHour, r.policy.Name, "maxPerHour", r.limits.MaxPerHour)}
	default:
		r.rates[key] = &planner.Quota{Free: r.limits.MaxActive, Wait: limitWait(planner.MaxActive, r.policy.Name, "maxActive", r.limits.MaxActive), Concurrent: true}
	}
	return r.rates[key]
}

// setsRate reports whether the spec has maxActive or maxPerHour. Such a limit holds for all repairs together.
func (r *Result) setsRate(hourly bool) bool {
	set := cmp.Or(r.policy.Spec.Limits, &fettlev1alpha1.RepairLimits{})
	if hourly {
		return set.MaxPerHour != nil
	}
	return set.MaxActive != nil
}

// sharedFaultOf returns the fault of a repair if that is a storm or an incident, and otherwise the zero value.
func (r *Result) sharedFaultOf(m *fettlev1alpha1.Maintenance) faults.Fault {
	if isOpen(m) {
		if o := r.occurrenceFor(m); o.isShared() {
			return o.Fault
		}
		return faults.Fault{}
	}
	if t := maintenance.FaultOf(m); t != nil && slices.ContainsFunc(r.storms, func(s *storm) bool { return faultOfStorm(s.Storm) == faults.OfTrigger(t) }) {
		return faults.OfTrigger(t)
	}
	mark := IncidentOf(m)
	return mark.Fault
}

// useRates counts the repairs that drain their node or run a step, and those that have begun to within an hour.
func (e *evaluation) useRates() {
	for _, m := range e.owned {
		if !usesRates(m) {
			continue
		}
		if e.isActive(m) && !awaitsOthers(m) {
			e.rateFor(m, false).Free--
		}
		start := m.Status.StartTime
		if replaced := maintenance.ReplacementTime(m); !replaced.IsZero() { // the drain may have taken hours
			start = &metav1.Time{Time: replaced}
		}
		switch {
		case !countsPerHour(m):
		case start == nil && e.Occupying[m.Name]:
			e.rateFor(m, true).Free--
		case e.isWithin(start, time.Hour):
			e.rateFor(m, true).Free--
			e.dueAt(start.Add(time.Hour))
		}
	}
}

// usesRates reports whether a repair counts against maxActive and maxPerHour. An urgent one that ends without a step does not.
func usesRates(m *fettlev1alpha1.Maintenance) bool {
	if maintenance.OnlyQuarantines(m) {
		return false
	}
	endedWithoutStep := m.Finished() && !hasStartedStep(m)
	return !endedWithoutStep || !maintenance.IsUrgent(m)
}

// quotasFor returns the quotas that the steps of a repair need. The doubling groups of a cured incident replace the default rates.
func (r *Result) quotasFor(m *fettlev1alpha1.Maintenance) (all []*planner.Quota) {
	o := r.occurrenceFor(m)
	if o.spared {
		all = append(all, &o.storm.spare)
	}
	if o.incident != nil && !o.incident.isCuredRack() {
		all = append(all, &o.incident.quota)
	}
	inGroups := o.incident.has(cured) && !slices.ContainsFunc(m.Spec.Steps, keepsDefaultRates)
	needsRate := func(hourly bool) bool { return !inGroups || r.setsRate(hourly) }
	if needsRate(false) {
		all = append(all, r.rateFor(m, false))
	}
	if countsPerHour(m) && needsRate(true) {
		all = append(all, r.rateFor(m, true))
	}
	return all
}

// keepsDefaultRates reports whether the default rates apply to a step even in a cured incident. For a provider step, see
// maintenance.ReportsHost.
func keepsDefaultRates(s fettlev1alpha1.MaintenanceStep) bool {
	switch s.Action() {
	case fettlev1alpha1.StepReboot, fettlev1alpha1.StepRestartUnits, fettlev1alpha1.StepQuarantine, fettlev1alpha1.StepProvider:
		return false
	}
	return true
}
