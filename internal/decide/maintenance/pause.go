package maintenance

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func (in *Input) paused() bool { return in.Pause != planner.Wait{} }

// defersNextStep reports whether the current attempt stays open although it has a result. The next step or the quarantine
// would cordon the node during a fleet-wide pause.
func (v *view) defersNextStep() bool { return v.paused() && !IsCancelled(v.m) }

func (v *view) waitForResume() bool {
	v.waitFor(v.m.Status.Phase, string(v.Pause.Reason), v.Pause.Message())
	return false
}

// restartTimeoutAfterPause gives an attempt its full time again if a pause has kept its action from running.
func (v *view) restartTimeoutAfterPause() {
	if v.paused() || !v.waitedFor(planner.FleetPaused) {
		return
	}
	a := Current(v.m)
	switch attemptStateOf(a) {
	case preparing:
		a.StartTime = v.now
	case acting:
		if awaitsNodeWrite(v.m) || v.m.Status.Phase == fettlev1alpha1.MaintenanceDraining {
			a.ActionTime = &v.now
		}
	}
}

// restartGateAfterOtherController gives a verification its full time again once another controller has left the node.
func (v *view) restartGateAfterOtherController() {
	a := running(v.m)
	resumed := !v.stoppedBy(planner.OtherController) && v.waitedFor(planner.OtherController)
	if resumed && attemptStateOf(a) == verifying {
		a.VerifyTime = &v.now
	}
}

// waitedFor reports whether the stored status has a reason to wait.
func (v *view) waitedFor(reason planner.Reason) bool {
	wait := v.Maintenance.Status.WaitingFor
	return wait != nil && wait.Reason == string(reason)
}
