package summary

import (
	"fmt"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/drain"
	"github.com/fettle-dev/fettle/internal/rollout"
	"github.com/fettle-dev/fettle/test/property"
)

func standing(state rollout.State, phase rollout.Phase, change ...func(*rollout.NodeStanding)) rollout.NodeStanding {
	s := rollout.NodeStanding{Node: "n", NodeWright: "nw", State: state, Phase: phase}
	for _, c := range change {
		c(&s)
	}
	return s
}

func at(stage nodewrightv1alpha1.Stage, state nodewrightv1alpha1.State) func(*rollout.NodeStanding) {
	return func(s *rollout.NodeStanding) {
		s.Packages = nodewrightv1alpha1.NodeState{"tuning|1.2.3": {Name: "tuning", Version: "1.2.3", Stage: stage, State: state}}
	}
}

func why(reason, message string, blocked ...string) func(*rollout.NodeStanding) {
	return func(s *rollout.NodeStanding) { s.Reason, s.Message, s.Blocked = reason, message, blocked }
}

func batch(number int) func(*rollout.NodeStanding) {
	return func(s *rollout.NodeStanding) { s.Batch, s.Compartment = number, "c" }
}

var (
	idle     = standing(rollout.Idle, rollout.PhaseIdle)
	admitted = standing(rollout.Working, rollout.PhaseAdmitted, batch(2))
	works    = standing(rollout.Working, rollout.PhaseWorking, batch(2))
	complete = standing(rollout.Complete, rollout.PhaseComplete)
	broken   = standing(rollout.Failed, rollout.PhaseFailed, why("PackageFailed", "tuning: exit status 1"))
)

func TestEvents(t *testing.T) {
	for _, tc := range []struct {
		name    string
		was, is rollout.NodeStanding
		want    []string // "reason action: note", "!" before warnings, "+" after what is told on the NodeWright too
	}{
		{"let in", idle, admitted, []string{"Apply Begin: NodeWright nw: let in with batch 2 of compartment c"}},
		{"let in without batches", idle, standing(rollout.Working, rollout.PhaseAdmitted), []string{"Apply Begin: NodeWright nw: let in"}},
		{"let in while an object is not ready", idle, standing(rollout.Working, rollout.PhaseAdmitted, func(s *rollout.NodeStanding) { s.UnreadyBefore = []string{"Deployment a/b"} }),
			[]string{"Apply Begin: NodeWright nw: let in; not ready before its work: Deployment a/b"}},
		{"let in anew after it was complete", complete, admitted, []string{"Apply Begin: NodeWright nw: let in with batch 2 of compartment c"}},
		{"drained", admitted, works, nil},
		{"a stage ends", standing(rollout.Working, rollout.PhaseWorking, at("apply", "in_progress")), standing(rollout.Working, rollout.PhaseWorking, at("config", "in_progress")), nil},
		{"interrupted", standing(rollout.Working, rollout.PhaseWorking, at("config", "complete")), standing(rollout.Working, rollout.PhaseWorking, at("interrupt", "in_progress")),
			[]string{"Interrupt Interrupt: NodeWright nw: interrupts the node for tuning 1.2.3"}},
		{"still interrupted", standing(rollout.Working, rollout.PhaseWorking, at("interrupt", "in_progress")), standing(rollout.Working, rollout.PhaseWorking, at("interrupt", "in_progress"), why("AgentSilent", "")), nil},
		{"settling", works, standing(rollout.Working, rollout.PhaseSettling, why("AwaitsHealth", "Ready is False")), nil},
		{"complete", standing(rollout.Working, rollout.PhaseSettling), complete, []string{"State Complete: NodeWright nw: complete"}},
		{"complete, as seen once", idle, complete, nil},
		{"failed", works, broken, []string{"!State GiveUp: NodeWright nw: PackageFailed: tuning: exit status 1+"}},
		{"failed still, for the same reason in other words", broken, standing(rollout.Failed, rollout.PhaseFailed, why("PackageFailed", "again")), nil},
		{"tried again", broken, works, []string{"State Resume: NodeWright nw: what was given up is tried again"}},
		{"failed and healed", broken, complete, []string{"State Complete: NodeWright nw: complete"}},
		{"not wanted any more", works, idle, []string{"State Leave: NodeWright nw: the node was left as it is"}},
		{"an interrupt that failed too often", standing(rollout.Working, rollout.PhaseWorking, at("interrupt", "erroring")), standing(rollout.Failed, rollout.PhaseFailed, at("interrupt", "erroring"), why("RestartLimitExceeded", "tuning: restart 3 of 3")),
			[]string{"!Interrupt RestartLimitExceeded: NodeWright nw: RestartLimitExceeded: tuning: restart 3 of 3+"}},
		{"an image that cannot be had, before it is given up", admitted, standing(rollout.Working, rollout.PhaseAdmitted, why("ImagePullFailed", "no such host")),
			[]string{"!ImagePullFailed Apply: NodeWright nw: ImagePullFailed: no such host+"}},
		{"… and given up for it: told once", standing(rollout.Working, rollout.PhaseAdmitted, why("ImagePullFailed", "no such host")), standing(rollout.Failed, rollout.PhaseFailed, why("ImagePullFailed", "no such host")), nil},
		{"held by pods", admitted, standing(rollout.Working, rollout.PhaseProtecting, why(rollout.NonInterruptPodsRunning, "default/train-0", rollout.NonInterruptPodsRunning)),
			[]string{"!Drain NonInterruptPodsRunning: NodeWright nw: NonInterruptPodsRunning: default/train-0"}},
		{"nobody has looked for pods yet", admitted, standing(rollout.Working, rollout.PhaseProtecting), nil},
		{"a drain that is blocked", standing(rollout.Working, rollout.PhaseDraining), standing(rollout.Working, rollout.PhaseDraining, why("UnmanagedPod", "default/a", "UnmanagedPod")),
			[]string{"!Drain DrainBlocked: NodeWright nw: UnmanagedPod: default/a"}},
		{"blocked by the same", standing(rollout.Working, rollout.PhaseDraining, why("UnmanagedPod", "default/a", "UnmanagedPod")), standing(rollout.Working, rollout.PhaseDraining, why("UnmanagedPod", "default/b", "UnmanagedPod")), nil},
		{"a budget lets no pod go now", standing(rollout.Working, rollout.PhaseDraining), standing(rollout.Working, rollout.PhaseDraining, why("PodDisruptionBudget", "default/a", "PodDisruptionBudget")), nil},
		{"… and another pod never", standing(rollout.Working, rollout.PhaseDraining, why("PodDisruptionBudget", "default/a", "PodDisruptionBudget")),
			standing(rollout.Working, rollout.PhaseDraining, why("MultipleCauses", "default/a, default/b", "PodDisruptionBudget", "UnmanagedPod")),
			[]string{"!Drain DrainBlocked: NodeWright nw: MultipleCauses: default/a, default/b"}},
		{"a drain that took too long", standing(rollout.Working, rollout.PhaseDraining), standing(rollout.Failed, rollout.PhaseFailed, why(rollout.DrainTimeout, "default/a")),
			[]string{"!DrainTimeout Drain: NodeWright nw: DrainTimeout: default/a+"}},
	} {
		var got []string
		for _, e := range Events(tc.was, tc.is) {
			text := fmt.Sprintf("%s %s: %s", e.Reason, e.Action, e.Note)
			if e.Warning {
				text = "!" + text
			}
			if e.Both {
				text += "+"
			}
			got = append(got, text)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%s: %q, want %q", tc.name, got, tc.want)
		}
	}
}

// Of a node that is done without trouble there are three events, in however many looks it is seen.
func TestANormalNodeIsToldInThreeEvents(t *testing.T) {
	path := []rollout.NodeStanding{
		idle, admitted, standing(rollout.Working, rollout.PhaseProtecting, batch(2)), standing(rollout.Working, rollout.PhaseDraining, batch(2)), works,
		standing(rollout.Working, rollout.PhaseWorking, at("apply", "in_progress")), standing(rollout.Working, rollout.PhaseWorking, at("config", "in_progress")),
		standing(rollout.Working, rollout.PhaseWorking, at("interrupt", "in_progress")), standing(rollout.Working, rollout.PhaseWorking, at("post-interrupt", "in_progress")),
		standing(rollout.Working, rollout.PhaseSettling, at("post-interrupt", "complete"), why("AwaitsHealth", "")), complete,
	}
	property.Check(t, func(t *rapid.T) {
		count, was := 0, path[0]
		for i, is := range path[1:] {
			if i < len(path)-2 && rapid.Bool().Draw(t, "missed") {
				continue
			}
			for _, e := range Events(was, is) {
				count++
				if e.Warning || e.Both {
					t.Fatalf("%+v", e)
				}
			}
			was = is
		}
		if count > 3 {
			t.Fatalf("%d events", count)
		}
	})
	count := 0
	for i := range path[1:] {
		count += len(Events(path[i], path[i+1]))
	}
	if count != 3 {
		t.Errorf("%d events", count)
	}
}

// Whatever happens between two looks, what is told is in the table, and what has not changed is not told.
func TestEventsAreThoseOfTheTable(t *testing.T) {
	draw := func(t *rapid.T) rollout.NodeStanding {
		s := standing(rapid.SampledFrom([]rollout.State{rollout.Idle, rollout.Working, rollout.Failed, rollout.Complete}).Draw(t, "state"),
			rapid.SampledFrom([]rollout.Phase{rollout.PhaseProtecting, rollout.PhaseDraining, rollout.PhaseWorking}).Draw(t, "phase"))
		s.Reason = rapid.SampledFrom([]string{"", rollout.NonInterruptPodsRunning, rollout.DrainTimeout, "ImagePullFailed", "PackageFailed", string(drain.UnmanagedPod)}).Draw(t, "reason")
		s.Blocked = rapid.SliceOfN(rapid.Just(string(drain.UnmanagedPod)), 0, 1).Draw(t, "blocked")
		at(rapid.SampledFrom([]nodewrightv1alpha1.Stage{"apply", "interrupt"}).Draw(t, "stage"), "in_progress")(&s)
		return s
	}
	property.Check(t, func(t *rapid.T) {
		was, is := draw(t), draw(t)
		for _, e := range Events(was, is) {
			known := slices.ContainsFunc(Tellings, func(kind Telling) bool {
				return kind.Reason == e.Reason && kind.Action == e.Action && kind.Warning == e.Warning && kind.Both == e.Both
			})
			if !known {
				t.Fatalf("%+v is not in the table", e)
			}
		}
		if told := Events(is, is); len(told) > 0 {
			t.Fatalf("nothing has changed, and this is told: %v", told)
		}
	})
}

func TestTurns(t *testing.T) {
	says := func(conditions ...metav1.Condition) *nodewrightv1alpha1.NodeWrightStatus {
		return &nodewrightv1alpha1.NodeWrightStatus{Conditions: conditions}
	}
	is := func(kind string, status metav1.ConditionStatus, reason, message string) metav1.Condition {
		return metav1.Condition{Type: kind, Status: status, Reason: reason, Message: message}
	}
	for _, tc := range []struct {
		name    string
		was, is *nodewrightv1alpha1.NodeWrightStatus
		want    []Event
	}{
		{"complete", says(is(Ready, "False", Progressing, "")), says(is(Ready, "True", NodesConverged, "2/2 nodes complete")),
			[]Event{{Reason: "State", Action: NodesConverged, Note: "2/2 nodes complete"}}},
		{"complete still, with one node more", says(is(Ready, "True", NodesConverged, "")), says(is(Ready, "True", NodesConverged, "3/3 nodes complete")), nil},
		{"not complete any more", says(is(Ready, "True", NodesConverged, "")), says(is(Ready, "False", Progressing, "")), nil},
		{"halted", says(), says(is(Halted, "True", BatchesFailed, "compartment c")), []Event{{Reason: Halted, Action: BatchesFailed, Warning: true, Note: "compartment c"}}},
		{"halted for more", says(is(Halted, "True", BatchesFailed, "compartment c")), says(is(Halted, "True", BatchesFailed, "compartments c, d")), nil},
		{"deletion is blocked", says(), says(is(DeletionBlocked, "True", PausedWithPendingUninstall, "paused")),
			[]Event{{Reason: "DeletionBlocked", Action: PausedWithPendingUninstall, Warning: true, Note: "paused"}}},
		{"what passes by itself is no event", says(), says(is(PolicyHolds, "True", "BudgetSpent", ""), is(ApplyPackage, "True", ApplyPackage, "")), nil},
	} {
		if got := Turns(tc.was, tc.is); !slices.Equal(got, tc.want) {
			t.Errorf("%s: %+v, want %+v", tc.name, got, tc.want)
		}
	}
}
