package executor

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// liveHealth reads the whole Host of a node from the API server.
func (r *nodeReconciler) liveHealth(ctx context.Context, node *corev1.Node) (faults.Health, error) {
	host := &fettlev1alpha1.Host{}
	if err := r.o.Live.Get(ctx, client.ObjectKey{Name: node.Name}, host); client.IgnoreNotFound(err) != nil {
		return faults.Health{}, fmt.Errorf("read Host %s: %w", node.Name, err)
	}
	return faults.Of(node, host), nil
}

// saveEvidence adds the evidence to the next status of a Maintenance, if that needs any. The caches lack most of it.
func (r *nodeReconciler) saveEvidence(ctx context.Context, in maintenance.Input, status *fettlev1alpha1.MaintenanceStatus) error {
	if !maintenance.SavesEvidence(in.Maintenance, status, in.Health) {
		return nil
	}
	node := &corev1.Node{}
	if err := r.o.Live.Get(ctx, client.ObjectKeyFromObject(r.node), node); err != nil || node.UID != r.node.UID {
		return client.IgnoreNotFound(err)
	}
	health, err := r.liveHealth(ctx, node)
	if err == nil {
		status.Evidence = maintenance.Collect(health, maintenance.RepairOfFault(in.Maintenance), r.now)
	}
	return err
}

// OnPartsChanged notifies the Executor that a node reports other parts.
func (e *Executor) OnPartsChanged(node string) {
	e.newParts.Store(node, true)
	e.o.Triggers.Enqueue(node)
}

// warnOfMovedParts emits an event if the node has received a part that has failed on another one.
func (r *nodeReconciler) warnOfMovedParts(ctx context.Context) error {
	if _, changed := r.executor.newParts.LoadAndDelete(r.node.Name); !changed {
		return nil
	}
	failures := r.failedParts()
	if len(failures) == 0 {
		return nil
	}
	health, err := r.liveHealth(ctx, r.node)
	if err != nil {
		r.executor.newParts.Store(r.node.Name, true)
		return err
	}
	for _, move := range parts.Moved(r.node.Name, health.Hardware(), failures) {
		r.o.Events.Add(events.Event{
			Regarding: corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: r.node.Name, UID: r.node.UID},
			Type:      corev1.EventTypeWarning, Reason: maintenance.EventFailedPart, Action: "Maintain", Note: move.String(), At: r.now,
		})
	}
	return nil
}

// failedParts returns the parts that any Maintenance has shown to be faulty.
func (r *nodeReconciler) failedParts() (failures []parts.Failure) {
	for _, records := range r.o.Ledger.Maintenances() {
		for _, record := range records {
			failures = append(failures, parts.FailuresOf(record.Object)...)
		}
	}
	return failures
}

// resumeQuarantine continues the quarantine of a deleted Node if the new one has its faulty GPU. It reads each set of parts once.
func (r *nodeReconciler) resumeQuarantine(ctx context.Context, m *fettlev1alpha1.Maintenance) (resumed *fettlev1alpha1.Maintenance, _ error) {
	if r.node == nil || !maintenance.MayReturnBroken(m, faults.Of(r.node, r.host), r.o.Ledger.HistoryOf(r.node.Name)) {
		return nil, nil
	}
	key := quarantineWork + "/" + m.Name
	if read := r.executor.admissions.get(r.node.Name, key).partsRead; read != nil && read.UID == r.host.UID && hosts.SameParts(read, r.host) {
		return nil, nil
	}
	health, err := r.liveHealth(ctx, r.node)
	if err != nil {
		return nil, err
	}
	if status, found := maintenance.ReturnedBroken(m, health, r.now); found {
		r.o.Log.Info("quarantine continues on a new Node with the faulty GPU", "maintenance", m.Name, "node", r.node.Name)
		return r.writeMaintenance(ctx, m, status, "")
	}
	r.executor.admissions.syncWithPlan(r.node.Name, key, nil)
	r.executor.admissions.update(r.node.Name, key, func(s *admissionState) { s.partsRead = r.host })
	return nil, nil
}
