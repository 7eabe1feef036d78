package scenarios

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// harms makes version 1.0.0 break a node, and any other version cure it.
func (f *fixture) harms(t *testing.T, node string) {
	f.agents.setBehavior(node, func(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
		if p.Status != nodewrightv1alpha1.StatusComplete || planned.Admission.Outcome != "" {
			return
		}
		healthy := corev1.ConditionTrue
		if planned.Packages[0].Spec.Version == "1.0.0" {
			healthy = corev1.ConditionFalse
		}
		f.setCondition(t, node, fettlev1alpha1.ConditionHealthy, healthy)
		time.Sleep(time.Second) // watches of different kinds have no order
	})
}

// recreateNodeWright does what kubectl replace --force does.
func (f *fixture) recreateNodeWright(t *testing.T, nw *nodewrightv1alpha1.NodeWright) {
	t.Helper()
	must.NoError(t, f.Delete(t.Context(), nw.DeepCopy()))
	await.That(t, "the deletion", func() bool {
		return apierrors.IsNotFound(f.Get(t.Context(), client.ObjectKeyFromObject(nw), nw.DeepCopy()))
	})
	f.settle()
	f.create(t, nw.DeepCopy())
}

func (f *fixture) assertNotAdmitted(t *testing.T, node, nodeWright string) {
	t.Helper()
	f.settle()
	if f.admissionOf(t, node, nodeWright) != nil {
		t.Fatalf("node %s got the package", node)
	}
}

func TestFailedGateSurvivesTheRecreationOfItsNodeWright(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, c := range map[string]struct {
		nw    *nodewrightv1alpha1.NodeWright
		after time.Duration
	}{
		"halted":                 {nodeWright("bad", withInterrupt, withPolicy("careful")), gateTimeout + time.Minute},
		"before the gate failed": {nodeWright("bad", withInterrupt, withPolicy("careful")), time.Minute},
		"without batches":        {nodeWright("bad", withInterrupt, withBudget(1)), gateTimeout + time.Minute},
		"without an interrupt":   {nodeWright("bad", withBudget(1)), time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				f.createNodes(t, 2)
				f.harms(t, "n0")
				f.create(t, batchedPolicy("careful"), c.nw.DeepCopy())
				f.startController(t)
				time.Sleep(c.after)
				cordoned := f.node(t, "n0").Spec.Unschedulable
				f.recreateNodeWright(t, c.nw)
				if f.node(t, "n0").Spec.Unschedulable != cordoned {
					t.Error("the harmed node was uncordoned")
				}
				f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusErroring, "0/2")
				f.assertNotAdmitted(t, "n1", "bad")

				f.setVersion(t, "bad", "2.0.0")
				f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, "2/2")
				f.settle()
				if n := f.node(t, "n0"); n.Spec.Unschedulable || n.Annotations[nodemeta.BaselineAnnotation] != "" {
					t.Errorf("the cured node has unschedulable=%t and the annotations %v", n.Spec.Unschedulable, n.Annotations)
				}
			})
		})
	}
}

func TestDamageBeforeTheRecreationOfANodeWrightHaltsItsSuccessor(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 4)
		for _, node := range []string{"n0", "n1", "n2"} {
			f.harms(t, node)
		}
		f.create(t, nodeWright("bad", withInterrupt, withBudget(3)))
		f.startController(t)
		time.Sleep(time.Minute) // the health gate has not timed out yet
		f.recreateNodeWright(t, nodeWright("bad", withInterrupt, withBudget(4)))
		f.assertNotAdmitted(t, "n3", "bad")
		f.awaitCondition(t, "bad", status.Halted, status.NodesHarmed)
		f.setVersion(t, "bad", "2.0.0")
		f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, "4/4")
	})
}

func TestLostNodesWithOneNameHaltTheRollout(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.agents.setBehavior("n0", neverFinishes)
		f.create(t, nodeWright("bad", withInterrupt))
		f.startController(t)
		for range 3 {
			time.Sleep(2 * time.Minute)
			must.NoError(t, f.Delete(t.Context(), f.node(t, "n0")))
			time.Sleep(time.Minute)
			f.createNodes(t, 1)
		}
		f.assertNotAdmitted(t, "n0", "bad")
		f.awaitCondition(t, "bad", status.Halted, status.NodesHarmed)
	})
}

func TestClosedObjectGateSurvivesTheRecreationOfItsNodeWright(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.agents.setBehavior("n0", neverFinishes)
		f.setRouter(t, 1)
		nw := nodeWright("bad", withBudget(1))
		f.create(t, routerGatePolicy(), nw.DeepCopy())
		f.startController(t)
		f.settle()
		f.setRouter(t, 0)
		f.settle()
		f.agents.setBehavior("n0", nil)
		f.awaitCondition(t, "bad", status.PolicyHolds, string(planner.GateClosed))
		f.recreateNodeWright(t, nw)
		f.assertNotAdmitted(t, "n1", "bad")
		f.setVersion(t, "bad", "2.0.0")
		f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, "2/2")
	})
}

func TestVanishedNodeFailsItsBatch(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	announce := func(t *testing.T, f *fixture) {
		f.patch(t, f.node(t, "n0"), foreignWork["Karpenter"].starts)
		f.settle()
	}
	remove := func(t *testing.T, f *fixture) { must.NoError(t, f.Delete(t.Context(), f.node(t, "n0"))) }
	for name, c := range map[string]struct {
		vanish  func(*testing.T, *fixture, *agent, *simcluster.Controller)
		neutral bool
	}{
		"deleted": {vanish: func(t *testing.T, f *fixture, _ *agent, _ *simcluster.Controller) { remove(t, f) }},
		"never returns": {vanish: func(_ *testing.T, _ *fixture, a *agent, _ *simcluster.Controller) {
			a.kill()
			time.Sleep(31 * time.Minute)
		}},
		"deleted while no controller runs": {vanish: func(t *testing.T, f *fixture, _ *agent, leader *simcluster.Controller) {
			leader.Stop()
			remove(t, f)
			f.startController(t)
		}},
		"broken, then removed by an autoscaler": {vanish: func(t *testing.T, f *fixture, _ *agent, _ *simcluster.Controller) {
			f.setCondition(t, "n0", "Ready", "False")
			announce(t, f)
			remove(t, f)
		}},
		"scaled down while healthy": {neutral: true, vanish: func(t *testing.T, f *fixture, _ *agent, _ *simcluster.Controller) {
			announce(t, f)
			f.setCondition(t, "n0", "Ready", "Unknown")
			f.settle()
			remove(t, f)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				agents := f.createNodes(t, 3)
				f.agents.setBehavior("n0", neverFinishes)
				nw := nodeWright("bad", withInterrupt, withPolicy("careful"))
				f.create(t, batchedPolicy("careful"), nw.DeepCopy())
				leader := f.startController(t)
				f.settle()
				c.vanish(t, f, agents[0], leader)
				if c.neutral {
					f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, "2/2")
					return
				}
				f.awaitCondition(t, "bad", status.Halted, status.BatchesFailed)
				f.awaitCondition(t, "bad", status.NodesFailed, status.NodesFailed)
				must.NoError(t, client.IgnoreNotFound(f.Delete(t.Context(), agents[0].node)))
				f.settle()
				f.recreateNodeWright(t, nw)
				f.awaitCondition(t, "bad", status.Halted, status.BatchesFailed)
				f.assertNotAdmitted(t, "n1", "bad")

				f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: "bad"})
				f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, "2/2")
			})
		})
	}
}

func TestDeadNodeFailsAfterItsNodeWrightIsRestored(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		nodes := f.sim.StartFleet(fleet.Options{
			Nodes: 2, Labels: map[string]string{"pool": "a"}, Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Minute }},
		})
		nw := nodeWright("bad", withInterrupt, withBudget(1))
		leader := f.startController(t)
		f.settle()
		f.create(t, nw.DeepCopy())
		f.settle()
		must.NoError(t, nodes.KillNode(t.Context(), 0))
		leader.Stop()
		f.edit(t, "bad", func(nw *nodewrightv1alpha1.NodeWright) { nw.Finalizers = nil })
		f.recreateNodeWright(t, nw)
		f.startController(t)
		f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusErroring, "0/2")
		f.assertNotAdmitted(t, nodes.Name(1), "bad")

		must.NoError(t, nodes.RestoreNode(t.Context(), 0))
		f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, "2/2")
	})
}

func TestOpenGateSurvivesTheLossOfTheHostWork(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.harms(t, "n0")
		f.create(t, nodeWright("bad", withInterrupt, withBudget(1)))
		leader := f.startController(t)
		time.Sleep(2 * time.Minute)
		leader.Stop()
		must.NoError(t, f.Delete(t.Context(), f.work(t, "n0")))
		f.startController(t)
		f.assertNotAdmitted(t, "n1", "bad")
		if !f.node(t, "n0").Spec.Unschedulable {
			t.Error("the harmed node was uncordoned")
		}
	})
}
