package systemd_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

// Every version of systemd returns the same error for an unknown property. Launch then omits the property and reports
// its name, unless the property is required.
func TestLaunchOmitsUnknownProperties(t *testing.T) {
	m, socket := machineWithBus(t)
	bus := systemd.NewBus(socket)
	t.Cleanup(bus.Close)
	service := func(name string) systemd.Service {
		return systemd.Service{Name: name, Argv: []string{"/bin/sh", "-c", "until [ -e /go-on ]; do sleep 0.05; done; exit 3"}, Limit: time.Minute, Fields: map[string]string{"FETTLE_TEST": "1"}}
	}
	omitted, err := bus.Launch(timeoutContext(t, time.Minute), service("fettle-old.service").WithProperty("OfTheFuture", true).WithProperty("OfAnother", "x"))
	slices.Sort(omitted)
	if err != nil || !slices.Equal(omitted, []string{"OfAnother", "OfTheFuture"}) {
		t.Fatalf("omitted %q, error %v", omitted, err)
	}
	if omitted, err := bus.Launch(timeoutContext(t, time.Minute), service("fettle-new.service")); err != nil || len(omitted) > 0 {
		t.Errorf("omitted %q, error %v", omitted, err)
	}
	exec(t, m, "touch", "/go-on")
	awaitActiveState(t, bus, "fettle-old.service", "failed")
	if journal := exec(t, m, "journalctl", "-o", "cat", "FETTLE_TEST=1", "+", "UNIT=fettle-old.service"); !strings.Contains(journal, "status=3") {
		t.Errorf("journal %q", journal)
	}
	// An invalid value must not be treated as an unknown property.
	if omitted, err := bus.Launch(timeoutContext(t, time.Minute), service("fettle-bad.service").WithProperty("CPUWeight", "heavy")); err == nil {
		t.Errorf("got no error for an invalid value; omitted %q", omitted)
	}
}

// journald drops lines above a service's rate limit, but launched services limit their own output. journald reads a
// service's limits when it processes the first line, so the service must still exist then.
func TestLaunchDisablesJournalRateLimit(t *testing.T) {
	m, socket := machineWithBus(t)
	bus := systemd.NewBus(socket)
	t.Cleanup(bus.Close)
	if err := m.WriteFile(t.Context(), "/etc/systemd/journald.conf.d/few.conf", "[Journal]\nRateLimitIntervalSec=30s\nRateLimitBurst=10\n", 0o644); err != nil {
		t.Fatal(err)
	}
	exec(t, m, "systemctl", "restart", "systemd-journald")
	if _, err := bus.Launch(timeoutContext(t, time.Minute), systemd.Service{Name: "fettle-wordy.service", Argv: []string{"/bin/sh", "-c", "seq 5000; journalctl --sync; exit 3"}, Limit: time.Minute}); err != nil {
		t.Fatal(err)
	}
	awaitActiveState(t, bus, "fettle-wordy.service", "failed")
	exec(t, m, "journalctl", "--sync")
	if lines := strings.Fields(exec(t, m, "journalctl", "-o", "cat", "_SYSTEMD_UNIT=fettle-wordy.service")); len(lines) != 5000 {
		t.Errorf("got %d lines in the journal, want 5000", len(lines))
	}
}

func awaitActiveState(t *testing.T, bus *systemd.Bus, name, active string) {
	t.Helper()
	await.Within(time.Minute).Until(t, name+" to be "+active, func(ctx context.Context) bool {
		run, err := bus.Run(ctx, name)
		must.NoError(t, err)
		return run.Active == active
	})
}
