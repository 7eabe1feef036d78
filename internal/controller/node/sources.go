package node

import (
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/controller/pace"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// The backoff for a node that could not be written stays within these limits.
const minRetryBackoff, maxRetryBackoff = 20 * time.Millisecond, 30 * time.Second

type (
	requestQueue = workqueue.TypedRateLimitingInterface[reconcile.Request]
	ruleFuncs    = handler.TypedFuncs[*readinessv1alpha1.NodeReadinessRule, reconcile.Request]
	ruleEvent    = readinessv1alpha1.NodeReadinessRule
)

// SetupWithManager adds the reconciler and its event sources to the manager. skipper may be nil.
func (n *Reconciler) SetupWithManager(mgr manager.Manager, concurrency int, skipper pace.Skipper) error {
	options := controller.Options{
		Reconciler:              reconcile.Func(n.reconcileAfterTakeover),
		MaxConcurrentReconciles: concurrency,
		RateLimiter:             workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](minRetryBackoff, maxRetryBackoff),
		NewQueue: func(name string, limiter workqueue.TypedRateLimiter[reconcile.Request]) requestQueue {
			return newNodeQueue(pace.QueueName(skipper, name), limiter, &n.arrivals)
		},
	}
	options.DefaultFromConfig(mgr.GetControllerOptions())
	c, err := controller.NewUnmanaged("nodes", options) // the manager is running, and would start it before it has all sources
	if err != nil {
		return err
	}
	for _, s := range []source.Source{
		source.Func(func(_ context.Context, queue requestQueue) error { n.queue.Store(&queue); return nil }),
		source.Kind(n.Cache, &corev1.Node{}, &nodeEventHandler{joined: n.Observations.Join},
			predicate.TypedFuncs[*corev1.Node]{UpdateFunc: func(e event.TypedUpdateEvent[*corev1.Node]) bool {
				revived := n.observeHeartbeats(e.ObjectNew)
				return revived || nodeChanged(e.ObjectOld, e.ObjectNew)
			}}),
		source.Kind(n.Cache, &fettlev1alpha1.Host{}, &handler.TypedEnqueueRequestForObject[*fettlev1alpha1.Host]{},
			predicate.TypedFuncs[*fettlev1alpha1.Host]{UpdateFunc: func(e event.TypedUpdateEvent[*fettlev1alpha1.Host]) bool {
				return hostChanged(e.ObjectOld, e.ObjectNew) || faultsChanged(e.ObjectOld, e.ObjectNew)
			}}),
		source.Kind(n.Cache, &readinessv1alpha1.NodeReadinessRule{}, ruleFuncs{
			CreateFunc: func(ctx context.Context, _ event.TypedCreateEvent[*ruleEvent], q requestQueue) {
				n.rulesChanged(ctx, q)
			},
			UpdateFunc: func(ctx context.Context, _ event.TypedUpdateEvent[*ruleEvent], q requestQueue) {
				n.rulesChanged(ctx, q)
			},
			DeleteFunc: func(ctx context.Context, _ event.TypedDeleteEvent[*ruleEvent], q requestQueue) {
				n.rulesChanged(ctx, q)
			},
		}),
		n.rackKeySource(),
	} {
		if err := c.Watch(s); err != nil {
			return err
		}
	}
	return mgr.Add(c)
}

// reconcileAfterTakeover delays reconciles until the monitor knows when the last observation gap ended. Otherwise
// conditions that aged during the gap would be found stale, and would stay stale.
func (n *Reconciler) reconcileAfterTakeover(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	select {
	case <-n.Agents.TookOver():
		return n.Reconcile(ctx, request)
	case <-ctx.Done():
		return reconcile.Result{}, nil
	}
}

// nodeEventHandler enqueues a node on every event, and gives newly created nodes the highest priority.
type nodeEventHandler struct {
	handler.TypedEnqueueRequestForObject[*corev1.Node]
	joined func(*corev1.Node)
}

// Create implements handler.TypedEventHandler.
func (h *nodeEventHandler) Create(ctx context.Context, e event.TypedCreateEvent[*corev1.Node], queue requestQueue) {
	if ordered, is := queue.(priorityqueue.PriorityQueue[reconcile.Request]); is && !e.IsInInitialList {
		h.joined(e.Object)
		ordered.AddWithOpts(priorityqueue.AddOpts{Priority: new(newNodePriority)}, reconcile.Request{Name: e.Object.Name})
		return
	}
	h.TypedEnqueueRequestForObject.Create(ctx, e, queue)
}

// Enqueue schedules a reconcile of a node. It does nothing before the queue exists, because every node is reconciled at
// startup.
func (n *Reconciler) Enqueue(node string) {
	if queue := n.queue.Load(); queue != nil {
		(*queue).Add(reconcile.Request{Name: node})
	}
}

func (n *Reconciler) enqueueAll(nodes []string) {
	for _, node := range nodes {
		n.Enqueue(node)
	}
}

// rulesChanged reloads the rules from the cache, and enqueues all nodes if the change can affect any. Only the nodes
// record which of them a rule selected before.
func (n *Reconciler) rulesChanged(ctx context.Context, queue requestQueue) {
	n.Status.Wake()
	changed, err := n.Rules.Reload(ctx)
	if err != nil || !changed { // Reload fails only before the first load, when every node is retried anyway, or during shutdown
		return
	}
	n.enqueueEveryNode(ctx, queue)
}

// currentRules returns the rules for a reconcile. The status writer can load them before their watch has started, and a rule that is
// deleted in between causes no event.
func (n *Reconciler) currentRules(ctx context.Context) (*taints.Rules, error) {
	if queue := n.queue.Load(); queue != nil && !n.followsRules.Load() {
		n.rulesChanged(ctx, *queue)
		n.followsRules.Store(true)
	}
	return n.Rules.Current(ctx)
}

func (n *Reconciler) enqueueEveryNode(ctx context.Context, queue requestQueue) {
	var list corev1.NodeList
	if err := n.Cache.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return
	}
	for i := range list.Items {
		queue.Add(reconcile.Request{Name: list.Items[i].Name})
	}
}

// observeHeartbeats records the heartbeats of the node's conditions. It reports whether a stale condition became
// current.
func (n *Reconciler) observeHeartbeats(node *corev1.Node) (revived bool) {
	rules := n.Rules.Loaded()
	return rules != nil && n.Observations.ObserveHeartbeats(node, rules, time.Now())
}

// nodeChanged reports whether an update could change a decision. Heartbeats alone cannot.
func nodeChanged(before, after *corev1.Node) bool {
	return before.UID != after.UID ||
		before.Spec.Unschedulable != after.Spec.Unschedulable ||
		before.DeletionTimestamp.IsZero() != after.DeletionTimestamp.IsZero() ||
		before.Status.NodeInfo.BootID != after.Status.NodeInfo.BootID ||
		!equality.Semantic.DeepEqual(before.Status.Allocatable, after.Status.Allocatable) ||
		!slices.EqualFunc(before.Status.Conditions, after.Status.Conditions, func(a, b corev1.NodeCondition) bool {
			return a.Type == b.Type && a.Status == b.Status && a.Reason == b.Reason
		}) ||
		!equality.Semantic.DeepEqual(before.Spec.Taints, after.Spec.Taints) ||
		!maps.Equal(before.Labels, after.Labels) ||
		!maps.Equal(before.Annotations, after.Annotations)
}

// hostChanged reports whether an update of a Host requires a reconcile of its node. Check results are ignored.
func hostChanged(before, after *fettlev1alpha1.Host) bool {
	return before.UID != after.UID ||
		before.Spec.NodeUID != after.Spec.NodeUID ||
		!hosts.HasSilences(after, before.Spec.Silences) ||
		hosts.GPUs(before) != hosts.GPUs(after) ||
		hoststatus.IsUnknown(before) != hoststatus.IsUnknown(after) ||
		hoststatus.IsOverdue(before) != hoststatus.IsOverdue(after) ||
		hoststatus.BootID(before) != hoststatus.BootID(after) ||
		!slices.Equal(before.Status.OverlayLabels, after.Status.OverlayLabels) ||
		!slices.Equal(before.Status.ConditionTypes, after.Status.ConditionTypes)
}

// faultsChanged reports whether an update of a Host changes what limitPerFault counts.
func faultsChanged(before, after *fettlev1alpha1.Host) bool {
	return hoststatus.HasGPUs(before) != hoststatus.HasGPUs(after) ||
		!slices.EqualFunc(view.ChecksForRules(before), view.ChecksForRules(after), func(a, b fettlev1alpha1.HostCheck) bool {
			return a.Check == b.Check && a.Reason == b.Reason && a.Status == b.Status && a.Class == b.Class && a.Since.Equal(&b.Since)
		})
}

// YieldRules freezes all rules for the given reason. An empty reason resumes them.
func (n *Reconciler) YieldRules(ctx context.Context, why string) {
	n.Rules.Yield(why)
	if queue := n.queue.Load(); queue != nil {
		n.rulesChanged(ctx, *queue)
	}
}

// EnqueueSelected enqueues the nodes that any of the rules selects. Rules that are not loaded yet are skipped, because
// loading them enqueues every node.
func (n *Reconciler) EnqueueSelected(ctx context.Context, uids []types.UID) {
	known := n.Rules.Loaded()
	if known == nil {
		return
	}
	selects := func(node *corev1.Node) bool {
		return slices.ContainsFunc(uids, func(uid types.UID) bool {
			rule := known.Get(uid)
			return rule != nil && rule.Selects(node)
		})
	}
	var list corev1.NodeList
	if err := n.Cache.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil { // the cache is shutting down
		return
	}
	for i := range list.Items {
		if selects(&list.Items[i]) {
			n.Enqueue(list.Items[i].Name)
		}
	}
}
