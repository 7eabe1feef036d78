package scheduler_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
)

// commands counts the commands that run at once.
type commands struct {
	mu            sync.Mutex
	running, most int
}

func (c *commands) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running += n
	c.most = max(c.most, c.running)
}

// checks returns checks with the default interval and timeout of exec, whose commands take a given time.
func (c *commands) checks(name string, count int, takes time.Duration) (all []scheduler.Check) {
	run := func(ctx context.Context) health.Result {
		c.add(1)
		defer c.add(-1)
		if !backoff.Sleep(ctx, takes) {
			return health.Result{Verdict: health.Unknown, Reason: health.ReasonTimeout}
		}
		return ok
	}
	for i := range count {
		all = append(all, scheduler.Check{Name: fmt.Sprint(name, i), Probe: probes.Func(run), Interval: time.Minute, Timeout: 10 * time.Second, CommandRuns: 1})
	}
	return all
}

// pendingLimit is when the agent reports a pending condition as Unknown.
const pendingLimit = 30 * time.Second

func TestCommandsShareSlotsAndPassInTime(t *testing.T) {
	for _, tc := range []struct {
		count, runs int
		takes       time.Duration
		most        int
	}{
		{count: 16, runs: 1, takes: time.Second, most: 4},
		{count: 16, runs: 1, takes: 4 * time.Second, most: 4},
		{count: 100, runs: 1, takes: 100 * time.Millisecond, most: 4},
		{count: 16, runs: 1, takes: 9 * time.Second, most: 8}, // the last timeouts would have expired if they counted from the start
		{count: 100, runs: 1, takes: 2 * time.Second, most: 16},
		{count: 16, runs: 3, takes: 4 * time.Second, most: 12},
	} {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var c commands
				checks := c.checks("site", tc.count, tc.takes)
				for i := range checks {
					checks[i].CommandRuns = tc.runs
				}
				d := &recorder{}
				d.unsettled = func(o observation) bool { return len(d.forCheck(o.name)) < tc.runs }
				runFor(t, d, pendingLimit, checks...)
				for _, check := range checks {
					if seen := d.forCheck(check.Name); len(seen) < tc.runs || seen[0].Result != ok {
						t.Errorf("%s has the results %v", check.Name, seen)
					}
				}
				if c.most > tc.most {
					t.Errorf("%d commands ran at once, want at most %d", c.most, tc.most)
				}
			})
		})
	}
}

func TestHungCommandsDelayOthersOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c commands
		checks := c.checks("hung", 8, 0)
		for i := range checks {
			checks[i].Probe = probes.Func(func(context.Context) health.Result { <-t.Context().Done(); return ok })
		}
		frequent := c.checks("frequent", 1, 0)[0]
		frequent.Interval = time.Second
		d := &recorder{}
		runFor(t, d, pendingLimit, append(append(checks, c.checks("sound", 8, time.Second)...), frequent, check("built-in", healthy))...)
		for i := range 8 {
			if seen := d.forCheck(fmt.Sprint("sound", i)); len(seen) == 0 || seen[0].Result != ok || seen[0].at > 13*time.Second {
				t.Errorf("sound%d has the results %v", i, seen)
			}
		}
		if seen := d.forCheck("built-in"); seen[0].at > time.Second {
			t.Errorf("a check without a command has waited for %s", seen[0].at)
		}
		var last time.Duration
		for _, o := range d.forCheck(frequent.Name) {
			if o.at-last > 3*frequent.Interval {
				t.Errorf("a frequent check has no result from %s to %s", last, o.at)
			}
			last = o.at
		}
	})
}

func TestRunOnceLimitsCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c commands
		for _, o := range scheduler.RunOnce(t.Context(), c.checks("site", 16, 4*time.Second), slog.New(slog.DiscardHandler)) {
			if o.Result != ok {
				t.Errorf("%s: %+v", o.Name, o.Result)
			}
		}
		if c.most != 4 {
			t.Errorf("%d commands ran at once, want 4", c.most)
		}
	})
}
