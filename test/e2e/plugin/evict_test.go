package plugin

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/pods"
)

func TestPrintedCommandEvictsOnlyItsPodsWithinTheirBudgets(t *testing.T) {
	t.Parallel()
	const namespace, node = "fettle-system", "no-such-node"
	c := shared(t)
	guarded := c.addGuardedPod(t, "evict", node)
	create := func(name string) *corev1.Pod {
		pod := pods.New(name, node, pods.In(namespace), pods.Of("longhorn.io/v1beta2", "InstanceManager"), pods.Label("app", "twin"))
		pod.Spec.ServiceAccountName = "nodeagent"
		c.createRunning(t, pod)
		return pod
	}
	named, twin := create("evict-named"), create("evict-twin")
	if eviction.IsJob(named, eviction.UnnamedJobs(), eviction.BudgetsIn(nil)) {
		t.Error("the API server's record does not show that the controller of a pod has set its node")
	}

	r := c.shell(t, advice.Hints{}.Evict(fleet.QualifiedName(guarded), fleet.QualifiedName(named)))
	contains(t, r.Stderr, "disruption budget")
	for pod, want := range map[*corev1.Pod]bool{guarded: false, named: true, twin: false} {
		must.NoError(t, c.Client.Get(t.Context(), client.ObjectKeyFromObject(pod), pod))
		if evicted := pod.DeletionTimestamp != nil; evicted != want {
			t.Errorf("pod %s is evicted: %t; %s", pod.Name, evicted, r)
		}
		must.NoError(t, c.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	}
}
