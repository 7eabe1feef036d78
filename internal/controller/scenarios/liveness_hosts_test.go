package scenarios

import (
	"testing"

	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

func TestHostFollowsItsNode(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		f.startController(t)
		node := f.addNode(t, "a", "hosts")
		host := f.waitForHost(t, node)
		step(t, "a recreated node gets a new host", func() {
			must.NoError(t, f.Delete(t.Context(), node))
			node = f.addNode(t, "a", "hosts")
			if again := f.waitForHost(t, node); again.UID == host.UID {
				t.Error("the Host was not recreated")
			}
		})
		step(t, "a deleted host is recreated", func() {
			host := f.waitForHost(t, node)
			must.NoError(t, f.Delete(t.Context(), host))
			f.waiter().Observed(t, "a new Host", func() (bool, string) {
				return f.waitForHost(t, node).UID != host.UID, "the old Host"
			})
		})
		step(t, "a host is deleted with its node", func() {
			must.NoError(t, f.Delete(t.Context(), node))
			await.That(t, "the Host is gone", func() bool { return apierrors.IsNotFound(f.Get(t.Context(), client.ObjectKeyFromObject(node), host)) })
		})
	})
}

func TestSilenceOfAllAgentsIsVisible(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		p := f.objects(t)
		agents := f.createNodes(t, 3)
		f.startController(t)
		f.createRule(t, "healthy", "a", func(r *rule) { r.Spec.Conditions[0].Type = fettlev1alpha1.ConditionHealthy })
		f.create(t, nodeWright("calm"))
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "3/3")
		for _, a := range agents {
			healthy := client.RawPatch(types.MergePatchType, []byte(`{"status":{"health":{"status":"Healthy","since":"2000-01-01T00:00:00Z"}}}`))
			must.NoError(t, f.Status().Patch(t.Context(), f.waitForHost(t, a.node), healthy))
			a.kill()
		}

		const counts = "{.status.nodes.selected} {.status.nodes.ready} {.status.nodes.held} " + readyReason
		for _, a := range agents {
			p.awaitState("the Host to be Unknown", p.shows("host/"+a.node.Name, `{.status.conditions[?(@.type=="Ready")].status} {.status.health.status}`, "Unknown Unknown"))
		}
		p.awaitState("the rule to show it", p.shows("rule/healthy", counts, "3 0 0 AgentsSilent"))
		f.awaitReport(t, "calm", `"type":"AgentsSilent"`, "n0, n1, n2")
		f.awaitEventThat(t, "AgentOverdue about a Host", func(e eventsv1.Event) bool { return e.Reason == "AgentOverdue" && e.Regarding.Kind == "Host" })
		f.awaitEvent(t, "healthy", "AgentsSilent")
		f.awaitEvent(t, "calm", "AgentsSilent")
		for _, a := range agents {
			if got := taintsOf(f.node(t, a.node.Name)); got != "" {
				t.Errorf("node %s has the taints %s", a.node.Name, got)
			}
		}

		for _, a := range agents {
			a.revive(t)
		}
		p.awaitState("the recovery", p.shows("rule/healthy", counts, "3 3 0 Enforced"), p.shows("nodewright/calm", "{.status.conditions[*].type}", "Ready"))
	})
}
