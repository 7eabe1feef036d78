package executor

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// maintenanceWork is an active Maintenance during one reconcile. Its admission is in its status.
type maintenanceWork struct {
	// object is a copy with the status that has not been written yet.
	object *fettlev1alpha1.Maintenance
	// stored is the version that the reconcile started from. Nothing modifies it, so the drain can read it in the background.
	stored *fettlev1alpha1.Maintenance
	drains.Rules
	amended bool
	// left has the pods that stay, as found by the last check of the drain.
	left []eviction.Remaining
}

func (w *maintenanceWork) key() string { return fettlev1alpha1.MaintenanceWork }

func (w *maintenanceWork) rules() *drains.Rules { return &w.Rules }

func (w *maintenanceWork) hasCordoned(node *corev1.Node) bool {
	return nodemeta.CordonedFor(node, w.object.Name)
}

func (w *maintenanceWork) isWanted(o *Options, node *corev1.Node) bool {
	return slices.ContainsFunc(o.Ledger.MaintenancesOn(node.Name), func(r ledger.MaintenanceRecord) bool {
		return r.Object.UID == w.object.UID && r.Object.Active() && !maintenance.IsCancelled(r.Object)
	})
}

func (w *maintenanceWork) amend(_ *nodeReconciler, change func(*fettlev1alpha1.Admission)) {
	change(w.object.Status.Admission)
	w.amended = true
}

func (w *maintenanceWork) cause() string { return maintenance.EvictionCause(w.stored) }

func (w *maintenanceWork) onEvicted(e *Executor, pod *corev1.Pod) { e.recordEviction(w.stored, pod) }

// newMaintenanceWork returns the work of a Maintenance that is about to have a status.
func (r *nodeReconciler) newMaintenanceWork(in maintenance.Input, status fettlev1alpha1.MaintenanceStatus) *maintenanceWork {
	w := &maintenanceWork{object: in.Maintenance.DeepCopy(), stored: in.Maintenance}
	w.object.Status = status
	w.Rules = drains.OfMaintenance(r.snapshot.Protected, w.object, &in, r.o.Namespace)
	return w
}

// relistJobsAfterChange keeps the status of a changed spec from repeating what the earlier spec did to the jobs.
func (r *nodeReconciler) relistJobsAfterChange(ctx context.Context, in *maintenance.Input, rules drains.Rules) error {
	m := in.Maintenance
	if in.Protected == nil || in.Protected.Left == 0 || m.Status.ObservedGeneration == m.Generation {
		return nil
	}
	pods, err := r.executor.drainer.Pods(ctx, r.node.Name)
	if err != nil {
		return err
	}
	in.Protected = progressOfDrain(eviction.Progress{Remaining: r.besideOtherWork(rules).Protected(pods, r.watchedBudgets(ctx))})
	r.executor.admissions.update(r.node.Name, fettlev1alpha1.MaintenanceWork, func(s *admissionState) { s.protected = in.Protected })
	return nil
}

// recordDrainStart amends a Maintenance that is about to evict its first pod, and reports whether it did. The evictions wait for
// that write, so that every leader recognizes the same pods as replacements.
func (r *nodeReconciler) recordDrainStart(ctx context.Context, work source, next planner.Step) (bool, error) {
	w, is := work.(*maintenanceWork)
	if !is || next.Action == planner.ListProtected || !w.Eviction.State.Started.IsZero() {
		return false, nil
	}
	pods, err := r.executor.drainer.Pods(ctx, r.node.Name)
	if err != nil || !next.Unprotected && len(w.Protected(pods, r.watchedBudgets(ctx))) > 0 {
		return false, err
	}
	plan, err := r.executor.drainer.Plan(ctx, r.node.Name, w.Eviction, pods)
	if err != nil || len(plan.Evict) == 0 {
		return false, err
	}
	maintenance.RecordDrainStart(w.object, pods, r.now)
	w.amended = true
	return true, nil
}
