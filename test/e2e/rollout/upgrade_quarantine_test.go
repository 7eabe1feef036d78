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

// upgradeSource is a release from which a test upgrades.
type upgradeSource struct {
	version, commit string
	hasSilences     bool
}

// TestLiveUpgradeWithQuarantine upgrades a release during the work of TestLiveUpgrade, while its shipped policy has a further node in
// quarantine. If the release has silences, one of them keeps another faulty node open. In a cluster, helm upgrade replaces the
// controller and the agents at once, so either can be first.
func TestLiveUpgradeWithQuarantine(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	for _, from := range []upgradeSource{
		{version: "0.5.0", commit: release050, hasSilences: true},
		{version: "0.4.0", commit: release040},
	} {
		for _, order := range []upgradeOrder{controllerFirst, agentsFirst} {
			t.Run(from.version+" "+order.name, func(t *testing.T) { upgradeWithQuarantine(t, from, order) })
		}
	}
}

func upgradeWithQuarantine(t *testing.T, from upgradeSource, order upgradeOrder) {
	spares := []string{"up-f"}
	if from.hasSilences {
		spares = append(spares, "up-g")
	}
	log := fakenvml.NewHost(t).NewKernelLog()
	u := newLiveUpgrade(t, stack.Options{
		Release:   from.commit,
		Nodes:     spares,
		Binds:     []machines.Bind{{Source: log.Path, Target: "/srv/kmsg"}},
		HelmFlags: []string{"--set=repairPolicy.spec.mode=Automatic,repairPolicy.spec.verify.soak=1s"},
	})
	node := u.Node(u.spares[0])
	opened := u.quarantine(node, log)
	closed := await.All(u.keepsQuarantine(opened), u.TakesPods(node.Name, false), u.Tainted(node.Name, serviceTaint, true))
	untouched := await.All(closed, u.hasRun(node.Name, nil, 0))
	history := u.watchNodesWith(t, "kubernetes.io/hostname="+node.Name)
	var silenced *silencedNode
	if from.hasSilences {
		silenced = u.silence(u.spares[1])
		untouched = await.All(untouched, u.keepsSilence(silenced.name))
	}

	u.across(order.first, await.All(u.startWork(), untouched))
	u.across(order.second, await.All(u.continueWork(), untouched))
	u.finishWork()
	u.across(nil, untouched)

	// The technician's power cycle empties the kernel log. The new agent must remember the fault that the old one found.
	must.NoError(t, node.StopAgent(t.Context()))
	node.Machine.Kill()
	must.NoError(t, node.Machine.PowerOn(t.Context()))
	u.across(nil, await.All(closed, u.awaitsRelease(node.Name)))
	ticket := u.fettle("ticket", node.Name)
	for _, want := range []string{"HardwareError", machineCheck, "kubectl fettle release " + node.Name} {
		if !strings.Contains(ticket, want) {
			t.Errorf("the ticket lacks %q:\n%s", want, ticket)
		}
	}
	history.assertNoUncordon(t)

	u.fettle("release", node.Name, "--yes", "--wait", "--timeout=5m")
	u.across(nil, await.All(u.TakesPods(node.Name, true), u.Tainted(node.Name, serviceTaint, false), u.hasRun(node.Name, nil, 1)))

	if from.hasSilences {
		u.endSilence(silenced)
	}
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
