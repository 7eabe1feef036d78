package executor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// admit queues the node's plan and admission for writing if a pass has granted the admission.
func (r *nodeReconciler) admit(ctx context.Context, w *view.NodeWright, planned *fettlev1alpha1.PlannedWork, s *ledger.Entry) error {
	g := s.Grant
	if g == nil || w == nil || r.mustWait(w.Disruptive) {
		return nil
	}
	if !r.executor.limiter.tryAcquire(w.Object.Name, r.node.Name) || !r.accept(r.keyOf(w.Object.Name), g) {
		return nil
	}
	if valid, err := r.verifyGrant(ctx, g); err != nil || !valid {
		return err
	}
	work := view.NodePlan(w.Base, view.OwnPlan(planned, w), r.o.Ledger.PinnedDigests(w.Object.UID), s.Requests)
	work.Hold = string(r.snapshot.StopReason(w, r.node))
	work.NodeOrder = g.Order
	work.Adopted = r.stateToAdopt(work.NodeWright)
	work.Admission = &fettlev1alpha1.Admission{
		ID: g.ID, NotAfter: notAfter(r.now), Compartment: g.Slot.Compartment, Batch: g.Slot.Batch, Picked: metav1.NewTime(g.Slot.Picked),
		Before: planner.Before(r.node, r.host, r.snapshot.Gate),
	}
	if baseline := s.Observed.Baseline; len(baseline) > 0 {
		work.Admission.Before = slices.Clone(baseline)
	}
	r.o.Ledger.Unready().Record(work.Admission)
	r.edits = append(r.edits, planEdit{nodeWright: work.NodeWright, put: &work, index: r.snapshot.PlanIndex(r.work, w), admits: true})
	return nil
}

// verifyGrant rereads a node from the API server if its grant skipped the budget because the node was unavailable. If
// the node has recovered, disrupting it counts against the budget, so the grant is revoked.
func (r *nodeReconciler) verifyGrant(ctx context.Context, g *ledger.Grant) (bool, error) {
	if !g.AlreadyUnavailable {
		return true, nil
	}
	var live corev1.Node
	if err := r.o.Live.Get(ctx, client.ObjectKeyFromObject(r.node), &live); err != nil {
		return false, fmt.Errorf("read node %s before admission: %w", r.node.Name, err)
	}
	if faults.IsUnavailable(&live) {
		return true, nil
	}
	r.o.Ledger.Decline(r.keyOf(g.Compiled.Object.Name))
	r.o.Triggers.Wake()
	return false, nil
}

// stateToAdopt returns the package states that another controller left on the node. Every plan has them until the agent has
// reported, because the agent may never see the first plan, and would then have to guess from the host's files.
func (r *nodeReconciler) stateToAdopt(nodeWright string) string {
	if view.ProgressOf(r.work, nodeWright) != nil {
		return ""
	}
	return nodemeta.Adoptable(r.node, nodeWright)
}

// updatePlan changes the plan to the desired one under the existing admission.
func (r *nodeReconciler) updatePlan(w *view.NodeWright, planned *fettlev1alpha1.PlannedWork, s *ledger.Entry) {
	hold := cmp.Or(r.snapshot.StopReason(w, r.node), s.HoldReason(), r.stageGuard(planned).Reason)
	work := view.NodePlan(w.Base, view.OwnPlan(planned, w), r.o.Ledger.PinnedDigests(w.Object.UID), s.Requests)
	if work.Revision == planned.Revision || w.KeepsPlans() {
		r.edits = append(r.edits, planEdit{nodeWright: work.NodeWright, hold: new(string(hold))})
		return
	}
	work.Admission = planned.Admission.DeepCopy()
	work.Hold = string(hold)
	work.NodeOrder = planned.NodeOrder
	work.Adopted = r.stateToAdopt(work.NodeWright)
	planner.ClearClock(work.Admission)         // a new revision restarts the drain timeout
	if work.Generation != planned.Generation { // the spec change may be the fix for the unready objects
		r.o.Ledger.Unready().Record(work.Admission)
	}
	r.edits = append(r.edits, planEdit{nodeWright: work.NodeWright, put: &work, index: r.snapshot.PlanIndex(r.work, w)})
}

// closeAdmission writes the outcome of an admission. A rebooted node succeeds only if the Node that was evaluated is up
// to date.
func (r *nodeReconciler) closeAdmission(ctx context.Context, planned *fettlev1alpha1.PlannedWork, next planner.Step) error {
	if len(next.Summary.Baseline) > 0 && nodemeta.Baselines(r.node)[planned.NodeWright].Unverified == nil {
		r.needsNodeWrite = true // the node is enqueued when it was written
		return nil
	}
	if next.Outcome == fettlev1alpha1.AdmissionSucceeded && planner.Rebooted(view.ProgressOf(r.work, planned.NodeWright)) {
		if stale, err := r.nodeIsStale(ctx); stale || err != nil {
			r.requeueAfter(env.StaleCacheRetry)
			return err
		}
	}
	r.amendAdmission(planned, func(a *fettlev1alpha1.Admission) {
		a.Outcome = next.Outcome
		if a.Outcome == fettlev1alpha1.AdmissionAborted {
			a.Reason = next.Summary.Reason
		}
		if a.Outcome == fettlev1alpha1.AdmissionSucceeded {
			a.Closed = new(metav1.NewTime(r.now.Truncate(time.Second)))
			a.KnownFaults = planner.KnownFaults(a, r.node, r.host)
		}
	})
	return nil
}

// extendAdmission renews an admission, or replaces it to allow another reboot, unless disruption is forbidden.
func (r *nodeReconciler) extendAdmission(w *view.NodeWright, planned *fettlev1alpha1.PlannedWork, act planner.Action) {
	switch {
	case r.mustWait(w == nil || w.Disruptive):
	case act == planner.Replace:
		r.amendAdmission(planned, replaceAdmission(r.now))
	default:
		r.amendAdmission(planned, func(a *fettlev1alpha1.Admission) { a.NotAfter = notAfter(r.now) })
	}
}

func notAfter(now time.Time) metav1.Time {
	return metav1.NewTime(now.Add(planner.AdmissionTime).Truncate(time.Second))
}

// replaceAdmission returns a change that gives an admission a new ID and deadline, and keeps its other fields. If the
// node still has to be drained, the drain timeout restarts.
func replaceAdmission(now time.Time) func(*fettlev1alpha1.Admission) {
	return func(a *fettlev1alpha1.Admission) {
		a.ID = ledger.NewID()
		a.NotAfter = notAfter(now)
		planner.ClearClock(a)
	}
}

// amendAdmission queues a change to the admission of a plan.
func (r *nodeReconciler) amendAdmission(planned *fettlev1alpha1.PlannedWork, change func(*fettlev1alpha1.Admission)) {
	admission := planned.Admission.DeepCopy()
	change(admission)
	r.edits = append(r.edits, planEdit{nodeWright: planned.NodeWright, admission: admission})
}
