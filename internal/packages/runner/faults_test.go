package runner_test

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
)

func TestMisbehavingSteps(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	for _, tc := range []struct {
		name, script string
		how          execute.Package
		// reason, message and tail are expected in the note. An empty reason means success.
		reason, message, tail string
		check                 func(t *testing.T, c fixture)
	}{
		{name: "hangs", script: "echo begun; exec sleep 1000", how: execute.Package{StageTimeout: 10 * time.Second}, reason: execute.DeadlineExceeded, message: "the attempt took longer than 10s", tail: "begun"},
		{
			name: "ignores-sigterm", script: "trap '' TERM; echo begun; while :; do sleep 0.1; done", how: execute.Package{StageTimeout: 10 * time.Second, GracefulShutdown: time.Second},
			reason: execute.DeadlineExceeded, message: "the attempt took longer than 10s", tail: "begun",
		},
		{
			name: "leaves-children", script: "setsid sleep 1234567 & setsid sh -c 'trap \"\" TERM; while :; do sleep 0.1; done' & echo done",
			how: execute.Package{GracefulShutdown: time.Second}, check: func(t *testing.T, c fixture) {
				if out, err := c.Exec(t.Context(), "pgrep", "-f", "sleep 1234567"); err == nil {
					t.Errorf("child processes are still running: %s", out)
				}
			},
		},
		{
			name: "prints-gigabytes", script: "head -c 1000000000 /dev/zero | tr '\\0' x; echo; echo the end; exit 1", reason: execute.StepFailed, message: "exit status 1", tail: "the end",
			check: func(t *testing.T, c fixture) {
				logs, err := filepath.Glob(filepath.Join(c.dir, format.DefaultLogs, c.name, c.name, "1.0.0/run.sh-*.log"))
				if err != nil || len(logs) == 0 {
					t.Fatalf("%v %v", logs, err)
				}
				for _, log := range logs {
					if info, err := os.Stat(log); err != nil || info.Size() > 20<<20 {
						t.Errorf("%s has %d bytes: %v", log, info.Size(), err)
					}
				}
			},
		},
		{name: "prints-binary", script: `printf '\000\377\033[31mred\n'; exit 1`, reason: execute.StepFailed, message: "exit status 1", tail: "\uFFFD\x1b[31mred"},
		{name: "ends-by-signal", script: "kill -SEGV $$", reason: execute.StepFailed, message: "terminated by signal: segmentation fault"},
		{name: "is-no-program", script: "", how: execute.Package{Env: map[string]string{"STEP": "none"}}, reason: execute.StepFailed, message: "exec format error"},
		{name: "kills-its-supervisor", script: "kill -9 $PPID; sleep 1000", reason: execute.StepFailed, message: "the step's supervisor failed (systemd result: signal)"},
		{name: "stops-the-journal", script: "systemctl stop 'systemd-journald*'; systemctl start systemd-journald; echo it is back"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := fixture{h, tc.name}
			executable := runScript + tc.script + "\n"
			if tc.how.Env["STEP"] == "none" {
				executable = "\x7fELF and nothing else"
			}
			p := testPackage{name: tc.name, modes: withMode(map[string][]testStep{}, "apply", testStep{args: []string{"apply"}}), files: map[string]string{"skyhook_dir/run.sh": executable}}
			p.modes["apply-check"] = []testStep{{path: "check.sh"}}
			p.files["skyhook_dir/check.sh"] = "#!/bin/sh\n"
			last := c.runToEnd(t, singlePackageWork(tc.name, p.build(t, h), 1, stages.Package{Name: tc.name}, tc.how))
			n := last.Notes[tc.name]
			if last.Complete != (tc.reason == "") || tc.reason != "" && n.Reason != tc.reason || !strings.Contains(n.Message, tc.message) || !strings.Contains(n.Tail, tc.tail) {
				t.Errorf("complete %v, reason %s, message %q, tail %q", last.Complete, n.Reason, n.Message, n.Tail)
			}
			if tc.check != nil {
				tc.check(t, c)
			}
			if left, err := h.Exec(t.Context(), "systemctl", "list-units", "--all", "--plain", "--no-legend", "fettle-*"); err != nil || left != "" {
				t.Errorf("units left behind: %s %v", left, err)
			}
		})
	}
}

// An invalid package is reported, and none of its steps run.
func TestInvalidPackages(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	good := withMode(map[string][]testStep{}, "apply")
	for _, tc := range []struct {
		name    string
		file    func(t *testing.T) string
		message string
	}{
		{name: "no-package", file: func(t *testing.T) string {
			return buildLayout(t, "", map[string]string{"/.wh.skyhook-package": ""})
		}, message: "it has no directory /skyhook-package"},
		{name: "no-directory", file: func(t *testing.T) string {
			return buildLayout(t, "", map[string]string{"/skyhook-package": "a file"})
		}, message: "it has no directory /skyhook-package"},
		{name: "no-config", file: func(t *testing.T) string { return buildLayout(t, "", nil) }, message: "config.json"},
		{name: "half-a-config", file: func(t *testing.T) string { return buildLayout(t, `{"schema_version": "v1",`, nil) }, message: "/skyhook-package/config.json: not valid JSON: line 1"},
		{name: "huge-config", file: func(t *testing.T) string { return buildLayout(t, "{"+strings.Repeat(" ", 2<<20)+"}", nil) }, message: "is 2097154 bytes, the limit is"},
		{name: "unknown-mode", file: func(t *testing.T) string {
			return testPackage{name: "x", modes: map[string][]testStep{"aply": {{}}}}.build(t, h)
		}, message: `modes.aply: unknown key "aply"; did you mean "apply"?`},
		{name: "no-such-step", file: func(t *testing.T) string {
			return testPackage{name: "x", modes: withMode(map[string][]testStep{}, "apply", testStep{path: "no-such.sh"})}.build(t, h)
		}, message: "modes.apply[0].path: the package has no file skyhook_dir/no-such.sh"},
		{name: "expects-config", file: func(t *testing.T) string {
			return testPackage{name: "x", modes: good, expected: []string{"a.conf"}}.build(t, h)
		}, message: `expects files that its configMap does not have: ["a.conf"]`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := fixture{h, tc.name}
			last := c.runToEnd(t, singlePackageWork(tc.name, h.copyImage(t, tc.file(t)), 1, stages.Package{Name: tc.name}, execute.Package{}))
			if n := last.Notes[tc.name]; n.Reason != execute.PackageInvalid || !strings.Contains(n.Message, tc.message) {
				t.Errorf("%+v", n)
			}
			if exists(c.path("ran")) {
				t.Error("a step ran")
			}
		})
	}
}

// A rejected pull is not a failure of the package. It is reported and retried until it succeeds.
func TestUnauthorizedPullIsRetried(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	c := fixture{h, "pulled"}
	var authorized atomic.Bool
	inner := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !authorized.Load() {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		inner.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	file := testPackage{name: "pulled", modes: all()}.build(t, h)
	w := singlePackageWork("pulled", file, 1, stages.Package{Name: "pulled"}, execute.Package{})
	pkg := w.Packages["pulled"]
	pkg.File, pkg.Image = "", image.Reference{Repository: strings.TrimPrefix(server.URL, "http://") + "/org/pulled"}
	w.Packages["pulled"] = pkg
	r, stop := h.start(t, w)
	await.That(t, "the rejected pull is reported", func() bool { return r.Progress("pulled").Notes["pulled"].Reason == image.Unauthorized })
	if p := r.Progress("pulled"); len(p.Host.Records) != 1 || p.Host.Records[0].Failures != 0 || p.Host.Records[0].State != stages.InProgress {
		t.Errorf("%+v", p.Host.Records)
	}
	authorized.Store(true)
	push(t, file, pkg.Image.Repository+":1.0.0")
	await.That(t, "the work is complete", func() bool { return r.Progress("pulled").Complete })
	stop()
	assertEqual(t, "ran", c.lines("ran"), []string{"apply", "apply_check", "config", "config_check"})
	// A cached image is not pulled again, so a rerun and an uninstall work without the registry.
	server.Close()
	w.Plan.Packages[0].Rerun = stages.Rerun{ID: "again", Stage: stages.Config}
	c.runToEnd(t, w)
	w.Generation, w.Plan.Packages[0].Uninstall = 2, true
	if p := c.runToEnd(t, w); !p.Complete {
		t.Errorf("%+v", p.Notes)
	}
	assertEqual(t, "ran without the registry", c.lines("ran")[4:], []string{"config", "config_check", "uninstall", "uninstall_check"})
}

// push uploads the only image of an OCI layout to a registry.
func push(t *testing.T, file, reference string) {
	t.Helper()
	index, err := layout.ImageIndexFromPath(file)
	if err != nil {
		t.Fatal(err)
	}
	manifest, err := index.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	content, err := index.Image(manifest.Manifests[0].Digest)
	if err != nil {
		t.Fatal(err)
	}
	at, err := name.ParseReference(reference)
	if err != nil {
		t.Fatal(err)
	}
	if err := remote.Write(at, content); err != nil {
		t.Fatal(err)
	}
}

// A read-only root fails only packages that have a root_dir. The package directories are on another file system.
func TestReadOnlyRoot(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	// The remount needs all files to be closed for writing, and only the journal has any open.
	if _, err := h.Exec(t.Context(), "sh", "-c", "journalctl --relinquish-var && mount -o remount,bind,ro /"); err != nil {
		out, _ := h.Exec(t.Context(), "sh", "-c", "ls -l /proc/*/fd | grep -e /var/log -e /etc") // show which processes have files open
		t.Fatalf("%v: %s", err, out)
	}
	plain := testPackage{name: "plain", modes: all()}.build(t, h)
	c := fixture{h, "plain"}
	if p := c.runToEnd(t, singlePackageWork("plain", plain, 1, stages.Package{Name: "plain"}, execute.Package{})); !p.Complete {
		t.Errorf("%+v", p.Notes)
	}
	hasRootDir := testPackage{name: "brings", modes: all(), files: map[string]string{"root_dir/etc/brought": "x"}}.build(t, h)
	p := fixture{h, "brings"}.runToEnd(t, singlePackageWork("brings", hasRootDir, 1, stages.Package{Name: "brings"}, execute.Package{}))
	if n := p.Notes["brings"]; !strings.Contains(n.Message, "copy root_dir to the host's root: exit status 1") || !strings.Contains(n.Tail, "read-only file system") {
		t.Errorf("%+v", n)
	}
	// Move COPY_DIR_ROOT and the log directory.
	h.root, h.logs = "/var/lib/skyhook/elsewhere", "/var/lib/skyhook/logs"
	relocated := singlePackageWork("moved", testPackage{name: "moved", modes: all()}.build(t, h), 1, stages.Package{Name: "moved"}, execute.Package{})
	if p := c.runToEnd(t, relocated); !p.Complete {
		t.Errorf("%+v", p.Notes)
	}
	for _, name := range []string{"elsewhere/moved/flags/START", "elsewhere/moved/history/moved.json", "logs/moved/moved/1.0.0"} {
		if !exists(filepath.Join(h.dir, format.DefaultRoot, name)) {
			t.Errorf("%s does not exist", name)
		}
	}
}

// No new work starts while the state cannot be stored. Afterwards the work resumes and nothing is lost.
func TestFullStateDisk(t *testing.T) {
	t.Parallel()
	var small string
	h := newHost(t, func(h *host) {
		small = filepath.Join(h.state, "small")
		if err := errors.Join(os.Mkdir(small, 0o700), syscall.Mount("tmpfs", small, "tmpfs", 0, "size=256k")); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = syscall.Unmount(small, syscall.MNT_DETACH) })
	})
	h.stateDir = small
	c := fixture{h, "full"}
	filler := filepath.Join(small, "filler")
	fill := func() {
		if err := os.WriteFile(filler, bytes.Repeat([]byte("x"), 1<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("the disk is not full: %v", err)
		}
	}
	file := testPackage{name: "full", modes: all()}.build(t, h)
	w := singlePackageWork("full", file, 1, stages.Package{Name: "full"}, execute.Package{ConfigMap: map[string]string{
		// The step fills the disk while it runs.
		"config.sh": "cat /dev/zero > " + filler + " || true",
	}})
	r, stop := h.start(t)
	fill()
	r.SetWork(w)
	await.That(t, "the full disk is reported", func() bool { return r.StoreError() != nil })
	if err := r.StoreError(); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), small) || exists(c.path("ran")) {
		t.Errorf("%v, ran %q", err, c.lines("ran"))
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the disk is full again", func() bool { return r.StoreError() != nil && exists(filler) })
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	await.That(t, "the work is complete", func() bool { return r.Progress("full").Complete })
	stop()
	assertEqual(t, "ran", c.lines("ran"), []string{"apply", "apply_check", "config", "config_check"})
}

// D-Bus is restarted by running steps and by the package's interrupt. Nothing fails and nothing runs twice.
func TestDBusRestart(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	c := fixture{h, "bus"}
	restart := "systemctl restart dbus.service dbus.socket"
	file := testPackage{name: "bus", modes: all()}.build(t, h)
	p := c.runToEnd(t, singlePackageWork("bus", file, 1, stages.Package{Name: "bus", Interrupt: &stages.Disruption{Type: stages.Service, Services: []string{"dbus"}}}, execute.Package{
		ConfigMap: map[string]string{"apply.sh": restart, "config_check.sh": restart},
	}))
	if !p.Complete {
		t.Errorf("%+v %+v", p.Notes, p.Host.Records)
	}
	assertEqual(t, "ran", c.lines("ran"), []string{"apply", "apply_check", "config", "config_check", "post_interrupt", "post_interrupt_check"})
}
