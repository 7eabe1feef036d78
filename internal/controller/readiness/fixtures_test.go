package readiness

import (
	"context"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

var noon = time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)

type apiRule = readinessv1alpha1.NodeReadinessRule

func ruleOf(conditions ...string) *apiRule { return ruleNamed("r", conditions...) }

// ruleNamed returns a rule that selects pool=a.
func ruleNamed(name string, conditions ...string) *apiRule {
	r := &apiRule{
		Name: name, UID: types.UID(fmt.Sprintf("%-8.8s-0000-4000-8000-000000000000", name)), Generation: 3,
		Spec: readinessv1alpha1.NodeReadinessRuleSpec{
			NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{"pool": "a"}},
			EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
			Taint:           readinessv1alpha1.TaintSpec{Key: "r.example.com/" + name, Effect: "NoSchedule"},
		},
	}
	for _, c := range conditions {
		r.Spec.Conditions = append(r.Spec.Conditions, readinessv1alpha1.ConditionRequirement{Type: c, RequiredStatus: "True"})
	}
	return r
}

func nodeNamed(name string, status corev1.ConditionStatus) *corev1.Node {
	n := &corev1.Node{Name: name, UID: types.UID(name), CreationTimestamp: metav1.NewTime(noon), Labels: map[string]string{"pool": "a"}}
	if status != "" {
		n.Status.Conditions = []corev1.NodeCondition{{Type: "A", Status: status}}
	}
	return n
}

// fakeCluster replaces the cache and the API server. It holds rules and nodes, and reconciles them as the node writer
// does.
type fakeCluster struct {
	client.Client
	testing.TB
	rules        []*apiRule
	nodes        map[string]*corev1.Node
	observations *ObservationCache
	compiled     *Rules
	tracker      *Tracker
	now          time.Time
	emitted      []events.Event
	// changed counts the results that may have changed a status.
	changed int
	// nodeLists counts the lists of all nodes.
	nodeLists int
}

func newFakeCluster(t testing.TB, rules ...*apiRule) *fakeCluster {
	t.Helper()
	c := &fakeCluster{TB: t, rules: rules, nodes: map[string]*corev1.Node{}, observations: &ObservationCache{}, now: noon}
	c.compiled = NewRules(c, c.observations)
	c.tracker = NewTracker(c.compiled, c.observations)
	return c
}

func (c *fakeCluster) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	switch list := list.(type) {
	case *readinessv1alpha1.NodeReadinessRuleList:
		for _, r := range c.rules {
			list.Items = append(list.Items, *r)
		}
	case *corev1.NodeList:
		c.nodeLists++
		for _, n := range c.nodes {
			list.Items = append(list.Items, *n)
		}
	}
	return nil
}

// reload compiles and returns the current rules.
func (c *fakeCluster) reload() *taints.Rules {
	c.Helper()
	if _, err := c.compiled.Reload(c.Context()); err != nil {
		c.Fatal(err)
	}
	return c.compiled.current.Load().set
}

// reconcile computes and records a decision for each node. If fails is set, every non-empty write fails with it.
func (c *fakeCluster) reconcile(fails error, nodes ...*corev1.Node) {
	c.Helper()
	rules := c.reload()
	for _, was := range nodes {
		decision := taints.Decide(was, rules, c.observations.Observe(was, rules, taints.Agent{}, c.now))
		node, writeErr := was, fails
		if decision.Empty() {
			writeErr = nil
		}
		if writeErr == nil {
			node = applyDecision(was, decision)
		}
		c.nodes[node.Name] = node
		c.observations.RecordDecision(node, rules, decision, c.now)
		nodeEvents, changed := c.tracker.Record(NodeResult{Before: was, Node: node, Rules: rules, Decision: decision, Err: writeErr, At: c.now})
		c.emitted = append(c.emitted, nodeEvents...)
		if changed {
			c.changed++
		}
	}
}

// applyDecision returns a copy of the node with the decision applied.
func applyDecision(n *corev1.Node, d taints.Decision) *corev1.Node {
	n = n.DeepCopy()
	if d.TaintsChanged {
		n.Spec.Taints = d.Taints
	}
	for key, value := range d.Annotations {
		if value == nil {
			delete(n.Annotations, key)
			continue
		}
		if n.Annotations == nil {
			n.Annotations = map[string]string{}
		}
		n.Annotations[key] = *value
	}
	return n
}

// status computes the rule's current status.
func (c *fakeCluster) status(r *apiRule, findings ...Finding) readinessv1alpha1.NodeReadinessRuleStatus {
	c.Helper()
	return c.statusBuilder(r, findings...).build(c.now)
}

func (c *fakeCluster) statusBuilder(r *apiRule, findings ...Finding) statusBuilder {
	c.Helper()
	c.reload()
	rules := c.compiled.current.Load()
	nodes, err := listNodes(c.Context(), c)
	if err != nil {
		c.Fatal(err)
	}
	c.tracker.updateReconciledVersion(nodes, rules.version)
	compiled := rules.byUID[r.UID]
	return statusBuilder{
		api: r, compiled: compiled.rule, compileErr: compiled.compileErr, view: c.tracker.view(r.UID, compiled.since), findings: findings,
		unseen: c.tracker.unseen(r.Spec.Conditions), failure: c.tracker.failureOf,
		getNode: func(name string) (*corev1.Node, taints.Observed) {
			n := c.nodes[name]
			return n, c.observations.View(n, c.now)
		},
	}
}
