package rollout

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// pause is a script that waits until the test calls resume.
const pause = "touch /run/paused; until [ -e /run/resume ]; do sleep 0.1; done; rm /run/paused /run/resume"

func (f *fleet) resume(t *testing.T, nodes ...string) {
	t.Helper()
	for _, n := range nodes {
		f.run(t, n, "touch /run/resume")
	}
}

// awaitPause returns the first of the nodes whose step has paused, and the others.
func (f *fleet) awaitPause(t *testing.T, nodes ...string) (paused string, others []string) {
	t.Helper()
	await.For(t, "a step to pause", func(ctx context.Context) (err error) {
		for _, paused = range nodes {
			if _, err = f.Node(paused).Machine.Exec(ctx, "test", "-e", "/run/paused"); err == nil {
				break
			}
		}
		return err
	})
	for _, n := range nodes {
		if n != paused {
			others = append(others, n)
		}
	}
	return paused, others
}

func (f *fleet) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := f.ControlPlane.Kubectl(t.Context(), args...)
	must.NoError(t, err)
	return out
}

// assertRan takes the steps that a node has run since the last call.
func (f *fleet) assertRan(t *testing.T, node, want string) {
	t.Helper()
	if got := f.run(t, node, "touch "+ran+"; xargs < "+ran+"; rm "+ran); got != want {
		t.Errorf("node %s ran the steps %q, want %q", node, got, want)
	}
}

// checksClones needs hosts that have done no work yet.
func checksClones(t *testing.T, f *fleet) {
	const taint, allSteps = "nodewright.nvidia.com", "apply apply_check config config_check"
	ctx := t.Context()
	original, unfit, fit := f.names[0], f.names[1], f.names[2]
	join := func(node string) {
		f.kubectl(t, "taint", "node", node, nodemeta.DefaultRuntimeTaint)
		f.kubectl(t, "label", "node", node, "prepared=true")
	}
	clone := func(node, dirs string) {
		must.NoError(t, f.Node(node).StopAgent(ctx))
		must.NoError(t, f.Node(node).Machine.WriteFile(ctx, "/root/disk", f.run(t, original, "tar -czC / "+dirs+" | base64"), 0o600))
		f.run(t, node, "base64 -d /root/disk | tar -xzC /")
		must.NoError(t, f.Node(node).StartAgent(ctx))
		join(node)
	}
	released := func(node string) { await.For(t, node+" to lose its taint", f.Tainted(node, taint, false)) }
	must.NoError(t, f.Client.Create(ctx, &nodewrightv1alpha1.NodeWright{
		Name: "prepared",
		Spec: nodewrightv1alpha1.NodeWrightSpec{
			NodeSelectors: metav1.LabelSelector{MatchLabels: map[string]string{"prepared": "true"}}, RuntimeRequired: true,
			Packages: map[string]nodewrightv1alpha1.Package{"scripts": {Version: version, Image: f.images.Repository("scripts"), ConfigMap: map[string]string{
				"apply.sh": "touch /var/lib/tuned", "apply_check.sh": "test -e /var/lib/tuned",
			}}},
		},
	}))
	join(original)
	released(original)
	f.assertRan(t, original, allSteps)

	clone(unfit, "var/lib/skyhook var/lib/fettle/work") // without the package's effect
	released(unfit)
	f.assertRan(t, unfit, "apply_check "+allSteps)

	clone(fit, "var/lib/skyhook var/lib/tuned") // without the agent's state
	released(fit)
	f.assertRan(t, fit, "config config_check apply_check config_check") // the files do not show that config has finished
	f.kubectl(t, "delete", "nodewright", "prepared")
}

func waitsAtAMovedTag(t *testing.T, f *fleet) {
	ctx := t.Context()
	f.rollPackage(t, "moved", nil, map[string]string{"config.sh": pause})
	first, others := f.awaitPause(t, f.names...)
	moved, err := mutate.Config(f.image, v1.Config{Env: []string{"MOVED=true"}})
	must.NoError(t, err)
	must.NoError(t, f.images.Push(ctx, "scripts", version, moved))
	f.resume(t, f.names...)
	await.For(t, "the next node to wait", func(ctx context.Context) error {
		if f.complete("moved")(ctx) == nil {
			t.Fatal("all nodes ran the package although its tag moved")
		}
		if status := f.kubectl(t, "get", "nodewright", "moved", "--output=jsonpath={.status.conditions}"); !strings.Contains(status, "containerSHA") {
			return fmt.Errorf("the status does not name containerSHA: %s", status)
		}
		return nil
	})
	for _, n := range others {
		f.assertRan(t, n, "")
	}
	digest, err := f.image.Digest()
	must.NoError(t, err)
	f.kubectl(t, "patch", "nodewright", "moved", "--type=merge", fmt.Sprintf("--patch=spec: {packages: {scripts: {containerSHA: %q}}}", digest))
	await.For(t, "all nodes to be complete", f.complete("moved"))
	for _, n := range append(others, first) {
		f.assertRan(t, n, "apply apply_check config config_check")
	}
	must.NoError(t, f.images.Push(ctx, "scripts", version, f.image))
}

// survivesARestore restores etcd to a time before the reboot of the first node, while the second one works.
func survivesARestore(t *testing.T, f *fleet) {
	ctx := t.Context()
	must.NoError(t, f.ReplaceController())           // without leader election, it keeps its caches during the outage, like a waiting replica
	f.kubectl(t, "delete", "fleetpolicies", "--all") // an earlier part has shortened the health gate
	const bootLog = "/var/lib/boots"
	for _, n := range f.names {
		must.NoError(t, f.Node(n).Machine.WriteFile(ctx, "/etc/tmpfiles.d/boots.conf", "w+! "+bootLog+" - - - - boot\n", 0o644))
		f.run(t, n, ": > "+bootLog+"; rm -f "+ran)
	}
	f.roll(t, "restored", nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}, map[string]string{"config.sh": pause})
	first, others := f.awaitPause(t, f.names...)
	must.NoError(t, f.ControlPlane.SnapshotEtcd())
	// The restored cluster must not reach the old resource versions during the test.
	filler := &corev1.ConfigMap{Namespace: metav1.NamespaceDefault, Name: "filler"}
	must.NoError(t, f.Client.Create(ctx, filler))
	for i := range 1000 {
		filler.Data = map[string]string{"write": strconv.Itoa(i)}
		must.NoError(t, f.Client.Update(ctx, filler))
	}
	f.resume(t, first)
	f.awaitPause(t, others...)

	must.NoError(t, f.ControlPlane.RestoreEtcd(ctx))
	must.NoError(t, f.Node(first).StopKubelet()) // the stand-in does not notice that its Node has the old boot ID
	must.NoError(t, f.Node(first).StartKubelet(context.WithoutCancel(ctx)))
	must.NoError(t, await.Within(3*time.Minute).Poll(ctx, first+" to be uncordoned again", f.TakesPods(first, true)))
	f.resume(t, others...)
	must.NoError(t, await.Poll(ctx, "all nodes to be complete", f.complete("restored")))
	f.assertRanOnce(t, f.names...)
	for _, n := range f.names {
		if got := f.run(t, n, "cat "+bootLog); got != "boot" {
			t.Errorf("node %s logged %q, want one boot", n, got)
		}
	}
}
