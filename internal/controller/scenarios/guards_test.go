package scenarios

import (
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

func TestUnreadableObjectClosesTheGate(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.setRouter(t, 1)
		f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Resource == "deployments" {
				return apierrors.NewForbidden(schema.GroupResource{Resource: r.Resource}, "", errors.New("no permission"))
			}
			return nil
		}})
		f.create(t, routerGatePolicy(), nodeWright("loud", withInterrupt))
		f.startController(t)
		f.settle()
		if f.admissionOf(t, "n0", "loud") != nil {
			t.Fatal("a node was admitted although the gate's object cannot be read")
		}
		f.awaitCondition(t, "loud", status.PolicyHolds, string(planner.GateClosed))
		f.sim.ControllerConn.SetFaults(memapi.Faults{})
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
	})
}

func TestControlPlaneMemberDiesDuringTheDrainOfAnother(t *testing.T) {
	t.Parallel()
	for name, work := range map[string]client.Object{
		"rollout": nodeWright("loud", withInterrupt, func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			spec.NodeSelectors = metav1.LabelSelector{MatchLabels: map[string]string{planner.ControlPlaneLabel: "n0"}}
		}),
		"Maintenance": &fettlev1alpha1.Maintenance{
			Name: "hold",
			Spec: fettlev1alpha1.MaintenanceSpec{NodeName: "n0", Steps: []fettlev1alpha1.MaintenanceStep{{Hold: &fettlev1alpha1.EmptyStep{}}}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				f.createNodes(t, 2, func(_ int, n *corev1.Node) { n.Labels[planner.ControlPlaneLabel] = n.Name })
				f.createPod(t, "stays", "n0", "example.com/stays")
				f.create(t, work)
				f.startController(t)
				cordoned := func() bool { return f.node(t, "n0").Spec.Unschedulable }
				await.That(t, "the drain", cordoned)
				f.setCondition(t, "n1", "Ready", "Unknown")
				time.Sleep(time.Minute)
				if cordoned() {
					t.Fatal("the work continues although another member is dead")
				}
				f.setCondition(t, "n1", "Ready", "True")
				await.That(t, "the work to start again", cordoned)
			})
		})
	}
}

// The drained member reports nothing during a long stage, so only the change of the other one can stop its reboot.
func TestControlPlaneMemberFailsDuringTheLastStageOfAnother(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*testing.T, *fixture){
		"it dies":           func(t *testing.T, f *fixture) { f.setCondition(t, "n1", "Ready", "Unknown") },
		"it is cordoned":    func(t *testing.T, f *fixture) { f.patch(t, f.node(t, "n1"), `{"spec":{"unschedulable":true}}`) },
		"others work on it": func(t *testing.T, f *fixture) { f.patch(t, f.node(t, "n1"), foreignWork["driver upgrade"].starts) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				f.createNodes(t, 2, func(_ int, n *corev1.Node) { n.Labels[planner.ControlPlaneLabel] = "" })
				f.agents.setBehavior("n0", func(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
					neverFinishes(planned, p)
					p.Interrupt = nil
				})
				f.create(t, nodeWright("loud", withInterrupt))
				f.startController(t)
				time.Sleep(2 * time.Minute)
				if a := f.admissionOf(t, "n0", "loud"); a == nil || !a.Drained {
					t.Fatalf("admission = %+v, want a drained one", a)
				}
				fail(t, f)
				time.Sleep(2 * time.Second)
				must.NoError(t, f.objects(t).shows("hostwork/n0", "{.spec.work[0].hold}", string(planner.ControlPlaneBusy))(t.Context()))
			})
		})
	}
}
