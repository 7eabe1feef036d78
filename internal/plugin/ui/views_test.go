package ui

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestGrouping(t *testing.T) {
	s := simulate(maxGroups + 1)
	for i := range s.Nodes {
		s.Nodes[i].Labels["serial"] = nodeName(i)
	}
	s.Nodes[0].Labels["role"] = ""
	equal(t, "labels", groupingLabels(s.Nodes), []string{rackLabel, "role", corev1.LabelTopologyZone})
	cells, _, _ := newSnapshot(&s.Objects, testHints, "").diffCells(nil, "role")
	equal(t, "an empty value and no label", []string{cells["gpu-0000"].Group, cells["gpu-0001"].Group}, []string{"(empty)", ""})

	for key, want := range map[string]string{"": corev1.LabelTopologyZone, "unused": corev1.LabelTopologyZone, rackLabel: rackLabel} {
		s.Policy.Spec.Disruption.TopologyKey = key
		equal(t, "the default with the topologyKey "+key, defaultGroup(&s.Objects), want)
	}
	equal(t, "the default without nodes", defaultGroup(&fleet.Objects{}), "")
}

func TestOverviewCountsWhatItLeavesOut(t *testing.T) {
	s := simulate(maxProblems + 2)
	for i := range s.Nodes {
		s.Nodes[i].Status.Conditions[0].Status = corev1.ConditionUnknown
		s.repair(i, fettlev1alpha1.MaintenanceWorking).Status.Attempts[0].ActionTime = new(ago(time.Minute))
	}
	view := newSnapshot(&s.Objects, testHints, "").overview()
	equal(t, "expected entries, shown and left out", []int{len(view.Expected), view.MoreExpected}, []int{maxProblems, 2})
}

func TestNodeWithoutTheLabelStaysInTheGroupOfItsRack(t *testing.T) {
	s := simulate(2)
	s.Policy.Spec.Disruption.TopologyKey = "clique"
	s.Policy.Spec.Disruption.WholeRacks = true
	s.Nodes[0].Annotations = map[string]string{racks.Annotation: "clique=u.2"}
	equal(t, "the default", defaultGroup(&s.Objects), "clique")
	s.Nodes[1].Labels["clique"] = "00000000-0000-0000-0000-000000000000.0"
	cells, _, _ := newSnapshot(&s.Objects, testHints, "").diffCells(nil, "clique")
	equal(t, "a lost label and zeros", []string{cells["gpu-0000"].Group, cells["gpu-0001"].Group}, []string{"u.2", ""})
}

func TestOverviewIsBounded(t *testing.T) {
	s := simulate(200)
	for i := range maxProblems + 5 {
		check := linkDown
		check.Reason = nodeName(i)
		s.failCheck(i, check)
	}
	s.rollOut("driver", 100, 1, 40)
	view := newSnapshot(&s.Objects, testHints, "").overview()
	equal(t, "problems", []int{len(view.Problems), view.MoreProblems}, []int{maxProblems, 5})
	equal(t, "the link of a problem", view.Problems[0].Node, "gpu-0000")
	equal(t, "admitted nodes", []int{len(view.Rollouts[0].Nodes), view.Rollouts[0].MoreNodes}, []int{maxRolloutNodes, 40 - maxRolloutNodes})
}

func TestTimeline(t *testing.T) {
	s := simulate(2)
	s.failCheck(0, linkDown)
	s.rollOut("driver", 0, 1)
	about := func(kind string) corev1.ObjectReference { return corev1.ObjectReference{Kind: kind, Name: "gpu-0000"} }
	micro := func(d time.Duration) metav1.MicroTime { return metav1.NewMicroTime(ago(d).Time) }
	d := newSnapshot(&s.Objects, testHints, "").details("gpu-0000", nodeObjects{events: []corev1.Event{
		{InvolvedObject: about("Node"), Reason: "Repeated", EventTime: micro(time.Hour), Series: &corev1.EventSeries{Count: 4, LastObservedTime: micro(time.Minute)}},
		{InvolvedObject: about("Node"), Reason: "FromTheKubelet", LastTimestamp: ago(5 * time.Minute)},
		{InvolvedObject: about("Host"), Reason: "OnTheHost", EventTime: micro(20 * time.Minute)},
		{InvolvedObject: about("Pod"), Reason: "SameName", EventTime: micro(time.Minute)},
	}})
	var titles []string
	for _, e := range d.Timeline {
		titles = append(titles, e.Title)
	}
	equal(t, "timeline", titles, []string{
		"Repeated", "driver 2.1.0: interrupt is in progress", "FromTheKubelet", "Admitted to driver", "fettle.dev/Healthy became False",
		"OnTheHost", "Agent started", "Node created",
	})
	equal(t, "repetitions", d.Timeline[0].Count, 4)
}

func TestDetailsIgnoreAnEarlierNodeOfTheSameName(t *testing.T) {
	s := simulate(1)
	s.failCheck(0, linkDown)
	s.rollOut("driver", 0, 1)
	s.Nodes[0] = corev1.Node{Name: "gpu-0000", UID: "new"}
	if d := newSnapshot(&s.Objects, testHints, "").details("gpu-0000", nodeObjects{}); d.Node == nil || d.Health != nil || len(d.Timeline) > 0 {
		t.Errorf("details: %+v", d)
	}
}

func TestCommandsNameTheContext(t *testing.T) {
	equal(t, "the current context", pinned(advice.Hints{Program: "p"}, "a b").Plugin("why"), "p why '--context=a b'")
	equal(t, "the flag", pinned(advice.Hints{Program: "p", Flags: []string{"--context=a"}}, "a").Plugin("why"), "p why --context=a")
	equal(t, "no context", pinned(advice.Hints{Program: "p"}, "").Plugin("why"), "p why")
}

func TestHeadlineNamesTheWorstProblem(t *testing.T) {
	s := simulate(3)
	for _, step := range []struct {
		want   string
		change func()
	}{
		{"No problems", func() {}},
		{"Needs a person", func() { s.failCheck(1, linkDown) }},
		{"Rollout halted", func() { s.haltRollout("tuning", 0) }},
		{"Blind", func() { s.Policy.Status.Verdict = "Blind" }},
		{"Paused", func() { s.Policy.Spec.Pause = &fettlev1alpha1.FleetPause{Reason: "incident"} }},
	} {
		step.change()
		objects := s.Objects
		equal(t, "headline", newSnapshot(&objects, testHints, "").overview().Figures[0].Value, step.want)
	}
}

func TestHaltedRolloutIsListedFirst(t *testing.T) {
	s := simulate(3)
	s.rollOut("driver", 0, 1)
	s.haltRollout("tuning", 1)
	equal(t, "the first rollout", newSnapshot(&s.Objects, testHints, "").overview().Rollouts[0].Name, "tuning")
}

func TestCountsExplainTheirDifference(t *testing.T) {
	s := simulate(200)
	s.taint(0)
	s.taint(1)
	s.Nodes[1].Spec.Unschedulable = true
	s.Nodes[2].Status.Conditions = nil
	all := newSnapshot(&s.Objects, testHints, "").overview().Figures
	equal(t, "the counts", []string{all[1].Detail, all[1].Note, all[2].Detail, all[2].Note}, []string{
		"3 out of service", "2 cordoned or not Ready, 1 only tainted",
		"2 unavailable, limit 4", "nodes without GPUs: 2 of at most 4 (gpu-0001, gpu-0002); nodes that their own fault has closed do not count",
	})
}
