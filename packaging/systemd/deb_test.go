package systemd_test

import (
	"context"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// buildDeb packages the native binaries in bin/ into dir, under the file name that `make dist` uses.
func buildDeb(t *testing.T, dir, version string) {
	t.Helper()
	buildPackage(t, version, filepath.Join(dir, "fettle-nodeagent_"+version+"_"+runtime.GOARCH+".deb"))
}

func buildPackage(t *testing.T, version, output string) {
	t.Helper()
	for _, name := range []string{"nodeagent", "fettle-step", "nvmlprobe", "share", "tools/nfpm", "tools/licenses"} {
		programs.Path(t, name)
	}
	cmd := exec.CommandContext(t.Context(), "packaging/linux/build", runtime.GOARCH, version, "bin", output)
	cmd.Dir = "../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", output, err, out)
	}
}

func (f *fixture) sh(t *testing.T, script string) string {
	t.Helper()
	return f.exec(t, "bash", "-euc", script)
}

// expectUnit checks the unit's ActiveState and UnitFileState.
func (f *fixture) expectUnit(t *testing.T, active, enabled string) {
	t.Helper()
	if gotActive, gotEnabled := f.show(t, "ActiveState"), f.show(t, "UnitFileState"); gotActive != active || gotEnabled != enabled {
		t.Fatalf("the unit is %q and %q, want %q and %q", gotActive, gotEnabled, active, enabled)
	}
}

// expectRestarted checks that the agent is a new process that runs the installed binary.
func (f *fixture) expectRestarted(t *testing.T, oldPID string) {
	t.Helper()
	pid := f.show(t, "MainPID")
	if binary := f.exec(t, "readlink", "/proc/"+pid+"/exe"); pid == oldPID || binary != "/usr/bin/nodeagent" {
		t.Errorf("the agent is process %s of %q; it was process %s", pid, binary, oldPID)
	}
}

func TestDebLifecycle(t *testing.T) {
	t.Parallel()
	tier.Root(t)
	dist := t.TempDir()
	buildDeb(t, dist, "1.0.0-rc.1")
	buildDeb(t, dist, "1.0.0")
	if err := programs.Make("example"); err != nil {
		t.Fatal(err)
	}
	root, err := programs.RepoRoot()
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{Machine: machines.ForTest(t, machines.Options{Binds: []machines.Bind{
		{Source: dist, Target: "/srv/dist"},
		{Source: filepath.Join(root, example), Target: "/srv/hello.yaml"},
		{Source: filepath.Join(root, "bin/hello-package.tar"), Target: "/srv/hello.tar"},
	}})}
	const (
		installOld = "dpkg --install /srv/dist/*_1.0.0-rc.1_*.deb"
		installNew = "dpkg --install --refuse-downgrade /srv/dist/*_1.0.0_*.deb"
		purge      = "dpkg --purge fettle-nodeagent"
		applyHello = "nodeagent apply -f /srv/hello.yaml --image hello=/srv/hello.tar --wait --timeout=1m"
		readKey    = "sha256sum /var/lib/fettle/sealing.key"
		config     = "/etc/fettle/nodeagent.yaml"
		edited     = "nodeName: edited-name"
	)
	expectEdited := func(t *testing.T) {
		t.Helper()
		if got := f.exec(t, "cat", config); got != edited {
			t.Errorf("the configuration is now:\n%s", got)
		}
	}
	awaitStatus := func(t *testing.T, want string) {
		t.Helper()
		await.Within(time.Minute).Until(t, "the status contains "+want, func(ctx context.Context) bool {
			out, _ := f.Exec(ctx, "nodeagent", "status") // the exit status depends on the health of the test host
			return strings.Contains(out, want)
		})
	}
	// Each step starts from the result of the previous one.
	step := func(name string, run func(*testing.T)) {
		if !t.Run(name, run) {
			t.FailNow()
		}
	}

	step("install starts the agent with the default configuration", func(t *testing.T) {
		f.sh(t, installOld)
		f.expectUnit(t, "active", "enabled")
		f.exec(t, "nodeagent", "config", "validate", config)
		awaitStatus(t, "root-filesystem")
		f.sh(t, "test -x /usr/bin/nvmlprobe; zgrep -q SYNOPSIS /usr/share/man/man8/nodeagent-config-validate.8.gz")
		f.sh(t, "test -s /usr/share/zsh/vendor-completions/_nodeagent; test -s /usr/share/fish/vendor_completions.d/nodeagent.fish")
		f.exec(t, "bash", "-c", ". /usr/share/bash-completion/completions/nodeagent && complete -p nodeagent")
		if changed := f.exec(t, "dpkg", "--verify", "fettle-nodeagent"); changed != "" {
			t.Errorf("dpkg --verify:\n%s", changed)
		}
		f.sh(t, applyHello)
		f.expectGreeting(t, "This machine is kept in fettle.")
	})
	step("upgrade keeps the configuration and the state and restarts the agent", func(t *testing.T) {
		f.edit(t, config, edited)
		pid, key := f.show(t, "MainPID"), f.sh(t, readKey)
		f.sh(t, installNew)
		if version := f.exec(t, "dpkg-query", "--show", "--showformat=${Version}", "fettle-nodeagent"); version != "1.0.0" {
			t.Errorf("version %s is installed", version)
		}
		f.expectUnit(t, "active", "enabled")
		f.expectRestarted(t, pid)
		expectEdited(t)
		awaitStatus(t, "edited-name")
		if f.sh(t, readKey) != key {
			t.Error("the sealing key changed")
		}
	})
	step("upgrade reloads systemd only if the unit has changed", func(t *testing.T) {
		const lastLoad = "systemctl show --property=GeneratorsStartTimestampMonotonic,UnitsLoadTimestampMonotonic"
		for edit, want := range map[string]bool{"true": false, "echo '# older' >> /usr/lib/systemd/system/nodeagent.service": true} {
			before := f.sh(t, lastLoad)
			f.sh(t, edit+"; "+installNew)
			if reloaded := f.sh(t, lastLoad) != before; reloaded != want || f.show(t, "NeedDaemonReload") != "no" {
				t.Errorf("after %q: reloaded is %t, and NeedDaemonReload is %s", edit, reloaded, f.show(t, "NeedDaemonReload"))
			}
		}
	})
	step("upgrade leaves a stopped or disabled agent as it is", func(t *testing.T) {
		f.sh(t, "systemctl stop nodeagent; "+installNew)
		f.expectUnit(t, "inactive", "enabled")
		f.sh(t, "systemctl disable nodeagent; "+installNew)
		f.expectUnit(t, "inactive", "disabled")
		f.sh(t, "systemctl enable --now nodeagent")
	})
	step("remove stops the agent and a new install starts it again", func(t *testing.T) {
		key := f.sh(t, readKey)
		f.sh(t, "dpkg --remove fettle-nodeagent; test ! -e /usr/bin/nodeagent; ! pgrep -x nodeagent")
		f.sh(t, installNew)
		f.expectUnit(t, "active", "enabled")
		expectEdited(t)
		if f.sh(t, readKey) != key {
			t.Error("the sealing key changed")
		}
	})
	step("purge leaves only the record of applied host packages", func(t *testing.T) {
		f.sh(t, "touch /etc/fettle/kubeconfig /etc/fettle/nodeagent.env")
		containsAll(t, f.sh(t, purge), "Kept /var/lib/fettle/work")
		f.expectUnit(t, "inactive", "")
		f.sh(t, "! pgrep -x nodeagent")
		left := f.sh(t, `find /etc /usr /run /var/lib \( -path '/var/lib/fettle/work/*' -o -path /var/lib/skyhook -o -path /run/systemd/units \) -prune \
			-o -path `+greeting+` -o \( -path '*fettle*' -o -name '*nodeagent*' -o -name nvmlprobe \) -print`)
		if want := "/var/lib/fettle\n/var/lib/fettle/work"; left != want {
			t.Errorf("left after the purge:\n%s\nwant:\n%s", left, want)
		}
		f.expectGreeting(t, "This machine is kept in fettle.")
	})
	step("install after a purge does not apply a host package again", func(t *testing.T) {
		const countRuns = "journalctl --sync; journalctl --output=cat | grep -c 'the login message is now'"
		before := f.sh(t, countRuns)
		f.sh(t, installNew+"; "+applyHello)
		f.expectUnit(t, "active", "enabled")
		if after := f.sh(t, countRuns); after != before {
			t.Errorf("the config step has run %s times, and %s times before the purge", after, before)
		}
	})
	step("purge keeps the state of another running agent and unknown files", func(t *testing.T) {
		f.sh(t, "cp /usr/bin/nodeagent /srv/other; touch /etc/fettle/my-check.sh; dpkg --remove fettle-nodeagent")
		f.sh(t, "systemd-run --unit=other --service-type=notify /srv/other run")
		f.sh(t, purge+"; "+readKey+"; test -S /run/fettle/agent.sock; test -e /etc/fettle/my-check.sh")
	})
	step("install succeeds when the agent cannot start", func(t *testing.T) {
		containsAll(t, f.sh(t, installNew), "journalctl --unit=nodeagent.service")
	})
}
