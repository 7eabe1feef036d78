package executor

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// relevantNodeWrights returns the NodeWrights that select the node, in priority order, followed by those that still
// have state on it.
func (r *nodeReconciler) relevantNodeWrights() []string {
	if !r.snapshot.Rollouts {
		return nil
	}
	var names []string
	seen := map[string]bool{fettlev1alpha1.MaintenanceWork: true}
	add := func(name string) {
		if !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
	for _, w := range r.snapshot.NodeWrights {
		if w.Selects(r.node) {
			add(w.Object.Name)
		}
	}
	if r.work != nil {
		for i := range r.work.Spec.Work {
			add(r.work.Spec.Work[i].NodeWright)
		}
	}
	for _, name := range slices.Sorted(slices.Values(r.o.Ledger.NodeWrightsOn(r.node.Name))) {
		add(name)
	}
	for _, name := range slices.Sorted(maps.Keys(nodemeta.Baselines(r.node))) {
		add(name)
	}
	return names
}

// reconcileNodeWright reconciles one NodeWright on the node.
func (r *nodeReconciler) reconcileNodeWright(ctx context.Context, name string) error {
	w := r.snapshot.Selecting(name, r.node)
	planned := view.PlannedOf(r.work, name)
	progress := view.ProgressOf(r.work, name)
	r.o.Ledger.RecordDigests(planned, progress)
	entry := r.o.Ledger.SyncHold(r.node.Name, name, planned)
	admission := r.executor.admissions.syncWithPlan(r.node.Name, name, planned)
	next := planner.Next(r.plannerInput(name, w, &entry, &admission))
	next.Summary.NodeWright = name
	r.parkRollout(planned, next)
	r.recordState(name, w, planned, progress, &entry, next)
	if w == nil && next.Summary.Phase == planner.PhaseComplete && r.cleanUp(name, planned) {
		return nil
	}
	return r.execute(ctx, w, planned, &entry, &admission, next)
}

// cleanUp removes the node metadata, the plan and the entry of a NodeWright that has no more work on the node, in that
// order. If the NodeWright still exists, its plan is kept as a record of what was installed.
func (r *nodeReconciler) cleanUp(name string, planned *fettlev1alpha1.PlannedWork) bool {
	exists := r.snapshot.ByName[name] != nil
	switch {
	case !r.isCleanedUp(name): // metadata first: without the plan, the next leader could not identify its owner
		r.needsNodeWrite = true
	case planned != nil && !exists:
		r.edits = append(r.edits, planEdit{nodeWright: name, drop: true})
	case planned == nil:
		r.forget(name)
	default:
		return false
	}
	return true
}

// plannerInput assembles the input for planner.Next. w is nil if the NodeWright is gone or does not select the node.
func (r *nodeReconciler) plannerInput(name string, w *view.NodeWright, s *ledger.Entry, admission *admissionState) planner.Input {
	state := view.NodeState{Node: r.node, Work: r.work, AgentSilent: r.o.Agents.IsAgentSilent(r.node), AgentAbsent: r.o.Agents.IsAgentAbsent(r.node), Requests: s.Requests}
	state.History = r.o.Ledger.HistoryOf(r.node.Name)
	if w != nil {
		state.Pins = r.o.Ledger.PinnedDigests(w.Object.UID)
	}
	in := r.snapshot.Input(name, state, r.now)
	in.Unobserved = r.o.Agents.Unobserved()
	in.Host = r.host
	in.Unreported = r.unreported
	in.Settling = admission.settlingSince
	in.Drain = admission.drain
	in.Protected = admission.protected
	in.DrainPaused = r.o.Agents.FleetStopReason() != ""
	if w == nil || !view.HasOpenAdmission(in.Planned) {
		r.drainGuards(name, planner.DisruptiveRollout, nil, false) // ends the turn
		return in
	}
	in.Guard = r.stageGuard(in.Planned)
	in.Stop = cmp.Or(in.Stop, s.HoldReason(), in.Guard.Reason)
	wait, overtaken := r.drainGuards(name, planner.DisruptiveRollout, in.Planned.Admission, w.Protects())
	in.DrainWait = wait
	needsDrain := in.Progress != nil && in.Progress.NeedsDrain
	in.Yield = needsDrain && cmp.Or(overtaken, r.yieldReason(planner.Work{Kind: planner.DisruptiveRollout})) != planner.Wait{}
	if in.Stop == planner.Halted && needsDrain && !in.Planned.Admission.Drained { // a halt can last for days
		in.Stop = ""
		in.Yield = true
	}
	if w.Disruptive && s.Observed.State != planner.Failed { // a remediator that comes for a failed node must not hide the failure
		in.Foreign = r.self.Foreign
	}
	if s.Observed.Reason == string(planner.OtherController) {
		in.Settling = r.now
	}
	return in
}

// recordState stores the state of the NodeWright on the node. If it has changed, it triggers a node write, a pass and a
// status update.
func (r *nodeReconciler) recordState(name string, w *view.NodeWright, planned *fettlev1alpha1.PlannedWork, progress *fettlev1alpha1.WorkProgress, entry *ledger.Entry, next planner.Step) {
	s := next.Summary
	admitted := planned != nil && planned.Admission != nil
	acknowledged := admitted && progress != nil && progress.AdmissionID == planned.Admission.ID
	if acknowledged || s.State != planner.Working || r.o.Agents.IsAgentSilent(r.node) {
		r.executor.limiter.acknowledge(name, r.node.Name)
	}
	r.executor.admissions.update(r.node.Name, name, func(a *admissionState) {
		if entry.Observed.Reason == string(planner.OtherController) { // the timeout of the gate starts again
			a.settlingSince = time.Time{}
		}
		switch s.Phase {
		case planner.PhaseSettling:
			a.settlingSince = cmp.Or(a.settlingSince, r.now)
		case planner.PhaseWorking, planner.PhaseAdmitted:
			a.settlingSince = time.Time{}
		}
	})
	idle := s.State == planner.Idle && s.Unable == planner.Wait{} && next.Action == planner.NoAction
	wanted := w != nil && r.snapshot.StopReason(w, r.node) == "" && r.node.DeletionTimestamp == nil
	current, grantEnded := r.o.Ledger.Observe(r.node.Name, name, ledger.Observation{
		Compiled:     w,
		Observed:     s,
		Acknowledged: acknowledged,
		Malformed:    nodemeta.Malformed(r.node, name),
		Startable:    idle && wanted,
		Outdated:     next.Action == planner.Update,
	}, planned)
	r.needsPass = r.needsPass || grantEnded
	sameProgress := entry.Compiled == w && entry.Acknowledged == acknowledged && sameState(entry.Observed, s)
	sameProblems := entry.Obstacle == current.Obstacle && entry.Malformed == current.Malformed
	*entry = current
	if sameProgress && sameProblems {
		return
	}
	r.needsNodeWrite = true
	r.needsPass = true
	r.o.Status.CountNode(w, name, r.node)
}

func sameState(a, b planner.NodeSummary) bool {
	return a.State == b.State && a.Phase == b.Phase && a.Status == b.Status && a.Reason == b.Reason && a.Message == b.Message &&
		a.Unable == b.Unable && a.Silent == b.Silent && a.Touched == b.Touched && a.Worse == b.Worse && a.Abandoned == b.Abandoned && reflect.DeepEqual(a.Baseline, b.Baseline) &&
		a.BaselineVersions == b.BaselineVersions && a.Cordoned == b.Cordoned && a.Drained == b.Drained && a.Released == b.Released && a.Compartment == b.Compartment && a.Batch == b.Batch &&
		a.Picked.Equal(b.Picked) && a.LastTry.Expires.Equal(b.LastTry.Expires) && slices.Equal(a.Blocked, b.Blocked) && slices.Equal(a.UnreadyBefore, b.UnreadyBefore) && maps.Equal(a.Packages, b.Packages)
}

// execute starts the action that the planner has chosen for a NodeWright.
func (r *nodeReconciler) execute(ctx context.Context, w *view.NodeWright, planned *fettlev1alpha1.PlannedWork, s *ledger.Entry, admission *admissionState, next planner.Step) error {
	work := rolloutWork{name: next.Summary.NodeWright, compiled: w, planned: planned}
	if r.awaitsCordon(work, next) {
		return nil
	}
	switch next.Action {
	case planner.NoAction:
		r.requeueAfter(next.RequeueAfter)
		return r.admit(ctx, w, planned, s)
	case planner.Renew, planner.Replace:
		r.extendAdmission(w, planned, next.Action)
	case planner.Close:
		return r.closeAdmission(ctx, planned, next)
	case planner.Update:
		r.updatePlan(w, planned, s)
	default:
		return r.advanceDrain(ctx, work, admission, next)
	}
	return nil
}
