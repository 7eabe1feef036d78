package rollout

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/controller/rollout/nodemeta"
	"github.com/fettle-dev/fettle/internal/controller/rollout/planner"
)

// DesiredMetadata returns the metadata that NodeWrights require on a node. It returns the zero value, which leaves the
// node unchanged, in these cases:
//   - This replica may not be the leader, or another controller manages the NodeWrights.
//   - The node has not been reconciled with the current snapshot, or it has just replaced a node with the same name.
//   - The node is schedulable, but its admission is still marked as drained.
func (c *Controller) DesiredMetadata(node *corev1.Node) nodemeta.Desired {
	s := c.snapshot.Load()
	if s == nil || !c.isLeader() || c.o.Foreign() != "" {
		return nodemeta.Desired{}
	}
	c.states.mu.RLock()
	defer c.states.mu.RUnlock()
	if c.states.reconciled[node.Name] != (reconcileStamp{s.version, node.UID}) {
		return nodemeta.Desired{}
	}
	// A required NodeWright with an invalid selector may be meant for any node.
	want := nodemeta.Desired{KeepTaint: slices.ContainsFunc(s.nodeWrights, func(w *compiledNodeWright) bool { return w.badSelector && w.object.Spec.RuntimeRequired })}
	want.Evaluated, want.Now = true, time.Now()
	for name, entry := range c.states.nodes[node.Name] {
		if entry.observed.Drained && !node.Spec.Unschedulable {
			return nodemeta.Desired{}
		}
		if entry.compiled == nil && entry.observed.Phase == planner.PhaseComplete {
			want.Gone = append(want.Gone, name)
			continue
		}
		w := nodemeta.NodeWright{
			Name: name, Acknowledged: entry.acknowledged, Cordoned: entry.observed.Cordoned, Complete: entry.observed.State == planner.Complete,
			Status: entry.observed.WithWait(entry.wait).Status, Packages: entry.observed.Packages,
		}
		if entry.compiled != nil {
			spec := &entry.compiled.object.Spec
			w.RuntimeRequired, w.CordonAfter, w.AutoTaint = spec.RuntimeRequired, spec.RuntimeRequiredCordonAfter, spec.AutoTaintNewNodes
			w.Deleting, w.Paused, w.Disabled = entry.compiled.deleting, entry.compiled.paused, entry.compiled.disabled
			if entry.observed.State == planner.Idle && !entry.evaluated { // only a pass knows why the node waits
				want.Evaluated = false
			}
		}
		want.NodeWrights = append(want.NodeWrights, w)
	}
	return want
}

// OnNodeWritten notifies the Controller that the result of DesiredMetadata has been written to a node.
func (c *Controller) OnNodeWritten(node *corev1.Node) { c.Enqueue(node.Name) }

// isCleanedUp reports whether the node has no metadata left from a NodeWright that is gone.
func (r *nodeReconciler) isCleanedUp(name string) bool {
	return nodemeta.Decide(r.node, nodemeta.Desired{Gone: []string{name}}, r.o.NodeMeta).Empty()
}

// withholding reports whether nodemeta.WithheldAnnotation still has to be written to the node.
func (c *Controller) withholding(node *corev1.Node) bool {
	if !c.o.NodeMeta.Tainted(node) {
		return false
	}
	want := c.DesiredMetadata(node)
	_, changes := nodemeta.Decide(node, want, c.o.NodeMeta).Annotations[nodemeta.WithheldAnnotation]
	return changes || len(want.NodeWrights) == 0
}
