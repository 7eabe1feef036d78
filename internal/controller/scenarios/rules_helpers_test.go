package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/test/must"
)

func describeNodes(nodes ...*corev1.Node) string {
	var out strings.Builder
	for _, n := range nodes {
		fmt.Fprintf(&out, "\n  taints [%s], annotations %v", taintsOf(n), n.Annotations)
	}
	return out.String()
}

func bootstrapOnly(r *rule) { r.Spec.EnforcementMode = readinessv1alpha1.EnforcementModeBootstrapOnly }

func dryRun(r *rule) { r.Spec.DryRun = true }

func taintedWith(key string) func(*corev1.Node) bool {
	return func(n *corev1.Node) bool { return strings.Contains(taintsOf(n), key) }
}

func holdFor(adding, removing time.Duration) func(*rule) {
	return func(r *rule) {
		r.Spec.Conditions[0].For = &readinessv1alpha1.Hold{Adding: &metav1.Duration{Duration: adding}, Removing: &metav1.Duration{Duration: removing}}
	}
}

func maxTainted(limit string) func(*rule) {
	return func(r *rule) { r.Spec.MaxTainted = new(intstr.Parse(limit)) }
}

func suspend(is bool) func(*rule) { return func(r *rule) { r.Spec.Suspend = is } }

// setHeartbeat updates only the heartbeat time of a node condition.
func (f *fixture) setHeartbeat(t *testing.T, node, conditionType string, at time.Time) {
	t.Helper()
	n := &corev1.Node{Name: node}
	f.patch(t, n, fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"lastHeartbeatTime":%q}]}}`, conditionType, at.UTC().Format(time.RFC3339)), "status")
}

// waitForRuleObserved waits until the controller has observed the rule's current generation.
func (f *fixture) waitForRuleObserved(t *testing.T, name string) {
	t.Helper()
	f.waiter().Observed(t, "rule "+name+" is observed", func() (bool, string) {
		r := f.getRule(t, name)
		return r.Status.ObservedGeneration == r.Generation, fmt.Sprint(r.Status.ObservedGeneration)
	})
}

func (f *fixture) editRule(t *testing.T, name string, change func(*readinessv1alpha1.NodeReadinessRule)) {
	t.Helper()
	f.deliverWrites()
	f.waiter().Observed(t, "rule "+name+" can be edited", func() (bool, string) {
		r := f.getRule(t, name)
		change(r)
		err := f.Update(t.Context(), r)
		return err == nil, fmt.Sprint(err) // may conflict with the controller's status write
	})
}

// createLabelledNode creates a node with the given labels.
func (f *fixture) createLabelledNode(t *testing.T, name string, labels map[string]string) *corev1.Node {
	t.Helper()
	n := &corev1.Node{Name: name, Labels: labels}
	must.NoError(t, f.Create(t.Context(), n))
	return n
}

// waitForRuleStatus waits for a rule's Ready condition and node counts.
func (f *fixture) waitForRuleStatus(t *testing.T, name string, ready metav1.ConditionStatus, reason string, counts readinessv1alpha1.NodeCounts) {
	t.Helper()
	f.waiter().Observed(t, "status of rule "+name, func() (bool, string) {
		r := f.getRule(t, name)
		c := apimeta.FindStatusCondition(r.Status.Conditions, readiness.ConditionReady)
		if c == nil || r.Status.Nodes == nil {
			return false, "none"
		}
		holds := c.Status == ready && c.Reason == reason && *r.Status.Nodes == counts &&
			c.ObservedGeneration == r.Generation && r.Status.ObservedGeneration == r.Generation
		return holds, fmt.Sprintf("%s %+v", c, *r.Status.Nodes)
	})
}

func (f *fixture) waitForDryRun(t *testing.T, name string, want readinessv1alpha1.DryRunResults) {
	t.Helper()
	f.waiter().Observed(t, "dryRunResults of rule "+name, func() (bool, string) {
		got := f.getRule(t, name).Status.DryRunResults
		if got == nil {
			return false, "none"
		}
		return equality.Semantic.DeepEqual(*got, want), got.Summary
	})
}

// waitForRuleCondition waits until a rule has a True condition whose message contains text.
func (f *fixture) waitForRuleCondition(t *testing.T, rule, conditionType, text string) {
	t.Helper()
	f.waiter().Observed(t, "condition "+conditionType+" of rule "+rule, func() (bool, string) {
		c := apimeta.FindStatusCondition(f.getRule(t, rule).Status.Conditions, conditionType)
		if c == nil {
			return false, "none"
		}
		return c.Status == metav1.ConditionTrue && strings.Contains(c.Message, text), c.Message
	})
}

func (f *fixture) waitForNoRuleCondition(t *testing.T, rule, conditionType string) {
	t.Helper()
	f.waiter().Observed(t, "rule "+rule+" has no condition "+conditionType, func() (bool, string) {
		c := apimeta.FindStatusCondition(f.getRule(t, rule).Status.Conditions, conditionType)
		return c == nil, c.String()
	})
}

// eventsAbout returns the events about an object that have the given reason.
func (f *fixture) eventsAbout(t *testing.T, obj client.Object, reason string) []eventsv1.Event {
	t.Helper()
	var list eventsv1.EventList
	must.NoError(t, f.List(t.Context(), &list, client.InNamespace(corev1.NamespaceDefault)))
	var about []eventsv1.Event
	for _, e := range list.Items {
		if e.Regarding.UID == obj.GetUID() && e.Reason == reason {
			about = append(about, e)
		}
	}
	return about
}
