package scheduler_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
	"github.com/fettle-dev/fettle/test/property"
)

// fixture is a scheduler running in a synctest bubble.
type fixture struct {
	*scheduler.Scheduler
	recorder
	log  bytes.Buffer
	stop func()
}

func run(t *testing.T, checks ...scheduler.Check) *fixture {
	t.Helper()
	r := &fixture{}
	r.start = time.Now()
	r.Scheduler = scheduler.New(checks, "machine", r.observe, slog.New(slog.NewTextHandler(&r.log, nil)))
	ctx, cancel := context.WithCancel(t.Context())
	runErr := make(chan error)
	go func() { runErr <- r.Run(ctx) }()
	r.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-runErr; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(r.stop)
	return r
}

// replace calls Replace and waits until the change is applied.
func (r *fixture) replace(checks ...scheduler.Check) {
	done := make(chan struct{})
	r.Replace(checks, func() { close(done) })
	<-done
}

func withDefinition(c scheduler.Check, definition string) scheduler.Check {
	c.Definition = definition
	return c
}

func TestReplaceAddsRemovesAndKeepsChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := run(t, check("stays", healthy), check("goes", healthy))
		time.Sleep(10 * time.Minute)
		r.replace(check("comes", healthy), check("stays", func(context.Context) health.Result { return probes.OK("another probe") }))
		at := time.Since(r.start)
		time.Sleep(10 * time.Minute)
		r.stop()
		if first := r.forCheck("comes")[0].at; first < at || first > at+500*time.Millisecond {
			t.Errorf("new check first ran %s after it was added, want within 500ms", first-at)
		}
		if last := r.forCheck("goes")[len(r.forCheck("goes"))-1].at; last > at {
			t.Errorf("removed check ran %s after its removal", last-at)
		}
		stays := r.forCheck("stays")
		for i := 2; i < len(stays); i++ {
			if gap := stays[i].at - stays[i-1].at; gap != 30*time.Second || stays[i].Result != ok {
				t.Errorf("run %d of the unchanged check came %s after the previous one: %+v", i, gap, stays[i].Result)
			}
		}
		if n := len(stays); n < 40 {
			t.Errorf("got %d runs of the unchanged check, want at least 40", n)
		}
	})
}

func TestReplaceAppliesNewInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := check("a", healthy)
		c.Interval = time.Hour
		r := run(t, c)
		time.Sleep(5 * time.Minute)
		c.Interval = 10 * time.Second
		r.replace(c)
		at := time.Since(r.start)
		time.Sleep(5 * time.Minute)
		r.stop()
		var after []observation
		for _, s := range r.forCheck("a") {
			if s.at > at {
				after = append(after, s)
			}
		}
		if len(after) < 29 || after[0].at > at+15*time.Second {
			t.Errorf("got %d runs in 30 intervals, the first %s after the change", len(after), after[0].at-at)
		}
	})
}

func TestReplacedCheckResultIsDropped(t *testing.T) {
	for _, tc := range []struct {
		name, before, after string
		same                bool
	}{
		{name: "same definition", before: "old", after: "old", same: true},
		{name: "different definition", before: "old", after: "new"},
		{name: "empty definitions"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cancelled := false
			r := run(t, withDefinition(check("a", func(ctx context.Context) health.Result {
				select {
				case <-ctx.Done():
					cancelled = true
				case <-time.After(1500 * time.Millisecond):
				}
				return probes.OK("result of the old probe")
			}), tc.before))
			time.Sleep(time.Second)
			r.replace(withDefinition(check("a", healthy), tc.after))
			time.Sleep(10 * time.Second)
			r.stop()
			want := "result of the old probe"
			if !tc.same {
				want = ok.Message
			}
			if cancelled == tc.same || len(r.seen) != 1 || r.seen[0].Message != want {
				t.Errorf("%s: cancelled %t, observed %+v", tc.name, cancelled, r.seen)
			}
		})
	}
}

// A hung run of a removed check blocks new checks with the same name, however often the configuration changes. They are
// reported as timed out in the meantime.
func TestReplaceDoesNotOverlapHungRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var now, peak atomic.Int32
		release := make(chan struct{})
		hang := check("a", func(context.Context) health.Result {
			peak.Store(max(peak.Load(), now.Add(1)))
			defer now.Add(-1)
			<-release
			return probes.OK("result of the hung probe")
		})
		r := run(t, withDefinition(hang, "0"), check("b", healthy))
		for i := 1; i <= 20; i++ {
			time.Sleep(10 * time.Second)
			if i%5 == 0 {
				r.replace(check("b", healthy)) // remove the check entirely for a moment
				time.Sleep(time.Second)
			}
			r.replace(check("b", healthy), withDefinition(hang, fmt.Sprint(i)))
		}
		r.replace(check("b", healthy), withDefinition(check("a", healthy), "last"))
		time.Sleep(time.Minute)
		synctest.Wait()
		before := time.Since(r.start)
		for _, s := range r.forCheck("a") {
			if s.Reason != health.ReasonTimeout {
				t.Errorf("at %s: %+v", s.at, s.Result)
			}
		}
		close(release)
		time.Sleep(time.Minute)
		r.stop()
		if peak.Load() != 1 {
			t.Errorf("got %d concurrent runs with one name, want 1", peak.Load())
		}
		var after []observation
		for _, s := range r.forCheck("a") {
			if s.at >= before {
				after = append(after, s)
			}
		}
		if len(after) == 0 || after[0].at > before+time.Second || after[0].Result != ok {
			t.Errorf("results after the hung run returned at %s: %+v", before, after)
		}
	})
}

// For any sequence of replacements, runs with the same name never overlap and only configured checks are reported.
func TestReplaceProperties(t *testing.T) {
	property.Check(t, func(rt *rapid.T) {
		type change struct {
			after time.Duration
			names []string
			defs  []string
		}
		names := []string{"a", "b", "c"}
		changes := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) change {
			c := change{after: time.Duration(rapid.IntRange(0, 40000).Draw(t, "after")) * time.Millisecond}
			c.names = rapid.SliceOfNDistinct(rapid.SampledFrom(names), 0, 3, rapid.ID[string]).Draw(t, "names")
			for range c.names {
				c.defs = append(c.defs, rapid.SampledFrom([]string{"1", "2"}).Draw(t, "definition"))
			}
			return c
		}), 1, 8).Draw(rt, "changes")
		takes := rapid.SliceOfN(rapid.SampledFrom([]int{0, 500, 1999, 2500, 70000}), 1, 6).Draw(rt, "takes")
		var failure string
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			runs, busy := 0, map[string]bool{}
			make := func(name, def string) scheduler.Check {
				return withDefinition(check(name, func(context.Context) health.Result {
					mu.Lock()
					if busy[name] {
						failure = "two runs of " + name + " overlap"
					}
					busy[name] = true
					took := takes[runs%len(takes)]
					runs++
					mu.Unlock()
					time.Sleep(time.Duration(took) * time.Millisecond)
					mu.Lock()
					busy[name] = false
					mu.Unlock()
					return probes.OK("%s", def)
				}), def)
			}
			configured := map[string]string{}
			r := run(t)
			seen := 0
			verify := func() {
				for _, s := range r.seen[seen:] {
					if def, ok := configured[s.name]; !ok || s.Verdict == health.OK && s.Message != def {
						failure = fmt.Sprintf("check %s with definition %q reported %+v", s.name, def, s.Result)
					}
				}
				seen = len(r.seen)
			}
			for _, c := range changes {
				time.Sleep(c.after)
				var checks []scheduler.Check
				for i, name := range c.names {
					checks = append(checks, make(name, c.defs[i]))
				}
				done := func() {
					verify()
					clear(configured)
					for i, name := range c.names {
						configured[name] = c.defs[i]
					}
				}
				r.Replace(checks, done)
			}
			time.Sleep(5 * time.Minute)
			r.stop()
			verify()
			for name := range configured {
				if !slices.ContainsFunc(r.seen, func(s observation) bool { return s.name == name }) {
					failure = "no result for " + name
				}
			}
			time.Sleep(5 * time.Minute) // wait for the last hung run to return
		})
		if failure != "" {
			rt.Fatal(failure)
		}
	})
}

// fakeWatcher is a probe with a custom Watch function.
type fakeWatcher struct {
	probes.Func
	watch func(ctx context.Context, trigger func())
}

func (e fakeWatcher) Watch(ctx context.Context, trigger func()) { e.watch(ctx, trigger) }

func watchingCheck(name string, probe probes.Func, watch func(ctx context.Context, trigger func())) scheduler.Check {
	c := check(name, probe)
	c.Probe = fakeWatcher{Func: probe, watch: watch}
	return c
}

func TestWatchTriggersImmediateRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := run(t, watchingCheck("a", healthy, func(ctx context.Context, trigger func()) {
			time.Sleep(5 * time.Second)
			trigger()
			<-ctx.Done()
		}))
		time.Sleep(10 * time.Second)
		r.stop()
		if !slices.ContainsFunc(r.forCheck("a"), func(s observation) bool { return s.at == 5*time.Second }) {
			t.Errorf("got runs %v, want one at 5s", r.forCheck("a"))
		}
	})
}

func TestWatchIsLimitedToOneRunPerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := run(t, watchingCheck("a", healthy, func(ctx context.Context, trigger func()) {
			for ctx.Err() == nil {
				trigger()
				trigger()
				time.Sleep(time.Millisecond)
			}
		}))
		time.Sleep(time.Minute)
		r.stop()
		time.Sleep(time.Second) // wait for the watch to notice the cancellation
		if n := len(r.seen); n < 50 || n > 61 {
			t.Errorf("got %d runs in a minute of constant triggers, want 50 to 61", n)
		}
		for i := 1; i < len(r.seen); i++ {
			if gap := r.seen[i].at - r.seen[i-1].at; gap < time.Second {
				t.Errorf("run %d came %s after the previous one, want at least 1s", i, gap)
			}
		}
	})
}

// A run may miss changes that happen while it is in progress.
func TestTriggerDuringRunStartsAnotherRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var starts []time.Duration
		start := time.Now()
		r := run(t, watchingCheck("a", func(context.Context) health.Result {
			starts = append(starts, time.Since(start))
			time.Sleep(1800 * time.Millisecond)
			return ok
		}, func(ctx context.Context, trigger func()) {
			time.Sleep(time.Second)
			trigger()
			<-ctx.Done()
		}))
		time.Sleep(5 * time.Second)
		r.stop()
		if len(starts) != 2 || starts[1] != starts[0]+1800*time.Millisecond {
			t.Errorf("runs started at %v, want two back to back", starts)
		}
	})
}

func TestRegularRunsContinueAfterWatchExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := run(t,
			watchingCheck("panics", healthy, func(context.Context, func()) { panic("oh") }),
			watchingCheck("returns", healthy, func(context.Context, func()) {}),
		)
		time.Sleep(10 * time.Minute)
		r.stop()
		synctest.Wait() // the scheduler does not wait for a watch, whose goroutine has written the log
		if a, b := len(r.forCheck("panics")), len(r.forCheck("returns")); a < 20 || b < 20 {
			t.Errorf("got %d and %d runs in 20 intervals, want at least 20 each", a, b)
		}
		if log := r.log.String(); strings.Count(log, "check watch panicked") != 1 || !strings.Contains(log, "replace_test.go") {
			t.Errorf("log:\n%s", log)
		}
	})
}

func TestWatchStopsWhenCheckIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var watches atomic.Int32
		watch := func(ctx context.Context, _ func()) {
			watches.Add(1)
			<-ctx.Done()
			watches.Add(-1)
		}
		a, b, c := watchingCheck("a", healthy, watch), watchingCheck("b", healthy, watch), watchingCheck("c", healthy, watch)
		r := run(t, a, b)
		for i, step := range []struct {
			checks []scheduler.Check
			want   int32
		}{
			{[]scheduler.Check{a, b}, 2}, {[]scheduler.Check{a, b, c}, 3}, {[]scheduler.Check{c}, 1},
			{[]scheduler.Check{withDefinition(c, "other")}, 1}, {nil, 0}, {[]scheduler.Check{a}, 1},
		} {
			r.replace(step.checks...)
			synctest.Wait()
			if got := watches.Load(); got != step.want {
				t.Errorf("step %d: %d watches, want %d", i, got, step.want)
			}
		}
		r.stop()
		synctest.Wait()
		if got := watches.Load(); got != 0 {
			t.Errorf("got %d watches after shutdown, want 0", got)
		}
	})
}

func TestTrigger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := run(t, check("a", healthy), check("b", healthy))
		time.Sleep(70 * time.Second)
		synctest.Wait()
		before := len(r.forCheck("b"))
		r.Trigger("a")
		r.Trigger("a")
		r.Trigger("gone")
		synctest.Wait()
		requestedAt, seen := time.Since(r.start), r.forCheck("a")
		if last := seen[len(seen)-1].at; last != requestedAt || len(r.forCheck("b")) != before {
			t.Errorf("triggered at %s, last run at %s", requestedAt, last)
		}
		r.stop()
	})
}

func TestOnResultReportsDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type entry struct {
			name, reason string
			took         time.Duration
		}
		var got []entry
		d := &recorder{}
		s := scheduler.New([]scheduler.Check{
			check("slow", func(context.Context) health.Result { time.Sleep(1500 * time.Millisecond); return ok }),
			check("hangs", func(context.Context) health.Result { time.Sleep(time.Minute); return ok }),
		}, "machine", d.observe, slog.New(slog.DiscardHandler))
		s.OnResult = func(name string, took time.Duration, r health.Result) {
			got = append(got, entry{name, r.Reason, took})
		}
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
		if want := []entry{{"slow", "OK", 1500 * time.Millisecond}, {"hangs", "CheckTimedOut", 2200 * time.Millisecond}}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		time.Sleep(time.Hour)
	})
}

// A run that hangs forever costs one goroutine, regardless of elapsed time or reconfiguration. It does not affect the
// scheduler's progress or shutdown.
func TestHungRunsUseOneGoroutineEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		hang := func(context.Context) health.Result { <-release; return ok }
		checks := []scheduler.Check{check("healthy", healthy)}
		for i := range 30 {
			checks = append(checks, check(fmt.Sprintf("hangs-%d", i), hang))
		}
		before := runtime.NumGoroutine()
		r := run(t, checks...)
		progress := r.Progress()
		for range 100 {
			time.Sleep(time.Minute)
			for i := range checks[1:] {
				checks[i+1].Definition += "x"
			}
			r.replace(checks...)
			if now := r.Progress(); now < progress+30 {
				t.Fatalf("got %d loop iterations in a minute, want at least 30", now-progress)
			}
			progress = r.Progress()
		}
		synctest.Wait()
		// One per hung run, one for Run, and one that may still be exiting.
		if got := runtime.NumGoroutine() - before; got > 30+2 {
			t.Errorf("got %d goroutines for 30 hung runs", got)
		}
		if n := len(r.forCheck("healthy")); n < 200 {
			t.Errorf("got %d runs of the healthy check in 200 intervals", n)
		}
		requestedAt := time.Now()
		r.stop()
		if took := time.Since(requestedAt); took > time.Second {
			t.Errorf("shutdown took %s, want at most 1s", took)
		}
		close(release)
	})
}

func TestReseedChangesPhaseWithoutDelayingRuns(t *testing.T) {
	runs := func(seed string, reseed bool) (at []time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			r := run(t, check("a", healthy))
			time.Sleep(15 * time.Second)
			if reseed {
				r.Reseed(seed)
			}
			time.Sleep(5 * time.Minute)
			r.stop()
			for _, s := range r.forCheck("a") {
				at = append(at, s.at)
			}
		})
		return at
	}
	as := runs("", false)
	if same := runs("machine", true); !slices.Equal(same, as) {
		t.Errorf("with the same seed: got runs at %v, want %v", same, as)
	}
	phases := map[time.Duration]bool{}
	for i := range 20 {
		at := runs(fmt.Sprint("machine-", i), true)
		for j := 2; j < len(at); j++ {
			if gap := at[j] - at[j-1]; gap > 45*time.Second {
				t.Errorf("seed %d: runs at %v have a gap of %s", i, at, gap)
			}
		}
		if len(at) < 8 || at[1] > as[1] {
			t.Errorf("seed %d: got runs at %v; without reseeding: %v", i, at, as)
		}
		phases[at[len(at)-1]%(30*time.Second)] = true
	}
	if len(phases) < 15 {
		t.Errorf("got %d distinct phases for 20 hosts, want at least 15", len(phases))
	}
}
