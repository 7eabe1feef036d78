package executor

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// nodeReconciler holds the state of one reconcile of one node.
type nodeReconciler struct {
	o *Options
	// executor has the state that outlasts the reconcile.
	executor *Executor
	snapshot *view.Snapshot
	node     *corev1.Node
	work     *fettlev1alpha1.HostWork
	// host is nil if the node has no Host.
	host  *fettlev1alpha1.Host
	now   time.Time
	edits []planEdit
	// unreported is the result of rebootUnreported.
	unreported bool
	// self is the node as the guards see it.
	self planner.Node
	// members has the result of otherMembers.
	members []planner.Node
	// accepted holds the grants that this reconcile has accepted.
	accepted map[ledger.Key]*ledger.Acceptance
	// requeueDelay is when to reconcile again without an event. Zero means never.
	requeueDelay time.Duration
	// needsNodeWrite is true if the desired node metadata has changed. needsPass is true if another node may have
	// become admissible.
	needsNodeWrite, needsPass bool
	// followsPods is true if the node needs the watch of its pods.
	followsPods bool
}

// reconcileNode reconciles all NodeWrights and Maintenances on a node. It returns the requeue delay, or zero to wait for the next event.
func (e *Executor) reconcileNode(ctx context.Context, name string) (time.Duration, error) {
	defer e.limiter.release(name)
	snapshot := e.o.Ledger.Snapshot()
	if snapshot.Rollouts && e.o.Leadership.Foreign() != "" {
		e.o.Triggers.Wake() // the next snapshot has no rollouts
		return foreignPollInterval, nil
	}
	node, err := e.o.Nodes.LatestNode(ctx, name)
	if err != nil {
		return 0, err
	}
	if node == nil {
		e.forgetNode(name)
		t := &nodeReconciler{o: &e.o, executor: e, snapshot: snapshot, now: time.Now()}
		defer t.releaseAccepted()
		_, err := t.reconcileMaintenances(ctx, name)
		return t.requeueDelay, errors.Join(err, e.o.Leases.Release(ctx, name))
	}
	if e.o.Ledger.IsReplaced(node) {
		e.forgetNode(name)
	}
	work, err := e.o.HostWorks.Latest(ctx, name)
	if err != nil {
		return 0, err
	}
	if work != nil && work.Spec.NodeUID != node.UID {
		if removed, err := e.removeStaleWork(ctx, node, work); err != nil || !removed {
			return env.StaleCacheRetry, err
		}
		work = nil
	}
	unreported, err := e.rebootUnreported(ctx, node, work)
	if err != nil {
		return 0, err
	}
	t := &nodeReconciler{o: &e.o, executor: e, snapshot: snapshot, node: node, work: work, unreported: unreported, now: time.Now()}
	t.host = faults.Of(node, e.o.CachedHost(ctx, name)).Host
	t.self = t.guarded(node)
	t.members, err = t.otherMembers(ctx)
	if err != nil {
		return 0, err
	}
	defer t.releaseAccepted()
	t.tendFaultyGPUs(ctx) // before a drain removes the pods
	var errs []error
	for _, nw := range t.relevantNodeWrights() {
		errs = append(errs, t.reconcileNodeWright(ctx, nw))
	}
	errs = append(errs, t.reconcileMaintenanceWork(ctx))
	e.o.Ledger.MarkReconciled(node, t.snapshot.Version)
	returned := e.o.Ledger.RecordDowntime(name, t.downtimeDeadline())
	if returned || t.needsNodeWrite || !nodemeta.Decide(node, e.DesiredMetadata(node), e.o.NodeMeta).Empty() { // the writer may have run before the desired metadata was known
		e.o.Nodes.Enqueue(name)
	}
	if !t.followsPods && !node.Spec.Unschedulable { // work on a cordoned node may need the watch again
		e.pods.Release(name, name)
		e.admissions.remove(name, quarantineWork)
	}
	if t.needsPass {
		e.o.Triggers.Wake()
	}
	errs = append(errs, t.write(ctx), t.syncLease(ctx)) // may set requeueDelay
	return t.requeueDelay, errors.Join(errs...)
}

// removeStaleWork deletes the HostWork of an earlier node with the same name. If the HostWork belongs to the live node,
// the cache is stale and nothing is deleted.
func (e *Executor) removeStaleWork(ctx context.Context, node *corev1.Node, work *fettlev1alpha1.HostWork) (removed bool, err error) {
	live := &corev1.Node{}
	if err := e.o.Live.Get(ctx, client.ObjectKeyFromObject(node), live); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	if live.UID == work.Spec.NodeUID {
		return false, nil
	}
	e.o.Log.Info("deleting HostWork of replaced node", "node", node.Name, "uid", work.Spec.NodeUID)
	return true, e.plans.remove(ctx, work)
}

func (r *nodeReconciler) requeueAfter(after time.Duration) {
	if after > 0 && (r.requeueDelay == 0 || after < r.requeueDelay) {
		r.requeueDelay = after
	}
}

func (r *nodeReconciler) keyOf(nodeWright string) ledger.Key {
	return ledger.Key{Node: r.node.Name, NodeWright: nodeWright}
}

// accept reports whether a grant, which may be nil, is still valid. If it is, passes can no longer revoke it.
func (r *nodeReconciler) accept(key ledger.Key, g *ledger.Grant) bool {
	if g == nil {
		return false
	}
	acceptance, ok := r.o.Ledger.Accept(key, g.ID)
	if !ok {
		return false
	}
	if r.accepted == nil {
		r.accepted = map[ledger.Key]*ledger.Acceptance{}
	}
	r.accepted[key] = acceptance
	return true
}

func (r *nodeReconciler) releaseAccepted() {
	for _, acceptance := range r.accepted {
		if acceptance.ReleaseUnlessSent() {
			r.o.Triggers.Wake()
		}
	}
}

// forget drops the state of work that has left the node.
func (r *nodeReconciler) forget(name string) {
	r.o.Ledger.Remove(r.node.Name, name)
	r.executor.admissions.remove(r.node.Name, name)
}
