package runtime

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/property"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// unit returns a loaded unit with the given ActiveState and SubState.
func unit(name, active, sub string) unitState {
	return unitState{Name: name, Load: "loaded", Active: active, Sub: sub}
}

func with(u unitState, set func(*unitState)) unitState {
	set(&u)
	return u
}

func options(set func(*UnitsOptions)) UnitsOptions {
	o := UnitsOptions{Units: []string{"needed.service"}, RestartsDegraded: 5, RestartsWindow: 20 * time.Minute, StuckAfter: 90 * time.Second}
	if set != nil {
		set(&o)
	}
	return o
}

func TestEvaluateUnits(t *testing.T) {
	installed := func(o *UnitsOptions) { o.Units, o.InstalledUnits = nil, []string{"needed.service"} }
	optionally := func(o *UnitsOptions) { o.Units, o.OptionalUnits = nil, []string{"needed.service"} }
	for _, tc := range []struct {
		name    string
		set     func(*UnitsOptions)
		units   []unitState
		failed  []string
		reason  string
		message string
	}{
		{name: "running", units: []unitState{unit("needed.service", "active", "running")}, reason: health.ReasonOK, message: "healthy units: needed.service"},
		{name: "reloading", units: []unitState{unit("needed.service", "reloading", "reload")}, reason: health.ReasonOK, message: "healthy units: needed.service"},
		{name: "refreshing (newer systemd)", units: []unitState{unit("needed.service", "refreshing", "refreshing")}, reason: health.ReasonOK, message: "healthy units: needed.service"},
		{
			name: "failed", units: []unitState{with(unit("needed.service", "failed", "failed"), func(u *unitState) { u.result = "oom-kill" })},
			reason: UnitFailed, message: "needed.service has failed (oom-kill)",
		},
		{name: "stopped", units: []unitState{unit("needed.service", "inactive", "dead")}, reason: UnitNotActive, message: "needed.service is inactive (dead)"},
		{name: "waiting for automatic restart", units: []unitState{unit("needed.service", "activating", "auto-restart")}, reason: UnitNotActive, message: "needed.service is activating (auto-restart)"},
		{name: "automatic restart is queued", units: []unitState{with(unit("needed.service", "activating", "auto-restart-queued"), func(u *unitState) { u.Queued = true })}, reason: UnitNotActive, message: "needed.service is activating (auto-restart-queued)"},
		{name: "starting", units: []unitState{unit("needed.service", "activating", "start")}, reason: health.ReasonOK, message: "healthy units: needed.service"},
		{name: "stopping", units: []unitState{unit("needed.service", "deactivating", "stop-sigterm")}, reason: health.ReasonOK, message: "healthy units: needed.service"},
		{name: "stopped with a queued start", units: []unitState{with(unit("needed.service", "inactive", "dead"), func(u *unitState) { u.Queued = true })}, reason: health.ReasonOK, message: "healthy units: needed.service"},
		{name: "failed with a queued start", units: []unitState{with(unit("needed.service", "failed", "failed"), func(u *unitState) { u.Queued = true })}, reason: health.ReasonOK, message: "healthy units: needed.service"},
		{name: "oneshot succeeded", units: []unitState{with(unit("needed.service", "inactive", "dead"), func(u *unitState) { u.succeeded = true })}, reason: health.ReasonOK, message: "healthy units: needed.service"},
		{name: "not installed", units: []unitState{{Name: "needed.service", Load: "not-found", Active: "inactive", Sub: "dead"}}, reason: UnitNotFound, message: "needed.service is not-found"},
		{name: "masked", units: []unitState{{Name: "needed.service", Load: "masked", Active: "inactive", Sub: "dead"}}, reason: UnitNotFound, message: "needed.service is masked"},
		{name: "unknown state", units: []unitState{unit("needed.service", "maintenance", "maintenance")}, reason: UnitNotActive, message: "needed.service is maintenance (maintenance)"},

		{name: "not installed and not required", set: installed, units: []unitState{{Name: "needed.service", Load: "not-found", Active: "inactive"}}, reason: health.ReasonNotApplicable, message: "none of the units is installed and enabled on this host"},
		{name: "installed and not enabled", set: installed, units: []unitState{with(unit("needed.service", "inactive", "dead"), func(u *unitState) { u.enabled = "disabled" })}, reason: health.ReasonNotApplicable, message: "none of the units is installed and enabled on this host"},
		{name: "installed, enabled and stopped", set: installed, units: []unitState{with(unit("needed.service", "inactive", "dead"), func(u *unitState) { u.enabled = "enabled" })}, reason: UnitNotActive, message: "needed.service is inactive (dead)"},
		{name: "installed, enabled for this boot and stopped", set: installed, units: []unitState{with(unit("needed.service", "inactive", "dead"), func(u *unitState) { u.enabled = "enabled-runtime" })}, reason: UnitNotActive, message: "needed.service is inactive (dead)"},
		{name: "installed, not enabled, and failed when it was started", set: installed, units: []unitState{unit("needed.service", "failed", "failed")}, reason: UnitFailed, message: "needed.service has failed"},

		{name: "optional unit failed", set: optionally, units: []unitState{unit("needed.service", "failed", "failed")}, reason: OptionalUnitDown, message: "needed.service has failed"},
		{name: "optional unit is not installed", set: optionally, units: []unitState{{Name: "needed.service", Load: "not-found"}}, reason: OptionalUnitDown, message: "needed.service is not-found"},
		{
			name:   "required unit takes precedence over optional unit",
			set:    func(o *UnitsOptions) { o.OptionalUnits = []string{"a.service"} },
			units:  []unitState{unit("a.service", "failed", "failed"), unit("needed.service", "inactive", "dead")},
			reason: UnitNotActive, message: "needed.service is inactive (dead)",
		},
		{
			name:   "all units with the worst reason are listed in order",
			set:    func(o *UnitsOptions) { o.Units = []string{"c.service", "b.service", "a.service"} },
			units:  []unitState{unit("c.service", "failed", "failed"), unit("b.service", "inactive", "dead"), unit("a.service", "failed", "failed")},
			reason: UnitFailed, message: "a.service has failed, c.service has failed",
		},
		{name: "other units failed", units: []unitState{unit("needed.service", "active", "running")}, failed: []string{"x.service", "y.mount"}, reason: OtherUnitsFailed, message: "x.service, y.mount failed"},
		{name: "many other units failed", units: []unitState{unit("needed.service", "active", "running")}, failed: []string{"1.service", "2.service", "3.service", "4.service", "5.service", "6.service", "7.service"}, reason: OtherUnitsFailed, message: "1.service, 2.service, 3.service, 4.service, 5.service and more failed"},
		{name: "failed required unit is not counted as other", units: []unitState{unit("needed.service", "failed", "failed")}, failed: []string{"needed.service"}, reason: UnitFailed, message: "needed.service has failed"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := newUnitsEvaluator(options(tc.set)).evaluate(unitsSnapshot{units: tc.units, failed: tc.failed}, start)
			if got.Reason != tc.reason || got.Message != tc.message {
				t.Errorf("got %+v, want %s: %s", got, tc.reason, tc.message)
			}
			if err := Units.ValidateResult(got); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestUnitStuckInTransition(t *testing.T) {
	e := newUnitsEvaluator(options(nil))
	starting, up := unit("needed.service", "activating", "start"), unit("needed.service", "active", "running")
	for _, step := range []struct {
		at   time.Duration
		unit unitState
		want string
	}{
		{0, starting, health.ReasonOK},
		{89 * time.Second, unit("needed.service", "activating", "start-pre"), health.ReasonOK},
		{90 * time.Second, starting, UnitStuck},
		{100 * time.Second, up, health.ReasonOK},
		{110 * time.Second, starting, health.ReasonOK},
		{199 * time.Second, starting, health.ReasonOK},
		{200 * time.Second, starting, UnitStuck},
	} {
		got := e.evaluate(unitsSnapshot{units: []unitState{step.unit}}, start.Add(step.at))
		if got.Reason != step.want {
			t.Errorf("after %s: got %+v, want %s", step.at, got, step.want)
		}
	}
}

func TestSingleAutomaticRestartIsOrdinary(t *testing.T) {
	const s = time.Second
	e := newUnitsEvaluator(options(nil))
	up, waiting := unit("needed.service", "active", "running"), unit("needed.service", "activating", "auto-restart")
	for _, step := range []struct {
		at   time.Duration
		unit unitState
		want string
	}{
		{0, up, health.ReasonOK},
		{10 * s, waiting, health.ReasonOK},
		{20 * s, waiting, health.ReasonOK},
		{21 * s, up, health.ReasonOK},
		{30 * s, waiting, UnitNotActive}, // the second exit in a minute
		{40 * s, up, health.ReasonOK},
		{100 * s, waiting, health.ReasonOK},
		{105 * s, unit("needed.service", "activating", "start"), health.ReasonOK},
		{106 * s, waiting, UnitNotActive}, // the restart failed
		{110 * s, up, health.ReasonOK},
		{200 * s, waiting, health.ReasonOK},
		{220 * s, waiting, UnitNotActive}, // it waits for too long
	} {
		if got := e.evaluate(unitsSnapshot{units: []unitState{step.unit}}, start.Add(step.at)); got.Reason != step.want {
			t.Errorf("after %s: got %+v, want %s", step.at, got, step.want)
		}
	}
}

func TestRepeatedRestarts(t *testing.T) {
	e := newUnitsEvaluator(options(nil))
	for _, step := range []struct {
		at       time.Duration
		restarts uint32
		want     string
	}{
		{0, 300, health.ReasonOK}, // restarts from before the agent started
		{time.Minute, 302, health.ReasonOK},
		{2 * time.Minute, 304, health.ReasonOK},
		{10 * time.Minute, 305, UnitRestarting},
		{20 * time.Minute, 305, UnitRestarting}, // running ever since, but the restarts are still within the window
		{21*time.Minute - time.Second, 305, UnitRestarting},
		{21 * time.Minute, 305, health.ReasonOK},
		{25 * time.Minute, 3, health.ReasonOK}, // a manual start reset the counter, then three restarts followed
		{26 * time.Minute, 4, UnitRestarting},  // includes the restart at minute 10
		{30 * time.Minute, 4, health.ReasonOK},
		{31 * time.Minute, 90, UnitRestarting},
	} {
		got := e.evaluate(unitsSnapshot{units: []unitState{with(unit("needed.service", "active", "running"), func(u *unitState) { u.restarts = step.restarts })}}, start.Add(step.at))
		if got.Reason != step.want {
			t.Errorf("after %s: got %+v, want %s", step.at, got, step.want)
		}
	}
}

func TestRestartCountingCanBeDisabled(t *testing.T) {
	e := newUnitsEvaluator(options(func(o *UnitsOptions) { o.RestartsDegraded = 0 }))
	for n := range uint32(100) {
		if got := e.evaluate(unitsSnapshot{units: []unitState{with(unit("needed.service", "active", "running"), func(u *unitState) { u.restarts = n })}}, start); got.Reason != health.ReasonOK {
			t.Fatalf("%+v", got)
		}
	}
}

// For any sequence of samples, the history has a limited size and shows whether there were limit restarts within the
// window.
func TestRestartsProperty(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		limit := rapid.IntRange(1, 8).Draw(t, "limit")
		const window = time.Minute
		var r restarts
		var all []restartDelta
		counter, now := rapid.Uint32Range(0, 10).Draw(t, "counter"), start
		r.record(counter, now, window, limit)
		for range rapid.IntRange(1, 40).Draw(t, "samples") {
			now = now.Add(time.Duration(rapid.IntRange(0, 30).Draw(t, "seconds")) * time.Second)
			count := rapid.SampledFrom([]int{0, 0, 0, 1, 1, 2, 5, 40}).Draw(t, "restarts")
			if reset := rapid.IntRange(0, 9).Draw(t, "reset") == 0; reset && counter > uint32(count) {
				counter = uint32(count)
			} else {
				counter += uint32(count)
			}
			all = append(all, restartDelta{at: now, count: count})
			r.record(counter, now, window, limit)
			want := 0
			for _, g := range all {
				if now.Sub(g.at) < window {
					want += g.count
				}
			}
			if got := r.total() >= limit; got != (want >= limit) {
				t.Fatalf("%d restarts within the window, limit %d: got reached=%v from %+v", want, limit, got, r)
			}
			if len(r.recent) > limit {
				t.Fatalf("%d entries are kept for a limit of %d", len(r.recent), limit)
			}
		}
	})
}
