package runtime_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/machines"
)

// machine is a systemd-nspawn machine and a connection to its system bus.
type machine struct {
	*machines.Machine
	t   *testing.T
	bus *systemd.Bus
}

func bootMachine(t *testing.T) machine {
	t.Helper()
	dir := t.TempDir()
	m := machines.ForTest(t, machines.Options{
		Binds: []machines.Bind{{Source: dir, Target: "/bus", Writable: true}},
		Files: []machines.File{{
			Path: "/etc/systemd/system/dbus.socket.d/listen.conf",
			Text: "[Socket]\nListenStream=/bus/system_bus_socket\n",
		}},
	})
	bus := systemd.NewBus(filepath.Join(dir, "system_bus_socket"))
	t.Cleanup(bus.Close)
	return machine{Machine: m, t: t, bus: bus}
}

func (m machine) run(args ...string) string {
	m.t.Helper()
	out, err := m.Exec(m.t.Context(), args...)
	if err != nil {
		m.t.Fatal(err)
	}
	return strings.TrimSpace(out)
}

// install writes a unit file and reloads systemd.
func (m machine) install(name, text string) {
	m.t.Helper()
	if err := m.WriteFile(m.t.Context(), "/etc/systemd/system/"+name, text, 0o644); err != nil {
		m.t.Fatal(err)
	}
	m.run("systemctl", "daemon-reload")
}

const sleepUnit = "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"

func (m machine) units(set func(*runtime.UnitsOptions)) probes.Probe {
	o := runtime.Units.NewOptions().(*runtime.UnitsOptions)
	if set != nil {
		set(o)
	}
	return runtime.Units.Build(probes.Env{Systemd: m.bus}, o)
}

// awaitReason runs the probe until it reports the reason, because systemd changes state asynchronously.
func (m machine) awaitReason(p probes.Probe, reason string) (got health.Result) {
	m.t.Helper()
	await.Observed(m.t, reason, func() (bool, string) {
		got = runProbe(m.t, p, longTimeout)
		return got.Reason == reason, fmt.Sprintf("%+v", got)
	})
	return got
}

func TestUnitsWithRealSystemd(t *testing.T) {
	m := bootMachine(t)
	healthyPrefix := "healthy units: "

	t.Run("skipped by its condition", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		p := m.units(func(o *runtime.UnitsOptions) { o.InstalledUnits = []string{"skipped.service"} })
		m.install("skipped.service", "[Unit]\nConditionPathExists=/missing\n"+sleepUnit)
		m.run("systemctl", "enable", "skipped.service")
		expect(t, runProbe(t, p, longTimeout), health.Fatal, runtime.UnitNotActive, "skipped.service is inactive (dead)", "skipped.service")
		m.run("systemctl", "start", "skipped.service")
		m.awaitReason(p, health.ReasonNotApplicable)
	})

	t.Run("installed and enabled", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		p := m.units(nil)
		const none = "none of the units is installed and enabled on this host"
		expect(t, runProbe(t, p, longTimeout), health.NotApplicable, health.ReasonNotApplicable, none)
		m.install("containerd.service", sleepUnit)
		expect(t, runProbe(t, p, longTimeout), health.NotApplicable, health.ReasonNotApplicable, none)
		m.run("systemctl", "enable", "containerd.service")
		expect(t, runProbe(t, p, longTimeout), health.Fatal, runtime.UnitNotActive, "containerd.service is inactive (dead)", "containerd.service")
		m.run("systemctl", "start", "containerd.service")
		expect(t, runProbe(t, p, longTimeout), health.OK, health.ReasonOK, healthyPrefix+"containerd.service")
		m.run("systemctl", "kill", "--signal=KILL", "containerd.service")
		expect(t, m.awaitReason(p, runtime.UnitFailed), health.Fatal, runtime.UnitFailed, "containerd.service has failed (signal)", "containerd.service")
		m.run("systemctl", "restart", "containerd.service")
		m.awaitReason(p, health.ReasonOK)
		m.run("systemctl", "disable", "--now", "containerd.service")
		expect(t, runProbe(t, p, longTimeout), health.NotApplicable, health.ReasonNotApplicable, none)
		m.run("systemctl", "mask", "--runtime", "crio.service")
		expect(t, runProbe(t, p, longTimeout), health.NotApplicable, health.ReasonNotApplicable, none)
	})
	t.Run("required and optional", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		p := m.units(func(o *runtime.UnitsOptions) { o.Units = []string{"late.service"} })
		expect(t, runProbe(t, p, longTimeout), health.Fatal, runtime.UnitNotFound, "late.service is not-found", "late.service")
		optionalProbe := m.units(func(o *runtime.UnitsOptions) { o.OptionalUnits = []string{"late.service"} })
		expect(t, runProbe(t, optionalProbe, longTimeout), health.Degraded, runtime.OptionalUnitDown, "late.service is not-found", "late.service")
		m.install("late.service", sleepUnit)
		m.run("systemctl", "start", "late.service")
		expect(t, runProbe(t, p, longTimeout), health.OK, health.ReasonOK, healthyPrefix+"late.service")
		expect(t, runProbe(t, optionalProbe, longTimeout), health.OK, health.ReasonOK, healthyPrefix+"late.service")
		m.run("systemctl", "mask", "--runtime", "--now", "late.service")
		// A unit file in /etc overrides the mask in /run, so remove it.
		if err := m.RemoveFile(t.Context(), "/etc/systemd/system/late.service"); err != nil {
			t.Fatal(err)
		}
		m.run("systemctl", "daemon-reload")
		expect(t, runProbe(t, p, longTimeout), health.Fatal, runtime.UnitNotFound, "late.service is masked", "late.service")
	})
	t.Run("a oneshot service", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		m.install("setup.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n")
		m.run("systemctl", "enable", "setup.service")
		p := m.units(func(o *runtime.UnitsOptions) { o.Units = []string{"setup.service"} })
		expect(t, runProbe(t, p, longTimeout), health.Fatal, runtime.UnitNotActive, "setup.service is inactive (dead)", "setup.service")
		m.run("systemctl", "start", "setup.service")
		expect(t, runProbe(t, p, longTimeout), health.OK, health.ReasonOK, healthyPrefix+"setup.service")
	})
	t.Run("other types of units", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		p := m.units(func(o *runtime.UnitsOptions) { o.Units = []string{"dbus.socket", "multi-user.target", "-.mount"} })
		expect(t, runProbe(t, p, longTimeout), health.OK, health.ReasonOK, healthyPrefix+"-.mount, dbus.socket, multi-user.target")
	})
	t.Run("restarting repeatedly", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		m.install("loops.service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=always\nRestartSec=0\nExecStart=/bin/sleep infinity\n")
		m.run("systemctl", "start", "loops.service")
		p := m.units(func(o *runtime.UnitsOptions) { o.Units, o.RestartsDegraded = []string{"loops.service"}, 3 })
		expect(t, runProbe(t, p, longTimeout), health.OK, health.ReasonOK, healthyPrefix+"loops.service")
		restarts := func() string { return m.run("systemctl", "show", "-P", "NRestarts", "loops.service") }
		for slices.Contains([]string{"0", "1", "2"}, restarts()) {
			// The kill fails while the service has no process.
			_, _ = m.Exec(t.Context(), "systemctl", "kill", "--signal=KILL", "loops.service")
		}
		expect(t, m.awaitReason(p, runtime.UnitRestarting), health.Degraded, runtime.UnitRestarting, "loops.service is restarting repeatedly", "loops.service")
		// A manual restart resets systemd's counter, but the recorded restarts remain.
		m.run("systemctl", "restart", "loops.service")
		if n := restarts(); n != "0" {
			t.Errorf("got NRestarts %s, want 0", n)
		}
		expect(t, runProbe(t, p, longTimeout), health.Degraded, runtime.UnitRestarting, "loops.service is restarting repeatedly", "loops.service")
	})
	t.Run("stuck starting", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		m.install("slow.service", "[Service]\nType=oneshot\nTimeoutStartSec=infinity\nExecStart=/bin/sleep infinity\n")
		m.run("systemctl", "start", "--no-block", "slow.service")
		p := m.units(func(o *runtime.UnitsOptions) { o.Units, o.StuckAfter = []string{"slow.service"}, time.Second })
		expect(t, m.awaitReason(p, runtime.UnitStuck), health.Degraded, runtime.UnitStuck, "slow.service is activating (start) for too long", "slow.service")
	})
	t.Run("other failed units", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		m.run("systemctl", "reset-failed")
		p := m.units(func(o *runtime.UnitsOptions) { o.InstalledUnits, o.FailedUnits = nil, true })
		expect(t, runProbe(t, p, longTimeout), health.OK, health.ReasonOK, "no unit has failed")
		m.install("fails.service", "[Service]\nType=oneshot\nExecStart=/bin/false\n")
		m.run("sh", "-c", "! systemctl start fails.service 2>&1")
		expect(t, runProbe(t, p, longTimeout), health.Degraded, runtime.OtherUnitsFailed, "fails.service failed", "fails.service")
		m.run("systemctl", "reset-failed")
		expect(t, runProbe(t, p, longTimeout), health.OK, health.ReasonOK, "no unit has failed")
	})
	t.Run("a failure triggers a run immediately", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		m.install("kubelet.service", sleepUnit)
		m.run("systemctl", "enable", "--now", "kubelet.service")
		p := m.units(nil)
		triggers := make(chan struct{}, 1)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			p.(probes.Watcher).Watch(ctx, func() {
				select {
				case triggers <- struct{}{}:
				default:
				}
			})
		}()
		awaitTriggeredReason := func(reason string) {
			t.Helper()
			limit := time.After(time.Minute)
			for {
				select {
				case <-triggers:
					got := runProbe(t, p, longTimeout)
					for got.Reason == runtime.UnitsNotAsked && t.Context().Err() == nil { // systemd is re-executing
						got = runProbe(t, p, longTimeout)
					}
					if got.Reason == reason {
						return
					}
				case <-limit:
					t.Fatalf("no triggered run reported %s", reason)
				}
			}
		}
		awaitTriggeredReason(health.ReasonOK)
		m.run("systemctl", "kill", "--signal=KILL", "kubelet.service")
		awaitTriggeredReason(runtime.UnitFailed)
		m.run("systemctl", "daemon-reexec")
		m.run("systemctl", "start", "kubelet.service")
		awaitTriggeredReason(health.ReasonOK)
		cancel()
		<-done
	})
	t.Run("hung bus", func(t *testing.T) {
		m := machine{m.Machine, t, m.bus}
		daemon := m.run("systemctl", "show", "-P", "MainPID", "dbus.service")
		m.run("kill", "-STOP", daemon)
		got := runProbe(t, m.units(nil), 300*time.Millisecond)
		m.run("kill", "-CONT", daemon)
		if got.Verdict != health.Unknown || got.Reason != runtime.UnitsNotAsked {
			t.Errorf("%+v", got)
		}
		m.awaitReason(m.units(nil), health.ReasonOK)
	})
}

func TestUnitsWithoutSystemd(t *testing.T) {
	p := runtime.Units.Build(probes.Env{}, runtime.Units.NewOptions())
	expect(t, runProbe(t, p, longTimeout), health.NotApplicable, health.ReasonNotApplicable, "this host has no systemd")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	p.(probes.Watcher).Watch(ctx, func() { t.Error("unexpected trigger") })
}

func TestUnitsWithoutDBus(t *testing.T) {
	h := newHost(t)
	bus := systemd.NewBus(h.path("/run/dbus/system_bus_socket"))
	t.Cleanup(bus.Close)
	verdict := func(required ...string) health.Verdict {
		o := runtime.Units.NewOptions().(*runtime.UnitsOptions)
		o.Units = required
		return runProbe(t, runtime.Units.Build(probes.Env{Host: h.root, Systemd: bus}, o), longTimeout).Verdict
	}
	if got := verdict(); got != health.NotApplicable {
		t.Errorf("D-Bus is not installed: %s", got)
	}
	if got := verdict("needed.service"); got != health.Unknown {
		t.Errorf("the configuration requires a unit: %s", got)
	}
	h.write("/usr/lib/systemd/system/dbus.socket", "")
	if got := verdict(); got != health.Unknown {
		t.Errorf("D-Bus is installed and down: %s", got)
	}
}
