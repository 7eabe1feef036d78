package systemd_test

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
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// example is the path of the example NodeWright, relative to the checkout.
const example = "examples/hello/nodewright.yaml"

// newCheckoutHost starts a machine with a checkout in which `make build example` has run. The agent is not installed.
func newCheckoutHost(t *testing.T) *fixture {
	t.Helper()
	tier.Root(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	for _, name := range []string{"nodeagent", "fettle-step", "tools/image"} {
		programs.Copy(t, name, bin)
	}
	image := filepath.Join(bin, "hello-package.tar")
	for _, build := range [][]string{
		{"bin/tools/image", "--output", image, "--tag", "fettle.dev/examples/hello:1.0.0", "--folder", "examples/hello/package=/skyhook-package"},
		{"bin/tools/image", "--output", filepath.Join(bin, "slow-package.tar"), "--tag", "fettle.dev/slow:1.0.0", "--folder", slowPackage(t) + "=/skyhook-package"},
	} {
		cmd := exec.CommandContext(t.Context(), build[0], build[1:]...)
		cmd.Dir = root
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", build, err, out)
		}
	}
	return &fixture{Machine: machines.ForTest(t, machines.Options{Name: "reader", Binds: []machines.Bind{
		{Source: bin, Target: checkout + "/bin"},
		{Source: filepath.Join(root, "examples"), Target: checkout + "/examples"},
		{Source: filepath.Join(root, "packaging"), Target: checkout + "/packaging"},
	}})}
}

// slowPackage returns the directory of a package whose only step records each start and then waits for /run/go.
func slowPackage(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	const step = `{"name": %q, "path": %q, "arguments": [], "returncodes": [0], "on_host": true, "idempotence": true, "upgrade_step": false}`
	for name, text := range map[string]string{
		"config.json": `{"schema_version": "v1", "package_name": "slow", "package_version": "1.0.0", "expected_config_files": [], "modes": {` +
			`"apply": [` + fmt.Sprintf(step, "apply", "apply.sh") + `], "apply-check": [` + fmt.Sprintf(step, "check", "check.sh") + `]}}`,
		"skyhook_dir/apply.sh": "#!/bin/sh\necho begun >> /run/begun\nuntil test -e /run/go; do sleep 0.1; done\necho finished\n",
		"skyhook_dir/check.sh": "#!/bin/sh\n",
	} {
		at := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(at, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

const slow = `apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: slow}
spec: {packages: {slow: {image: fettle.dev/slow, version: 1.0.0}}}
`

// expectFailure runs a command and checks its exit status and its output.
func (f *fixture) expectFailure(t *testing.T, command, status string, want ...string) {
	t.Helper()
	out, err := f.shell(t.Context(), "set +e; "+command+`; status=$?; echo "exit status $status"; exit $status`)
	if err == nil || !strings.Contains(out, "exit status "+status+"\n") {
		t.Errorf("%s: %v\n%s", command, err, out)
	}
	containsAll(t, out, want...)
}

func containsAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}

// startWaiter runs a command in the background as the unit "waiter", with its output in the file printed.
func (f *fixture) startWaiter(t *testing.T, printed, command string) {
	t.Helper()
	f.exec(t, "sh", "-c", "systemctl stop waiter 2>/dev/null; systemctl reset-failed waiter 2>/dev/null; rm -f "+printed)
	f.exec(t, "sh", "-c", "systemd-run --quiet --unit=waiter --property=RemainAfterExit=yes --working-directory="+checkout+
		" --property=StandardOutput=file:"+printed+" --property=StandardError=inherit "+checkout+"/"+command)
}

const greeting = "/etc/motd.d/fettle-hello"

// expectGreeting checks the login message that the example package writes.
func (f *fixture) expectGreeting(t *testing.T, want string) {
	t.Helper()
	if got, err := f.Exec(t.Context(), "sh", "-c", "cat "+greeting+" 2>/dev/null || echo nothing"); err != nil || strings.TrimSpace(got) != want {
		t.Errorf("%v: %q", err, got)
	}
}

// TestWorkWithoutAnAgent follows the README: one command applies a package and another uninstalls it.
func TestWorkWithoutAnAgent(t *testing.T) {
	t.Parallel()
	f := newCheckoutHost(t)
	for _, command := range []string{"rerun hello --stage=config", "retry hello", "recheck", "recover"} {
		f.expectFailure(t, "bin/nodeagent "+command, "2", "no agent is running on this host", "systemctl start nodeagent")
	}
	f.expectFailure(t, "bin/nodeagent uninstall hello", "2", "no manifest in /etc/fettle/plan.d has a package hello")
	f.expectFailure(t, "bin/nodeagent logs hello", "1", "package hello has no logs")

	f.exec(t, "install", "-d", "/etc/fettle")
	f.edit(t, "/etc/fettle/nodeagent.env", "FETTLE_WORK_DISABLED=true\n")
	f.expectFailure(t, "bin/nodeagent apply -f "+example+" --image hello=bin/hello-package.tar --wait", "2", "work.disabled is set")
	f.expectGreeting(t, "nothing")
	f.exec(t, "rm", "-r", "/etc/fettle")

	out, err := f.shell(t.Context(), "bin/nodeagent apply -f "+example+" --image hello=bin/hello-package.tar --wait")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	containsAll(t, out, "No agent is running on this host, so this command does the work itself.\n", "NodeWright hello: written to /etc/fettle/plan.d/hello.yaml\n",
		" hello/hello 1.0.0 config complete\n", "NodeWright hello is complete\n")
	f.expectGreeting(t, "This machine is kept in fettle.")
	if again, err := f.shell(t.Context(), "bin/nodeagent apply -f "+example+" --image hello=bin/hello-package.tar --wait"); err != nil || !strings.Contains(again, "unchanged in") {
		t.Errorf("%v\n%s", err, again)
	}

	t.Run("the logs survive a reboot", func(t *testing.T) {
		before := f.exec(t, "sh", "-c", "cd "+checkout+"; bin/nodeagent logs hello --output=raw")
		containsAll(t, before, "/etc/motd.d is there", "the login message is now: This machine is kept in fettle.")
		f.exec(t, "rm", "-rf", "/var/log/journal") // as on hosts with a volatile journal
		if _, err := f.Reboot(t.Context()); err != nil {
			t.Fatal(err)
		}
		after := f.exec(t, "sh", "-c", "cd "+checkout+"; bin/nodeagent logs hello")
		containsAll(t, after, "== config.sh of hello 1.0.0 (NodeWright hello)", "the login message is now: This machine is kept in fettle.")
		stage := f.exec(t, "sh", "-c", "cd "+checkout+"; bin/nodeagent logs hello --stage=config 2>&1; echo status $?")
		containsAll(t, stage, "omit --stage to see them", "status 1")
	})

	out, err = f.shell(t.Context(), "bin/nodeagent uninstall hello --wait")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	containsAll(t, out, "package hello is uninstalled\n")
	f.expectGreeting(t, "nothing")
	f.expectFailure(t, "bin/nodeagent apply --kubeconfig=/etc/fettle/x -f "+example, "2", "joined to a cluster")
	f.expectFailure(t, "setpriv --reuid=nobody --clear-groups bin/nodeagent apply -f "+example, "2", "only root can change the plan of this host; run the command with sudo")
}

// TestARebootWithoutAnAgent checks that a command that was interrupted by the reboot resumes the work when it is run
// again.
func TestARebootWithoutAnAgent(t *testing.T) {
	t.Parallel()
	f := newCheckoutHost(t)
	before, err := f.BootID()
	if err != nil {
		t.Fatal(err)
	}
	f.exec(t, "install", "-d", "/etc/fettle")
	f.edit(t, "/etc/fettle/nodeagent.yaml", "work: {healthIgnore: [clock, default-route]} # these depend on the test host\n")
	f.exec(t, "sh", "-c", "sed 's/^    hello:/&\\n      interrupt: {type: reboot}/' "+checkout+"/"+example+" > /root/hello.yaml")
	command := "bin/nodeagent apply -f /root/hello.yaml --image hello=bin/hello-package.tar --wait"
	f.startWaiter(t, "/root/waiter.out", command) // in the background, because the reboot kills the command
	after, err := f.AwaitBoot(t.Context(), before)
	if err != nil {
		t.Fatal(err)
	}
	containsAll(t, f.exec(t, "cat", "/root/waiter.out"), "Package hello of NodeWright hello may reboot this host. To continue the work after the reboot")
	out, err := f.shell(t.Context(), command)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	containsAll(t, out, "hello/hello 1.0.0 post-interrupt complete", "NodeWright hello is complete")
	if now, err := f.BootID(); err != nil || now != after {
		t.Errorf("the host rebooted twice: boot ID %q, error %v", now, err)
	}
	f.expectGreeting(t, "This machine is kept in fettle.")
}

// TestWorkContinuesWhenWaiterExits interrupts the waiting command and restarts the agent while a step runs.
func TestWorkContinuesWhenWaiterExits(t *testing.T) {
	t.Parallel()
	f := newCheckoutHost(t)
	const printed = "/run/waiter.out"
	f.edit(t, "/root/slow.yaml", slow)
	apply := "bin/nodeagent apply -f /root/slow.yaml --image slow=bin/slow-package.tar --wait"
	awaitExit := func(status string) {
		t.Helper()
		await.Within(time.Minute).Until(t, "the waiting command has exited", func(ctx context.Context) bool {
			out, err := f.Exec(ctx, "systemctl", "show", "--property=SubState", "--value", "waiter")
			return err == nil && strings.TrimSpace(out) != "running"
		})
		if got := f.exec(t, "systemctl", "show", "--property=ExecMainStatus", "--value", "waiter"); got != status {
			t.Errorf("exit status %s", got)
		}
	}
	awaitStarts := func(times int) {
		t.Helper()
		await.Within(time.Minute).Until(t, "the step has started", func(ctx context.Context) bool {
			out, err := f.Exec(ctx, "cat", "/run/begun")
			return err == nil && strings.Count(out, "begun") == times
		})
	}
	running := func() bool {
		return strings.Contains(f.exec(t, "systemctl", "list-units", "--plain", "--no-legend", "--state=active", "fettle-slow-*"), "fettle-slow-slow-apply")
	}

	t.Run("without an agent", func(t *testing.T) {
		f.startWaiter(t, printed, apply)
		awaitStarts(1)
		f.exec(t, "systemctl", "kill", "--kill-whom=main", "--signal=INT", "waiter")
		awaitExit("130")
		containsAll(t, f.exec(t, "cat", printed), "running steps continue; the remaining work resumes when an agent runs")
		if !running() {
			t.Error("the step did not keep running")
		}
		f.exec(t, "touch", "/run/go")
		if out, err := f.shell(t.Context(), apply); err != nil || !strings.Contains(out, "NodeWright slow is complete") {
			t.Fatalf("%v\n%s", err, out)
		}
		awaitStarts(1)
	})
	f.exec(t, "sh", "-c", "cd "+checkout+"; install -m 0755 bin/nodeagent bin/fettle-step /usr/bin/; install -m 0644 packaging/systemd/nodeagent.service /etc/systemd/system/; systemctl start nodeagent")
	f.awaitVerdict(t, "agent-config", "ok") // without a configuration file, the unit uses the defaults and applies packages
	t.Run("with an agent", func(t *testing.T) {
		f.exec(t, "rm", "/run/go")
		f.startWaiter(t, printed, "bin/nodeagent rerun slow --stage=apply --wait")
		awaitStarts(2)
		f.exec(t, "systemctl", "kill", "--kill-whom=main", "--signal=INT", "waiter")
		awaitExit("130")
		containsAll(t, f.exec(t, "cat", printed), "the agent continues the work; to see the progress, run: nodeagent status")
		containsAll(t, f.exec(t, "sh", "-c", "nodeagent status || true"), "Work           1 package: 1 in progress\n")
	})
	t.Run("while the agent is restarted", func(t *testing.T) {
		f.startWaiter(t, printed, apply)
		await.Within(time.Minute).Until(t, "the command is waiting", func(ctx context.Context) bool {
			out, err := f.Exec(ctx, "cat", printed)
			return err == nil && strings.Contains(out, "slow/slow 1.0.0 apply in_progress")
		})
		f.exec(t, "systemctl", "restart", "nodeagent.service")
		f.exec(t, "touch", "/run/go")
		awaitExit("0")
		containsAll(t, f.exec(t, "cat", printed), "the agent is not responding; waiting for it", "NodeWright slow is complete")
		awaitStarts(2)
	})
}

// TestHostWorkGuide follows docs/guides/host-packages.md with an agent that is installed as in docs/install/standalone.md.
func TestHostWorkGuide(t *testing.T) {
	t.Parallel()
	f := newCheckoutHost(t)
	f.exec(t, "sh", "-c", "cd "+checkout+"; install -m 0755 bin/nodeagent bin/fettle-step /usr/bin/; install -m 0644 packaging/systemd/nodeagent.service /etc/systemd/system/; install -d /etc/fettle")
	f.edit(t, "/etc/fettle/nodeagent.yaml", "work: {defaults: {retries: 0}}\n")
	f.exec(t, "systemctl", "start", "nodeagent.service")
	page := sections(t, "guides/host-packages.md")
	last := len(page["Manage packages"]) - 1
	uninstall := page["Manage packages"][last]
	page["Manage packages"] = page["Manage packages"][:last]
	f.follow(t, page, "Manage packages")
	f.expectGreeting(t, "This machine is kept in fettle.")
	containsAll(t, f.exec(t, "nodeagent", "status", "--output=wide"), "Work           1 package: 1 done\n", "fettle.dev/examples/hello", "/etc/fettle/plan.d/hello.yaml")

	t.Run("a change is applied", func(t *testing.T) {
		out, err := f.shell(t.Context(), "sed 's/is kept/was put/' "+example+" | nodeagent apply -f - --image hello=bin/hello-package.tar --wait")
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		f.expectGreeting(t, "This machine was put in fettle.")
	})
	t.Run("a failure is reported with its details", func(t *testing.T) {
		f.expectFailure(t, "sed 's/message: |/other: |/' "+example+" | nodeagent apply -f - --image hello=bin/hello-package.tar --wait", "1",
			"package hello 1.0.0 failed at stage config", "message", "full output: nodeagent logs hello")
		f.expectGreeting(t, "This machine was put in fettle.")
		if out, err := f.shell(t.Context(), "nodeagent apply -f "+example+" --image hello=bin/hello-package.tar --wait"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		f.expectGreeting(t, "This machine is kept in fettle.")
	})
	t.Run("a failed step is reported and can be retried after the fix", func(t *testing.T) {
		f.exec(t, "sh", "-c", "rm "+greeting+" && mkdir "+greeting)
		f.expectFailure(t, "nodeagent rerun hello --stage config --wait", "1",
			"package hello 1.0.0 failed at stage config: CheckFailed: step config-check of config-check: exit status", "last output:\n", "Is a directory")
		containsAll(t, f.exec(t, "nodeagent", "status"), "Work           1 package: 1 FAILED\n")
		f.exec(t, "rm", "-r", greeting)
		if out, err := f.shell(t.Context(), "nodeagent retry hello --wait"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		f.expectGreeting(t, "This machine is kept in fettle.")
	})
	t.Run("logs --follow prints new output", func(t *testing.T) {
		f.exec(t, "sh", "-c", "nodeagent logs hello --follow --lines=0 --output=raw > /run/followed 2>&1 & echo $! > /run/follower")
		await.Within(time.Minute).Until(t, "the output of the rerun appears", func(ctx context.Context) bool {
			if _, err := f.Exec(ctx, "nodeagent", "rerun", "hello", "--stage=config", "--wait"); err != nil {
				return false
			}
			out, err := f.Exec(ctx, "cat", "/run/followed")
			return err == nil && strings.Contains(out, "the login message is now")
		})
		f.exec(t, "sh", "-c", "kill $(cat /run/follower)")
	})
	t.Run("a terminal gets a table that is redrawn", func(t *testing.T) {
		out, err := f.shell(t.Context(), `script --quiet --return --command "nodeagent rerun hello --stage=config --wait" /dev/null`)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		containsAll(t, out, "\x1b[JPACKAGE  VERSION  STAGE", "\x1b[2A\x1b[J", "package hello is complete")
	})
	t.Run("invalid requests are rejected", func(t *testing.T) {
		f.expectFailure(t, "nodeagent rerun nosuch --stage=config", "2", "nosuch")
		f.expectFailure(t, "nodeagent rerun hello --stage=interrupt", "2", "interrupt")
		for field, why := range map[string]string{
			"spec:\\n  nodeSelectors: {matchLabels: {gpu: \"true\"}}":          "NodeWright hello is not being applied: NotSelected: nodeSelectors do not match the labels of this host",
			"  annotations: {nodewright.nvidia.com\\/pause: \"true\"}\\nspec:": "NodeWright hello is not being applied: annotation nodewright.nvidia.com/pause is true",
		} {
			f.expectFailure(t, "sed 's/^spec:/"+field+"/' "+example+" | nodeagent apply -f - --image hello=bin/hello-package.tar --wait", "1", why)
		}
		if out, err := f.shell(t.Context(), "nodeagent apply -f "+example+" --image hello=bin/hello-package.tar --wait"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		f.expectFailure(t, "nodeagent uninstall nosuch", "2", "no manifest in /etc/fettle/plan.d has a package nosuch")
	})
	if out, err := f.shell(t.Context(), uninstall.command); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	f.expectGreeting(t, "nothing")
}
