package health_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/property"
)

// multiCheckSim simulates the node conditions of several checks that share conditions and depend on each other. It
// drives them through runs, ticks, waits, restarts, reboots, freezes and config changes. It records each flip of a
// condition between failing (False or Unknown) and not failing (True or removed). A pending condition keeps its
// previous value.
type multiCheckSim struct {
	engine      *health.Engine
	checks      []health.Check
	at          time.Time     // true time
	clockOffset time.Duration // how far the host's clock is ahead of true time
	boot        string
	booted      time.Time
	failing     map[string]bool        // by condition type, as set on the Node
	flips       map[string][]time.Time // by condition type, since the last reload
}

func newMultiCheckSim(checks []health.Check) *multiCheckSim {
	c := &multiCheckSim{
		engine: health.NewEngine(checks), checks: checks, at: start, boot: "boot-0", booted: start.Add(-time.Minute),
		failing: map[string]bool{}, flips: map[string][]time.Time{},
	}
	c.restore(health.Snapshot{})
	return c
}

func (c *multiCheckSim) restore(s health.Snapshot) {
	c.engine.Restore(s, health.Boot{ID: c.boot, Age: c.at.Sub(c.booted)}, c.now())
	c.recordFlips()
}

// now returns the time on the host's clock.
func (c *multiCheckSim) now() time.Time { return c.at.Add(c.clockOffset) }

func (c *multiCheckSim) recordFlips() {
	r := c.engine.Report()
	now := map[string]bool{}
	for _, conditions := range r.Conditions {
		now[conditions.Type] = conditions.Status != health.StatusTrue
	}
	for condition := range c.failing {
		if _, conditions := now[condition]; !conditions && !slices.Contains(r.Pending, condition) {
			now[condition] = false // the condition was removed
		}
	}
	for condition, wrong := range now {
		if was, known := c.failing[condition]; known && was != wrong {
			c.flips[condition] = append(c.flips[condition], c.at)
		}
		c.failing[condition] = wrong
	}
}

func (c *multiCheckSim) observe(check string, letter byte) {
	c.engine.Observe(check, resultFor(letter), c.now())
	c.recordFlips()
}

// advance moves time forward and ticks whenever a tick is due. If late is set, it ticks only at the end, like a busy
// agent.
func (c *multiCheckSim) advance(d time.Duration, late bool) {
	end := c.at.Add(d)
	for !late {
		next, ok := c.engine.NextTick()
		if !ok || next.After(end.Add(c.clockOffset)) {
			break
		}
		c.at = next.Add(-c.clockOffset)
		c.engine.Tick(c.now())
		c.recordFlips()
	}
	c.at = end
	c.engine.Tick(c.now())
	c.recordFlips()
}

func (c *multiCheckSim) thaw() {
	c.engine.Reset(c.now())
	c.recordFlips()
}

func (c *multiCheckSim) restart(checks []health.Check) {
	var saved health.Snapshot
	if err := json.Unmarshal(mustJSON(c.engine.Snapshot()), &saved); err != nil {
		panic(err)
	}
	c.checks = checks
	c.engine = health.NewEngine(checks)
	c.restore(saved)
}

func (c *multiCheckSim) reboot() {
	c.boot += "+"
	c.booted = c.at.Add(-time.Minute)
	c.restart(c.checks)
}

func (c *multiCheckSim) reconfigure(checks []health.Check) {
	c.checks = checks
	c.engine.Reconfigure(checks, c.now())
	c.recordFlips()
}

// relevantChecks returns the checks that can make a condition fail: those that feed it and their transitive
// prerequisites. Checks with severity degraded or info are left out, because they cannot make it fail.
func (c *multiCheckSim) relevantChecks(condition string) []health.Check {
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

// maxFlipsOf returns how often a condition may flip within the shortest flapping window of its checks, as long as their
// flapping rules do not change.
//
// At most every second change of a check is a failure, so it fails ⌈Changes/2⌉ times and is held from the last
// failure on. After that its condition cannot improve. Each check can therefore fail and recover one time less than
// that, and one check can fail once more: 1 + Σ(⌈Changes/2⌉ − 1) failures. The condition may recover before each
// of them. One more flip can come from an earlier finding, because a condition keeps its value while one of its checks
// is undecided.
func maxFlipsOf(checks []health.Check) (flips int, within time.Duration) {
	if len(checks) == 0 {
		return 1, time.Hour // the flip from an earlier finding
	}
	falls := 1
	within = checks[0].Flapping.Within
	for _, m := range checks {
		falls += (m.Flapping.Changes+1)/2 - 1
		within = min(within, m.Flapping.Within)
	}
	return 2*falls + 1, within
}

// assertFlipsBounded checks the new flips against the bound. before holds the previous number of flips per condition.
func (c *multiCheckSim) assertFlipsBounded(t *rapid.T, before map[string]int) {
	for condition, flips := range c.flips {
		most, within := maxFlipsOf(c.relevantChecks(condition))
		for i := before[condition]; i < len(flips); i++ {
			if first := i - most; first >= 0 && flips[i].Sub(flips[first]) < within {
				t.Fatalf("%s flipped %d times within %s, with\n%+v", condition, most+1, flips[i].Sub(flips[first]), c.checks)
			}
		}
	}
}

// drawFlappingChecks draws checks that all have flap detection enabled.
func drawFlappingChecks(t *rapid.T) []health.Check {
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
	return drawTuning(t, checks)
}

// drawTuning redraws the settings that affect neither flap detection nor which conditions a check feeds.
func drawTuning(t *rapid.T, checks []health.Check) []health.Check {
	checks = slices.Clone(checks)
	for i := range checks {
		c := &checks[i]
		c.Thresholds = health.Thresholds{Failure: rapid.SampledFrom([]int{1, 1, 1, 2}).Draw(t, "failure"), Success: rapid.SampledFrom([]int{1, 1, 1, 2}).Draw(t, "success")}
		c.MinHold = rapid.SampledFrom([]time.Duration{0, 0, 0, time.Second, time.Minute}).Draw(t, "hold")
		c.Clearing = rapid.SampledFrom([]health.Clearing{"", "", "", health.ClearByReboot}).Draw(t, "clearing")
	}
	return checks
}

// randomEvent applies one random event. Most events are runs whose result differs from the current state.
func (c *multiCheckSim) randomEvent(t *rapid.T) {
	events := []string{"run", "run", "run", "run", "run", "run", "run", "run", "run", "run", "pass", "late", "restart", "reboot", "thaw", "tune"}
	if rapid.IntRange(0, 49).Draw(t, "seldom") == 0 {
		events = []string{"reload", "restart with another configuration"}
	}
	switch rapid.SampledFrom(events).Draw(t, "event") {
	case "run":
		letters := "ooooffud" // changes to and from not applicable are outside the bound
		if !c.failing[health.AggregateType] {
			letters = "ffffuod"
		}
		c.observe(rapid.SampledFrom(c.checks).Draw(t, "check").Name, rapid.SampledFrom([]byte(letters)).Draw(t, "run"))
		c.advance(time.Duration(rapid.IntRange(0, 2).Draw(t, "seconds"))*time.Second, false)
	case "pass":
		c.advance(time.Duration(rapid.IntRange(0, 400).Draw(t, "seconds"))*time.Second, false)
	case "late":
		c.advance(time.Duration(rapid.IntRange(0, 400).Draw(t, "seconds"))*time.Second, true)
	case "reboot":
		c.reboot()
	case "restart":
		c.clockOffset += time.Duration(rapid.SampledFrom([]int{0, 0, 0, -5, 5, 100}).Draw(t, "hours")) * time.Hour
		c.restart(c.checks)
	case "thaw":
		c.thaw()
	case "tune":
		c.reconfigure(drawTuning(t, c.checks))
	case "reload":
		c.reconfigure(drawFlappingChecks(t))
		c.flips = map[string][]time.Time{}
	case "restart with another configuration":
		c.restart(drawFlappingChecks(t))
		c.flips = map[string][]time.Time{}
	}
}

// A change of flapping rules, severities, dry-run settings, dependencies or conditions applies immediately. Each such
// reload may flip a condition once and invalidates the counted changes. The bound therefore applies separately to each
// period between reloads.
func TestMultiCheckFlipsAreBounded(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		c := newMultiCheckSim(drawFlappingChecks(t))
		for range rapid.IntRange(1, 200).Draw(t, "events") {
			before := map[string]int{}
			for condition, flips := range c.flips {
				before[condition] = len(flips)
			}
			c.randomEvent(t)
			c.assertFlipsBounded(t, before)
		}
	})
}

// The bound is tight: with an even number of changes, checks that share a condition reach it. So do checks of other
// conditions, through the aggregate or through a check that depends on them.
func TestMultiCheckFlipBoundIsTight(t *testing.T) {
	rule := func(changes int) health.Flapping { return health.Flapping{Changes: changes, Within: time.Hour} }
	for changes := 4; changes <= 6; changes += 2 {
		for many := 1; many <= 4; many++ {
			// The check "late" can fail only once, so it adds nothing to the bound.
			checks := []health.Check{{Name: "late", Condition: "x/Late", Thresholds: once, Flapping: rule(2)}}
			for i := range many {
				checks = append(checks, health.Check{Name: string(rune('a' + i)), Condition: "x/A", Thresholds: once, Flapping: rule(changes)})
			}
			c := newMultiCheckSim(checks)
			all := func(letter byte) {
				for _, m := range checks {
					c.observe(m.Name, letter)
				}
			}
			times := func(n int, check, letters string) {
				for range n {
					for i := range letters {
						c.observe(check, letters[i])
						c.advance(time.Second, false)
					}
				}
			}
			all('o')
			c.thaw()
			times(1, "a", "u")
			c.advance(time.Hour, false)
			if c.failing[health.AggregateType] {
				t.Fatal("the aggregate condition did not wait for the check late")
			}
			for i := range many - 1 {
				c.observe(checks[i+2].Name, 'o')
			}
			c.observe("late", 'o')
			falls := changes/2 - 1
			times(1, "a", "o")
			for i := range many {
				times(falls, checks[i+1].Name, "fo")
			}
			times(1, checks[many].Name, "f")
			most, _ := maxFlipsOf(checks)
			if flips := c.flips[health.AggregateType]; len(flips) != most || flips[most-1].Sub(flips[0]) >= time.Hour {
				t.Errorf("%d checks, %d changes: got %d flips, want %d: %v", many, changes, len(flips), most, flips)
			}
			times(20, checks[many].Name, "of")
			times(20, "a", "fo")
			if got := len(c.flips[health.AggregateType]); got != most {
				t.Errorf("%d checks, %d changes: got %d flips, want %d", many, changes, got, most)
			}
		}
	}
}

// Changing the clock between two processes in the same boot affects only the timestamps in the report.
func TestClockChangeBetweenRestartsHasNoEffect(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		checks := drawFlappingChecks(t)
		right, wrong := newMultiCheckSim(checks), newMultiCheckSim(checks)
		for range rapid.IntRange(1, 60).Draw(t, "events") {
			event := rapid.SampledFrom([]string{"run", "run", "run", "run", "pass", "restart"}).Draw(t, "event")
			check, letter := rapid.SampledFrom(checks).Draw(t, "check").Name, rapid.SampledFrom([]byte("ooofffudn")).Draw(t, "run")
			passes := time.Duration(rapid.IntRange(0, 200).Draw(t, "seconds")) * time.Second
			hours := rapid.IntRange(-12, 12).Draw(t, "hours")
			for _, c := range []*multiCheckSim{right, wrong} {
				switch event {
				case "run":
					c.observe(check, letter)
				case "pass":
					c.advance(passes, false)
				case "restart":
					c.at = c.at.Add(passes)
					if c == wrong {
						c.clockOffset = time.Duration(hours) * time.Hour
					}
					c.restart(checks)
				}
			}
			if r, w := right.engine.Report(), wrong.engine.Report(); mustJSONString(shiftBack(r, 0)) != mustJSONString(shiftBack(w, wrong.clockOffset)) {
				t.Fatalf("with a correct clock\n%s\nwith a clock %s ahead\n%s", mustJSON(r), wrong.clockOffset, mustJSON(w))
			}
		}
	})
}

var timestamp = regexp.MustCompile(`\d{4}-\S+Z`)

// shiftBack returns the report with its times moved back.
func shiftBack(r health.Report, by time.Duration) health.Report {
	back := func(at *time.Time) {
		if !at.IsZero() {
			*at = at.Add(-by)
		}
	}
	backInText := func(message string) string {
		return timestamp.ReplaceAllStringFunc(message, func(text string) string {
			at, _ := time.Parse(time.RFC3339, text)
			return at.Add(-by).Format(time.RFC3339)
		})
	}
	for i := range r.Checks {
		back(&r.Checks[i].Since)
		r.Checks[i].Message = backInText(r.Checks[i].Message)
	}
	for i := range r.Conditions {
		r.Conditions[i].Message = backInText(r.Conditions[i].Message)
	}
	back(&r.Summary.Since)
	back(&r.FaultsSince)
	for i := range r.Faults {
		f := &r.Faults[i]
		back(&f.Start.Time)
		for _, at := range []**metav1.Time{&f.FirstStart, &f.FaultySince, &f.End} {
			if *at != nil {
				*at = &metav1.Time{Time: (*at).Add(-by)}
			}
		}
	}
	r.ClockStep = nil
	return r
}
