package maintenance

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

// stepKind describes an action.
type stepKind struct {
	// agent is true if the node's agent performs the action.
	agent bool
	// cordons is true if the node is cordoned and drained first.
	cordons bool
	// reboots is true if the action reboots or power cycles the node.
	reboots bool
	// replaces is true if the action can destroy the machine and its local disks.
	replaces bool
	// timeout is the default limit for the action, or zero for none.
	timeout time.Duration
}

var stepKinds = map[fettlev1alpha1.StepAction]stepKind{
	fettlev1alpha1.StepRestartUnits:  {agent: true, timeout: 5 * time.Minute},
	fettlev1alpha1.StepRunPackage:    {agent: true, cordons: true, timeout: time.Hour},
	fettlev1alpha1.StepVerifyPackage: {agent: true, cordons: true, timeout: time.Hour},
	fettlev1alpha1.StepTestGPUs:      {agent: true, cordons: true},
	fettlev1alpha1.StepVerifyGPUs:    {agent: true},
	fettlev1alpha1.StepReboot:        {agent: true, cordons: true, reboots: true, timeout: 30 * time.Minute},
	fettlev1alpha1.StepExternal:      {cordons: true, reboots: true, timeout: 30 * time.Minute},
	fettlev1alpha1.StepReplace:       {cordons: true, replaces: true, timeout: 30 * time.Minute},
	fettlev1alpha1.StepProvider:      {cordons: true, reboots: true, replaces: true, timeout: 21 * 24 * time.Hour},
	fettlev1alpha1.StepHold:          {cordons: true},
}

// Reboots reports whether an action reboots or power cycles the node.
func Reboots(action fettlev1alpha1.StepAction) bool { return stepKinds[action].reboots }

// endsPods reports whether an action ends every process on the node, and so the pods that cannot terminate.
func endsPods(action fettlev1alpha1.StepAction) bool {
	return Reboots(action) || action == fettlev1alpha1.StepReplace
}

// drains reports whether an action needs the node drained now. A silent node cannot stop its pods, which must not delay its
// power cycle or its replacement.
func drains(action fettlev1alpha1.StepAction, h faults.Health) bool {
	worksOnDeadNode := action == fettlev1alpha1.StepExternal || stepKinds[action].replaces
	if worksOnDeadNode && h.IsSilent() {
		return false
	}
	return stepKinds[action].cordons
}

// timeoutOf returns the limit for the action of an attempt.
func timeoutOf(m *fettlev1alpha1.Maintenance, a *fettlev1alpha1.Attempt) time.Duration {
	if IsLabeling(m) { // a write that keeps failing must not use a slot for weeks
		return stepKinds[fettlev1alpha1.StepReplace].timeout
	}
	if limit := m.Spec.Steps[a.Step].Timeout; limit != nil && !isTest(a) {
		return limit.Duration
	}
	if testsGPUs(a) {
		return gpuTestTimeout(m)
	}
	return stepKinds[a.Action].timeout
}

// Current returns the attempt that is in progress, or nil if the Maintenance is not active.
func Current(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.Attempt {
	if !m.Active() || m.Status.Admission == nil {
		return nil
	}
	return lastAttempt(&m.Status)
}

// running returns the attempt of an active Maintenance or of a recheck, or nil.
func running(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.Attempt {
	return cmp.Or(Current(m), Rechecking(m))
}

// Cordons reports whether a Maintenance needs its node cordoned.
func Cordons(m *fettlev1alpha1.Maintenance) bool {
	switch {
	case m.Quarantines():
		return true
	case m.Finished():
		return false
	case m.Status.CloseTime != nil:
		return true
	}
	stepCordons := func(a fettlev1alpha1.Attempt) bool { return stepKinds[a.Action].cordons }
	return m.Active() && slices.ContainsFunc(m.Status.Attempts, stepCordons)
}

// isOver reports whether a Maintenance has ended, and has no quarantine that keeps its node.
func isOver(m *fettlev1alpha1.Maintenance) bool { return m.Finished() && !m.Quarantines() }

// Acted reports whether a Maintenance has requested any action.
func Acted(m *fettlev1alpha1.Maintenance) bool {
	return slices.ContainsFunc(m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool { return a.ActionTime != nil })
}

// Holds reports whether the current step of a Maintenance, or else its first, is a hold.
func Holds(m *fettlev1alpha1.Maintenance) bool {
	if a := Current(m); a != nil {
		return a.Action == fettlev1alpha1.StepHold
	}
	return firstAction(m) == fettlev1alpha1.StepHold
}

// OnlyTakesOut reports whether a Maintenance begins with a hold or a quarantine, which change nothing on the host.
func OnlyTakesOut(m *fettlev1alpha1.Maintenance) bool {
	return firstAction(m) == fettlev1alpha1.StepHold || firstAction(m) == fettlev1alpha1.StepQuarantine
}

// StepCordons reports whether a step cordons its node.
func StepCordons(action fettlev1alpha1.StepAction) bool {
	return stepKinds[action].cordons || action == fettlev1alpha1.StepQuarantine
}

// StartsWithDrain reports whether the first step that a Maintenance runs needs an empty node.
func StartsWithDrain(m *fettlev1alpha1.Maintenance) bool { return stepKinds[firstAction(m)].cordons }

// StartsWithReboot reports whether the first step that a Maintenance runs is a reboot.
func StartsWithReboot(m *fettlev1alpha1.Maintenance) bool {
	return firstAction(m) == fettlev1alpha1.StepReboot
}

func firstStep(m *fettlev1alpha1.Maintenance) int {
	if !isRepair(m) {
		return 0
	}
	return int(m.Spec.Repair.FirstStep)
}

func firstAction(m *fettlev1alpha1.Maintenance) fettlev1alpha1.StepAction {
	return actionAt(m, firstStep(m))
}

// actionAt returns the action of a step. Every ladder ends in quarantine.
func actionAt(m *fettlev1alpha1.Maintenance, step int) fettlev1alpha1.StepAction {
	if step >= len(m.Spec.Steps) {
		return fettlev1alpha1.StepQuarantine
	}
	return m.Spec.Steps[step].Action()
}

// hasTest reports whether the verification of a Maintenance has the active test with an action.
func hasTest(m *fettlev1alpha1.Maintenance, action fettlev1alpha1.StepAction) bool {
	if action == fettlev1alpha1.StepVerifyGPUs {
		return gpuTestOf(m) != nil
	}
	return testPackage(m) != nil
}

// nextTest returns the active test that must run after an attempt, or "". The load test is the shorter one, and runs first.
func nextTest(m *fettlev1alpha1.Maintenance, a *fettlev1alpha1.Attempt) fettlev1alpha1.StepAction {
	switch {
	case a.Action == fettlev1alpha1.StepVerifyPackage:
	case gpuTestOf(m) != nil && !testsGPUs(a):
		return fettlev1alpha1.StepVerifyGPUs
	case testPackage(m) != nil:
		return fettlev1alpha1.StepVerifyPackage
	}
	return ""
}

// testPackage returns the package of the verification, or nil.
func testPackage(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.MaintenancePackage {
	return cmp.Or(m.Spec.Verify, &fettlev1alpha1.Verification{}).Package
}
