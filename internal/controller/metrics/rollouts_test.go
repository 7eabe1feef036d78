package metrics

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
)

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// rolloutNamed returns the report of a NodeWright with four nodes: one draining, one applying the same package, and two
// complete.
func rolloutNamed(name string) status.Report {
	nw := &nodewrightv1alpha1.NodeWright{Name: name, Spec: nodewrightv1alpha1.NodeWrightSpec{DeploymentPolicy: "careful"}}
	status.Record(&nw.Status, map[string]planner.Batches{"gpu": {Number: 2, FailuresInARow: 1, Stopped: true}})
	state := func(stage nodewrightv1alpha1.Stage, state nodewrightv1alpha1.State, restarts int32) nodewrightv1alpha1.NodeState {
		return nodewrightv1alpha1.NodeState{"tuning|1.2.3": {Name: "tuning", Version: "1.2.3", Stage: stage, State: state, Restarts: restarts}}
	}
	counts := status.NewNodeCounter()
	for i, s := range []planner.NodeSummary{
		{State: planner.Working, Status: nodewrightv1alpha1.StatusInProgress, Packages: state("interrupt", "erroring", 2), Blocked: []string{"UnmanagedPod", "EmptyDirData"}},
		{State: planner.Working, Status: nodewrightv1alpha1.StatusInProgress, Packages: state("apply", "erroring", 1)},
		{State: planner.Complete, Packages: state("config", "complete", 0)},
		{State: planner.Complete, Packages: state("config", "complete", 0)},
	} {
		s.Node = fmt.Sprint("n", i)
		counts.Set(status.Node{Summary: s, Compartment: "gpu"})
	}
	return status.ReportOf(nw, counts, status.RolloutInfo{Compartments: []planner.Compartment{{Name: "gpu", Count: new(int32(3)), Strategy: &planner.Strategy{Growth: planner.Linear}}}})
}

func TestRolloutValues(t *testing.T) {
	r := newFixture(t)
	r.rollouts = []status.Report{rolloutNamed("nw")}
	samples := r.scrape(t)
	for _, want := range []string{
		`nodewright_status{nodewright_name="nw",status="in_progress"} 1`,
		`nodewright_status{nodewright_name="nw",status="complete"} 0`,
		`nodewright_node_status_count{nodewright_name="nw",status="complete"} 2`,
		`nodewright_node_status_count{nodewright_name="nw",status="erroring"} 0`,
		`nodewright_node_target_count{nodewright_name="nw"} 4`,
		`nodewright_package_state_count{nodewright_name="nw",package_name="tuning",package_version="1.2.3",state="erroring"} 2`, // summed over two stages
		`nodewright_package_stage_count{nodewright_name="nw",package_name="tuning",package_version="1.2.3",stage="config"} 2`,
		`nodewright_package_restarts_count{nodewright_name="nw",package_name="tuning",package_version="1.2.3"} 3`,
		`nodewright_rollout_matched_nodes{compartment_name="gpu",nodewright_name="nw",policy_name="careful",strategy="linear"} 4`,
		`nodewright_rollout_ceiling{compartment_name="gpu",nodewright_name="nw",policy_name="careful",strategy="linear"} 3`,
		`nodewright_rollout_in_progress{compartment_name="gpu",nodewright_name="nw",policy_name="careful",strategy="linear"} 2`,
		`nodewright_rollout_completed{compartment_name="gpu",nodewright_name="nw",policy_name="careful",strategy="linear"} 2`,
		`nodewright_rollout_progress_percent{compartment_name="gpu",nodewright_name="nw",policy_name="careful",strategy="linear"} 50`,
		`nodewright_rollout_current_batch{compartment_name="gpu",nodewright_name="nw",policy_name="careful",strategy="linear"} 3`,
		`nodewright_rollout_consecutive_failures{compartment_name="gpu",nodewright_name="nw",policy_name="careful",strategy="linear"} 1`,
		`nodewright_rollout_should_stop{compartment_name="gpu",nodewright_name="nw",policy_name="careful",strategy="linear"} 1`,
		`fettle_rollout_drains_blocked{reason="UnmanagedPod"} 1`,
		`fettle_rollout_drains_blocked{reason="EmptyDirData"} 1`,
		`fettle_rollout_admissions_total 0`, // initialized to 0
		`fettle_rollout_outcomes_total{outcome="failed"} 0`,
	} {
		if !slices.Contains(samples, want) {
			t.Errorf("missing sample %s in\n%s", want, strings.Join(samples, "\n"))
		}
	}
	r.rollouts = nil
	for _, sample := range r.scrape(t) {
		if strings.HasPrefix(sample, "nodewright_") {
			t.Errorf("sample still exported: %s", sample)
		}
	}
}

func TestIgnoredNodesExcludeCompleteOnes(t *testing.T) {
	counts := status.NewNodeCounter()
	for i, state := range []planner.State{planner.Idle, planner.Failed, planner.Complete} {
		counts.Set(status.Node{Summary: planner.NodeSummary{Node: fmt.Sprint("ignored", i), State: state}, Ignored: true})
		counts.Set(status.Node{Summary: planner.NodeSummary{Node: fmt.Sprint("other", i), State: state}})
	}
	r := newFixture(t)
	r.rollouts = []status.Report{status.ReportOf(&nodewrightv1alpha1.NodeWright{Name: "nw"}, counts, status.RolloutInfo{})}
	const want = `fettle_rollout_ignored_nodes{nodewright_name="nw"} 2`
	if samples := r.scrape(t); !slices.Contains(samples, want) {
		t.Errorf("missing sample %s in\n%s", want, strings.Join(samples, "\n"))
	}
}

func TestNodeTransitionsAreCounted(t *testing.T) {
	r := newFixture(t)
	at := epoch
	was := planner.NodeSummary{State: planner.Idle, Phase: planner.PhaseIdle}
	for _, is := range []planner.NodeSummary{
		{State: planner.Working, Phase: planner.PhaseAdmitted},
		{State: planner.Working, Phase: planner.PhaseDraining},
		{State: planner.Failed, Phase: planner.PhaseFailed},
		{State: planner.Working, Phase: planner.PhaseDraining},
		{State: planner.Working, Phase: planner.PhaseDraining},
		{State: planner.Complete, Phase: planner.PhaseComplete},
		{State: planner.Working, Phase: planner.PhaseAdmitted},
		{State: planner.Idle, Phase: planner.PhaseIdle},
	} {
		r.ObserveTransition(was, is, at, at.Add(10*time.Second))
		was, at = is, at.Add(10*time.Second)
	}
	r.ObserveTransition(planner.NodeSummary{State: planner.Working, Phase: planner.PhaseSettling}, planner.NodeSummary{State: planner.Working, Phase: planner.PhaseWorking}, time.Time{}, at)
	samples := r.scrape(t)
	for _, want := range []string{
		`fettle_rollout_admissions_total 2`,
		`fettle_rollout_outcomes_total{outcome="succeeded"} 1`,
		`fettle_rollout_outcomes_total{outcome="failed"} 1`,
		`fettle_rollout_outcomes_total{outcome="withdrawn"} 1`,
		`fettle_rollout_phase_seconds_count{phase="Admitted"} 2`,
		`fettle_rollout_phase_seconds_count{phase="Draining"} 2`,
		`fettle_rollout_phase_seconds_count{phase="Failed"} 1`,
		`fettle_rollout_phase_seconds_sum{phase="Admitted"} 20`,
	} {
		if !slices.Contains(samples, want) {
			t.Errorf("missing sample %s in\n%s", want, strings.Join(samples, "\n"))
		}
	}
	for _, sample := range samples {
		if strings.Contains(sample, "Idle") || strings.Contains(sample, "Settling") || strings.Contains(sample, "Complete") {
			t.Errorf("unexpected sample: %s", sample)
		}
	}
}

func TestCountsNodesOutsideTheirWindow(t *testing.T) {
	counts := status.NewNodeCounter()
	for i, wait := range []planner.Wait{{Reason: planner.WindowClosed, Detail: "until Saturday"}, {Reason: planner.WindowClosed, Detail: "until Sunday"}, {Reason: planner.BudgetSpent}} {
		counts.Set(status.Node{Summary: planner.NodeSummary{Node: fmt.Sprint("n", i), State: planner.Idle}, Wait: wait})
	}
	r := newFixture(t)
	r.rollouts = []status.Report{status.ReportOf(&nodewrightv1alpha1.NodeWright{Name: "nw"}, counts, status.RolloutInfo{})}
	if want := `fettle_rollout_nodes_outside_window{nodewright_name="nw"} 2`; !slices.Contains(r.scrape(t), want) {
		t.Errorf("missing sample: %s", want)
	}
}
