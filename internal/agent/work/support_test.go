package work

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/test/must"
)

func TestBusThatIsDownDecidesNothingAboutSupport(t *testing.T) {
	host := must.Value(hostfs.Open(t.TempDir()))
	t.Cleanup(func() { _ = host.Close() })
	unit := host.Path("/etc/systemd/system/dbus.socket")
	install := func() error { return os.WriteFile(unit, nil, 0o600) }
	if err := os.MkdirAll(filepath.Dir(unit), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := install(); err != nil {
		t.Fatal(err)
	}
	o := Options{Config: config.DefaultWork(), Host: host, Systemd: systemd.NewBus(host.Path(systemd.SocketPath)), Log: slog.New(slog.DiscardHandler)}
	o.Config.PlanDir, o.Config.StateDir = t.TempDir(), t.TempDir()
	w := New(o)
	t.Cleanup(func() { w.closeEnv(t.Context()) })

	for _, step := range []struct {
		name          string
		change        func() error
		state, reason string
	}{
		{"the bus is down from the start", install, api.WorkIdle, NothingToDo},
		{"the first clear result counts", func() error { return os.Remove(unit) }, api.WorkOff, NoDBus},
		{"it counts until systemd responds", install, api.WorkOff, NoDBus},
	} {
		if err := step.change(); err != nil {
			t.Fatal(err)
		}
		again := w.reconcile(t.Context())
		if w.cause.state != step.state || w.cause.reason != step.reason || again > retryInterval {
			t.Errorf("%s: got %+v and the next pass after %s; want %s, %s and at most %s", step.name, w.cause, again, step.state, step.reason, retryInterval)
		}
	}
}
