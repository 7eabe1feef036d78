package inspect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/why"
)

func newSession() (*session.Session, *strings.Builder) {
	out := &strings.Builder{}
	return session.New(session.DefaultProgram, strings.NewReader(""), out, out), out
}

func TestWaitGivesUpOnlyIfARolloutStaysStuck(t *testing.T) {
	s, _ := newSession()
	var timer stuckTimer
	for _, step := range []struct {
		second       int64
		stuck, fails bool
	}{{1, true, false}, {9, false, false}, {12, true, false}, {21, true, false}, {22, true, true}} {
		if err := timer.check(s, &fleet.Rollout{Stuck: step.stuck}, time.Unix(step.second, 0)); (err != nil) != step.fails {
			t.Errorf("second %d: %v", step.second, err)
		}
	}
}

func busyRollout(nodes int) *fleet.Rollout {
	r := &fleet.Rollout{Name: "a", Status: "in_progress", Observed: true, Total: nodes, Compartments: []fleet.Compartment{{Name: "c", Total: nodes}}}
	for i := range nodes {
		r.Nodes = append(r.Nodes, fleet.NodeWork{Node: fmt.Sprint("n", i), Phase: fleet.PhaseWorking, Message: "\x1b[2J"})
	}
	return r
}

func TestWatchPrintsOnlyChangesWithoutATerminal(t *testing.T) {
	s, out := newSession()
	view, r := &rolloutView{session: s}, busyRollout(2)
	_ = view.show(r, time.Time{})
	out.Reset()
	r = busyRollout(2)
	r.Nodes[1].Phase, r.Nodes[1].Message = fleet.PhaseFailed, "a\nb"
	_ = view.show(r, time.Time{})
	if want := "Node n1: Failed: a b\n"; out.String() != want {
		t.Errorf("got %q, want %q", out, want)
	}
}

func TestWatchRedrawsWithinTheScreen(t *testing.T) {
	s, out := newSession()
	s.Terminal, s.Output = true, session.Wide
	view := &rolloutView{session: s}
	_ = view.show(busyRollout(100), time.Time{})
	drawn := strings.Count(out.String(), "\n")
	out.Reset()
	_ = view.show(busyRollout(1), time.Time{})
	if drawn != s.Height()-1 || !strings.HasPrefix(out.String(), fmt.Sprintf("\x1b[%dA\x1b[J", drawn)) || strings.Contains(out.String(), "\x1b[2J") {
		t.Errorf("after %d lines: %q", drawn, out)
	}
}

func TestStatusOfALargeFleetFitsOneScreen(t *testing.T) {
	s, out := newSession()
	printStatus(s, &status.Status{Rules: make([]status.Rule, 50), Rollouts: make([]fleet.Rollout, 50), Problems: make([]status.Problem, 50)})
	if lines := strings.Count(out.String(), "\n"); lines > 30 || !strings.Contains(out.String(), "and 44 more") {
		t.Errorf("%d lines:\n%s", lines, out)
	}
}

func TestPauseComesFirst(t *testing.T) {
	o := &fleet.Objects{}
	const paused = `{policy: {spec: {pause: {reason: incident, by: ann}}}, nodes: [{metadata: {name: a}}], nodeWrights: [{metadata: {name: w}}]}`
	if err := yaml.UnmarshalStrict([]byte(paused), o); err != nil {
		t.Fatal(err)
	}
	status := status.Of(o, advice.Hints{})
	rollout, _ := o.Rollout("w")
	for name, show := range map[string]func(*session.Session){
		"status":  func(s *session.Session) { printStatus(s, &status) },
		"rollout": func(s *session.Session) { printRollout(s, &rollout, o.Now) },
		"watch":   func(s *session.Session) { _ = (&rolloutView{session: s}).show(&rollout, o.Now) },
	} {
		s, out := newSession()
		show(s)
		if !strings.HasPrefix(out.String(), "The fleet is paused: incident (by ann)\n") {
			t.Errorf("%s:\n%s", name, out)
		}
	}
	node, _ := why.Node(o, "a", advice.Hints{})
	work, _ := why.NodeWright(o, "w", advice.Hints{})
	for _, reason := range []string{status.Problems[0].Reason, node.Chain[0].Reason, work.Chain[0].Reason} {
		if reason != "FleetPaused" {
			t.Errorf("%s comes before the pause", reason)
		}
	}
}

func TestStatusWatchPrintsEachChangeOnce(t *testing.T) {
	for format, marker := range map[session.Format]string{session.Table: "Components:", session.JSON: `"pluginVersion"`, session.YAML: "---\n"} {
		s, out := newSession()
		s.Output = format
		view := &statusView{session: s}
		for second, problems := range []int{0, 0, 1, 1, 0} {
			if err := view.show(&status.Status{Problems: make([]status.Problem, problems)}, time.Unix(int64(second), 0)); err != nil {
				t.Fatal(err)
			}
		}
		if strings.Count(out.String(), marker) != 3 {
			t.Errorf("%s: want 3 states:\n%s", format, out)
		}
	}
}

func TestStatusShowsTheWarningOfARepairPolicy(t *testing.T) {
	s, out := newSession()
	printStatus(s, &status.Status{RepairPolicies: []fleet.RepairPolicy{{Name: "cpu"}, {Name: "gpu", Warning: "rule r is ignored"}}})
	if got := out.String(); !strings.Contains(got, "gpu: warning: rule r is ignored") || strings.Contains(got, "cpu: warning") {
		t.Errorf("got:\n%s", got)
	}
}

func TestStatusShowsWhatIsExpectedAndWaitsOnlyForAStart(t *testing.T) {
	status := &status.Status{Expected: []status.Problem{
		{Subject: "node a", Reason: "Rebooting", Message: "due back by noon"}, {Subject: "controller", Reason: "Starting"},
	}}
	s, out := newSession()
	printStatus(s, status)
	if text := out.String(); !strings.Contains(text, "Expected:    node a (Rebooting): due back by noon") || !strings.Contains(text, "Nothing needs a person.") {
		t.Errorf("printed:\n%s", text)
	}
	if got := awaited(status); len(got) != 1 || got[0].Subject != "controller" {
		t.Errorf("--wait waits for %v", got)
	}
}

func TestHostsShowsKernelsAndDrivers(t *testing.T) {
	o := &fleet.Objects{Nodes: make([]corev1.Node, 16), Hosts: make([]fettlev1alpha1.Host, 16)}
	for i := range o.Nodes {
		o.Nodes[i].Name = fmt.Sprintf("gpu-%02d", i)
		o.Nodes[i].Status.NodeInfo.KernelVersion = "6.8.0-50"
		o.Hosts[i].Name = o.Nodes[i].Name
		o.Hosts[i].Status.Hardware = &fettlev1alpha1.HostHardware{GPUDriver: "580.1"}
	}
	o.Nodes[7].Status.NodeInfo.KernelVersion = "6.8.0-31"
	o.Hosts[15].Status.Hardware = nil
	s, out := newSession()
	printHardware(s, o.CompareHardware())
	s.Output = session.Wide
	printNodes(s, o.Summarize(), o.Now)
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"15 kernel 6.8.0-50 gpu-00", "1 kernel 6.8.0-31 gpu-07 15 GPU driver 580.1", "KERNEL GPU DRIVER", "6.8.0-31 580.1"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, out)
		}
	}
}
