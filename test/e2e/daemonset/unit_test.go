package daemonset

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
	"github.com/fettle-dev/fettle/test/vm"
)

// unitConfig has a command that uses all available memory, a log pattern that matches the kernel's SysRq help text, and
// a write check on a filesystem that the test freezes.
const unitConfig = `checks:
- name: glutton
  kind: exec
  command: [/usr/bin/tail, /dev/zero]
  interval: 30s
  timeout: 29s
  failureThreshold: 1
- name: asked
  kind: log-pattern
  pattern: '^sysrq: HELP '
- name: scratch
  kind: mount
  path: /scratch
  writeCheck: true
  interval: 6s
  timeout: 5s
  failureThreshold: 1
  flapping: {changes: 0}
`

// TestUnitOnARealKernel runs the shipped unit with cgroup v2, which lets systemd limit memory and wait for every
// process of a unit. The containers of test/machines may not support that.
func TestUnitOnARealKernel(t *testing.T) {
	tier.Full(t)
	u := startUnit(t)
	t.Run("the agent reads the kernel log", u.kernelLog)
	t.Run("only the command that exhausts memory is killed", u.memoryHog)
	t.Run("a stop does not wait for a process in uninterruptible sleep", u.hangsAtStop)
	t.Run("the processes of a killed agent are cleaned up", u.killed)
}

// unit is a VM that runs the shipped unit.
type unit struct{ vm *vm.VM }

const unitPath = "/etc/systemd/system/nodeagent.service"

// unitFiles returns the shipped binary and unit.
func unitFiles(t *testing.T) []vm.File {
	t.Helper()
	must.NoError(t, programs.Make("bin/nodeagent"))
	root, err := programs.RepoRoot()
	must.NoError(t, err)
	load := func(path string) []byte {
		content, err := os.ReadFile(root + "/" + path)
		must.NoError(t, err)
		return content
	}
	return []vm.File{
		{Path: "/usr/bin/nodeagent", Content: load("bin/nodeagent"), Mode: 0o755},
		{Path: unitPath, Content: load("packaging/systemd/nodeagent.service")},
	}
}

func startUnit(t *testing.T) *unit {
	t.Helper()
	u := &unit{vm: vm.ForTest(t, vm.Options{Name: "unit1", Files: append(unitFiles(t),
		vm.File{Path: unitPath + ".d/memory.conf", Content: []byte("[Service]\nMemoryMax=96M\n")},
		vm.File{Path: "/etc/fettle/nodeagent.yaml", Content: []byte(unitConfig)},
	)})}
	u.run(t, "truncate --size=16M /var/tmp/disk && mkfs.ext4 -q /var/tmp/disk && mkdir /scratch && mount -o loop /var/tmp/disk /scratch")
	u.run(t, "systemctl daemon-reload && systemctl start nodeagent.service")
	return u
}

// kernelLog checks that the hardened unit can open the kernel log and receives new messages.
func (u *unit) kernelLog(t *testing.T) {
	await.Within(waitTimeout).For(t, "the check to pass", u.hasVerdict("asked", "ok", "OK"))
	u.run(t, "echo h > /proc/sysrq-trigger")
	await.Within(waitTimeout).For(t, "the pattern to match", u.hasVerdict("asked", "fatal", "LogPatternMatched"))
}

func (u *unit) run(t *testing.T, script string) string {
	t.Helper()
	out, err := u.vm.Exec(t.Context(), "sh", "-euc", script)
	must.NoError(t, err)
	return strings.TrimSpace(out)
}

// hasVerdict checks the verdict and the reason of a check in `nodeagent status`.
func (u *unit) hasVerdict(check, verdict, reason string) assertion {
	return func(ctx context.Context) error {
		out, err := u.vm.Exec(ctx, "sh", "-c", "nodeagent status --output=json || true")
		if err != nil {
			return err
		}
		var status struct {
			Health struct {
				Checks []struct{ Name, Verdict, Reason, Message string }
			}
		}
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			return fmt.Errorf("nodeagent status: %w", err)
		}
		for _, c := range status.Health.Checks {
			if c.Name == check && (c.Verdict != verdict || c.Reason != reason) {
				return fmt.Errorf("%s is %s %s (%s), want %s %s", check, c.Verdict, c.Reason, c.Message, verdict, reason)
			}
			if c.Name == check {
				return nil
			}
		}
		return errors.New("the status has no check " + check)
	}
}

func (u *unit) show(t *testing.T, properties string) string {
	t.Helper()
	return strings.Join(strings.Fields(u.run(t, "systemctl show --property="+properties+" nodeagent.service")), " ")
}

func (u *unit) memoryHog(t *testing.T) {
	before := u.show(t, "MainPID,NRestarts")
	await.Within(waitTimeout).For(t, "the command to be killed", u.hasVerdict("glutton", "unknown", "ExecKilled"))
	killed := u.oomKills(t)
	if killed == "0" {
		t.Error("the kernel did not OOM-kill the command")
	}
	must.NoError(t, u.vm.WriteFile(t.Context(), cniConfigPath, []byte("{"), 0o644))
	await.Within(waitTimeout).For(t, "another check to keep running", u.hasVerdict("cni-config", "fatal", "CNIConfigInvalid"))
	await.Within(waitTimeout).For(t, "the command to be killed again", func(context.Context) error {
		if u.oomKills(t) == killed {
			return errors.New("no new OOM kill")
		}
		return nil
	})
	must.NoError(t, u.hasVerdict("glutton", "unknown", "ExecKilled")(t.Context()))
	if after := u.show(t, "MainPID,NRestarts"); after != before {
		t.Errorf("the unit changed from %s to %s", before, after)
	}
	if got := u.show(t, "ActiveState,Result"); got != "Result=success ActiveState=active" {
		t.Errorf("the unit is %s", got)
	}
}

// oomKills returns the kernel's count of OOM kills in the unit.
func (u *unit) oomKills(t *testing.T) string {
	t.Helper()
	return u.run(t, "sed -n 's/^oom_kill //p' /sys/fs/cgroup$(systemctl show -P ControlGroup nodeagent.service)/memory.events")
}

// hangsAtStop stops and starts the unit, as an upgrade does, while the prober is blocked in a write to a frozen
// filesystem.
func (u *unit) hangsAtStop(t *testing.T) {
	u.run(t, "fsfreeze --freeze /scratch")
	thawed := false
	thaw := func() {
		if !thawed {
			thawed = true
			u.run(t, "fsfreeze --unfreeze /scratch")
		}
	}
	defer thaw()
	await.Within(waitTimeout).For(t, "the write to hang", u.hasVerdict("scratch", "fatal", "MountFrozen"))
	pid := u.show(t, "MainPID")
	u.run(t, "systemctl stop nodeagent.service")
	// Code 1 is CLD_EXITED: the process exited and was not killed.
	want := "Result=success ExecMain" + strings.TrimPrefix(pid, "Main") + " ExecMainCode=1 ExecMainStatus=0 ActiveState=inactive"
	if got := u.show(t, "Result,ActiveState,ExecMainPID,ExecMainCode,ExecMainStatus"); got != want {
		t.Errorf("the stopped unit has %s, want %s", got, want)
	}
	if left := u.run(t, "grep populated /sys/fs/cgroup/system.slice/nodeagent.service/cgroup.events"); left != "populated 1" {
		t.Errorf("the unit's cgroup has %s: the prober did not hang", left)
	}
	u.run(t, "systemctl start nodeagent.service")
	await.Within(waitTimeout).For(t, "the new agent to report the frozen mount", u.hasVerdict("scratch", "fatal", "MountFrozen"))
	thaw()
	await.Within(waitTimeout).For(t, "the mount to be healthy", u.hasVerdict("scratch", "ok", "OK"))
}

// killed checks that the processes started by an agent's commands exit when the agent is killed.
func (u *unit) killed(t *testing.T) {
	must.NoError(t, u.vm.WriteFile(t.Context(), "/etc/fettle/nodeagent.yaml", []byte(`checks:
- name: forks
  kind: exec
  command: [/bin/sh, -c, "setsid -f sleep 100001; touch /run/forked; sleep 100002"]
  interval: 1h
  timeout: 50m
`), 0o644))
	u.run(t, "systemctl restart --no-block nodeagent.service")
	forked := func(ctx context.Context) error {
		_, err := u.vm.ReadFile(ctx, "/run/forked")
		return err
	}
	await.Within(waitTimeout).For(t, "the command to fork", forked)
	before := u.run(t, "pgrep --full 'sleep 10000[12]'")
	u.run(t, "rm /run/forked; kill -KILL $(systemctl show -P MainPID nodeagent.service)")
	await.Within(waitTimeout).For(t, "the next agent's command to fork", forked)
	for pid := range strings.FieldsSeq(before) {
		if out, err := u.vm.Exec(t.Context(), "cat", "/proc/"+pid+"/cmdline"); err == nil {
			t.Errorf("process %s of the killed agent is still running: %q", pid, out)
		}
	}
}
