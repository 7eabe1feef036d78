package ui

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

const (
	// minInterval is the shortest time between two updates of the page. Changes within it share one update.
	minInterval = 500 * time.Millisecond
	// pollInterval is the time between reads of what is not watched: workloads, Leases, and the pods of drains and dead nodes.
	pollInterval = 10 * time.Second
)

// kind is a watched part of fleet.Objects.
type kind struct {
	list client.ObjectList
	fill func(*fleet.Objects, *collection)
	// topic is omitted if the user may not read the kind.
	topic topic
	// optional is true if a cluster may lack the kind.
	optional bool
}

var kinds = []kind{
	{&fettlev1alpha1.HostList{}, func(o *fleet.Objects, c *collection) { o.Hosts = items[fettlev1alpha1.Host](c) }, topicNodes, false},
	{&fettlev1alpha1.HostWorkList{}, func(o *fleet.Objects, c *collection) { o.HostWorks = items[fettlev1alpha1.HostWork](c) }, topicRollouts, false},
	{&corev1.NodeList{}, func(o *fleet.Objects, c *collection) { o.Nodes = items[corev1.Node](c) }, topicNodes, false},
	{&fettlev1alpha1.FleetPolicyList{}, func(o *fleet.Objects, c *collection) {
		if policies := items[fettlev1alpha1.FleetPolicy](c); len(policies) > 0 { // the CRD allows only one
			o.Policy = &policies[0]
		}
	}, topicPolicy, false},
	{&readinessv1alpha1.NodeReadinessRuleList{}, func(o *fleet.Objects, c *collection) { o.Rules = items[readinessv1alpha1.NodeReadinessRule](c) }, topicRules, true},
	{&nodewrightv1alpha1.NodeWrightList{}, func(o *fleet.Objects, c *collection) { o.NodeWrights = items[nodewrightv1alpha1.NodeWright](c) }, topicRollouts, true},
	{&fettlev1alpha1.OperationList{}, func(o *fleet.Objects, c *collection) { o.Operations = items[fettlev1alpha1.Operation](c) }, topicOperations, false},
	{&fettlev1alpha1.MaintenanceList{}, func(o *fleet.Objects, c *collection) { o.Maintenances = items[fettlev1alpha1.Maintenance](c) }, topicRepairs, false},
	{&fettlev1alpha1.RepairPolicyList{}, func(o *fleet.Objects, c *collection) { o.RepairPolicies = items[fettlev1alpha1.RepairPolicy](c) }, topicRepairs, false},
	{&fettlev1alpha1.SilenceList{}, func(o *fleet.Objects, c *collection) { o.Silences = items[fettlev1alpha1.Silence](c) }, topicSilences, false},
}

// fill copies the collections of the kinds, without the topics that the user may not read. It fails if the copy is not current, or if
// neither nodes nor repairs are left to show.
func fill(o *fleet.Objects, collections []*collection) (omitted omissions, failure error) {
	denied := map[topic]error{}
	for i, k := range kinds {
		switch err := collections[i].err(); {
		case apierrors.IsForbidden(err):
			if denied[k.topic] == nil {
				denied[k.topic] = err
				omitted = append(omitted, k.topic)
			}
		case failure == nil && (!k.optional || !isMissingKind(err)):
			failure = err
		}
	}
	for i, k := range kinds {
		if denied[k.topic] == nil {
			k.fill(o, collections[i])
		}
	}
	if omitted.has(topicRollouts) {
		o.NodeWrights = nodeWrightsOn(o.Nodes)
	}
	o.NodesUnread = omitted.has(topicNodes)
	o.RepairsUnread = denied[topicRepairs]
	if o.NodesUnread && o.RepairsUnread != nil {
		return omitted, denied[topicNodes]
	}
	return omitted, failure
}

func isMissingKind(err error) bool { return meta.IsNoMatchError(err) || apierrors.IsNotFound(err) }

// cluster reads the API server.
type cluster struct {
	api    client.WithWatch
	loader *fleet.Loader
	hints  fleet.Hints
	// explain turns an error into one line with the next step.
	explain func(context.Context, error) string
}

// watchFleet publishes snapshots until ctx is done. It returns when the first is complete, or with the error that prevents it.
func (c *cluster) watchFleet(ctx context.Context) (*feed[*snapshot], error) {
	changes := newSignal()
	collections := make([]*collection, len(kinds))
	for i, k := range kinds {
		collections[i] = watchCollection(ctx, c.api, k.list, changes.raise)
	}
	for _, collection := range collections {
		collection.await(ctx)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if _, err := fill(&fleet.Objects{}, collections); err != nil {
		return nil, err
	}

	polled := &feed[fleet.Objects]{}
	poll := func() { polled.publish(c.loadUnwatched(ctx, collections)) }
	poll()
	go func() {
		for sleep(ctx, pollInterval) {
			poll()
			changes.raise()
		}
	}()
	return publishChanges(ctx, changes, func() *snapshot {
		o, _ := polled.latest()
		o.Now = time.Now()
		stale := ""
		omitted, err := fill(&o, collections)
		if err != nil {
			stale = c.explain(ctx, err)
		}
		return newSnapshot(&o, c.hints, stale, omitted...)
	}), nil
}

// loadUnwatched reads the optional objects. The collections supply the HostWorks, which show the drains.
func (c *cluster) loadUnwatched(ctx context.Context, collections []*collection) fleet.Objects {
	ctx, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	o, err := c.loader.Load(ctx, fleet.Components)
	if err != nil {
		return fleet.Objects{Unread: []error{err}}
	}
	withWork := *o
	if _, err := fill(&withWork, collections); err == nil {
		c.loader.LoadDrains(ctx, &withWork, "")
		o.DrainPods, o.Budgets = withWork.DrainPods, withWork.Budgets
	}
	return *o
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
		if err := events.err(); err != nil {
			n.eventsError = c.explain(ctx, err)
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

// publishChanges publishes the result of build now, and after each change until ctx is done.
func publishChanges[T any](ctx context.Context, changes signal, build func() T) *feed[T] {
	values := &feed[T]{}
	values.publish(build())
	go func() {
		for sleep(ctx, minInterval) {
			select {
			case <-changes:
				values.publish(build())
			case <-ctx.Done():
			}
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
