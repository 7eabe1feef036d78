package agent

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
)

var (
	okResult    = health.Result{Verdict: health.OK, Reason: health.ReasonOK, Message: "fine"}
	fatalResult = health.Result{Verdict: health.Fatal, Reason: "Broken", Message: "in pieces"}
)

// loopFixture runs a healthLoop and its scheduler in a synctest bubble. Each check returns its entry in results.
type loopFixture struct {
	*healthLoop
	results  sync.Map // check name to health.Result
	log      bytes.Buffer
	mu       sync.Mutex
	received []health.Report
	changes  []string
	lost     []string
	saved    health.Snapshot
	shutdown func()
}

// check returns a check that runs every 30 s and has thresholds of 1.
func (c *loopFixture) check(name, condition string, change func(*health.Check)) (scheduler.Check, health.Check) {
	engineCheck := health.Check{Name: name, Condition: condition, Thresholds: health.Thresholds{Failure: 1, Success: 1}}
	if change != nil {
		change(&engineCheck)
	}
	return scheduler.Check{
		Name: name, Definition: "same", Interval: 30 * time.Second, Timeout: time.Second,
		Probe: probes.Func(func(context.Context) health.Result {
			r, _ := c.results.Load(name)
			return r.(health.Result)
		}),
	}, engineCheck
}

// newLoopFixture creates and starts a healthLoop with the added checks. Call run to start its scheduler.
func newLoopFixture(t *testing.T, restored health.Snapshot, checks func(add func(scheduler.Check, health.Check), c *loopFixture)) *loopFixture {
	t.Helper()
	c := &loopFixture{}
	opts := healthLoopOptions{
		seed: "machine", boot: health.Boot{ID: "boot"}, saved: restored, log: slog.New(slog.NewTextHandler(&c.log, nil)),
		onReport: func(r health.Report) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.received = append(c.received, r)
		},
		onTransition: func(before, after health.CheckState, condition string) {
			c.changes = append(c.changes, fmt.Sprintf("%s of %s: %s/%s to %s/%s", after.Name, condition, before.Verdict, before.Reason, after.Verdict, after.Reason))
		},
		onLatchLost: func(l health.LostLatch) {
			c.lost = append(c.lost, fmt.Sprintf("%s of %s: %s (%s)", l.Check, l.Condition, l.Reason, l.Message))
		},
		save: func(s health.Snapshot, _ bool) { c.saved = s },
	}
	checks(func(s scheduler.Check, h health.Check) {
		opts.scheduled, opts.checks = append(opts.scheduled, s), append(opts.checks, h)
		c.results.Store(s.Name, okResult)
	}, c)
	c.healthLoop = newHealthLoop(opts)
	c.start()
	return c
}

func (c *loopFixture) run(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- c.scheduler.Run(ctx) }()
	c.shutdown = func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		c.stop()
	}
}

// advance moves fake time forward and waits until all goroutines are idle.
func (c *loopFixture) advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// allReports returns all reports so far.
func (c *loopFixture) allReports() []health.Report {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.received)
}

func (c *loopFixture) latest() health.Report { all := c.allReports(); return all[len(all)-1] }

// conditions returns the conditions of the latest report.
func (c *loopFixture) conditions() (all []string) {
	for _, k := range c.latest().Conditions {
		all = append(all, fmt.Sprintf("%s=%s/%s", k.Type, k.Status, k.Reason))
	}
	return all
}

func TestHealthLoopReportsEachTransitionOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLoopFixture(t, health.Snapshot{}, func(add func(scheduler.Check, health.Check), c *loopFixture) {
			add(c.check("a", "x/A", nil))
			add(c.check("dry", "x/A", func(h *health.Check) { h.DryRun = true }))
		})
		c.run(t)
		c.advance(5 * time.Minute)
		c.results.Store("a", fatalResult)
		c.results.Store("dry", fatalResult)
		c.advance(5 * time.Minute)
		c.shutdown()
		if want := []string{
			"a of x/A: / to ok/OK", "dry of x/A: / to ok/OK", "a of x/A: ok/OK to fatal/Broken", "dry of x/A: ok/OK to fatal/Broken",
		}; !sameLines(c.changes, want) {
			t.Errorf("got changes %q, want %q", c.changes, want)
		}
		for _, want := range []string{
			`level=INFO msg="check changed" check=a condition=x/A verdict=ok reason=OK detail=fine`,
			`level=WARN msg="check changed" check=a condition=x/A verdict=fatal reason=Broken detail="in pieces"`,
			`level=WARN msg="check changed" check=dry condition=x/A verdict=fatal reason=Broken detail="in pieces" dryRun=true`,
		} {
			if strings.Count(c.log.String(), want+"\n") != 1 {
				t.Errorf("log:\n%s\nwant exactly one line: %s", c.log.String(), want)
			}
		}
		if want := []string{"fettle.dev/Healthy=False/Broken", "x/A=False/Broken"}; !slices.Equal(c.conditions(), want) {
			t.Errorf("got conditions %q, want %q", c.conditions(), want)
		}
	})
}

func TestNewVerdictRunsTheGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLoopFixture(t, health.Snapshot{}, func(add func(scheduler.Check, health.Check), c *loopFixture) {
			for name, group := range map[string]string{"log": "storage", "disk": "storage", "other": "network"} {
				scheduled, check := c.check(name, "x/"+name, nil)
				scheduled.Group, scheduled.Interval = group, time.Hour
				add(scheduled, check)
			}
		})
		c.run(t)
		c.advance(time.Minute)
		for _, name := range []string{"log", "disk", "other"} {
			c.results.Store(name, fatalResult)
		}
		c.scheduler.Trigger("log")
		c.advance(time.Second)
		c.shutdown()
		if got, want := c.conditions()[1:], []string{"x/disk=False/Broken", "x/log=False/Broken", "x/other=True/OK"}; !slices.Equal(got, want) {
			t.Errorf("got conditions %q, want %q", got, want)
		}
	})
}

// sameLines compares lines regardless of their order, because checks that run at the same time report in any order.
func sameLines(a, b []string) bool {
	a, b = slices.Clone(a), slices.Clone(b)
	slices.Sort(a)
	slices.Sort(b)
	return slices.Equal(a, b)
}

// A time-based change is reported when it is due, even if no check runs at that time.
func TestHealthLoopReportsTimeBasedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLoopFixture(t, health.Snapshot{}, func(add func(scheduler.Check, health.Check), c *loopFixture) {
			spec, engineCheck := c.check("held", "x/A", func(h *health.Check) { h.MinHold = 100 * time.Second })
			spec.Interval = time.Hour
			add(spec, engineCheck)
		})
		c.results.Store("held", fatalResult)
		c.run(t)
		c.advance(time.Second)
		failedAt := c.latest().Checks[0].Since
		c.results.Store("held", okResult)
		c.scheduler.Trigger("held")
		c.advance(10 * time.Second)
		if got := c.conditions(); got[1] != "x/A=False/Broken" {
			t.Errorf("within minHold: got conditions %q", got)
		}
		c.advance(5 * time.Minute)
		c.shutdown()
		last := c.latest()
		if got := last.Checks[0]; got.Verdict != health.OK || got.Since.Sub(failedAt) != 100*time.Second {
			t.Errorf("got %+v, want OK 100s after the failure at %s", got, failedAt)
		}
	})
}

func TestHealthLoopRerunsCheckWhenPrerequisiteRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLoopFixture(t, health.Snapshot{}, func(add func(scheduler.Check, health.Check), c *loopFixture) {
			add(c.check("runtime", "x/Runtime", nil))
			spec, engineCheck := c.check("pods", "x/Pods", func(h *health.Check) { h.DependsOn = []string{"runtime"} })
			spec.Interval = time.Hour
			add(spec, engineCheck)
		})
		c.run(t)
		c.advance(time.Minute)
		c.results.Store("runtime", fatalResult)
		c.results.Store("pods", fatalResult)
		c.advance(time.Minute)
		if want := []string{"fettle.dev/Healthy=False/Broken", "x/Pods=Unknown/PrerequisiteFailed", "x/Runtime=False/Broken"}; !slices.Equal(c.conditions(), want) {
			t.Errorf("got conditions %q, want %q", c.conditions(), want)
		}
		c.results.Store("runtime", okResult)
		c.results.Store("pods", okResult)
		c.advance(time.Minute) // shorter than the dependent check's interval
		c.shutdown()
		if want := []string{"fettle.dev/Healthy=True/OK", "x/Pods=True/OK", "x/Runtime=True/OK"}; !slices.Equal(c.conditions(), want) {
			t.Errorf("got conditions %q, want %q", c.conditions(), want)
		}
		for _, r := range c.allReports() {
			for _, s := range r.Checks {
				if s.Name == "pods" && s.Verdict == health.Fatal {
					t.Errorf("the dependent check reported a fault: %+v", s)
				}
			}
		}
	})
}

func TestHealthLoopReconfiguresAtomically(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLoopFixture(t, health.Snapshot{}, func(add func(scheduler.Check, health.Check), c *loopFixture) {
			add(c.check("stays", "x/A", nil))
			add(c.check("goes", "x/B", nil))
		})
		c.results.Store("goes", fatalResult)
		c.run(t)
		c.advance(time.Minute)
		stays, staysCheck := c.check("stays", "x/A", nil)
		comes, comesCheck := c.check("comes", "x/C", nil)
		c.results.Store("comes", okResult)
		before := len(c.allReports())
		applied := false
		c.reconfigure([]scheduler.Check{comes, stays}, []health.Check{comesCheck, staysCheck}, func() { applied = true })
		c.advance(time.Second)
		if r := c.allReports()[before]; !applied || len(r.Checks) != 2 || r.Checks[1].Verdict != health.OK || !slices.Equal(r.Pending, []string{"fettle.dev/Healthy", "x/C"}) {
			t.Errorf("unexpected report right after reconfigure: %+v", r)
		}
		c.advance(time.Minute)
		c.shutdown()
		if want := []string{"fettle.dev/Healthy=True/OK", "x/A=True/OK", "x/C=True/OK"}; !slices.Equal(c.conditions(), want) {
			t.Errorf("got conditions %q, want %q", c.conditions(), want)
		}
		if want := "comes of x/C: / to ok/OK"; c.changes[len(c.changes)-1] != want {
			t.Errorf("got changes %q, want the last to be %q", c.changes, want)
		}
	})
}

// A restart reports no transition for an unchanged check, and reports no check as passing before it has run.
func TestHealthLoopRestoresSavedState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := func(add func(scheduler.Check, health.Check), c *loopFixture) {
			add(c.check("passing", "x/A", nil))
			add(c.check("latched", "x/B", func(h *health.Check) { h.Clearing = health.ClearByReboot }))
		}
		first := newLoopFixture(t, health.Snapshot{}, checks)
		first.run(t)
		first.results.Store("latched", fatalResult)
		first.advance(time.Minute)
		first.shutdown()

		second := newLoopFixture(t, first.saved, checks)
		if want := []string{"fettle.dev/Healthy=False/Broken", "x/B=False/Broken"}; !slices.Equal(second.conditions(), want) || !slices.Equal(second.allReports()[0].Pending, []string{"x/A"}) {
			t.Errorf("before the first run: got conditions %q with %q pending, want %q", second.conditions(), second.allReports()[0].Pending, want)
		}
		second.run(t)
		second.advance(time.Minute)
		second.shutdown()
		if want := []string{"fettle.dev/Healthy=False/Broken", "x/A=True/OK", "x/B=False/Broken"}; !slices.Equal(second.conditions(), want) {
			t.Errorf("after the checks ran: got conditions %q, want %q", second.conditions(), want)
		}
		if want := []string{"passing of x/A: / to ok/OK"}; !slices.Equal(second.changes, want) {
			t.Errorf("got changes %q, want %q", second.changes, want)
		}
		if !strings.Contains(second.log.String(), `msg="restored saved check state" check=latched condition=x/B verdict=fatal reason=Broken detail="in pieces"`) {
			t.Errorf("log:\n%s", second.log.String())
		}
	})
}

// A fault whose message has different numbers in every run causes no reports and no disk writes for a whole day.
func TestChangingNumbersInMessageCauseNoReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLoopFixture(t, health.Snapshot{}, func(add func(scheduler.Check, health.Check), c *loopFixture) {
			scheduled, engineCheck := c.check("hot", "x/A", nil)
			n := 0
			scheduled.Probe = probes.Func(func(context.Context) health.Result {
				n++
				return health.Result{Verdict: health.Fatal, Reason: "Hot", Message: fmt.Sprintf("%d.%d degrees, as process %d found", 70+n%9, n%10, 2000+n*7919%2000)}
			})
			add(scheduled, engineCheck)
		})
		c.run(t)
		c.advance(2 * time.Minute) // the first change is published
		count, before := len(c.allReports()), c.saved
		c.advance(24 * time.Hour)
		c.shutdown()
		if now := len(c.allReports()); now != count || c.latest().Checks[0].Message != "72.2 degrees, as process 3838 found" {
			t.Errorf("got %d more reports, want 0: %+v", now-count, c.latest().Checks[0])
		}
		if !reflect.DeepEqual(c.saved, before) {
			t.Errorf("saved state is %+v, want it unchanged: %+v", c.saved, before)
		}
	})
}

// A configuration change repairs nothing. If it discards a latched fault, that is reported, whether the change happens
// at run time or between two starts.
func TestDiscardedLatchIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := func(change func(*health.Check)) func(func(scheduler.Check, health.Check), *loopFixture) {
			return func(add func(scheduler.Check, health.Check), c *loopFixture) {
				add(c.check("disk", "x/A", func(h *health.Check) {
					h.Clearing, h.Definition = health.ClearByReboot, "1"
					change(h)
				}))
			}
		}
		c := newLoopFixture(t, health.Snapshot{}, checks(func(*health.Check) {}))
		c.results.Store("disk", fatalResult)
		c.run(t)
		c.advance(time.Minute)
		c.results.Store("disk", okResult)
		c.advance(time.Minute)
		saved := c.saved
		change := func(change func(*health.Check)) {
			scheduled, engineCheck := c.check("disk", "x/A", func(h *health.Check) {
				h.Clearing, h.Definition = health.ClearByReboot, "1"
				change(h)
			})
			c.reconfigure([]scheduler.Check{scheduled}, []health.Check{engineCheck}, nil)
			c.advance(time.Minute)
		}
		change(func(h *health.Check) { h.MinHold = time.Minute })
		if len(c.lost) > 0 || c.conditions()[0] != "fettle.dev/Healthy=False/Broken" {
			t.Errorf("after changing minHold: lost %q, conditions %q", c.lost, c.conditions())
		}
		change(func(h *health.Check) { h.Definition = "2" })
		c.shutdown()
		want := []string{"disk of x/A: Broken (in pieces)"}
		if !slices.Equal(c.lost, want) || !strings.Contains(c.log.String(), "discarded a latched fault") {
			t.Errorf("after changing options: lost %q, log %s", c.lost, c.log.String())
		}
		for name, after := range map[string]func(*health.Check){
			"other options":          func(h *health.Check) { h.Definition = "2" },
			"another condition":      func(h *health.Check) { h.Condition = "x/B" },
			"clearing by check runs": func(h *health.Check) { h.Clearing = health.ClearByRuns },
			"a different check":      func(h *health.Check) { h.Name = "other" },
		} {
			next := newLoopFixture(t, saved, checks(after))
			next.stop()
			if !slices.Equal(next.lost, want) {
				t.Errorf("after a start with %s: lost %q", name, next.lost)
			}
		}
		same := newLoopFixture(t, saved, checks(func(*health.Check) {}))
		same.stop()
		if len(same.lost) > 0 {
			t.Errorf("after a start with an unchanged configuration: lost %q", same.lost)
		}
	})
}
