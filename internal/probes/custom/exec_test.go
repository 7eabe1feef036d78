package custom_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/custom"
	"github.com/fettle-dev/fettle/internal/probes/fsworker"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/frozendisk"
	"github.com/fettle-dev/fettle/test/tier"
)

// long is a timeout that no test should reach.
const long = 2 * time.Minute

// build creates a probe of the given kind after applying change to the default options.
func build[Options any](t *testing.T, kind probes.Kind, root string, change func(*Options)) probes.Probe {
	t.Helper()
	host, err := hostfs.Open(root)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Close() })
	options := kind.NewOptions().(*Options)
	change(options)
	files := fsworker.New(slog.New(slog.DiscardHandler))
	t.Cleanup(files.Close)
	return kind.Build(probes.Env{Host: host, Files: files}, options)
}

func runProbe(t *testing.T, p probes.Probe) health.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	return p.Run(ctx)
}

func newExecProbe(t *testing.T, argv ...string) probes.Probe {
	t.Helper()
	return build(t, custom.Exec, "/", func(o *custom.ExecOptions) { o.Command = argv })
}

func TestExecResults(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "plain"), []byte("#!/bin/sh\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name string
		argv []string
		want health.Result
	}{
		{name: "success with output", argv: sh("echo '2 of 2 disks' ; echo noise >&2"), want: health.Result{Verdict: health.OK, Reason: "OK", Message: "2 of 2 disks"}},
		{name: "success without output", argv: sh("echo noise >&2"), want: health.Result{Verdict: health.OK, Reason: "OK", Message: "/bin/sh succeeded"}},
		{name: "failure with output", argv: sh("printf 'disk 2\\n\\tis   gone\\n'; exit 1"), want: health.Result{Verdict: health.Fatal, Reason: custom.ExecFailed, Message: "disk 2 is gone"}},
		{name: "failure with output on stderr", argv: sh("echo gone >&2; exit 1"), want: health.Result{Verdict: health.Fatal, Reason: custom.ExecFailed, Message: "gone"}},
		{name: "failure with output after many blank lines", argv: sh("head -c 70000 /dev/zero | tr '\\0' '\\n'; printf '\\0 \\tdisk 2 is gone\\n'; exit 1"), want: health.Result{Verdict: health.Fatal, Reason: custom.ExecFailed, Message: "disk 2 is gone"}},
		{name: "failure with blank stdout falls back to stderr", argv: sh("echo; echo '  '; echo gone >&2; exit 1"), want: health.Result{Verdict: health.Fatal, Reason: custom.ExecFailed, Message: "gone"}},
		{name: "failure without output", argv: sh("exit 1"), want: health.Result{Verdict: health.Fatal, Reason: custom.ExecFailed, Message: "/bin/sh exited with status 1"}},
		{name: "unknown with output", argv: sh("echo no tool; exit 2"), want: health.Result{Verdict: health.Unknown, Reason: custom.ExecUnknown, Message: "no tool"}},
		{name: "unknown without output", argv: sh("exit 254"), want: health.Result{Verdict: health.Unknown, Reason: custom.ExecUnknown, Message: "/bin/sh exited with status 254"}},
		{name: "crashed", argv: sh("kill -SEGV $$"), want: health.Result{Verdict: health.Unknown, Reason: custom.ExecUnknown, Message: "/bin/sh was terminated by SIGSEGV"}},
		{name: "killed", argv: sh("echo so far; kill -KILL $$"), want: health.Result{Verdict: health.Unknown, Reason: custom.ExecKilled, Message: "/bin/sh was killed"}},
		{name: "flooding", argv: []string{"yes"}, want: health.Result{Verdict: health.Unknown, Reason: custom.ExecFlooded, Message: "yes wrote too much output and was killed"}},
		{name: "missing", argv: []string{dir + "/missing"}, want: health.Result{Verdict: health.Unknown, Reason: custom.ExecNotRunnable, Message: "execute " + dir + "/missing: no such file or directory"}},
		{name: "not executable", argv: []string{dir + "/plain"}, want: health.Result{Verdict: health.Unknown, Reason: custom.ExecNotRunnable, Message: "execute " + dir + "/plain: permission denied"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := runProbe(t, newExecProbe(t, tc.argv...)); got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}

func TestExecNamesTheFlawOfAScript(t *testing.T) {
	for _, tc := range []struct{ name, content, reason, message string }{
		{"CRLF", "#!/bin/sh\r\necho ok\r\n", custom.ExecNotRunnable, "check.sh has Windows (CRLF) line endings"},
		{"CRLF after an option", "#!/bin/sh -e\r\n", custom.ExecNotRunnable, "CRLF"},
		{"CRLF through env", "#!/usr/bin/env sh\r\n", custom.ExecNotRunnable, "CRLF"},
		{"BOM", "\ufeff#!/bin/sh\n", custom.ExecNotRunnable, "byte order mark"},
		{"missing interpreter", "#!/no/such/shell\n", custom.ExecNotRunnable, `"/no/such/shell"`},
		{"missing interpreter through env", "#!/usr/bin/env no-such-shell\n", custom.ExecNotRunnable, `"no-such-shell", which is not in PATH`},
		{"no interpreter", "echo ok\n", custom.ExecNotRunnable, "does not name an interpreter"},
		{"a command of the script is missing", "#!/usr/bin/env sh\nno-such-tool\n", custom.ExecUnknown, "no-such-tool"},
		{"CRLF that does no harm", "#!/usr/bin/env -S sh -c 'echo broken; exit 1' \r\n", custom.ExecFailed, "broken"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "check.sh")
			if err := os.WriteFile(file, []byte(tc.content), 0o755); err != nil {
				t.Fatal(err)
			}
			if got := runProbe(t, newExecProbe(t, file)); got.Reason != tc.reason || !strings.Contains(got.Message, tc.message) {
				t.Errorf("got %+v, want %s with %q", got, tc.reason, tc.message)
			}
		})
	}
}

func sh(script string) []string { return []string{"/bin/sh", "-c", script} }

func TestExecTruncatesLongOutput(t *testing.T) {
	got := runProbe(t, newExecProbe(t, sh("head -c 100000 /dev/zero | tr '\\0' x; exit 1")...))
	if got.Reason != custom.ExecFailed || len(got.Message) > health.MaxMessage || !strings.HasPrefix(got.Message, "xxxx") {
		t.Errorf("got reason %s and %d bytes, want ExecFailed and a truncated message", got.Reason, len(got.Message))
	}
}

func TestExecEnvDirAndCustomReason(t *testing.T) {
	dir := t.TempDir()
	p := build(t, custom.Exec, "/", func(o *custom.ExecOptions) {
		o.Command, o.Env, o.Dir, o.Reason = sh(`echo "$LEVEL in $(pwd)"; exit 1`), []string{"LEVEL=a b"}, dir, "RaidDegraded"
	})
	if got, want := runProbe(t, p), (health.Result{Verdict: health.Fatal, Reason: "RaidDegraded", Message: "a b in " + dir}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	other := build(t, custom.Exec, "/", func(o *custom.ExecOptions) { o.Command, o.Reason = sh("exit 3"), "RaidDegraded" })
	if got := runProbe(t, other); got.Reason != custom.ExecUnknown {
		t.Errorf("%+v", got)
	}
}

func TestExecTimeout(t *testing.T) {
	marker := filepath.Join(t.TempDir(), "up")
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan health.Result)
	p := newExecProbe(t, sh(": > "+marker+"; sleep 1000")...)
	go func() { done <- p.Run(ctx) }()
	await.That(t, "the command runs", func() bool { _, err := os.Stat(marker); return err == nil })
	cancel()
	if got := <-done; got.Verdict != health.Unknown || got.Reason != health.ReasonTimeout {
		t.Errorf("%+v", got)
	}
}

func TestHungCommandDoesNotBlockOthers(t *testing.T) {
	frozen, thaw := frozendisk.New(t)
	healthyDir := t.TempDir()
	writer := func(dir string, env ...string) probes.Probe {
		return build(t, custom.Exec, "/", func(o *custom.ExecOptions) { o.Command, o.Dir, o.Env = sh(`: > "${IN:-.}/file"`), dir, env })
	}
	hangs := writer(healthyDir, "IN="+frozen)
	await.That(t, "the command hangs", func() bool { return runWithTimeout(t, hangs, time.Second).Reason == custom.ExecHung })
	for name, other := range map[string]probes.Probe{
		"with a different environment": writer(healthyDir, "IN="+t.TempDir()),
		"in a different directory":     writer(t.TempDir()),
	} {
		if got := runProbe(t, other); got.Verdict != health.OK {
			t.Errorf("command %s: got %+v, want OK", name, got)
		}
	}
	// An identical command is not started again, even by another check.
	if got := runProbe(t, writer(healthyDir, "IN="+frozen)); got.Reason != custom.ExecHung {
		t.Errorf("%+v", got)
	}
	thaw()
	await.That(t, "the command runs again", func() bool { return runProbe(t, hangs).Verdict == health.OK })
}

// The command moves itself into a cgroup with a 16 MiB memory limit and then exceeds it.
func TestExecOOMKilled(t *testing.T) {
	tier.Root(t)
	group, limit := "/sys/fs/cgroup/memory/fettle-test-"+fmt.Sprint(os.Getpid()), "memory.limit_in_bytes"
	if _, err := os.Stat("/sys/fs/cgroup/memory"); err != nil {
		group, limit = "/sys/fs/cgroup/fettle-test-"+fmt.Sprint(os.Getpid()), "memory.max"
	}
	if err := os.Mkdir(group, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		await.That(t, "the cgroup is removed", func() bool { return os.Remove(group) == nil })
	})
	if err := os.WriteFile(filepath.Join(group, limit), []byte("16777216"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := runProbe(t, newExecProbe(t, sh("echo $$ > "+group+"/cgroup.procs && exec tail /dev/zero")...))
	if got.Reason != custom.ExecKilled {
		t.Errorf("%+v", got)
	}
}

func TestExecSetsNodeName(t *testing.T) {
	for want, env := range map[string][]string{"rack1-a": nil, "own": {"NODE_NAME=own"}} {
		o := custom.Exec.NewOptions().(*custom.ExecOptions)
		o.Command, o.Env = []string{"sh", "-c", "echo $NODE_NAME"}, env
		if r := custom.Exec.Build(probes.Env{NodeName: "rack1-a"}, o).Run(t.Context()); r.Message != want {
			t.Errorf("got %+v, want %s", r, want)
		}
	}
}
