package systemd_test

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/test/machines"
)

// machineWithBus boots a test machine whose system bus also listens in a local directory, as for a pod that mounts the
// socket's directory.
func machineWithBus(t *testing.T) (m *machines.Machine, socket string) {
	t.Helper()
	dir := t.TempDir()
	m = machines.ForTest(t, machines.Options{
		Binds: []machines.Bind{{Source: dir, Target: "/bus", Writable: true}},
		Files: []machines.File{{
			Path: "/etc/systemd/system/dbus.socket.d/listen.conf",
			Text: "[Socket]\nListenStream=/bus/system_bus_socket\n",
		}},
	})
	return m, filepath.Join(dir, "system_bus_socket")
}

func timeoutContext(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func exec(t *testing.T, m *machines.Machine, args ...string) string {
	t.Helper()
	out, err := m.Exec(t.Context(), args...)
	if err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	return strings.TrimSpace(out)
}

func TestSystemd(t *testing.T) {
	m, socket := machineWithBus(t)
	bus := systemd.NewBus(socket)
	t.Cleanup(bus.Close)
	const unit = "fettle-test.service"

	for _, tc := range []struct {
		name string
		argv []string
		want systemd.Result
	}{
		{name: "a command that succeeds", argv: []string{"/bin/true"}, want: systemd.Result{Succeeded: true, Reason: "success"}},
		{name: "a failing command returns its status", argv: []string{"/bin/sh", "-c", "exit 7"}, want: systemd.Result{Reason: "exit-code", ExitCode: 7}},
		{name: "a missing command", argv: []string{"/no/such/file"}, want: systemd.Result{Reason: "exit-code", ExitCode: 203}},
		{name: "a killed command", argv: []string{"/bin/sh", "-c", "kill -9 $$"}, want: systemd.Result{Reason: "signal", ExitCode: 9}},
		{
			name: "arguments are passed unchanged",
			argv: []string{"/bin/sh", "-c", `[ "$1" = '$HOME $$ %n \n "q"' ]`, "sh", `$HOME $$ %n \n "q"`},
			want: systemd.Result{Succeeded: true, Reason: "success"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := bus.Try(timeoutContext(t, time.Minute), unit, tc.argv...)
			if err != nil || got != tc.want {
				t.Errorf("got %+v, %v; want %+v", got, err, tc.want)
			}
			if left := exec(t, m, "systemctl", "list-units", "--all", "--plain", "--no-legend", unit); left != "" {
				t.Errorf("unit was not removed: %s", left)
			}
		})
	}

	t.Run("a canceled command is stopped", func(t *testing.T) {
		ctx, cancel := context.WithCancel(timeoutContext(t, time.Minute))
		time.AfterFunc(500*time.Millisecond, cancel)
		if _, err := bus.Try(ctx, unit, "/bin/sleep", "600"); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		if left := exec(t, m, "systemctl", "list-units", "--all", "--plain", "--no-legend", unit); left != "" {
			t.Errorf("unit was not removed: %s", left)
		}
	})
	t.Run("a command that is interrupted while it starts is removed", func(t *testing.T) {
		for limit := 100 * time.Microsecond; limit < 100*time.Millisecond; limit *= 2 {
			if err := bus.Reachable(t.Context()); err != nil {
				t.Fatal(err)
			}
			_, err := bus.Try(timeoutContext(t, limit), unit, "/bin/false")
			if left := exec(t, m, "systemctl", "list-units", "--all", "--plain", "--no-legend", unit); left != "" {
				t.Fatalf("unit was not removed after %v: %s", err, left)
			}
		}
	})
	t.Run("a command that exceeds the deadline is stopped", func(t *testing.T) {
		if _, err := bus.Try(timeoutContext(t, 2*time.Second), unit, "/bin/sleep", "600"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		if left := exec(t, m, "systemctl", "list-units", "--all", "--plain", "--no-legend", unit); left != "" {
			t.Errorf("unit was not removed: %s", left)
		}
	})
	t.Run("a second unit of the same name is rejected while the first runs", func(t *testing.T) {
		first := make(chan error, 1)
		ctx, cancel := context.WithCancel(timeoutContext(t, time.Minute))
		go func() {
			_, err := bus.Try(ctx, unit, "/bin/sleep", "600")
			first <- err
		}()
		for exec(t, m, "systemctl", "show", "-P", "ActiveState", unit) != "active" {
			select {
			case err := <-first:
				t.Fatalf("the first unit finished early: %v", err)
			case <-time.After(50 * time.Millisecond):
			}
		}
		if _, err := bus.Try(timeoutContext(t, time.Minute), unit, "/bin/true"); err == nil {
			t.Error("got no error for the second unit")
		}
		cancel()
		<-first
	})
	t.Run("calls to a hung bus return at the deadline, and succeed after it recovers", func(t *testing.T) {
		if err := bus.Reachable(timeoutContext(t, 5*time.Second)); err != nil {
			t.Fatal(err)
		}
		daemon := exec(t, m, "systemctl", "show", "-P", "MainPID", "dbus.service")
		exec(t, m, "kill", "-STOP", daemon)
		for range 3 {
			startedAt := time.Now()
			if err := bus.Reachable(timeoutContext(t, 300*time.Millisecond)); err == nil {
				t.Error("a stopped bus responded")
			}
			if took := time.Since(startedAt); took > 5*time.Second {
				t.Errorf("Reachable took %s, want at most 5s", took)
			}
		}
		exec(t, m, "kill", "-CONT", daemon)
		if err := bus.Reachable(timeoutContext(t, 10*time.Second)); err != nil {
			t.Error(err)
		}
	})
	t.Run("reconnects after a bus restart", func(t *testing.T) {
		if err := bus.Reachable(timeoutContext(t, 5*time.Second)); err != nil {
			t.Fatal(err)
		}
		exec(t, m, "kill", "-KILL", exec(t, m, "systemctl", "show", "-P", "MainPID", "dbus.service"))
		var err error
		for ctx := timeoutContext(t, 30*time.Second); ctx.Err() == nil; {
			if err = bus.Reachable(timeoutContext(t, 2*time.Second)); err == nil {
				return
			}
		}
		t.Errorf("not reachable after the bus was restarted: %v", err)
	})
}

// The checks and the work loop share one connection. If a denial closed it, the other callers would see a bus that is down.
func TestDenialKeepsTheConnection(t *testing.T) {
	m, socket := machineWithBus(t)
	exec(t, m, "sh", "-ec", `mkdir -p /etc/dbus-1/system.d; echo '<busconfig><policy context="mandatory">`+
		`<deny send_destination="org.freedesktop.systemd1"/></policy></busconfig>' >/etc/dbus-1/system.d/deny.conf; systemctl reload-or-restart dbus`)
	bus := systemd.NewBus(socket)
	t.Cleanup(bus.Close)
	first, second := bus.Reachable(t.Context()), bus.Reachable(t.Context())
	if !systemd.IsDenied(first) || !systemd.IsDenied(second) {
		t.Fatalf("got %v and %v, want denials", first, second)
	}
	if first.Error() != second.Error() { // a denial names its connection
		t.Errorf("the second call had another connection:\n%v\n%v", first, second)
	}
}

func TestWithoutSystemd(t *testing.T) {
	bus := systemd.NewBus(filepath.Join(t.TempDir(), "socket"))
	if err := bus.Reachable(timeoutContext(t, 5*time.Second)); err == nil || !strings.Contains(err.Error(), "socket") {
		t.Errorf("got %v, want an error that names the socket", err)
	}
}
