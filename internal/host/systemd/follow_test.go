package systemd_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/systemd"
)

// follow runs Follow and returns a channel that receives a value after each change.
func follow(t *testing.T, bus *systemd.Bus, units ...string) <-chan struct{} {
	t.Helper()
	changes, ended := make(chan struct{}, 1), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer close(ended)
		bus.Follow(ctx, units, func() {
			select {
			case changes <- struct{}{}:
			default:
			}
		})
	}()
	t.Cleanup(func() {
		cancel()
		select {
		case <-ended:
		case <-time.After(time.Minute):
			t.Error("Follow did not return when its context ended")
		}
	})
	return changes
}

// awaitNotification waits for a change after which the condition is true.
func awaitNotification(t *testing.T, changes <-chan struct{}, what string, condition func() bool) {
	t.Helper()
	limit := time.After(time.Minute)
	for {
		select {
		case <-changes:
			if condition() {
				return
			}
		case <-limit:
			t.Fatalf("no notification that %s", what)
		}
	}
}

func TestFollow(t *testing.T) {
	m, socket := machineWithBus(t)
	bus := systemd.NewBus(socket)
	t.Cleanup(bus.Close)
	const unit = "followed-unit.service"
	install(t, m, unit, "ExecStart=/bin/sleep infinity")
	install(t, m, "other.service", "ExecStart=/bin/sleep infinity")
	exec(t, m, "systemctl", "start", unit)
	state := func() string {
		ctx := timeoutContext(t, time.Minute)
		for {
			units, err := bus.Units(ctx, unit)
			switch {
			case err == nil:
				return units[0].Active
			case ctx.Err() != nil:
				t.Fatal(err)
			} // otherwise the bus is restarting
		}
	}
	assertFailureIsReported := func(t *testing.T, changes <-chan struct{}) {
		t.Helper()
		exec(t, m, "systemctl", "kill", "--signal=KILL", unit)
		awaitNotification(t, changes, "the unit failed", func() bool { return state() == "failed" })
		exec(t, m, "systemctl", "start", unit)
		awaitNotification(t, changes, "the unit was started", func() bool { return state() == "active" })
	}

	changes := follow(t, bus, unit, "no-such.service")
	awaitNotification(t, changes, "the subscription is active", func() bool { return state() == "active" })
	assertFailureIsReported(t, changes)

	t.Run("other units cause no notification", func(t *testing.T) {
		// The unit's previous change may still be in flight. Its signals arrive before those of later changes.
		exec(t, m, "systemctl", "kill", "--signal=KILL", unit)
		awaitNotification(t, changes, "the unit failed", func() bool { return state() == "failed" })
		install(t, m, "quiet.service", "ExecStart=/bin/true")
		other := follow(t, bus, "quiet.service")
		awaitNotification(t, other, "the subscription is active", func() bool { return true })
		exec(t, m, "systemctl", "start", "other.service")
		exec(t, m, "systemctl", "stop", "other.service")
		exec(t, m, "systemctl", "start", unit)
		awaitNotification(t, changes, "the unit was started", func() bool { return state() == "active" })
		select {
		case <-other:
			t.Error("got a notification for a unit that is not followed")
		default:
		}
	})
	t.Run("after daemon-reexec", func(t *testing.T) {
		exec(t, m, "systemctl", "daemon-reexec")
		assertFailureIsReported(t, changes)
	})
	t.Run("after daemon-reload", func(t *testing.T) {
		exec(t, m, "systemctl", "daemon-reload")
		assertFailureIsReported(t, changes)
	})
	t.Run("after the bus was restarted", func(t *testing.T) {
		exec(t, m, "systemctl", "restart", "dbus.service")
		// The unit fails while there is no subscription. The notification after resubscribing reveals the failure.
		exec(t, m, "systemctl", "kill", "--signal=KILL", unit)
		awaitNotification(t, changes, "the unit failed", func() bool { return state() == "failed" })
		exec(t, m, "systemctl", "start", unit)
		awaitNotification(t, changes, "the unit was started", func() bool { return state() == "active" })
	})
}

func TestFollowReturnsWithoutBus(t *testing.T) {
	for name, socket := range map[string]string{"no socket": filepath.Join(t.TempDir(), "none"), "a bus that hangs": hungBus(t)} {
		t.Run(name, func(t *testing.T) {
			bus := systemd.NewBus(socket)
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			bus.Follow(ctx, []string{"a.service"}, func() { t.Error("got a notification without a bus") })
		})
	}
}
