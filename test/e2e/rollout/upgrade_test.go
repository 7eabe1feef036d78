package rollout

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	release050 = "44fdc58c"
	release070 = "d2062c16"
	// bootLog gets a line at every boot.
	bootLog     = "/var/lib/boots"
	bootLogUnit = "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo boot >> " + bootLog + "'\n[Install]\nWantedBy=multi-user.target\n"
	// escalatingPolicy runs a package that fails, and then reboots.
	escalatingPolicy = `
apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: cni}
spec:
  nodeSelector: {}
  mode: Automatic
  verify: {soak: 1s, probation: 0s}
  limits: {maxActive: 2, maxPerHour: 10}
  rules:
  - name: cni
    when: [{reasons: [CNIConfigInvalid]}]
    steps:
    - runPackage: {version: %s, image: %q, configMap: {apply.sh: %q}}
    - reboot: {}
`
)

// upgradeOrder divides an upgrade into two halves.
type upgradeOrder struct {
	name          string
	first, second half
}

type half []func(*liveUpgrade)

var (
	controllerFirst = upgradeOrder{"controller first", half{upgradeChart, upgradeController}, half{upgradeAgents}}
	agentsFirst     = upgradeOrder{"agents first", half{upgradeChart, upgradeAgents}, half{upgradeController}}
)

// liveUpgrade is a fleet whose names are the three nodes of a rollout. Two more nodes are repaired.
type liveUpgrade struct {
	*fleet
	t       *testing.T
	release string
	// early is rebooted before the upgrade, and late between its halves.
	early, late string
	// spares get no work.
	spares  []string
	history *nodeHistory
}

type check = func(context.Context) error

// newLiveUpgrade adds its five nodes and its values to the options. As many nodes as the options name become spares.
func newLiveUpgrade(t *testing.T, options stack.Options) *liveUpgrade {
	t.Helper()
	options.Nodes = append(options.Nodes, "up-a", "up-b", "up-c", "up-d", "up-e")
	options.HelmFlags = append(options.HelmFlags, "--set=fleetPolicy.spec.disruption.maxUnavailable=100%", "--set=exampleRules.enabled=true")
	f := newFleet(t, options)
	u := &liveUpgrade{fleet: f, t: t, release: options.Release, early: f.names[3], late: f.names[4], spares: f.names[5:]}
	for _, n := range f.Nodes {
		must.NoError(t, n.Machine.WriteFile(t.Context(), "/etc/systemd/system/boots.service", bootLogUnit, 0o644))
		f.run(t, n.Name, "systemctl enable boots")
		await.For(u.t, "a healthy node", f.Says(n.Name, fettlev1alpha1.ConditionHealthy, "True", ""), u.runsRelease(n.Name, true))
	}
	_, err := f.ControlPlane.Kubectl(t.Context(), slices.Concat([]string{"label", "node"}, f.names[3:], []string{stack.WorkerLabel + "-"})...)
	must.NoError(t, err)
	f.names = f.names[:3]
	u.history = f.watchNodes(t)
	return u
}

// startWork returns the state in which the work waits for the first half.
func (u *liveUpgrade) startWork() check {
	t := u.t
	u.unblock(u.names[0], "config", "post_interrupt")
	u.roll(t, "tuning", nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot},
		map[string]string{"config.sh": blockStep, "post_interrupt.sh": blockStep})
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	must.NoError(t, os.WriteFile(policy, fmt.Appendf(nil, escalatingPolicy, version, u.images.Repository("scripts"), blockStep+"; exit 1"), 0o600))
	must.NoError(t, u.ControlPlane.Apply(t.Context(), policy))
	u.unblock(u.early, "apply")
	must.NoError(t, u.Node(u.early).BreakCNI(t.Context()))
	must.NoError(t, u.Node(u.late).BreakCNI(t.Context()))
	return await.All(
		u.rolledOut(u.names[0]), u.hasRun(u.names[1], steps[:3], 0), u.TakesPods(u.names[1], false), u.untouched("tuning", u.names[2]),
		u.verifying(u.early), u.hasRun(u.late, steps[:1], 0), u.repairIs(u.late, "Working runPackage="))
}

// continueWork returns the state in which the work waits for the second half.
func (u *liveUpgrade) continueWork() check {
	u.unblock(u.names[1], "config", "post_interrupt")
	u.unblock(u.names[2], "config")
	u.unblock(u.late, "apply")
	must.NoError(u.t, u.Node(u.early).RepairCNI(u.t.Context()))
	return await.All(
		u.rolledOut(u.names[0]), u.rolledOut(u.names[1]), u.hasRun(u.names[2], steps[:5], 1), u.TakesPods(u.names[2], false),
		u.repaired(u.early), u.verifying(u.late))
}

func (u *liveUpgrade) finishWork() {
	u.unblock(u.names[2], "post_interrupt")
	must.NoError(u.t, u.Node(u.late).RepairCNI(u.t.Context()))
	u.across(nil, await.All(
		u.complete("tuning"), u.rolledOut(u.names[0]), u.rolledOut(u.names[1]), u.rolledOut(u.names[2]), u.repaired(u.early), u.repaired(u.late)))
	u.history.assertOneAtATime(u.t, u.names, 1)
}

// across waits for a state, and checks that the upgrades do not change it.
func (u *liveUpgrade) across(upgrades half, state check) {
	u.t.Helper()
	await.For(u.t, "the work to advance", state)
	for _, upgrade := range upgrades {
		upgrade(u)
	}
	must.NoError(u.t, stack.Holds(u.t.Context(), 5*time.Second, state))
}

func (u *liveUpgrade) unblock(node string, steps ...string) {
	u.t.Helper()
	for _, step := range steps {
		u.run(u.t, node, "touch "+unblocked+step)
	}
}

// blockStep is a script that waits for the file whose name is unblocked and the name of the step.
const (
	unblocked = "/var/lib/unblocked-"
	blockStep = "until [ -e " + unblocked + "$1 ]; do sleep 1; done"
)

// hasRun checks all steps that have ever started on a node, and the number of its reboots.
func (f *fleet) hasRun(node string, steps []string, reboots int) check {
	return func(ctx context.Context) error {
		out, err := f.Node(node).Machine.Exec(ctx, "sh", "-c", `touch "$@"; cat "$@"`, "sh", ran, bootLog)
		if err != nil {
			return err
		}
		want := slices.Concat(steps, slices.Repeat([]string{"boot"}, reboots))
		if got := strings.Fields(out); !slices.Equal(got, want) {
			return fmt.Errorf("node %s has the steps and boots %q, want %q", node, got, want)
		}
		return nil
	}
}

func (u *liveUpgrade) rolledOut(node string) check {
	return await.All(u.TakesPods(node, true), u.hasRun(node, steps, 1))
}

func (u *liveUpgrade) verifying(node string) check {
	return await.All(u.repairIs(node, "Verifying runPackage=Failed reboot="), u.hasRun(node, steps[:1], 1), u.TakesPods(node, false), u.Tainted(node, networkTaint, true))
}

func (u *liveUpgrade) repaired(node string) check {
	return await.All(u.repairIs(node, "Succeeded runPackage=Failed reboot=Succeeded"), u.hasRun(node, steps[:1], 1), u.TakesPods(node, true), u.Tainted(node, networkTaint, false))
}

// repairIs checks that a node has one Maintenance, in the form "Phase action=Result...".
func (u *liveUpgrade) repairIs(node, want string) check {
	return func(ctx context.Context) error {
		var list fettlev1alpha1.MaintenanceList
		if err := u.Client.List(ctx, &list, client.MatchingFields{"spec.nodeName": node}); err != nil {
			return err
		}
		var got []string
		for i := range list.Items {
			got = append(got, string(list.Items[i].Status.Phase))
			for _, attempt := range list.Items[i].Status.Attempts {
				got = append(got, fmt.Sprintf("%s=%s", attempt.Action, attempt.Result))
			}
		}
		if strings.Join(got, " ") != want {
			return fmt.Errorf("node %s has the Maintenances %q, want %q", node, got, want)
		}
		return nil
	}
}

// runsRelease checks whether a node's agent reports the released version.
func (u *liveUpgrade) runsRelease(node string, want bool) check {
	return func(ctx context.Context) error {
		host, err := u.GetHost(ctx, node)
		if err != nil {
			return err
		}
		if agent := host.Status.Agent; agent == nil || (agent.Version == u.release) != want {
			return fmt.Errorf("node %s has the agent %+v", node, agent)
		}
		return nil
	}
}

func upgradeChart(u *liveUpgrade) { must.NoError(u.t, u.UpgradeChart(u.t.Context())) }

func upgradeAgents(u *liveUpgrade) {
	group, ctx := errgroup.WithContext(u.t.Context())
	for _, n := range u.Nodes {
		group.Go(func() error { return n.UpgradeAgent(ctx) })
		group.Go(func() error { return await.Poll(ctx, "the new agent", u.runsRelease(n.Name, false)) })
	}
	must.NoError(u.t, group.Wait())
}

func upgradeController(u *liveUpgrade) {
	leader := func() string {
		var lease coordinationv1.Lease
		must.NoError(u.t, u.Client.Get(u.t.Context(), client.ObjectKey{Namespace: fettlev1alpha1.InstallNamespace, Name: "fettle-controller"}, &lease))
		return ptr.Deref(lease.Spec.HolderIdentity, "")
	}
	old := leader()
	must.NoError(u.t, u.UpgradeController())
	await.For(u.t, "the new controller to lead", func(context.Context) error {
		if leader() == old {
			return fmt.Errorf("%s holds the Lease", old)
		}
		return nil
	})
}
