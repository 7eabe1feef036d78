package readiness

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// rulesWithMaxAge returns one rule that requires condition A with a maxAge of one minute.
func rulesWithMaxAge(t *testing.T) *taints.Rules {
	t.Helper()
	r := ruleOf("A")
	r.Spec.Conditions[0].MaxAge = &metav1.Duration{Duration: time.Minute}
	return rulesOf(t, r)
}

func rulesOf(t *testing.T, r *apiRule) *taints.Rules {
	t.Helper()
	rule, err := taints.Compile(r)
	if err != nil {
		t.Fatal(err)
	}
	return taints.NewRules(rule)
}

func withHeartbeat(n *corev1.Node, at time.Time) *corev1.Node {
	n = n.DeepCopy()
	n.Status.Conditions[0].LastHeartbeatTime = metav1.Time{Time: at}
	return n
}

func TestSilenceNeedsConfirmationByLiveRead(t *testing.T) {
	rules, n, now := rulesWithMaxAge(t), nodeNamed("a", "True"), noon
	holds := func(m *ObservationCache) bool {
		return !rules.All()[0].Fulfilled(n, m.Observe(n, rules, taints.Agent{}, now))
	}
	m := &ObservationCache{}
	if m.NeedsLiveRead(n, rules, now) || holds(m) {
		t.Fatal("a fresh condition needs a live read or holds the node")
	}
	now = now.Add(2 * time.Minute)
	if !m.NeedsLiveRead(n, rules, now) {
		t.Fatal("an old condition needs no live read")
	}
	n = withHeartbeat(n, noon)
	m.Confirm(n, rules, now)
	if m.NeedsLiveRead(n, rules, now) || holds(m) {
		t.Error("a heartbeat from a live read was ignored")
	}
	now = now.Add(2 * time.Minute)
	m.Confirm(n, rules, now)
	if m.NeedsLiveRead(n, rules, now) || !holds(m) {
		t.Error("confirmed silence needs another live read or does not hold the node")
	}
	if n = withHeartbeat(n, noon.Add(time.Second)); !m.ObserveHeartbeats(n, rules, now) {
		t.Error("a revived reporter did not trigger a reconcile")
	}
	if holds(m) {
		t.Error("the node is still held after its reporter returned")
	}
}

func TestSilenceDuringObservationGapIsIgnored(t *testing.T) {
	rules, n, now := rulesWithMaxAge(t), nodeNamed("a", "True"), noon
	var blind time.Time
	m := &ObservationCache{BlindUntil: func() time.Time { return blind }}
	m.NeedsLiveRead(n, rules, now)
	blind = noon.Add(5 * time.Minute)
	for _, tc := range []struct {
		after time.Duration
		want  bool
	}{{5 * time.Minute, false}, {6 * time.Minute, false}, {6*time.Minute + time.Second, true}} {
		if got := m.NeedsLiveRead(n, rules, now.Add(tc.after)); got != tc.want {
			t.Errorf("%s after the last heartbeat, with a gap until minute 5: NeedsLiveRead returned %v", tc.after, got)
		}
	}
}

func TestUnobservedAndDeletedNodesHaveNoHistory(t *testing.T) {
	rules, n := rulesWithMaxAge(t), nodeNamed("a", "True")
	m := &ObservationCache{}
	if m.ObserveHeartbeats(n, rules, noon) || len(m.histories) > 0 {
		t.Error("a node that was never reconciled has a history")
	}
	m.Observe(n, rules, taints.Agent{}, noon)
	m.Forget(n.Name)
	if len(m.histories) > 0 {
		t.Error("a deleted node still has a history")
	}
}

func TestSparedNodeIsRequeuedWhenSlotIsFree(t *testing.T) {
	r := ruleOf("A")
	r.Spec.MaxTainted = new(intstr.FromInt32(1))
	rules := rulesOf(t, r)
	m := &ObservationCache{}
	nodes := map[string]*corev1.Node{}
	decide := func(name string, status corev1.ConditionStatus) (requeue []string) {
		n := nodes[name].DeepCopy()
		n.Status.Conditions[0].Status = status
		d := taints.Decide(n, rules, m.Observe(n, rules, taints.Agent{}, noon))
		nodes[name] = applyDecision(n, d)
		return m.RecordDecision(nodes[name], rules, d, time.Now())
	}
	for _, name := range []string{"a", "b"} {
		nodes[name] = nodeNamed(name, "True")
		decide(name, "True")
	}
	m.Rebuild(rules, []*corev1.Node{nodes["a"], nodes["b"]})
	decide("b", "False")
	decide("a", "False")
	if len(nodes["b"].Spec.Taints) != 1 || len(nodes["a"].Spec.Taints) != 0 || !m.Spares(r.UID, "a") {
		t.Fatalf("want b tainted and a spared; got taints of b %v, taints of a %v, a spared %v", nodes["b"].Spec.Taints, nodes["a"].Spec.Taints, m.Spares(r.UID, "a"))
	}
	if requeue := decide("b", "True"); !slices.Equal(requeue, []string{"a"}) {
		t.Errorf("got requeued nodes %v, want only the spared node", requeue)
	}
	decide("b", "False")
	decide("a", "False")
	if len(nodes["a"].Spec.Taints) != 1 {
		t.Error("the slot was not kept for the requeued node")
	}
	if requeue := m.Forget("a"); !slices.Equal(requeue, []string{"b"}) {
		t.Errorf("got requeued nodes %v, want only the spared node", requeue)
	}
}

// objects returns the same verdict for all objects.
type objects struct{ ready corev1.ConditionStatus }

func (o *objects) Require([]readinessv1alpha1.NodeReadinessRule) {}
func (o *objects) Verdict(*corev1.Node, readinessv1alpha1.ObjectRequirement) (corev1.ConditionStatus, string) {
	return o.ready, ""
}

func TestJoinedNodeIsNewUntilObjectsAreRead(t *testing.T) {
	rule := ruleOf("A")
	rule.Spec.Objects = []readinessv1alpha1.ObjectRequirement{{Name: "driver"}}
	rules, found := rulesOf(t, rule), &objects{}
	m := &ObservationCache{Objects: found}
	held := func(n *corev1.Node) bool {
		decision := taints.Decide(n, rules, m.Observe(n, rules, taints.Agent{}, noon))
		m.RecordDecision(n, rules, decision, time.Now())
		return decision.TaintsChanged
	}
	there, joined := nodeNamed("there", "True"), nodeNamed("joined", "True")
	joined.UID = "joined"
	m.Join(joined)
	if held(there) || !held(joined) || !held(joined) {
		t.Error("while the object is unread, want only the joined node held")
	}
	found.ready = corev1.ConditionTrue
	if held(joined) {
		t.Error("the node is held although the object is ready")
	}
	found.ready = "" // as if an edited rule required another object
	if held(joined) {
		t.Error("the node still counts as new after a full evaluation")
	}
	again := joined.DeepCopy()
	again.UID = "again"
	m.Join(joined)
	if held(again) {
		t.Error("a different node with the same name counts as the joined node")
	}
}
