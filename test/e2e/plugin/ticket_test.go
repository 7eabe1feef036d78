package plugin

import (
	"context"
	"encoding/json"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestTicketAndVerifiedRelease(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "technician"
	f := c.addNodes(t, pool, fleet.Options{Nodes: 2, GPUs: 2})
	node := f.Name(0)
	other := f.Name(1)
	lost := fleet.Failure("gpu-devices", "GPULost", fleet.GPUAddress(1))
	lost.KernelLog = []string{"NVRM: Xid 79"}
	must.NoError(t, f.SetCheck(t.Context(), 0, lost))
	failsInOneLine(t, c.Kubeconfig(), []string{"ticket", "nope"}, `node "nope" does not exist`)
	failsInOneLine(t, c.Kubeconfig(), []string{"ticket", "maintenance/nope"}, `Maintenance "nope" does not exist`)

	// Without a repair, the ticket comes from the Host.
	var ticket tickets.Ticket
	must.NoError(t, json.Unmarshal([]byte(c.outputOf(t, "ticket", node, "-o", "json")), &ticket))
	broken := ticket.Faults[0].Parts[0]

	t.Cleanup(func() { _, _ = c.Kubectl(context.Background(), "delete", "repairpolicy", pool) })
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: RepairPolicy, metadata: {name: technician}, spec: {nodeSelector: {matchLabels: {pool: technician}},
  mode: Automatic, rules: [{name: gpu, when: [{reasons: [GPULost]}], steps: [{reboot: {}}]}], verify: {soak: 0s, timeout: 10s}}}`)
	c.awaitOutput(t, []string{"ticket", node}, broken.Serial, "only pods of DaemonSets", "Quarantined", "Xid 79", "reboot at", "kubectl fettle release "+node)
	inOrder(t, c.awaitOutput(t, []string{"ticket"}, " yes ").Stdout, node, "technician", "yes", "GPULost", broken.Serial)
	inOrder(t, c.awaitOutput(t, []string{"repairs", "list"}, " yes ").Stdout, "SAFE TO SWITCH OFF", node, "yes", "GPULost", "kubectl fettle ticket")
	expectCode(t, c.run(t, "release", node), 1, "still has a fault: gpu-devices reports GPULost", "Continue?")
	expectCode(t, c.run(t, "release", node, "--force"), 1, "will repair or quarantine the node again", "silence "+node+" GPULost --part "+broken.Serial, "Continue?")

	must.NoError(t, f.ReplacePart(t.Context(), 0, fleet.GPUAddress(0)))
	expectCode(t, c.run(t, "release", node, "--wait", "-y"), 2, "still has a fault", "changed from", "has not changed", "stays in quarantine")
	expectCode(t, c.run(t, "cancel", node, "-y"), 0, "no unfinished Maintenance")
	c.expectNode(t, f, 0, true, 1)
	contains(t, c.outputOf(t, "ticket", node), "Changed part", "Failed releases")

	must.NoError(t, f.ReplacePart(t.Context(), 0, fleet.GPUAddress(1)))
	must.NoError(t, f.ClearCheck(t.Context(), 0, lost.Check))
	contains(t, c.outputOf(t, "release", node, "--wait", "-y"), "changed from "+broken.Serial)
	c.expectNode(t, f, 0, false, 1)

	// The broken GPU appears on the other node.
	must.NoError(t, f.ChangeHardware(t.Context(), 1, func(h *fettlev1alpha1.HostHardware) { h.GPUs[0].Devices[1] = broken.HostDevice }))
	moved := "failed on node " + node
	for _, args := range [][]string{{"status", "-o", "wide"}, {"why", other}, {"ticket", other}} {
		contains(t, c.run(t, args...).Stdout, moved)
	}
	must.NoError(t, f.SetCheck(t.Context(), 1, runtimeDown))
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: technician}, spec: {nodeName: `+other+`, reason: smoke, steps: [{quarantine: {}}]}}`)
	c.awaitOutput(t, []string{"why", other}, "State: Quarantined (RuntimeUnreachable")
	expectCode(t, c.run(t, "release", other, "--force", "--wait", "-y"), 0, moved, "still has a fault", "without verification")
	c.expectNode(t, f, 1, false, 0)

	must.NoError(t, c.Client.Delete(t.Context(), &corev1.Node{Name: node}))
	for _, arg := range []string{node, "maintenance/" + c.maintenancesOf(t, node)[0].Name} {
		inOrder(t, c.outputOf(t, "ticket", arg), broken.Serial, "Deleted", ticket.System.Serial, "Xid 79", "reboot at")
	}
}

func TestTicketAndFaultsSelectNodes(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "selection"
	f := c.addNodes(t, pool, fleet.Options{Nodes: 4, GPUs: 1})
	a, b, deleted, healthy := f.Name(0), f.Name(1), f.Name(2), f.Name(3)
	for i := range 3 {
		must.NoError(t, f.SetCheck(t.Context(), i, fleet.Failure("bmc", "FanFailed", "FAN3")))
		c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: `+f.Name(i)+`}, spec: {nodeName: `+f.Name(i)+`, reason: fan, steps: [{quarantine: {}}]}}`)
		c.awaitOutput(t, []string{"ticket", f.Name(i)}, "Quarantined")
	}
	selected := func(command string, args ...string) (nodes []string) {
		var list struct{ Tickets, Faults []struct{ Node string } }
		must.NoError(t, json.Unmarshal([]byte(c.outputOf(t, append([]string{command, "-o", "json"}, args...)...)), &list))
		for _, entry := range append(list.Tickets, list.Faults...) {
			nodes = append(nodes, entry.Node)
		}
		slices.Sort(nodes)
		return nodes
	}
	prefix := a[:len(a)-1]
	for _, command := range []string{"ticket", "faults"} {
		for _, tc := range []struct{ args, want []string }{
			{[]string{a, "node/" + b, healthy}, []string{a, b}},
			{[]string{a + "," + deleted}, []string{a, deleted}},
			{[]string{"range:" + prefix + "[" + a[len(prefix):] + "-" + b[len(prefix):] + "]"}, []string{a, b}},
			{[]string{pool + ".*"}, []string{a, b, deleted}},
			{[]string{"-l", "pool=" + pool}, []string{a, b, deleted}},
			{[]string{"(" + healthy + ")"}, nil},
		} {
			if got := selected(command, tc.args...); !slices.Equal(got, tc.want) {
				t.Errorf("%s %v: got %v, want %v", command, tc.args, got, tc.want)
			}
		}
		failsInOneLine(t, c.Kubeconfig(), []string{command, a, "nope"}, `node "nope" does not exist`)
		expectCode(t, c.run(t, command, "gpu-[10-12]"), 64, "range:gpu-[10-12]")
		failsInOneLine(t, c.Kubeconfig(), []string{command, "-l", "pool=nope"}, "no node has the labels pool=nope")
		expectCode(t, c.run(t, command, a, "-l", "pool="+pool), 64, "only one way")
	}
	contains(t, c.outputOf(t, "ticket", a, b), "WAITS FOR", "Node "+a, "Node "+b)
	contains(t, c.outputOf(t, "ticket", "--all"), a, b)

	must.NoError(t, c.Client.Delete(t.Context(), &corev1.Node{Name: deleted}))
	contains(t, c.outputOf(t, "faults", a, deleted), a)
}
