package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

type rule = readinessv1alpha1.NodeReadinessRule

const network = "example.com/Network"

func (f *fixture) getRule(t *testing.T, name string) *readinessv1alpha1.NodeReadinessRule {
	t.Helper()
	r := &readinessv1alpha1.NodeReadinessRule{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: name}, r); err != nil {
		t.Fatal(err)
	}
	return r
}

// createRule creates a continuous rule for one pool that requires example.com/Network=True.
func (f *fixture) createRule(t *testing.T, name, pool string, changes ...func(*readinessv1alpha1.NodeReadinessRule)) *readinessv1alpha1.NodeReadinessRule {
	t.Helper()
	r := &readinessv1alpha1.NodeReadinessRule{
		Name: name,
		Spec: readinessv1alpha1.NodeReadinessRuleSpec{
			NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{"pool": readinessv1alpha1.LabelValue(pool)}},
			Conditions:      []readinessv1alpha1.ConditionRequirement{{Type: "example.com/Network", RequiredStatus: "True"}},
			EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
			Taint:           readinessv1alpha1.TaintSpec{Key: "r.example.com/" + name, Value: "pending", Effect: "NoSchedule"},
		},
	}
	for _, change := range changes {
		change(r)
	}
	f.deliverWrites()
	if err := f.Create(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	return r
}

// waitForTaints waits until the node has exactly these taints, in any order.
func (f *fixture) waitForTaints(t *testing.T, node string, want ...string) {
	t.Helper()
	slices.Sort(want)
	f.waiter().Observed(t, fmt.Sprintf("node %s has taints %v", node, want), func() (bool, string) {
		got := taintsOf(f.node(t, node))
		return got == strings.Join(want, " "), got
	})
}

// watchNode delivers every version of a node, starting with the current one, until the test ends.
func (f *fixture) watchNode(t *testing.T, name string) <-chan *corev1.Node {
	t.Helper()
	watch, err := f.Watch(t.Context(), &corev1.NodeList{}, client.MatchingFields{"metadata.name": name})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(watch.Stop)
	out := make(chan *corev1.Node, 1000)
	go func() {
		defer close(out)
		for e := range watch.ResultChan() {
			if n, ok := e.Object.(*corev1.Node); ok {
				out <- n
			}
		}
	}()
	return out
}

// readUntil reads node versions up to the first that satisfies wanted, and returns all of them.
func readUntil(t *testing.T, versions <-chan *corev1.Node, what string, wanted func(*corev1.Node) bool) []*corev1.Node {
	t.Helper()
	var seen []*corev1.Node
	deadline := time.After(simulatedWait)
	for {
		select {
		case n, ok := <-versions:
			if !ok {
				t.Fatalf("the watch closed while waiting for: %s", what)
			}
			seen = append(seen, n)
			if wanted(n) {
				return seen
			}
		case <-deadline:
			t.Fatalf("timed out after %s waiting for: %s", simulatedWait, what)
		}
	}
}

func taintsOf(n *corev1.Node) string {
	var all []string
	for _, taint := range n.Spec.Taints {
		all = append(all, taint.ToString())
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}
