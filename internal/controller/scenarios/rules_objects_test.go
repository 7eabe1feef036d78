package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// requireObjects makes a rule require these objects and no conditions.
func requireObjects(objects ...readinessv1alpha1.ObjectRequirement) func(*rule) {
	return func(r *rule) { r.Spec.Conditions, r.Spec.Objects = nil, objects }
}

// waitForHeldByObject waits until the rule's status has the given object result and the node has the rule's taint.
func (f *fixture) waitForHeldByObject(t *testing.T, node, rule string, ready corev1.ConditionStatus, message string) {
	t.Helper()
	f.waitForObjectResult(t, rule, node, ready, message)
	await.That(t, fmt.Sprintf("rule %s holds node %s", rule, node), func() bool {
		return taintedWith("r.example.com/" + rule)(f.node(t, node))
	})
}

// waitForObjectResult waits until the rule's status has the given object result for the node.
func (f *fixture) waitForObjectResult(t *testing.T, rule, node string, ready corev1.ConditionStatus, message string) {
	t.Helper()
	var seen []readinessv1alpha1.NodeEvaluation
	defer func() {
		if t.Failed() {
			t.Logf("last observed: %+v", seen)
		}
	}()
	await.That(t, fmt.Sprintf("rule %s has an object result for node %s: %s, %q", rule, node, ready, message), func() bool {
		seen = f.getRule(t, rule).Status.NodeEvaluations
		return slices.ContainsFunc(seen, func(e readinessv1alpha1.NodeEvaluation) bool {
			return e.NodeName == node && slices.ContainsFunc(e.ObjectResults, func(o readinessv1alpha1.ObjectResult) bool {
				return o.Ready == ready && strings.Contains(o.Message, message)
			})
		})
	})
}

// waitForRelease waits until the node does not have the rule's taint.
func (f *fixture) waitForRelease(t *testing.T, node, rule string) {
	t.Helper()
	await.That(t, fmt.Sprintf("rule %s releases node %s", rule, node), func() bool {
		return !taintedWith("r.example.com/" + rule)(f.node(t, node))
	})
}

func configMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{Namespace: metav1.NamespaceDefault, Name: name}
}

func configMapExists(name string) readinessv1alpha1.ObjectRequirement {
	return readinessv1alpha1.ObjectRequirement{Name: name, Object: &readinessv1alpha1.ReadyObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: metav1.NamespaceDefault, Name: name}}
}

func TestRuleObjects(t *testing.T) {
	t.Parallel()
	withController(t, "an invalid hint is reported immediately", func(t *testing.T, f *fixture) {
		f.addNode(t, "a", "gates")
		f.create(t, configMap("license"))
		f.createRule(t, "hint", "gates", requireObjects(readinessv1alpha1.ObjectRequirement{
			Name: "x", Object: &readinessv1alpha1.ReadyObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: "default", Name: "license", StatusHint: "has-status"},
		}))
		f.waitForHeldByObject(t, "a", "hint", "Unknown", `hint "has-status" is unknown`)
		f.editRule(t, "hint", func(r *rule) { r.Spec.Objects[0].Object.StatusHint = "" })
		f.waitForRelease(t, "a", "hint")
		f.editRule(t, "hint", func(r *rule) { r.Spec.Objects[0].Object.Namespace = "" })
		f.waitForHeldByObject(t, "a", "hint", "Unknown", "is namespaced")
		f.objects(t).remove("rule/hint")
		f.waitForRelease(t, "a", "hint")
	})

	withController(t, "an allocatable resource", func(t *testing.T, f *fixture) {
		f.addNode(t, "a", "gates")
		f.addNode(t, "b", "gates")
		f.createRule(t, "gpus", "gates", requireObjects(readinessv1alpha1.ObjectRequirement{
			Name: "gpus", Allocatable: &readinessv1alpha1.AllocatableResource{Resource: "nvidia.com/gpu", AtLeast: resource.MustParse("8")},
		}))
		f.waitForHeldByObject(t, "a", "gpus", "False", "has no allocatable nvidia.com/gpu")
		setAllocatable := func(node, n string) {
			t.Helper()
			f.patch(t, f.node(t, node), `{"status":{"capacity":{"nvidia.com/gpu":"8"},"allocatable":{"nvidia.com/gpu":"`+n+`"}}}`, "status")
		}
		setAllocatable("a", "8")
		f.waitForRelease(t, "a", "gpus")
		f.waitForHeldByObject(t, "b", "gpus", "False", "has no allocatable nvidia.com/gpu")
		setAllocatable("a", "7")
		f.waitForHeldByObject(t, "a", "gpus", "False", "has 7 allocatable nvidia.com/gpu, but the rule requires 8")
		setAllocatable("a", "8")
		setAllocatable("b", "8")
		f.waitForRelease(t, "a", "gpus")
		f.waitForRelease(t, "b", "gpus")
	})
}

func TestHintsMayUseAnotherPrefix(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.startController(t, func(o *controller.Options) {
			o.StatusHintPrefixes = append(o.StatusHintPrefixes, "operator.example.com")
		})
		license := configMap("license")
		license.Annotations = map[string]string{"operator.example.com/status-hint": "has-ready-condition"}
		f.create(t, license)
		f.addNode(t, "a", "gates")
		f.createRule(t, "prefixed", "gates", requireObjects(configMapExists("license")))
		f.waitForHeldByObject(t, "a", "prefixed", "Unknown", "condition Ready is not set yet")
		license.Annotations = map[string]string{"elsewhere.example.com/status-hint": "has-ready-condition"}
		must.NoError(t, f.Update(t.Context(), license))
		f.waitForRelease(t, "a", "prefixed")
	})
}

func TestUnreadObjectDoesNotTaintAReadyNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Resource == "configmaps" {
				time.Sleep(time.Second)
			}
			return nil
		}})
		f.create(t, configMap("license"), configMap("another"))
		f.addNode(t, "a", "gates")
		f.createRule(t, "gated", "gates", requireObjects(configMapExists("license")))
		first := f.startController(t)
		waitForReady := func(nodes int32) {
			t.Helper()
			f.waitForRuleStatus(t, "gated", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: nodes, Ready: nodes})
		}
		waitForReady(1)
		f.sim.OnWrite(func(write memapi.Write) {
			if n, ok := write.New.(*corev1.Node); ok && n.Name == "a" && len(n.Spec.Taints) > 0 {
				t.Errorf("a ready node was tainted: %s", taintsOf(n))
			}
		})
		step(t, "the controller restarts", func() {
			first.Stop()
			f.startController(t)
			f.addNode(t, "b", "gates")
			waitForReady(2)
		})
		step(t, "the rule gets another object", func() {
			f.editRule(t, "gated", requireObjects(configMapExists("license"), configMapExists("another")))
			waitForReady(2)
			f.settle()
		})
	})
}

// Only the rules that need the hanging API wait, and only for a limited time. A ready node is not tainted in the meantime.
func TestHangingObjectAPIDelaysOnlyItsRules(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.sim.ControllerConn.SetFaults(memapi.Faults{Hangs: func(r memapi.Request) bool { return r.Resource == "statefulsets" }})
		stop := f.startController(t).Stop
		const waits, other, late = "r.example.com/waits", "r.example.com/other", "r.example.com/late"
		f.addNode(t, "a", "hanging")
		versions := f.watchNode(t, "a")
		// before reads node versions until one has the taint key, and fails if any of them has the taint not.
		before := func(key, not string) {
			t.Helper()
			for _, n := range readUntil(t, versions, "node a has "+key, taintedWith(key)) {
				if taintedWith(not)(n) {
					t.Fatalf("taint %s was added before %s: %s", not, key, taintsOf(n))
				}
			}
		}

		f.waitForHost(t, f.node(t, "a"))
		f.createRule(t, "waits", "hanging", requireObjects(readinessv1alpha1.ObjectRequirement{
			Name: "license", Object: &readinessv1alpha1.ReadyObject{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: "default", Name: "a"},
		}))
		f.createRule(t, "other", "hanging")
		before(other, waits)
		f.editRule(t, "other", func(r *rule) { r.Spec.Suspend = true })
		f.waiter().Observed(t, "the other rule is suspended", func() (bool, string) {
			r := f.getRule(t, "other")
			return r.Status.ObservedGeneration == r.Generation, fmt.Sprint(r.Status.Conditions)
		})
		if n := f.node(t, "a"); taintedWith(waits)(n) {
			t.Errorf("the suspension was delayed by the wait for the object: %s", taintsOf(n))
		}
		readUntil(t, versions, "the wait for the object times out and the node is tainted", taintedWith(waits))
		f.waitForObjectResult(t, "waits", "a", corev1.ConditionUnknown, "StatefulSet default/a: ")
		f.waitForRuleStatus(t, "waits", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Held: 1})

		// After a restart, held nodes stay held and other rules do not wait.
		stop()
		f.addNode(t, "b", "hanging")
		versions = f.watchNode(t, "b")
		f.createRule(t, "late", "hanging")
		f.startController(t)
		before(late, waits)
		if n := f.node(t, "a"); !taintedWith(waits)(n) {
			t.Errorf("the restart released a node: %s", taintsOf(n))
		}
		readUntil(t, versions, "the wait for the object times out and the node is tainted", taintedWith(waits))
	})
}
