package scenarios

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	reboot = "[{reboot: {}}]"
	// rebooted and restarted are Maintenances whose first step has worked. A load test may follow the reboot.
	rebooted, restarted = "Succeeded/Verified reboot=Succeeded*", "Succeeded/Verified restartUnits=Succeeded"
)

func sharesTheBudget(p *pool) {
	p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Cures: curedByAnyStep}}) // the shipped budget of 10% allows one node
	first, second := p.Name(0), p.Name(1)
	unblock := p.blockDrain(first)
	p.rollOut(first)
	p.awaitState("the rollout to drain", p.evicting(first))

	p.request(first, reboot)
	p.policy(rebootsGPUs)
	p.breakCheck(1, gpuCheck)
	p.awaitState("only the repair", p.history(first, "Waiting/RolloutInProgress"), p.history(second, rebooted))

	unblock()
	p.awaitState("all work to end", p.rolloutIs(nodewrightv1alpha1.StatusComplete), p.history(first, "Succeeded/AlreadyRebooted"), p.history(second, rebooted),
		p.inService(first), p.inService(second))
	p.assertBoots(1, 1)

	p.remove("maintenance/" + first)
	hold := p.request(first, "[{hold: {}}]")
	p.awaitState("the hold", p.history(first, "OnHold/*"))
	p.rollOut(second)
	p.awaitState("the rollout to wait", p.shows("nodewright/"+p.name, `{.status.conditions[?(@.type=="PolicyHolds")].reason}`, "BudgetSpent"))
	p.remove(hold)
	p.awaitState("the rollout to end", p.shows("nodewright/"+p.name, "{.status.completeNodes}", "2/2"), p.inService(second))
	p.assertBoots(1, 2)
}

func coexists(p *pool) {
	p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
	node := p.Name(0)
	lease := "lease/medik8s-leases/node-" + node
	p.patch("fleetpolicy/default", `{optOutLabels: {example.com/exclude: "true"}}`)
	p.label(node, "example.com/exclude", "earlier")
	p.apply("{apiVersion: v1, kind: Namespace, metadata: {name: medik8s-leases}}")
	p.apply(`
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {namespace: medik8s-leases, name: node-%s}
spec: {holderIdentity: node-healthcheck, leaseDurationSeconds: 3600, renewTime: %q}`, node, time.Now().UTC().Format(metav1.RFC3339Micro))
	p.f.settle() // the Lease and the request reach the controller on different watches
	unblock := p.blockDrain(node)
	p.request(node, reboot)
	p.awaitState("the request to wait", p.history(node, "Waiting/OtherController"), p.inService(node))

	p.remove(lease)
	const label = `{.metadata.labels.example\.com/exclude}`
	p.awaitState("the drain to be announced", p.evicting(node), p.shows(lease, "{.spec.holderIdentity}", "fettle"), p.shows("node/"+node, label, "true"),
		p.Says(node, nodemeta.MaintenanceInProgress, corev1.ConditionTrue, ""), p.Says(node, nodemeta.DrainInProgress, corev1.ConditionTrue, ""))

	unblock()
	p.awaitState("the node to return", p.history(node, rebooted), p.inService(node), p.shows(lease, "{.spec.holderIdentity}", ""), p.shows("node/"+node, label, "earlier"))
	p.assertBoots(1)
}

func holds(p *pool) {
	p.liftBudget()
	p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
	released, deleted := p.Name(0), p.Name(1)
	for _, node := range []string{released, deleted} {
		p.awaitState("the drain", p.shows(p.request(node, "[{hold: {}}]"), `{.status.conditions[?(@.type=="Drained")].status}`, "True"))
		p.awaitState("the hold", p.history(node, "OnHold/AwaitsRelease hold="), p.TakesPods(node, false), p.Says(node, nodemeta.Drained, corev1.ConditionTrue, ""))
	}

	p.breakCheck(0, diskCheck)
	p.patch("maintenance/"+released, "{released: true}")
	verifying := await.All(p.history(released, "Verifying/*"), p.TakesPods(released, false))
	p.awaitState("the verification", verifying)
	p.stays(verifying)
	must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, diskCheck))
	p.awaitState("the release", p.history(released, "Succeeded/Verified hold=Succeeded"), p.inService(released))

	p.remove("maintenance/" + deleted)
	p.awaitState("the deletion", p.inService(deleted))
	p.assertBoots(0, 0)
}

func obeysWindows(p *pool) {
	p.liftBudget()
	p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
	requested, rolled := p.Name(0), p.Name(1)
	opened := time.Now().UTC().Add(-time.Hour).Truncate(time.Minute)
	closeIn := func(d time.Duration) {
		p.patch("fleetpolicy/default", fmt.Sprintf(`{windows: [{name: now, nodeSelector: {matchLabels: {pool: %s}}, start: %q, duration: %s}]}`,
			p.name, opened.Format("15:04"), (time.Since(opened)+d).Round(time.Second)))
	}
	closeIn(time.Hour)
	unblock := []func(){p.blockDrain(requested), p.blockDrain(rolled)}
	p.request(requested, reboot)
	p.rollOut(rolled)
	p.awaitState("the drains", p.evicting(requested), p.evicting(rolled))

	closeIn(time.Minute)
	closed := await.All(p.history(requested, "Waiting/WindowClosed"), p.inService(requested), p.inService(rolled),
		p.shows("nodewright/"+p.name, `{.status.conditions[?(@.type=="PolicyHolds")].reason}`, "WindowClosed"))
	p.awaitState("both nodes to be released", closed)
	for _, do := range unblock {
		do()
	}
	p.stays(closed)
	p.assertBoots(0, 0)

	p.patch("maintenance/"+requested, "{urgency: Urgent}")
	p.awaitState("the urgent reboot", p.history(requested, rebooted))
	p.assertBoots(1, 0)
	closeIn(time.Hour)
	p.awaitState("the rollout", p.rolloutIs(nodewrightv1alpha1.StatusComplete), p.inService(rolled))
	p.assertBoots(1, 1)
}

func leavesANewNodeAlone(p *pool) {
	p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
	node := p.Name(0)
	p.blockDrain(node)
	p.policy(rebootsGPUs)
	p.breakCheck(0, gpuCheck)
	p.awaitState("the drain", p.evicting(node))

	p.Fleet.Stop()
	p.remove("node/" + node)
	must.NoError(p.t, p.Client.Create(p.t.Context(), &corev1.Node{Name: node, Labels: map[string]string{"pool": p.name}}))
	alone := await.All(p.history(node, "Cancelled/NodeGone reboot=Stopped"), p.inService(node))
	p.awaitState("the repair to end", alone)
	p.stays(alone)
	p.assertBoots(0)
}

func TestMaintenanceNoticesThatItsNodeVanishedBetweenLeaders(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		m := &fettlev1alpha1.Maintenance{
			Name: "hold",
			Spec: fettlev1alpha1.MaintenanceSpec{NodeName: "n0", Steps: []fettlev1alpha1.MaintenanceStep{{Hold: &fettlev1alpha1.EmptyStep{}}}},
		}
		f.create(t, m)
		leader := f.startController(t)
		await.That(t, "the cordon", func() bool { return f.node(t, "n0").Spec.Unschedulable })
		leader.Stop()
		if err := f.Delete(t.Context(), f.node(t, "n0")); err != nil {
			t.Fatal(err)
		}
		f.startController(t)
		await.That(t, "the hold to wait for a new Node", func() bool {
			return f.Get(t.Context(), client.ObjectKeyFromObject(m), m) == nil && describe(m) == "OnHold/AwaitsNode hold="
		})
	})
}
