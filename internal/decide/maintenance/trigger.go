package maintenance

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// fault reads the fault of a repair again. A Maintenance without one has faultGone.
func (v *view) fault() faultState {
	r := v.m.Spec.Repair
	if r == nil {
		return faultGone
	}
	h := v.Health
	if p := v.reported(); p != nil && len(p.Failing) > 0 {
		h.Checks = append([]fettlev1alpha1.HostCheck(nil), h.Checks...)
		for _, c := range p.Failing {
			h.Checks = append(h.Checks, c.HostCheck())
		}
	}
	return h.faultState(r.When, v.m.Status.Trigger)
}

// recordTrigger stores the present form of the fault, if it matches.
func (v *view) recordTrigger() {
	r := v.m.Spec.Repair
	if r == nil || v.Health.Node == nil {
		return
	}
	if f := v.Health.Match(r.When); f != nil {
		f.Trigger.Policy, f.Trigger.Rule = r.Policy, r.Rule
		v.m.Status.Trigger = &f.Trigger
		v.recordFaultBoot()
	}
}
