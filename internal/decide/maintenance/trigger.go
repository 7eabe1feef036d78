package maintenance

import (
	"cmp"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

// fault reads the fault of a repair again. A Maintenance without one has faultGone.
func (v *view) fault() faultState {
	r := v.m.Spec.Repair
	if r == nil {
		return faultGone
	}
	h := v.Health
	if p := v.reported(); p != nil && len(p.Failing) > 0 {
		h.Checks = slices.Clone(h.Checks)
		for _, c := range p.Failing {
			h.Checks = append(h.Checks, c.HostCheck())
		}
	}
	return stateOfFault(h, r.When, v.m.Status.Trigger)
}

// hasHealed reports whether the Maintenance is a repair whose fault is gone.
func (v *view) hasHealed() bool { return isRepair(v.m) && v.fault() == faultGone }

// recordTrigger stores the present form of the fault, if it matches.
func (v *view) recordTrigger() {
	r := v.m.Spec.Repair
	if r == nil || v.Health.Node == nil {
		return
	}
	if f := v.Health.Match(r.When); f != nil {
		f.Trigger.Policy = r.Policy
		f.Trigger.Rule = r.Rule
		v.m.Status.Trigger = &f.Trigger
		v.recordFaultBoot()
	}
}

// triggerOf returns the fault as last seen, or the zero Trigger.
func triggerOf(m *fettlev1alpha1.Maintenance) fettlev1alpha1.Trigger {
	return *cmp.Or(m.Status.Trigger, &fettlev1alpha1.Trigger{})
}

// isTriggeredBy reports whether the fault as last seen is from a check.
func isTriggeredBy(m *fettlev1alpha1.Maintenance, check string) bool {
	return m.Status.Trigger != nil && m.Status.Trigger.Check == check
}

// faultState is the present state of the fault of a repair.
type faultState uint8

const (
	// faultPresent includes a fault whose reporter has fallen silent.
	faultPresent faultState = iota
	// faultUnclear means that the check no longer matches, but has no result or is fatal for another reason.
	faultUnclear
	faultGone
)

// stateOfFault reads the fault of a repair again. trigger is the fault as last seen, or nil.
func stateOfFault(h faults.Health, when []fettlev1alpha1.FaultMatch, trigger *fettlev1alpha1.Trigger) faultState {
	switch {
	case h.Match(when) != nil:
		return faultPresent
	case trigger == nil:
		return faultGone
	case trigger.Condition != "":
		// A node that passes from Unknown to False, as in a reboot, has not recovered.
		if c := h.Condition(trigger.Condition); c != nil && faults.Unhealthy(trigger.Condition, c.Status) {
			return faultPresent
		}
		return faultGone
	case !h.Reporting && wouldSilence(h, trigger):
		return faultGone
	case !h.Reporting:
		return faultPresent
	case slices.ContainsFunc(h.Checks, func(c fettlev1alpha1.HostCheck) bool {
		return c.Check == trigger.Check && c.Status != faults.CheckDegraded
	}):
		return faultUnclear
	}
	return faultGone
}
