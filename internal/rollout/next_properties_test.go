package rollout_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/rollout"
	"github.com/fettle-dev/fettle/test/property"
)

// drawCase gives any case, also those that nobody should come to.
func drawCase(t *rapid.T) rollout.Case {
	flag := func(name string) bool { return rapid.Bool().Draw(t, name) }
	one := func(name string, of ...string) string { return rapid.SampledFrom(of).Draw(t, name) }
	c := rollout.Case{Now: epoch.Add(time.Duration(rapid.IntRange(0, 300).Draw(t, "minutes")) * time.Minute), Node: aNode(), AgentSilent: flag("silent"),
		Stop: rollout.Reason(one("stop", "", "", "Paused", "Ignored", "Halted")), Refused: one("refused", "", "", "StateLost")}
	is(&c, "Ready", one("ready", "True", "False", "Unknown"))
	c.Node.Spec.Unschedulable = flag("cordoned")
	if flag("wanted") {
		c.Wanted = work(one("wanted revision", "r1", "r2"))
		c.Wanted.UID = types.UID(one("wanted uid", "uid-1", "uid-1", "uid-2"))
	}
	if flag("planned") {
		c.Planned = work(one("planned revision", "r1", "r2"))
		c.Planned.Hold = one("hold", "", "Paused")
		if flag("admission") {
			c.Planned.Admission = &fettlev1alpha1.Admission{ID: "a1", Drained: flag("drained"), NotAfter: metav1.NewTime(epoch.Add(rollout.AdmissionTime)), Picked: metav1.NewTime(epoch),
				Batch: 1, Outcome: one("outcome", "", "", "Succeeded", "Withdrawn", "Aborted"), Before: []fettlev1alpha1.ConditionBefore{{Type: "Ready", Status: "True"}}}
		}
	}
	if flag("progress") {
		c.Progress = &fettlev1alpha1.WorkProgress{UID: "uid-1", Revision: one("revision", "r1", "r2"), AdmissionID: one("admission id", "a1", "a1", "a0"),
			Status:     nodewrightv1alpha1.Status(one("status", "in_progress", "complete", "erroring", "blocked")),
			NeedsDrain: flag("needs drain"), NeedsAdmission: flag("needs admission"), Ended: flag("ended"), Since: metav1.NewTime(epoch)}
	}
	found := func(name string) *rollout.DrainProgress {
		if !flag(name) {
			return nil
		}
		return &rollout.DrainProgress{Left: rapid.IntRange(0, 1).Draw(t, name+" left"), Again: time.Second}
	}
	c.Drain, c.Protected = found("drain"), found("protected")
	if flag("bounded") {
		c.DrainTimeout, c.OnTimeout = 5*time.Minute, nodewrightv1alpha1.OnTimeout(one("on timeout", "", "Wait", "Abort", "Delete"))
	}
	c.DrainHeld = flag("drain held")
	if c.Planned != nil && c.Planned.Admission != nil && flag("drain began") {
		c.Planned.Admission.DrainBegan = new(metav1.NewTime(epoch))
	}
	if c.Planned != nil && c.Planned.Admission != nil && flag("drain was held") {
		c.Planned.Admission.DrainTook = &metav1.Duration{Duration: time.Minute}
	}
	c.Barrier = drawBarrier(t)
	if c.Planned != nil && c.Planned.Admission != nil {
		if c.Planned.Admission.Waited = flag("waited"); flag("wait began") {
			rollout.StartWait(c.Planned.Admission, epoch)
		}
	}
	if flag("gate") {
		c.Gate = &fettlev1alpha1.HealthGate{Soak: &metav1.Duration{Duration: time.Minute}}
	}
	return c
}

func drawBarrier(t *rapid.T) rollout.Barrier {
	b := rollout.Barrier{BeforeCordon: rapid.Bool().Draw(t, "before the cordon")}
	if rapid.Bool().Draw(t, "wait is bounded") {
		b.Timeout, b.OnTimeout = 5*time.Minute, rapid.SampledFrom([]nodewrightv1alpha1.OnTimeout{"Wait", "Abort", "Drain"}).Draw(t, "after the wait")
	}
	return b
}

// Whatever the case, these hold.
func TestWhatIsNextIsSafe(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		c := drawCase(t)
		before := *c.Node.DeepCopy()
		s := rollout.Next(c)
		a := &fettlev1alpha1.Admission{Outcome: "none"}
		if c.Planned != nil && c.Planned.Admission != nil {
			a = c.Planned.Admission
		}
		complete := c.Progress != nil && c.Planned != nil && c.Progress.UID == c.Planned.UID && c.Progress.AdmissionID == a.ID &&
			c.Progress.Revision == c.Planned.Revision && c.Progress.Status == nodewrightv1alpha1.StatusComplete
		nothingNew := s.Act == rollout.Rest || s.Act == rollout.SayHeld || s.Act == rollout.SayUndrained || s.Act == rollout.Update || s.Act == rollout.Close
		for _, must := range []struct {
			say string
			is  bool
		}{
			{"it drains behind a cordon only", s.Standing.Cordoned || s.Act != rollout.DrainSlice && s.Act != rollout.DeleteSlice && s.Act != rollout.SayDrained},
			{"it waits before the cordon only if asked", s.Standing.Cordoned || s.Act != rollout.LookForProtected || c.Barrier.BeforeCordon},
			{"pods lose their protection only if asked", !s.Unprotected || c.Barrier.OnTimeout == nodewrightv1alpha1.OnTimeoutDrain},
			{"a node that may be interrupted is cordoned", s.Standing.Cordoned || !a.Drained || a.Outcome != ""},
			{"… and may be no more once it takes pods", (s.Act == rollout.SayUndrained) == (a.Drained && a.Outcome == "" && !c.Node.Spec.Unschedulable)},
			{"nothing is written into a plan that has no open admission", a.Outcome == "" || s.Act == rollout.Rest},
			{"only what is complete succeeds", s.Outcome != fettlev1alpha1.AdmissionSucceeded || complete},
			{"only what is wanted succeeds", s.Outcome != fettlev1alpha1.AdmissionSucceeded || c.Wanted != nil && c.Wanted.UID == c.Planned.UID && c.Wanted.Revision == c.Planned.Revision},
			{"only what was not drained is given back", s.Outcome != fettlev1alpha1.AdmissionAborted || !a.Drained},
			{"who gave its place back is not cordoned", !s.Standing.Released || s.Standing.State == rollout.Failed && !s.Standing.Cordoned},
			{"the time of a drain does not begin and stop in turn", s.Act != rollout.SayHeld || sayHeld(c).Act != rollout.SayDraining && sayHeld(c).Act != rollout.SayWaiting},
			{"what is complete has nothing to do", s.Standing.State != rollout.Complete || s.Act == rollout.Rest && !s.Standing.Cordoned},
			{"nothing new is let to happen while it may not", c.Stop == "" || nothingNew},
			{"nor while nobody hears from the agent", !c.AgentSilent || nothingNew},
			{"an open admission keeps its place", a.Outcome != "" || s.Standing.State == rollout.Working || s.Standing.State == rollout.Failed},
			{"who closes says how", (s.Act == rollout.Close) == (s.Outcome != "")},
			{"who failed says why", s.Standing.State != rollout.Failed || s.Standing.Reason != "" && s.Standing.Status != nodewrightv1alpha1.StatusComplete},
			{"nobody looks again in the past", s.Again >= 0},
			{"it is the same a second time", sameStep(s, rollout.Next(c))},
			{"the node is left as it is", before.String() == c.Node.String()},
		} {
			if !must.is {
				t.Fatalf("it does not hold that %s: %+v", must.say, s)
			}
		}
	})
}

// sayHeld is what is next when the clock of a drain was stopped.
func sayHeld(c rollout.Case) rollout.Step {
	c.Planned = c.Planned.DeepCopy()
	rollout.StopClock(c.Planned.Admission, c.Now)
	return rollout.Next(c)
}

func sameStep(a, b rollout.Step) bool {
	return a.Act == b.Act && a.Again == b.Again && a.Outcome == b.Outcome && a.Standing.Phase == b.Standing.Phase && a.Standing.Message == b.Standing.Message
}

// A configuration that is released while an interrupt fails cuts that short. The node goes on under the admission that it has,
// and is neither drained nor counted once more.
func TestAConfigurationThatIsReleasedCutsWhatRuns(t *testing.T) {
	c := erroring(drained(), "RestartLimitExceeded")
	c.Wanted = work("r2")
	s := rollout.Next(c)
	if s.Act != rollout.Update || s.Standing.State != rollout.Working || !s.Standing.Cordoned {
		t.Fatalf("it is not taken up: %+v", s)
	}
	c.Planned.Revision = "r2" // as the update is written, with the admission there is
	if s = rollout.Next(c); s.Act != rollout.Rest || s.Standing.Phase != rollout.PhaseWorking || s.Standing.Batch != 2 {
		t.Fatalf("the agent has not the time to take it up: %+v", s)
	}
	c.Progress.Revision, c.Progress.Status, c.Progress.Reason = "r2", nodewrightv1alpha1.StatusInProgress, ""
	if s = rollout.Next(c); s.Act != rollout.Rest || s.Standing.Phase != rollout.PhaseWorking || !s.Standing.Cordoned {
		t.Fatalf("it is drained once more: %+v", s)
	}
	c.Progress.Status = nodewrightv1alpha1.StatusComplete
	if s = rollout.Next(c); s.Act != rollout.Close || s.Outcome != fettlev1alpha1.AdmissionSucceeded {
		t.Fatalf("it does not end: %+v", s)
	}
}
