package scenarios

import (
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
)

// Deleting a NodeWright also uninstalls packages that another controller installed, if uninstall is enabled. This
// includes nodes that this controller never admitted.
func TestDeletionUninstallsAdoptedPackages(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		enabled bool
	}{{"uninstall enabled", true}, {"uninstall disabled", false}} {
		t.Run(tc.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				f.createNodes(t, 2, func(i int, n *corev1.Node) {
					if i == 0 {
						n.Annotations = map[string]string{nodewrightv1alpha1.NodeStateAnnotation("calm"): `{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","image":"example.com/tuning","stage":"config","state":"complete"}}`}
					}
				})
				var uninstalled atomic.Bool
				f.agents.setBehavior("n0", func(planned *fettlev1alpha1.PlannedWork, _ *fettlev1alpha1.WorkProgress) {
					if len(planned.Packages) == 1 && planned.Packages[0].Desired == fettlev1alpha1.DesiredUninstalled && planned.Adopted != "" {
						uninstalled.Store(true)
					}
				})
				nw := nodeWright("calm", func(spec *nodewrightv1alpha1.NodeWrightSpec) {
					p := spec.Packages["tuning"]
					p.Uninstall = &nodewrightv1alpha1.Uninstall{Enabled: tc.enabled}
					spec.Packages["tuning"] = p
				})
				nw.Finalizers = []string{nodewrightv1alpha1.Finalizer}
				f.create(t, nw)
				if err := f.Delete(t.Context(), nw); err != nil {
					t.Fatal(err)
				}
				f.startController(t)
				await.That(t, "the NodeWright to be deleted", func() bool {
					return apierrors.IsNotFound(f.Get(t.Context(), client.ObjectKeyFromObject(nw), nw))
				})
				if uninstalled.Load() != tc.enabled {
					t.Errorf("uninstall planned = %v, want the opposite", uninstalled.Load())
				}
				if f.admissionOf(t, "n1", "calm") != nil {
					t.Error("a node without packages was admitted")
				}
			})
		})
	}
}

// A deleted NodeWright remains until its packages are uninstalled, which a pause blocks. Afterwards no metadata, plans
// or metrics are left.
func TestNodeWrightDeletionUninstallsAndCleansUp(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.create(t, nodeWright("loud", withInterrupt, func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			p := spec.Packages["tuning"]
			p.Uninstall = &nodewrightv1alpha1.Uninstall{Enabled: true}
			spec.Packages["tuning"] = p
		}))
		l := f.startController(t)
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "2/2")
		f.edit(t, "loud", func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
		})
		if err := f.Delete(t.Context(), f.get(t, "loud")); err != nil {
			t.Fatal(err)
		}
		f.awaitCondition(t, "loud", status.DeletionBlocked, status.PausedWithPendingUninstall)
		f.edit(t, "loud", func(nw *nodewrightv1alpha1.NodeWright) { nw.Annotations = nil })
		await.That(t, "the NodeWright to be deleted", func() bool {
			return apierrors.IsNotFound(f.Get(t.Context(), client.ObjectKey{Name: "loud"}, &nodewrightv1alpha1.NodeWright{}))
		})
		for _, n := range []string{"n0", "n1"} {
			await.That(t, "node "+n+" to be cleaned up", func() bool {
				node := f.node(t, n)
				_, annotated := node.Annotations[nodewrightv1alpha1.StatusKey("loud")]
				return !annotated && !node.Spec.Unschedulable && len(f.work(t, n).Spec.Work) == 0
			})
		}
		await.That(t, "the metrics to be removed", func() bool { return len(gauges(t, l, "nodewright_node_target_count")) == 0 })
	})
}

// This also applies if the policy never resets the batch state.
func TestHaltDoesNotBlockDeletion(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.agents.setBehavior("n1", func(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
			if planned.Packages[0].Desired == fettlev1alpha1.DesiredApplied {
				failsUntilRetry(planned, p)
			}
		})
		policy := batchedPolicy("careful")
		policy.Spec.ResetBatchStateOnCompletion = new(false)
		f.create(t, policy, nodeWright("calm", withPolicy("careful"), func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			p := spec.Packages["tuning"]
			p.Uninstall = &nodewrightv1alpha1.Uninstall{Enabled: true}
			spec.Packages["tuning"] = p
		}))
		f.startController(t)
		f.awaitCondition(t, "calm", status.Halted, status.BatchesFailed)
		if err := f.Delete(t.Context(), f.get(t, "calm")); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the NodeWright to be deleted", func() bool {
			return apierrors.IsNotFound(f.Get(t.Context(), client.ObjectKey{Name: "calm"}, &nodewrightv1alpha1.NodeWright{}))
		})
	})
}
