package rollout

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	machineCheck = "mce: [Hardware Error]: CPU 0: Machine Check Exception: 5 Bank 4: b200000000070f0f"
	serviceTaint = "readiness.k8s.io/hardware-service"
	cniFault     = "CNIConfigInvalid"
)

// TestLiveUpgrade upgrades a cluster of 0.7.0 in two halves. During each, a stage of a rollout runs and a repair is open. Between them,
// with mixed versions, work finishes and further work starts. The shipped policy has a further node in quarantine, and a silence keeps
// another faulty node open. In a cluster, helm upgrade replaces the controller and the agents at once, so either can be first.
func TestLiveUpgrade(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	for _, order := range []upgradeOrder{controllerFirst, agentsFirst} {
		t.Run(order.name, func(t *testing.T) {
			u, q := newUpgradeWithQuarantine(t, release070, "up-g")
			silenced := u.silence(u.spares[1])
			untouched := await.All(q.untouched, u.keepsSilence(silenced.name))
			u.across(order.first, await.All(u.startWork(), untouched))
			u.across(order.second, await.All(u.continueWork(), untouched))
			u.finishWork()
			u.across(nil, untouched)
			u.service(q)
			u.endSilence(silenced)
		})
	}
}

// TestPausedUpgrade follows the procedure for releases before 0.6.0, from 0.5.0 with a node in quarantine. Work that is requested
// during the pause starts only after the resume.
func TestPausedUpgrade(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	u, q := newUpgradeWithQuarantine(t, release050)
	plugin, err := programs.ReleasedPlugin(t.Context(), u.release)
	must.NoError(t, err)
	u.runPlugin(plugin, "pause", "--all", "--reason=upgrade", "--yes")
	u.runPlugin(plugin, "reboot", u.early, "--reason=firmware", "--yes")
	waits := await.All(u.repairIs(u.early, "Waiting"), u.hasRun(u.early, nil, 0), u.TakesPods(u.early, true))
	u.across(half{upgradeChart, upgradeAgents, upgradeController}, await.All(waits, q.untouched))
	u.fettle("resume", "--all", "--yes")
	u.across(nil, await.All(u.repairIs(u.early, "Succeeded reboot=Succeeded"), u.hasRun(u.early, nil, 1), u.TakesPods(u.early, true), q.untouched))
	u.service(q)
}

// quarantinedNode is a node that the shipped policy has quarantined before the upgrade.
type quarantinedNode struct {
	node    *stack.Node
	history *nodeHistory
	// closed checks the quarantine and the taint. untouched also checks that the node has not rebooted.
	closed, untouched await.Check
}

// newUpgradeWithQuarantine starts a release, and quarantines its first spare. It adds the other spares.
func newUpgradeWithQuarantine(t *testing.T, release string, otherSpares ...string) (*liveUpgrade, *quarantinedNode) {
	log := fakenvml.NewHost(t).NewKernelLog()
	u := newLiveUpgrade(t, stack.Options{
		Release:   release,
		Nodes:     append([]string{"up-f"}, otherSpares...),
		Binds:     []machines.Bind{{Source: log.Path, Target: "/srv/kmsg"}},
		HelmFlags: []string{"--set=repairPolicy.spec.mode=Automatic,repairPolicy.spec.verify.soak=1s"},
	})
	node := u.Node(u.spares[0])
	opened := u.quarantine(node, log)
	closed := await.All(u.keepsQuarantine(opened), u.TakesPods(node.Name, false), u.Tainted(node.Name, serviceTaint, true))
	return u, &quarantinedNode{
		node: node, history: u.watchNodesWith(t, "kubernetes.io/hostname="+node.Name),
		closed: closed, untouched: await.All(closed, u.hasRun(node.Name, nil, 0)),
	}
}

// service returns the quarantined node to service after the upgrade, as a technician does.
func (u *liveUpgrade) service(q *quarantinedNode) {
	t := u.t
	node := q.node
	// The technician's power cycle empties the kernel log. The new agent must remember the fault that the old one found.
	must.NoError(t, node.StopAgent(t.Context()))
	node.Machine.Kill()
	must.NoError(t, node.Machine.PowerOn(t.Context()))
	u.across(nil, await.All(q.closed, u.awaitsRelease(node.Name)))
	ticket := u.fettle("ticket", node.Name)
	for _, want := range []string{"HardwareError", machineCheck, "kubectl fettle release " + node.Name} {
		if !strings.Contains(ticket, want) {
			t.Errorf("the ticket lacks %q:\n%s", want, ticket)
		}
	}
	q.history.assertNoUncordon(t)

	u.fettle("release", node.Name, "--yes", "--wait", "--timeout=5m")
	u.across(nil, await.All(u.TakesPods(node.Name, true), u.Tainted(node.Name, serviceTaint, false), u.hasRun(node.Name, nil, 1)))
}

// silencedNode is a faulty node, with its history since a silence opened it.
type silencedNode struct {
	name    string
	history *nodeHistory
}

// silence breaks the CNI configuration of a node, waits for the taint, and silences the fault with the released plugin. Call it before
// startWork, whose policy repairs this fault at once.
func (u *liveUpgrade) silence(node string) *silencedNode {
	t := u.t
	plugin, err := programs.ReleasedPlugin(t.Context(), u.release)
	must.NoError(t, err)
	must.NoError(t, u.Node(node).BreakCNI(t.Context()))
	await.For(t, "the taint", u.Tainted(node, networkTaint, true), u.hasCNIFault(node, false))
	u.runPlugin(plugin, "silence", node, cniFault, "--for=7d", "--comment=false alarm", "--yes")
	await.For(t, "the silence to open the node", u.keepsSilence(node))
	return &silencedNode{name: node, history: u.watchNodesWith(t, "kubernetes.io/hostname="+node)}
}

// keepsSilence checks that a node still has its silenced fault, is open, and has had no repair.
func (u *liveUpgrade) keepsSilence(node string) await.Check {
	return await.All(u.hasCNIFault(node, true), u.TakesPods(node, true), u.Tainted(node, networkTaint, false), u.repairIs(node, ""), u.hasRun(node, nil, 0))
}

// endSilence ends the only silence with the new plugin. The taint and the repair that follow show that nothing else kept the node open.
func (u *liveUpgrade) endSilence(node *silencedNode) {
	t := u.t
	must.NoError(t, u.keepsSilence(node.name)(t.Context()))
	node.history.assertStayedOpen(t, networkTaint)
	silence, err := u.ControlPlane.Kubectl(t.Context(), "get", "silences", "--output=jsonpath={.items[*].metadata.name}")
	must.NoError(t, err)
	u.fettle("silence", "end", silence, "--yes")
	await.For(t, "the fault to count again",
		u.hasCNIFault(node.name, false), u.Tainted(node.name, networkTaint, true), u.TakesPods(node.name, false),
		u.repairIs(node.name, "Working runPackage="), u.hasRun(node.name, steps[:1], 0))
}

// hasCNIFault checks that a Host has the fault of BreakCNI, and whether it is silenced.
func (u *liveUpgrade) hasCNIFault(node string, silenced bool) await.Check {
	matches := func(f fettlev1alpha1.HostFault) bool {
		return f.Reason == cniFault && f.IsOpen() && f.Silenced == silenced
	}
	return func(ctx context.Context) error {
		host, err := u.GetHost(ctx, node)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(host.Status.Faults, matches) {
			return fmt.Errorf("node %s has the faults %+v, want an open %s with silenced=%t", node, host.Status.Faults, cniFault, silenced)
		}
		return nil
	}
}

// quarantine gives a node the simulated kernel log, logs a machine check, and waits for the quarantine.
func (u *liveUpgrade) quarantine(node *stack.Node, log *fakenvml.KernelLog) *fettlev1alpha1.Maintenance {
	t := u.t
	dropIn := "/etc/systemd/system/" + stack.AgentUnit + ".d/kmsg.conf"
	must.NoError(t, node.Machine.WriteFile(t.Context(), dropIn, "[Service]\nBindReadOnlyPaths=/srv/kmsg:/dev/kmsg\n", 0o644))
	u.run(t, node.Name, "systemctl daemon-reload; systemctl restart "+stack.AgentUnit)

	log.Print(machineCheck)
	var opened *fettlev1alpha1.Maintenance
	await.For(t, "the quarantine", u.TakesPods(node.Name, false), func(ctx context.Context) (err error) {
		opened, err = u.quarantineOf(ctx, node.Name)
		return err
	})
	return opened
}

// quarantineOf returns the only Maintenance of a node, which must be an open quarantine with evidence.
func (u *liveUpgrade) quarantineOf(ctx context.Context, node string) (*fettlev1alpha1.Maintenance, error) {
	var list fettlev1alpha1.MaintenanceList
	if err := u.Client.List(ctx, &list, client.MatchingFields{"spec.nodeName": node}); err != nil {
		return nil, err
	}
	if len(list.Items) != 1 || !list.Items[0].Quarantines() || list.Items[0].Status.Evidence == nil {
		return nil, fmt.Errorf("node %s has the Maintenances %+v, want one quarantine with evidence", node, list.Items)
	}
	return &list.Items[0], nil
}

// keepsQuarantine checks that a quarantine is open, and that what its ticket shows has not changed.
func (u *liveUpgrade) keepsQuarantine(opened *fettlev1alpha1.Maintenance) await.Check {
	facts := func(m *fettlev1alpha1.Maintenance) []any {
		return []any{m.UID, m.Status.Reason, m.Status.EndTime, m.Status.Attempts, m.Status.Evidence}
	}
	return func(ctx context.Context) error {
		current, err := u.quarantineOf(ctx, opened.Spec.NodeName)
		if err != nil {
			return err
		}
		if diff := cmp.Diff(facts(opened), facts(current)); diff != "" {
			return fmt.Errorf("the quarantine changed (-before +now):\n%s", diff)
		}
		return nil
	}
}

// awaitsRelease checks that the agent remembers a fault that its check no longer finds.
func (u *liveUpgrade) awaitsRelease(node string) await.Check {
	return func(ctx context.Context) error {
		id, err := u.ControlPlane.Kubectl(ctx, "get", "host", node, "--output=jsonpath={.status..releaseID}")
		if err == nil && id == "" {
			err = fmt.Errorf("node %s has no fault that waits for a release", node)
		}
		return err
	}
}

// fettle runs a command of the new plugin that must succeed, and returns its output.
func (u *liveUpgrade) fettle(args ...string) string {
	u.t.Helper()
	return u.runPlugin(programs.Path(u.t, "kubectl-fettle"), args...)
}

// runPlugin is fettle for the plugin at a path.
func (u *liveUpgrade) runPlugin(path string, args ...string) string {
	u.t.Helper()
	cmd := exec.CommandContext(u.t.Context(), path, args...)
	cmd.Env = []string{"KUBECONFIG=" + u.ControlPlane.Kubeconfig(), "HOME=" + u.t.TempDir()}
	out, err := cmd.CombinedOutput()
	if err != nil {
		u.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
