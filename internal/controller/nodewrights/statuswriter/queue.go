// Package statuswriter is the only writer of NodeWright status during rollouts. It also builds the events for
// NodeWrights and their nodes.
package statuswriter

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
)

const (
	// minWriteInterval is the minimum time between two status writes of one NodeWright.
	minWriteInterval = time.Second
	// busyWriteInterval replaces it while nodes wait for the API server. A status write costs as much as the writes of a node.
	busyWriteInterval = 4 * time.Second
	// retryInterval is the delay before a failed status write is retried.
	retryInterval = 5 * time.Second
	// maxRecordAttempts is how often RecordBatches tries to write before it returns the conflict to the caller.
	maxRecordAttempts = 5
)

// StatusFunc computes the desired status from the latest known version of a NodeWright. It returns false if the status
// is not known yet. It is never called concurrently for the same NodeWright.
type StatusFunc func(*nodewrightv1alpha1.NodeWright) (nodewrightv1alpha1.NodeWrightStatus, bool)

// Queue writes the status of each NodeWright at most once per second, and always writes the final state. Create it with
// NewQueue.
type Queue struct {
	// Emit receives the events for status transitions. Set it before Start. If it is nil, no events are emitted.
	Emit func(events.Event)
	// Busy reports whether more urgent writes are waiting. Set it before Start. It may be nil.
	Busy func() bool

	cache, live client.Reader
	client      client.Client
	compute     StatusFunc
	log         logr.Logger

	wake chan struct{}
	// written holds the result of the last write of each NodeWright.
	written writecache.Cache[*nodewrightv1alpha1.NodeWright]

	mu sync.Mutex
	// due holds when to recompute the status of each NodeWright that may have changed. Guarded by mu.
	due map[string]time.Time
	// states holds the write state of each NodeWright. Guarded by mu.
	states map[string]*writeState
}

// writeState tracks the status writes of one NodeWright.
type writeState struct {
	// lock is full while the status is written. Waiting for a mutex during a slow request would stop simulated time.
	lock chan struct{}
	// nextWrite is the earliest time of the next write. Guarded by lock.
	nextWrite time.Time
}

// NewQueue returns a Queue that reads NodeWrights from cache, or from live when it needs the latest version.
func NewQueue(c client.Client, cache, live client.Reader, compute StatusFunc, log logr.Logger) *Queue {
	return &Queue{client: c, cache: cache, live: live, compute: compute, log: log,
		wake: make(chan struct{}, 1), due: map[string]time.Time{}, states: map[string]*writeState{}}
}

// Wake schedules a status update for a NodeWright. It never blocks.
func (q *Queue) Wake(name string) { q.schedule(name, time.Now()) }

func (q *Queue) schedule(name string, at time.Time) {
	q.mu.Lock()
	if due, waits := q.due[name]; !waits || at.Before(due) {
		q.due[name] = at
	}
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// Forget drops the state of a deleted NodeWright.
func (q *Queue) Forget(name string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.due, name)
	delete(q.states, name)
	q.written.Forget(name)
}

// NeedLeaderElection returns true, because only the leader may write the status.
func (q *Queue) NeedLeaderElection() bool { return true }

// Start writes statuses until the context is cancelled.
func (q *Queue) Start(ctx context.Context) error {
	for {
		names, next := q.popDue(time.Now())
		for _, name := range names {
			if err := q.write(ctx, name); err != nil && ctx.Err() == nil {
				q.log.Error(err, "NodeWright status write failed, retrying")
				q.schedule(name, time.Now().Add(retryInterval))
			}
		}
		if len(names) > 0 {
			continue
		}
		var timer <-chan time.Time
		if !next.IsZero() {
			timer = time.After(time.Until(next))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-q.wake:
		case <-timer:
		}
	}
}

// popDue removes and returns the NodeWrights that are due. next is when the next one is due, or zero if there is none.
func (q *Queue) popDue(now time.Time) (names []string, next time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for name, at := range q.due {
		switch {
		case !at.After(now):
			names = append(names, name)
			delete(q.due, name)
		case next.IsZero() || at.Before(next):
			next = at
		}
	}
	return names, next
}

func (q *Queue) stateOf(name string) *writeState {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.states[name] == nil {
		q.states[name] = &writeState{lock: make(chan struct{}, 1)}
	}
	return q.states[name]
}

// write updates the status of one NodeWright, or reschedules the update if the last write was too recent.
func (q *Queue) write(ctx context.Context, name string) error {
	state := q.stateOf(name)
	state.lock <- struct{}{}
	defer func() { <-state.lock }()
	now := time.Now()
	if now.Before(state.nextWrite) {
		q.schedule(name, state.nextWrite)
		return nil
	}
	nw := &nodewrightv1alpha1.NodeWright{}
	if err := q.cache.Get(ctx, client.ObjectKey{Name: name}, nw); err != nil {
		if apierrors.IsNotFound(err) {
			q.Forget(name)
			return nil
		}
		return fmt.Errorf("read NodeWright %s: %w", name, err)
	}
	nw = q.written.Latest(nw)
	computed, known := q.compute(nw)
	if !known || equality.Semantic.DeepEqual(computed, nw.Status) {
		return nil
	}
	state.nextWrite = now.Add(minWriteInterval)
	if q.Busy != nil && q.Busy() {
		state.nextWrite = now.Add(busyWriteInterval)
	}
	err := q.patch(ctx, nw, computed)
	switch {
	case err == nil:
		q.emitChanges(nw, &computed, now)
	case apierrors.IsNotFound(err):
		return nil
	case apierrors.IsConflict(err): // another client changed it; retry when the cache has caught up
		q.written.Forget(name)
		q.schedule(name, state.nextWrite)
		return nil
	}
	return err
}

// emitChanges emits the events for a status transition.
func (q *Queue) emitChanges(previous *nodewrightv1alpha1.NodeWright, current *nodewrightv1alpha1.NodeWrightStatus, now time.Time) {
	if q.Emit == nil {
		return
	}
	for _, e := range status.ConditionEvents(&previous.Status, current) {
		q.Emit(OnNodeWright(e, previous.Name, previous.UID, now))
	}
}

// RecordBatches writes the batch state of compartments. Callers must do this before they act on that state. It fails if
// the NodeWright was deleted or recreated. Other status writes preserve the batch state.
func (q *Queue) RecordBatches(ctx context.Context, name string, uid types.UID, batches map[string]planner.Batches) error {
	state := q.stateOf(name)
	state.lock <- struct{}{}
	defer func() { <-state.lock }()
	var conflict error
	for range maxRecordAttempts {
		nw := &nodewrightv1alpha1.NodeWright{}
		if err := q.live.Get(ctx, client.ObjectKey{Name: name}, nw); err != nil {
			return fmt.Errorf("read NodeWright %s: %w", name, err)
		}
		if nw.UID != uid {
			return fmt.Errorf("record batches of NodeWright %s: it was replaced by another with the same name", name)
		}
		computed := *nw.Status.DeepCopy()
		status.Record(&computed, batches)
		if equality.Semantic.DeepEqual(computed, nw.Status) {
			return nil
		}
		err := q.patch(ctx, nw, computed)
		if err == nil || !apierrors.IsConflict(err) {
			return err
		}
		conflict = err
	}
	return errors.Join(fmt.Errorf("record batches of NodeWright %s: too many conflicts", name), conflict)
}

// patch writes a status with an optimistic lock on the NodeWright that it was computed from. The caller must hold the
// mutex of its writeState.
func (q *Queue) patch(ctx context.Context, nw *nodewrightv1alpha1.NodeWright, computed nodewrightv1alpha1.NodeWrightStatus) error {
	updated := nw.DeepCopy()
	updated.Status = computed
	patch := client.MergeFromWithOptions(nw, client.MergeFromWithOptimisticLock{})
	if err := q.client.Status().Patch(ctx, updated, patch, nodewriter.FieldOwner); err != nil {
		return fmt.Errorf("write status of NodeWright %s: %w", nw.Name, err)
	}
	q.written.Put(updated)
	return nil
}
