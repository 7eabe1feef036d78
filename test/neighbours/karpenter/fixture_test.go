package karpenter

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

var pinned = programs.Pinned{Name: "karpenter", Dir: "test/neighbours/karpenter/pinned", Module: "sigs.k8s.io/karpenter"}

// quietTime covers several of Karpenter's scheduling rounds, which are 10 seconds apart.
const quietTime = 45 * time.Second

type check = func(context.Context) error

// cluster is a control plane with Fettle and Karpenter, as one test sees it.
type cluster struct {
	*stack.Stack
	t *testing.T
}

func startCluster(t *testing.T, values string) cluster {
	tier.Full(t)
	c := cluster{t: t}
	binaries, err := pinned.Compile(t.Context(), os.Stderr, pinned.Module+"/kwok")
	must.NoError(c.t, err)
	source, err := pinned.Source(t.Context())
	must.NoError(c.t, err)
	c.Stack = stack.ForTest(t, stack.Options{Scheduler: true, SimulatedNodes: true, HelmFlags: []string{"--set", values}})
	// The controller runs as a process. Karpenter would launch nodes for its pods.
	c.kubectl("delete", "deployments", "--all", "--namespace=fettle-system", "--cascade=foreground")
	must.NoError(c.t, c.ControlPlane.Apply(t.Context(), filepath.Join(source, "pkg/apis/crds"), filepath.Join(source, "kwok/apis/crds")))
	c.apply("{apiVersion: karpenter.kwok.sh/v1alpha1, kind: KWOKNodeClass, metadata: {name: default}}")
	karpenter, err := process.Start(process.Spec{
		// Karpenter can neither turn these ports off nor bind them to loopback.
		Command: []string{filepath.Join(binaries, "kwok"), "--disable-leader-election", "--metrics-port=0", "--health-probe-port=0"},
		Env:     []string{"KUBECONFIG=" + c.ControlPlane.Kubeconfig()},
		Log:     filepath.Join(t.TempDir(), "karpenter.log"),
	})
	must.NoError(c.t, err)
	t.Cleanup(func() {
		karpenter.Kill()
		if t.Failed() {
			t.Log("Karpenter's log:\n" + karpenter.LogTail())
		}
	})
	return c
}

func (c cluster) kubectl(args ...string) {
	c.t.Helper()
	_, err := c.ControlPlane.Kubectl(c.t.Context(), args...)
	must.NoError(c.t, err)
}

func (c cluster) apply(format string, args ...any) {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "manifest.yaml")
	must.NoError(c.t, os.WriteFile(path, fmt.Appendf([]byte("---\n"), format, args...), 0o600))
	await.Within(waitLimit).For(c.t, "the manifest to be accepted", func(ctx context.Context) error { return c.ControlPlane.Apply(ctx, path) })
}

const waitLimit = 4 * time.Minute

func (c cluster) stays(during time.Duration, checks ...check) {
	c.t.Helper()
	tick := time.Tick(2 * time.Second) // stack.Holds polls too often for minutes
	for end := time.Now().Add(during); time.Now().Before(end); <-tick {
		must.NoError(c.t, await.All(checks...)(c.t.Context()))
	}
}

// awaitOutput runs the plugin until it prints all texts.
func (c cluster) awaitOutput(command string, texts ...string) {
	c.t.Helper()
	var out []byte
	await.Within(waitLimit).For(c.t, "the output of "+command, func(ctx context.Context) error {
		args := append(strings.Fields(command), "--kubeconfig", c.ControlPlane.Kubeconfig())
		out, _ = exec.CommandContext(ctx, programs.Path(c.t, "kubectl-fettle"), args...).CombinedOutput() // problems set the exit status
		for _, text := range texts {
			if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), text) {
				return fmt.Errorf("%q is not in:\n%s", text, out)
			}
		}
		return nil
	})
	c.t.Logf("kubectl fettle %s\n%s", command, out)
}
