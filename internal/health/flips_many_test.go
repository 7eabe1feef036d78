package health_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/property"
)

// crowd is what a Node says of several checks that share conditions and depend on each other, through looks, ticks,
// waits, restarts, reboots, freezes and changes of the configuration: when each condition came to say that something is
// wrong, False or Unknown, or to say so no more, True or withdrawn. A condition that is pending stays as it was.
type crowd struct {
	engine *health.Engine
	checks []health.Check
	at     time.Time     // by a clock that is right
	ahead  time.Duration // of it is the machine's clock
	boot   string
	booted time.Time
	wrong  map[string]bool        // by condition: what the Node says
	flips  map[string][]time.Time // by condition: those since the last reload
}

func newCrowd(checks []health.Check) *crowd {
	c := &crowd{
		engine: health.NewEngine(checks), checks: checks, at: start, boot: "boot-0", booted: start.Add(-time.Minute),
		wrong: map[string]bool{}, flips: map[string][]time.Time{},
	}
	c.restore(health.Snapshot{})
	return c
}

func (c *crowd) restore(s health.Snapshot) {
	c.engine.Restore(s, health.Boot{ID: c.boot, Age: c.at.Sub(c.booted)}, c.now())
	c.tell()
}

// now is what the machine's clock shows.
func (c *crowd) now() time.Time { return c.at.Add(c.ahead) }

func (c *crowd) tell() {
	r := c.engine.Report()
	now := map[string]bool{}
	for _, said := range r.Conditions {
		now[said.Type] = said.Status != health.StatusTrue
	}
	for condition := range c.wrong {
		if _, said := now[condition]; !said && !slices.Contains(r.Pending, condition) {
			now[condition] = false // withdrawn
		}
	}
	for condition, wrong := range now {
		if was, known := c.wrong[condition]; known && was != wrong {
			c.flips[condition] = append(c.flips[condition], c.at)
		}
		c.wrong[condition] = wrong
	}
}

func (c *crowd) look(check string, letter byte) {
	c.engine.Observe(check, look(letter), c.now())
	c.tell()
}

// pass lets time pass, with the ticks that are due in it, or, as in an agent that is busy, with one at its end.
func (c *crowd) pass(d time.Duration, late bool) {
	end := c.at.Add(d)
	for !late {
		next, ok := c.engine.NextTick()
		if !ok || next.After(end.Add(c.ahead)) {
			break
		}
		c.at = next.Add(-c.ahead)
		c.engine.Tick(c.now())
		c.tell()
	}
	c.at = end
	c.engine.Tick(c.now())
	c.tell()
}

func (c *crowd) thaw() {
	c.engine.StartOver(c.now())
	c.tell()
}

func (c *crowd) restart(checks []health.Check) {
	var remembered health.Snapshot
	if err := json.Unmarshal(mustJSON(c.engine.Snapshot()), &remembered); err != nil {
		panic(err)
	}
	c.checks = checks
	c.engine = health.NewEngine(checks)
	c.restore(remembered)
}

func (c *crowd) reboot() {
	c.boot += "+"
	c.booted = c.at.Add(-time.Minute)
	c.restart(c.checks)
}

func (c *crowd) reconfigure(checks []health.Check) {
	c.checks = checks
	c.engine.Reconfigure(checks, c.now())
	c.tell()
}

// counts are the checks whose verdicts a condition depends on: those that feed it, and what they need, and what that
// needs. One that counts as degraded at worst makes nothing wrong.
func (c *crowd) counts(condition string) []health.Check {
	var all []health.Check
	var add func(health.Check)
	add = func(m health.Check) {
		if m.DryRun || slices.ContainsFunc(all, func(a health.Check) bool { return a.Name == m.Name }) {
			return
		}
		all = append(all, m)
		for _, n := range c.checks {
			if slices.Contains(m.DependsOn, n.Name) {
				add(n)
			}
		}
	}
	for _, m := range c.checks {
		if m.Condition == condition || condition == health.AggregateType {
			add(m)
		}
	}
	return slices.DeleteFunc(all, func(m health.Check) bool {
		return m.Severity == health.SeverityDegraded || m.Severity == health.SeverityInfo
	})
}

// mostFlipsOf is how many times a condition may come to say that something is wrong, or to say so no more, in less than
// the shortest time of its checks' flapping rules, while nothing of their rules changes.
//
// A check falls at most every other change, so ⌈Changes/2⌉ times, and is held from the last of these on: after that
// nothing of its condition gets better any more. So each check can fall one time less and come back from that, and one of
// them can fall once more: 1 + Σ(⌈Changes/2⌉ − 1) falls. Before each of them the condition may have come back. One flip
// more may be of what was found before: while some check is undecided, its condition stays as it was.
func mostFlipsOf(checks []health.Check) (flips int, within time.Duration) {
	if len(checks) == 0 {
		return 1, time.Hour // that of what was found before
	}
	falls := 1
	within = checks[0].Flapping.Within
	for _, m := range checks {
		falls += (m.Flapping.Changes+1)/2 - 1
		within = min(within, m.Flapping.Within)
	}
	return 2*falls + 1, within
}

// mustBeBounded looks at what flipped since before, how many flips there were by condition.
func (c *crowd) mustBeBounded(t *rapid.T, before map[string]int) {
	for condition, flips := range c.flips {
		most, within := mostFlipsOf(c.counts(condition))
		for i := before[condition]; i < len(flips); i++ {
			if first := i - most; first >= 0 && flips[i].Sub(flips[first]) < within {
				t.Fatalf("%s flipped %d times within %s, with\n%+v", condition, most+1, flips[i].Sub(flips[first]), c.checks)
			}
		}
	}
}

// drawCrowd draws checks that all have a rule about flapping.
func drawCrowd(t *rapid.T) []health.Check {
	checks := make([]health.Check, 0, 4)
	for i := range rapid.IntRange(1, 4).Draw(t, "checks") {
		c := health.Check{
			Name: string(rune('a' + i)), Condition: rapid.SampledFrom([]string{"x/A", "x/A", "x/A", "x/B"}).Draw(t, "condition"),
			Severity: rapid.SampledFrom([]health.Severity{"", "", "", health.SeverityDegraded, health.SeverityInfo}).Draw(t, "severity"),
			DryRun:   rapid.IntRange(0, 9).Draw(t, "dry") == 0,
			Flapping: health.Flapping{Changes: rapid.IntRange(1, 6).Draw(t, "changes"), Within: time.Duration(rapid.IntRange(1, 5).Draw(t, "minutes")) * time.Minute},
		}
		if rapid.IntRange(0, 3).Draw(t, "depends") == 0 {
			c.DependsOn = []string{rapid.SampledFrom([]string{"a", "b", "c", "d", "gone"}).Draw(t, "needs")}
		}
		checks = append(checks, c)
	}
	return tuned(t, checks)
}

// tuned changes what says nothing about flapping, nor about whom a check concerns.
func tuned(t *rapid.T, checks []health.Check) []health.Check {
	checks = slices.Clone(checks)
	for i := range checks {
		c := &checks[i]
		c.Thresholds = health.Thresholds{Failure: rapid.SampledFrom([]int{1, 1, 1, 2}).Draw(t, "failure"), Success: rapid.SampledFrom([]int{1, 1, 1, 2}).Draw(t, "success")}
		c.MinHold = rapid.SampledFrom([]time.Duration{0, 0, 0, time.Second, time.Minute}).Draw(t, "hold")
		c.StaleAfter = rapid.SampledFrom([]time.Duration{0, 0, 90 * time.Second}).Draw(t, "stale")
		c.Clearing = rapid.SampledFrom([]health.Clearing{"", "", "", health.ClearByReboot}).Draw(t, "clearing")
	}
	return checks
}

// live lets something happen, of which most are looks that come to something else than those before.
func (c *crowd) live(t *rapid.T) {
	events := []string{"look", "look", "look", "look", "look", "look", "look", "look", "look", "look", "pass", "late", "restart", "reboot", "thaw", "tune"}
	if rapid.IntRange(0, 49).Draw(t, "seldom") == 0 {
		events = []string{"reload", "restart with another configuration"}
	}
	switch rapid.SampledFrom(events).Draw(t, "event") {
	case "look":
		letters := "ooooffudn"
		if !c.wrong[health.AggregateType] {
			letters = "ffffuodn"
		}
		c.look(rapid.SampledFrom(c.checks).Draw(t, "check").Name, rapid.SampledFrom([]byte(letters)).Draw(t, "look"))
		c.pass(time.Duration(rapid.IntRange(0, 2).Draw(t, "seconds"))*time.Second, false)
	case "pass":
		c.pass(time.Duration(rapid.IntRange(0, 400).Draw(t, "seconds"))*time.Second, false)
	case "late":
		c.pass(time.Duration(rapid.IntRange(0, 400).Draw(t, "seconds"))*time.Second, true)
	case "reboot":
		c.reboot()
	case "restart":
		c.ahead += time.Duration(rapid.SampledFrom([]int{0, 0, 0, -5, 5, 100}).Draw(t, "hours")) * time.Hour
		c.restart(c.checks)
	case "thaw":
		c.thaw()
	case "tune":
		c.reconfigure(tuned(t, c.checks))
	case "reload":
		c.reconfigure(drawCrowd(t))
		c.flips = map[string][]time.Time{}
	case "restart with another configuration":
		c.restart(drawCrowd(t))
		c.flips = map[string][]time.Time{}
	}
}

// Whoever changes rules, severities, dry runs, dependencies or what feeds which condition is told at once what that comes
// to, so each such reload may flip a condition once, and what it does to what was counted is bounded by nothing. Between
// two of them the bound holds anew, whatever was before.
func TestNoLifeFlipsAConditionOfManyChecksMoreOftenThanTheirRulesAllow(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		c := newCrowd(drawCrowd(t))
		for range rapid.IntRange(1, 200).Draw(t, "events") {
			before := map[string]int{}
			for condition, flips := range c.flips {
				before[condition] = len(flips)
			}
			c.live(t)
			c.mustBeBounded(t, before)
		}
	})
}

// The bound is reached, so that no smaller one would hold: with an even number of changes by checks that share a
// condition, and by checks of other conditions in the aggregate and in a condition whose check depends on them.
func TestTheBoundOfFlipsOfManyChecksIsReached(t *testing.T) {
	rule := func(changes int) health.Flapping { return health.Flapping{Changes: changes, Within: time.Hour} }
	for changes := 4; changes <= 6; changes += 2 {
		for many := 1; many <= 4; many++ {
			// The late one can only fall once, and so adds nothing to the bound.
			checks := []health.Check{{Name: "late", Condition: "x/Late", Thresholds: once, Flapping: rule(2)}}
			for i := range many {
				checks = append(checks, health.Check{Name: string(rune('a' + i)), Condition: "x/A", Thresholds: once, Flapping: rule(changes)})
			}
			c := newCrowd(checks)
			all := func(letter byte) {
				for _, m := range checks {
					c.look(m.Name, letter)
				}
			}
			times := func(n int, check, letters string) {
				for range n {
					for i := range letters {
						c.look(check, letters[i])
						c.pass(time.Second, false)
					}
				}
			}
			all('o')
			c.thaw()
			times(1, "a", "u")
			c.pass(time.Hour, false)
			if c.wrong[health.AggregateType] {
				t.Fatal("it did not wait for the late one")
			}
			for i := range many - 1 {
				c.look(checks[i+2].Name, 'o')
			}
			c.look("late", 'o')
			falls := changes/2 - 1
			times(1, "a", "o")
			for i := range many {
				times(falls, checks[i+1].Name, "fo")
			}
			times(1, checks[many].Name, "f")
			most, _ := mostFlipsOf(checks)
			if flips := c.flips[health.AggregateType]; len(flips) != most || flips[most-1].Sub(flips[0]) >= time.Hour {
				t.Errorf("%d checks, %d changes: %d flips, the bound is %d: %v", many, changes, len(flips), most, flips)
			}
			times(20, checks[many].Name, "of")
			times(20, "a", "fo")
			if got := len(c.flips[health.AggregateType]); got != most {
				t.Errorf("%d checks, %d changes: %d flips, the bound is %d", many, changes, got, most)
			}
		}
	}
}

// Where the clock is set between two processes of a boot, nothing that is said depends on it but the times themselves.
func TestAClockThatIsSetBetweenRestartsChangesNothing(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		checks := drawCrowd(t)
		right, wrong := newCrowd(checks), newCrowd(checks)
		for range rapid.IntRange(1, 60).Draw(t, "events") {
			event := rapid.SampledFrom([]string{"look", "look", "look", "look", "pass", "restart"}).Draw(t, "event")
			check, letter := rapid.SampledFrom(checks).Draw(t, "check").Name, rapid.SampledFrom([]byte("ooofffudn")).Draw(t, "look")
			passes := time.Duration(rapid.IntRange(0, 200).Draw(t, "seconds")) * time.Second
			hours := rapid.IntRange(-12, 12).Draw(t, "hours")
			for _, c := range []*crowd{right, wrong} {
				switch event {
				case "look":
					c.look(check, letter)
				case "pass":
					c.pass(passes, false)
				case "restart":
					c.at = c.at.Add(passes)
					if c == wrong {
						c.ahead = time.Duration(hours) * time.Hour
					}
					c.restart(checks)
				}
			}
			if r, w := right.engine.Report(), wrong.engine.Report(); mustJSON2(r) != mustJSON2(behind(w, wrong.ahead)) {
				t.Fatalf("with a clock that is right\n%s\nwith one that is %s ahead\n%s", mustJSON(r), wrong.ahead, mustJSON(w))
			}
		}
	})
}

// behind is a report with its times set back.
func behind(r health.Report, by time.Duration) health.Report {
	back := func(at *time.Time) {
		if !at.IsZero() {
			*at = at.Add(-by)
		}
	}
	for i := range r.Checks {
		back(&r.Checks[i].Since)
	}
	back(&r.Summary.Since)
	return r
}
