package health_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
)

// scenario plays a script against an engine and records the state of all checks after each step.
//
// Steps: "a=f" is a run of check a (o ok, d degraded, f fatal, u unknown, n not applicable, t timed out, h hung,
// i inconclusive). "repair" is a restart of services by Fettle, and "clear" is nodeagent clear-flapping. "+30"
// advances time by 30 seconds and ticks. "restart" saves and restores the engine through JSON, and "reboot" does so
// with a new boot ID. "thaw" resets the engine, as after a process freeze.
//
// States: each check is "." if pending, or else the letter of its verdict. The suffix is "!" for Flapping, "~" for
// ResultStale and "<" for PrerequisiteFailed.
type scenario struct {
	t      *testing.T
	checks []health.Check
	engine *health.Engine
	at     time.Time
	boot   int
}

func newScenario(t *testing.T, checks ...health.Check) *scenario {
	s := &scenario{t: t, checks: checks, at: start, engine: health.NewEngine(checks)}
	s.engine.Restore(health.Snapshot{}, health.Boot{ID: s.bootID()}, s.at)
	return s
}

func (s *scenario) bootID() string { return fmt.Sprintf("boot-%d", s.boot) }

func (s *scenario) play(script string) (states string) {
	var all []string
	for step := range strings.FieldsSeq(script) {
		s.applyStep(step)
		all = append(all, s.states())
	}
	return strings.Join(all, " ")
}

func (s *scenario) applyStep(step string) {
	switch name, letter, isRun := strings.Cut(step, "="); {
	case isRun && letter == "t":
		s.engine.Observe(name, health.Result{Verdict: health.Unknown, Reason: health.ReasonTimeout}, s.at)
	case isRun && letter == "h":
		s.engine.Observe(name, health.Result{Verdict: health.Fatal, Reason: "Hung", TimedOut: true}, s.at)
	case isRun && letter == "i":
		s.engine.Observe(name, health.Result{Verdict: health.Degraded, Reason: "Outage", Inconclusive: true}, s.at)
	case step == "repair":
		s.engine.ExpectRecovery(false, s.at)
	case step == "clear":
		if _, err := s.engine.ClearFlapping(nil, s.at); err != nil {
			s.t.Fatal(err)
		}
	case isRun:
		s.engine.Observe(name, resultFor(letter[0]), s.at)
	case step[0] == '+':
		seconds, err := strconv.Atoi(step[1:])
		if err != nil {
			s.t.Fatal(err)
		}
		s.at = s.at.Add(time.Duration(seconds) * time.Second)
		s.engine.Tick(s.at)
	case step == "restart":
		s.restart()
	case step == "reboot":
		s.boot++
		s.restart()
	case step == "thaw":
		s.engine.Reset(s.at)
	default:
		s.t.Fatalf("unknown script step %s", step)
	}
}

func (s *scenario) restart() {
	raw, err := json.Marshal(s.engine.Snapshot())
	if err != nil {
		s.t.Fatal(err)
	}
	var saved health.Snapshot
	if err := json.Unmarshal(raw, &saved); err != nil {
		s.t.Fatal(err)
	}
	s.engine = health.NewEngine(s.checks)
	s.engine.Restore(saved, health.Boot{ID: s.bootID()}, s.at)
}

func (s *scenario) states() (all string) {
	for _, c := range s.engine.Report().Checks {
		fingerprint := map[string]string{health.ReasonFlapping: "!", health.ReasonStale: "~", health.ReasonPrerequisite: "<"}[c.Reason]
		if c.Reason == health.ReasonPending {
			all += "."
			continue
		}
		all += string(letters[c.Verdict]) + fingerprint
	}
	return all
}

var once = health.Thresholds{Failure: 1, Success: 1}

func TestSingleCheckRules(t *testing.T) {
	var (
		held     = health.Check{MinHold: time.Minute}
		flaps    = health.Check{Flapping: health.Flapping{Changes: 3, Within: time.Minute}}
		stale    = health.Check{StaleAfter: time.Minute}
		slow     = health.Check{SlowFor: time.Minute}
		latched  = health.Check{Clearing: health.ClearByReboot}
		twice    = health.Thresholds{Failure: 2, Success: 2}
		degraded = health.Check{Severity: health.SeverityDegraded}
		info     = health.Check{Severity: health.SeverityInfo}
	)
	for _, tc := range []struct {
		name         string
		check        health.Check
		script, want string
	}{
		{name: "severity degraded: caps verdicts at degraded", check: degraded, script: "a=o a=f a=u a=d a=n", want: "o d d d n"},
		{name: "severity info: caps verdicts at ok", check: info, script: "a=f a=u a=d a=o a=n", want: "o o o o n"},
		{name: "severity info: still pending before the first verdict", check: with(info, func(c *health.Check) { c.Thresholds = twice }), script: "a=f a=f", want: ". o"},

		{name: "hold: passing runs have no effect until it expires", check: held, script: "a=f +59 a=o +1", want: "f f f o"},
		{name: "hold: the latest runs decide when it expires", check: held, script: "a=f +30 a=o +10 a=f +20", want: "f f f f f f"},
		{name: "hold: a fatal check does not become degraded or unknown", check: held, script: "a=f a=d a=u a=n +60", want: "f f f f n"},
		{name: "hold: a worse verdict applies immediately and restarts the hold", check: held, script: "a=d +30 a=f a=o +59 +1", want: "d d f f f o"},
		{name: "hold: going from fatal to degraded does not restart it", check: held, script: "a=f +60 a=d a=o", want: "f f d o"},
		{name: "hold: a passing check is not held", check: held, script: "a=o a=n a=o a=f", want: "o n o f"},
		{name: "hold: survives a restart", check: held, script: "a=f +30 restart a=o +29 +1", want: "f f f f f o"},
		{name: "hold: the verdict remains after expiry until there is a run", check: held, script: "a=f restart +61 a=o", want: "f f f o"},
		{name: "hold: survives a reboot", check: held, script: "a=f +30 reboot a=o +30", want: "f f f f o"},
		{name: "hold: survives a freeze", check: held, script: "a=f +30 thaw a=o +30", want: "f f f f o"},
		{name: "hold: a degraded check is pending after a restart and held once it runs", check: held, script: "a=d +30 restart a=o +30", want: "d d . d o"},

		{name: "flapping: held at the worst verdict after too many changes", check: flaps, script: "a=o a=f a=o a=f a=o a=o", want: "o f o f f! f!"},
		{name: "flapping: ends after a window without changes", check: flaps, script: "a=o a=f a=o a=f +50 a=o +59 +1", want: "o f o f f f! f! o"},
		{name: "flapping: changes outside the window do not count", check: flaps, script: "a=o a=f +30 a=o +30 a=f +30 a=o", want: "o f f o o f f o"},
		{name: "flapping: the held verdict can get worse", check: flaps, script: "a=o a=d a=o a=d a=f a=o", want: "o d o d f f!"},
		{name: "flapping: not applicable does not count", check: flaps, script: "a=o a=n a=o a=n a=f a=n a=f a=n", want: "o n o n f n f n"},
		{name: "flapping: hangs do not count", check: flaps, script: "a=o a=h a=o a=h restart a=o a=f a=o", want: "o f o f f o f o"},
		{name: "flapping: inconclusive runs do not count", check: flaps, script: "a=o a=i a=o a=i a=o", want: "o d o d o"},
		{name: "flapping: external reasons do not count", check: with(flaps, func(c *health.Check) { c.ExternalReasons = []string{"Broken"} }), script: "a=o a=f a=o a=f a=o", want: "o f o f o"},
		{name: "flapping: stale verdicts do not count", check: with(flaps, func(c *health.Check) { c.StaleAfter = time.Second }), script: "a=o +1 a=o +1 a=o", want: "o u~ o u~ o"},
		{name: "flapping: a real failure has its own reason", check: flaps, script: "a=o a=f a=o a=f a=o a=f a=d", want: "o f o f f! f f!"},
		{name: "flapping: a reason does not outlast a reboot", check: flaps, script: "a=o a=f a=o a=f reboot", want: "o f o f f!"},
		{name: "flapping: a recovery by a repair does not count", check: flaps, script: "a=o a=f a=o a=f repair a=f reboot a=o a=f a=o", want: "o f o f f f . o f o"},
		{name: "flapping: clearing ends the hold for good", check: flaps, script: "a=o a=f a=o a=f a=o clear restart a=o", want: "o f o f f! o . o"},
		{name: "flapping: clearing keeps a real failure", check: flaps, script: "a=o a=f a=o a=f clear a=o", want: "o f o f f o"},
		{name: "flapping: a cleared check without runs is pending", check: flaps, script: "a=o a=f a=o a=f a=o restart clear", want: "o f o f f! f! ."},
		{name: "flapping: the verdict is capped by severity", check: with(flaps, func(c *health.Check) { c.Severity = health.SeverityDegraded }), script: "a=o a=f a=o a=f a=o", want: "o d o d d!"},
		{name: "flapping: changes hidden by severity do not count", check: with(flaps, func(c *health.Check) { c.Severity = health.SeverityInfo }), script: "a=o a=f a=o a=f a=o", want: "o o o o o"},
		{name: "flapping: timeouts do not count", check: flaps, script: "a=o a=t a=o a=t a=o a=t a=o", want: "o u o u o u o"},
		{name: "flapping: a timeout is reported but not held", check: flaps, script: "a=o a=d a=o a=d a=t a=o", want: "o d o d u d!"},
		{name: "flapping: a timeout does not lift a fatal verdict", check: flaps, script: "a=o a=f a=o a=f a=t a=o", want: "o f o f f! f!"},
		{name: "flapping: survives a restart", check: flaps, script: "a=o a=f a=o a=f restart a=o +59 +1", want: "o f o f f f! f! o"},
		{name: "flapping: changes are counted across restarts", check: flaps, script: "a=o a=f restart a=o restart a=f a=o", want: "o f f o . f f!"},
		{name: "flapping: changes are counted across a reboot and a restart without a run", check: flaps, script: "a=o reboot restart a=f a=o a=f a=o", want: "o . . f o f f!"},
		{name: "flapping: detected during a hold", check: with(flaps, func(c *health.Check) { c.MinHold = time.Minute }), script: "a=o a=f a=o +30 a=f a=o +30 +30", want: "o f f f f f! f! o"},
		{name: "flapping: only settled verdicts count as changes", check: with(flaps, func(c *health.Check) { c.Thresholds = twice }), script: "a=o a=o a=f a=o a=f a=o a=f a=o", want: ". o o o o o o o"},

		{name: "inconclusive: a passing check is degraded, also after a restart or a freeze", script: "a=o a=i restart a=i thaw a=i", want: "o d . d . d"},
		{name: "inconclusive: a fatal check stays fatal", script: "a=f a=i restart a=i a=d", want: "f f f f d"},
		{name: "inconclusive: a check must have passed in this boot", script: "a=i a=o reboot a=i a=i", want: "u o . u u"},

		{name: "slow: timeouts are degraded at first", check: slow, script: "a=o a=t +59 a=t +1 a=t a=o a=t", want: "o d d d d u o d"},
		{name: "slow: a timeout does not release a failed or new check", check: slow, script: "a=t a=f a=t", want: "u f u"},
		{name: "slow: a check that does not apply is never unknown", check: slow, script: "a=n a=t +600 a=t", want: "n n n n"},

		{name: "stale: a verdict expires without runs", check: stale, script: "a=o +59 +1 a=o", want: "o o u~ o"},
		{name: "stale: a fatal verdict also expires", check: stale, script: "a=f +60 a=o", want: "f u~ o"},
		{name: "stale: the next verdict needs a full streak", check: with(stale, func(c *health.Check) { c.Thresholds = twice }), script: "a=o a=o +60 a=f a=o a=o", want: ". o u~ u~ u~ o"},
		{name: "stale: timed-out runs do not refresh the verdict", check: with(stale, func(c *health.Check) { c.Thresholds.Failure = 5 }), script: "a=o +40 a=t +20", want: "o o o u~"},
		{name: "stale: the timeout reason takes precedence", check: stale, script: "a=o +40 a=t +20 a=t", want: "o o u u u"},
		{name: "stale: a pending check does not expire", check: with(stale, func(c *health.Check) { c.Thresholds = twice }), script: "a=o +120", want: ". ."},
		{name: "stale: a fatal check stays fatal during a hold", check: with(stale, func(c *health.Check) { c.MinHold = 2 * time.Minute }), script: "a=f +60 +60", want: "f f u~"},
		{name: "stale: a latched check stays latched", check: with(stale, func(c *health.Check) { c.Clearing = health.ClearByReboot }), script: "a=f +60 a=o", want: "f f f"},
		{name: "stale: a restart resets the timer", check: stale, script: "a=f +40 restart +40 +20", want: "f f f f u~"},

		{name: "latch: no run clears it in the same boot", check: latched, script: "a=o a=f a=o a=n a=u a=d", want: "o f f f f f"},
		{name: "latch: a restart does not clear it", check: latched, script: "a=f restart a=o restart a=o thaw a=o", want: "f f f f f f f"},
		{name: "latch: passing runs after a reboot clear it", check: latched, script: "a=f a=o reboot a=o", want: "f f f o"},
		{name: "latch: clearing needs the success threshold", check: with(latched, func(c *health.Check) { c.Thresholds = twice }), script: "a=f a=f reboot a=o a=f a=o a=o", want: ". f f f f f o"},
		{name: "latch: unknown runs after a reboot do not clear it", check: latched, script: "a=f reboot a=u a=u restart a=u a=o", want: "f f f f f f o"},
		{name: "latch: a not applicable run after a reboot clears it", check: latched, script: "a=f reboot a=n", want: "f f n"},
		{name: "latch: a failure after a reboot latches again", check: latched, script: "a=f reboot a=f a=o restart a=o reboot a=o", want: "f f f f f f f o"},
		{name: "latch: a failure below the threshold after a reboot does not latch again", check: with(latched, func(c *health.Check) { c.Thresholds = twice }), script: "a=f a=f reboot a=f a=o a=o", want: ". f f f f o"},
		{name: "latch: only settled verdicts are latched", check: with(latched, func(c *health.Check) { c.Thresholds = twice }), script: "a=o a=o a=f a=o a=o", want: ". o o o o"},
		{name: "latch: degraded and unknown verdicts are not latched", check: latched, script: "a=d a=u a=o", want: "d u o"},
		{name: "latch: survives two reboots", check: latched, script: "a=f reboot reboot a=u reboot a=o", want: "f f f f f o"},
		{name: "latch: pending until the first run if capped to degraded", check: with(latched, func(c *health.Check) { c.Severity = health.SeverityDegraded }), script: "a=f restart a=o", want: "d . d"},

		{name: "restart: a passing check is pending until it runs", check: health.Check{Thresholds: twice}, script: "a=o a=o restart a=o a=o", want: ". o . . o"},
		{name: "restart: a degraded check is pending until it runs", check: health.Check{}, script: "a=d restart a=d", want: "d . d"},
		{name: "restart: a not applicable check is pending until it runs", check: health.Check{}, script: "a=n restart a=n", want: "n . n"},
		{name: "restart: a fatal check stays fatal until a full streak passes", check: health.Check{Thresholds: twice}, script: "a=f a=f restart a=o a=f a=o a=o", want: ". f f f f f o"},
		{name: "restart: an unknown check stays unknown until a full streak passes", check: health.Check{Thresholds: twice}, script: "a=u a=u restart a=o a=o", want: ". u u u o"},
		{name: "restart: a pending check stays pending", check: health.Check{Thresholds: twice}, script: "a=f restart a=f", want: ". . ."},
		{name: "reboot: a fatal check becomes pending", check: health.Check{}, script: "a=f reboot a=o", want: "f . o"},
		{name: "thaw: every check becomes pending", check: health.Check{}, script: "a=o thaw a=o a=f thaw a=f", want: "o . o f . f"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := tc.check
			c.Name, c.Condition = "a", "x/A"
			if c.Thresholds == (health.Thresholds{}) {
				c.Thresholds = once
			}
			if c.Thresholds.Success == 0 {
				c.Thresholds.Success = 1
			}
			if got := newScenario(t, c).play(tc.script); got != tc.want {
				t.Errorf("after %s:\ngot  %s\nwant %s", tc.script, got, tc.want)
			}
		})
	}
}
