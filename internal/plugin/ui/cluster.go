package ui

import (
	"context"
	"errors"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// minInterval is the shortest time between two updates of the page. Changes within it share one update.
const minInterval = 500 * time.Millisecond

// cluster reads the API server.
type cluster struct {
	api    client.WithWatch
	loader *fleet.Loader
	hints  advice.Hints
	// explain turns an error into one line with the next step.
	explain func(context.Context, error) string
}

// watchFleet publishes snapshots until ctx is done. It returns when the first is complete, or with the error that prevents it.
func (c *cluster) watchFleet(ctx context.Context) (*feed[*snapshot], error) {
	none := make([]bool, len(kinds))
	r, err := c.newReplica(ctx, none)
	if err != nil {
		return nil, err
	}
	first, err := r.snapshot(none)
	if err != nil {
		r.stop()
		return nil, err
	}
	snapshots := &feed[*snapshot]{}
	snapshots.publish(first)
	go c.keepCurrent(ctx, r, snapshots)
	return snapshots, nil
}

// keepCurrent publishes the snapshots of a replica, and of those that replace it. In between, the last one is marked as out of date.
func (c *cluster) keepCurrent(ctx context.Context, r *replica, snapshots *feed[*snapshot]) {
	last, _ := snapshots.latest()
	var refused time.Time
	required := func() []bool {
		if !refused.IsZero() && time.Since(refused) > session.RefusalTime {
			return make([]bool, len(kinds))
		}
		return last.readable
	}
	for ctx.Err() == nil {
		var next *snapshot
		var err error
		if r == nil {
			r, err = c.newReplica(ctx, required())
		}
		if err == nil {
			next, err = r.snapshot(required())
		}
		if err == nil {
			last, refused = next, time.Time{}
			snapshots.publish(next)
			r.changes.await(ctx)
			continue
		}
		if r != nil {
			r.stop()
			r = nil
		}
		cause := "the API server refuses requests that it allowed before, as it does while it starts"
		switch {
		case !isRefusal(err):
			refused = time.Time{}
			cause = c.explainBriefly(ctx, err)
		case refused.IsZero():
			refused = time.Now()
		case time.Since(refused) > session.RefusalTime:
			cause = c.explainBriefly(ctx, err)
		}
		snapshots.publish(last.outOfDate(cause))
		sleep(ctx, retryInterval)
	}
}

// explainBriefly does not wait for an API server that has stopped answering.
func (c *cluster) explainBriefly(ctx context.Context, err error) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.explain(ctx, err)
}

// nodeObjects are the objects that are read only for a node that the page shows.
type nodeObjects struct {
	events    []corev1.Event
	agentPods []corev1.Pod
	nodePods  fleet.NodePods
	// eventsError is why the events are not current.
	eventsError string
}

// watchNode publishes the objects of a node until ctx is done.
func (c *cluster) watchNode(ctx context.Context, snapshots *feed[*snapshot], name string) *feed[nodeObjects] {
	changes := newSignal()
	agents, _ := labels.Parse(fleet.AgentSelector) // a constant
	events := watchCollection(ctx, c.api, &corev1.EventList{}, changes.raise,
		client.InNamespace(metav1.NamespaceDefault), client.MatchingFields{"involvedObject.name": name})
	pods := watchCollection(ctx, c.api, &corev1.PodList{}, changes.raise,
		client.InNamespace(c.loader.Namespace), client.MatchingLabelsSelector{Selector: agents}, client.MatchingFields{"spec.nodeName": name})
	nodePods := &feed[fleet.NodePods]{}
	go func() {
		for open := true; open; open = sleep(ctx, pollInterval) {
			s, _ := snapshots.latest()
			nodePods.publish(c.loader.LoadNodePods(ctx, s.objects, name))
			changes.raise()
		}
	}()
	return publishChanges(ctx, changes, func() nodeObjects {
		n := nodeObjects{events: items[corev1.Event](events), agentPods: items[corev1.Pod](pods)}
		n.nodePods, _ = nodePods.latest()
		if err := events.err(); err != nil && !errors.Is(err, errUnread) {
			n.eventsError = c.explainBriefly(ctx, err)
		}
		return n
	})
}

// signal records that something has changed.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// await waits for minInterval, and then for a change. It reports whether ctx is still open.
func (s signal) await(ctx context.Context) bool {
	sleep(ctx, minInterval)
	select {
	case <-s:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// publishChanges publishes the result of build now, and after each change until ctx is done.
func publishChanges[T any](ctx context.Context, changes signal, build func() T) *feed[T] {
	values := &feed[T]{}
	values.publish(build())
	go func() {
		for changes.await(ctx) {
			values.publish(build())
		}
	}()
	return values
}

// sleep reports whether the duration has passed before ctx is done.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
