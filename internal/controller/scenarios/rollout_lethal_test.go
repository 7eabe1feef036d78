package scenarios

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestNodeThatDiesUnderADeletedNodeWrightHaltsItsSuccessor(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, deleted := range map[string]bool{"it never returns": false, "it is deleted": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				nodes := f.sim.StartFleet(fleet.Options{
					Nodes: 3, Labels: map[string]string{"pool": "a"}, Work: &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Minute }},
				})
				nw := nodeWright("bad", withInterrupt, withPolicy("careful"))
				start := time.Now()
				leader := f.startController(t)
				f.settle()
				f.create(t, batchedPolicy("careful"), nw.DeepCopy())
				for f.admissionOf(t, nodes.Name(1), "bad") == nil && time.Since(start) < time.Hour { // the second batch
					f.settle()
				}
				f.settle()
				must.NoError(t, nodes.KillNode(t.Context(), 1))
				must.NoError(t, f.Delete(t.Context(), nw.DeepCopy()))
				f.settle()
				if deleted {
					must.NoError(t, f.Delete(t.Context(), f.node(t, nodes.Name(1))))
				}
				time.Sleep(50 * time.Minute)
				leader.Stop()
				f.startController(t)
				f.create(t, nw.DeepCopy())
				f.awaitCondition(t, "bad", status.Halted, status.BatchesFailed)
				f.assertNotAdmitted(t, nodes.Name(2), "bad")

				f.setVersion(t, "bad", "2.0.0")
				want := "2/2"
				if !deleted {
					must.NoError(t, nodes.RestoreNode(t.Context(), 1))
					want = "3/3"
				}
				f.awaitStatus(t, "bad", nodewrightv1alpha1.StatusComplete, want)
			})
		})
	}
}

func TestHarmedNodeThatIsDeletedWhileItWaitsHaltsTheRollout(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		t := p.t
		f := p.f
		p.harmFirstNode()
		p.leader.Stop()

		nw := &nodewrightv1alpha1.NodeWright{}
		must.NoError(t, f.Get(t.Context(), client.ObjectKey{Name: p.name}, nw))
		must.NoError(t, f.Patch(t.Context(), nw, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
		must.NoError(t, f.Delete(t.Context(), nw))
		nw = &nodewrightv1alpha1.NodeWright{Spec: nw.Spec,
			Name: p.name, Annotations: map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}}
		f.create(t, nw)
		leader := f.startController(t)
		time.Sleep(5 * time.Minute)
		leader.Stop()
		p.remove("hostwork/" + p.Name(0))
		f.startController(t)
		time.Sleep(time.Minute)

		p.deleteNode(0)
		f.settle()
		must.NoError(t, f.Patch(t.Context(), nw, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":null}}`))))
		f.awaitCondition(t, p.name, status.Halted, status.BatchesFailed)
		f.assertNotAdmitted(t, p.Name(1), p.name)
	})
}

func TestNodeThatFailsAfterItsBatchHaltsTheRollout(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, outlast := range map[string]func(*pool){
		"the version changes": func(p *pool) { p.f.setVersion(p.t, p.name, "2.0.0") },
		"it was ignored": func(p *pool) {
			p.label(p.Name(1), nodewrightv1alpha1.IgnoreLabel, "true")
			p.awaitState("the third batch", p.hasCordon(p.Name(3)))
			p.label(p.Name(1), nodewrightv1alpha1.IgnoreLabel, "false")
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.startCarefulRollout(10)
				p.awaitState("the second batch", p.hasCordon(p.Name(1)))
				outlast(p)
				p.f.settle()
				p.dropGPU(1)
				time.Sleep(2 * gateTimeout)
				p.f.awaitCondition(p.t, p.name, status.Halted, status.BatchesFailed)
				p.f.assertNotAdmitted(p.t, p.Name(4), p.name)
			}))
		})
	}
}

func TestFailureAfterItsBatchSurvivesALeaderChange(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startCarefulRollout(10)
		p.awaitState("the second batch", p.hasCordon(p.Name(1)))
		p.label(p.Name(1), nodewrightv1alpha1.IgnoreLabel, "true")
		unblock := p.blockDrain(p.Name(3))
		p.awaitState("the third batch", p.hasCordon(p.Name(3)))
		p.label(p.Name(1), nodewrightv1alpha1.IgnoreLabel, "false")
		p.f.settle()
		p.dropGPU(1)
		time.Sleep(2 * gateTimeout)
		p.restart(time.Second)
		time.Sleep(2 * gateTimeout)
		unblock()
		p.awaitState("the end of the third batch", p.inService(p.Name(3)))
		p.f.awaitCondition(p.t, p.name, status.Halted, status.BatchesFailed)
		p.f.assertNotAdmitted(p.t, p.Name(4), p.name)
	}))
}

func TestNextVersionHaltsIfItAlsoFailsOnTheFailedNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{
			Takes: func(int, stages.Task) time.Duration { return time.Minute }, Fails: func(int, stages.Task) bool { return true },
		}})
		p.f.create(p.t, batchedPolicy("careful"), nodeWright(p.name, withPolicy("careful"), func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			spec.NodeSelectors = metav1.LabelSelector{}
		}))
		p.f.awaitCondition(p.t, p.name, status.Halted, status.BatchesFailed)
		p.f.setVersion(p.t, p.name, "2.0.0")
		time.Sleep(5 * time.Minute)
		p.f.awaitCondition(p.t, p.name, status.Halted, status.BatchesFailed)
		p.f.assertNotAdmitted(p.t, p.Name(1), p.name)
	}))
}

func TestNewLeaderKnowsThatTheNextVersionHarmedTheFailedNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{
			Takes: func(int, stages.Task) time.Duration { return time.Minute }, Fails: func(_ int, task stages.Task) bool { return task.Version == "1.0.0" },
		}})
		p.f.create(p.t, batchedPolicy("careful"), nodeWright(p.name, withPolicy("careful"), func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			spec.NodeSelectors = metav1.LabelSelector{}
		}))
		p.f.awaitCondition(p.t, p.name, status.Halted, status.BatchesFailed)
		p.f.setVersion(p.t, p.name, "2.0.0")
		time.Sleep(30 * time.Second)
		p.breakCheck(0, gpuCheck)
		p.restart(time.Second)
		time.Sleep(2 * gateTimeout)
		p.f.assertNotAdmitted(p.t, p.Name(1), p.name)
	}))
}

func TestDamageFromTheOldVersionDoesNotHaltTheNext(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.harmFirstNode()
		time.Sleep(gateTimeout)
		p.f.awaitCondition(p.t, p.name, status.Halted, status.BatchesFailed)
		p.f.setVersion(p.t, p.name, "2.0.0")
		p.awaitState("the other node", p.shows("nodewright/"+p.name, "{.status.completeNodes}", "1/2"))
		p.stays(p.hasCordon(p.Name(0)))
	}))
}
