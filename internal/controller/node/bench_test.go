package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/internal/controller/liveness/publish"
	"github.com/fettle-dev/fettle/internal/controller/metrics"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
)

// BenchmarkNodeEvent measures the cost of a node event that needs no write, from the cache to the decision. The cost
// must not grow with the number of nodes, and may grow only with the number of rules that select the node (one or all).
// test/bench/controller measures whole clusters.
func BenchmarkNodeEvent(b *testing.B) {
	for _, count := range []int{100, 1000, 5000} {
		for _, rules := range []int{1, 20, 200} {
			b.Run(fmt.Sprintf("nodes=%d/rules=%d/selecting=1", count, rules), func(b *testing.B) { benchmarkNodeEvent(b, count, rules, 1) })
			if rules > 1 {
				b.Run(fmt.Sprintf("nodes=%d/rules=%d/selecting=%d", count, rules, rules), func(b *testing.B) { benchmarkNodeEvent(b, count, rules, rules) })
			}
		}
	}
}

func benchmarkNodeEvent(b *testing.B, count, rules, selecting int) {
	static := newStaticCache(count, rules, selecting)
	observations := &readiness.ObservationCache{}
	n := &Reconciler{
		Cache: static, Writer: nodewriter.New(nil, nil), Rules: readiness.NewRules(static, observations), Observations: observations,
		Agents: monitor.New(monitor.Options{}), Metrics: metrics.New(), Log: logr.Discard(),
	}
	n.Outages = &Outages{Maintenances: func(string) []*fettlev1alpha1.Maintenance { return nil }, Meter: metrics.NewCapacityMeter(func() bool { return true })}
	n.Tracker = readiness.NewTracker(n.Rules, observations)
	n.Events = events.NewQueue(nil, "bench", func() bool { return false }, logr.Discard())
	n.Marker = &publish.Marker{Writer: n.Writer, Events: n.Events, Agents: n.Agents, Grace: time.Minute}
	n.Status = readiness.NewStatusWriter(static, nil, n.Tracker, n.Events, logr.Discard())
	if _, err := n.Rules.Current(b.Context()); err != nil {
		b.Fatal(err)
	}
	reconcileNode := func(name string) {
		before := static.nodes[name]
		if nodeChanged(before, before) {
			b.Fatal("nodeChanged is true for an unchanged node")
		}
		if _, err := n.Reconcile(b.Context(), reconcile.Request{Name: name}); err != nil {
			b.Fatal(err)
		}
	}
	for name := range static.nodes { // warm up with one reconcile per node
		reconcileNode(name)
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		reconcileNode(nodeName(i % count))
	}
}

const network = "example.com/Network"

func nodeName(i int) string { return fmt.Sprintf("n%04d", i) }

// staticCache is a cache of objects that never change. A write would panic, because there is no client.
type staticCache struct {
	cache.Cache
	nodes map[string]*corev1.Node
	hosts map[string]*fettlev1alpha1.Host
	rules []readinessv1alpha1.NodeReadinessRule
}

// newStaticCache creates nodes that meet all rules. selecting is the number of rules that select each node.
func newStaticCache(count, rules, selecting int) *staticCache {
	s := &staticCache{nodes: map[string]*corev1.Node{}, hosts: map[string]*fettlev1alpha1.Host{}}
	for i := range rules {
		r := readinessv1alpha1.NodeReadinessRule{
			Name: fmt.Sprintf("rule-%03d", i), UID: types.UID(fmt.Sprintf("%08d-0000-4000-8000-000000000000", i)), Generation: 1,
			Spec: readinessv1alpha1.NodeReadinessRuleSpec{
				NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{"pool": readinessv1alpha1.LabelValue(fmt.Sprintf("pool-%d", i/selecting))}},
				Conditions:      []readinessv1alpha1.ConditionRequirement{{Type: network, RequiredStatus: corev1.ConditionTrue}},
				EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
				Taint:           readinessv1alpha1.TaintSpec{Key: fmt.Sprintf("r.example.com/%03d", i), Effect: corev1.TaintEffectNoSchedule},
			},
		}
		s.rules = append(s.rules, r)
	}
	for i := range count {
		node := &corev1.Node{
			Name: nodeName(i), UID: types.UID(fmt.Sprintf("node-%d", i)), ResourceVersion: "1",
			Labels: map[string]string{"pool": fmt.Sprintf("pool-%d", i%(rules/selecting)), "kubernetes.io/hostname": nodeName(i)}}
		for j := range 20 {
			node.Labels[fmt.Sprintf("example.com/label-%d", j)] = "some-value"
		}
		for _, conditionType := range []string{"Ready", "MemoryPressure", "DiskPressure", "PIDPressure", fettlev1alpha1.ConditionHealthy, network} {
			node.Status.Conditions = append(node.Status.Conditions, corev1.NodeCondition{Type: corev1.NodeConditionType(conditionType), Status: corev1.ConditionTrue})
		}
		s.nodes[node.Name] = node
		s.hosts[node.Name] = &fettlev1alpha1.Host{
			Name: node.Name, UID: "host-" + node.UID, OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}},
			Spec: fettlev1alpha1.HostSpec{NodeUID: node.UID},
		}
	}
	return s
}

// Get returns the shared object, like the controller's caches.
func (s *staticCache) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	switch into := into.(type) {
	case *corev1.Node:
		if node := s.nodes[key.Name]; node != nil {
			*into = *node
			return nil
		}
	case *fettlev1alpha1.Host:
		if host := s.hosts[key.Name]; host != nil {
			*into = *host
			return nil
		}
	}
	return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
}

// List supports the lists that loading the rules needs.
func (s *staticCache) List(_ context.Context, into client.ObjectList, _ ...client.ListOption) error {
	switch into := into.(type) {
	case *readinessv1alpha1.NodeReadinessRuleList:
		into.Items = s.rules
	case *corev1.NodeList:
		for _, node := range s.nodes {
			into.Items = append(into.Items, *node)
		}
	}
	return nil
}
