package scenarios

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestIdleRepairPassesAStuckJob(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ steps, want string }{
		"replace":               {"[{replace: {}}]", "Working/AwaitsTermination replace="},
		"runPackage and reboot": {"[{runPackage: {image: example.com/reset, version: 1.0.0}}, {reboot: {}}]", "Succeeded/Verified runPackage=TimedOut reboot=Succeeded"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Cures: curedByAnyStep}})
				node := p.Name(0)
				p.f.patch(p.t, p.f.node(p.t, node), `{"metadata":{"finalizers":["`+nodemeta.KarpenterFinalizer+`"]}}`)
				p.patch("fleetpolicy/default", "{podNonInterruptLabels: {matchLabels: {job: training}}}")
				job := &corev1.Pod{
					Namespace: metav1.NamespaceDefault, Name: "job", Labels: map[string]string{"job": "training"}, Finalizers: []string{"example.com/stuck"},
					Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "job", Image: "job"}}},
				}
				p.f.create(p.t, job)
				p.policy("rules: [{name: gpu, whenIdle: true, when: [{check: " + gpuCheck + "}], steps: " + tc.steps + "}]")
				p.breakCheck(0, gpuCheck)
				p.awaitState("the repair to wait", p.history(node, "Waiting/NonInterruptPodsRunning"))
				must.NoError(p.t, p.Client.Delete(p.t.Context(), job))
				p.awaitState("the repair", p.history(node, tc.want))
			}))
		})
	}
}
