package reporter

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
)

// fillNodeState sets the Node fields of f. It returns how long they stay valid, or 0 for no limit.
func (r *Reporter) fillNodeState(f *State, now time.Time) (wait time.Duration) {
	if f.Lease == Impaired {
		f.AgentCurrent = r.agentCurrent(f.NodeFresh)
		return 0
	}
	if f.Lease == Held {
		r.agentWritten = nil
	}
	if r.nodeKnown && r.report.ClockStep != r.clockStep {
		r.clockStep = r.report.ClockStep
		r.redated = r.redated.after(r.clockStep, r.node.Conditions)
	}
	w := r.desired(now)
	types := w.types(r.node.Conditions)
	met, wait := w.satisfiedBy(r.node.Conditions, r.messageTimes, now)
	f.NodeCurrent = met && slices.Equal(r.applied, types)
	_, copied := w.conditions(r.node.Conditions, now)
	f.NeedsFreshRead = copied || slices.ContainsFunc(r.applied, func(name string) bool { return !slices.Contains(types, name) })
	f.Leftovers = !r.removalForbidden && f.NodeFresh && len(Leftovers(r.node, types)) > 0
	return wait
}

func (r *Reporter) readNode(ctx context.Context) error {
	node, err := r.api.Node(ctx, r.o.Node)
	if err != nil {
		return err
	}
	if r.node.UID != "" && r.node.UID != node.UID {
		r.o.Log.Info("node was recreated", "uid", node.UID)
		r.messageTimes, r.agentWritten = nil, nil
		r.rejections, r.scannedAt, r.scannedTypes = nil, time.Time{}, nil
		r.publishRejections()
		r.recordOutcome(outcomeNoNode, nil, time.Now())
		r.o.OnNodeSuspect()
	}
	r.node, r.nodeKnown, r.nodeFresh = node, true, true
	r.applied = append([]string{}, node.Owned...)
	return nil
}

// removeLeftovers must run before the apply that releases ownership of the conditions. After a crash in between, they
// can then still be identified as the agent's.
func (r *Reporter) removeLeftovers(ctx context.Context, now time.Time) error {
	names := Leftovers(r.node, r.desired(now).types(r.node.Conditions))
	patch, err := RemovePatch(r.node, names)
	if err != nil {
		return err
	}
	err = r.api.PatchNodeStatus(ctx, r.o.Node, patch)
	r.nodeFresh, r.nodeKnown = false, false
	switch {
	case err == nil:
		r.conflicts = 0
		r.o.Log.Info("removed obsolete node conditions", "conditions", names)
		return nil
	case apierrors.IsForbidden(err):
		r.removalForbidden = true
		r.o.Log.Warn("cannot remove obsolete node conditions", "conditions", names, "error", err)
		return nil
	default:
		return r.retryIfOutdated(err)
	}
}

func (r *Reporter) applyNode(ctx context.Context, now time.Time) error {
	conditions, copied := r.desired(now).conditions(r.node.Conditions, now)
	return r.apply(ctx, conditions, copied, now)
}

// apply writes conditions as the agent's complete set. If some were copied from the Node, the write requires that the
// Node is unchanged.
func (r *Reporter) apply(ctx context.Context, conditions []kubeclient.NodeCondition, copied bool, now time.Time) error {
	at := ""
	if copied {
		at = r.node.ResourceVersion
	}
	body, err := nodeStatusAt(r.o.Node, r.node.UID, at, conditions)
	if err != nil {
		return err
	}
	if err := r.api.ApplyNodeStatus(ctx, r.o.Node, body, kubeclient.ApplyOptions{}); err != nil {
		// The Node's state is unknown: the write may have succeeded, or the Node may have been replaced.
		r.nodeKnown, r.nodeFresh = false, false
		if copied && apierrors.IsConflict(err) {
			return r.retryIfOutdated(err)
		}
		if kubeclient.IsGoneOrReplaced(err) {
			r.o.OnNodeSuspect()
		}
		r.requestScan(err, now)
		return err
	}
	r.recordOutcome(outcomeAccepted, nil, now)
	r.messageTimes = r.messageTimes.afterWrite(r.node.Conditions, conditions, now)
	r.node.Conditions, r.nodeFresh, r.conflicts = conditions, false, 0
	r.applied = []string{}
	for _, c := range conditions {
		r.applied = append(r.applied, c.Type)
	}
	slices.Sort(r.applied)
	r.store.setApplied(now)
	r.o.Log.Debug("applied node conditions", "conditions", len(conditions))
	return nil
}

// retryIfOutdated suppresses a limited number of consecutive conflict errors, so that the Node is read again without a
// backoff.
func (r *Reporter) retryIfOutdated(err error) error {
	if !kubeclient.IsOutdated(err) {
		return err
	}
	if r.conflicts++; r.conflicts < maxConflictAttempts {
		return nil
	}
	r.conflicts = 0
	return err
}

// unhealthyAgentCondition returns the AgentReady condition and whether it is not True. Only then is it published while
// the Lease cannot be renewed.
func unhealthyAgentCondition(report health.Report) (health.Condition, bool) {
	for _, c := range report.Conditions {
		if c.Type == fettlev1alpha1.ConditionAgentReady {
			return c, c.Status != health.StatusTrue
		}
	}
	return health.Condition{}, false
}

// agentCurrent reports whether AgentReady needs no write: it is True, was already written, or is already on the Node.
// It is not rewritten if it changes on the Node later, because the controller may have correctly marked the agent as
// silent.
func (r *Reporter) agentCurrent(fresh bool) bool {
	w, bad := unhealthyAgentCondition(r.report)
	if !bad || r.agentWritten != nil && r.agentWritten.Status == w.Status && r.agentWritten.Reason == w.Reason {
		return true
	}
	if !fresh {
		return false
	}
	c, ok := find(r.node.Conditions, w.Type)
	if ok && c.Status == string(w.Status) && c.Reason == w.Reason {
		r.agentWritten = &w
	}
	return r.agentWritten != nil && r.agentWritten.Status == w.Status && r.agentWritten.Reason == w.Reason
}

// applyAgent writes the AgentReady condition and keeps the agent's other conditions unchanged.
func (r *Reporter) applyAgent(ctx context.Context, now time.Time) error {
	w, _ := unhealthyAgentCondition(r.report)
	conditions := NodeConditions(r.node.Conditions, []health.Condition{w}, now)
	for _, name := range AgentConditionTypes(r.node) {
		if c, ok := find(r.node.Conditions, name); ok && name != w.Type {
			conditions = append(conditions, c)
		}
	}
	if err := r.apply(ctx, conditions, true, now); err != nil || !r.nodeKnown {
		return err
	}
	r.agentWritten = &w
	return nil
}
