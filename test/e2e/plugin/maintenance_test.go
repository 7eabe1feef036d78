package plugin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func (c *cluster) maintenancesOf(t *testing.T, node string) []fettlev1alpha1.Maintenance {
	t.Helper()
	var list fettlev1alpha1.MaintenanceList
	must.NoError(t, c.Client.List(t.Context(), &list, client.MatchingFields{"spec.nodeName": node}))
	return list.Items
}

// expectNode requires the present state of node i.
func (c *cluster) expectNode(t *testing.T, f *fleet.Fleet, i int, cordoned bool, boots int) {
	t.Helper()
	var node corev1.Node
	must.NoError(t, c.Client.Get(t.Context(), client.ObjectKey{Name: f.Name(i)}, &node))
	if node.Spec.Unschedulable != cordoned || f.Boots(i) != boots {
		t.Fatalf("node %s: cordoned %t after %d reboots, want %t after %d", node.Name, node.Spec.Unschedulable, f.Boots(i), cordoned, boots)
	}
}

func expectCode(t *testing.T, r result, code int, texts ...string) {
	t.Helper()
	if r.Code != code {
		t.Fatalf("want exit code %d, got %s", code, r)
	}
	contains(t, r.Stdout+r.Stderr, texts...)
}

func TestRebootHoldAndCancel(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "maintain", fleet.Options{Nodes: 2})
	node := f.Name(0)

	expectCode(t, c.run(t, "reboot", node, "--reason=firmware"), 1, "This will drain and reboot node "+node, "add -y")
	expectCode(t, c.run(t, "reboot", node, "--reason=firmware", "--dry-run", "--wait"), 0, "(dry run)")
	failsInOneLine(t, c.Kubeconfig(), []string{"reboot", node, "nope", "--reason=typo", "-y"}, `node "nope" does not exist`)
	failsInOneLine(t, c.Kubeconfig(), []string{"hold", "-l", "pool=nope", "--reason=typo", "-y"}, "no node has the labels")
	failsInOneLine(t, c.Kubeconfig(), []string{"cancel", "maintenance/nope"}, `Maintenance "nope" does not exist`)
	failsInOneLine(t, c.Kubeconfig(), []string{"history", "nope"}, `node "nope" does not exist`)
	contains(t, c.outputOf(t, "history", node), "no recorded")

	var list fettlev1alpha1.MaintenanceList
	must.NoError(t, json.Unmarshal([]byte(c.outputOf(t, "reboot", "-l", "pool=maintain", "--reason=firmware", "--wait", "-y", "-o", "json")), &list))
	if len(list.Items) != 2 || list.Items[1].Status.Phase != fettlev1alpha1.MaintenanceSucceeded {
		t.Fatalf("got %+v", list.Items)
	}
	c.expectNode(t, f, 0, false, 1)
	c.expectNode(t, f, 1, false, 1)

	pod := c.addGuardedPod(t, "maintain", node)
	c.outputOf(t, "hold", node, "--reason=replace DIMM", "-y")
	c.awaitOutput(t, []string{"why", node}, "State: Maintenance (Draining", "maintain-0", "For PodDisruptionBudget")
	expectCode(t, c.run(t, "hold", node, "--reason=replace DIMM", "-y", "--wait", "--timeout=1ms"), 3, "already exists", "kubectl fettle why "+node)
	must.NoError(t, c.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	contains(t, c.outputOf(t, "hold", node, "--reason=replace DIMM", "-y", "--wait"), "OnHold", "kubectl fettle release "+node)
	c.expectNode(t, f, 0, true, 1)

	expectCode(t, c.run(t, "reboot", node, "--reason=new DIMM", "-y", "--wait"), 0, "does not delay the reboot", "Succeeded")
	c.expectNode(t, f, 0, true, 2)

	// Another hold waits behind the first, and can be cancelled by its name.
	later := c.outputOf(t, "hold", node, "--reason=later", "-y")
	contains(t, later, "Waiting (MaintenanceOpen)")
	why := c.run(t, "why", node, "-o", "wide")
	inOrder(t, why.Stdout, "set for Maintenance "+node+"-hold-", "replace DIMM", "AwaitsRelease")
	c.outputOf(t, "cancel", strings.Fields(later)[0], "-y")
	contains(t, c.outputOf(t, "release", node, "--reason=DIMM replaced", "--wait", "-y"), "released", "Succeeded")
	c.expectNode(t, f, 0, false, 2)
	expectCode(t, c.run(t, "release", node), 0, "no hold, quarantine or remembered fault")
	contains(t, c.outputOf(t, "history", node), "reboot: Succeeded", "hold: Succeeded", "note: DIMM replaced", "Cancelled (Requested)")
	if all := c.maintenancesOf(t, node); len(all) != 4 {
		t.Errorf("got %d Maintenances, want 4", len(all))
	}

	// A node that comes back broken stays cordoned until the user skips the verification.
	c.outputOf(t, "hold", f.Name(1), "--reason=cable", "-y", "--wait")
	must.NoError(t, f.SetCheck(t.Context(), 1, fettlev1alpha1.HostCheck{Check: "interfaces", Reason: "InterfaceDown"}))
	c.outputOf(t, "release", f.Name(1), "-y")
	c.awaitOutput(t, []string{"why", f.Name(1)}, "Verifying", "fettle.dev/Healthy")
	c.outputOf(t, "cancel", "-l", "pool=maintain", "--no-verify", "--wait", "-y")
	c.expectNode(t, f, 1, false, 1)
}

func TestFreezeDelaysPlannedWork(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "frozen", fleet.Options{Nodes: 1})
	node := f.Name(0)
	// The freeze selects only this test's node.
	const policy = `{apiVersion: fettle.dev/v1alpha1, kind: FleetPolicy, metadata: {name: default}, spec: {freezes: [
  {name: audit, nodeSelector: {matchLabels: {pool: frozen}}, from: "2020-01-01T00:00:00Z", until: "2100-01-01T00:00:00Z"}]}}`
	c.apply(t, policy)
	inOrder(t, c.outputOf(t, "plan", "-f", manifestFile(t, strings.Replace(policy, "pool: frozen", "pool: typo", 1))),
		"FleetPolicy default: update", "the nodeSelector of the freeze audit matches no node")
	const frozen = "the freeze audit lasts until 2100-01-01T00:00:00Z"
	contains(t, c.outputOf(t, "plan", "-f", manifestFile(t, tuningOn("frozen", ""))), "1 to change", "does not start now: "+frozen)
	contains(t, c.run(t, "status", "-o", "wide").Stdout, "closed for 1 node: "+frozen)
	contains(t, c.outputOf(t, "plan", "-f", manifestFile(t, fmt.Sprintf(
		"{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {generateName: m-}, spec: {nodeName: %s, reason: r, steps: [{reboot: {}}]}}", node))), "It would wait", frozen)

	contains(t, c.outputOf(t, "reboot", node, "--reason=kernel", "-y"), "Waiting (WindowClosed)", frozen, "expiry is paused", "--urgent")
	contains(t, c.outputOf(t, "why", node), "takes pods", frozen)
	c.expectNode(t, f, 0, false, 0)
	contains(t, c.outputOf(t, "reboot", node, "--reason=kernel", "--urgent", "--wait", "-y"), "changed: the request is urgent", "Succeeded")
	c.expectNode(t, f, 0, false, 1)
}

// repairPolicyOn returns a RepairPolicy that is named after its pool. It restarts a unit and then reboots.
func repairPolicyOn(pool, mode string) string {
	return fmt.Sprintf(`
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: %[1]s}
spec:
  nodeSelector: {matchLabels: {pool: %[1]s}}
  mode: %[2]s
  rules:
  - name: runtime
    when: [{check: container-runtime}]
    steps: [{restartUnits: {units: [containerd]}}, {reboot: {}}]
  verify: {soak: 0s, timeout: 3s}
`, pool, mode)
}

var runtimeDown = fettlev1alpha1.HostCheck{Check: "container-runtime", Reason: "RuntimeUnreachable"}

func TestOnCallRepair(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "oncall-repair"
	var curable atomic.Bool
	// In a pool of two, the second fault would be a storm.
	f := c.addNodes(t, pool, fleet.Options{Nodes: 3, Work: &fleet.Work{Cures: func(int, stages.Task) []string {
		if curable.Load() {
			return []string{runtimeDown.Check}
		}
		return nil
	}}})
	node, other := f.Name(0), f.Name(1)
	t.Cleanup(func() { _, _ = c.Kubectl(context.Background(), "delete", "repairpolicy", pool) })
	must.NoError(t, f.SetCheck(t.Context(), 0, runtimeDown))

	plan := c.outputOf(t, "plan", "-f", manifestFile(t, repairPolicyOn(pool, "DryRun")))
	inOrder(t, plan, "RepairPolicy "+pool+": create", "3 nodes selected: 1 faulty, 1 to repair", node, "restartUnits; if that fails, reboot", "at once", "DryRun")
	c.apply(t, repairPolicyOn(pool, "DryRun"))
	c.awaitOutput(t, []string{"repairs", "list"}, "RepairPolicy "+pool+" is in dry run, and would repair 1 node, such as "+node)
	contains(t, c.outputOf(t, "repairs", "resume", pool), "not halted")
	c.follow(t, c.run(t, "why", node), "kubectl patch repairpolicy")

	why := c.awaitOutput(t, []string{"why", node}, "Approval")
	contains(t, c.run(t, "status", "-o", "wide").Stdout, pool+": Approve", "(Approval)")
	expectCode(t, c.shell(t, commandIn(t, why, "kubectl fettle repairs approve")+" --wait"), 2, "approved", "Quarantined (StepsFailed)")
	why = c.awaitOutput(t, []string{"why", node, "-o", "wide"}, "State: Quarantined", "until the quarantine is released")
	inOrder(t, why.Stdout, "restartUnits: NotVerified", "reboot: NotVerified")
	c.expectNode(t, f, 0, true, 1)
	contains(t, c.outputOf(t, "hosts", "-l", "pool="+pool), "Quarantined", "repairpolicy/"+pool)
	for _, verb := range []string{"reboot", "hold"} {
		expectCode(t, c.run(t, verb, node, "--reason=r", "--dry-run"), 0, "stays quarantined", "kubectl fettle release "+node)
	}

	failsInOneLine(t, c.viewer(t, "oncall-repair-viewer", "list", "events"), []string{"why", node}, "may not list maintenances")

	// The short timeout ends right after the boot, so the node is verified once more. That must fail before the fault ends.
	c.awaitOutput(t, []string{"ticket", node, "-o", "json"}, "verify during the quarantine")
	curable.Store(true)
	c.apply(t, strings.Replace(repairPolicyOn(pool, "Approve"), "timeout: 3s", "timeout: 10m", 1))
	const storedHalt = `{"status":{"conditions":[{"type":"Halted","status":"True","reason":"TooManyFailures","message":"1 failed","lastTransitionTime":"2027-01-01T00:00:00Z"}]}}`
	_, err := c.Kubectl(t.Context(), "patch", "repairpolicy", pool, "--subresource=status", "--type=merge", "--patch="+storedHalt)
	must.NoError(t, err)
	c.awaitOutput(t, []string{"repairs", "list"}, "RepairPolicy "+pool+" has a halted rule: 1 failed")
	must.NoError(t, f.SetCheck(t.Context(), 1, runtimeDown))
	c.follow(t, c.awaitOutput(t, []string{"why", other, "-o", "wide"}, "rule runtime matches, but it is halted"), "kubectl fettle repairs resume")
	c.awaitOutput(t, []string{"repairs", "list"}, other, "Waiting (Approval)")
	contains(t, c.outputOf(t, "repairs", "approve", "-l", "pool="+pool, "--wait", "-y"), "Succeeded (Verified)")
	c.expectNode(t, f, 1, false, 0)

	must.NoError(t, f.ClearCheck(t.Context(), 0, runtimeDown.Check))
	c.follow(t, why, "kubectl fettle release")
	c.outputOf(t, "wait", node)
	contains(t, c.outputOf(t, "history", node), "Quarantined (released)", pool+"/runtime", "restartUnits: NotVerified, reboot: NotVerified")
}

func TestOnlyAnApprovalByNameEndsAnIncident(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "incident"
	f := c.addNodes(t, pool, fleet.Options{Nodes: 6})
	t.Cleanup(func() { _, _ = c.Kubectl(context.Background(), "delete", "repairpolicy", pool) })
	for i := range 3 {
		must.NoError(t, f.SetCheck(t.Context(), i, fleet.Failure("gpu-xid", "XidFatal")))
	}
	c.awaitOutput(t, []string{"hosts", "-l", "pool=" + pool, "--by", "reason"}, "XidFatal", "3")
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: RepairPolicy, metadata: {name: incident}, spec: {mode: Approve,
  nodeSelector: {matchLabels: {pool: incident}}, rules: [{name: broken, when: [{reasons: [XidFatal]}], steps: [{quarantine: {}}]}]}}`)
	await.For(t, "the incident", func(context.Context) error {
		for i := range 3 {
			if all := c.maintenancesOf(t, f.Name(i)); len(all) == 0 || all[0].Annotations[fettlev1alpha1.SharedCauseAnnotation] == "" {
				return errors.New("no marked repair on " + f.Name(i))
			}
		}
		return nil
	})

	contains(t, c.outputOf(t, "repairs", "approve", f.Name(0), "-y"), "taken out of its incident")
	c.outputOf(t, "repairs", "approve", "-l", "pool="+pool, "-y")
	for i, want := range []string{"true", "", ""} {
		if m := c.maintenancesOf(t, f.Name(i))[0]; !m.Spec.Approved || m.Annotations[fettlev1alpha1.ResumedAnnotation] != want {
			t.Errorf("node %d: approved %t with the annotations %v", i, m.Spec.Approved, m.Annotations)
		}
	}
}
