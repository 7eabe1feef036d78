package readiness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

const (
	// passInterval is the minimum interval between two passes over the rules.
	passInterval = time.Second
	// throttleFactor limits the share of time spent on status. After each rule, the writer sleeps this many times as
	// long as the rule took, up to passInterval. Back-to-back status writes for many rules would delay node writes at
	// the API server.
	throttleFactor = 10
	// intervalPerNode, multiplied by a rule's node count, is the minimum interval between status writes caused by node
	// changes: 15s for 5,000 nodes. A large cluster changes constantly, and one status write costs the API server as
	// much as many taint writes.
	intervalPerNode = 3 * time.Millisecond
	// maxBusyDelay is the maximum extra delay of a status write while taints are being written.
	maxBusyDelay = 15 * time.Second
	// retryInterval is the delay before a failed status write is retried.
	retryInterval = 5 * time.Second
)

// upstreamFinalizer is set on rules by the upstream node readiness controller, which Fettle replaces. Nothing else
// would remove it. Fettle needs no finalizer, because taint ownership is recorded on the nodes.
const upstreamFinalizer = "readiness.node.x-k8s.io/cleanup-taints"

// StatusWriter writes the status of all rules and emits their events.
type StatusWriter struct {
	// Checks are run on each rule in addition to the built-in checks. They must be set before Start.
	Checks []Check
	// Busy reports whether more urgent writes are in progress. It may be nil, and must be set before Start.
	Busy func() bool

	cache   client.Reader
	client  client.Client
	tracker *Tracker
	events  *events.Queue
	log     logr.Logger

	wake chan struct{}
	// syncAll is true if the next pass must recompute every rule.
	syncAll atomic.Bool
	// written holds the result of each rule's last write until the cache has caught up.
	written writecache.Cache[*readinessv1alpha1.NodeReadinessRule]
	// eventBaseline holds each rule as it was before a failed write. The write may have succeeded with only the
	// response lost, and its events have not been emitted.
	eventBaseline map[types.UID]*readinessv1alpha1.NodeReadinessRule
	// notBefore is the earliest time at which node changes may cause another status write for each rule.
	notBefore map[types.UID]time.Time
	// syncedVersion is the version of the rules that the last pass used.
	syncedVersion int
	// nextPass is the time at which the current pass has requested another one. Zero means none.
	nextPass time.Time
}

// NewStatusWriter returns an idle StatusWriter.
func NewStatusWriter(cache client.Reader, c client.Client, tracker *Tracker, queue *events.Queue, log logr.Logger) *StatusWriter {
	return &StatusWriter{cache: cache, client: c, tracker: tracker, events: queue, log: log,
		wake: make(chan struct{}, 1), notBefore: map[types.UID]time.Time{},
		eventBaseline: map[types.UID]*readinessv1alpha1.NodeReadinessRule{}}
}

// Wake schedules a pass after a change to a rule or to a node's state. It never blocks.
func (s *StatusWriter) Wake() {
	select {
	case s.wake <- struct{}{}:
	default: // a pass is already scheduled
	}
}

// WakeAll schedules a pass over every rule, because the result of a Check may have changed. It never blocks.
func (s *StatusWriter) WakeAll() {
	s.syncAll.Store(true)
	s.Wake()
}

// NeedLeaderElection returns true, so that only the leader writes status.
func (s *StatusWriter) NeedLeaderElection() bool { return true }

// Start runs until ctx is canceled. The first change after an idle period is written immediately.
func (s *StatusWriter) Start(ctx context.Context) error {
	s.Wake()
	var timer <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		case <-timer:
		}
		timer, s.nextPass = nil, time.Time{}
		if err := s.syncRules(ctx); err != nil && ctx.Err() == nil {
			s.log.Error(err, "rule status update failed, retrying")
			s.requeueAt(time.Now().Add(retryInterval))
		}
		if !s.nextPass.IsZero() {
			timer = time.After(time.Until(s.nextPass))
		}
		if !backoff.Sleep(ctx, passInterval) {
			return nil
		}
	}
}

// syncRules recomputes the status of the rules that may have changed, writes the differences, and emits pending events.
func (s *StatusWriter) syncRules(ctx context.Context) error {
	if _, err := s.tracker.rules.Current(ctx); err != nil {
		return err
	}
	compiled := s.tracker.rules.current.Load()
	var rules readinessv1alpha1.NodeReadinessRuleList
	if err := s.cache.List(ctx, &rules, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("list rules: %w", err)
	}
	if err := s.checkReconciled(ctx, compiled.version); err != nil {
		return err
	}
	all := s.syncAll.Swap(false) || s.syncedVersion != compiled.version
	var errs []error
	for i := range rules.Items {
		rule := s.written.Latest(&rules.Items[i])
		c, known := compiled.byUID[rule.UID]
		if !known || c.generation != rule.Generation { // just changed; its watch event triggers another pass
			continue
		}
		if c.deleting {
			if compiled.yieldReason == "" { // while yielding, the finalizer belongs to the other controller
				errs = append(errs, s.removeUpstreamFinalizer(ctx, rule, c.rule, time.Now()))
			}
			continue
		}
		if all || rule.Status.ObservedGeneration != rule.Generation || s.due(rule.UID, time.Now()) {
			start := time.Now()
			errs = append(errs, s.syncRule(ctx, rule, compiled, start))
			backoff.Sleep(ctx, min(throttleFactor*time.Since(start), passInterval))
		}
		s.emitSummaries(rule, time.Now())
	}
	s.syncedVersion = compiled.version
	gone := func(uid types.UID) bool {
		_, exists := compiled.byUID[uid]
		return !exists
	}
	s.written.ForgetFunc(func(rule *readinessv1alpha1.NodeReadinessRule) bool { return gone(rule.UID) })
	maps.DeleteFunc(s.eventBaseline, func(uid types.UID, _ *readinessv1alpha1.NodeReadinessRule) bool { return gone(uid) })
	maps.DeleteFunc(s.notBefore, func(uid types.UID, _ time.Time) bool { return gone(uid) })
	s.tracker.prune(func(uid types.UID) bool { return !gone(uid) })
	return errors.Join(errs...)
}

// due reports whether node changes require a status update now. If the update is rate limited, it schedules a later
// pass.
func (s *StatusWriter) due(rule types.UID, now time.Time) bool {
	if !s.tracker.isDirty(rule) {
		return false
	}
	if until := s.notBefore[rule]; now.Before(until) {
		s.requeueAt(until)
		return false
	}
	if s.Busy != nil && s.Busy() && now.Before(s.notBefore[rule].Add(maxBusyDelay)) {
		s.requeueAt(now.Add(passInterval))
		return false
	}
	return true
}

// checkReconciled determines whether every node was reconciled with this version of the rules. Once that is true, no
// check is needed until a rule changes, because new nodes are reconciled with the current rules.
func (s *StatusWriter) checkReconciled(ctx context.Context, version int) error {
	if s.tracker.allReconciledWith(version) || s.tracker.hasLaggingNode() { // the list copies every node
		return nil
	}
	nodes, err := listNodes(ctx, s.cache)
	if err != nil {
		return err
	}
	s.tracker.updateReconciledVersion(nodes, version)
	return nil
}

// syncRule updates the status of one rule.
func (s *StatusWriter) syncRule(ctx context.Context, rule *readinessv1alpha1.NodeReadinessRule, rules *compiledRules, now time.Time) error {
	c := rules.byUID[rule.UID]
	view := s.tracker.view(rule.UID, c.since)
	delete(s.notBefore, rule.UID)
	if !view.complete {
		// Poll, because the remaining nodes may not change the rule's state, or may be deleted before they are
		// reconciled.
		s.tracker.markDirty(rule.UID)
		s.requeueAt(now.Add(passInterval))
		if rule.Status.ObservedGeneration == rule.Generation {
			return nil // do not replace a complete status with a partial one
		}
	}
	builder := statusBuilder{
		api: rule, compiled: c.rule, compileErr: c.compileErr, yieldReason: rules.yieldReason, view: view, findings: s.findings(rule, rules),
		unseen: rule.Status.UnseenConditionTypes, failure: s.tracker.failureOf,
		faultsAtLimit: func(node string) bool { return s.tracker.observations.faultsAtLimit(rule.UID, node) },
		getNode:       func(node string) (*corev1.Node, taints.Observed) { return s.getNode(ctx, node, now) },
	}
	if view.complete {
		builder.unseen = s.tracker.unseen(rule.Spec.Conditions)
	}
	status := builder.build(now)
	if equality.Semantic.DeepEqual(status, rule.Status) {
		s.emitTransitions(rule, rule, now)
		return nil
	}
	updated := rule.DeepCopy()
	updated.ManagedFields = nil // nil keeps the stored value; the cached one is trimmed
	updated.Status = status
	if err := s.client.Status().Update(ctx, updated); err != nil {
		s.tracker.markDirty(rule.UID)
		if s.eventBaseline[rule.UID] == nil {
			s.eventBaseline[rule.UID] = rule
		}
		return s.ignoreStale(fmt.Errorf("write status of rule %s: %w", rule.Name, err))
	}
	s.emitTransitions(rule, updated, now)
	s.written.Put(updated)
	if view.complete { // an incomplete status starts no delay, so the result of an edit is reported promptly
		s.notBefore[rule.UID] = now.Add(time.Duration(len(view.nodes)) * intervalPerNode)
	}
	return nil
}

// emitTransitions emits events for changes in a rule's status, including changes from writes whose response was lost.
func (s *StatusWriter) emitTransitions(was, is *readinessv1alpha1.NodeReadinessRule, now time.Time) {
	if before := s.eventBaseline[is.UID]; before != nil {
		was = before
		delete(s.eventBaseline, is.UID)
	}
	for _, e := range transitionEvents(was, is, now) {
		s.events.Add(e)
	}
}

// getNode reads a node from the cache.
func (s *StatusWriter) getNode(ctx context.Context, name string, now time.Time) (*corev1.Node, taints.Observed) {
	node := &corev1.Node{}
	if s.cache.Get(ctx, client.ObjectKey{Name: name}, node) != nil { // deleted; its watch event triggers another pass
		return nil, taints.Observed{}
	}
	return node, s.tracker.observations.View(node, now)
}

// emitSummaries emits the rule's due events about node changes.
func (s *StatusWriter) emitSummaries(rule *readinessv1alpha1.NodeReadinessRule, now time.Time) {
	due, next := s.tracker.takeDueEvents(rule.UID, now)
	for _, t := range due {
		s.events.Add(ruleEvent(rule, eventKindFor(t.reason), t.message, now))
	}
	if !next.IsZero() {
		s.requeueAt(next)
	}
}

// requeueAt schedules a pass no later than at.
func (s *StatusWriter) requeueAt(at time.Time) {
	if s.nextPass.IsZero() || at.Before(s.nextPass) {
		s.nextPass = at
	}
}

// removeUpstreamFinalizer removes the upstream finalizer from a rule that is being deleted, once no node has its
// taints.
func (s *StatusWriter) removeUpstreamFinalizer(ctx context.Context, rule *readinessv1alpha1.NodeReadinessRule, compiled *taints.Rule, now time.Time) error {
	if !controllerutil.ContainsFinalizer(rule, upstreamFinalizer) {
		return nil
	}
	nodes, err := listNodes(ctx, s.cache)
	if err != nil {
		return err
	}
	for _, node := range nodes {
		if taints.ReadRecord(node).HasOwner(rule.UID) || len(compiled.Leftovers(node)) > 0 {
			s.requeueAt(now.Add(passInterval))
			return nil
		}
	}
	released := rule.DeepCopy()
	controllerutil.RemoveFinalizer(released, upstreamFinalizer)
	patch := client.MergeFromWithOptions(rule, client.MergeFromWithOptimisticLock{})
	if err := s.client.Patch(ctx, released, patch); err != nil {
		return s.ignoreStale(fmt.Errorf("remove finalizer of rule %s: %w", rule.Name, err))
	}
	return nil
}

// ignoreStale drops NotFound and Conflict errors. The rule was deleted or changed, and a later pass handles it.
func (s *StatusWriter) ignoreStale(err error) error {
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case apierrors.IsConflict(err):
		s.Wake()
		return nil
	}
	return err
}
