package executor

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// DesiredMetadata returns the metadata that NodeWrights and Maintenances require on a node. It returns the zero value, which leaves the
// node unchanged, in these cases:
//   - This replica may not be the leader, or another controller has just taken over the NodeWrights.
//   - The node has not been reconciled with the current snapshot, or it has just replaced a node with the same name.
//   - The node is schedulable, but its admission is still marked as drained, or it has just been ignored.
func (e *Executor) DesiredMetadata(node *corev1.Node) nodemeta.Desired {
	s := e.o.Ledger.Snapshot()
	if s == nil || !e.o.Leadership.IsLeader() {
		return nodemeta.Desired{}
	}
	entries, current := e.o.Ledger.EntriesOn(node, s.Version)
	takenOver := s.Rollouts && e.o.Leadership.Foreign() != ""
	if !current || takenOver {
		return nodemeta.Desired{}
	}
	for _, entry := range entries {
		managed := s.Rollouts || entry.Name == fettlev1alpha1.MaintenanceWork
		outdated := entry.Observed.Drained && !nodemeta.IsClosed(node) || entry.Observed.Cordoned && planner.StaysSchedulable(node)
		if managed && outdated {
			return nodemeta.Desired{}
		}
	}
	var want nodemeta.Desired
	if s.Rollouts {
		want = rolloutMetadata(s, entries)
	}
	lease, _ := e.o.Leases.Foreign(node.Name, time.Now())
	want.Foreign = lease != "" || nodemeta.ForeignSign(node) != ""
	want.Rack = e.o.Ledger.RackCordon(node)
	want.Maintenance, want.Disruption = e.maintenanceMetadata(s, node, entries)
	return want
}

// maintenanceMetadata returns what Maintenances require on a node, and how all sources together disrupt it. The latter is nil
// if it is not known.
func (e *Executor) maintenanceMetadata(s *view.Snapshot, node *corev1.Node, entries []ledger.Entry) (*nodemeta.Maintenance, *nodemeta.Disruption) {
	disruption := &nodemeta.Disruption{Labels: s.OptOut, Planned: e.o.Ledger.IsPlanned(node)}
	history := e.o.Ledger.HistoryOf(node.Name)
	if inVerification(history, entries) { // a label can keep the device plugin off, without which the node cannot pass
		disruption.Labels = nodemeta.LabelsDuringVerification(s.OptOut)
	}
	disruption.Reason, disruption.SkipDriverUpgrade = describeCordon(node, history, entries)
	records := maintenance.RecordsFor(node, history, time.Now())
	want := &nodemeta.Maintenance{Records: records.Annotation, Cordon: records.Cordon, Quarantine: records.Quarantine}
	disruption.Active = records.Cordon != "" && records.Quarantine == ""
	for _, m := range history {
		switch {
		case m.Status.NodeUID != node.UID, !maintenance.Cordons(m), maintenance.EnclosesWork(m, history):
		case maintenance.WaitsClosed(m):
			want.Cordon = cmp.Or(want.Cordon, m.Name)
			want.Requested = want.Requested || m.Spec.Repair == nil
		case m.Quarantines():
			want.Cordon = cmp.Or(want.Cordon, m.Name)
			want.Requested = want.Requested || m.Spec.Repair == nil
			want.Quarantine = maintenance.DescribeQuarantine(m)
		case m.Status.Admission != nil:
			want.Cordon = m.Name
			want.Requested = want.Requested || m.Spec.Repair == nil
			want.Repair = m.Spec.Repair != nil
			disruption.Active = true
			disruption.Acting = maintenance.Acted(m)
			disruption.Drained = slices.ContainsFunc(history, maintenance.IsDrained)
			disruption.Draining = m.Status.Phase == fettlev1alpha1.MaintenanceDraining && m.Status.WaitingFor != nil
		}
	}
	if !s.Rollouts {
		if nodeWrights, own := nodemeta.OwnCordon(node); own && len(nodeWrights) > 0 && !disruption.Active {
			return want, nil
		}
		return want, disruption
	}
	for _, entry := range entries {
		if o := &entry.Observed; o.Cordoned && o.State == planner.Working {
			disruption.Active = true
			disruption.Drained = disruption.Drained || o.Drained
			waitsForPods := o.Reason != "" && (o.Phase == planner.PhaseDraining || o.Phase == planner.PhaseProtecting)
			disruption.Draining = disruption.Draining || waitsForPods
		}
	}
	return want, disruption
}

// inVerification reports whether work on a node waits for the health gate. A hold outlasts the work that runs during it.
func inVerification(history []*fettlev1alpha1.Maintenance, entries []ledger.Entry) bool {
	verifying := func(m *fettlev1alpha1.Maintenance) bool { return m.Status.Phase == fettlev1alpha1.MaintenanceVerifying }
	settling := func(e ledger.Entry) bool { return e.Observed.Phase == planner.PhaseSettling }
	return !slices.ContainsFunc(history, maintenance.IsOnHold) && (slices.ContainsFunc(history, verifying) || slices.ContainsFunc(entries, settling))
}

// rolloutMetadata returns what NodeWrights require on a node with these entries.
func rolloutMetadata(s *view.Snapshot, entries []ledger.Entry) nodemeta.Desired {
	// A required NodeWright with an invalid selector may be meant for any node.
	want := nodemeta.Desired{KeepTaint: slices.ContainsFunc(s.NodeWrights, func(w *view.NodeWright) bool { return w.BadSelector && w.Object.Spec.RuntimeRequired })}
	want.Evaluated = true
	want.Now = time.Now()
	for _, entry := range entries {
		if entry.Name == fettlev1alpha1.MaintenanceWork {
			continue
		}
		if entry.Compiled == nil && entry.Observed.Phase == planner.PhaseComplete {
			want.Gone = append(want.Gone, entry.Name)
			continue
		}
		w := nodemeta.NodeWright{
			Name: entry.Name, Acknowledged: entry.Acknowledged, Cordoned: entry.Observed.Cordoned, Complete: entry.Observed.State == planner.Complete,
			Status: entry.Observed.WithWait(entry.Wait).Status, Packages: entry.Observed.Packages,
			Baseline: nodemeta.Baseline{Unverified: entry.Observed.Baseline, Backup: entry.Observed.Backup, Versions: entry.Observed.BaselineVersions},
		}
		if entry.Compiled != nil {
			spec := &entry.Compiled.Object.Spec
			for name := range spec.Packages {
				if len(spec.Packages) == 1 {
					w.Version = spec.Packages[name].Version
				}
			}
			w.RuntimeRequired = spec.RuntimeRequired
			w.CordonAfter = spec.RuntimeRequiredCordonAfter
			w.AutoTaint = spec.AutoTaintNewNodes
			w.Deleting = entry.Compiled.Deleting
			w.Paused = entry.Compiled.Paused
			w.Disabled = entry.Compiled.Disabled
			if entry.Observed.State == planner.Idle && !entry.Evaluated { // only a pass knows why the node waits
				want.Evaluated = false
			}
		}
		want.NodeWrights = append(want.NodeWrights, w)
	}
	return want
}

// isCleanedUp reports whether the node has no metadata left from a NodeWright that is gone.
func (r *nodeReconciler) isCleanedUp(name string) bool {
	recorded := racks.Cordon{Reason: racks.ReasonOf(r.node), Closes: true}
	return nodemeta.Decide(r.node, nodemeta.Desired{Gone: []string{name}, Foreign: r.self.Foreign != "", Rack: recorded}, r.o.NodeMeta).Empty()
}

// Withholding reports whether nodemeta.WithheldAnnotation still has to be written to the node.
func (e *Executor) Withholding(node *corev1.Node) bool {
	if !e.o.NodeMeta.Tainted(node) {
		return false
	}
	want := e.DesiredMetadata(node)
	_, changes := nodemeta.Decide(node, want, e.o.NodeMeta).Annotations[nodemeta.WithheldAnnotation]
	return changes || len(want.NodeWrights) == 0
}
