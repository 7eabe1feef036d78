package scheduler_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
	"github.com/fettle-dev/fettle/test/property"
)

var ok = probes.OK("healthy")

func healthy(context.Context) health.Result { return ok }

// observation records one call of Observe.
type observation struct {
	name string
	health.Result
	at time.Duration
}

// recorder collects a scheduler's results in a synctest bubble.
type recorder struct {
	start     time.Time
	seen      []observation
	unsettled func(observation) bool
}

func (d *recorder) observe(name string, r health.Result, at time.Time) bool {
	s := observation{name: name, Result: r, at: at.Sub(d.start)}
	d.seen = append(d.seen, s)
	return d.unsettled != nil && d.unsettled(s)
}

func (d *recorder) forCheck(name string) (found []observation) {
	for _, s := range d.seen {
		if s.name == name {
			found = append(found, s)
		}
	}
	return found
}

// runFor runs a scheduler for the given fake time and returns its log. synctest fails the test if a goroutine leaks.
func runFor(t *testing.T, d *recorder, length time.Duration, checks ...scheduler.Check) (log string) {
	t.Helper()
	var out bytes.Buffer
	d.start = time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), length)
	defer cancel()
	if err := scheduler.New(checks, "machine", d.observe, slog.New(slog.NewTextHandler(&out, nil))).Run(ctx); err != nil {
		t.Error(err)
	}
	return out.String()
}

func check(name string, probe probes.Func) scheduler.Check {
	return scheduler.Check{Name: name, Probe: probe, Definition: "same", Interval: 30 * time.Second, Timeout: 2 * time.Second}
}

func TestChecksRunAtStartAndThenOncePerInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{}
		runFor(t, d, 10*time.Minute, check("a", healthy), check("b", healthy))
		for _, name := range []string{"a", "b"} {
			seen := d.forCheck(name)
			if seen[0].at > 500*time.Millisecond {
				t.Errorf("first run of %s at %s, want within 500ms", name, seen[0].at)
			}
			if n := len(seen); n < 20 || n > 21 {
				t.Errorf("got %d runs of %s in 20 intervals, want 20 or 21", n, name)
			}
			for i := 2; i < len(seen); i++ {
				if gap := seen[i].at - seen[i-1].at; gap != 30*time.Second {
					t.Errorf("run %d of %s came %s after the previous one, want 30s", i, name, gap)
				}
			}
			if gap := seen[1].at - seen[0].at; gap < 15*time.Second || gap > 45*time.Second {
				t.Errorf("second run of %s came %s after the first, want 15s to 45s", name, gap)
			}
		}
	})
}

func TestRunsAreSpreadAcrossHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Start 100 hosts at the same time. No tenth of the interval may contain more than 30 of their regular runs.
		tenths := map[int]int{}
		for i := range 100 {
			d := &recorder{start: time.Now()}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			s := scheduler.New([]scheduler.Check{check("a", healthy)}, fmt.Sprintf("node-%d", i), d.observe, slog.New(slog.DiscardHandler))
			if err := s.Run(ctx); err != nil {
				t.Error(err)
			}
			cancel()
			tenths[int(d.seen[2].at%(30*time.Second)/(3*time.Second))]++
		}
		for tenth, n := range tenths {
			if n > 30 || len(tenths) < 8 {
				t.Errorf("tenth %d of the interval has %d of 100 runs; distribution: %v", tenth, n, tenths)
			}
		}
	})
}

func TestChecksOnOneHostShareWakeups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var checks []scheduler.Check
		for i := range 50 {
			checks = append(checks, check(fmt.Sprint("check-", i), healthy))
		}
		r := run(t, checks...)
		time.Sleep(5 * time.Minute)
		r.stop()
		within, seconds := map[time.Duration]bool{}, map[time.Duration]bool{}
		for _, c := range checks {
			at := r.forCheck(c.Name)[2].at
			within[at%(5*time.Second)], seconds[at] = true, true
		}
		if len(within) != 1 || len(seconds) < 6 {
			t.Errorf("50 checks ran at %d offsets from the 5 s grid, want 1, and at %d different times, want all 6 of the interval", len(within), len(seconds))
		}
	})
}

func TestUnsettledCheckRerunsAfterOneSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{}
		d.unsettled = func(observation) bool { return len(d.seen) < 3 }
		runFor(t, d, 2*time.Minute, check("a", healthy))
		for i, want := range []time.Duration{time.Second, time.Second} {
			if gap := d.seen[i+1].at - d.seen[i].at; gap != want {
				t.Errorf("run %d came %s after the previous one, want %s", i+1, gap, want)
			}
		}
		if gap := d.seen[3].at - d.seen[2].at; gap < 15*time.Second {
			t.Errorf("settled check ran again after %s, want at least 15s", gap)
		}
	})
}

func TestFailureSpacingAppliesOnlyToHealthyChecks(t *testing.T) {
	const s = time.Second
	bad := health.Result{Verdict: health.Fatal, Reason: "Down"}
	for _, tc := range []struct {
		name     string
		interval time.Duration
		results  []health.Result
		last     time.Duration // expected gap between the last two runs
	}{
		{"previously healthy", 30 * s, []health.Result{ok, ok, bad, bad, bad}, 10 * s},
		{"capped at the interval", 3 * s, []health.Result{ok, ok, bad, bad}, 3 * s},
		{"failing from the start", 30 * s, []health.Result{bad, bad, bad}, s},
		{"recovering", 30 * s, []health.Result{ok, ok, bad, bad, bad, ok, ok}, s},
	} {
		synctest.Test(t, func(t *testing.T) {
			var state health.State
			d := &recorder{unsettled: func(seen observation) bool {
				state = health.Step(state, seen.Result, health.Thresholds{Failure: 3, Success: 2}, time.Now())
				return state.Unsettled()
			}}
			runs := 0
			c := check("a", func(context.Context) health.Result { runs++; return tc.results[min(runs, len(tc.results))-1] })
			c.Interval, c.FailureSpacing = tc.interval, 10*s
			runFor(t, d, 3*time.Minute, c)
			if n := len(tc.results); d.seen[n-1].at-d.seen[n-2].at != tc.last {
				t.Errorf("%s: %+v", tc.name, d.seen[:n])
			}
		})
	}
}

func TestCheckThatNeverSettlesFallsBackToItsInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{unsettled: func(observation) bool { return true }}
		runFor(t, d, time.Hour, check("a", healthy))
		if n := len(d.seen); n > 120+30 {
			t.Errorf("got %d runs in an hour with a 30s interval, want at most 150", n)
		}
	})
}

func TestSettlingResetsEarlyRunLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{}
		d.unsettled = func(observation) bool { return len(d.seen)%2 == 1 }
		runFor(t, d, time.Hour, check("a", healthy))
		if len(d.seen) < 200 {
			t.Fatalf("got %d runs, want at least 200", len(d.seen))
		}
		for i := 1; i < len(d.seen); i += 2 {
			if gap := d.seen[i].at - d.seen[i-1].at; gap != time.Second {
				t.Fatalf("run %d came %s after an unsettled run, want 1s", i, gap)
			}
		}
	})
}

func TestHungRunIsReportedRepeatedlyWithoutOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var active, peak, calls atomic.Int32
		release := make(chan struct{})
		hang := func(context.Context) health.Result {
			calls.Add(1)
			peak.Store(max(peak.Load(), active.Add(1)))
			defer active.Add(-1)
			<-release // ignores its context, like a read on an unresponsive mount
			return ok
		}
		go func() {
			time.Sleep(5 * time.Minute)
			close(release)
		}()
		d := &recorder{}
		log := runFor(t, d, 8*time.Minute, check("hangs", hang), check("b", healthy))
		if peak.Load() != 1 {
			t.Errorf("got %d concurrent runs of one check, want 1", peak.Load())
		}
		timeouts := 0
		for _, s := range d.forCheck("hangs") {
			if s.at < 5*time.Minute {
				if s.Reason != health.ReasonTimeout || s.Verdict != health.Unknown {
					t.Errorf("at %s: %+v", s.at, s.Result)
				}
				timeouts++
			} else if s.Result != ok {
				t.Errorf("at %s, after the hung run returned: %+v", s.at, s.Result)
			}
		}
		if first := d.forCheck("hangs")[0].at; first > 3*time.Second {
			t.Errorf("hung run was first reported at %s, want within 3s", first)
		}
		if timeouts < 8 || timeouts > 12 {
			t.Errorf("the hung check was reported %d times in 10 intervals", timeouts)
		}
		var recoveredAt time.Duration
		for _, s := range d.forCheck("hangs") {
			if s.Result == ok {
				recoveredAt = s.at
				break
			}
		}
		if recoveredAt < 5*time.Minute || recoveredAt > 5*time.Minute+time.Second {
			t.Errorf("hung run returned at 5m0s, but the next run was at %s", recoveredAt)
		}
		if n := strings.Count(log, "check hangs"); n != 1 {
			t.Errorf("%d log lines for one hang:\n%s", n, log)
		}
	})
}

// A check runs at exactly the same times whether or not other checks hang or panic.
func TestHungChecksNeverDelayOthers(t *testing.T) {
	times := func(t *testing.T, others ...scheduler.Check) (at []time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			d := &recorder{}
			runFor(t, d, 10*time.Minute, append([]scheduler.Check{check("watched", healthy)}, others...)...)
			for _, s := range d.forCheck("watched") {
				at = append(at, s.at)
			}
			time.Sleep(10 * time.Minute) // wait for the last hung run to return
		})
		return at
	}
	alone := times(t)
	for _, hangFor := range []time.Duration{1500 * time.Millisecond, 10 * time.Second, 9 * time.Minute} {
		var others []scheduler.Check
		for i := range 50 {
			others = append(others, check(fmt.Sprintf("hangs-%d", i), func(context.Context) health.Result {
				time.Sleep(hangFor)
				return ok
			}))
		}
		others = append(others, check("panics", func(context.Context) health.Result { panic("oh") }))
		if got := times(t, others...); !reflect.DeepEqual(got, alone) {
			t.Errorf("with 50 checks that take %s: got runs at %v, want %v", hangFor, got, alone)
		}
	}
}

func TestProgressStopsOnlyWhenTheSchedulerCannotSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := make(chan struct{})
		hang := func(context.Context) health.Result { time.Sleep(time.Hour); return ok }
		var block atomic.Bool
		observe := func(name string, _ health.Result, _ time.Time) bool {
			if name == "healthy" && block.Load() {
				<-stuck
			}
			return false
		}
		s := scheduler.New([]scheduler.Check{check("hangs", hang), check("healthy", healthy)}, "", observe, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		runErr := make(chan error)
		go func() { runErr <- s.Run(ctx) }()
		last := s.Progress()
		for range 600 {
			time.Sleep(1100 * time.Millisecond)
			now := s.Progress()
			if now == last {
				t.Fatal("a hung check stopped Progress")
			}
			last = now
		}
		block.Store(true)
		time.Sleep(time.Minute)
		last = s.Progress()
		time.Sleep(time.Minute)
		if s.Progress() != last {
			t.Error("Progress advanced although Observe was blocked")
		}
		close(stuck)
		cancel()
		if err := <-runErr; err != nil {
			t.Error(err)
		}
		time.Sleep(time.Hour) // let the hung run's goroutine exit, or synctest reports a leak
	})
}

func TestPanicIsAResultAndItsStackIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{}
		log := runFor(t, d, 2*time.Second, check("a", func(context.Context) health.Result { panic("index out of reach") }))
		if r := d.seen[0].Result; r.Verdict != health.Unknown || r.Reason != health.ReasonPanicked {
			t.Errorf("%+v", r)
		}
		if !strings.Contains(log, "index out of reach") || !strings.Contains(log, "schedule_test.go") {
			t.Errorf("log:\n%s", log)
		}
	})
}

func TestProbeCanReportItsOwnTimeout(t *testing.T) {
	unreachable := health.Result{Verdict: health.Fatal, Reason: "Unreachable"}
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{}
		runFor(t, d, 5*time.Second, check("a", func(ctx context.Context) health.Result {
			<-ctx.Done()
			return unreachable
		}))
		want := unreachable
		want.TimedOut = true
		if d.seen[0].Result != want {
			t.Errorf("%+v", d.seen[0])
		}
	})
}

func TestShutdownCancelsRunsAndDropsResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{}
		began := time.Now()
		cancelled := false
		runFor(t, d, time.Second, check("a", func(ctx context.Context) health.Result {
			<-ctx.Done()
			cancelled = ctx.Err() != nil
			return probes.OK("cancelled")
		}))
		if !cancelled || len(d.seen) != 0 {
			t.Errorf("cancelled %t, observed %+v; want true and no results", cancelled, d.seen)
		}
		if took := time.Since(began); took != time.Second {
			t.Errorf("shutdown took %s, want 0s", took-time.Second)
		}
	})
	// A run may also return during shutdown, while the scheduler is busy.
	for range 20 {
		synctest.Test(t, func(t *testing.T) {
			d := &recorder{}
			d.unsettled = func(s observation) bool {
				if s.name != "busy" {
					return false
				}
				if s.at > time.Second { // its second run, so both checks have started
					time.Sleep(2 * time.Second)
				}
				return true
			}
			runFor(t, d, 2*time.Second, check("busy", healthy), check("a", func(ctx context.Context) health.Result {
				<-ctx.Done()
				return probes.OK("cancelled")
			}))
			if seen := d.forCheck("a"); len(seen) != 0 {
				t.Errorf("got results %+v, want none", seen)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		runFor(t, &recorder{}, time.Second, check("a", func(context.Context) health.Result {
			time.Sleep(time.Minute)
			return ok
		}))
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("with a hung run, Run returned after %s, want 2s including the shutdown timeout", took)
		}
		time.Sleep(time.Minute)
	})
}

func TestRunOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		got := scheduler.RunOnce(t.Context(), []scheduler.Check{
			check("slow", func(context.Context) health.Result { time.Sleep(time.Second); return ok }),
			check("hangs", func(context.Context) health.Result { time.Sleep(time.Hour); return ok }),
			check("healthy", healthy),
			check("panics", func(context.Context) health.Result { panic("oh") }),
		}, slog.New(slog.DiscardHandler))
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("took %s, want at most 3s", took)
		}
		var reasons []string
		for _, o := range got {
			reasons = append(reasons, o.Name+" "+o.Reason)
		}
		if want := []string{"slow OK", "hangs CheckTimedOut", "healthy OK", "panics CheckPanicked"}; !reflect.DeepEqual(reasons, want) {
			t.Errorf("got %q, want %q", reasons, want)
		}
		time.Sleep(time.Hour)
	})
}

// For any run durations and results, runs of one check never overlap and every check keeps being reported.
func TestScheduleProperties(t *testing.T) {
	const length = 2 * time.Minute
	property.Check(t, func(rt *rapid.T) {
		type behaviour struct {
			Takes     []int // milliseconds, for successive runs
			Interval  int   // seconds
			Unsettled bool
		}
		draws := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) behaviour {
			return behaviour{
				Takes:     rapid.SliceOfN(rapid.SampledFrom([]int{0, 1, 900, 1999, 2001, 2500, 31000}), 1, 5).Draw(t, "takes"),
				Interval:  rapid.IntRange(3, 60).Draw(t, "interval"),
				Unsettled: rapid.Bool().Draw(t, "unsettled"),
			}
		}), 1, 3).Draw(rt, "checks")
		var failure string
		synctest.Test(t, func(t *testing.T) {
			d := &recorder{unsettled: func(s observation) bool { return draws[int(s.name[0]-'a')].Unsettled }}
			var checks []scheduler.Check
			for i, b := range draws {
				var runs int
				var active bool
				c := check(string(rune('a'+i)), func(context.Context) health.Result {
					if active {
						failure = "two runs of one check overlap"
					}
					active = true
					time.Sleep(time.Duration(b.Takes[runs%len(b.Takes)]) * time.Millisecond)
					runs++
					active = false
					return ok
				})
				c.Interval = time.Duration(b.Interval) * time.Second
				checks = append(checks, c)
			}
			runFor(t, d, length, checks...)
			time.Sleep(time.Minute)
			for i, c := range checks {
				seen, last := d.forCheck(c.Name), time.Duration(0)
				for _, s := range append(seen, observation{at: length}) {
					// A hung run that returns is followed by a new run, so two timeouts may pass.
					if gap := s.at - last; gap > c.Interval*3/2+2*(c.Timeout+time.Second) {
						failure = fmt.Sprintf("check %s %+v had no result for %s before %s", c.Name, draws[i], gap, s.at)
					}
					last = s.at
				}
			}
		})
		if failure != "" {
			rt.Fatal(failure)
		}
	})
}

func TestTriggersDoNotShortenFailureSpacing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var state health.State
		d := &recorder{unsettled: func(seen observation) bool {
			state = health.Step(state, seen.Result, health.Thresholds{Failure: 2, Success: 1}, time.Now())
			return state.Unsettled()
		}}
		c := watchingCheck("a", func(context.Context) health.Result {
			if !state.Decided() {
				return ok
			}
			return health.Result{Verdict: health.Fatal, Reason: "Down"}
		}, func(ctx context.Context, trigger func()) {
			for backoff.Sleep(ctx, 100*time.Millisecond) {
				trigger()
			}
		})
		c.FailureSpacing = 10 * time.Second
		runFor(t, d, time.Minute, c)
		if gap := d.seen[2].at - d.seen[1].at; gap != c.FailureSpacing || d.seen[3].at-d.seen[2].at != time.Second {
			t.Errorf("got the runs %+v", d.seen[:4])
		}
	})
}

func TestPollWhileFatal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{}
		c := check("a", func(context.Context) health.Result {
			if time.Since(d.start) < 100*time.Second {
				return health.Result{Verdict: health.Fatal, Reason: "Down"}
			}
			return ok
		})
		c.PollWhileFatal = true
		runFor(t, d, 110*time.Second, c)
		if last := d.seen[len(d.seen)-1]; len(d.seen) != 101 || last.Verdict != health.OK || last.at > 101*time.Second {
			t.Errorf("got %d runs, the last is %+v", len(d.seen), last)
		}
	})
}

func TestNeverSkipLimitsTheGapAfterAnEarlyRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &recorder{}
		c := watchingCheck("a", func(context.Context) health.Result { return ok }, func(ctx context.Context, trigger func()) {
			for backoff.Sleep(ctx, 97*time.Second) {
				trigger()
			}
		})
		c.Interval = 30 * time.Second
		c.NeverSkip = true
		runFor(t, d, 20*time.Minute, c)
		for i, run := range d.seen[1:] {
			if gap := run.at - d.seen[i].at; gap > c.Interval {
				t.Errorf("no run for %s before %s", gap, run.at)
			}
		}
	})
}
