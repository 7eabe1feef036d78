package rollout

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/property"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestRollouts runs several rollouts in sequence on the same three nodes.
func TestRollouts(t *testing.T) {
	t.Parallel()
	f := newFleet(t, stack.Options{Nodes: []string{"one", "two", "three"}, Scheduler: true})
	for _, n := range f.names {
		await.For(t, n+" to be healthy", f.Says(n, fettlev1alpha1.ConditionHealthy, "True", ""))
	}
	part := func(name string, test func(*testing.T, *fleet)) {
		if !t.Run(name, func(t *testing.T) { test(t, f) }) {
			t.FailNow() // later parts depend on this one
		}
	}
	part("a clone keeps its taint until its own checks pass", checksClones)
	part("a node waits if the tag has moved since the first node", waitsAtAMovedTag)
	part("a rollout and a reboot wait for a Job, and idle nodes go first", worksAroundJobs)
	part("a service is restarted, while agents and controller are killed", restartsUnderKills)
	part("nodes are rebooted once each, while agents and controller are killed", rebootsUnderKills)
	f.KillController()
	must.NoError(t, f.StartController()) // with leader election again
	part("without a FleetPolicy or an interrupt, a change that breaks a node stops there", gateIsOnByDefault)
	part("a node that fails the health gate halts the rollout until it is resumed", haltsAndResumes)
	part("deleting a NodeWright uncordons its node after the running step finishes", deletionUncordonsNode)
	part("a rollout continues after a restore of etcd", survivesARestore)
}

// maxKills limits the kills per rollout, so that it can finish.
const maxKills = 15

// rebootsUnderKills checks that each node reboots once and runs each step once, whichever process is killed and when.
func rebootsUnderKills(t *testing.T, f *fleet) {
	random := property.Rand(t)
	for round := range tier.Rounds(t, "FETTLE_KILLS", 1, 2) {
		underKills(t, f, random, fmt.Sprintf("reboot-%d", round), nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}, 1)
	}
}

func restartsUnderKills(t *testing.T, f *fleet) {
	for _, n := range f.names {
		f.run(t, n, ": > "+restarted)
	}
	underKills(t, f, property.Rand(t), "restart", nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}}, 0)
	for _, n := range f.names {
		if f.run(t, n, "cat "+restarted) == "" {
			t.Errorf("node %s: the service was not restarted", n)
		}
	}
}

// underKills rolls out a package while it kills agents and the controller at random. The rollout must proceed node by
// node and run each step once.
func underKills(t *testing.T, f *fleet, random *rand.Rand, name string, interrupt nodewrightv1alpha1.Interrupt, reboots int) {
	nodes, killed := f.watchNodes(t), 0
	f.roll(t, name, interrupt, map[string]string{"config.sh": "sleep 1"})
	complete := f.complete(name)
	await.Within(10*time.Minute).For(t, "all nodes to be complete", func(ctx context.Context) error {
		err := complete(ctx)
		if err == nil || killed == maxKills {
			return err
		}
		time.Sleep(time.Duration(random.Int64N(int64(3 * time.Second)))) // randomizes the moment of the kill
		killed++
		if who := random.IntN(2 * len(f.names)); who < len(f.names) {
			_ = f.Node(f.names[who]).KillAgent(ctx) // fails while the node is rebooting
			return err
		}
		return errors.Join(err, f.ReplaceController())
	})
	t.Logf("%s: %d kills", name, killed)
	nodes.assertOneAtATime(t, f.names, reboots)
	f.assertRanOnce(t, f.names...)
}

// breaksCNIOn returns a script that breaks the CNI configuration of one node.
func breaksCNIOn(node string) string {
	return `[ $(cat /etc/hostname) != ` + node + ` ] || echo '{' > ` + stack.CNIConfigPath
}

func gateIsOnByDefault(t *testing.T, f *fleet) {
	// The controller has just restarted, so any node may go first. The script breaks every node that has the marker.
	const marker = "/run/break-cni"
	ctx, bad := t.Context(), ""
	for _, n := range f.names {
		f.run(t, n, "touch "+marker)
	}
	f.rollPackage(t, "ungated", nil, map[string]string{"config.sh": `[ ! -e ` + marker + ` ] || echo '{' > ` + stack.CNIConfigPath})
	await.For(t, "a node to break", func(ctx context.Context) (err error) {
		for _, bad = range f.names {
			if err = f.Says(bad, fettlev1alpha1.ConditionNetworkReady, "False", "CNIConfigInvalid")(ctx); err == nil {
				break
			}
		}
		return err
	})
	var others []func(context.Context) error
	for _, n := range f.names {
		f.run(t, n, "rm "+marker)
		if n != bad {
			others = append(others, f.untouched("ungated", n))
		}
	}
	must.NoError(t, stack.Holds(ctx, 3*time.Second, await.All(others...)))
	must.NoError(t, f.Node(bad).RepairCNI(ctx))
	await.For(t, "all nodes to be complete", f.complete("ungated"))
	for _, n := range f.names {
		f.run(t, n, "rm -f "+ran)
	}
}

func haltsAndResumes(t *testing.T, f *fleet) {
	ctx := t.Context()
	first, bad, last := f.names[0], f.names[1], f.names[2]
	must.NoError(t, f.Client.Create(ctx, &fettlev1alpha1.FleetPolicy{
		Name: fettlev1alpha1.FleetPolicyName,
		Spec: fettlev1alpha1.FleetPolicySpec{HealthGate: &fettlev1alpha1.HealthGate{
			Timeout: &metav1.Duration{Duration: 30 * time.Second},
		}},
	}))
	nodes := f.watchNodes(t)
	f.roll(t, "harm", nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}}, map[string]string{
		"config.sh": breaksCNIOn(bad),
	})
	halted := await.All(
		f.hasCondition("harm", "Halted", "", bad),
		f.Says(bad, fettlev1alpha1.ConditionNetworkReady, "False", "CNIConfigInvalid"),
		f.TakesPods(first, true), f.TakesPods(bad, false), f.untouched("harm", last),
	)
	await.For(t, "the rollout to halt", halted)
	must.NoError(t, stack.Holds(ctx, 3*time.Second, halted))
	nodes.assertOneAtATime(t, []string{first, bad}, 0)
	f.assertRanOnce(t, first, bad)
	nw, err := f.nodeWright(ctx, "harm")
	must.NoError(t, err)
	if s := nw.Status; s.Status != nodewrightv1alpha1.StatusErroring || s.NodeStatus[bad] != nodewrightv1alpha1.StatusErroring || s.CompleteNodes != "1/3" {
		t.Errorf("got status %s, node %s %s, %s complete", s.Status, bad, s.NodeStatus[bad], s.CompleteNodes)
	}
	out, err := f.ControlPlane.Kubectl(ctx, "describe", "nodewright", "harm")
	must.NoError(t, err)
	for _, want := range []string{fettlev1alpha1.ConditionNetworkReady + " is False", "ResetBatches"} {
		if !strings.Contains(out, want) {
			t.Errorf("kubectl describe does not show %s:\n%s", want, out)
		}
	}

	must.NoError(t, f.Node(bad).RepairCNI(ctx))
	await.For(t, bad+" to be uncordoned", f.TakesPods(bad, true))
	must.NoError(t, f.untouched("harm", last)(ctx))
	must.NoError(t, f.Client.Create(ctx, &fettlev1alpha1.Operation{
		Name: "go-on",
		Spec: fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: "harm"},
	}))
	await.For(t, "all nodes to be complete", f.complete("harm"))
	f.assertRanOnce(t, last)
	if nw, err = f.nodeWright(ctx, "harm"); err != nil || slices.ContainsFunc(nw.Status.Conditions, func(c metav1.Condition) bool {
		return c.Type == "Halted" && c.Status == metav1.ConditionTrue
	}) {
		t.Errorf("the rollout is still halted: %+v, error %v", nw.Status.Conditions, err)
	}
}

func deletionUncordonsNode(t *testing.T, f *fleet) {
	ctx, first := t.Context(), f.names[0]
	f.roll(t, "regretted", nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}}, map[string]string{
		"config.sh": "touch /run/step-waits; until [ -e /run/step-may-end ]; do sleep 0.1; done",
	})
	await.For(t, "the step to run", func(ctx context.Context) error {
		_, err := f.Node(first).Machine.Exec(ctx, "test", "-e", "/run/step-waits")
		return err
	})
	restarts := f.run(t, first, "cat "+restarted)
	must.NoError(t, f.Client.Delete(ctx, &nodewrightv1alpha1.NodeWright{Name: "regretted"}))
	must.NoError(t, stack.Holds(ctx, 5*time.Second, f.TakesPods(first, false)))

	f.run(t, first, "touch /run/step-may-end")
	await.For(t, "the node to be uncordoned", f.TakesPods(first, true), func(ctx context.Context) error {
		if _, err := f.nodeWright(ctx, "regretted"); !apierrors.IsNotFound(err) {
			return errors.Join(errors.New("the NodeWright still exists"), err)
		}
		return nil
	})
	if now := f.run(t, first, "cat "+restarted); now != restarts {
		t.Error("the service was restarted for a NodeWright that was deleted")
	}
}
