package status

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/test/property"
)

func nodeWright() *nodewrightv1alpha1.NodeWright {
	return &nodewrightv1alpha1.NodeWright{
		Name: "nw", Generation: 3,
		Spec: nodewrightv1alpha1.NodeWrightSpec{Packages: map[string]nodewrightv1alpha1.Package{
			"tuning": {Version: "1.2.3", Image: "registry/tuning"},
			"other":  {Version: "0.1.0", Image: "registry/other"},
		}},
	}
}

func nodes(prefix string, count int, state planner.State, change ...func(*Node)) []Node {
	var all []Node
	for i := range count {
		all = append(all, node(fmt.Sprintf("%s%02d", prefix, i), state, change...))
	}
	return all
}

func annotated(nw *nodewrightv1alpha1.NodeWright, annotation string) {
	nw.Annotations = map[string]string{annotation: "true"}
}

func stopped(nw *nodewrightv1alpha1.NodeWright) {
	Record(&nw.Status, map[string]planner.Batches{"c": {Number: 3, Size: 2, Failed: true, FailuresInARow: 2, Stopped: true}})
}

func dependent(uninstall *nodewrightv1alpha1.Uninstall) func(*nodewrightv1alpha1.NodeWright) {
	return func(nw *nodewrightv1alpha1.NodeWright) {
		nw.Spec.Packages["tuning"] = nodewrightv1alpha1.Package{Version: "1.2.3", Uninstall: uninstall}
		nw.Spec.Packages["other"] = nodewrightv1alpha1.Package{Version: "0.1.0", DependsOn: map[string]nodewrightv1alpha1.PackageVersion{"tuning": "1.2.3"}}
	}
}

const haltedAdvice = "Halted BatchesFailed: compartment c: failed batches in a row: 2; after you fix the cause, run: kubectl fettle retry nw; a retry (an Operation with action ResetBatches) " +
	"also covers failed packages and drains. A node that failed the health gate keeps its slot until it is healthy or labelled nodewright.nvidia.com/ignore=true. Now: "

func TestConditions(t *testing.T) {
	held := func(n *Node) { n.Summary.Reason = planner.NonInterruptPodsRunning }
	blockedBy := func(message string, reasons ...string) func(*Node) {
		return func(n *Node) {
			n.Summary.Blocked, n.Summary.Reason, n.Summary.Message = reasons, reasons[0], message
		}
	}
	for _, tc := range []struct {
		name   string
		nodes  []Node
		change func(*nodewrightv1alpha1.NodeWright)
		notes  []Note
		status nodewrightv1alpha1.Status
		// want lists all conditions as "type reason: message". Ready may be omitted.
		want []string
		// stalled is the reason of Stalled, which want leaves out.
		stalled string
	}{
		{name: "all nodes complete", nodes: nodes("n", 2, planner.Complete), status: "complete",
			want: []string{"Ready NodesConverged: 2/2 nodes complete (n00, n01)"}},
		{name: "mistyped ignore label", nodes: nodes("n", 1, planner.Complete, func(n *Node) { n.IgnoreMistyped = true }), status: "complete",
			want: []string{`SpecWarning SpecWarning: the ignore label has no effect unless its value is "true" in lower case; correct it on n00`}},
		{name: "legacy pause annotation", change: func(nw *nodewrightv1alpha1.NodeWright) { annotated(nw, nodewrightv1alpha1.LegacyPauseAnnotation) }, status: "paused"},
		{name: "legacy disable annotation", change: func(nw *nodewrightv1alpha1.NodeWright) { annotated(nw, nodewrightv1alpha1.LegacyDisableAnnotation) }, status: "disabled"},
		{name: "no node is selected", status: "complete", want: []string{"Ready NodesConverged: 0/0 nodes complete"}},
		{name: "invalid NodeWright that selects no node", stalled: NotPossible, notes: []Note{{NotPossible, Invalid, "bad selector"}}, status: "blocked",
			want: []string{"Ready Blocked: 0/0 nodes complete", "NotPossible Invalid: bad selector"}},
		{name: "one node in progress, others queued or waiting for another NodeWright",
			nodes:  []Node{node("a", planner.Complete), node("b", planner.Working), node("d", planner.Idle, withWait(planner.Turn, "")), node("e", planner.Idle, withWait(planner.Earlier, "first"))},
			status: "in_progress",
			want:   []string{"Ready Progressing: 1/4 nodes complete (a), 1 in progress (b), 2 waiting (d, e); waiting for NodeWright first"}},
		{name: "long name lists are omitted", nodes: append(nodes("n", 11, planner.Working), nodes("m", 10, planner.Complete)...), status: "in_progress",
			want: []string{"Ready Progressing: 10/21 nodes complete (m00, m01, m02, m03, m04, m05, m06, m07, m08, m09), 11 in progress"}},
		{name: "failed nodes are listed before waiting ones", stalled: NodesFailed,
			nodes:  append(nodes("n", 2, planner.Idle, withWait(planner.Turn, "")), node("f", planner.Failed, failed("PackageFailed", "exit status 1"))),
			status: "erroring", want: []string{"Ready Erroring: 0/3 nodes complete, 1 erroring (f), 2 waiting (n00, n01)", "NodesFailed NodesFailed: f: PackageFailed: exit status 1"}},
		{name: "paused with all nodes complete", nodes: nodes("n", 1, planner.Complete), status: "paused",
			change: func(nw *nodewrightv1alpha1.NodeWright) { annotated(nw, nodewrightv1alpha1.PauseAnnotation) },
			want:   []string{"Ready Paused: 1/1 nodes complete (n00)"}},
		{name: "disabled", nodes: nodes("n", 1, planner.Idle, withWait(planner.Disabled, "")), status: "disabled",
			change: func(nw *nodewrightv1alpha1.NodeWright) { annotated(nw, nodewrightv1alpha1.DisableAnnotation) },
			want:   []string{"Ready Disabled: 0/1 nodes complete, 1 disabled (n00)"}},
		{name: "conflicting controller", nodes: nodes("n", 1, planner.Idle), status: "blocked",
			notes: []Note{{Ready, ForeignController, "stop it"}}, want: []string{"Ready ForeignController: stop it"}},
		{name: "halted compartment reports the cause and the next step", stalled: Halted, status: "erroring", change: stopped,
			nodes: append(nodes("f", 7, planner.Failed, failed("PackageFailed", "exit status 1")), nodes("w", 1, planner.Idle, withWait(planner.Halted, ""))...),
			want: []string{haltedAdvice +
				"f00 (PackageFailed: exit status 1), f01 (PackageFailed: exit status 1), f02 (PackageFailed: exit status 1), f03 (PackageFailed: exit status 1), f04 (PackageFailed: exit status 1), 2 more",
				"NodesFailed NodesFailed: f00: PackageFailed: exit status 1; f01: PackageFailed: exit status 1; f02: PackageFailed: exit status 1; " +
					"f03: PackageFailed: exit status 1; f04: PackageFailed: exit status 1; 2 more nodes"}},
		{name: "halted compartment with repaired nodes", stalled: Halted, status: "blocked", change: stopped, nodes: nodes("n", 1, planner.Idle, withWait(planner.NotPossible, "")),
			want: []string{haltedAdvice + "no existing node is failing"}},
		{name: "protected pods, including on nodes that are not admitted", status: "in_progress",
			nodes: []Node{node("a", planner.Working, held), node("b", planner.Idle, func(n *Node) { n.Protected = true }), node("d", planner.Complete, func(n *Node) { n.Protected = true })},
			want:  []string{"Blocked NonInterruptPodsRunning: protected pods or their jobs block the drain of a, b"}},
		{name: "plans that cannot be written", status: "blocked",
			nodes: []Node{node("a", planner.Idle, obstacle(Unsealed, "there is no Secret x")), node("b", planner.Idle, obstacle(Unsealed, "there is no key"))},
			want:  []string{"Blocked Unsealed: a: there is no Secret x; b: there is no key"}},
		{name: "plans that cannot be written for different reasons", status: "blocked",
			nodes: []Node{node("a", planner.Idle, obstacle(TooLarge, "it takes 9 bytes")), node("b", planner.Idle, obstacle(Unsealed, "there is no key"))},
			want:  []string{"Blocked MultipleCauses: a: it takes 9 bytes; b: there is no key"}},
		{name: "uninstalled dependency takes precedence over protected pods", status: "in_progress", nodes: nodes("n", 1, planner.Working, held),
			change: dependent(&nodewrightv1alpha1.Uninstall{Enabled: true, Apply: true}),
			want:   []string{"Blocked DependencyUninstalled: other depends on tuning, which is uninstalled"}},
		{name: "dependency that only allows an uninstall does not block", status: "in_progress", nodes: nodes("n", 1, planner.Working),
			change: dependent(&nodewrightv1alpha1.Uninstall{Enabled: true})},
		{name: "blocked drain", status: "in_progress",
			nodes: nodes("n", 1, planner.Working, blockedBy("PodDisruptionBudget: default/web-1 (no)", "PodDisruptionBudget")),
			want:  []string{"DrainBlocked PodDisruptionBudget: n00: PodDisruptionBudget: default/web-1 (no)"}},
		{name: "drains blocked for several reasons", status: "in_progress",
			nodes: append(nodes("a", 1, planner.Working, blockedBy("two pods", "EmptyDirData", "UnmanagedPod")), nodes("b", 1, planner.Working, blockedBy("one pod", "UnmanagedPod"))...),
			want:  []string{"DrainBlocked MultipleCauses: a00: two pods; b00: one pod"}},
		{name: "one policy limit", status: "waiting", nodes: nodes("n", 12, planner.Idle, withWait(planner.BudgetSpent, "")),
			want: []string{"PolicyHolds BudgetSpent: the FleetPolicy's limit of unavailable nodes is reached"}},
		{name: "two policy limits", status: "waiting",
			nodes: append(nodes("a", 1, planner.Idle, withWait(planner.FleetStopped, "Suspended")), nodes("b", 1, planner.Idle, withWait(planner.GateClosed, "b is not healthy"))...),
			want:  []string{"PolicyHolds MultipleCauses: disruption is stopped cluster-wide: Suspended; the health gate is closed: b is not healthy"}},
		{name: "notes from the controller", status: "in_progress", nodes: nodes("n", 1, planner.Working),
			notes: []Note{{ConfigHeld, NodesNotFinished, "tuning: n00"}, {DeploymentPolicyNotFound, DeploymentPolicyNotFound, "p"}, {ConfigHeld, BeingUninstalled, "other"}},
			want:  []string{"ConfigHeld MultipleCauses: tuning: n00; other", "DeploymentPolicyNotFound DeploymentPolicyNotFound: p"}},
		{name: "taints", status: "blocked",
			nodes: nodes("n", 1, planner.Idle, withWait(planner.TaintNotTolerable, "a=b:NoSchedule"), func(n *Node) { n.Taint = "a=b:NoSchedule" }),
			want:  []string{"TaintNotTolerable TaintNotTolerable: a=b:NoSchedule: n00"}},
		{name: "many ignored nodes are counted instead of named", status: "blocked", nodes: nodes("n", 11, planner.Idle, func(n *Node) { n.Ignored = true }),
			want: []string{"NodesIgnored NodesIgnored: nodes with the label nodewright.nvidia.com/ignore=true or skyhook.nvidia.com/ignore=true: 11 nodes"}},
		{name: "packages being applied", status: "in_progress", nodes: nodes("n", 2, planner.Working, withPackage("apply", "in_progress", 0)),
			want: []string{"ApplyPackage ApplyPackage: tuning 1.2.3"}},
		{name: "running and failing uninstalls", status: "in_progress",
			nodes: append(nodes("a", 1, planner.Working, withPackage("uninstall", "in_progress", 0)), nodes("b", 1, planner.Working, withPackage("uninstall-interrupt", "erroring", 1))...),
			want: []string{"UninstallInProgress UninstallInProgress: packages are being uninstalled on a00",
				"UninstallFailed UninstallPodFailing: uninstall is failing on b00"}},
		{name: "malformed annotations", status: "waiting", nodes: nodes("n", 6, planner.Idle, func(n *Node) { n.Malformed = true }),
			want: []string{"NodeStateMalformed ParseError: the annotation nodewright.nvidia.com/nodeState_nw or skyhook.nvidia.com/nodeState_nw cannot be parsed on n00, n01, n02, n03, n04 and 1 more"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			nw := nodeWright()
			if tc.change != nil {
				tc.change(nw)
			}
			for i := range tc.nodes {
				if n := &tc.nodes[i]; n.Summary.State == planner.Working {
					n.Summary.Status = nodewrightv1alpha1.StatusInProgress
				}
			}
			fixed := planner.Strategy{Growth: planner.Fixed, Initial: 2}
			s := Status(nw, counterOf(tc.nodes...), RolloutInfo{Compartments: []planner.Compartment{{Name: "c", Strategy: &fixed}}, Notes: tc.notes}, epoch)
			if s.Status != tc.status {
				t.Errorf("status %s, want %s", s.Status, tc.status)
			}
			var got []string
			stalled := ""
			for _, c := range s.Conditions {
				if c.Status == metav1.ConditionTrue != (c.Type != Ready || c.Reason == NodesConverged) {
					t.Errorf("%s %s is %s", c.Type, c.Reason, c.Status)
				}
				if !reasonsOf(c.Type).Has(c.Reason) {
					t.Errorf("%s %s is not in the table", c.Type, c.Reason)
				}
				if c.Type == Stalled {
					stalled = c.Reason
				} else if c.Type != Ready || len(tc.want) > 0 && strings.HasPrefix(tc.want[0], Ready) {
					got = append(got, fmt.Sprintf("%s %s: %s", c.Type, c.Reason, c.Message))
				}
			}
			if stalled != tc.stalled {
				t.Errorf("Stalled has the reason %q, want %q", stalled, tc.stalled)
			}
			if g, w := strings.Join(got, "\n"), strings.Join(tc.want, "\n"); g != w {
				t.Errorf("got:\n%s\nwant:\n%s", g, w)
			}
		})
	}
}

func TestConditionsKeepTransitionTimes(t *testing.T) {
	nw := nodeWright()
	at := func(minutes int, state planner.State, reason planner.Reason) metav1.Condition {
		nw.Status = Status(nw, counterOf(node("n", state, withWait(reason, ""))), RolloutInfo{}, epoch.Add(time.Duration(minutes)*time.Minute+300*time.Millisecond))
		return *apimeta.FindStatusCondition(nw.Status.Conditions, Ready)
	}
	at(0, planner.Idle, planner.Turn)
	for _, step := range []struct {
		minutes, since int
		state          planner.State
		wait           planner.Reason
	}{
		{1, 0, planner.Idle, planner.TaintNotTolerable}, // the reason changes, but the status stays False
		{2, 2, planner.Complete, ""},
		{3, 2, planner.Complete, ""},
		{4, 4, planner.Idle, planner.Turn},
	} {
		c := at(step.minutes, step.state, step.wait)
		if want := epoch.Add(time.Duration(step.since) * time.Minute); !c.LastTransitionTime.Time.Equal(want) {
			t.Errorf("minute %d: got transition time %s, want %s", step.minutes, c.LastTransitionTime, want)
		}
		if c.ObservedGeneration != 3 {
			t.Errorf("got observedGeneration %d, want 3", c.ObservedGeneration)
		}
	}
}

func TestStatusCounts(t *testing.T) {
	nw := nodeWright()
	Record(&nw.Status, map[string]planner.Batches{"c": {Number: 2, Size: 4, FailuresInARow: 1, Failed: true, Began: epoch}})
	linear := planner.Strategy{Growth: planner.Linear, Initial: 1, Step: 1}
	all := append(nodes("f", 1, planner.Failed, func(n *Node) { n.Summary.Status = nodewrightv1alpha1.StatusErroring }), nodes("d", 5, planner.Complete)...)
	all = append(append(all, nodes("w", 2, planner.Working, func(n *Node) { n.Summary.Status = nodewrightv1alpha1.StatusInProgress })...), nodes("i", 2, planner.Idle)...)
	s := Status(nw, counterOf(all...), RolloutInfo{Compartments: []planner.Compartment{{Name: "c", Percent: new(int32(30)), Strategy: &linear}, {Name: "empty"}}}, epoch)
	if s.NodesInProgress != 3 || s.CompleteNodes != "5/10" || s.PackageList != "other:0.1.0,tuning:1.2.3" || s.ObservedGeneration != 3 {
		t.Errorf("%d, %s, %s, %d", s.NodesInProgress, s.CompleteNodes, s.PackageList, s.ObservedGeneration)
	}
	c := s.CompartmentStatuses["c"]
	batch := *c.BatchState
	c.BatchState = nil
	if c != (nodewrightv1alpha1.CompartmentStatus{Matched: 10, Ceiling: 3, InProgress: 2, Completed: 5, ProgressPercent: 60}) {
		t.Errorf("%+v", c)
	}
	if batch != (nodewrightv1alpha1.BatchState{CurrentBatch: 3, ConsecutiveFailures: 1, CompletedNodes: 5, FailedNodes: 1, LastBatchSize: 4, LastBatchFailed: true, Began: batch.Began}) || !batch.Began.Time.Equal(epoch) {
		t.Errorf("%+v", batch)
	}
	if s.CompartmentStatuses["empty"] != (nodewrightv1alpha1.CompartmentStatus{Ceiling: 1, ProgressPercent: 100}) {
		t.Errorf("%+v", s.CompartmentStatuses["empty"])
	}
}

// Recorded batch state survives a status update, and recording one compartment does not change the others.
func TestBatchStateRoundTrips(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		draw := func(name string) planner.Batches {
			return planner.Batches{Number: rapid.IntRange(0, 99).Draw(t, name), Size: rapid.IntRange(0, 99).Draw(t, name), Failed: rapid.Bool().Draw(t, name),
				FailuresInARow: rapid.IntRange(0, 9).Draw(t, name), Stopped: rapid.Bool().Draw(t, name), Began: epoch}
		}
		nw := nodeWright()
		fixed := &planner.Strategy{Growth: planner.Fixed}
		info := RolloutInfo{Compartments: []planner.Compartment{{Name: "a", Strategy: fixed}, {Name: "b", Strategy: fixed}}}
		a, b := draw("a"), draw("b")
		Record(&nw.Status, map[string]planner.Batches{"a": draw("before"), "b": b})
		Record(&nw.Status, map[string]planner.Batches{"a": a})
		nw.Status = Status(nw, counterOf(node("n", planner.Idle)), info, epoch)
		if got := BatchesOf(nw, "a"); got != a {
			t.Fatalf("got %+v, want %+v", got, a)
		}
		if got := BatchesOf(nw, "b"); got != b {
			t.Fatalf("got %+v, want %+v", got, b)
		}
	})
}

// largeFleet returns a counter in which every node has state for all packages.
func largeFleet(count, packages int) *NodeCounter {
	t := NewNodeCounter()
	for i := range count {
		state := nodewrightv1alpha1.NodeState{}
		for p := range packages {
			name := fmt.Sprintf("package-with-a-long-name-%d", p)
			state[name+"|1.2.3"] = nodewrightv1alpha1.PackageStatus{Name: name, Version: "1.2.3", Image: "registry.example.com/organization/" + name,
				ContainerSHA: "sha256:" + strings.Repeat("a", 64), Stage: "post-interrupt", State: "in_progress", Restarts: 3, InterruptPending: true}
		}
		n := node(fmt.Sprintf("ip-10-20-%d-%d.eu-central-1.compute.internal", i/256, i%256), planner.State(i%4))
		n.Compartment = fmt.Sprintf("compartment-%d", i%64)
		n.Summary.Packages, n.Summary.Blocked = state, []string{"PodDisruptionBudget", "UnmanagedPod"}
		n.Summary.Message = strings.Repeat("m", 1000)
		n.Wait = planner.Wait{Reason: planner.Earlier, Detail: fmt.Sprintf("other-%d", i%100)}
		n.Taint = fmt.Sprintf("taint-%d=%s:NoSchedule", i%100, strings.Repeat("v", 60))
		n.Ignored, n.Malformed, n.Protected = i%3 == 0, i%5 == 0, i%7 == 0
		t.Set(n)
	}
	return t
}

func TestStatusSizeIsLimited(t *testing.T) {
	nw := nodeWright()
	info := RolloutInfo{}
	fixed := &planner.Strategy{Growth: planner.Fixed}
	batches := map[string]planner.Batches{}
	for i := range 64 {
		name := fmt.Sprintf("compartment-%d", i)
		info.Compartments = append(info.Compartments, planner.Compartment{Name: name, Strategy: fixed})
		batches[name] = planner.Batches{Number: 100, Size: 100, Stopped: true, FailuresInARow: 3, Failed: true, Began: epoch}
	}
	Record(&nw.Status, batches)
	for _, one := range Conditions[1:] {
		info.Notes = append(info.Notes, Note{one.Type, one.Reasons[0].Name, strings.Repeat("w", 2000)})
	}
	for name, fleet := range map[string]*NodeCounter{"5,000 nodes of 8 packages": largeFleet(5000, 8), "200 nodes of 32 packages": largeFleet(200, 32)} {
		nw := nw.DeepCopy()
		nw.Status = Status(nw, fleet, info, epoch)
		text, err := json.Marshal(nw)
		if err != nil || len(text) > 64<<10 {
			t.Errorf("%s: %d bytes (%v)", name, len(text), err)
		}
		if len(nw.Status.NodeStatus) == 0 || len(nw.Status.NodeState) == 0 {
			t.Errorf("%s: got %d node statuses and %d node states, want some of each", name, len(nw.Status.NodeStatus), len(nw.Status.NodeState))
		}
		for _, status := range nw.Status.NodeStatus {
			if status == nodewrightv1alpha1.StatusComplete {
				t.Errorf("%s: complete nodes are listed while others are omitted", name)
				break
			}
		}
	}
	large := nodeWright()
	large.Annotations = map[string]string{"a": strings.Repeat("a", 100<<10)}
	large.Status = Status(large, largeFleet(100, 2), RolloutInfo{}, epoch)
	if text, err := json.Marshal(large.Status); err != nil || len(text) > 20<<10 || len(large.Status.NodeStatus) == 0 {
		t.Errorf("oversized NodeWright has a status of %d bytes (%v)", len(text), err)
	}
}

func TestNodeListsAreLimited(t *testing.T) {
	s := Status(nodeWright(), counterOf(append(nodes("d", 90, planner.Complete, withPackage("config", "complete", 0)), nodes("f", 30, planner.Failed, failed("", ""), withPackage("apply", "erroring", 3))...)...), RolloutInfo{}, epoch)
	if len(s.NodeStatus) != maxListedNodes || len(s.NodeState) != maxListedNodes || s.NodeStatus["f29"] != nodewrightv1alpha1.StatusErroring || s.NodeState["f29"]["tuning|1.2.3"].Restarts != 3 {
		t.Errorf("%d, %d, %v", len(s.NodeStatus), len(s.NodeState), s.NodeStatus)
	}
}

// Every drain reason is a documented reason of the condition.
func TestAllDrainReasonsAreDocumented(t *testing.T) {
	for _, r := range []eviction.Reason{eviction.UnmanagedPod, eviction.EmptyDirData, eviction.PodDisruptionBudget, eviction.PodDisruptionBudgetDeadlock, eviction.ManyPodDisruptionBudgets, eviction.EvictionRefused} {
		if !reasonsOf(DrainBlocked).Has(string(r)) {
			t.Errorf("%s is not in the table", r)
		}
	}
	for _, r := range []planner.Reason{planner.FleetStopped, planner.GateClosed, planner.BudgetSpent, planner.OtherDomain, planner.ControlPlaneBusy} {
		if !reasonsOf(PolicyHolds).Has(string(r)) {
			t.Errorf("%s is not in the table", r)
		}
	}
}

// The cost of one node's change must not grow with the fleet.
func BenchmarkChange(b *testing.B) {
	for _, count := range []int{100, 5000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			t := largeFleet(count, 8)
			n, _ := t.Node("ip-10-20-0-50.eu-central-1.compute.internal")
			b.ReportAllocs()
			for b.Loop() {
				n.Ignored = !n.Ignored
				t.Set(n)
			}
		})
	}
}

func BenchmarkStatus(b *testing.B) {
	t, nw := largeFleet(5000, 8), nodeWright()
	b.ReportAllocs()
	for b.Loop() {
		Status(nw, t, RolloutInfo{}, epoch)
	}
}
