package planner_test

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// now is ten minutes after the node's admission.
var now = epoch.Add(10 * time.Minute)

// readyNode returns a ready node that has not rebooted yet.
func readyNode() *corev1.Node {
	node := &corev1.Node{Name: "n0", UID: "n0-uid"}
	node.Status.NodeInfo.BootID = "boot-1"
	node.Status.Conditions = []corev1.NodeCondition{
		{Type: corev1.NodeReady, Status: corev1.ConditionTrue},
		{Type: "fettle.dev/GPUReady", Status: corev1.ConditionTrue},
	}
	return node
}

// work returns a plan with one package and the given revision.
func work(revision string) *fettlev1alpha1.PlannedWork {
	return &fettlev1alpha1.PlannedWork{NodeWright: "tuning", UID: "uid-1", Revision: revision,
		Packages: []fettlev1alpha1.PlannedPackage{{Name: "sysctl", Desired: fettlev1alpha1.DesiredApplied}}}
}

// idle returns a node with wanted work and no plan.
func idle() planner.Input { return planner.Input{Now: now, Node: readyNode(), Wanted: work("r1")} }

// admittedCase returns an admitted node whose agent has acknowledged the admission.
func admittedCase() planner.Input {
	c := idle()
	c.Planned = work("r1")
	c.Planned.Admission = &fettlev1alpha1.Admission{ID: "a1", NotAfter: metav1.NewTime(epoch.Add(planner.AdmissionTime)), Compartment: "gpus",
		Batch: 2, Picked: metav1.NewTime(epoch), Before: []fettlev1alpha1.ConditionBefore{{Type: "Ready", Status: "True"}, {Type: "fettle.dev/GPUReady", Status: "True"}}}
	c.Progress = &fettlev1alpha1.WorkProgress{NodeWright: "tuning", UID: "uid-1", Revision: "r1", AdmissionID: "a1",
		Status: nodewrightv1alpha1.StatusInProgress, Since: metav1.NewTime(now.Add(-time.Minute))}
	return c
}

// waitsForDrain returns a node whose agent waits for a drain.
func waitsForDrain() planner.Input {
	c := admittedCase()
	c.Progress.NeedsDrain = true
	return c
}

// drained returns a node that is cordoned and drained.
func drained() planner.Input {
	c := admittedCase()
	c.Planned.Admission.Drained, c.Node.Spec.Unschedulable = true, true
	return c
}

// done returns a node whose agent has completed the work.
func done() planner.Input {
	c := drained()
	c.Progress.Status = nodewrightv1alpha1.StatusComplete
	return c
}

// closed returns a node whose admission has the given outcome.
func closed(outcome string) planner.Input {
	c := done()
	c.Planned.Admission.Outcome = outcome
	return c
}

func with(c planner.Input, change func(c *planner.Input)) planner.Input {
	change(&c)
	return c
}

// timedOut returns a node whose drain has just reached its one-minute timeout.
func timedOut() planner.Input {
	c := waitsForDrain()
	c.Drain = &planner.DrainProgress{Left: 1, Blocked: []string{"PodDisruptionBudget"}, Message: "web/a", RequeueAfter: 5 * time.Second}
	c.DrainTimeout, c.Planned.Admission.DrainBegan = time.Minute, new(metav1.NewTime(now.Add(-time.Minute)))
	return c
}

func nearlyTimedOut() planner.Input {
	return with(timedOut(), func(c *planner.Input) { c.DrainTimeout += time.Second })
}

// waitsForProtected returns a node that waits for protected pods before the cordon. The timeout is one hour, and elapsed
// is the time spent waiting.
func waitsForProtected(elapsed time.Duration, then nodewrightv1alpha1.OnTimeout) planner.Input {
	c := waitsForDrain()
	c.Protected = &planner.DrainProgress{Left: 1, Message: "ml/training", RequeueAfter: 5 * time.Second}
	c.Barrier = planner.Barrier{BeforeCordon: true, Timeout: time.Hour, OnTimeout: then}
	if elapsed > 0 {
		planner.StartWait(c.Planned.Admission, now.Add(-elapsed))
	}
	return c
}

// aborted returns a node that was released after a drain timeout.
func aborted() planner.Input {
	c := timedOut()
	c.Planned.Admission.Outcome, c.Planned.Admission.Reason = "Aborted", "DrainTimeout"
	return c
}

// erroring makes the agent report a permanent failure with the given reason.
func erroring(c planner.Input, reason string) planner.Input {
	c.Progress.Status, c.Progress.Reason = nodewrightv1alpha1.StatusErroring, reason
	return c
}

func TestNext(t *testing.T) {
	gone := func(c *planner.Input) { c.Wanted = nil }
	silent := func(c *planner.Input) { c.AgentSilent = true }
	stop := func(r planner.Reason) func(c *planner.Input) {
		return func(c *planner.Input) { c.Stop, c.Planned.Hold = r, string(r) }
	}
	began := func(ago time.Duration) *metav1.Time { return new(metav1.NewTime(now.Add(ago))) }
	pods := planner.DrainProgress{Left: 2, Message: "web/a is on its way", RequeueAfter: time.Second}
	stuck := planner.DrainProgress{Left: 1, Blocked: []string{"PodDisruptionBudget"}, Message: "web/a", RequeueAfter: 5 * time.Second}
	for _, tc := range []struct {
		name     string
		input    planner.Input
		act      planner.Action
		outcome  string
		phase    planner.Phase
		status   nodewrightv1alpha1.Status
		reason   string
		cordoned bool
		again    time.Duration
	}{
		{name: "not admitted", input: idle(), act: planner.NoAction, phase: planner.PhaseIdle, status: "waiting"},
		{name: "not admitted, no packages", input: with(idle(), func(c *planner.Input) { c.Wanted.Packages = nil }),
			act: planner.NoAction, phase: planner.PhaseComplete, status: "complete"},
		{name: "not admitted, ignored", input: with(idle(), func(c *planner.Input) { c.Stop = planner.Ignored }),
			act: planner.NoAction, phase: planner.PhaseIdle, status: "blocked", reason: "Ignored"},
		{name: "not admitted, paused", input: with(idle(), func(c *planner.Input) { c.Stop = planner.Paused }),
			act: planner.NoAction, phase: planner.PhaseIdle, status: "paused", reason: "Paused"},

		{name: "admission not acknowledged", input: with(admittedCase(), func(c *planner.Input) { c.Progress = nil }),
			act: planner.NoAction, phase: planner.PhaseAdmitted, status: "in_progress", again: 110*time.Minute - 40*time.Minute},
		{name: "progress under another admission is ignored", input: with(done(), func(c *planner.Input) { c.Progress.AdmissionID = "a0" }),
			act: planner.NoAction, phase: planner.PhaseWorking, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "progress of another NodeWright with the same name is ignored", input: with(done(), func(c *planner.Input) { c.Progress.UID = "uid-0" }),
			act: planner.NoAction, phase: planner.PhaseWorking, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "work without a drain needs no cordon", input: admittedCase(), act: planner.NoAction, phase: planner.PhaseAdmitted, status: "in_progress", again: 70 * time.Minute},
		{name: "agent's reason is passed through", input: with(admittedCase(), func(c *planner.Input) { c.Progress.Reason = "ImagePullFailed" }),
			act: planner.NoAction, phase: planner.PhaseAdmitted, status: "in_progress", reason: "ImagePullFailed", again: 70 * time.Minute},

		{name: "wait before the cordon starts by listing pods", input: with(waitsForProtected(0, ""), func(c *planner.Input) { c.Protected = nil }),
			act: planner.ListProtected, phase: planner.PhaseProtecting, status: "in_progress"},
		{name: "start of a wait with a timeout is recorded", input: waitsForProtected(0, ""),
			act: planner.RecordWaitStart, phase: planner.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning"},
		{name: "wait stays visible during a renewal", input: with(waitsForProtected(time.Minute, "Drain"), func(c *planner.Input) { c.Planned.Admission.NotAfter = *began(0) }),
			act: planner.Renew, phase: planner.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning"},
		{name: "wait continues until the timeout", input: waitsForProtected(time.Hour-time.Second, "Drain"),
			act: planner.ListProtected, phase: planner.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", again: time.Second},
		{name: "wait clock stops during a pause", input: with(waitsForProtected(time.Minute, ""), stop(planner.Paused)), act: planner.RecordClockStop, phase: planner.PhaseProtecting, status: "paused"},
		{name: "wait clock resumes from the elapsed time", input: with(waitsForProtected(2*time.Hour, ""), func(c *planner.Input) {
			planner.StopClock(c.Planned.Admission, now.Add(-time.Hour-2*time.Second))
			planner.StartWait(c.Planned.Admission, now)
		}), act: planner.ListProtected, phase: planner.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", again: 2 * time.Second},
		{name: "expired wait fails the node and keeps listing pods", input: waitsForProtected(time.Hour, ""),
			act: planner.ListProtected, phase: planner.PhaseFailed, status: "erroring", reason: "NonInterruptTimeout", again: 5 * time.Second},
		{name: "expired wait does not renew an old admission", input: with(waitsForProtected(time.Hour, ""), func(c *planner.Input) { c.Now = now.Add(8 * time.Hour) }),
			act: planner.ListProtected, phase: planner.PhaseFailed, status: "erroring", reason: "NonInterruptTimeout", again: 5 * time.Second},
		{name: "expired wait with Abort releases the node", input: waitsForProtected(time.Hour, "Abort"), act: planner.Close, outcome: "Aborted", phase: planner.PhaseFailed, status: "erroring", reason: "NonInterruptTimeout"},
		{name: "expired wait with Drain ends the wait", input: waitsForProtected(time.Hour, "Drain"), act: planner.RecordWaitEnd, phase: planner.PhaseDraining, status: "in_progress"},
		{name: "expired wait with Drain then cordons and drains", input: with(waitsForProtected(time.Hour, "Drain"), func(c *planner.Input) { planner.EndWait(c.Planned.Admission, true) }),
			act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "wait ends when the pods finish, even after the timeout", input: with(waitsForProtected(time.Hour, "Abort"), func(c *planner.Input) { c.Protected.Left = 0 }),
			act: planner.RecordWaitEnd, phase: planner.PhaseDraining, status: "in_progress"},
		{name: "protected pod that arrives after the wait is awaited with a cordon", input: with(waitsForProtected(time.Hour, "Abort"), func(c *planner.Input) { planner.EndWait(c.Planned.Admission, false) }),
			act: planner.RecordWaitStart, phase: planner.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", cordoned: true},
		{name: "withdrawal does not cordon the node", input: with(waitsForDrain(), gone), act: planner.Close, outcome: "Withdrawn", phase: planner.PhaseProtecting, status: "in_progress"},

		{name: "protected pods are listed first, with a cordon", input: waitsForDrain(), act: planner.ListProtected, phase: planner.PhaseProtecting, status: "in_progress", cordoned: true},
		{name: "protected pods are awaited", input: with(waitsForDrain(), func(c *planner.Input) { c.Protected = &pods }),
			act: planner.ListProtected, phase: planner.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", cordoned: true, again: time.Second},
		{name: "drain timeout does not apply to protected pods", input: with(waitsForDrain(), func(c *planner.Input) { c.Protected, c.DrainTimeout = &pods, time.Minute }),
			act: planner.ListProtected, phase: planner.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", cordoned: true, again: time.Second},
		{name: "drain starts after protected pods finish", input: with(waitsForDrain(), func(c *planner.Input) { c.Protected = &planner.DrainProgress{} }),
			act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "drain continues in slices", input: with(waitsForDrain(), func(c *planner.Input) { c.Protected, c.Drain = &planner.DrainProgress{}, &pods }),
			act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "Draining", cordoned: true, again: time.Second},
		{name: "blocked drain reports its reason", input: with(waitsForDrain(), func(c *planner.Input) { c.Drain = &stuck }),
			act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: 5 * time.Second},
		{name: "blocked drain reports multiple causes", input: with(waitsForDrain(), func(c *planner.Input) {
			c.Drain = &planner.DrainProgress{Left: 2, Blocked: []string{"EmptyDirData", "UnmanagedPod"}}
		}), act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "MultipleCauses", cordoned: true},
		{name: "start of a drain with a timeout is recorded", input: with(waitsForDrain(), func(c *planner.Input) { c.Drain, c.DrainTimeout = &pods, time.Minute }),
			act: planner.RecordDrainStart, phase: planner.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "start of a finished drain is not recorded", input: with(waitsForDrain(), func(c *planner.Input) { c.Drain, c.DrainTimeout = &planner.DrainProgress{}, time.Minute }),
			act: planner.RecordDrained, phase: planner.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "drain start in the future counts as no elapsed time", input: with(waitsForDrain(), func(c *planner.Input) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &planner.DrainProgress{Left: 1, RequeueAfter: time.Hour}, time.Minute, began(time.Hour)
		}), act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "Draining", cordoned: true, again: time.Minute},
		{name: "drain fails at its timeout", input: with(waitsForDrain(), func(c *planner.Input) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &stuck, time.Minute, began(-time.Minute)
		}), act: planner.NoAction, phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "drain time before a pause counts toward the timeout", input: with(waitsForDrain(), func(c *planner.Input) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &stuck, time.Minute, began(-30*time.Second)
			c.Planned.Admission.DrainTook = &metav1.Duration{Duration: 30 * time.Second}
		}), act: planner.NoAction, phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "drain timeout with Abort releases the node", input: with(timedOut(), func(c *planner.Input) { c.OnTimeout = "Abort" }),
			act: planner.Close, outcome: "Aborted", phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "drain timeout with Delete bypasses PodDisruptionBudgets", input: with(timedOut(), func(c *planner.Input) { c.OnTimeout = "Delete" }),
			act: planner.DeleteSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: 5 * time.Second},
		{name: "Delete runs for another timeout period", input: with(timedOut(), func(c *planner.Input) { c.OnTimeout, c.Now, c.Drain.Deletes = "Delete", now.Add(59*time.Second), 7 }),
			act: planner.DeleteSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: time.Second},
		{name: "Delete does not fail before the minimum number of slices", input: with(timedOut(), func(c *planner.Input) { c.OnTimeout, c.Now, c.Drain.Deletes = "Delete", now.Add(time.Hour), 1 }),
			act: planner.DeleteSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: 5 * time.Second},
		{name: "Delete fails after the second timeout", input: with(timedOut(), func(c *planner.Input) { c.OnTimeout, c.Now, c.Drain.Deletes = "Delete", now.Add(time.Minute), 2 }),
			act: planner.NoAction, phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "drain clock stops while the rollout is paused", input: with(nearlyTimedOut(), stop(planner.Paused)),
			act: planner.RecordClockStop, phase: planner.PhaseDraining, status: "paused", cordoned: true},
		{name: "drain clock stops while the agent is silent", input: with(nearlyTimedOut(), silent),
			act: planner.RecordClockStop, phase: planner.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "drain clock stops while drains are paused", input: with(nearlyTimedOut(), func(c *planner.Input) { c.DrainPaused = true }),
			act: planner.RecordClockStop, phase: planner.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "drain clock does not start while drains are paused", input: with(timedOut(), func(c *planner.Input) { c.DrainPaused, c.Planned.Admission.DrainBegan = true, nil }),
			act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: 5 * time.Second},
		{name: "drain clock is ignored once the node is drained", input: with(timedOut(), func(c *planner.Input) {
			stop(planner.Paused)(c)
			c.Planned.Admission.Drained, c.Node.Spec.Unschedulable = true, true
		}),
			act: planner.NoAction, phase: planner.PhaseWorking, status: "paused", reason: "Paused", cordoned: true},
		{name: "timed-out drain stays failed during a halt", input: with(timedOut(), stop(planner.Halted)),
			act: planner.RecordClockStop, phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "timed-out drain stays failed during a renewal", input: with(timedOut(), func(c *planner.Input) { c.Planned.Admission.NotAfter = *began(0) }),
			act: planner.Renew, phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "timed-out drain stays failed for a new leader if the clock is stopped", input: with(timedOut(), func(c *planner.Input) { c.Drain = nil; planner.StopClock(c.Planned.Admission, now) }),
			act: planner.ListProtected, phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "new leader lists pods first if the clock is running, even while drains are paused", input: with(timedOut(), func(c *planner.Input) { c.Drain, c.DrainPaused = nil, true }),
			act: planner.ListProtected, phase: planner.PhaseProtecting, status: "in_progress", cordoned: true},
		{name: "aborted node is failed and schedulable", input: aborted(),
			act: planner.NoAction, phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout"},
		{name: "aborted node stays failed during a pause", input: with(aborted(), stop(planner.Paused)),
			act: planner.NoAction, phase: planner.PhaseFailed, status: "erroring", reason: "DrainTimeout"},
		{name: "aborted node becomes idle with a new revision", input: with(aborted(), func(c *planner.Input) { c.Wanted = work("r2") }),
			act: planner.NoAction, phase: planner.PhaseIdle, status: "waiting"},
		{name: "aborted node becomes complete when deselected", input: with(aborted(), gone), act: planner.NoAction, phase: planner.PhaseComplete, status: "complete"},
		{name: "drain does not fail before its timeout", input: with(waitsForDrain(), func(c *planner.Input) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &stuck, time.Minute, began(-59*time.Second)
		}), act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: time.Second},
		{name: "drain does not fail if the pods are gone", input: with(waitsForDrain(), func(c *planner.Input) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &planner.DrainProgress{}, time.Minute, began(-time.Hour)
		}), act: planner.RecordDrained, phase: planner.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "attached volumes are awaited", input: with(waitsForDrain(), func(c *planner.Input) {
			c.Drain = &planner.DrainProgress{Left: 1, Detaching: true, RequeueAfter: time.Second}
		}), act: planner.DrainSlice, phase: planner.PhaseDraining, status: "in_progress", reason: "VolumeAttached", cordoned: true, again: time.Second},
		{name: "finished drain is recorded", input: with(waitsForDrain(), func(c *planner.Input) { c.Drain = &planner.DrainProgress{} }),
			act: planner.RecordDrained, phase: planner.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "agent runs the remaining work after the drain", input: drained(), act: planner.NoAction, phase: planner.PhaseWorking, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "admission is renewed when a third of its time remains", input: with(drained(), func(c *planner.Input) { c.Now = epoch.Add(80 * time.Minute) }),
			act: planner.Renew, phase: planner.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "expired admission is renewed", input: with(waitsForDrain(), func(c *planner.Input) { c.Now = epoch.Add(8 * time.Hour) }),
			act: planner.Renew, phase: planner.PhaseProtecting, status: "in_progress", cordoned: true},
		{name: "admission is not renewed while the agent is silent", input: with(drained(), func(c *planner.Input) { c.Now, c.AgentSilent = epoch.Add(8*time.Hour), true }),
			act: planner.NoAction, phase: planner.PhaseWorking, status: "in_progress", reason: "AgentSilent", cordoned: true},
		{name: "second reboot needs a new admission", input: with(drained(), func(c *planner.Input) { c.Progress.NeedsAdmission = true }),
			act: planner.Replace, phase: planner.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "node with a silent agent keeps its slot", input: with(waitsForDrain(), silent),
			act: planner.NoAction, phase: planner.PhaseProtecting, status: "in_progress", reason: "AgentSilent", cordoned: true},
		{name: "agent that rejects the plan reports the reason", input: with(admittedCase(), func(c *planner.Input) { c.Rejected = "StateLost" }),
			act: planner.NoAction, phase: planner.PhaseAdmitted, status: "blocked", reason: "StateLost"},

		{name: "new revision is planned under the same admission", input: with(drained(), func(c *planner.Input) { c.Wanted = work("r2") }),
			act: planner.Update, phase: planner.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "new revision does not inherit the old failure", input: with(erroring(drained(), "PackageFailed"), func(c *planner.Input) { c.Planned.Revision, c.Wanted = "r2", work("r2") }),
			act: planner.NoAction, phase: planner.PhaseWorking, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "cordon stays while the agent adopts a new revision", input: with(waitsForDrain(), func(c *planner.Input) { c.Planned.Revision, c.Wanted = "r2", work("r2") }),
			act: planner.NoAction, phase: planner.PhaseProtecting, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "new revision without packages is planned too", input: with(drained(), func(c *planner.Input) { c.Wanted = work("r0"); c.Wanted.Packages = nil }),
			act: planner.Update, phase: planner.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "hold is written to the plan", input: with(waitsForDrain(), func(c *planner.Input) { c.Stop = planner.Paused }),
			act: planner.Update, phase: planner.PhaseProtecting, status: "paused", cordoned: true},
		{name: "hold is removed from the plan", input: with(waitsForDrain(), func(c *planner.Input) { c.Planned.Hold = "Paused" }),
			act: planner.Update, phase: planner.PhaseProtecting, status: "in_progress", cordoned: true},
		{name: "no drain while on hold", input: with(waitsForDrain(), stop(planner.Paused)), act: planner.NoAction, phase: planner.PhaseProtecting, status: "paused", reason: "Paused", cordoned: true},
		{name: "ignored node keeps its cordon after the work", input: with(done(), stop(planner.Ignored)),
			act: planner.NoAction, phase: planner.PhaseSettling, status: "blocked", reason: "Ignored", cordoned: true},
		{name: "halt does not block a finished node", input: with(done(), stop(planner.Halted)),
			act: planner.Close, outcome: "Succeeded", phase: planner.PhaseSettling, status: "in_progress", cordoned: true},
		{name: "missing slot does not block a finished node", input: with(done(), stop(planner.PlaceTaken)),
			act: planner.Close, outcome: "Succeeded", phase: planner.PhaseSettling, status: "in_progress", cordoned: true},
		{name: "halt blocks an unfinished node", input: with(drained(), stop(planner.Halted)), act: planner.NoAction, phase: planner.PhaseWorking, status: "waiting", reason: "Halted", cordoned: true},

		{name: "finished healthy node succeeds", input: done(), act: planner.Close, outcome: "Succeeded", phase: planner.PhaseSettling, status: "in_progress", cordoned: true},
		{name: "succeeded node is complete", input: closed("Succeeded"), act: planner.NoAction, phase: planner.PhaseComplete, status: "complete"},
		{name: "succeeded node stays complete when ignored", input: with(closed("Succeeded"), func(c *planner.Input) { c.Stop = planner.Ignored }), act: planner.NoAction, phase: planner.PhaseComplete, status: "complete"},
		{name: "succeeded node needs an admission for a new revision", input: with(closed("Succeeded"), func(c *planner.Input) { c.Wanted = work("r2") }), act: planner.NoAction, phase: planner.PhaseIdle, status: "waiting"},
		{name: "succeeded node needs an admission if its progress is lost", input: with(closed("Succeeded"), func(c *planner.Input) { c.Progress = nil }), act: planner.NoAction, phase: planner.PhaseIdle, status: "waiting"},
		{name: "succeeded node needs an admission for another NodeWright with the same name", input: with(closed("Succeeded"), func(c *planner.Input) { c.Wanted.UID = "uid-2" }), act: planner.NoAction, phase: planner.PhaseIdle, status: "waiting"},

		{name: "unwanted work is withdrawn", input: with(drained(), gone), act: planner.Close, outcome: "Withdrawn", phase: planner.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "work of another NodeWright with the same name is withdrawn", input: with(drained(), func(c *planner.Input) { c.Wanted.UID = "uid-2" }), act: planner.Close, outcome: "Withdrawn", phase: planner.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "withdrawn node stays cordoned until the work stops", input: with(closed("Withdrawn"), gone), act: planner.NoAction, phase: planner.PhaseWorking, status: "in_progress", reason: "Withdrawn", cordoned: true},
		{name: "withdrawn node stays cordoned if the work is wanted again", input: closed("Withdrawn"), act: planner.NoAction, phase: planner.PhaseWorking, status: "in_progress", reason: "Withdrawn", cordoned: true},
		{name: "withdrawn node is released after the work stops", input: with(closed("Withdrawn"), func(c *planner.Input) { gone(c); c.Progress.Ended = true }), act: planner.NoAction, phase: planner.PhaseComplete, status: "complete"},
		{name: "withdrawn node is released immediately if it was not drained", input: with(closed("Withdrawn"), func(c *planner.Input) { gone(c); c.Planned.Admission.Drained = false }), act: planner.NoAction, phase: planner.PhaseComplete, status: "complete"},
		{name: "withdrawn node becomes idle if the work is wanted again", input: with(closed("Withdrawn"), func(c *planner.Input) { c.Progress.Ended = true }), act: planner.NoAction, phase: planner.PhaseIdle, status: "waiting"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := planner.Next(tc.input)
			if s.Action != tc.act || s.Outcome != tc.outcome || s.RequeueAfter != tc.again {
				t.Errorf("got action %s %s, requeue after %s; want %s %s, %s", s.Action, s.Outcome, s.RequeueAfter, tc.act, tc.outcome, tc.again)
			}
			is := s.Summary
			if is.Phase != tc.phase || is.Status != tc.status || is.Reason != tc.reason || is.Cordoned != tc.cordoned {
				t.Errorf("got %s, %s, reason %q, cordoned %v; want %s, %s, %q, %v", is.Phase, is.Status, is.Reason, is.Cordoned, tc.phase, tc.status, tc.reason, tc.cordoned)
			}
			if is.Node != "n0" || is.NodeWright != "tuning" {
				t.Errorf("got summary for %s on %s, want tuning on n0", is.NodeWright, is.Node)
			}
		})
	}
}

func TestRetriedInterruptKeepsNodeInProgress(t *testing.T) {
	c := drained()
	c.Progress.Packages = []fettlev1alpha1.PackageProgress{{
		Name: "sysctl", Version: "1.0.0", Stage: "interrupt", State: "erroring", Restarts: 2}}
	c.Progress.Interrupt = &fettlev1alpha1.InterruptProgress{Type: nodewrightv1alpha1.InterruptService, State: "in_progress", Restarts: 2}
	s := planner.Next(c).Summary
	if s.Status != nodewrightv1alpha1.StatusInProgress || s.State != planner.Working || !s.Cordoned {
		t.Errorf("got status %s, state %d, cordoned %v", s.Status, s.State, s.Cordoned)
	}
	if is := s.Packages["sysctl|1.0.0"]; is.State != "erroring" || is.Restarts != 2 {
		t.Errorf("got package status %+v", is)
	}
	if !s.Started() {
		t.Error("Started() = false, want true")
	}
}

func TestAgentFailureFailsNode(t *testing.T) {
	for _, reason := range []string{"RestartLimitExceeded", "ImagePullFailed", "DeadlineExceeded"} {
		c := erroring(drained(), reason)
		c.Progress.Message = "what happened"
		s := planner.Next(c)
		if s.Action != planner.NoAction || s.Summary.State != planner.Failed || s.Summary.Status != nodewrightv1alpha1.StatusErroring || s.Summary.Reason != reason || s.Summary.Message != "what happened" {
			t.Errorf("%s: %+v", reason, s)
		}
		if !s.Summary.Cordoned || s.Summary.Batch != 2 || s.Summary.Compartment != "gpus" || !s.Summary.Picked.Equal(epoch) {
			t.Errorf("%s: node lost its cordon or its slot: %+v", reason, s.Summary)
		}
	}
}

func TestAgentFailureHasDefaultReason(t *testing.T) {
	if s := planner.Next(erroring(admittedCase(), "")).Summary; s.Reason != planner.PackageFailed || s.Cordoned {
		t.Errorf("reason %q, cordoned %v", s.Reason, s.Cordoned)
	}
}

func TestRetriedNodeReturnsToWorking(t *testing.T) {
	c := erroring(drained(), "PackageFailed")
	if s := planner.Next(c).Summary; s.State != planner.Failed {
		t.Fatalf("got %+v, want Failed", s)
	}
	c.Progress.Status, c.Progress.Reason = nodewrightv1alpha1.StatusInProgress, ""
	if s := planner.Next(c); s.Summary.State != planner.Working || s.Summary.Status != nodewrightv1alpha1.StatusInProgress {
		t.Errorf("got %+v, want Working", s)
	}
}

// Otherwise a pause would emit events for a retry and a second failure.
func TestFailureSurvivesPause(t *testing.T) {
	unhealthy := with(done(), gate())
	setCondition(&unhealthy, "fettle.dev/GPUReady", "False")
	unhealthy.Now = now.Add(time.Hour)
	for reason, c := range map[string]planner.Input{
		"RestartLimitExceeded": erroring(drained(), "RestartLimitExceeded"), planner.HealthNotRestored: unhealthy,
		planner.DrainTimeout: timedOut(), planner.NonInterruptTimeout: waitsForProtected(time.Hour, ""),
	} {
		for _, step := range []struct{ stop, hold planner.Reason }{{planner.Paused, ""}, {planner.Paused, planner.Paused}, {"", planner.Paused}, {"", ""}} {
			c.Stop, c.Planned.Hold = step.stop, string(step.hold)
			s := planner.Next(c)
			if s.Summary.State != planner.Failed || s.Summary.Reason != reason || (s.Action == planner.Update) != (step.stop != step.hold) {
				t.Errorf("%s, %+v: got phase %s, reason %q, action %s", reason, step, s.Summary.Phase, s.Summary.Reason, s.Action)
			}
		}
	}
}

func TestUncordonedNodeIsNoLongerDrained(t *testing.T) {
	unhealthy := with(done(), func(c *planner.Input) { setCondition(c, "Ready", "False") })
	rebooting := with(drained(), func(c *planner.Input) {
		c.Progress.Interrupt = &fettlev1alpha1.InterruptProgress{Type: nodewrightv1alpha1.InterruptReboot, State: "in_progress"}
	})
	for _, tc := range []struct {
		name  string
		input planner.Input
		// then is the action that follows RecordUndrained.
		then  planner.Action
		phase planner.Phase
	}{
		{"failed", erroring(drained(), "PackageFailed"), planner.NoAction, planner.PhaseFailed},
		{"failed with a new revision", with(erroring(drained(), "PackageFailed"), func(c *planner.Input) { c.Wanted = work("r2") }), planner.Update, planner.PhaseAdmitted},
		{"resuming after a pause", with(drained(), func(c *planner.Input) { c.Planned.Hold = "Paused" }), planner.Update, planner.PhaseAdmitted},
		{"agent needs another drain", with(drained(), func(c *planner.Input) { c.Progress.NeedsDrain, c.Barrier.BeforeCordon = true, true }), planner.ListProtected, planner.PhaseProtecting},
		{"waiting for the health gate", unhealthy, planner.NoAction, planner.PhaseSettling},
		{"interrupt running", rebooting, planner.NoAction, planner.PhaseAdmitted},
	} {
		c := tc.input
		c.Node.Spec.Unschedulable, c.Node.Annotations = false, map[string]string{nodewrightv1alpha1.CordonAnnotation("tuning"): "true"}
		if s := planner.Next(c); s.Action != planner.RecordUndrained || !s.Summary.Drained {
			t.Errorf("%s: got action %s, want RecordUndrained", tc.name, s.Action)
		}
		planner.Undrain(c.Planned.Admission)
		if s := planner.Next(c); s.Action != tc.then || s.Summary.Phase != tc.phase || !s.Summary.Cordoned || s.Summary.Drained {
			t.Errorf("%s: after Undrain got %+v", tc.name, s)
		}
	}
	rebooting.Wanted, rebooting.Planned.Admission.Outcome = nil, fettlev1alpha1.AdmissionWithdrawn
	if !planner.Next(rebooting).Summary.Cordoned {
		t.Error("node was uncordoned during its interrupt")
	}
}

func TestBlockedDrainReportsReasons(t *testing.T) {
	c := waitsForDrain()
	c.Drain = &planner.DrainProgress{Left: 2, Blocked: []string{"EmptyDirData", "UnmanagedPod"}, Message: "web/a, web/b"}
	if s := planner.Next(c).Summary; !slices.Equal(s.Blocked, c.Drain.Blocked) || s.Message != "web/a, web/b" {
		t.Errorf("blocked by %v: %s", s.Blocked, s.Message)
	}
}

func TestSummaryWithWait(t *testing.T) {
	wait := planner.Wait{Reason: planner.TaintNotTolerable, Detail: "gpu=broken:NoSchedule"}
	s := planner.Next(idle()).Summary.WithWait(wait)
	if s.Status != nodewrightv1alpha1.StatusBlocked || s.Reason != "TaintNotTolerable" || s.Message != "the NodeWright does not tolerate the taint: gpu=broken:NoSchedule" {
		t.Errorf("got status %s, reason %s, message %s", s.Status, s.Reason, s.Message)
	}
	if s := planner.Next(closed("Succeeded")).Summary.WithWait(wait); s.Status != nodewrightv1alpha1.StatusComplete || s.Reason != "" {
		t.Errorf("complete node has a wait reason: %+v", s)
	}
	for _, reason := range []planner.Reason{planner.Disabled, planner.Paused, planner.Ignored, planner.NotPossible, planner.TaintNotTolerable, planner.Halted,
		planner.Earlier, planner.FleetStopped, planner.GateClosed, planner.BudgetSpent, planner.OtherDomain, planner.ControlPlaneBusy, planner.FailedFirst, planner.PlaceTaken, planner.Turn} {
		if (planner.Wait{Reason: reason}).Message() == "" {
			t.Errorf("reason %s has no message", reason)
		}
	}
}

// Next must take much less than a millisecond per node event.
func BenchmarkNext(b *testing.B) {
	c := done()
	c.Gate = &fettlev1alpha1.HealthGate{}
	for range 64 {
		c.Progress.Packages = append(c.Progress.Packages, fettlev1alpha1.PackageProgress{Name: time.Duration(len(c.Progress.Packages)).String()})
	}
	b.ReportAllocs()
	for b.Loop() {
		planner.Next(c)
	}
}

func TestBaselineOutlastsTheLastStepOfADeletedNodeWright(t *testing.T) {
	c := with(admittedCase(), func(c *planner.Input) { c.Wanted = nil })
	c.Baseline = planner.Next(c).Summary.Baseline
	c.Planned.Admission.Outcome = fettlev1alpha1.AdmissionWithdrawn
	if s := planner.Next(c).Summary; len(s.Baseline) == 0 || s.State != planner.Working || s.Cordoned {
		t.Errorf("while the step runs: got %+v", s)
	}
	c.Progress.Ended = true
	if s := planner.Next(c).Summary; len(s.Baseline) > 0 || s.State != planner.Complete {
		t.Errorf("after a harmless step: got %+v", s)
	}
	c.Node.Status.Conditions[1].Status = corev1.ConditionFalse
	if s := planner.Next(c).Summary; s.State != planner.Failed {
		t.Errorf("after a harmful step: got %+v", s)
	}
}

func TestNodeThatDidNotReturnStaysFailedWhileOthersUseItsSlot(t *testing.T) {
	for _, hold := range []planner.Reason{"", planner.PlaceTaken} {
		c := drained()
		c.Now, c.AgentSilent, c.Stop, c.Planned.Hold = now.Add(time.Hour), true, hold, string(hold)
		c.Host = &fettlev1alpha1.Host{}
		c.Host.Status.Conditions = []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: metav1.ConditionUnknown, LastTransitionTime: metav1.NewTime(now)}}
		if s := planner.Next(c).Summary; s.State != planner.Failed {
			t.Errorf("with the hold %q: got %+v", hold, s)
		}
	}
}
