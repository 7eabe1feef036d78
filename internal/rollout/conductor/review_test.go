package conductor

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/rollout"
	"github.com/fettle-dev/fettle/test/await"
)

// What would have kept a node out keeps it out also when it comes while the node waits in line.
func TestWhoWaitsInLineIsJudgedAgain(t *testing.T) {
	w := newWorld(t)
	w.nodes(t, 5)
	w.agents.on(t, "n0", stays)
	l := w.lead(t)
	l.pace.enter("other", "slow") // has the only place
	w.create(t, nodeWright("loud", interrupted))
	waits := func(node string, why rollout.Reason) {
		t.Helper()
		await.That(t, node+" to wait for "+string(why), func() bool {
			if why == rollout.Turn { // it is told by the pass that the node before it would cause
				l.Wake()
			}
			s, _ := l.board.get(node, "loud")
			return s.wait.Reason == why && (s.grant != nil) == (why == rollout.Turn)
		})
	}
	change := func(node string, how func(*corev1.Node)) {
		t.Helper()
		waits(node, rollout.Turn)
		await.That(t, node+" to be changed", func() bool { n := w.node(t, node); how(n); return w.Update(t.Context(), n) == nil })
	}
	change("n4", func(n *corev1.Node) { n.Labels[nodewrightv1alpha1.IgnoreLabel] = "true" })
	waits("n4", rollout.Ignored)
	change("n3", func(n *corev1.Node) {
		n.Spec.Taints = []corev1.Taint{{Key: "example.com/busy", Effect: corev1.TaintEffectNoSchedule}}
	})
	waits("n3", rollout.TaintNotTolerable)

	change("n2", func(n *corev1.Node) { n.Labels["first"] = "true" })
	earlier := nodeWright("earlier", func(spec *nodewrightv1alpha1.NodeWrightSpec) { spec.NodeSelectors.MatchLabels["first"] = "true" })
	earlier.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
	w.create(t, earlier)
	waits("n2", rollout.Earlier)

	w.create(t, &fettlev1alpha1.FleetPolicy{ObjectMeta: metav1.ObjectMeta{Name: fettlev1alpha1.FleetPolicyName},
		Spec: fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromInt32(1)}}})
	w.agents.on(t, "n1", stays)
	var in, out string
	await.That(t, "one of the last two to wait for the budget", func() bool {
		if in, out = "n0", "n1"; !spent(l, out) {
			in, out = out, in
		}
		return spent(l, out)
	})

	l.pace.leave("slow")
	await.That(t, "the other to be worked on", func() bool { a := w.admissionOf(t, in, "loud"); return a != nil && a.Drained })
	for _, node := range []string{out, "n2", "n3", "n4"} {
		if w.admissionOf(t, node, "loud") != nil {
			t.Errorf("%s was let in", node)
		}
	}
}

func spent(l *leader, node string) bool {
	s, _ := l.board.get(node, "loud")
	return s.grant == nil && s.wait.Reason == rollout.BudgetSpent
}
