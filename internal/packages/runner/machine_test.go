package runner_test

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// host is a test machine that runs systemd. Its bus and its package directories are accessible to this process.
type host struct {
	*machines.Machine
	// dir contains the machine's shared directories under their machine paths. state has the same path inside and
	// outside.
	dir, state string
	images     string
	// stateDir is the runner's state directory. root and logs are the directories for packages and their logs.
	stateDir, root, logs string
	// busDir contains the machine's bus sockets. See busSocket.
	busDir string
	// wrapUnits, if set, wraps the runner's connection to the machine's bus.
	wrapUnits func(execute.Units) execute.Units
}

// newHost boots a machine. The before functions can prepare its directories.
func newHost(t *testing.T, before ...func(*host)) *host {
	t.Helper()
	tier.Root(t)
	dir := t.TempDir()
	// The runner syncs often and limits how long that may take. On the disk that all tests share, a sync can take longer.
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "mode=0755"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	h := &host{dir: filepath.Join(dir, "host"), state: filepath.Join(dir, "state"), images: filepath.Join(dir, "state", "images"), root: format.DefaultRoot, logs: format.DefaultLogs}
	h.stateDir = h.state
	var err error
	if h.busDir, err = os.MkdirTemp("", "bus-"); err != nil { // t.TempDir can be too long for a socket address
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(h.busDir) })
	binds := []machines.Bind{{Source: h.state, Writable: true}, {Source: h.busDir, Target: "/bus", Writable: true}}
	for _, dir := range []string{format.DefaultRoot, format.DefaultLogs} {
		binds = append(binds, machines.Bind{Source: filepath.Join(h.dir, dir), Target: dir, Writable: true})
	}
	for _, b := range binds {
		if err := os.MkdirAll(b.Source, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	programs.Copy(t, "fettle-step", h.state)
	for _, prepare := range before {
		prepare(h)
	}
	h.Machine = machines.ForTest(t, machines.Options{Binds: binds, Files: []machines.File{
		{Path: "/etc/systemd/system/dbus.socket.d/listen.conf", Text: "[Socket]\nListenStream=/bus/%b\n"},
		// A service that logs each of its restarts.
		{Path: "/etc/systemd/system/witness.service", Text: "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'echo restarted >> /var/lib/skyhook/ran'\n"},
	}})
	return h
}

// busSocket returns the path of the machine's bus socket in one boot. Unlike an agent, a runner in these tests outlives
// a reboot. Each boot has its own socket, so that such a runner cannot start steps in the next boot.
func busSocket(dir, boot string) string { return filepath.Join(dir, strings.ReplaceAll(boot, "-", "")) }

// start starts a runner for the machine. stop shuts it down gracefully, which leaves steps running.
func (h *host) start(t *testing.T, works ...execute.Work) (r *runner.Runner, stop func()) {
	t.Helper()
	root, err := hostfs.Open(h.dir)
	if err != nil {
		t.Fatal(err)
	}
	images, err := image.Open(h.images, image.Limits{Bytes: 1 << 30, Entries: 1000})
	if err != nil {
		t.Fatal(err)
	}
	boot, err := h.BootID()
	if err != nil {
		t.Fatal(err)
	}
	bus := systemd.NewBus(busSocket(h.busDir, boot))
	var units execute.Units = bus
	if h.wrapUnits != nil {
		units = h.wrapUnits(bus)
	}
	startTime := time.Now()
	r, err = runner.New(runner.Options{
		Host: root, Units: units, StateDir: h.stateDir, StepBinary: filepath.Join(h.state, "fettle-step"), Root: h.root, Logs: h.logs,
		Images: images, Boot: boot, Uptime: func() time.Duration { return time.Hour + time.Since(startTime) },
		Log: slog.New(slog.NewTextHandler(io.Discard, nil))})
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range works {
		r.SetWork(w)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Start(ctx) }()
	stop = func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		ended <- nil
		bus.Close()
		root.Close()
	}
	t.Cleanup(func() { cancel(); <-ended })
	return r, stop
}

// buildLayout builds an OCI layout of a package from config.json and other files.
func buildLayout(t *testing.T, config string, files map[string]string) string {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	add := func(name, content string) {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content)), Typeflag: tar.TypeReg}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, content); err != nil {
			t.Fatal(err)
		}
	}
	add("skyhook-package/config.json", config)
	for name, script := range files {
		if outside, ok := strings.CutPrefix(name, "/"); ok { // outside the package directory
			add(outside, script)
		} else {
			add("skyhook-package/"+name, script)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b.Bytes())), nil })
	if err != nil {
		t.Fatal(err)
	}
	built, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: image.Platform.OS, Architecture: image.Platform.Architecture, Config: v1.Config{Env: []string{"OF_IMAGE=yes"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if built, err = mutate.AppendLayers(built, layer); err != nil {
		t.Fatal(err)
	}
	path, err := layout.Write(t.TempDir(), empty.Index)
	if err != nil {
		t.Fatal(err)
	}
	if err := path.AppendImage(built); err != nil {
		t.Fatal(err)
	}
	return string(path)
}

// scripts builds a package like shellscript. Each mode has one step, which runs the mode's script from the
// configuration if there is one.
func scripts(t *testing.T, version string) string {
	t.Helper()
	var list []string
	for _, mode := range []string{"apply", "config", "post-interrupt", "uninstall"} {
		for _, m := range []string{mode, mode + "-check"} {
			arg := strings.ReplaceAll(m, "-", "_")
			list = append(list, fmt.Sprintf(`%q: [{"name": %q, "path": "run.sh", "arguments": [%q], "returncodes": [0], "on_host": true, "idempotence": true, "upgrade_step": false}]`, m, arg, arg))
		}
	}
	config := fmt.Sprintf(`{"schema_version": "v1", "package_name": "scripts", "package_version": %q, "expected_config_files": [], "modes": {%s}}`, version, strings.Join(list, ", "))
	return buildLayout(t, config, map[string]string{
		"root_dir/etc/scripts-was-here": version,
		"skyhook_dir/run.sh":            "#!/bin/sh\necho \"$1\" >> /var/lib/skyhook/ran\nf=$SKYHOOK_DIR/configmaps/$1.sh\n[ ! -f \"$f\" ] || . \"$f\"\n",
	})
}

// work returns a Work with a single package.
func work(file string, p stages.Package, configMap map[string]string) execute.Work {
	p.Name = "shellscript"
	if p.Version == "" {
		p.Version = "1.1.1"
	}
	p.Config = map[string]string{}
	maps.Copy(p.Config, configMap)
	return execute.Work{
		NodeWright: "gpu", UID: "f5a1d42e-74e5-4606-8bbc-b504fbe0074d", Generation: 1, Admission: "first",
		Plan:     stages.Plan{Packages: []stages.Package{p}, Admitted: true, Drained: true, Limits: stages.Limits{Retries: 1}},
		Packages: map[string]execute.Package{"shellscript": {Image: image.Reference{Repository: "registry.invalid/shellscript"}, File: "/images/" + filepath.Base(file), ConfigMap: configMap, StageTimeout: time.Minute}},
	}
}

// copyImage copies an OCI layout to the host path that the work refers to.
func (h *host) copyImage(t *testing.T, file string) string {
	t.Helper()
	to := filepath.Join(h.dir, "images", filepath.Base(file))
	if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), os.RemoveAll(to)); err != nil { // may be left from another test
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "cp", "-r", file, to).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return file
}

// ran returns the steps that have run, in order.
func (h *host) ran(t *testing.T) []string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(h.dir, format.DefaultRoot, "ran"))
	if err != nil {
		return nil
	}
	return strings.Fields(string(content))
}

func awaitComplete(t *testing.T, r *runner.Runner) {
	t.Helper()
	await.That(t, "the work is complete", func() bool { return r.Progress("gpu").Complete })
}

func TestPackageLifecycleOnMachine(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	file := h.copyImage(t, scripts(t, "1.1.1"))
	all := func() []string {
		return []string{"apply", "apply_check", "config", "config_check", "post_interrupt", "post_interrupt_check"}
	}

	t.Run("install with an interrupt that restarts a service", func(t *testing.T) {
		before, err := h.Exec(t.Context(), "systemctl", "show", "-P", "InvocationID", "systemd-journald.service")
		if err != nil {
			t.Fatal(err)
		}
		r, stop := h.start(t, work(file, stages.Package{Interrupt: &stages.Disruption{Type: stages.Service, Services: []string{"systemd-journald"}}},
			map[string]string{"apply.sh": "echo hello; echo trouble >&2"}))
		awaitComplete(t, r)
		stop()
		if got := h.ran(t); !slices.Equal(got, all()) {
			t.Errorf("ran %q", got)
		}
		after, err := h.Exec(t.Context(), "systemctl", "show", "-P", "InvocationID", "systemd-journald.service")
		if err != nil || after == before {
			t.Errorf("the service was not restarted: %q %v", after, err)
		}
		tree := filepath.Join(h.dir, format.DefaultRoot, "gpu")
		for _, name := range []string{
			"flags/START", "flags/check_results", "flags/apply-check_ALL_CHECKED", "flags/scripts/1.1.1/run.sh_WydhcHBseSddX1swXQ==", "history/scripts.json",
			"interrupts/flags/gpu-f5a1d42e-74e5-4606-8bbc-b504fbe0074d-1_shellscript_1.1.1/service_restart_1.complete",
			"shellscript-1.1.1-f5a1d42e-74e5-4606-8bbc-b504fbe0074d-1/configmaps/apply.sh",
		} {
			if _, err := os.Stat(filepath.Join(tree, name)); err != nil {
				t.Error(err)
			}
		}
		logs, err := filepath.Glob(filepath.Join(h.dir, format.DefaultLogs, "gpu/scripts/1.1.1/run.sh-*.log"))
		if err != nil || len(logs) == 0 {
			t.Fatalf("%v %v", logs, err)
		}
		if present, err := h.ReadFile(t.Context(), "/etc/scripts-was-here"); err != nil || present != "1.1.1" {
			t.Errorf("root_dir was not copied: %q %v", present, err)
		}
		if journal, err := h.Exec(t.Context(), "journalctl", "-o", "cat", "FETTLE_PACKAGE=shellscript"); err != nil || !strings.Contains(journal, "hello") {
			t.Errorf("journal %q %v", journal, err)
		}
	})

	t.Run("a step outlives the runner", func(t *testing.T) {
		os.Remove(filepath.Join(h.dir, format.DefaultRoot, "ran"))
		w := work(file, stages.Package{Interrupt: &stages.Disruption{Type: stages.Noop}}, map[string]string{"config.sh": "echo begun > /var/lib/skyhook/begun; while [ ! -e /var/lib/skyhook/go ]; do sleep 0.1; done"})
		w.Generation = 2
		_, stop := h.start(t, w)
		await.That(t, "the step runs", func() bool { _, err := os.Stat(filepath.Join(h.dir, format.DefaultRoot, "begun")); return err == nil })
		stop()
		r, stop := h.start(t, w)
		if err := os.WriteFile(filepath.Join(h.dir, format.DefaultRoot, "go"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		awaitComplete(t, r)
		stop()
		if got := h.ran(t); !slices.Equal(got, []string{"config", "config_check"}) {
			t.Errorf("ran %q", got)
		}
	})

	t.Run("a failure is reported and retries are limited", func(t *testing.T) {
		os.Remove(filepath.Join(h.dir, format.DefaultRoot, "ran"))
		w := work(file, stages.Package{}, map[string]string{"config_check.sh": "echo it is broken; exit 3"})
		w.Generation = 3
		r, stop := h.start(t, w)
		await.That(t, "the retries are exhausted", func() bool {
			p := r.Progress("gpu")
			return len(p.Host.Records) == 1 && p.Host.Records[0].State == stages.Erroring
		})
		n := r.Progress("gpu").Notes["shellscript"]
		stop()
		if n.Reason != execute.CheckFailed || !strings.Contains(n.Message, "exit status 3") || !strings.Contains(n.Tail, "it is broken") {
			t.Errorf("%+v", n)
		}
		if got := h.ran(t); !slices.Equal(got, []string{"config", "config_check", "config", "config_check"}) {
			t.Errorf("ran %q", got)
		}
	})

	t.Run("a reboot is confirmed by the boot ID", func(t *testing.T) {
		os.Remove(filepath.Join(h.dir, format.DefaultRoot, "ran"))
		before, err := h.BootID()
		if err != nil {
			t.Fatal(err)
		}
		w := work(file, stages.Package{Interrupt: &stages.Disruption{Type: stages.Reboot}, Rerun: stages.Rerun{ID: "again", Stage: stages.Apply}}, nil)
		w.Generation = 4
		_, stop := h.start(t, w)
		after, err := h.AwaitBoot(t.Context(), before)
		if err != nil {
			t.Fatal(err)
		}
		stop()
		r, stop := h.start(t, w)
		awaitComplete(t, r)
		stop()
		if again, err := h.BootID(); err != nil || again != after {
			t.Errorf("rebooted twice: %q %v", again, err)
		}
		if got := h.ran(t); !slices.Contains(got, "post_interrupt_check") {
			t.Errorf("ran %q", got)
		}
	})

	t.Run("uninstall", func(t *testing.T) {
		os.Remove(filepath.Join(h.dir, format.DefaultRoot, "ran"))
		r, stop := h.start(t, work(file, stages.Package{Uninstall: true}, nil))
		awaitComplete(t, r)
		stop()
		if got := h.ran(t); !slices.Equal(got, []string{"uninstall", "uninstall_check"}) {
			t.Errorf("ran %q", got)
		}
		history, err := os.ReadFile(filepath.Join(h.dir, format.DefaultRoot, "gpu/history/scripts.json"))
		if err != nil || !bytes.Contains(history, []byte(`"current-version": "uninstalled"`)) {
			t.Errorf("%s %v", history, err)
		}
		if _, err := os.Stat(filepath.Join(h.dir, format.DefaultRoot, "gpu/flags/scripts/1.1.1/run.sh_WydhcHBseSddX1swXQ==")); err == nil {
			t.Error("a step flag was not removed")
		}
	})
}
