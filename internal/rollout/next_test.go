package rollout_test

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/rollout"
)

// now is ten minutes after the node was let in.
var now = epoch.Add(10 * time.Minute)

// aNode is ready, and was not rebooted yet.
func aNode() *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n0", UID: "n0-uid"}}
	node.Status.NodeInfo.BootID = "boot-1"
	node.Status.Conditions = []corev1.NodeCondition{
		{Type: corev1.NodeReady, Status: corev1.ConditionTrue},
		{Type: "fettle.dev/GPUReady", Status: corev1.ConditionTrue},
	}
	return node
}

// work of one package, with a revision.
func work(revision string) *fettlev1alpha1.PlannedWork {
	return &fettlev1alpha1.PlannedWork{NodeWright: "tuning", UID: "uid-1", Revision: revision,
		Packages: []fettlev1alpha1.PlannedPackage{{Name: "sysctl", Desired: fettlev1alpha1.DesiredApplied}}}
}

// idle is a node where work is wanted and nothing is planned.
func idle() rollout.Case { return rollout.Case{Now: now, Node: aNode(), Wanted: work("r1")} }

// admittedCase is a node that was let in, whose agent has taken note of it.
func admittedCase() rollout.Case {
	c := idle()
	c.Planned = work("r1")
	c.Planned.Admission = &fettlev1alpha1.Admission{ID: "a1", NotAfter: metav1.NewTime(epoch.Add(rollout.AdmissionTime)), Compartment: "gpus",
		Batch: 2, Picked: metav1.NewTime(epoch), Before: []fettlev1alpha1.ConditionBefore{{Type: "Ready", Status: "True"}, {Type: "fettle.dev/GPUReady", Status: "True"}}}
	c.Progress = &fettlev1alpha1.WorkProgress{NodeWright: "tuning", UID: "uid-1", Revision: "r1", AdmissionID: "a1",
		Status: nodewrightv1alpha1.StatusInProgress, Since: metav1.NewTime(now.Add(-time.Minute))}
	return c
}

// waitsForDrain is one whose agent waits until pods have left.
func waitsForDrain() rollout.Case {
	c := admittedCase()
	c.Progress.NeedsDrain = true
	return c
}

// drained is one where they have.
func drained() rollout.Case {
	c := admittedCase()
	c.Planned.Admission.Drained, c.Node.Spec.Unschedulable = true, true
	return c
}

// done is one whose agent has done all.
func done() rollout.Case {
	c := drained()
	c.Progress.Status = nodewrightv1alpha1.StatusComplete
	return c
}

// closed is one whose admission has ended.
func closed(outcome string) rollout.Case {
	c := done()
	c.Planned.Admission.Outcome = outcome
	return c
}

func with(c rollout.Case, change func(c *rollout.Case)) rollout.Case {
	change(&c)
	return c
}

// timedOut is one whose drain has taken a minute, and might take no longer.
func timedOut() rollout.Case {
	c := waitsForDrain()
	c.Drain = &rollout.DrainProgress{Left: 1, Blocked: []string{"PodDisruptionBudget"}, Message: "web/a", Again: 5 * time.Second}
	c.DrainTimeout, c.Planned.Admission.DrainBegan = time.Minute, new(metav1.NewTime(now.Add(-time.Minute)))
	return c
}

func nearlyTimedOut() rollout.Case {
	return with(timedOut(), func(c *rollout.Case) { c.DrainTimeout += time.Second })
}

// protects is one whose protected pods are waited for before the cordon, for an hour at most, of which so much has passed.
func protects(passed time.Duration, then nodewrightv1alpha1.OnTimeout) rollout.Case {
	c := waitsForDrain()
	c.Protected = &rollout.DrainProgress{Left: 1, Message: "ml/training", Again: 5 * time.Second}
	c.Barrier = rollout.Barrier{BeforeCordon: true, Timeout: time.Hour, OnTimeout: then}
	if passed > 0 {
		rollout.StartWait(c.Planned.Admission, now.Add(-passed))
	}
	return c
}

// aborted is one that was given back thereupon.
func aborted() rollout.Case {
	c := timedOut()
	c.Planned.Admission.Outcome, c.Planned.Admission.Reason = "Aborted", "DrainTimeout"
	return c
}

// erroring is one whose agent has given up, for a reason.
func erroring(c rollout.Case, reason string) rollout.Case {
	c.Progress.Status, c.Progress.Reason = nodewrightv1alpha1.StatusErroring, reason
	return c
}

func TestNext(t *testing.T) {
	gone := func(c *rollout.Case) { c.Wanted = nil }
	silent := func(c *rollout.Case) { c.AgentSilent = true }
	stop := func(r rollout.Reason) func(c *rollout.Case) {
		return func(c *rollout.Case) { c.Stop, c.Planned.Hold = r, string(r) }
	}
	began := func(ago time.Duration) *metav1.Time { return new(metav1.NewTime(now.Add(ago))) }
	pods := rollout.DrainProgress{Left: 2, Message: "web/a is on its way", Again: time.Second}
	stuck := rollout.DrainProgress{Left: 1, Blocked: []string{"PodDisruptionBudget"}, Message: "web/a", Again: 5 * time.Second}
	for _, tc := range []struct {
		name     string
		is       rollout.Case
		act      rollout.Act
		outcome  string
		phase    rollout.Phase
		status   nodewrightv1alpha1.Status
		reason   string
		cordoned bool
		again    time.Duration
	}{
		{name: "a node that was not let in", is: idle(), act: rollout.Rest, phase: rollout.PhaseIdle, status: "waiting"},
		{name: "… where the NodeWright has no package", is: with(idle(), func(c *rollout.Case) { c.Wanted.Packages = nil }),
			act: rollout.Rest, phase: rollout.PhaseComplete, status: "complete"},
		{name: "… that people want left alone", is: with(idle(), func(c *rollout.Case) { c.Stop = rollout.Ignored }),
			act: rollout.Rest, phase: rollout.PhaseIdle, status: "blocked", reason: "Ignored"},
		{name: "… while the NodeWright is paused", is: with(idle(), func(c *rollout.Case) { c.Stop = rollout.Paused }),
			act: rollout.Rest, phase: rollout.PhaseIdle, status: "paused", reason: "Paused"},

		{name: "the agent has not taken note of the admission", is: with(admittedCase(), func(c *rollout.Case) { c.Progress = nil }),
			act: rollout.Rest, phase: rollout.PhaseAdmitted, status: "in_progress", again: 110*time.Minute - 40*time.Minute},
		{name: "what the agent said under another admission is of no account", is: with(done(), func(c *rollout.Case) { c.Progress.AdmissionID = "a0" }),
			act: rollout.Rest, phase: rollout.PhaseWorking, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "what another NodeWright of the name did is of no account", is: with(done(), func(c *rollout.Case) { c.Progress.UID = "uid-0" }),
			act: rollout.Rest, phase: rollout.PhaseWorking, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "what needs no drain is done without a cordon", is: admittedCase(), act: rollout.Rest, phase: rollout.PhaseAdmitted, status: "in_progress", again: 70 * time.Minute},
		{name: "why the agent does not go on is passed on", is: with(admittedCase(), func(c *rollout.Case) { c.Progress.Reason = "ImagePullFailed" }),
			act: rollout.Rest, phase: rollout.PhaseAdmitted, status: "in_progress", reason: "ImagePullFailed", again: 70 * time.Minute},

		{name: "a wait before the cordon begins with a look", is: with(protects(0, ""), func(c *rollout.Case) { c.Protected = nil }),
			act: rollout.LookForProtected, phase: rollout.PhaseProtecting, status: "in_progress"},
		{name: "when a bounded wait began is written down", is: protects(0, ""),
			act: rollout.SayWaiting, phase: rollout.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning"},
		{name: "… it does not end before its time", is: protects(time.Hour-time.Second, "Drain"),
			act: rollout.LookForProtected, phase: rollout.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", again: time.Second},
		{name: "… which stands still in a pause", is: with(protects(time.Minute, ""), stop(rollout.Paused)), act: rollout.SayHeld, phase: rollout.PhaseProtecting, status: "paused"},
		{name: "… and goes on from what had passed", is: with(protects(2*time.Hour, ""), func(c *rollout.Case) {
			rollout.StopClock(c.Planned.Admission, now.Add(-time.Hour-2*time.Second))
			rollout.StartWait(c.Planned.Admission, now)
		}), act: rollout.LookForProtected, phase: rollout.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", again: 2 * time.Second},
		{name: "… then the node fails, and is still looked at", is: protects(time.Hour, ""),
			act: rollout.LookForProtected, phase: rollout.PhaseFailed, status: "erroring", reason: "NonInterruptTimeout", again: 5 * time.Second},
		{name: "… … also when its admission has grown old", is: with(protects(time.Hour, ""), func(c *rollout.Case) { c.Now = now.Add(8 * time.Hour) }),
			act: rollout.LookForProtected, phase: rollout.PhaseFailed, status: "erroring", reason: "NonInterruptTimeout", again: 5 * time.Second},
		{name: "… or is given back", is: protects(time.Hour, "Abort"), act: rollout.Close, outcome: "Aborted", phase: rollout.PhaseFailed, status: "erroring", reason: "NonInterruptTimeout"},
		{name: "… or waits no longer", is: protects(time.Hour, "Drain"), act: rollout.SayWaited, phase: rollout.PhaseDraining, status: "in_progress"},
		{name: "… … and is drained behind a cordon", is: with(protects(time.Hour, "Drain"), func(c *rollout.Case) { rollout.EndWait(c.Planned.Admission, true) }),
			act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "the wait is over when the pods have ended, however late", is: with(protects(time.Hour, "Abort"), func(c *rollout.Case) { c.Protected.Left = 0 }),
			act: rollout.SayWaited, phase: rollout.PhaseDraining, status: "in_progress"},
		{name: "… one that came just then is waited for behind the cordon", is: with(protects(time.Hour, "Abort"), func(c *rollout.Case) { rollout.EndWait(c.Planned.Admission, false) }),
			act: rollout.SayWaiting, phase: rollout.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", cordoned: true},
		{name: "no node is cordoned to be let go", is: with(waitsForDrain(), gone), act: rollout.Close, outcome: "Withdrawn", phase: rollout.PhaseProtecting, status: "in_progress"},

		{name: "protected pods are looked for first, behind a cordon", is: waitsForDrain(), act: rollout.LookForProtected, phase: rollout.PhaseProtecting, status: "in_progress", cordoned: true},
		{name: "… and waited for", is: with(waitsForDrain(), func(c *rollout.Case) { c.Protected = &pods }),
			act: rollout.LookForProtected, phase: rollout.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", cordoned: true, again: time.Second},
		{name: "… for longer than a drain may take", is: with(waitsForDrain(), func(c *rollout.Case) { c.Protected, c.DrainTimeout = &pods, time.Minute }),
			act: rollout.LookForProtected, phase: rollout.PhaseProtecting, status: "in_progress", reason: "NonInterruptPodsRunning", cordoned: true, again: time.Second},
		{name: "then the node is drained", is: with(waitsForDrain(), func(c *rollout.Case) { c.Protected = &rollout.DrainProgress{} }),
			act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "… slice by slice", is: with(waitsForDrain(), func(c *rollout.Case) { c.Protected, c.Drain = &rollout.DrainProgress{}, &pods }),
			act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "Draining", cordoned: true, again: time.Second},
		{name: "… with the reason why it is blocked", is: with(waitsForDrain(), func(c *rollout.Case) { c.Drain = &stuck }),
			act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: 5 * time.Second},
		{name: "… or that there is more than one", is: with(waitsForDrain(), func(c *rollout.Case) {
			c.Drain = &rollout.DrainProgress{Left: 2, Blocked: []string{"EmptyDirData", "UnmanagedPod"}}
		}), act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "MultipleCauses", cordoned: true},
		{name: "when a bounded drain began is written down", is: with(waitsForDrain(), func(c *rollout.Case) { c.Drain, c.DrainTimeout = &pods, time.Minute }),
			act: rollout.SayDraining, phase: rollout.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "… not where it has ended already", is: with(waitsForDrain(), func(c *rollout.Case) { c.Drain, c.DrainTimeout = &rollout.DrainProgress{}, time.Minute }),
			act: rollout.SayDrained, phase: rollout.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "… a leader with a clock ahead cannot have begun it later than now", is: with(waitsForDrain(), func(c *rollout.Case) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &rollout.DrainProgress{Left: 1, Again: time.Hour}, time.Minute, began(time.Hour)
		}), act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "Draining", cordoned: true, again: time.Minute},
		{name: "a drain that takes as long as it may fails", is: with(waitsForDrain(), func(c *rollout.Case) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &stuck, time.Minute, began(-time.Minute)
		}), act: rollout.Rest, phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "… as long as it may while it was not held", is: with(waitsForDrain(), func(c *rollout.Case) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &stuck, time.Minute, began(-30*time.Second)
			c.Planned.Admission.DrainTook = &metav1.Duration{Duration: 30 * time.Second}
		}), act: rollout.Rest, phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "… or is aborted", is: with(timedOut(), func(c *rollout.Case) { c.OnTimeout = "Abort" }),
			act: rollout.Close, outcome: "Aborted", phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "… or goes on past all budgets", is: with(timedOut(), func(c *rollout.Case) { c.OnTimeout = "Delete" }),
			act: rollout.DeleteSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: 5 * time.Second},
		{name: "… … for as long again", is: with(timedOut(), func(c *rollout.Case) { c.OnTimeout, c.Now, c.Drain.Deletes = "Delete", now.Add(59*time.Second), 7 }),
			act: rollout.DeleteSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: time.Second},
		{name: "… … and not before it was tried", is: with(timedOut(), func(c *rollout.Case) { c.OnTimeout, c.Now, c.Drain.Deletes = "Delete", now.Add(time.Hour), 1 }),
			act: rollout.DeleteSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: 5 * time.Second},
		{name: "… … then it fails", is: with(timedOut(), func(c *rollout.Case) { c.OnTimeout, c.Now, c.Drain.Deletes = "Delete", now.Add(time.Minute), 2 }),
			act: rollout.Rest, phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "the time stands still while nothing may start", is: with(nearlyTimedOut(), stop(rollout.Paused)),
			act: rollout.SayHeld, phase: rollout.PhaseDraining, status: "paused", cordoned: true},
		{name: "… while nobody hears from the agent", is: with(nearlyTimedOut(), silent),
			act: rollout.SayHeld, phase: rollout.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "… while no node may be drained", is: with(nearlyTimedOut(), func(c *rollout.Case) { c.DrainHeld = true }),
			act: rollout.SayHeld, phase: rollout.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "… and does not begin then", is: with(timedOut(), func(c *rollout.Case) { c.DrainHeld, c.Planned.Admission.DrainBegan = true, nil }),
			act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: 5 * time.Second},
		{name: "… and passes no more once the node is drained", is: with(timedOut(), func(c *rollout.Case) {
			stop(rollout.Paused)(c)
			c.Planned.Admission.Drained, c.Node.Spec.Unschedulable = true, true
		}),
			act: rollout.Rest, phase: rollout.PhaseWorking, status: "paused", reason: "Paused", cordoned: true},
		{name: "a drain that took too long has failed also while nothing may start", is: with(timedOut(), stop(rollout.Halted)),
			act: rollout.SayHeld, phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "… and while its admission is renewed", is: with(timedOut(), func(c *rollout.Case) { c.Planned.Admission.NotAfter = *began(0) }),
			act: rollout.Renew, phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "… and for a leader who finds its clock stopped", is: with(timedOut(), func(c *rollout.Case) { c.Drain = nil; rollout.StopClock(c.Planned.Admission, now) }),
			act: rollout.LookForProtected, phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout", cordoned: true},
		{name: "… but who finds it running looks first, though it has to wait for that", is: with(timedOut(), func(c *rollout.Case) { c.Drain, c.DrainHeld = nil, true }),
			act: rollout.LookForProtected, phase: rollout.PhaseProtecting, status: "in_progress", cordoned: true},
		{name: "a node that was given back has failed, and takes pods", is: aborted(),
			act: rollout.Rest, phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout"},
		{name: "… also while the rollout is paused", is: with(aborted(), stop(rollout.Paused)),
			act: rollout.Rest, phase: rollout.PhaseFailed, status: "erroring", reason: "DrainTimeout"},
		{name: "… until something else is wanted of it", is: with(aborted(), func(c *rollout.Case) { c.Wanted = work("r2") }),
			act: rollout.Rest, phase: rollout.PhaseIdle, status: "waiting"},
		{name: "… or nothing is", is: with(aborted(), gone), act: rollout.Rest, phase: rollout.PhaseComplete, status: "complete"},
		{name: "a drain does not fail before its time", is: with(waitsForDrain(), func(c *rollout.Case) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &stuck, time.Minute, began(-59*time.Second)
		}), act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "PodDisruptionBudget", cordoned: true, again: time.Second},
		{name: "… and not where the pods have left by then", is: with(waitsForDrain(), func(c *rollout.Case) {
			c.Drain, c.DrainTimeout, c.Planned.Admission.DrainBegan = &rollout.DrainProgress{}, time.Minute, began(-time.Hour)
		}), act: rollout.SayDrained, phase: rollout.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "volumes that are still attached are waited for", is: with(waitsForDrain(), func(c *rollout.Case) {
			c.Drain = &rollout.DrainProgress{Left: 1, Detaching: true, Again: time.Second}
		}), act: rollout.DrainSlice, phase: rollout.PhaseDraining, status: "in_progress", reason: "VolumeAttached", cordoned: true, again: time.Second},
		{name: "once all pods have left, the agent is told", is: with(waitsForDrain(), func(c *rollout.Case) { c.Drain = &rollout.DrainProgress{} }),
			act: rollout.SayDrained, phase: rollout.PhaseDraining, status: "in_progress", cordoned: true},
		{name: "then it does the rest", is: drained(), act: rollout.Rest, phase: rollout.PhaseWorking, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "an admission in use is renewed when a third of it is left", is: with(drained(), func(c *rollout.Case) { c.Now = epoch.Add(80 * time.Minute) }),
			act: rollout.Renew, phase: rollout.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "… also long after", is: with(waitsForDrain(), func(c *rollout.Case) { c.Now = epoch.Add(8 * time.Hour) }),
			act: rollout.Renew, phase: rollout.PhaseProtecting, status: "in_progress", cordoned: true},
		{name: "… not where nobody hears from the agent", is: with(drained(), func(c *rollout.Case) { c.Now, c.AgentSilent = epoch.Add(8*time.Hour), true }),
			act: rollout.Rest, phase: rollout.PhaseWorking, status: "in_progress", reason: "AgentSilent", cordoned: true},
		{name: "a second reboot takes another admission", is: with(drained(), func(c *rollout.Case) { c.Progress.NeedsAdmission = true }),
			act: rollout.Replace, phase: rollout.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "an agent that fell silent keeps its place", is: with(waitsForDrain(), silent),
			act: rollout.Rest, phase: rollout.PhaseProtecting, status: "in_progress", reason: "AgentSilent", cordoned: true},
		{name: "an agent that does nothing of its plan says why", is: with(admittedCase(), func(c *rollout.Case) { c.Refused = "StateLost" }),
			act: rollout.Rest, phase: rollout.PhaseAdmitted, status: "blocked", reason: "StateLost"},

		{name: "another plan is written under the same admission", is: with(drained(), func(c *rollout.Case) { c.Wanted = work("r2") }),
			act: rollout.Update, phase: rollout.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "… and what was given up is none of its", is: with(erroring(drained(), "PackageFailed"), func(c *rollout.Case) { c.Planned.Revision, c.Wanted = "r2", work("r2") }),
			act: rollout.Rest, phase: rollout.PhaseWorking, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "… and the cordon stays while the agent takes it up", is: with(waitsForDrain(), func(c *rollout.Case) { c.Planned.Revision, c.Wanted = "r2", work("r2") }),
			act: rollout.Rest, phase: rollout.PhaseProtecting, status: "in_progress", cordoned: true, again: 70 * time.Minute},
		{name: "… also when it has no package any more", is: with(drained(), func(c *rollout.Case) { c.Wanted = work("r0"); c.Wanted.Packages = nil }),
			act: rollout.Update, phase: rollout.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "that nothing new may start is written into the plan", is: with(waitsForDrain(), func(c *rollout.Case) { c.Stop = rollout.Paused }),
			act: rollout.Update, phase: rollout.PhaseProtecting, status: "paused", cordoned: true},
		{name: "… and that it may again", is: with(waitsForDrain(), func(c *rollout.Case) { c.Planned.Hold = "Paused" }),
			act: rollout.Update, phase: rollout.PhaseProtecting, status: "in_progress", cordoned: true},
		{name: "while it may not, nobody drains", is: with(waitsForDrain(), stop(rollout.Paused)), act: rollout.Rest, phase: rollout.PhaseProtecting, status: "paused", reason: "Paused", cordoned: true},
		{name: "a node that people want left alone keeps its cordon, also where all is done", is: with(done(), stop(rollout.Ignored)),
			act: rollout.Rest, phase: rollout.PhaseSettling, status: "blocked", reason: "Ignored", cordoned: true},
		{name: "a halt on account of others holds no node that is done", is: with(done(), stop(rollout.Halted)),
			act: rollout.Close, outcome: "Succeeded", phase: rollout.PhaseSettling, status: "in_progress", cordoned: true},
		{name: "… nor does the want of a place", is: with(done(), stop(rollout.PlaceTaken)),
			act: rollout.Close, outcome: "Succeeded", phase: rollout.PhaseSettling, status: "in_progress", cordoned: true},
		{name: "… but those that are not", is: with(drained(), stop(rollout.Halted)), act: rollout.Rest, phase: rollout.PhaseWorking, status: "waiting", reason: "Halted", cordoned: true},

		{name: "a node that is done and as well as before", is: done(), act: rollout.Close, outcome: "Succeeded", phase: rollout.PhaseSettling, status: "in_progress", cordoned: true},
		{name: "a node that has succeeded", is: closed("Succeeded"), act: rollout.Rest, phase: rollout.PhaseComplete, status: "complete"},
		{name: "… stays so while people want it left alone", is: with(closed("Succeeded"), func(c *rollout.Case) { c.Stop = rollout.Ignored }), act: rollout.Rest, phase: rollout.PhaseComplete, status: "complete"},
		{name: "… has to be let in for what is wanted next", is: with(closed("Succeeded"), func(c *rollout.Case) { c.Wanted = work("r2") }), act: rollout.Rest, phase: rollout.PhaseIdle, status: "waiting"},
		{name: "… also when its agent has lost what it did", is: with(closed("Succeeded"), func(c *rollout.Case) { c.Progress = nil }), act: rollout.Rest, phase: rollout.PhaseIdle, status: "waiting"},
		{name: "… and for what another NodeWright of the name wants", is: with(closed("Succeeded"), func(c *rollout.Case) { c.Wanted.UID = "uid-2" }), act: rollout.Rest, phase: rollout.PhaseIdle, status: "waiting"},

		{name: "work that is not wanted any more is withdrawn", is: with(drained(), gone), act: rollout.Close, outcome: "Withdrawn", phase: rollout.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "… also that of another NodeWright of the name", is: with(drained(), func(c *rollout.Case) { c.Wanted.UID = "uid-2" }), act: rollout.Close, outcome: "Withdrawn", phase: rollout.PhaseWorking, status: "in_progress", cordoned: true},
		{name: "… behind its cordon until nothing of it runs", is: with(closed("Withdrawn"), gone), act: rollout.Rest, phase: rollout.PhaseWorking, status: "in_progress", reason: "Withdrawn", cordoned: true},
		{name: "… also where it is wanted again", is: closed("Withdrawn"), act: rollout.Rest, phase: rollout.PhaseWorking, status: "in_progress", reason: "Withdrawn", cordoned: true},
		{name: "… and then let go", is: with(closed("Withdrawn"), func(c *rollout.Case) { gone(c); c.Progress.Ended = true }), act: rollout.Rest, phase: rollout.PhaseComplete, status: "complete"},
		{name: "… at once where nothing disruptive can run", is: with(closed("Withdrawn"), func(c *rollout.Case) { gone(c); c.Planned.Admission.Drained = false }), act: rollout.Rest, phase: rollout.PhaseComplete, status: "complete"},
		{name: "… and let in again where it is wanted", is: with(closed("Withdrawn"), func(c *rollout.Case) { c.Progress.Ended = true }), act: rollout.Rest, phase: rollout.PhaseIdle, status: "waiting"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := rollout.Next(tc.is)
			if s.Act != tc.act || s.Outcome != tc.outcome || s.Again != tc.again {
				t.Errorf("next is %s %s again in %s, want %s %s in %s", s.Act, s.Outcome, s.Again, tc.act, tc.outcome, tc.again)
			}
			is := s.Standing
			if is.Phase != tc.phase || is.Status != tc.status || is.Reason != tc.reason || is.Cordoned != tc.cordoned {
				t.Errorf("the node is %s, %s for %q, cordoned %v; want %s, %s for %q, %v", is.Phase, is.Status, is.Reason, is.Cordoned, tc.phase, tc.status, tc.reason, tc.cordoned)
			}
			if is.Node != "n0" || is.NodeWright != "tuning" {
				t.Errorf("it is about %s on %s", is.NodeWright, is.Node)
			}
		})
	}
}

// Verdicts as the specification tells them.

func TestAnInterruptThatIsTriedAgainIsErroringOnANodeInProgress(t *testing.T) {
	c := drained()
	c.Progress.Packages = []fettlev1alpha1.PackageProgress{{PackageStatus: nodewrightv1alpha1.PackageStatus{
		Name: "sysctl", Version: "1.0.0", Stage: "interrupt", State: "erroring", Restarts: 2}}}
	c.Progress.Interrupt = &fettlev1alpha1.InterruptProgress{Type: nodewrightv1alpha1.InterruptService, State: "in_progress", Restarts: 2}
	s := rollout.Next(c).Standing
	if s.Status != nodewrightv1alpha1.StatusInProgress || s.State != rollout.Working || !s.Cordoned {
		t.Errorf("the node is %s, state %d, cordoned %v", s.Status, s.State, s.Cordoned)
	}
	if is := s.Packages["sysctl|1.0.0"]; is.State != "erroring" || is.Restarts != 2 {
		t.Errorf("the package is %+v", is)
	}
	if !s.Begun() {
		t.Error("its work has not begun")
	}
}

func TestVerdictsOfAgentsFailTheNode(t *testing.T) {
	for _, reason := range []string{"RestartLimitExceeded", "ImagePullFailed", "DeadlineExceeded"} {
		c := erroring(drained(), reason)
		c.Progress.Message = "what happened"
		s := rollout.Next(c)
		if s.Act != rollout.Rest || s.Standing.State != rollout.Failed || s.Standing.Status != nodewrightv1alpha1.StatusErroring || s.Standing.Reason != reason || s.Standing.Message != "what happened" {
			t.Errorf("%s: %+v", reason, s)
		}
		if !s.Standing.Cordoned || s.Standing.Batch != 2 || s.Standing.Compartment != "gpus" || !s.Standing.Picked.Equal(epoch) {
			t.Errorf("%s: the node does not keep its cordon and its place: %+v", reason, s.Standing)
		}
	}
}

func TestAgentsThatGiveNoReasonHaveOne(t *testing.T) {
	if s := rollout.Next(erroring(admittedCase(), "")).Standing; s.Reason != rollout.PackageFailed || s.Cordoned {
		t.Errorf("reason %q, cordoned %v", s.Reason, s.Cordoned)
	}
}

func TestWhatFailedAndRunsAgainIsWorkedOnAgain(t *testing.T) {
	c := erroring(drained(), "PackageFailed")
	if s := rollout.Next(c).Standing; s.State != rollout.Failed {
		t.Fatalf("it did not fail: %+v", s)
	}
	c.Progress.Status, c.Progress.Reason = nodewrightv1alpha1.StatusInProgress, ""
	if s := rollout.Next(c); s.Standing.State != rollout.Working || s.Standing.Status != nodewrightv1alpha1.StatusInProgress {
		t.Errorf("it is not worked on: %+v", s)
	}
}

// Else events would tell that it is tried again, and that it has failed once more.
func TestWhatFailedStaysSoThroughAPause(t *testing.T) {
	unwell := with(done(), gate())
	is(&unwell, "fettle.dev/GPUReady", "False")
	unwell.Now = now.Add(time.Hour)
	for reason, c := range map[string]rollout.Case{
		"RestartLimitExceeded": erroring(drained(), "RestartLimitExceeded"), rollout.HealthNotRestored: unwell,
		rollout.DrainTimeout: timedOut(), rollout.NonInterruptTimeout: protects(time.Hour, ""),
	} {
		for _, step := range []struct{ stop, hold rollout.Reason }{{rollout.Paused, ""}, {rollout.Paused, rollout.Paused}, {"", rollout.Paused}, {"", ""}} {
			c.Stop, c.Planned.Hold = step.stop, string(step.hold)
			s := rollout.Next(c)
			if s.Standing.State != rollout.Failed || s.Standing.Reason != reason || (s.Act == rollout.Update) != (step.stop != step.hold) {
				t.Errorf("%s, %+v: it is %s for %q, and next is %s", reason, step, s.Standing.Phase, s.Standing.Reason, s.Act)
			}
		}
	}
}

func TestANodeWhoseCordonWasLiftedIsDrainedNoMore(t *testing.T) {
	unwell := with(done(), func(c *rollout.Case) { is(c, "Ready", "False") })
	rebooting := with(drained(), func(c *rollout.Case) {
		c.Progress.Interrupt = &fettlev1alpha1.InterruptProgress{Type: nodewrightv1alpha1.InterruptReboot, State: "in_progress"}
	})
	for _, tc := range []struct {
		name string
		is   rollout.Case
		// then is what is next once that is written.
		then  rollout.Act
		phase rollout.Phase
	}{
		{"it has failed", erroring(drained(), "PackageFailed"), rollout.Rest, rollout.PhaseFailed},
		{"… and is to be tried again", with(erroring(drained(), "PackageFailed"), func(c *rollout.Case) { c.Wanted = work("r2") }), rollout.Update, rollout.PhaseAdmitted},
		{"it was paused, and is to go on", with(drained(), func(c *rollout.Case) { c.Planned.Hold = "Paused" }), rollout.Update, rollout.PhaseAdmitted},
		{"its agent has more to do", with(drained(), func(c *rollout.Case) { c.Progress.NeedsDrain, c.Barrier.BeforeCordon = true, true }), rollout.LookForProtected, rollout.PhaseProtecting},
		{"it has to be ready again", unwell, rollout.Rest, rollout.PhaseSettling},
		{"its interrupt runs", rebooting, rollout.Rest, rollout.PhaseAdmitted},
	} {
		c := tc.is
		c.Node.Spec.Unschedulable, c.Node.Annotations = false, map[string]string{nodewrightv1alpha1.CordonAnnotation("tuning"): "true"}
		if s := rollout.Next(c); s.Act != rollout.SayUndrained || !s.Standing.Drained {
			t.Errorf("%s: next is %s", tc.name, s.Act)
		}
		rollout.Undrain(c.Planned.Admission)
		if s := rollout.Next(c); s.Act != tc.then || s.Standing.Phase != tc.phase || !s.Standing.Cordoned || s.Standing.Drained {
			t.Errorf("%s: then it is %+v", tc.name, s)
		}
	}
	rebooting.Wanted, rebooting.Planned.Admission.Outcome = nil, fettlev1alpha1.AdmissionWithdrawn
	if !rollout.Next(rebooting).Standing.Cordoned {
		t.Error("it is let go while its interrupt runs")
	}
}

func TestADrainThatIsBlockedSaysOnWhatAccount(t *testing.T) {
	c := waitsForDrain()
	c.Drain = &rollout.DrainProgress{Left: 2, Blocked: []string{"EmptyDirData", "UnmanagedPod"}, Message: "web/a, web/b"}
	if s := rollout.Next(c).Standing; !slices.Equal(s.Blocked, c.Drain.Blocked) || s.Message != "web/a, web/b" {
		t.Errorf("blocked by %v: %s", s.Blocked, s.Message)
	}
}

func TestAStandingThatWaits(t *testing.T) {
	wait := rollout.Wait{Reason: rollout.TaintNotTolerable, By: "gpu=broken:NoSchedule"}
	s := rollout.Next(idle()).Standing.Waiting(wait)
	if s.Status != nodewrightv1alpha1.StatusBlocked || s.Reason != "TaintNotTolerable" || s.Message != "nothing tolerates the taint: gpu=broken:NoSchedule" {
		t.Errorf("it waits as %s for %s: %s", s.Status, s.Reason, s.Message)
	}
	if s := rollout.Next(closed("Succeeded")).Standing.Waiting(wait); s.Status != nodewrightv1alpha1.StatusComplete || s.Reason != "" {
		t.Errorf("what is complete waits: %+v", s)
	}
	for _, reason := range []rollout.Reason{rollout.Disabled, rollout.Paused, rollout.Ignored, rollout.NotPossible, rollout.TaintNotTolerable, rollout.Halted,
		rollout.Earlier, rollout.FleetStopped, rollout.GateClosed, rollout.BudgetSpent, rollout.OtherDomain, rollout.ControlPlaneBusy, rollout.FailedFirst, rollout.PlaceTaken, rollout.Turn} {
		if (rollout.Wait{Reason: reason}).Message() == "" {
			t.Errorf("nobody says what %s is", reason)
		}
	}
}

// One node's event is decided about in much less than a millisecond.
func BenchmarkNext(b *testing.B) {
	c := done()
	c.Gate = &fettlev1alpha1.HealthGate{}
	for range 64 {
		c.Progress.Packages = append(c.Progress.Packages, fettlev1alpha1.PackageProgress{PackageStatus: nodewrightv1alpha1.PackageStatus{Name: time.Duration(len(c.Progress.Packages)).String()}})
	}
	b.ReportAllocs()
	for b.Loop() {
		rollout.Next(c)
	}
}
