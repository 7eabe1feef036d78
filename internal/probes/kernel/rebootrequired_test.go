package kernel

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/await"
)

func rebootProbe(t *testing.T, root string, change func(*RebootOptions)) probes.Probe {
	t.Helper()
	host, err := hostfs.Open(root)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Close() })
	options := Reboot.NewOptions().(*RebootOptions)
	change(options)
	return Reboot.Build(probes.Env{Host: host}, options)
}

func createFile(t *testing.T, file, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestRebootRequiredByFile(t *testing.T) {
	for _, tc := range []struct {
		name, file      string
		files           map[string]string
		reason, message string
	}{
		{name: "another distribution", reason: health.ReasonNotApplicable},
		{name: "Debian", files: map[string]string{debianRelease: "13"}, reason: health.ReasonOK},
		{name: "flag on any distribution", files: map[string]string{debianFlag: ""}, reason: RebootRequired, message: debianFlag},
		{name: "packages", files: map[string]string{debianFlag: "", debianFlag + ".pkgs": "linux-base\ndbus\nlinux-base\n"}, reason: RebootRequired, message: ": dbus, linux-base"},
		{name: "other file is absent", file: "/run/reboot-needed", files: map[string]string{debianFlag: ""}, reason: health.ReasonOK},
		{name: "other file exists", file: "/run/reboot-needed", files: map[string]string{"/run/reboot-needed": ""}, reason: RebootRequired},
		{name: "unreadable", file: "/" + strings.Repeat("x", 300), reason: RebootNeedUnknown},
	} {
		t.Run(tc.name, func(t *testing.T) {
			root := t.TempDir()
			for file, content := range tc.files {
				createFile(t, root+file, content)
			}
			got := rebootProbe(t, root, func(o *RebootOptions) {
				if tc.file != "" {
					o.File = tc.file
				}
			}).Run(t.Context())
			if got.Reason != tc.reason || !strings.Contains(got.Message, tc.message) {
				t.Errorf("got %+v, want reason %s and %q", got, tc.reason, tc.message)
			}
		})
	}
}

func TestRebootFlagIsWatchedThroughAnAbsoluteLink(t *testing.T) {
	root := t.TempDir()
	createFile(t, root+"/run/other", "")
	createFile(t, root+"/var/other", "")
	if err := os.Symlink("/run", root+"/var/run"); err != nil {
		t.Fatal(err)
	}
	probe := rebootProbe(t, root, func(o *RebootOptions) { o.File = "/var/run/reboot-required" }).(probes.Watcher)
	ctx, stop := context.WithCancel(t.Context())
	var reason atomic.Value
	var watching sync.WaitGroup
	watching.Go(func() { probe.Watch(ctx, func() { reason.Store(probe.Run(ctx).Reason) }) })
	defer watching.Wait()
	defer stop()
	await.That(t, "the watch has started", func() bool { return reason.Load() == health.ReasonOK })
	createFile(t, root+debianFlag, "")
	await.That(t, "the flag triggers a run", func() bool { return reason.Load() == RebootRequired })
}

func TestRebootRequiredByCommand(t *testing.T) {
	for _, tc := range []struct {
		name, script string
		exitCode     int
		want         string
	}{
		{"needs-restarting requires a reboot", "echo Reboot is required; exit 1", 1, RebootRequired},
		{"needs-restarting does not", "exit 0", 1, health.ReasonOK},
		{"needs-restarting fails with the same status", "echo Config error >&2; exit 1", 1, RebootNeedUnknown},
		{"sentinel command requires a reboot", "echo warning >&2", 0, RebootRequired},
		{"sentinel command does not", "exit 1", 0, health.ReasonOK},
		{"sentinel command fails", "exit 127", 0, RebootNeedUnknown},
		{"tool with its own status fails", "exit 1", 102, RebootNeedUnknown},
		{"killed", "kill -9 $$", 0, RebootNeedUnknown},
	} {
		got := rebootProbe(t, "/", func(o *RebootOptions) { o.Command, o.ExitCode = []string{"sh", "-c", tc.script}, tc.exitCode }).Run(t.Context())
		if got.Reason != tc.want {
			t.Errorf("%s: got %+v, want reason %s", tc.name, got, tc.want)
		}
	}
	missing := rebootProbe(t, "/", func(o *RebootOptions) { o.Command, o.ExitCode = []string{"/missing"}, 0 }).Run(t.Context())
	if missing.Reason != RebootNeedUnknown {
		t.Errorf("missing command: got %+v", missing)
	}
}
