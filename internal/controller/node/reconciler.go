package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/internal/controller/liveness/publish"
	"github.com/fettle-dev/fettle/internal/controller/metrics"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/internal/controller/silencewatch"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// Reconciler reconciles one node at a time against the rules, the NodeWrights and the state of its agent. Set all
// exported fields before the manager starts it.
type Reconciler struct {
	Cache        cache.Cache
	Client       client.Client
	Live         client.Reader
	Writer       *nodewriter.Writer
	Rules        *readiness.Rules
	Observations *readiness.ObservationCache
	Tracker      *readiness.Tracker
	Status       *readiness.StatusWriter
	Events       *events.Queue
	Agents       *monitor.Monitor
	Marker       *publish.Marker
	Outages      *Outages
	Metrics      *metrics.Metrics
	Log          logr.Logger
	// SilencedFaults provides the Silences.
	SilencedFaults *silencewatch.Watch
	// Work provides the node metadata that NodeWrights require.
	Work NodeWrightMetadata

	arrivals    arrivalTimes
	extraNodes  extraNodes
	hostCreator hosts.Creator
	queue       atomic.Pointer[workqueue.TypedRateLimitingInterface[reconcile.Request]]
	// followsRules is true once the rules have been loaded while their watch runs.
	followsRules atomic.Bool
}

// Reconcile updates the conditions, taints, metadata and Host of one node.
func (n *Reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	since := n.arrivals.take(request.Name)
	node, host, err := n.read(ctx, request.Name)
	if err != nil {
		return reconcile.Result{}, err
	}
	if node == nil {
		n.forget(request.Name)
		return reconcile.Result{}, nil
	}
	marked, update, markErr := n.Marker.MarkNode(ctx, node, host)
	wroteStatus := marked.ResourceVersion != node.ResourceVersion
	node, work, due, writeErr := n.write(ctx, marked, host, since)
	var workErr error
	if !wroteStatus && writeErr == nil { // one status write per reconcile; that write triggers the next reconcile
		workErr = n.setWorkConditions(ctx, node, work)
	}
	hostDue, hostErr := n.reconcileHost(ctx, node, host, update)
	if isConflict(markErr) || isConflict(workErr) || isConflict(hostErr) {
		return reconcile.Result{RequeueAfter: conflictRequeueDelay}, writeErr
	}
	return reconcile.Result{RequeueAfter: earliestRequeue(update.RequeueAfter, earliestRequeue(due, hostDue))}, errors.Join(markErr, writeErr, workErr, hostErr)
}

// earliestRequeue returns the shorter of two requeue delays. A delay of 0 means no requeue.
func earliestRequeue(a, b time.Duration) time.Duration {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// conflictRequeueDelay gives the cache time to receive the conflicting write.
const conflictRequeueDelay = 200 * time.Millisecond

// isConflict reports whether another client, such as an agent that has recovered, wrote first. The node is then
// requeued.
func isConflict(err error) bool { return apierrors.IsConflict(err) }

// read returns the latest known version of a node, and its Host if there is one. The node is nil if it was deleted.
func (n *Reconciler) read(ctx context.Context, name string) (*corev1.Node, *fettlev1alpha1.Host, error) {
	key := client.ObjectKey{Name: name}
	node := &corev1.Node{}
	if err := n.Cache.Get(ctx, key, node); err != nil {
		return nil, nil, client.IgnoreNotFound(err)
	}
	host := &fettlev1alpha1.Host{}
	switch err := n.Cache.Get(ctx, key, host); {
	case apierrors.IsNotFound(err):
		host = nil
	case err != nil:
		return nil, nil, err
	}
	return n.Writer.Latest(node), host, nil
}

func (n *Reconciler) forget(name string) {
	n.Writer.Forget(name)
	n.Marker.Forget(name)
	n.Outages.forget(name, time.Now())
	n.hostCreator.Forget(name)
	if n.Tracker.Forget(name) {
		n.Status.Wake()
	}
	n.enqueueAll(n.Observations.Forget(name))
}

// agentState returns what rules need to know about the node's agent.
func (n *Reconciler) agentState(node *corev1.Node, host *fettlev1alpha1.Host) taints.Agent {
	var agent taints.Agent
	if !hoststatus.BelongsTo(host, node) {
		return agent
	}
	if verdict := n.Agents.Verdict(node.Name, host.UID); verdict.State.TimedOut() && n.Agents.Fleet().Verdict.AllowsMarking() {
		agent.SilentSince = verdict.Since
	}
	agent.BootID = hoststatus.BootID(host)
	agent.Overdue = hoststatus.IsOverdue(host)
	for _, name := range host.Status.ConditionTypes {
		if !strings.HasPrefix(name, fettlev1alpha1.ConditionPrefix) {
			agent.Types = append(agent.Types, name)
		}
	}
	return agent
}

// write applies the changes that rules and NodeWrights require to the node. since is the arrival time of the triggering
// event, or zero. work is the decision for NodeWrights. again is the requeue delay, or 0 for none.
func (n *Reconciler) write(ctx context.Context, node *corev1.Node, host *fettlev1alpha1.Host, since time.Time) (_ *corev1.Node, work nodemeta.Decision, again time.Duration, _ error) {
	agent := n.agentState(node, host)
	rules, err := n.currentRules(ctx)
	if err != nil {
		return node, work, 0, err
	}
	if node, err = n.confirmStale(ctx, node, rules); err != nil {
		return node, work, 0, err
	}
	rackKey, err := n.rackKey(ctx)
	if err != nil {
		return node, work, 0, err
	}
	var decision taints.Decision
	var isNew bool
	written, err := n.Writer.Write(ctx, node, func(node *corev1.Node) nodewriter.Change {
		observed := n.Observations.Observe(node, rules, agent, time.Now())
		decision = taints.Decide(node, rules, observed)
		isNew = observed.New
		want := n.desiredWork(ctx, node)
		work = n.Work.decide(node, want, decision)
		change := n.addStartupFailure(mergeChanges(decision, work), node, host, rules, want)
		change = addRack(change, node, rackKey)
		return n.Outages.addToChange(change, node, outageInput{host: host, rules: rules, work: want.NodeWrights, settings: n.Work.Settings, isNew: isNew, now: observed.Now})
	})
	if written.UID != "" { // a failed read returns only the name
		again = n.Outages.observe(written, outageInput{host: host, rules: rules, isNew: isNew, now: time.Now()})
	}
	n.enqueueAll(n.Observations.RecordDecision(written, rules, decision, time.Now()))
	if ctx.Err() == nil {
		n.recordResult(readiness.NodeResult{Before: node, Node: written, Rules: rules, Decision: decision, Err: err, At: time.Now()})
	}
	if err != nil {
		if ctx.Err() == nil {
			n.countFailure(err, affectedRules(node, decision, rules), rules)
		}
		n.arrivals.restore(node.Name, since)
		return written, work, 0, err
	}
	n.countWrite(ctx, node, decision, rules, since)
	n.reportWork(node, written, work)
	if nodemeta.IsUninitialized(written) {
		again = earliestRequeue(again, startupInterval)
	}
	if !decision.Due.IsZero() {
		again = earliestRequeue(again, max(time.Until(decision.Due), time.Millisecond))
	}
	return written, work, again, nil
}

// confirmStale reads the node from the API server if its conditions appear stale, because the cause may be a stalled
// watch.
func (n *Reconciler) confirmStale(ctx context.Context, node *corev1.Node, rules *taints.Rules) (*corev1.Node, error) {
	if !n.Observations.NeedsLiveRead(node, rules, time.Now()) {
		return node, nil
	}
	live, err := n.Writer.ReadLive(ctx, node.Name)
	switch {
	case apierrors.IsNotFound(err): // the watch will deliver the deletion
		return node, nil
	case err != nil:
		return node, fmt.Errorf("confirm stale conditions of node %s: %w", node.Name, err)
	}
	n.Observations.Confirm(live, rules, time.Now())
	return live, nil
}

// recordResult records the decision for a node and its outcome, emits the resulting events and schedules a status
// update.
func (n *Reconciler) recordResult(result readiness.NodeResult) {
	pending, changed := n.Tracker.Record(result)
	for _, e := range pending {
		n.Log.V(1).Info(e.Note, "node", result.Node.Name)
		n.Events.Add(e)
	}
	if changed {
		n.Status.Wake()
	}
}

// affectedRules returns the rules that caused a decision to be written.
func affectedRules(node *corev1.Node, decision taints.Decision, rules *taints.Rules) []types.UID {
	var uids []types.UID
	for _, change := range decision.Changes {
		uids = append(uids, change.Rules...)
	}
	if len(uids) > 0 {
		return uids
	}
	for _, rule := range rules.Selecting(node) {
		uids = append(uids, rule.UID)
	}
	return uids
}

// reconcileHost creates the Host, or publishes the agent's state, a change of labels and the silences on it. The Node has
// already been updated. again is the requeue delay, or 0 for none.
func (n *Reconciler) reconcileHost(ctx context.Context, node *corev1.Node, host *fettlev1alpha1.Host, s publish.HostUpdate) (again time.Duration, err error) {
	if node.DeletionTimestamp != nil {
		return 0, nil
	}
	now := time.Now()
	silenced, known := n.SilencedFaults.For(node, now)
	again, err = n.hostCreator.Ensure(ctx, n.Client, node, host, now, silenced...)
	if !hoststatus.BelongsTo(host, node) {
		return again, err
	}
	if s.Pending() {
		err = n.Marker.MarkHost(ctx, host, s)
	}
	if err == nil {
		err = hosts.SignalLabels(ctx, n.Client, host, node)
	}
	if err != nil || !known {
		return 0, err
	}
	if len(silenced) > 0 {
		again = silenced[0].Expires.Sub(now)
	}
	return again, hosts.SetSilences(ctx, n.Client, host, silenced)
}
