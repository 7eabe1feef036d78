package env

import (
	"sync"
	"sync/atomic"
	"time"

	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
)

// minRetryBackoff and maxRetryBackoff limit the backoff after a failed node reconcile.
const minRetryBackoff, maxRetryBackoff = 50 * time.Millisecond, 30 * time.Second

// Triggers schedules planning passes and reconciles of nodes. It is safe for concurrent use, and never blocks.
type Triggers struct {
	// Queue has the nodes that the executor must reconcile.
	Queue workqueue.TypedRateLimitingInterface[string]

	wakes chan struct{}
	// started is true after the first EnqueueAll. stale is true if the snapshot must be rebuilt.
	started, stale atomic.Bool

	mu sync.Mutex
	// alarm is the timer of WakeAt, and alarmAt its time, or zero once it has fired. Guarded by mu.
	alarm   *time.Timer
	alarmAt time.Time
}

// NewTriggers returns Triggers. The caller must shut down their Queue.
func NewTriggers(queueName string) *Triggers {
	retries := workqueue.NewTypedItemExponentialFailureRateLimiter[string](minRetryBackoff, maxRetryBackoff)
	return &Triggers{
		Queue: workqueue.NewTypedRateLimitingQueueWithConfig(retries, workqueue.TypedRateLimitingQueueConfig[string]{Name: queueName}),
		wakes: make(chan struct{}, 1),
	}
}

// Enqueue schedules a reconcile of a node. It does nothing before the first EnqueueAll, which follows the first snapshot.
func (t *Triggers) Enqueue(node string) {
	if t.started.Load() {
		t.Queue.Add(node)
	}
}

// EnqueueAll schedules a reconcile of every node in an informer's store.
func (t *Triggers) EnqueueAll(nodes toolscache.Store) {
	t.started.Store(true)
	for _, node := range nodes.ListKeys() {
		t.Queue.Add(node)
	}
}

// Wake schedules a planning pass.
func (t *Triggers) Wake() {
	select {
	case t.wakes <- struct{}{}:
	default:
	}
}

// WakeAt schedules a planning pass at a time, or does nothing if that is zero. Only the earliest time is kept, so that polls cannot
// multiply. Every pass must therefore repeat the call for as long as it waits.
func (t *Triggers) WakeAt(at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	earlierIsSet := !t.alarmAt.IsZero() && !at.Before(t.alarmAt)
	if at.IsZero() || earlierIsSet {
		return
	}
	if t.alarm != nil {
		t.alarm.Stop()
	}
	t.alarmAt = at
	t.alarm = time.AfterFunc(time.Until(at), t.ring)
}

func (t *Triggers) ring() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.alarmAt = time.Time{}
	t.Wake()
}

// Wakes receives a value when a planning pass is due.
func (t *Triggers) Wakes() <-chan struct{} { return t.wakes }

// InvalidateSnapshot marks the desired state as stale and schedules a planning pass.
func (t *Triggers) InvalidateSnapshot() {
	t.stale.Store(true)
	t.Wake()
}

// Invalidated reports whether TakeInvalidation would return true.
func (t *Triggers) Invalidated() bool { return t.stale.Load() }

// TakeInvalidation reports whether InvalidateSnapshot was called since the last call.
func (t *Triggers) TakeInvalidation() bool { return t.stale.Swap(false) }
