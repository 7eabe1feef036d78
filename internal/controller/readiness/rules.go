package readiness

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/paging"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// Rules holds the compiled rules of the cluster. It is safe for concurrent use.
type Rules struct {
	// Live reads directly from the API server, because the cache may lack the previous leader's last writes. If it is
	// nil, only the cache is used. It must be set before the first decision.
	Live client.Reader

	cache        client.Reader
	observations *ObservationCache
	current      atomic.Pointer[compiledRules]
	// yieldReason explains why all rules are frozen. It is nil or empty if they are not.
	yieldReason atomic.Pointer[string]
	reload      chan struct{} // a lock; waiting for a mutex while the cache syncs would stop simulated time
	// liveListAt and liveListErr are the time and the error of the last live list of nodes. Guarded by reload.
	liveListAt  time.Time
	liveListErr error
}

// liveRetryInterval is the minimum interval between live lists of nodes after a failure. Without it, every caller that
// waits for the rules would retry against an overloaded API server.
const liveRetryInterval = time.Second

// compiledRules is an immutable snapshot of all rules.
type compiledRules struct {
	// version numbers the snapshots, starting at 1.
	version int
	set     *taints.Rules
	// yieldReason explains why all rules are frozen. It is empty if they are not.
	yieldReason string
	// requiredTypes holds the condition types that rules require.
	requiredTypes map[string]bool
	// hasDryRun is true if any rule is in dry run.
	hasDryRun bool
	// conflicts caches set.Conflicts().
	conflicts []taints.Conflict
	// byUID holds all existing rules, including those being deleted.
	byUID map[types.UID]compiledRule
	// departed lists the deleted rules of the chart that may be recreated.
	departed []taints.Departed
}

type compiledRule struct {
	generation int64
	// since is the snapshot version in which this rule last changed.
	since     int
	deleting  bool
	suspended bool
	chart     chartState
	// upstreamCleanup is true if the rule is being deleted and has the finalizer of the upstream node readiness
	// controller.
	upstreamCleanup bool
	// dryRun is true for a rule in dry run. enforced is then the set of all rules with this one enforced.
	dryRun   bool
	enforced *taints.Rules
	rule     *taints.Rule
	// compileErr explains why the rule cannot be applied, or is nil.
	compileErr error
}

// NewRules returns Rules that are read from cache. Each new set is passed to observations before any decision uses it.
func NewRules(cache client.Reader, observations *ObservationCache) *Rules {
	return &Rules{cache: cache, observations: observations, reload: make(chan struct{}, 1)}
}

// Current returns the rules from the last Reload, and loads them if there was none. The cache responds only once it has
// synced, so no decision is based on a partial set.
func (r *Rules) Current(ctx context.Context) (*taints.Rules, error) {
	if c := r.current.Load(); c != nil {
		return c.set, nil
	}
	if _, err := r.Reload(ctx); err != nil {
		return nil, err
	}
	return r.current.Load().set, nil
}

// Loaded returns the rules as of the last Reload, or nil before the first.
func (r *Rules) Loaded() *taints.Rules {
	if c := r.current.Load(); c != nil {
		return c.set
	}
	return nil
}

// Yield freezes all rules from the next Reload on, for the given reason. An empty reason unfreezes them.
func (r *Rules) Yield(why string) { r.yieldReason.Store(&why) }

// Reload reads all rules from the cache, compiles those that changed, and reports whether any did.
func (r *Rules) Reload(ctx context.Context) (changed bool, err error) {
	r.reload <- struct{}{}
	defer func() { <-r.reload }()
	if r.liveListErr != nil && time.Since(r.liveListAt) < liveRetryInterval {
		return false, r.liveListErr
	}
	var list readinessv1alpha1.NodeReadinessRuleList
	if err := r.cache.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return false, fmt.Errorf("list rules: %w", err)
	}
	was := r.current.Load()
	if was == nil {
		was, changed = &compiledRules{}, true
	}
	yieldReason := ""
	if why := r.yieldReason.Load(); why != nil {
		yieldReason = *why
	}
	is := &compiledRules{version: was.version + 1, yieldReason: yieldReason, requiredTypes: map[string]bool{}, byUID: make(map[types.UID]compiledRule, len(list.Items))}
	var live, cleanup []*taints.Rule
	for i := range list.Items {
		api := &list.Items[i]
		c, known := was.byUID[api.UID]
		deleting := api.DeletionTimestamp != nil
		needsCleanup := deleting && slices.Contains(api.Finalizers, upstreamFinalizer)
		chart := chartStateOf(api)
		edited := !known || c.generation != api.Generation || c.chart != chart
		deletionChanged := c.deleting != deleting || c.upstreamCleanup != needsCleanup
		if edited || deletionChanged || yieldReason != was.yieldReason {
			c = compiledRule{generation: api.Generation, since: is.version, deleting: deleting, upstreamCleanup: needsCleanup, suspended: api.Spec.Suspend, chart: chart}
			c.rule, c.compileErr = taints.Compile(api)
			c.rule.Frozen = c.rule.Frozen || yieldReason != ""
			c.dryRun = api.Spec.DryRun && !c.suspended && !c.deleting && c.compileErr == nil
			c.rule.Off = c.dryRun && chart.dryRun && yieldReason == ""
			c.rule.Predecessors = was.predecessorsOf(api)
			changed = true
		}
		is.byUID[api.UID] = c
		if !c.deleting || yieldReason != "" { // while yielding, deleted rules keep their taints too
			live = append(live, c.rule)
		}
		if c.upstreamCleanup {
			cleanup = append(cleanup, c.rule)
		}
		for _, required := range api.Spec.Conditions {
			is.requiredTypes[required.Type] = true
		}
	}
	if changed = changed || len(is.byUID) != len(was.byUID) || yieldReason != was.yieldReason; !changed {
		return false, nil
	}
	r.observations.require(list.Items)
	is.departed = was.departedFrom(live, time.Now())
	is.set = taints.NewRules(live...).WithDeleting(cleanup).WithDeparted(is.departed)
	is.conflicts = is.set.Conflicts()
	for uid, c := range is.byUID {
		c.enforced = nil
		if c.dryRun {
			c.enforced = is.set.Enforcing(uid)
			is.hasDryRun = true
		}
		is.byUID[uid] = c
	}
	nodes, err := r.nodesToCount(ctx, is.set, was.version == 0)
	if err != nil {
		return false, err
	}
	r.observations.Rebuild(is.set, nodes)
	r.current.Store(is)
	return true, nil
}

// nodesToCount returns the nodes to count for the limits. On the first load they are listed live if any rule has a
// limit. Otherwise a new leader could miss its predecessor's last writes and exceed the limit.
func (r *Rules) nodesToCount(ctx context.Context, set *taints.Rules, first bool) ([]*corev1.Node, error) {
	limited := slices.ContainsFunc(set.All(), (*taints.Rule).HasLimit)
	nodes, err := listNodes(ctx, r.cache)
	if err != nil || r.Live == nil || !first || !limited {
		return nodes, err
	}
	nodes, err = listLive(ctx, r.Live, nodes)
	r.liveListAt, r.liveListErr = time.Now(), err
	return nodes, err
}

// listLive returns all nodes with their latest metadata, which has the labels and annotations needed for counting. The rest is
// from the cached nodes, which must be sorted by name.
func listLive(ctx context.Context, live client.Reader, cached []*corev1.Node) ([]*corev1.Node, error) {
	var nodes []*corev1.Node
	kind := &metav1.PartialObjectMetadataList{}
	kind.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	err := paging.Each(ctx, live, kind, func(page *metav1.PartialObjectMetadataList) {
		for i := range page.Items {
			nodes = append(nodes, withMetadata(cached, page.Items[i].ObjectMeta))
		}
	})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	return nodes, nil
}

// withMetadata returns the node that has this metadata. It is the cached one if that is current, because labels take much memory.
func withMetadata(cached []*corev1.Node, meta metav1.ObjectMeta) *corev1.Node {
	meta.ManagedFields = nil
	at, found := slices.BinarySearchFunc(cached, meta.Name, func(n *corev1.Node, name string) int { return cmp.Compare(n.Name, name) })
	switch {
	case !found:
		return &corev1.Node{ObjectMeta: meta}
	case cached[at].ResourceVersion == meta.ResourceVersion:
		return cached[at]
	}
	return &corev1.Node{ObjectMeta: meta, Spec: cached[at].Spec, Status: cached[at].Status}
}

// Trim is a cache transform that removes the field sets from an object's managedFields and keeps their timestamps.
func Trim(obj any) (any, error) {
	if object, ok := obj.(client.Object); ok {
		writers := object.GetManagedFields()
		for i := range writers {
			writers[i].FieldsV1 = nil
		}
	}
	return obj, nil
}

// listNodes returns all nodes, sorted by name.
func listNodes(ctx context.Context, from client.Reader) ([]*corev1.Node, error) {
	var list corev1.NodeList
	if err := from.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	nodes := make([]*corev1.Node, 0, len(list.Items))
	for i := range list.Items {
		nodes = append(nodes, &list.Items[i])
	}
	slices.SortFunc(nodes, func(a, b *corev1.Node) int { return cmp.Compare(a.Name, b.Name) })
	return nodes, nil
}

// compiledFor returns the current snapshot, and reports whether set belongs to it.
func (r *Rules) compiledFor(set *taints.Rules) (*compiledRules, bool) {
	c := r.current.Load()
	return c, c != nil && c.set == set
}
