package node

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// startupInterval is the time between two decisions on a node that Karpenter waits for. They depend on the time, on the node's
// checks and on the other nodes of its NodePool.
const startupInterval = 15 * time.Second

// desiredWork returns what work requires on a node.
func (n *Reconciler) desiredWork(ctx context.Context, node *corev1.Node) (want nodemeta.Desired) {
	if n.Work.Desired != nil {
		want = n.Work.Desired(node)
	}
	want.MayLaunch = func() bool {
		free, err := n.extraNodes.reserve(ctx, node, n.Cache, n.Live)
		if err != nil && ctx.Err() == nil {
			n.Log.Error(err, "cannot count the failed new nodes, retrying", "node", node.Name)
		}
		return free
	}
	return want
}

// addStartupFailure adds the record and the taint of a failed new node to a change, or removes them.
func (n *Reconciler) addStartupFailure(change nodewriter.Change, node *corev1.Node, host *fettlev1alpha1.Host, rules *taints.Rules, want nodemeta.Desired) nodewriter.Change {
	stored := node.Annotations[newnodes.FailureAnnotation]
	if !nodemeta.IsUninitialized(node) && stored == "" && !newnodes.IsTainted(node) {
		return change
	}
	next := change.Preview(node)
	in := newnodes.Startup{Node: next, Host: host, Rules: rules, Work: want, Settings: n.Work.Settings, Unobserved: n.Agents.Unobserved()}
	failure, tainted := in.Decide(time.Now())
	switch failed := failure != (newnodes.Failure{}); {
	case failed && record.Encode(failure) != stored:
		change = change.WithAnnotation(newnodes.FailureAnnotation, new(record.Encode(failure)))
	case !failed && stored != "":
		change = change.WithAnnotation(newnodes.FailureAnnotation, nil)
	}
	if tainted == newnodes.IsTainted(next) {
		return change
	}
	change.TaintsChanged = true
	change.Taints = slices.DeleteFunc(slices.Clone(next.Spec.Taints), nodemeta.IsFailedTaint)
	if tainted {
		change.Taints = append(change.Taints, corev1.Taint{Key: nodemeta.FailedTaintKey, Effect: corev1.TaintEffectNoSchedule})
	}
	return change
}

// startupNotes returns the event of a write that has tainted a failed new node.
func startupNotes(was, written *corev1.Node) []nodemeta.Note {
	if newnodes.IsTainted(was) || !newnodes.IsTainted(written) {
		return nil
	}
	note := nodemeta.NoteStartupFailed
	note.Message += newnodes.ReadFailure(written).String()
	return []nodemeta.Note{note}
}
