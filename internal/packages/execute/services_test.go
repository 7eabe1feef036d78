package execute

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

func TestServiceFailure(t *testing.T) {
	for _, tc := range []struct {
		name string
		then systemd.Run
		now  systemd.Run
		why  string
	}{
		{name: "running", now: systemd.Run{Active: "active", Result: "success"}},
		{name: "reloading", now: systemd.Run{Active: "reloading", Result: "success"}},
		{name: "exited successfully", now: systemd.Run{Active: "inactive", Result: "success"}},
		{name: "restarted by systemd long ago", then: systemd.Run{Restarts: 3}, now: systemd.Run{Active: "active", Restarts: 3}},
		{name: "failed", now: systemd.Run{Active: "failed", Result: "exit-code"}, why: "the service is failed after its restart (result: exit-code)"},
		{name: "waiting for an automatic restart", now: systemd.Run{Active: "activating", Result: "signal", Restarts: 1}, why: "the service is activating after its restart (result: signal)"},
		{name: "stopping", now: systemd.Run{Active: "deactivating", Result: "success"}, why: "the service is deactivating after its restart (result: success)"},
		{name: "restarted by systemd", now: systemd.Run{Active: "active", Result: "success", Restarts: 1}, why: "the service exited soon after its restart, and systemd restarted it again"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if why := serviceFailure(tc.then, tc.now); why != tc.why {
				t.Errorf("%q", why)
			}
		})
	}
}

// crashingService is a fake systemd with a single service, which crashes at a given time.
type crashingService struct {
	fakeUnits
	crashesAt time.Time
}

func (m crashingService) Run(_ context.Context, name string) (systemd.Run, error) {
	switch {
	case name != "frail.service":
		return systemd.Run{}, nil
	case time.Now().Before(m.crashesAt):
		return systemd.Run{Loaded: true, Active: "active", Result: "success"}, nil
	}
	return systemd.Run{Loaded: true, Active: "failed", Result: "exit-code"}, nil
}

func (crashingService) Launch(context.Context, systemd.Service) ([]string, error) {
	return nil, context.DeadlineExceeded
}

// A service that crashes within three seconds of its restart fails the interrupt.
func TestServicesAreWatchedAfterRestart(t *testing.T) {
	for lifespan, want := range map[time.Duration]stages.Result{0: stages.Failed, 100 * time.Millisecond: stages.Failed, 2900 * time.Millisecond: stages.Failed, time.Minute: stages.Succeeded} {
		t.Run(lifespan.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				e := NewExecutor(&Environment{
					Units: crashingService{crashesAt: start.Add(lifespan)}, StateDir: t.TempDir(), Logs: t.TempDir(),
					Uptime: func() time.Duration { return time.Since(start) }, Log: slog.New(slog.DiscardHandler),
				}, nil, runningHost{})
				s := &execution{Executor: e, work: Work{NodeWright: "gpu"}, task: stages.Task{Name: "tuning", Stage: stages.Interrupt}, timeout: 10 * time.Second}
				commands := interrupts.Commands("service", []string{"frail"})
				result, n := s.checkService(t.Context(), commands[1])
				if result == stages.Succeeded {
					result, n = s.watchServices(t.Context(), commands)
				}
				if result != want || result == stages.Failed && n.Reason != CommandFailed {
					t.Errorf("%v %+v", result, n)
				}
			})
		})
	}
}
