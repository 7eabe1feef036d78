package e2e

import (
	"context"
	"errors"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/relay"
)

// stopConfig has three checks: a command whose processes ignore SIGTERM, both inside and outside its process group; a
// write check on a mount that the test freezes; and a check that only a reboot clears.
const stopConfig = `checks:
- name: stubborn
  kind: exec
  command: [/bin/sh, -c, "trap '' TERM; sleep 100001 & setsid -f sleep 100002; touch /run/stubborn; sleep 100003"]
  interval: 1h
  timeout: 50m
  condition: fettle.dev/StubbornReady
- name: scratch
  kind: mount
  path: /scratch
  writeCheck: true
  interval: 1h
  timeout: 50m
  condition: fettle.dev/ScratchReady
- name: relic
  kind: file
  path: /etc/relic
  clearing: reboot
  interval: 1s
  timeout: 500ms
  failureThreshold: 1
  condition: fettle.dev/RelicReady
`

// TestSIGTERMInMidCycle stops the unit while a command, a write check and API calls all hang, and the latest check
// state is not saved yet.
func TestSIGTERMInMidCycle(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := sharedStack(t)
	scratch, freeze, thaw := freezableDisk(t)
	one := s.NodeForTest(t, stack.NodeOptions{
		AgentConfig: stopConfig,
		Binds:       []machines.Bind{{Source: scratch, Target: "/scratch", Writable: true}},
	})
	t.Cleanup(thaw) // must run before the machine is removed, which waits for its processes
	run := func(script string) string {
		t.Helper()
		out, err := one.Machine.Exec(ctx, "sh", "-ec", script)
		must.NoError(t, err)
		return strings.TrimSpace(out)
	}
	path := routeThroughRelay(t, s, one)
	broken := s.Says(one.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIConfigInvalid")
	latched := s.Says(one.Name, "fettle.dev/RelicReady", corev1.ConditionFalse, "FileMissing")

	must.NoError(t, one.StopAgent(ctx))
	freeze()
	run("rm -f /run/stubborn; systemctl start --no-block " + stack.AgentUnit)
	await.For(t, "the agent to report", latched,
		s.Says(one.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, ""))
	await.For(t, "the command and the write check to hang", func(ctx context.Context) error {
		_, err := one.Machine.ReadFile(ctx, "/run/stubborn")
		if all := processes(t, one); err == nil && !strings.Contains(all, "D fettle-prober") {
			err = errors.New("no prober is in uninterruptible sleep:\n" + all)
		}
		return err
	})
	run("touch /etc/relic")
	// Make every save fail until just before the stop. A save replaces its temporary file, unless that is a directory
	// with content. The directory can only be created between two saves.
	const obstacle = stateDir + "/.health.json.tmp/full"
	await.For(t, "no save to be in progress", func(ctx context.Context) error {
		_, err := one.Machine.Exec(ctx, "mkdir", "--parents", obstacle)
		return err
	})
	must.NoError(t, one.BreakCNI(ctx))
	await.For(t, "the failed save", journalContains(one.Machine, "cannot save check state"))
	await.For(t, "the change to be published", broken)
	path.BlackholeAll()
	await.For(t, "calls to hang", journalContains(one.Machine, "context deadline exceeded"))

	pid := run("systemctl show --property=MainPID --value " + stack.AgentUnit)
	run("rmdir " + obstacle) // the next save removes the empty parent
	must.NoError(t, one.StopAgent(ctx))
	// Code 1 is CLD_EXITED: the process exited and was not killed.
	ended := run("systemctl show --property=Result,ExecMainPID,ExecMainCode,ExecMainStatus,ActiveState " + stack.AgentUnit)
	for _, want := range []string{"Result=success", "ExecMainPID=" + pid, "ExecMainCode=1", "ExecMainStatus=0", "ActiveState=inactive"} {
		if !slices.Contains(strings.Fields(ended), want) {
			t.Errorf("the stopped unit does not have %s:\n%s", want, ended)
		}
	}
	t.Run("only the process in uninterruptible sleep remains", func(t *testing.T) {
		for line := range strings.Lines(processes(t, one)) {
			if line = strings.TrimSpace(line); line != "D fettle-prober" {
				t.Errorf("process still running: %s", line)
			}
		}
		thaw()
		await.For(t, "the prober to exit", func(context.Context) error {
			if left := processes(t, one); left != "" {
				return errors.New(left)
			}
			return nil
		})
	})
	t.Run("the state file is intact and has the last verdicts", func(t *testing.T) {
		known := savedCheckStates(t, one)
		if c := known["cni-config"]; c.Verdict != health.Fatal || c.Reason != "CNIConfigInvalid" {
			t.Errorf("saved state of cni-config = %+v", c)
		}
		if c := known["relic"]; c.Latch == nil || c.Verdict != health.Fatal {
			t.Errorf("saved state of relic = %+v", c)
		}
		if c, ok := known["stubborn"]; ok {
			t.Errorf("the command had no verdict, but its saved state is %+v", c)
		}
	})
	t.Run("the next start restores the state", func(t *testing.T) {
		path.Cut(false)
		run("rm -f /run/stubborn; systemctl start --no-block " + stack.AgentUnit)
		must.NoError(t, one.RepairCNI(ctx))
		await.For(t, "the network to be healthy", s.Says(one.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"))
		await.For(t, "the write check to succeed", s.Says(one.Name, "fettle.dev/ScratchReady", corev1.ConditionTrue, "OK"))
		must.NoError(t, stack.Holds(ctx, 3*time.Second, latched))
		_, err := one.Machine.Reboot(ctx)
		must.NoError(t, err)
		await.For(t, "the latched check to clear after a reboot", s.Says(one.Name, "fettle.dev/RelicReady", corev1.ConditionTrue, "OK"))
	})
}

// routeThroughRelay points the agent's kubeconfig at a relay in front of the API server.
func routeThroughRelay(t *testing.T, s *stack.Stack, n *stack.Node) *relay.Relay {
	t.Helper()
	server, err := url.Parse(s.ControlPlane.Config().Host)
	must.NoError(t, err)
	path := relay.ForTest(t, server.Host)
	kubeconfig, err := n.Machine.ReadFile(t.Context(), stack.KubeconfigPath)
	must.NoError(t, err)
	must.NoError(t, n.Machine.WriteFile(t.Context(), stack.KubeconfigPath, strings.Replace(kubeconfig, server.Host, path.Address(), 1), 0o600))
	return path
}

// processes lists the processes of the agent's unit and of its commands, one per line. A line starts with D if one of
// the threads is in uninterruptible sleep.
func processes(t *testing.T, n *stack.Node) string {
	t.Helper()
	const script = `for p in /proc/[0-9]*; do
	state=-; grep -q ') D ' $p/task/*/stat && state=D
	echo "$state $(tr '\0' ' ' < $p/cmdline)"
done 2>/dev/null; true`
	out, err := n.Machine.Exec(t.Context(), "sh", "-c", script)
	must.NoError(t, err)
	var ours []string
	for line := range strings.Lines(out) {
		line = strings.TrimSpace(line)
		_, command, _ := strings.Cut(line, " ")
		if strings.HasPrefix(command, "/usr/bin/nodeagent run") || strings.HasPrefix(command, "fettle-") || strings.Contains(command, "sleep 10000") {
			ours = append(ours, line)
		}
	}
	return strings.Join(ours, "\n")
}

// savedCheckStates reads the agent's state file and returns the saved state of each check.
func savedCheckStates(t *testing.T, n *stack.Node) map[string]health.SavedCheck {
	t.Helper()
	text, err := n.Machine.ReadFile(t.Context(), stateDir+"/health.json")
	must.NoError(t, err)
	copied := filepath.Join(t.TempDir(), "health.json")
	must.NoError(t, os.WriteFile(copied, []byte(text), 0o600))
	var snapshot health.Snapshot
	must.NoError(t, statefile.Read(copied, 1, &snapshot))
	known := map[string]health.SavedCheck{}
	for _, c := range snapshot.Checks {
		known[c.Check] = c
	}
	return known
}

// freezableDisk mounts an ext4 filesystem. While it is frozen, writes block and the writer cannot be killed. The caller
// must thaw it.
func freezableDisk(t *testing.T) (dir string, freeze, thaw func()) {
	t.Helper()
	image, dir := filepath.Join(t.TempDir(), "disk.img"), t.TempDir()
	command := func(args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(context.WithoutCancel(t.Context()), args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Errorf("%v: %v: %s", args, err, out)
		}
	}
	command("truncate", "--size=16M", image)
	command("mkfs.ext4", "-q", image)
	command("mount", "-o", "loop", image, dir)
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	frozen := false
	freeze = func() { frozen = true; command("fsfreeze", "--freeze", dir) }
	thaw = func() {
		if frozen {
			frozen = false
			command("fsfreeze", "--unfreeze", dir)
		}
	}
	return dir, freeze, thaw
}
