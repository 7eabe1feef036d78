package forecast

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// newSimulation returns the cluster as it is right after the change. The caller must call build.
func newSimulation(c *Cluster, change Change, now time.Time) *simulation {
	s := &simulation{cluster: c, now: now, hosts: byName(c.Hosts), hostWorks: byName(c.HostWorks), maintained: map[string]bool{}}
	s.history = fleet.History(c.Maintenances)
	// The planner admits the oldest nodes first. In this order, its sort in each round is cheap.
	s.nodes = slices.SortedFunc(maps.Values(byName(c.Nodes)), func(a, b *corev1.Node) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	compiled, affected := s.compile(change)
	policy := cmp.Or(change.FleetPolicy, &c.FleetPolicy).Spec
	s.pause = policy.Pause
	policy.Pause = nil
	snapshot := view.NewSnapshot(&policy, compiled)
	leases := byName(c.Leases)
	s.view = view.Cluster{
		Settings: c.Settings, Now: now, Snapshot: snapshot, Nodes: s.nodes, Unready: c.Unready, Jobs: c.Jobs,
		ForeignLease: func(node string, now time.Time) (string, time.Time) {
			return view.ForeignLease(leases[view.LeasePrefix+node], now)
		},
	}
	if state := c.FleetPolicy.Status; state.Verdict != "" && !breaker.Verdict(state.Verdict).AllowsMarking() {
		s.view.Stop = fmt.Sprintf("%s: %s", state.Verdict, state.Reason)
	}
	s.windows = snapshot.Calendar.At(now)
	s.view.Parked = map[string]planner.Parking{}
	before := byName(c.NodeWrights)
	for _, w := range snapshot.NodeWrights {
		s.add(before[w.Object.Name], w, affected[w.Object.Name] || change.FleetPolicy != nil)
		r := s.runs[len(s.runs)-1]
		switch was := before[w.Object.Name]; {
		case was == nil:
		case w.HasPackagesOf(was):
			r.halt = status.HarmIn(was)
		case status.HarmIn(was) != "" && !w.IsRolledBack():
			r.result.Notes = append(r.result.Notes, "the rollout has halted, so the harmed nodes get the change first; the others follow only if it restores them")
		}
		r.resets = w.Object.Name == change.ResetBatches
		if r.resets && r.halt != "" {
			r.halt = ""
			r.state.Failures.Harm.Resumed = now
		}
	}
	return s
}

// build sets the input of the planner. policies returns the RepairPolicies by name, and may add Maintenances to the history.
func (s *simulation) build(policies func(repair.Fleet) map[string]*fettlev1alpha1.RepairPolicy) {
	sources := view.Sources{
		StillAdmitted: s.stillAdmitted,
		History:       fleet.History(s.cluster.Maintenances),
		Host:          func(node string) *fettlev1alpha1.Host { return s.hosts[node] },
	}
	for _, r := range s.runs {
		sources.Rollouts = append(sources.Rollouts, r.state)
	}
	sources.Evaluate = func(state repair.Fleet) map[string]*repair.Result {
		results := map[string]*repair.Result{}
		for name, policy := range policies(state) {
			results[name] = repair.Evaluate(policy, state)
		}
		return results
	}
	built := s.view.Build(sources)
	s.fleet = built.Fleet
	s.requests = built.Requests
	for i, r := range s.runs {
		r.regressed = view.Describe(built.Regressed[i])
		r.assume(&s.fleet.Rollouts[i], s.now)
	}
	for i, r := range s.fleet.Requests {
		if m := s.requests[i].Maintenance; r.Active && maintenance.AwaitsProtectedPods(m) {
			s.fleet.Nodes[r.Node].Parking = planner.Parking{State: planner.ParkedForPods, Kind: r.Kind, Yields: !maintenance.Acted(m)}
		}
	}
}

// assume applies what the status and the change say about the switches and the halts of a rollout.
func (r *run) assume(planned *planner.Rollout, now time.Time) {
	planned.Halt = r.halt
	if r.shown {
		planned.Paused = false
		planned.Disabled = false
	}
	for i := 0; r.resets && i < len(planned.Compartments); i++ {
		planned.Compartments[i].Batches = planned.Compartments[i].Batches.Restart(now)
	}
}

// compile returns all NodeWrights as they are after the change, and the names of those that it affects.
func (s *simulation) compile(change Change) (all []*view.NodeWright, affected map[string]bool) {
	before := byName(s.cluster.NodeWrights)
	after := maps.Clone(before)
	policies := byName(s.cluster.Policies)
	affected = map[string]bool{}
	for _, nw := range change.NodeWrights {
		after[nw.Name] = applied(before[nw.Name], nw)
		affected[nw.Name] = true
	}
	for _, p := range change.Policies {
		policies[p.Name] = p
		for _, user := range nodewright.UsersOf(p.Name, s.cluster.NodeWrights) {
			affected[user] = true
		}
	}
	for name, nw := range after {
		all = append(all, view.Compile(view.Source{
			Object: nw, Policy: policies[nw.Spec.DeploymentPolicy], Configs: view.DesiredConfigs(nw), Batches: view.BatchesIn(nw), Forbidden: s.forbidden(before[name], nw, change.UninstallDisabled[name]),
			Protected: eviction.FleetJobs(&cmp.Or(change.FleetPolicy, &s.cluster.FleetPolicy).Spec),
		}, nil))
	}
	return all, affected
}

// applied returns a NodeWright as it is after the change. existing is nil if it is new.
func applied(existing, file *nodewrightv1alpha1.NodeWright) *nodewrightv1alpha1.NodeWright {
	if existing == nil {
		nw := file.DeepCopy()
		nw.UID = newUID(nw.Name)
		return nw
	}
	nw := existing.DeepCopy()
	nw.Spec = file.Spec
	nw.Annotations = file.Annotations
	nw.Generation = max(nw.Generation, file.Generation) // the annotation of a rollback names the next one
	return nw
}

// forbidden returns why the change of a NodeWright is rejected, or "".
func (s *simulation) forbidden(before, nw *nodewrightv1alpha1.NodeWright, uninstallDisabled []string) string {
	if before == nil {
		return ""
	}
	accepted := before.Status.UninstallablePackages
	if before.Status.ObservedGeneration != before.Generation { // the controller has not seen this spec
		accepted = labels.Merge(nodewright.Uninstallable(before), accepted)
	}
	installed := nodewright.Installed(before, s.cluster.HostWorks)
	for _, pkg := range uninstallDisabled {
		delete(installed, pkg)
	}
	if errs := nodewright.ValidateUpdate(nodewright.WithUninstallable(accepted), nw, func(pkg string) bool { return installed[pkg] }); len(errs) > 0 {
		return errs.ToAggregate().Error()
	}
	return ""
}

// add adds a NodeWright with its nodes. before is nil if it is new.
func (s *simulation) add(before *nodewrightv1alpha1.NodeWright, w *view.NodeWright, shown bool) {
	r := &run{shown: shown, counted: map[int]int{}, works: newWorkForecaster(before, w.Object), result: describe(before, w)}
	var rows []planner.Row
	for i, node := range s.nodes {
		if !w.Selects(node) {
			continue
		}
		in := s.view.Snapshot.Input(w.Object.Name, s.stateOf(node), s.now)
		summary := planner.Next(in).Summary
		row := planner.Row{Node: i, Summary: &summary, OnHold: view.HasOpenAdmission(in.Planned) && in.Planned.Hold != ""}
		if !s.view.IsMember(row) {
			continue
		}
		if summary.Phase == planner.PhaseProtecting && s.view.JobsOf(w.Rules).Wait(node.Name) != (planner.Wait{}) {
			s.view.Parked[node.Name] = planner.Parking{State: planner.ParkedForPods, Kind: planner.DisruptiveRollout, Yields: !row.OnHold}
		}
		rows = append(rows, row)
		r.inputs = append(r.inputs, in)
		r.summaries = append(r.summaries, summary)
		if summary.State == planner.Complete {
			r.result.UpToDate++
		}
	}
	r.state = view.RolloutState{Rows: rows, Batches: view.BatchesIn(w.Object)}
	r.result.Selected = len(rows)
	s.runs = append(s.runs, r)
}

func (s *simulation) stateOf(node *corev1.Node) view.NodeState {
	host := s.hosts[node.Name]
	absent := !faults.Of(node, host).Reporting
	state := view.NodeState{Node: node, History: s.history[node.Name], AgentAbsent: absent, AgentSilent: absent && host != nil}
	if work := s.hostWorks[node.Name]; work != nil && work.Spec.NodeUID == node.UID {
		state.Work = work
	}
	return state
}

// stillAdmitted reports whether a node works for a NodeWright that no longer selects it.
func (s *simulation) stillAdmitted(node *corev1.Node) bool {
	state := s.stateOf(node)
	return state.Work != nil && slices.ContainsFunc(state.Work.Spec.Work, func(w fettlev1alpha1.PlannedWork) bool {
		orphaned := w.Maintenance == nil && s.view.Snapshot.Selecting(w.NodeWright, node) == nil
		return orphaned && planner.Next(s.view.Snapshot.Input(w.NodeWright, state, s.now)).Summary.State == planner.Working
	})
}
