package reload

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// A directory with execute but no read permission cannot be watched.
func TestFallsBackToPolling(t *testing.T) {
	tier.Root(t)
	dir := t.TempDir()
	path := filepath.Join(dir, "nodeagent.yaml")
	put(t, path, level("warn"))
	must.NoError(t, os.Chmod(dir, 0o111))
	r := start(t, path, t.TempDir())
	r.pollInterval = 20 * time.Millisecond
	r.Watcher.log = slog.New(slog.NewTextHandler(r.log, nil))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		withoutDACOverride(t, func() { r.watch(ctx, r.hup, r.apply) })
	}()
	defer func() { cancel(); <-ended }()
	r.awaitReload("the warning", func() bool { return strings.Contains(r.log.String(), "cannot watch configuration") })
	put(t, path, level("debug"))
	r.awaitLevel("debug")
	put(t, path, level("error"))
	r.awaitLevel("error")
	if count := strings.Count(r.log.String(), "cannot watch configuration"); count != 1 {
		t.Errorf("logged %d times, want 1", count)
	}
}

// withoutDACOverride calls f on a dedicated thread without the capabilities that let root bypass file permissions.
func withoutDACOverride(t *testing.T, f func()) {
	t.Helper()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
		var data [2]unix.CapUserData
		err := unix.Capget(&header, &data[0])
		data[0].Effective &^= 1<<unix.CAP_DAC_OVERRIDE | 1<<unix.CAP_DAC_READ_SEARCH
		if err == nil {
			err = unix.Capset(&header, &data[0])
		}
		if err == nil {
			f()
		}
		done <- err
	}()
	if err := <-done; err != nil {
		t.Errorf("drop capabilities: %v", err)
	}
}
