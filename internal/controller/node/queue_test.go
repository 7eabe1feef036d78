package node

import (
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

func requestFor(node string) reconcile.Request {
	return reconcile.Request{Name: node}
}

func newTestQueue(t *testing.T) *nodeQueue {
	t.Helper()
	limiter := workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](time.Millisecond, time.Second)
	q := newNodeQueue("", limiter, &arrivalTimes{}).(*nodeQueue)
	t.Cleanup(q.ShutDown)
	return q
}

func (q *nodeQueue) addLowPriority(nodes ...string) {
	for _, n := range nodes {
		q.AddWithOpts(priorityqueue.AddOpts{Priority: new(-100)}, requestFor(n))
	}
}

func (q *nodeQueue) addNew(node string) {
	q.AddWithOpts(priorityqueue.AddOpts{Priority: new(newNodePriority)}, requestFor(node))
}

// drain empties the queue and returns the node names in order.
func (q *nodeQueue) drain() (order []string) {
	for q.Len() > 0 {
		r, _, _ := q.GetWithPriority()
		q.Done(r)
		order = append(order, r.Name)
	}
	return order
}

func TestQueueOrdersByPriority(t *testing.T) {
	for _, tc := range []struct {
		name string
		add  func(*nodeQueue)
		want []string
	}{
		{"first in, first out", func(q *nodeQueue) { q.Add(requestFor("b")); q.Add(requestFor("a")); q.Add(requestFor("b")) }, []string{"b", "a"}},
		{"nodes from the initial list come last", func(q *nodeQueue) { q.addLowPriority("a", "b"); q.Add(requestFor("c")) }, []string{"c", "a", "b"}},
		{"new nodes come first", func(q *nodeQueue) { q.addLowPriority("a"); q.Add(requestFor("b")); q.addNew("c"); q.addNew("d") }, []string{"c", "d", "b", "a"}},
		{"a new node keeps its priority after another event", func(q *nodeQueue) { q.Add(requestFor("a")); q.addNew("b"); q.Add(requestFor("b")) }, []string{"b", "a"}},
		{"an event promotes a node from the initial list", func(q *nodeQueue) { q.addLowPriority("a", "b", "c"); q.Add(requestFor("b")) }, []string{"b", "a", "c"}},
		{"a queued node is not demoted", func(q *nodeQueue) { q.Add(requestFor("a")); q.Add(requestFor("b")); q.addLowPriority("a") }, []string{"a", "b"}},
		{"a low priority does not carry over to the next add", func(q *nodeQueue) {
			q.Add(requestFor("a"))
			q.addLowPriority("a")
			q.drain()
			q.addLowPriority("b")
			q.Add(requestFor("a"))
		}, []string{"a", "b"}},
		{"a promoted node is processed once", func(q *nodeQueue) {
			q.addLowPriority("a", "b")
			q.Add(requestFor("a"))
			r, _, _ := q.GetWithPriority()
			q.Done(r)
			q.addLowPriority("a")
		}, []string{"b", "a"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			q := newTestQueue(t)
			tc.add(q)
			if got := q.drain(); !slices.Equal(got, tc.want) {
				t.Errorf("got order %q, want %q", got, tc.want)
			}
			if len(q.lanes.positions)+len(q.lanes.pending)+q.lanes.queues[laneHigh].Len()+q.lanes.queues[laneNormal].Len()+q.lanes.queues[laneLow].Len() > 0 {
				t.Errorf("the drained queue still has state: %+v", q.lanes)
			}
		})
	}
}

func TestQueueDelaysRetriesAndTimers(t *testing.T) {
	q := newTestQueue(t)
	q.AddWithOpts(priorityqueue.AddOpts{After: 20 * time.Millisecond}, requestFor("a"))
	q.AddWithOpts(priorityqueue.AddOpts{RateLimited: true}, requestFor("b"))
	if q.NumRequeues(requestFor("b")) != 1 {
		t.Error("a retry was not counted")
	}
	var order []string
	for range 2 {
		r, _, _ := q.GetWithPriority() // blocks
		order = append(order, r.Name)
		q.Done(r)
	}
	if !slices.Equal(order, []string{"b", "a"}) {
		t.Errorf("got order %q, want b before a", order)
	}
	if at := q.arrivals.take("a"); !at.IsZero() {
		t.Error("a timer was recorded as an event arrival")
	}
}

// The workers must exit regardless of when the queue is shut down and what it contains.
func TestShutdownNeverHangs(t *testing.T) {
	for range 300 {
		q := newTestQueue(t)
		var workers sync.WaitGroup
		for range 8 {
			workers.Go(func() {
				for {
					r, _, shutdown := q.GetWithPriority()
					if shutdown {
						return
					}
					q.Done(r)
				}
			})
		}
		var adders sync.WaitGroup
		for i := range 4 {
			adders.Go(func() {
				for k := range 50 {
					q.Add(requestFor(strconv.Itoa(i * k)))
				}
			})
		}
		q.ShutDown()
		adders.Wait()
		workers.Wait()
	}
}
