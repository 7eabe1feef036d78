package metrics

import (
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
)

// Labels of NodeWright metrics.
const (
	nodeWrightLabel = "nodewright_name"
	policyLabel     = "policy_name"
)

// Rollout metrics that are updated as events happen.
var (
	phases = &metric{
		name: "fettle_rollout_phase_seconds", kind: histogram, labels: []string{"phase"},
		help: "Time that nodes spent in a rollout phase, recorded when the phase ends: Admitted (work that needs no drain), Protecting (waiting for protected pods to finish), Draining, Working (interrupts and the work that depends on them), Settling (health gate), Failed. Excludes phases that started before this replica became leader.",

		buckets: []float64{.1, .5, 1, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600, 86400},
	}
	admissions = &metric{
		name: "fettle_rollout_admissions_total", kind: counter,
		help: "Number of node admissions. A node counts once per NodeWright each time it is admitted.",
	}
	outcomes = &metric{
		name: "fettle_rollout_outcomes_total", kind: counter, labels: []string{"outcome"},
		help: "Outcomes of admitted nodes: succeeded, failed (the node may still succeed later), or withdrawn (the NodeWright has no more work for the node).",
	}
)

// Label values for outcomes.
const (
	succeeded = "succeeded"
	failed    = "failed"
	withdrawn = "withdrawn"
)

// ObserveTransition records a change in a node's rollout state for one NodeWright. since is when the previous phase
// started, or zero if unknown.
func (m *Metrics) ObserveTransition(was, is planner.NodeSummary, since, now time.Time) {
	if was.Phase != is.Phase && !since.IsZero() && (inProgress(was) || was.Phase == planner.PhaseFailed) {
		m.phases.WithLabelValues(string(was.Phase)).Observe(now.Sub(since).Seconds())
	}
	switch {
	case inProgress(is) && !inProgress(was):
		m.admissions.WithLabelValues().Inc()
	case is.State == planner.Failed && was.State != planner.Failed:
		m.outcomes.WithLabelValues(failed).Inc()
	case is.State == planner.Complete && inProgress(was):
		m.outcomes.WithLabelValues(succeeded).Inc()
	case is.State == planner.Idle && inProgress(was):
		m.outcomes.WithLabelValues(withdrawn).Inc()
	}
}

// inProgress reports whether a node was admitted and has not finished.
func inProgress(s planner.NodeSummary) bool {
	return s.State == planner.Working || s.State == planner.Failed
}

// rolloutTable lists the NodeWright metrics. Names that start with nodewright match those of NVIDIA's operator.
var rolloutTable = []*metric{
	{name: "nodewright_status", kind: gauge, labels: []string{nodeWrightLabel, "status"}, help: "1 for the current status of the NodeWright, 0 for the others.", read: perNodeWright(func(r *status.Report, put emit) {
		for _, status := range status.Statuses() {
			put(boolValue(r.Status == status), r.Name, string(status))
		}
	})},
	{name: "nodewright_node_status_count", kind: gauge, labels: []string{nodeWrightLabel, "status"}, help: "Number of nodes that the NodeWright selects, by status.", read: perNodeWright(func(r *status.Report, put emit) {
		for _, status := range status.Statuses() {
			put(float64(r.Statuses[status]), r.Name, string(status))
		}
	})},
	{name: "nodewright_node_target_count", kind: gauge, labels: []string{nodeWrightLabel}, help: "Number of nodes that the NodeWright selects.", read: perNodeWright(func(r *status.Report, put emit) {
		put(float64(r.Nodes), r.Name)
	})},
	{name: "nodewright_package_state_count", kind: gauge, labels: []string{nodeWrightLabel, "package_name", "package_version", "state"}, help: "Number of nodes with the package, by package state, summed over all stages.", read: perPackage(func(r *status.Report, p *status.PackageReport, put emit) {
		for state, nodes := range p.States {
			put(float64(nodes), r.Name, p.Name, p.Version, string(state))
		}
	})},
	{name: "nodewright_package_stage_count", kind: gauge, labels: []string{nodeWrightLabel, "package_name", "package_version", "stage"}, help: "Number of nodes with the package, by stage, summed over all states.", read: perPackage(func(r *status.Report, p *status.PackageReport, put emit) {
		for stage, nodes := range p.Stages {
			put(float64(nodes), r.Name, p.Name, p.Version, string(stage))
		}
	})},
	{name: "nodewright_package_restarts_count", kind: gauge, labels: []string{nodeWrightLabel, "package_name", "package_version"}, help: "Number of retries of the package's current stage, summed over all nodes.", read: perPackage(func(r *status.Report, p *status.PackageReport, put emit) {
		put(float64(p.Restarts), r.Name, p.Name, p.Version)
	})},
	compartmentMetric("matched_nodes", "Number of nodes in the compartment.", func(c *status.CompartmentReport) float64 { return float64(c.Matched) }),
	compartmentMetric("ceiling", "Maximum number of nodes in the compartment that the budget allows to be in progress at once.", func(c *status.CompartmentReport) float64 { return float64(c.Ceiling) }),
	compartmentMetric("in_progress", "Number of nodes that were admitted and have not finished.", func(c *status.CompartmentReport) float64 { return float64(c.InProgress) }),
	compartmentMetric("completed", "Number of nodes that are complete.", func(c *status.CompartmentReport) float64 { return float64(c.Completed) }),
	compartmentMetric("progress_percent", "Percentage of nodes that have finished, successfully or not.", func(c *status.CompartmentReport) float64 { return float64(c.ProgressPercent) }),
	compartmentMetric("current_batch", "Number of the current batch, starting at 1; 0 if there are no batches.", fromBatchState(func(b *nodewrightv1alpha1.BatchState) float64 { return float64(b.CurrentBatch) })),
	compartmentMetric("consecutive_failures", "Number of consecutive failed batches.", fromBatchState(func(b *nodewrightv1alpha1.BatchState) float64 { return float64(b.ConsecutiveFailures) })),
	compartmentMetric("should_stop", "1 while the compartment is halted, because batches have failed or the rollout has harmed too many nodes.", func(c *status.CompartmentReport) float64 { return boolValue(c.Halted) }),
	{name: "fettle_rollout_ignored_nodes", kind: gauge, labels: []string{nodeWrightLabel}, help: "Number of selected nodes that have the ignore label or are skipped for a quarantine, and are not complete. Their status is blocked.", read: perNodeWright(func(r *status.Report, put emit) {
		put(float64(r.Ignored), r.Name)
	})},
	{name: "fettle_rollout_nodes_outside_window", kind: gauge, labels: []string{nodeWrightLabel}, help: "Number of selected nodes that wait for a window to open or a freeze to end.", read: perNodeWright(func(r *status.Report, put emit) {
		put(float64(r.OutsideWindow), r.Name)
	})},
	phases,
	admissions,
	outcomes,
	{name: "fettle_rollout_drains_blocked", kind: gauge, labels: []string{"reason"}, help: "Number of nodes whose drain is blocked until an operator acts, by reason: the reasons of DrainBlocked, and NonInterruptPodsRunning. A node with several reasons counts once for each.", read: func(v clusterState, put emit) {
		counts := map[string]int{}
		for i := range v.rollouts {
			for reason, nodes := range v.rollouts[i].DrainsBlocked {
				counts[reason] += nodes
			}
		}
		for reason, nodes := range counts {
			put(float64(nodes), reason)
		}
	}},
}

// perNodeWright calls read for each NodeWright.
func perNodeWright(read func(*status.Report, emit)) func(clusterState, emit) {
	return func(v clusterState, put emit) {
		for i := range v.rollouts {
			read(&v.rollouts[i], put)
		}
	}
}

// perPackage calls read for each package of each NodeWright.
func perPackage(read func(*status.Report, *status.PackageReport, emit)) func(clusterState, emit) {
	return perNodeWright(func(r *status.Report, put emit) {
		for i := range r.Packages {
			read(r, &r.Packages[i], put)
		}
	})
}

// compartmentMetric returns a gauge with one series for each compartment of each NodeWright.
func compartmentMetric(name, help string, read func(*status.CompartmentReport) float64) *metric {
	return &metric{name: "nodewright_rollout_" + name, kind: gauge, labels: []string{nodeWrightLabel, policyLabel, "compartment_name", "strategy"}, help: help,
		read: perNodeWright(func(r *status.Report, put emit) {
			for i := range r.Compartments {
				c := &r.Compartments[i]
				put(read(c), r.Name, r.Policy, c.Name, c.Strategy)
			}
		})}
}

// fromBatchState reads a value from a compartment's batch state, or 0 if it has none.
func fromBatchState(read func(*nodewrightv1alpha1.BatchState) float64) func(*status.CompartmentReport) float64 {
	return func(c *status.CompartmentReport) float64 {
		if c.BatchState == nil {
			return 0
		}
		return read(c.BatchState)
	}
}
