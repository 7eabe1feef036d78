package planner_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// setCondition sets a condition on the node of c.
func setCondition(c *planner.Input, kind, status string) *corev1.NodeCondition {
	for i := range c.Node.Status.Conditions {
		if is := &c.Node.Status.Conditions[i]; string(is.Type) == kind {
			is.Status = corev1.ConditionStatus(status)
			return is
		}
	}
	c.Node.Status.Conditions = append(c.Node.Status.Conditions, corev1.NodeCondition{Type: corev1.NodeConditionType(kind), Status: corev1.ConditionStatus(status)})
	return &c.Node.Status.Conditions[len(c.Node.Status.Conditions)-1]
}

// setBefore sets the status of a condition before the work.
func setBefore(c *planner.Input, kind, status string) {
	a := c.Planned.Admission
	for i := range a.Before {
		if a.Before[i].Type == kind {
			a.Before[i].Status = status
			return
		}
	}
	a.Before = append(a.Before, fettlev1alpha1.ConditionBefore{Type: kind, Status: status})
}

// removeCondition removes a condition from the node.
func removeCondition(c *planner.Input, kind string) {
	kept := c.Node.Status.Conditions[:0]
	for _, is := range c.Node.Status.Conditions {
		if string(is.Type) != kind {
			kept = append(kept, is)
		}
	}
	c.Node.Status.Conditions = kept
}

// unverified makes the agent list a condition as not verified.
func unverified(conditionType, status string) func(*planner.Input) {
	return func(c *planner.Input) {
		c.Progress.Unverified = []fettlev1alpha1.UnverifiedCondition{{Type: conditionType, Status: status}}
	}
}

// gate sets a health gate with default durations.
func gate(change ...func(g *fettlev1alpha1.HealthGate)) func(c *planner.Input) {
	g := &fettlev1alpha1.HealthGate{}
	for _, f := range change {
		f(g)
	}
	return func(c *planner.Input) { c.Gate = g }
}

func TestHealthGateComparesWithEarlierConditions(t *testing.T) {
	only := func(kinds ...string) func(g *fettlev1alpha1.HealthGate) {
		return func(g *fettlev1alpha1.HealthGate) { g.Conditions = kinds }
	}
	ignore := func(g *fettlev1alpha1.HealthGate) { g.Ignore = []string{"fettle.dev/GPUReady"} }
	const gpu = "fettle.dev/GPUReady"
	for _, tc := range []struct {
		name    string
		gate    func(c *planner.Input) // nil means no gate
		change  func(c *planner.Input)
		healthy bool
	}{
		{name: "unchanged", gate: gate(), change: func(*planner.Input) {}, healthy: true},
		{name: "True to False", gate: gate(), change: func(c *planner.Input) { setCondition(c, gpu, "False") }},
		{name: "True to Unknown", gate: gate(), change: func(c *planner.Input) { setCondition(c, gpu, "Unknown") }},
		{name: "True to missing", gate: gate(), change: func(c *planner.Input) { removeCondition(c, gpu) }},
		{name: "False to False", gate: gate(), change: func(c *planner.Input) { setBefore(c, gpu, "False"); setCondition(c, gpu, "False") }, healthy: true},
		{name: "False to Unknown", gate: gate(), change: func(c *planner.Input) { setBefore(c, gpu, "False"); setCondition(c, gpu, "Unknown") }, healthy: true},
		{name: "False to True", gate: gate(), change: func(c *planner.Input) { setBefore(c, gpu, "False") }, healthy: true},
		{name: "Unknown to False", gate: gate(), change: func(c *planner.Input) { setBefore(c, gpu, "Unknown"); setCondition(c, gpu, "False") }},
		{name: "Unknown to Unknown because the agent is silent", gate: gate(), change: func(c *planner.Input) {
			setBefore(c, gpu, "Unknown")
			setCondition(c, gpu, "Unknown").Reason = fettlev1alpha1.ReasonAgentSilent
		}},
		{name: "silent agent", gate: gate(), change: func(c *planner.Input) { c.AgentSilent = true }},
		{name: "new condition is False", gate: gate(), change: func(c *planner.Input) { setCondition(c, "fettle.dev/New", "False") }, healthy: true},
		{name: "new required condition is False", gate: gate(only("fettle.dev/New")), change: func(c *planner.Input) { setCondition(c, "fettle.dev/New", "False") }},
		{name: "new required condition is True", gate: gate(only("fettle.dev/New")), change: func(c *planner.Input) { setCondition(c, "fettle.dev/New", "True") }, healthy: true},
		{name: "required condition is missing", gate: gate(only("fettle.dev/New")), change: func(*planner.Input) {}},
		{name: "condition that is not required", gate: gate(only("fettle.dev/Other")), change: func(c *planner.Input) { setBefore(c, "fettle.dev/Other", "False"); setCondition(c, gpu, "False") }, healthy: true},
		{name: "ignored condition", gate: gate(ignore), change: func(c *planner.Input) { setCondition(c, gpu, "False") }, healthy: true},
		{name: "kubelet not ready", gate: gate(), change: func(c *planner.Input) { setCondition(c, "Ready", "False") }},
		{name: "kubelet not ready before and after", gate: gate(), change: func(c *planner.Input) { setBefore(c, "Ready", "False"); setCondition(c, "Ready", "False") }, healthy: true},
		{name: "ungated foreign condition gets worse", gate: gate(), change: func(c *planner.Input) {
			setBefore(c, "MemoryPressure", "False")
			setCondition(c, "MemoryPressure", "True")
		}, healthy: true},
		{name: "gated foreign condition gets worse", gate: gate(only("MemoryPressure")), change: func(c *planner.Input) {
			setBefore(c, "MemoryPressure", "False")
			setCondition(c, "MemoryPressure", "True")
		}},
		{name: "gated foreign condition improves", gate: gate(only("MemoryPressure")), change: func(c *planner.Input) {
			setBefore(c, "MemoryPressure", "True")
			setCondition(c, "MemoryPressure", "False")
		}, healthy: true},
		{name: "condition of unknown polarity is unchanged", gate: gate(only("example.com/Busy")), change: func(c *planner.Input) {
			setBefore(c, "example.com/Busy", "True")
			setCondition(c, "example.com/Busy", "True")
		}, healthy: true},
		{name: "condition of unknown polarity changed", gate: gate(only("example.com/Busy")), change: func(c *planner.Input) {
			setBefore(c, "example.com/Busy", "True")
			setCondition(c, "example.com/Busy", "False")
		}},
		{name: "condition of unknown polarity was Unknown", gate: gate(only("example.com/Busy")), change: func(c *planner.Input) {
			setBefore(c, "example.com/Busy", "Unknown")
			setCondition(c, "example.com/Busy", "False")
		}, healthy: true},
		{name: "condition of unknown polarity is new", gate: gate(only("example.com/Busy")), change: func(c *planner.Input) { setCondition(c, "example.com/Busy", "True") }, healthy: true},
		{name: "checks pending", change: unverified(gpu, "Pending")},
		{name: "checks pending for a condition that was False", change: func(c *planner.Input) { setBefore(c, gpu, "False"); unverified(gpu, "Pending")(c) }},
		{name: "checks pending for an ignored condition", gate: gate(ignore), change: unverified(gpu, "Pending"), healthy: true},
		{name: "fault not on the Node yet", change: unverified(gpu, "False")},
		{name: "existing fault not on the Node yet", change: func(c *planner.Input) { setBefore(c, gpu, "False"); unverified(gpu, "False")(c) }, healthy: true},
		{name: "fault only on the Node", change: func(c *planner.Input) {
			setBefore(c, gpu, "Unknown")
			setCondition(c, gpu, "False")
			unverified(gpu, "Unknown")(c)
		}},
		{name: "agent condition gets worse without a FleetPolicy", change: func(c *planner.Input) { setCondition(c, gpu, "False") }},
		{name: "kubelet not ready after an interrupt, without a gate", change: func(c *planner.Input) { setCondition(c, "Ready", "Unknown") }},
		{name: "kubelet not ready without an interrupt or a gate", change: func(c *planner.Input) { setCondition(c, "Ready", "Unknown"); c.Planned.Admission.Drained = false }},
		{name: "kubelet reports the old boot ID", change: func(c *planner.Input) { rebooted(c, "boot-1") }},
		{name: "kubelet reports no boot ID", change: func(c *planner.Input) { rebooted(c, "") }},
		{name: "kubelet reports a new boot ID", change: func(c *planner.Input) { rebooted(c, "boot-2") }, healthy: true},
		{name: "agent has not reported health since the reboot", change: func(c *planner.Input) { rebooted(c, "boot-2"); c.Unreported = true }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := done()
			if tc.gate != nil {
				tc.gate(&c)
			}
			tc.change(&c)
			s := planner.Next(c)
			if healthy := s.Action == planner.Close && s.Outcome == fettlev1alpha1.AdmissionSucceeded; healthy != tc.healthy {
				t.Errorf("got action %s %s: %s", s.Action, s.Outcome, s.Summary.Message)
			}
			if !tc.healthy && (s.Summary.Reason != planner.AwaitsHealth || s.Summary.Message == "" || s.RequeueAfter <= 0 || !s.Summary.Cordoned && c.Planned.Admission.Drained) {
				t.Errorf("node waits without a reason or without a cordon: %+v", s)
			}
		})
	}
}

// rebooted makes the agent report a reboot and the kubelet report the given boot ID.
func rebooted(c *planner.Input, boot string) {
	c.Progress.Interrupt = &fettlev1alpha1.InterruptProgress{Type: nodewrightv1alpha1.InterruptReboot, State: "complete", BootIDBefore: "boot-1"}
	c.Node.Status.NodeInfo.BootID = boot
}

func TestHealthGateTimeoutAndSoak(t *testing.T) {
	soak := func(d time.Duration) func(g *fettlev1alpha1.HealthGate) {
		return func(g *fettlev1alpha1.HealthGate) { g.Soak = &metav1.Duration{Duration: d} }
	}
	timeout := func(d time.Duration) func(g *fettlev1alpha1.HealthGate) {
		return func(g *fettlev1alpha1.HealthGate) { g.Timeout = &metav1.Duration{Duration: d} }
	}
	bad := func(c *planner.Input) { setCondition(c, "fettle.dev/GPUReady", "False") }
	changed := func(ago time.Duration) func(c *planner.Input) {
		return func(c *planner.Input) {
			setCondition(c, "fettle.dev/GPUReady", "True").LastTransitionTime = metav1.NewTime(now.Add(-ago))
		}
	}
	begun := func(ago time.Duration) func(c *planner.Input) {
		return func(c *planner.Input) {
			c.Progress.Since = metav1.NewTime(now.Add(-ago))
			c.Planned.Admission.Picked = metav1.NewTime(now.Add(-24 * time.Hour))
		}
	}
	for _, tc := range []struct {
		name   string
		change []func(c *planner.Input)
		want   planner.Phase
		act    planner.Action
		again  time.Duration
	}{
		{"waits ten minutes by default", []func(*planner.Input){gate(), bad, begun(10*time.Minute - time.Second)}, planner.PhaseSettling, planner.NoAction, time.Second},
		{"fails after ten minutes by default", []func(*planner.Input){gate(), bad, begun(10 * time.Minute)}, planner.PhaseFailed, planner.NoAction, 0},
		{"uses the timeout of the gate", []func(*planner.Input){gate(timeout(time.Hour)), bad, begun(10 * time.Minute)}, planner.PhaseSettling, planner.NoAction, 50 * time.Minute},
		{"node that recovers late is released", []func(*planner.Input){gate(), begun(time.Hour)}, planner.PhaseSettling, planner.Close, 0},
		{"healthy node waits for the soak time", []func(*planner.Input){gate(soak(5 * time.Minute)), begun(2 * time.Minute)}, planner.PhaseSettling, planner.NoAction, 3 * time.Minute},
		{"soak starts at the last transition", []func(*planner.Input){gate(soak(5 * time.Minute)), begun(8 * time.Minute), changed(time.Minute)}, planner.PhaseSettling, planner.NoAction, 4 * time.Minute},
		{"soak ignores transitions before the work finished", []func(*planner.Input){gate(soak(5 * time.Minute)), begun(2 * time.Minute), changed(time.Hour)}, planner.PhaseSettling, planner.NoAction, 3 * time.Minute},
		{"soak extends the timeout", []func(*planner.Input){gate(soak(5 * time.Minute)), begun(12 * time.Minute), changed(time.Minute)}, planner.PhaseSettling, planner.NoAction, 3 * time.Minute},
		{"node fails after timeout plus soak", []func(*planner.Input){gate(soak(5 * time.Minute)), begun(15 * time.Minute), changed(time.Minute)}, planner.PhaseFailed, planner.NoAction, 4 * time.Minute},
		{"late node is released after the soak", []func(*planner.Input){gate(soak(5 * time.Minute)), begun(time.Hour), changed(5 * time.Minute)}, planner.PhaseSettling, planner.Close, 0},
		{"controller's timestamp overrides a host clock that is behind", []func(*planner.Input){gate(), bad, begun(5 * time.Hour), func(c *planner.Input) { c.Settling = now.Add(-time.Minute) }},
			planner.PhaseSettling, planner.NoAction, 9 * time.Minute},
		{"host timestamp in the future is clamped", []func(*planner.Input){gate(), bad, begun(-5 * time.Hour)}, planner.PhaseSettling, planner.NoAction, 10 * time.Minute},
		{"host timestamp before the admission is clamped", []func(*planner.Input){gate(), bad, begun(5 * time.Hour), func(c *planner.Input) { c.Planned.Admission.Picked = metav1.NewTime(now.Add(-time.Minute)) }},
			planner.PhaseSettling, planner.NoAction, 9 * time.Minute},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := done()
			for _, f := range tc.change {
				f(&c)
			}
			s := planner.Next(c)
			if s.Summary.Phase != tc.want || s.Action != tc.act || s.RequeueAfter != tc.again {
				t.Errorf("got %s (%s), action %s after %s; want %s, %s after %s", s.Summary.Phase, s.Summary.Message, s.Action, s.RequeueAfter, tc.want, tc.act, tc.again)
			}
			if failed := s.Summary.Phase == planner.PhaseFailed; failed && (s.Summary.Reason != planner.HealthNotRestored || s.Summary.Status != nodewrightv1alpha1.StatusErroring || !s.Summary.Cordoned) {
				t.Errorf("got failure %+v, want HealthNotRestored with a cordon", s.Summary)
			}
		})
	}
}

func TestHealthGateMessageNamesRegressions(t *testing.T) {
	c := done()
	gate()(&c)
	setCondition(&c, "fettle.dev/GPUReady", "False")
	setCondition(&c, "Ready", "Unknown")
	message := planner.Next(c).Summary.Message
	for _, want := range []string{"fettle.dev/GPUReady is False, and was True before", "Ready is Unknown, and was True before"} {
		if !strings.Contains(message, want) {
			t.Errorf("%q does not contain %q", message, want)
		}
	}
}

func TestBefore(t *testing.T) {
	node := readyNode()
	node.Status.Conditions = append(node.Status.Conditions,
		corev1.NodeCondition{Type: corev1.NodeMemoryPressure, Status: corev1.ConditionFalse},
		corev1.NodeCondition{Type: "fettle.dev/KernelReady", Status: ""})
	for _, tc := range []struct {
		name string
		gate *fettlev1alpha1.HealthGate
		want []fettlev1alpha1.ConditionBefore
	}{
		{"without a FleetPolicy", nil, []fettlev1alpha1.ConditionBefore{{Type: "Ready", Status: "True"}, {Type: "fettle.dev/GPUReady", Status: "True"}, {Type: "fettle.dev/KernelReady", Status: "Unknown"}}},
		{"default gate", &fettlev1alpha1.HealthGate{}, []fettlev1alpha1.ConditionBefore{{Type: "Ready", Status: "True"}, {Type: "fettle.dev/GPUReady", Status: "True"}, {Type: "fettle.dev/KernelReady", Status: "Unknown"}}},
		{"gate with listed conditions", &fettlev1alpha1.HealthGate{Conditions: []string{"MemoryPressure"}}, []fettlev1alpha1.ConditionBefore{{Type: "Ready", Status: "True"}, {Type: "MemoryPressure", Status: "False"}}},
		{"gate with ignored conditions", &fettlev1alpha1.HealthGate{Ignore: []string{"fettle.dev/GPUReady", "fettle.dev/KernelReady"}}, []fettlev1alpha1.ConditionBefore{{Type: "Ready", Status: "True"}}},
	} {
		if got := planner.Before(node, nil, tc.gate); !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: got %v, want %v", tc.name, got, tc.want)
		}
	}
}

func TestIgnoredNodeDoesNotCloseGate(t *testing.T) {
	for after, want := range map[time.Duration]planner.Phase{0: planner.PhaseSettling, time.Hour: planner.PhaseFailed} {
		c := with(done(), gate())
		setCondition(&c, "fettle.dev/GPUReady", "False")
		c.Now, c.Stop, c.Planned.Hold = now.Add(after), planner.Ignored, string(planner.Ignored)
		s := planner.Next(c).Summary
		if closed := planner.GateOf(&planner.Compartment{Strategy: &planner.Strategy{}}, []planner.NodeSummary{s}, nil); s.Phase != want || closed != "" {
			t.Errorf("after %s: got phase %s, want %s; gate closed by %q", after, s.Phase, want, closed)
		}
	}
}
