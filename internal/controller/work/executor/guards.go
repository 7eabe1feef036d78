package executor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// guarded returns a node as the guards see it, and schedules a reconcile for the end of a foreign Lease or cordon.
func (r *nodeReconciler) guarded(node *corev1.Node) planner.Node {
	lease, expires := r.o.Leases.Foreign(node.Name, r.now)
	r.requeueAfter(expires.Sub(r.now))
	guarded := r.o.Node(node, lease, r.o.Ledger.Unready(), r.now)
	r.requeueAfter(guarded.ForeignCordon.Until.Sub(r.now))
	return guarded
}

// yieldReason returns why work that has not begun must release the node, or the zero Wait.
func (r *nodeReconciler) yieldReason(work planner.Work) planner.Wait {
	window := r.snapshot.Calendar.At(r.now)(r.node.Labels)
	r.requeueAfter(window.Changes.Sub(r.now))
	node := r.self
	node.Closed = window.Closed
	wait := planner.Recheck(node, work, r.members...)
	if wait.Reason == planner.ControlPlaneBusy { // the recovery of another member does not enqueue this one
		r.requeueAfter(drainRetry)
	}
	return wait
}

// otherMembers returns the rest of the control plane, or nil if the node is not in it.
func (r *nodeReconciler) otherMembers(ctx context.Context) ([]planner.Node, error) {
	if !r.self.ControlPlane {
		return nil, nil
	}
	var members []planner.Node
	for _, role := range planner.ControlPlaneLabels { // a member with two roles is listed twice, which changes no guard
		var list corev1.NodeList
		if err := r.o.Cache.List(ctx, &list, client.HasLabels{role}, client.UnsafeDisableDeepCopy); err != nil {
			return nil, fmt.Errorf("list the control plane nodes: %w", err)
		}
		for i := range list.Items {
			if n := &list.Items[i]; n.Name != r.node.Name {
				members = append(members, r.guarded(n))
			}
		}
	}
	slices.SortFunc(members, func(a, b planner.Node) int { return cmp.Compare(a.Name, b.Name) }) // for a stable message
	return members, nil
}

// drainGuards returns why the drain of an admission must wait, and why its work must release the node for other work.
// admission is nil if there is no open one.
func (r *nodeReconciler) drainGuards(name string, kind planner.Kind, admission *fettlev1alpha1.Admission, protects bool) (wait, yield planner.Wait) {
	pending := admission != nil && !admission.Drained
	followsRollout := name == fettlev1alpha1.MaintenanceWork && r.o.Ledger.RolloutDrains(r.node.Name)
	needsTurn := protects && !followsRollout && !r.isDrainedForRollout()
	id := ""
	if pending && needsTurn {
		id = admission.ID
	}
	turn := r.o.Ledger.TurnOf(r.node.Name, name, id)
	if !pending {
		return wait, yield
	}
	if turn.Wait.Reason == planner.MaintenanceOpen || turn.Wait.Reason == planner.PlaceTaken {
		yield = turn.Wait
	}
	if needsTurn && !turn.Cleared {
		wait = cmp.Or(turn.Wait, planner.Wait{Reason: planner.Turn})
	}
	return cmp.Or(r.gateWait(name, kind, admission), wait), yield
}

// isDrainedForRollout reports whether a NodeWright has drained the node. It then has its budget, and no pass gives it a turn.
func (r *nodeReconciler) isDrainedForRollout() bool {
	return r.work != nil && slices.ContainsFunc(r.work.Spec.Work, func(p fettlev1alpha1.PlannedWork) bool {
		return p.Maintenance == nil && view.HasOpenAdmission(&p) && p.Admission.Drained
	})
}

// gateWait checks the objects of the health gate again for a drain that was delayed before its first eviction. A new leader
// cannot know what a blocked drain has evicted, so it must first see the gate open.
func (r *nodeReconciler) gateWait(name string, kind planner.Kind, admission *fettlev1alpha1.Admission) planner.Wait {
	wait := planner.RecheckGate(r.self, kind, r.o.Ledger.Unready(), admission)
	r.executor.admissions.update(r.node.Name, name, func(s *admissionState) {
		protected := s.protected != nil && s.protected.Left > 0
		blocked := s.drain != nil && len(s.drain.Blocked) > 0 && wait == planner.Wait{}
		s.delayed = s.delayed || protected || blocked
		if !s.delayed || s.evicted {
			wait = planner.Wait{}
		}
	})
	return wait
}

// park records what a drain waits for. A closed gate needs no budget yet. blocked is true if the work is not running a step.
func (r *nodeReconciler) park(name string, kind planner.Kind, next planner.Step, blocked, yields bool) {
	parking := planner.Parking{State: next.Parked, Kind: kind, Yields: yields}
	r.executor.admissions.update(r.node.Name, name, func(s *admissionState) {
		protected := next.Parked != planner.NotParked && next.Summary.Reason != string(planner.GateClosed)
		if !blocked || protected || r.snapshot.Pause != "" { // paused work returns its node after the pause
			s.blockedSince = time.Time{}
			return
		}
		s.blockedSince = cmp.Or(s.blockedSince, r.now)
		left := s.blockedSince.Add(planner.StuckTime).Sub(r.now)
		parking.Stuck = left <= 0
		r.requeueAfter(left)
	})
	if next.Summary.Reason == string(planner.GateClosed) {
		parking.State = planner.ParkedForPods
	}
	if r.o.Ledger.Park(r.node.Name, name, parking) {
		r.needsPass = true
	}
}

// parkRollout calls park for a NodeWright.
func (r *nodeReconciler) parkRollout(planned *fettlev1alpha1.PlannedWork, next planner.Step) {
	s := &next.Summary
	open := view.HasOpenAdmission(planned)
	undrained := s.Phase == planner.PhaseDraining || s.Phase == planner.PhaseProtecting
	stopped := s.Silent || s.Guard() != planner.Wait{} || open && planned.Hold != ""
	yields := open && planned.Hold == "" && !s.Drained && (undrained || next.Parked != planner.NotParked)
	r.park(s.NodeWright, planner.DisruptiveRollout, next, s.State == planner.Working && (undrained || stopped), yields)
}

// parkMaintenance calls park for an active Maintenance.
func (r *nodeReconciler) parkMaintenance(m *fettlev1alpha1.Maintenance, drain planner.Step) {
	undrained := m.Status.Phase == fettlev1alpha1.MaintenanceDraining
	w := m.Status.WaitingFor
	stopped := w != nil && (maintenance.Current(m).ActionTime == nil || w.Reason == string(planner.OtherController))
	r.park(fettlev1alpha1.MaintenanceWork, maintenance.KindOf(m), drain, undrained || stopped, undrained && !maintenance.Acted(m))
}

// stageGuard returns why an admitted node must not start the next stage of a NodeWright, or the zero Wait. A drained node passes
// the guards again, because the stages before its interrupt can take long.
func (r *nodeReconciler) stageGuard(planned *fettlev1alpha1.PlannedWork) planner.Wait {
	if wait := planner.RecheckPause(r.snapshot.Pause); wait.Reason != "" {
		return wait
	}
	mayBeRebooting := r.o.Agents.IsAgentSilent(r.node) && planned.Hold == ""
	if !planner.AwaitsInterrupt(planned, view.ProgressOf(r.work, planned.NodeWright)) || mayBeRebooting {
		return planner.Wait{}
	}
	return r.yieldReason(planner.Work{Kind: planner.UrgentRequest}) // started work ignores windows
}
