package gates

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/log"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	os.Exit(m.Run())
}

// changeCollector collects the nodes and rules that gates report as changed.
type changeCollector struct {
	mu    sync.Mutex
	nodes []string
	rules []types.UID
}

// take returns the notifications since the last call.
func (c *changeCollector) take() (nodes []string, rules []types.UID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	nodes, rules = c.nodes, c.rules
	c.nodes, c.rules = nil, nil
	slices.Sort(nodes)
	return slices.Compact(nodes), rules
}

func ruleOf(uid types.UID, objects ...readinessv1alpha1.ObjectRequirement) readinessv1alpha1.NodeReadinessRule {
	return readinessv1alpha1.NodeReadinessRule{UID: uid, Spec: readinessv1alpha1.NodeReadinessRuleSpec{Objects: objects}}
}

// Against a real API server, only the objects that the current rules require are watched, and a change notifies only
// the affected nodes or rules.
func TestWatchesFollowRules(t *testing.T) {
	c := controlplane.ForTest(t, controlplane.Options{})
	clients, err := kubernetes.NewForConfig(c.Config())
	if err != nil {
		t.Fatal(err)
	}
	httpClient, err := rest.HTTPClientFor(c.Config())
	if err != nil {
		t.Fatal(err)
	}
	var notified changeCollector
	g, err := New(t.Context(), Options{
		Config: c.Config(), HTTPClient: httpClient, Log: logr.Discard(),
		NodeChanged: func(node string) {
			notified.mu.Lock()
			defer notified.mu.Unlock()
			notified.nodes = append(notified.nodes, node)
		},
		RulesChanged: func(rules []types.UID) {
			notified.mu.Lock()
			defer notified.mu.Unlock()
			notified.rules = append(notified.rules, rules...)
		},
		MessageChanged: func() {},
	})
	if err != nil {
		t.Fatal(err)
	}
	shared := readinessv1alpha1.ObjectRequirement{Name: "shared", Object: &readinessv1alpha1.ReadyObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: "default", Name: "shared"}}
	own := readinessv1alpha1.ObjectRequirement{Name: "own", Object: &readinessv1alpha1.ReadyObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: "default", Name: "of-$(NODE_NAME)"}}
	create := func(name string) {
		t.Helper()
		if _, err := clients.CoreV1().ConfigMaps("default").Create(t.Context(), &corev1.ConfigMap{Name: name}, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	on := func(node string, required readinessv1alpha1.ObjectRequirement) string {
		ready, message := g.Verdict(&corev1.Node{Name: node}, required)
		return string(ready) + " " + message
	}
	becomes := func(want string, node string, required readinessv1alpha1.ObjectRequirement) {
		t.Helper()
		await.That(t, "node "+node+", "+required.Name+": "+want, func() bool { return on(node, required) == want })
	}
	is := func(want string, node string, required readinessv1alpha1.ObjectRequirement) {
		t.Helper()
		if got := on(node, required); got != want {
			t.Errorf("node %s, %s: got %q, want %q", node, required.Name, got, want)
		}
	}

	is(" the object is not watched yet", "a", shared)
	g.Require([]readinessv1alpha1.NodeReadinessRule{ruleOf("one", shared, own), ruleOf("two", shared)})
	becomes("Unknown ConfigMap default/shared does not exist", "a", shared)
	becomes("Unknown ConfigMap default/of-a does not exist", "a", own)
	await.That(t, "the rules are notified of the first sync", func() bool {
		notified.mu.Lock()
		defer notified.mu.Unlock()
		return len(notified.rules) == 3 // two for the shared object, one for the per-node object
	})
	notified.take()

	create("of-a")
	await.That(t, "the object of node a is seen", func() bool { return on("a", own) == "True " })
	is("Unknown ConfigMap default/of-b does not exist", "b", own)
	if nodes, rules := notified.take(); !slices.Equal(nodes, []string{"a"}) || rules != nil {
		t.Errorf("a per-node object notified nodes %v and rules %v, want only node a", nodes, rules)
	}
	create("shared")
	await.That(t, "the shared object is seen", func() bool { return on("b", shared) == "True " })
	nodes, rules := notified.take()
	if slices.Sort(rules); nodes != nil || !slices.Equal(rules, []types.UID{"one", "two"}) {
		t.Errorf("a shared object notified nodes %v and rules %v, want only both rules", nodes, rules)
	}

	// Removing the rule with per-node objects stops their watch. The shared watch continues.
	g.Require([]readinessv1alpha1.NodeReadinessRule{ruleOf("two", shared)})
	is(" the object is not watched yet", "a", own)
	is("True ", "a", shared)
	create("of-b")
	if err := clients.CoreV1().ConfigMaps("default").Delete(t.Context(), "shared", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the shared object is gone", func() bool { return on("a", shared) != "True " })
	if nodes, rules := notified.take(); nodes != nil || !slices.Equal(rules, []types.UID{"two"}) {
		t.Errorf("after removing rule one: notified nodes %v and rules %v, want only rule two", nodes, rules)
	}

	// Suspended and deleted rules need no watches. An object that is required again is read again.
	suspended, deleted := ruleOf("two", shared), ruleOf("three", own)
	suspended.Spec.Suspend, deleted.DeletionTimestamp = true, &metav1.Time{}
	g.Require([]readinessv1alpha1.NodeReadinessRule{suspended, deleted})
	is(" the object is not watched yet", "a", shared)
	is(" the object is not watched yet", "a", own)
	g.Require([]readinessv1alpha1.NodeReadinessRule{ruleOf("one", own)})
	becomes("True ", "a", own)
	becomes("True ", "b", own)
}

// BenchmarkVerdict measures one verdict with 5,000 nodes that each have a pod.
func BenchmarkVerdict(b *testing.B) {
	const nodes = 5000
	required := readinessv1alpha1.ObjectRequirement{Name: "plugin", DaemonSet: &readinessv1alpha1.DaemonSetOnNode{Namespace: "a", Name: "b"}}
	d := newDaemonSetGate(*required.DaemonSet, Options{RulesChanged: func([]types.UID) {}, NodeChanged: func(string) {}, MessageChanged: func() {}}, nil)
	m := &ownedObjects{byNode: map[string][]pod{}, revisions: &watchCache[revision]{synced: true}, pods: &watchCache[pod]{synced: true}, current: revision{1, "h"}}
	d.owned, d.set.synced, d.set.items = m, true, map[string]daemonSet{"b": {generation: 1, observed: 1}}
	for i := range nodes {
		m.byNode[fmt.Sprintf("node-%d", i)] = []pod{{name: fmt.Sprintf("pod-%d", i), hash: "h", ready: true}}
	}
	g := &Gates{daemonSets: map[readinessv1alpha1.DaemonSetOnNode]*daemonSetGate{*required.DaemonSet: d}}
	node := &corev1.Node{Name: "node-17"}
	b.ReportAllocs()
	for b.Loop() {
		if ready, message := g.Verdict(node, required); ready != corev1.ConditionTrue {
			b.Fatal(message)
		}
	}
}
