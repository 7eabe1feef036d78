package runner_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
)

// stepUnits returns the names of the loaded step units.
func (c fixture) stepUnits(t *testing.T) []string {
	t.Helper()
	out, err := c.Exec(t.Context(), "systemctl", "list-units", "--all", "--plain", "--no-legend", "fettle-*.service")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for line := range strings.Lines(out) {
		names = append(names, strings.Fields(line)[0])
	}
	return names
}

// blockingWork returns work whose apply step blocks.
func (c fixture) blockingWork(t *testing.T, pkg execute.Package) execute.Work {
	t.Helper()
	pkg.ConfigMap = map[string]string{"apply.sh": blockingScript}
	return singlePackageWork(c.name, testPackage{name: c.name, modes: all()}.build(t, c.host), 1, stages.Package{Name: c.name}, pkg)
}

// startBlocked starts work whose apply step blocks, and returns the unit of that step.
func (c fixture) startBlocked(t *testing.T, w execute.Work) (r *runner.Runner, stop func(), unit string) {
	t.Helper()
	r, stop = c.start(t, w)
	await.That(t, "the step runs", func() bool { return len(c.lines("begun")) > 0 })
	units := c.stepUnits(t)
	if len(units) != 1 {
		t.Fatalf("units %q", units)
	}
	return r, stop, units[0]
}

// releaseAndAwait releases the blocked step and waits until the work is complete.
func (c fixture) releaseAndAwait(t *testing.T, r *runner.Runner) {
	t.Helper()
	c.releaseStep(t)
	await.That(t, "the work is complete", func() bool { return r.Progress(c.name).Complete })
}

// A package's resources are set on the units of its steps. An OOM kill ends the whole unit.
func TestResourcesAreSetOnUnits(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	for _, tc := range []struct {
		name string
		of   execute.Resources
		want map[string]string
	}{
		{
			name: "bounded", of: execute.Resources{CPURequest: 1500, CPULimit: 2500, MemoryRequest: 64 << 20, MemoryLimit: 256 << 20},
			want: map[string]string{"CPUQuotaPerSecUSec": "2.500000s", "CPUWeight": "150", "MemoryMax": fmt.Sprint(256 << 20), "MemoryLow": fmt.Sprint(64 << 20)},
		},
		{
			name: "unbounded",
			want: map[string]string{"CPUQuotaPerSecUSec": "infinity", "CPUWeight": "[not set]", "MemoryMax": "infinity", "MemoryLow": "0"},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := fixture{h, tc.name}
			r, stop, unit := c.startBlocked(t, c.blockingWork(t, execute.Package{Resources: tc.of}))
			tc.want["OOMPolicy"], tc.want["Slice"] = "kill", "fettle.slice"
			for property, want := range tc.want {
				if got, err := h.Exec(t.Context(), "systemctl", "show", "-P", property, unit); err != nil || strings.TrimSpace(got) != want {
					t.Errorf("%s: got %q, want %q: %v", property, got, want, err)
				}
			}
			c.releaseAndAwait(t, r)
			stop()
		})
	}
}

// A step that must not be interrupted holds a block lock and a delay lock while it runs, and none afterwards.
func TestStepInhibitsShutdown(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	locks := func() string {
		out, err := h.Exec(t.Context(), "systemd-inhibit", "--list", "--no-legend")
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	c := fixture{h, "firmware"}
	r, stop, _ := c.startBlocked(t, c.blockingWork(t, execute.Package{Inhibit: true}))
	for _, mode := range []string{"block", "delay"} {
		holds := func(line string) bool {
			return strings.Contains(line, "shutdown package firmware must not be interrupted "+mode)
		}
		found := false
		for line := range strings.Lines(locks()) {
			found = found || holds(strings.Join(strings.Fields(line), " "))
		}
		if !found {
			t.Errorf("no %s lock is held: %s", mode, locks())
		}
	}
	c.releaseAndAwait(t, r)
	stop()
	if strings.Contains(locks(), "firmware") {
		t.Errorf("locks left behind: %s", locks())
	}
}

// If an administrator restarts a step's unit, the unit does not run the step again. The next attempt does, and never
// alongside the first.
func TestStepUnitRestartedExternally(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	for name, kill := range map[string]bool{"restarted": false, "killed-and-restarted": true} {
		t.Run(name, func(t *testing.T) {
			c := fixture{h, name}
			w := c.blockingWork(t, execute.Package{})
			r, stop, unit := c.startBlocked(t, w)
			// The restarted unit exits with an error at once. The restart job fails if systemd sees the exit before the
			// exec, so the job's result is not checked.
			script := "systemctl restart --no-block " + unit
			if kill {
				stop() // a runner that sees the unit between the kill and the restart counts a failure
				script = "systemctl kill --kill-whom=all --signal=KILL " + unit + "; systemctl restart " + unit
			}
			if out, err := h.Exec(t.Context(), "sh", "-c", script); err != nil && !kill {
				t.Fatalf("%s %v", out, err)
			}
			if kill {
				r, stop = c.start(t, w)
			}
			await.That(t, "the step runs again", func() bool { return len(c.lines("begun")) > 1 })
			if now := c.stepUnits(t); len(now) != 1 || now[0] == unit {
				t.Errorf("units %q after %s", now, unit)
			}
			c.releaseAndAwait(t, r)
			stop()
			assertEqual(t, "ran", c.lines("ran"), []string{"apply", "apply", "apply_check", "config", "config_check"})
		})
	}
}

// A step that an administrator stops runs again with a growing backoff, which is reported. Stops do not count against
// the retry limit.
func TestStepStoppedExternally(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	c := fixture{h, "stopped"}
	r, stop, unit := c.startBlocked(t, c.blockingWork(t, execute.Package{}))
	// A busy host can miss a backoff. The next stop then causes a longer one.
	stops := 0
	for backsOff := false; !backsOff; {
		if stops++; stops > 6 {
			t.Fatalf("the package does not back off: %+v", r.Progress(c.name))
		}
		if out, err := h.Exec(t.Context(), "systemctl", "stop", unit); err != nil {
			t.Fatalf("%s %v", out, err)
		}
		note := fmt.Sprintf("the step was stopped externally (%d times in a row)", stops)
		await.That(t, "the package backs off or the step runs again", func() bool {
			if units := c.stepUnits(t); len(units) == 1 && units[0] != unit && len(c.lines("begun")) > stops {
				unit = units[0]
				return true
			}
			p := r.Progress(c.name)
			n := p.Notes[c.name]
			backsOff = len(p.Waits) == 1 && p.Waits[0].Reason == stages.BackingOff && n.Reason == execute.Interrupted && n.Message == note
			return backsOff
		})
	}
	if failures := r.Progress(c.name).Host.Records[0].Failures; failures != 0 {
		t.Errorf("got %d failures, want 0", failures)
	}
	c.releaseAndAwait(t, r)
	stop()
	assertEqual(t, "ran", c.lines("ran"), append(slices.Repeat([]string{"apply"}, stops+1), "apply_check", "config", "config_check"))
}

// realBus is the real connection behind a fault-injecting wrapper.
type realBus interface{ execute.Units }

// lostLaunchReply launches the unit but returns an error. If hang is true, it blocks until the caller's context is
// done.
type lostLaunchReply struct {
	realBus
	hang bool
	err  error
}

func (u lostLaunchReply) Launch(ctx context.Context, s systemd.Service) ([]string, error) {
	if _, err := u.realBus.Launch(ctx, s); err != nil {
		return nil, err
	}
	if u.hang {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, fmt.Errorf("launch %s: %w", s.Name, u.err)
}

// A step whose launch has an unknown outcome runs once and uses no retry.
func TestLaunchWithUnknownOutcome(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	for name, err := range map[string]error{"lost": systemd.ErrOutcomeUnknown, "late": context.DeadlineExceeded} {
		t.Run(name, func(t *testing.T) {
			h.wrapUnits = func(u execute.Units) execute.Units { return lostLaunchReply{realBus: u, err: err} }
			defer func() { h.wrapUnits = nil }()
			c := fixture{h, name}
			r, stop, _ := c.startBlocked(t, c.blockingWork(t, execute.Package{}))
			c.releaseAndAwait(t, r)
			stop()
			assertEqual(t, "ran", c.lines("ran"), []string{"apply", "apply_check", "config", "config_check"})
			if left := c.stepUnits(t); len(left) > 0 {
				t.Errorf("units left behind: %q", left)
			}
		})
	}
}

// A step that is canceled during its launch is stopped before another starts.
func TestStepCanceledDuringLaunch(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	c := fixture{h, "called-off"}
	w := c.blockingWork(t, execute.Package{})
	next := singlePackageWork(c.name, testPackage{name: c.name, version: "2.0.0", modes: all()}.build(t, h), 2, stages.Package{Name: c.name, Version: "2.0.0"}, execute.Package{
		ConfigMap: map[string]string{"config.sh": "systemctl list-units --all --plain --no-legend 'fettle-*.service' >> $SKYHOOK_ROOT_DIR/beside"},
	})
	var held atomic.Bool
	held.Store(true)
	h.wrapUnits = func(u execute.Units) execute.Units { return hangingLaunch{u, &held} }
	r, stop, unit := c.startBlocked(t, w)
	r.SetWork(next)
	held.Store(false)
	await.That(t, "the work is complete", func() bool { return r.Progress(c.name).Complete })
	stop()
	if beside := c.read(t, "beside"); strings.Contains(beside, unit) || strings.Count(beside, ".service") == 0 {
		t.Errorf("%s must not be running alongside the next step; units: %s", unit, beside)
	}
	if left := c.stepUnits(t); len(left) > 0 {
		t.Errorf("units left behind: %q", left)
	}
}

// hangingLaunch behaves like a hanging lostLaunchReply while hang is true.
type hangingLaunch struct {
	realBus
	hang *atomic.Bool
}

func (u hangingLaunch) Launch(ctx context.Context, s systemd.Service) ([]string, error) {
	if u.hang.Load() {
		return lostLaunchReply{realBus: u.realBus, hang: true}.Launch(ctx, s)
	}
	return u.realBus.Launch(ctx, s)
}

// D-Bus is down when a step exits. This uses no retry, and nothing runs twice.
func TestDBusDownWhenStepExits(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	c := fixture{h, "away"}
	bus := func(does string) {
		t.Helper()
		if out, err := h.Exec(t.Context(), "systemctl", does, "dbus.socket", "dbus.service"); err != nil {
			t.Fatalf("%s %v", out, err)
		}
	}
	r, stop, unit := c.startBlocked(t, c.blockingWork(t, execute.Package{}))
	bus("stop")
	c.releaseStep(t)
	await.That(t, "the step has exited", func() bool { return len(c.stepUnits(t)) == 0 })
	bus("start")
	await.That(t, "the work is complete", func() bool { return r.Progress(c.name).Complete })
	stop()
	assertEqual(t, "ran", c.lines("ran"), []string{"apply", "apply_check", "config", "config_check"})
	if left := c.stepUnits(t); len(left) > 0 {
		t.Errorf("units left behind: %q, step unit %s", left, unit)
	}
}

// No step starts or fails while the host is shutting down. The work resumes after the boot, or when the shutdown is
// canceled.
func TestNoStepStartsDuringShutdown(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	if out, err := h.Exec(t.Context(), "sh", "-c", "mkdir -p /etc/systemd/logind.conf.d && printf '[Login]\\nInhibitDelayMaxSec=1h\\n' > /etc/systemd/logind.conf.d/delay.conf && systemctl restart systemd-logind"+
		" && systemd-run --unit=holder systemd-inhibit --mode=delay --what=shutdown sleep infinity"); err != nil {
		t.Fatalf("%s %v", out, err)
	}
	before, err := h.BootID()
	if err != nil {
		t.Fatal(err)
	}
	await.That(t, "the shutdown is delayed", func() bool {
		out, err := h.Exec(t.Context(), "systemd-inhibit", "--list", "--no-legend")
		return err == nil && strings.Contains(out, "delay") && strings.Contains(out, "systemd-inhibit")
	})
	c := fixture{h, "late"}
	w := c.blockingWork(t, execute.Package{})
	r, stop, _ := c.startBlocked(t, w)
	if out, err := h.Exec(t.Context(), "busctl", "call", "org.freedesktop.login1", "/org/freedesktop/login1", "org.freedesktop.login1.Manager", "Reboot", "b", "false"); err != nil {
		t.Fatalf("%s %v", out, err)
	}
	await.That(t, "the runner has detected the shutdown", func() bool { return r.Progress(c.name).ShuttingDown })
	c.releaseStep(t)
	await.That(t, "the note reports the shutdown", func() bool {
		n := r.Progress(c.name).Notes[c.name]
		return n.Reason == execute.Interrupted && n.Message == "the host is shutting down"
	})
	assertEqual(t, "ran", c.lines("ran"), []string{"apply"})
	if out, err := h.Exec(t.Context(), "systemctl", "kill", "holder.service"); err != nil {
		t.Fatalf("%s %v", out, err)
	}
	if _, err := h.AwaitBoot(t.Context(), before); err != nil {
		t.Fatal(err)
	}
	stop()
	r, stop = c.start(t, w)
	await.That(t, "the work is complete", func() bool { return r.Progress(c.name).Complete })
	stop()
	assertEqual(t, "ran", c.lines("ran"), []string{"apply", "apply", "apply_check", "config", "config_check"})
}

// A step's leftover processes must exit before the next step starts, however long that takes.
func TestNextStepWaitsForLeftoverProcesses(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	c := fixture{h, "leaves"}
	pkg := execute.Package{GracefulShutdown: 35 * time.Second, ConfigMap: map[string]string{
		"apply.sh":       "setsid sh -c 'trap \"\" TERM; while :; do sleep 0.2; done' & echo $! > $SKYHOOK_ROOT_DIR/child",
		"apply_check.sh": "kill -0 $(cat $SKYHOOK_ROOT_DIR/child) 2> /dev/null && echo there > $SKYHOOK_ROOT_DIR/beside; true",
	}}
	p := c.runToEnd(t, singlePackageWork(c.name, testPackage{name: c.name, modes: all()}.build(t, h), 1, stages.Package{Name: c.name}, pkg))
	if !p.Complete || exists(c.path("beside")) || len(c.lines("child")) != 1 {
		t.Errorf("complete %v, overlap %q with child %q", p.Complete, c.lines("beside"), c.lines("child"))
	}
}
