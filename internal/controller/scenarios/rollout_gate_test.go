package scenarios

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// setRouter creates or changes the object that routerGatePolicy requires, and lets the controller see it.
func (f *fixture) setRouter(t *testing.T, available int32) {
	t.Helper()
	router := &appsv1.Deployment{Namespace: "inference", Name: "router"}
	must.NoError(t, client.IgnoreAlreadyExists(f.Create(t.Context(), router.DeepCopy())))
	router.Status = appsv1.DeploymentStatus{
		ObservedGeneration: 1, Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: available, AvailableReplicas: available,
		Conditions: []appsv1.DeploymentCondition{{Type: appsv1.DeploymentAvailable, Status: corev1.ConditionTrue}},
	}
	must.NoError(t, f.Status().Update(t.Context(), router))
	synctest.Wait()
}

// gateTimeout is the default timeout of the health gate.
const gateTimeout = 10 * time.Minute

func routerGatePolicy() *fettlev1alpha1.FleetPolicy {
	policy := &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName}
	policy.Spec.HealthGate = &fettlev1alpha1.HealthGate{
		Objects: []fettlev1alpha1.GateObject{{APIVersion: "apps/v1", Kind: "Deployment", Namespace: "inference", Name: "router"}}}
	return policy
}

// A gate object that the last batch breaks halts the rollout, but does not block the version that fixes it.
func TestBrokenGateObjectHaltsRolloutUntilNewVersion(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.agents.setBehavior("n1", neverFinishes)
		f.create(t, routerGatePolicy(), batchedPolicy("careful"), nodeWright("calm", withPolicy("careful")))
		f.setRouter(t, 1)
		l := f.startController(t)
		await.That(t, "the last node to be admitted", func() bool { return f.admissionOf(t, "n1", "calm") != nil })
		f.setRouter(t, 0)
		f.settle()
		f.agents.setBehavior("n1", nil)
		time.Sleep(gateTimeout)
		f.awaitCondition(t, "calm", status.Halted, status.BatchesFailed)
		f.awaitCondition(t, "calm", status.PolicyHolds, string(planner.GateClosed))
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusWaiting, "2/2")
		if why := apimeta.FindStatusCondition(f.get(t, "calm").Status.Conditions, status.Halted).Message; !strings.Contains(why, "router") {
			t.Errorf("Halted message = %q, want it to name the router", why)
		}
		await.That(t, "the metrics to show the halt", func() bool {
			return slices.Equal(gauges(t, l, "nodewright_rollout_should_stop"), []float64{1})
		})
		f.edit(t, "calm", func(nw *nodewrightv1alpha1.NodeWright) {
			p := nw.Spec.Packages["tuning"]
			p.Version = "2.0.0"
			nw.Spec.Packages["tuning"] = p
		})
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "2/2")
	})
}

// The next node waits until the previous ones are as healthy as before and the gate's objects are ready. A node that
// times out fails and stays cordoned.
func TestRolloutWaitsForHealthGate(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.setCondition(t, "n0", "fettle.dev/Healthy", "True")
		f.create(t, batchedPolicy("careful"), &fettlev1alpha1.FleetPolicy{Name: fettlev1alpha1.FleetPolicyName,
			Spec: fettlev1alpha1.FleetPolicySpec{HealthGate: &fettlev1alpha1.HealthGate{}}})
		f.agents.setBehavior("n0", func(planned *fettlev1alpha1.PlannedWork, _ *fettlev1alpha1.WorkProgress) {
			if planned.Admission.Drained && planned.Admission.Outcome == "" {
				f.setCondition(t, "n0", "fettle.dev/Healthy", "False")
				time.Sleep(time.Second) // this agent reports no check results, and watches of different kinds have no order
			}
		})
		f.create(t, nodeWright("loud", withInterrupt, withPolicy("careful")))
		f.startController(t)
		time.Sleep(gateTimeout - margin)
		if apimeta.IsStatusConditionTrue(f.get(t, "loud").Status.Conditions, status.Halted) {
			t.Error("the rollout halted before the timeout of the gate")
		}
		f.awaitCondition(t, "loud", status.Halted, status.BatchesFailed)
		if n := f.node(t, "n0"); !n.Spec.Unschedulable || f.admissionOf(t, "n0", "loud").Outcome != "" {
			t.Error("the unhealthy node is schedulable or its admission is closed")
		}
		if f.admissionOf(t, "n1", "loud") != nil {
			t.Error("the next node was admitted while the previous one is unhealthy")
		}
		f.agents.setBehavior("n0", nil)
		f.setCondition(t, "n0", "fettle.dev/Healthy", "True")
		await.That(t, "the healthy node to be uncordoned", func() bool {
			return f.admissionOf(t, "n0", "loud").Outcome == fettlev1alpha1.AdmissionSucceeded && !f.node(t, "n0").Spec.Unschedulable
		})
	})
}

func TestClosedObjectGateSurvivesTheLossOfItsOnlyNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.agents.setBehavior("n0", neverFinishes)
		f.setRouter(t, 1)
		f.create(t, routerGatePolicy(), nodeWright("bad", withInterrupt, withBudget(1)))
		f.startController(t)
		f.settle()
		f.setRouter(t, 0)
		f.settle()
		must.NoError(t, f.Delete(t.Context(), f.node(t, "n0")))
		f.assertNotAdmitted(t, "n1", "bad")
		f.setRouter(t, 1)
		f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, "1/1")
	})
}

func TestClosedObjectGateOutlastsItsOnlyNode(t *testing.T) {
	t.Parallel()
	remedies := map[string]func(*testing.T, *fixture){
		"until the object recovers": func(t *testing.T, f *fixture) { f.setRouter(t, 1) },
		"until the batches are reset": func(t *testing.T, f *fixture) {
			f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: "bad"})
		},
	}
	for name, remedy := range remedies {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				f.createNodes(t, 2)
				f.agents.setBehavior("n0", neverFinishes)
				f.setRouter(t, 1)
				f.create(t, routerGatePolicy(), nodeWright("bad", withInterrupt, withBudget(1)))
				f.startController(t)
				f.settle()
				f.setRouter(t, 0)
				f.agents.setBehavior("n0", nil)
				f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusWaiting, "1/2")
				must.NoError(t, f.Delete(t.Context(), f.node(t, "n0")))
				f.assertNotAdmitted(t, "n1", "bad")
				remedy(t, f)
				f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, "1/1")
			})
		})
	}
}
