package runtime_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/tier"
)

// containerd is a real containerd process with private directories and a private socket.
type containerd struct {
	host
	command []string
	running *process.Process
}

const cniConfiguration = `{"cniVersion": "1.0.0", "name": "test", "plugins": [{"type": "loopback"}]}`

func startContainerd(t *testing.T) *containerd {
	t.Helper()
	binary, err := exec.LookPath("containerd")
	if err != nil {
		t.Fatalf("this test needs containerd: apt-get install containerd: %v", err)
	}
	c := &containerd{host: newHost(t)}
	c.write("/etc/containerd/config.toml", `version = 2
root = "`+c.path("/root")+`"
state = "`+c.path("/state")+`"
[grpc]
address = "`+c.path(containerdSocket)+`"
[plugins."io.containerd.grpc.v1.cri".cni]
conf_dir = "`+c.path("/etc/cni/net.d")+`"
bin_dir = "`+c.path("/opt/cni/bin")+`"
[plugins."io.containerd.internal.v1.opt"]
path = "`+c.path("/opt/containerd")+`"
`)
	c.command = []string{binary, "--config", c.path("/etc/containerd/config.toml")}
	if err := os.MkdirAll(c.path("/etc/cni/net.d"), 0o755); err != nil {
		t.Fatal(err)
	}
	c.start()
	t.Cleanup(func() { c.running.Kill() })
	return c
}

func (c *containerd) start() {
	c.t.Helper()
	p, err := process.Start(process.Spec{Command: c.command, Log: filepath.Join(c.dir, "containerd.log")})
	if err != nil {
		c.t.Fatal(err)
	}
	c.running = p
}

// awaitReason runs the probe until it reports the reason.
func (c *containerd) awaitReason(p probes.Probe, reason string) (got health.Result) {
	c.t.Helper()
	await.Observed(c.t, reason, func() (bool, string) {
		if reason == health.ReasonOK {
			must.NoError(c.t, c.running.Failure())
		}
		got = runProbe(c.t, p, 10*time.Second)
		return got.Reason == reason, fmt.Sprintf("%+v", got)
	})
	return got
}

// runWithShortTimeout runs a probe that is expected to time out.
func (c *containerd) runWithShortTimeout(p probes.Probe) health.Result {
	return runProbe(c.t, p, 300*time.Millisecond)
}

func TestRealContainerd(t *testing.T) {
	tier.Root(t)
	c := startContainerd(t)
	runs := containerRuntime(c.host, nil)
	network := build[runtime.RuntimeNetworkOptions](c.host, runtime.RuntimeNetwork, nil)
	got := c.awaitReason(runs, health.ReasonOK)
	if !strings.HasPrefix(got.Message, "containerd ") || !strings.HasSuffix(got.Message, " is ready") {
		t.Errorf("%+v", got)
	}
	expect(t, runProbe(t, network, longTimeout), health.Fatal, runtime.RuntimeNetworkNotReady, "NetworkPluginNotReady: Network plugin returns error: cni plugin not initialized")

	c.write("/etc/cni/net.d/10-test.conflist", cniConfiguration)
	c.awaitReason(network, health.ReasonOK)

	c.running.Signal(syscall.SIGSTOP)
	for c.runWithShortTimeout(runs).Verdict == health.OK { // its threads stop one at a time
	}
	expectSlow(t, runs)
	c.running.Signal(syscall.SIGCONT)
	c.awaitReason(runs, health.ReasonOK)

	c.running.Kill()
	if got := runProbe(t, runs, longTimeout); got.Reason != runtime.RuntimeUnreachable { // it may still use the old connection
		t.Errorf("after the kill: %+v", got)
	}
	await.That(t, "the refused connection to be reported", func() bool {
		return runProbe(t, runs, longTimeout).Message == "cannot connect to "+containerdSocket+": connection refused"
	})
	c.start()
	c.awaitReason(runs, health.ReasonOK)
	c.awaitReason(network, health.ReasonOK)

	c.running.Stop(time.Minute)
	if got := runProbe(t, runs, longTimeout); got.Reason != runtime.RuntimeUnreachable {
		t.Errorf("after a clean shutdown: %+v", got)
	}
}

// A running containerd may lack the CRI plugin, because it is disabled or failed to load.
func TestRealContainerdWithoutItsCRIPlugin(t *testing.T) {
	tier.Root(t)
	c := startContainerd(t)
	c.awaitReason(containerRuntime(c.host, nil), health.ReasonOK)
	c.running.Kill()
	c.write("/etc/containerd/config.toml", strings.Replace(read(t, c.path("/etc/containerd/config.toml")), "version = 2\n", "version = 2\ndisabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n", 1))
	c.start()
	p := containerRuntime(c.host, nil)
	c.awaitReason(p, health.ReasonNotApplicable)
	c.write("/var/lib/kubelet/config.yaml", "")
	// The check is also not applicable while containerd replaces its socket.
	expect(t, c.awaitReason(p, runtime.RuntimeWithoutCRI), health.Fatal, runtime.RuntimeWithoutCRI, "the server on "+containerdSocket+" does not implement CRI v1")
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
