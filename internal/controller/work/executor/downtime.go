package executor

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// downtimeDeadline returns the deadline for a reboot that the agent started under an open admission, or the zero time.
// The downtime lasts until the agent has reported the node's health after the reboot.
func (r *nodeReconciler) downtimeDeadline() time.Time {
	var until time.Time
	if r.work == nil {
		return until
	}
	for i := range r.work.Spec.Work {
		planned := &r.work.Spec.Work[i]
		progress := view.ProgressOf(r.work, planned.NodeWright)
		if !view.HasOpenAdmission(planned) || progress == nil || progress.Interrupt == nil {
			continue
		}
		interrupt := progress.Interrupt
		rebooting := interrupt.Type == nodewrightv1alpha1.InterruptReboot && interrupt.State == "in_progress" || planner.Rebooted(progress) && r.unreported
		if !rebooting || interrupt.AdmissionID != planned.Admission.ID {
			continue
		}
		end := r.now.Add(planner.RebootTime)
		if planned.Admission.NotAfter.Time.Before(end) {
			end = planned.Admission.NotAfter.Time
		}
		if end.After(until) {
			until = end
		}
	}
	return until
}

// rebootUnreported reports whether the HostWork status has a different boot ID than the agent last reported in its
// Host.
func (e *Executor) rebootUnreported(ctx context.Context, node *corev1.Node, work *fettlev1alpha1.HostWork) (bool, error) {
	if work == nil || work.Status.BootID == "" {
		return false, nil
	}
	host := &fettlev1alpha1.Host{}
	if err := e.o.Cache.Get(ctx, client.ObjectKey{Name: node.Name}, host); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	boot := hoststatus.BootID(host)
	return hoststatus.BelongsTo(host, node) && boot != "" && boot != work.Status.BootID, nil
}

// nodeIsStale reports whether the Node has changed since this reconcile read it. The agent updates the Node before the
// Host, but the two updates arrive through different watches.
func (r *nodeReconciler) nodeIsStale(ctx context.Context) (bool, error) {
	live := &corev1.Node{}
	if err := r.o.Live.Get(ctx, client.ObjectKeyFromObject(r.node), live); err != nil {
		return false, fmt.Errorf("read node %s after its reboot: %w", r.node.Name, err)
	}
	return live.ResourceVersion != r.node.ResourceVersion, nil
}
