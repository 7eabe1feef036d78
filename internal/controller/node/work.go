package node

import (
	"context"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// NodeWrightMetadata connects the node reconciler to the rollout controller. The zero value leaves nodes unchanged.
type NodeWrightMetadata struct {
	Settings nodemeta.Settings
	// Desired returns the latest known desired metadata of a node.
	Desired func(node *corev1.Node) nodemeta.Desired
	// OnWritten is called with a node after its desired metadata was written.
	OnWritten func(*corev1.Node)
}

// decide returns the changes that NodeWrights require on a node, on top of the taints that the rules have decided.
func (w NodeWrightMetadata) decide(stored *corev1.Node, want nodemeta.Desired, rules taints.Decision) nodemeta.Decision {
	if w.Desired == nil {
		return nodemeta.Decision{}
	}
	node := mergeChanges(rules, nodemeta.Decision{}).Preview(stored)
	decision := nodemeta.Decide(node, want, w.Settings)
	decision.KeepClosed(stored, node)
	decision.RecordForeignCordon(node, time.Now())
	return decision
}

// mergeChanges combines the changes of rules and NodeWrights into one write. The two never use the same annotation.
func mergeChanges(rules taints.Decision, work nodemeta.Decision) nodewriter.Change {
	change := nodewriter.Change{
		Taints: rules.Taints, TaintsChanged: rules.TaintsChanged, Annotations: rules.Annotations,
		Labels: work.Labels, Unschedulable: work.Unschedulable,
	}
	if work.TaintsChanged {
		change.Taints = work.Taints
		change.TaintsChanged = true
	}
	if len(work.Annotations) > 0 {
		change.Annotations = maps.Clone(work.Annotations)
		maps.Copy(change.Annotations, rules.Annotations)
	}
	return change
}

// setWorkConditions writes the node conditions that show the progress of NodeWrights.
func (n *Reconciler) setWorkConditions(ctx context.Context, node *corev1.Node, decision nodemeta.Decision) error {
	if len(decision.Conditions) == 0 {
		return nil
	}
	conditions := make([]nodewriter.Condition, 0, len(decision.Conditions))
	for _, c := range decision.Conditions {
		conditions = append(conditions, nodewriter.Condition{Type: c.Type, Status: c.Status, Reason: c.Reason, Message: c.Message})
	}
	_, err := n.Writer.SetConditions(ctx, node, conditions, time.Now())
	return client.IgnoreNotFound(err)
}

// reportWork logs and emits events for the changes that were written for NodeWrights, and notifies the rollout
// controller.
func (n *Reconciler) reportWork(was, written *corev1.Node, decision nodemeta.Decision) {
	if was.ResourceVersion == written.ResourceVersion {
		return
	}
	for _, note := range append(startupNotes(was, written), decision.Notes...) {
		n.Log.Info(note.Message, "node", was.Name)
		n.Events.Add(events.Event{
			Regarding: readiness.NodeReference(written), Type: note.Type, Reason: note.Reason, Action: note.Action, Note: note.Message, At: time.Now(),
		})
	}
	if n.Work.OnWritten != nil {
		n.Work.OnWritten(written)
	}
}
