package scenarios

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/intstr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// oneSlot leaves the controller so few workers that it writes one admission at a time.
func oneSlot(o *controller.Options) { o.Concurrency = 4 }

// Admissions leave most workers free for nodes that have started, but no node waits for another node's work.
func TestBatchStartsAtAPIServerSpeed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		nodes := []string{"n0", "n1", "n2", "n3", "n4"}
		f.createNodes(t, len(nodes))
		for _, node := range nodes {
			f.agents.setBehavior(node, neverFinishes)
		}
		f.create(t, nodeWright("long", withInterrupt))
		var inFlight atomic.Int32
		f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Verb == "create" && r.Resource == "hostworks" {
				if inFlight.Add(1) > 1 {
					t.Error("more than one of four workers wrote admissions concurrently")
				}
				time.Sleep(100 * time.Millisecond)
				inFlight.Add(-1)
			}
			return nil
		}})
		f.startController(t, oneSlot)
		for _, node := range nodes {
			await.That(t, node+" to be drained", func() bool { a := f.admissionOf(t, node, "long"); return a != nil && a.Drained })
		}
	})
}

// Anything that would have prevented a grant also revokes it while the node is queued.
func TestQueuedGrantIsReevaluated(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 6, func(i int, n *corev1.Node) {
			if i > 0 {
				n.Labels["pool"] = "later"
			}
		})
		f.agents.setBehavior("n0", neverFinishes)
		f.create(t, nodeWright("loud", withInterrupt))
		slow, release := context.WithCancel(t.Context())
		defer release()
		f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Verb == "create" && r.Resource == "hostworks" {
				<-slow.Done() // the first admission keeps the only slot
			}
			return nil
		}})
		f.startController(t, oneSlot)
		f.settle()
		for _, node := range []string{"n1", "n2", "n3", "n4", "n5"} {
			f.patch(t, f.node(t, node), `{"metadata":{"labels":{"pool":"a"}}}`)
		}
		f.settle()
		change := func(node string, how func(*corev1.Node)) {
			t.Helper()
			await.That(t, node+" to be changed", func() bool { n := f.node(t, node); how(n); return f.Update(t.Context(), n) == nil })
		}
		change("n4", func(n *corev1.Node) { n.Labels[nodewrightv1alpha1.IgnoreLabel] = "true" })
		f.awaitReport(t, "loud", status.NodesIgnored)
		change("n3", func(n *corev1.Node) {
			n.Spec.Taints = []corev1.Taint{{Key: "example.com/busy", Effect: corev1.TaintEffectNoSchedule}}
		})
		f.awaitReport(t, "loud", string(planner.TaintNotTolerable))

		change("n2", func(n *corev1.Node) { n.Labels["first"] = "true" })
		earlier := nodeWright("earlier", func(spec *nodewrightv1alpha1.NodeWrightSpec) { spec.NodeSelectors.MatchLabels["first"] = "true" })
		earlier.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
		f.create(t, earlier)
		f.settle()

		f.create(t, &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName,
			Spec: fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{MaxUnavailable: intstr.FromInt32(2)}}})
		f.agents.setBehavior("n1", neverFinishes)
		f.agents.setBehavior("n5", neverFinishes)
		f.settle()

		release()
		f.awaitCondition(t, "loud", status.PolicyHolds, string(planner.BudgetSpent))
		f.settle()
		in, out := "n1", "n5"
		if f.admissionOf(t, in, "loud") == nil {
			in, out = out, in
		}
		await.That(t, "one of the last two nodes to be drained", func() bool { a := f.admissionOf(t, in, "loud"); return a != nil && a.Drained })
		for _, node := range []string{out, "n2", "n3", "n4"} {
			if f.admissionOf(t, node, "loud") != nil {
				t.Errorf("%s was admitted", node)
			}
		}
	})
}

// A batch whose admissions could not be written has not started, so a gate that closes in the meantime blocks it.
func TestUnwritableGrantIsReevaluated(t *testing.T) {
	t.Parallel()
	for reason, obstacle := range map[string]struct {
		pullSecret string
		faults     memapi.Faults
	}{
		status.Unsealed: {pullSecret: "missing"},
		status.Denied:   {faults: denyWrites("hostworks")},
	} {
		t.Run(reason, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				f.createNodes(t, 2, func(i int, n *corev1.Node) { n.Labels["pool"] = []string{"b", "a"}[i] })
				policy := batchedPolicy("careful")
				policy.Spec.ResetBatchStateOnCompletion = new(false)
				f.setRouter(t, 1)
				f.create(t, routerGatePolicy(), policy, nodeWright("loud", withInterrupt, withPolicy("careful")))
				l := f.startController(t)
				f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
				l.Stop()
				n := f.node(t, "n0")
				n.Labels["pool"] = "a"
				if err := f.Update(t.Context(), n); err != nil {
					t.Fatal(err)
				}
				f.sim.ControllerConn.SetFaults(obstacle.faults)
				f.startController(t, func(o *controller.Options) { o.ImagePullSecret = obstacle.pullSecret })
				f.awaitCondition(t, "loud", status.Blocked, reason)
				f.setRouter(t, 0)
				f.awaitCondition(t, "loud", status.PolicyHolds, string(planner.GateClosed))
				await.That(t, "the grant to be revoked", func() bool {
					return apimeta.FindStatusCondition(f.get(t, "loud").Status.Conditions, status.Blocked) == nil
				})
			})
		})
	}
}
