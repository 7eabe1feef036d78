package maintenance

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Deadline returns when the node must be back from the action of an attempt, which must have been requested. It is zero for an
// action without a limit. gate is the FleetPolicy's health gate, or nil.
func Deadline(m *fettlev1alpha1.Maintenance, a *fettlev1alpha1.Attempt, gate *fettlev1alpha1.HealthGate) time.Time {
	if int(a.Step) >= len(m.Spec.Steps) || timeoutOf(m, a) == 0 {
		return time.Time{}
	}
	if a.VerifyTime == nil {
		return a.ActionTime.Add(timeoutOf(m, a))
	}
	v := &view{m: m}
	v.Gate = gate
	return a.VerifyTime.Add(planner.GateTime(v.gate(a, false)))
}
