package breaker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/test/property"
)

var start = time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)

var visible = Visibility{Verified: true}

func TestAssess(t *testing.T) {
	type sample struct {
		at         time.Duration // since start
		seen       Observation
		visibility *Visibility // defaults to visible
		override   Override
	}
	calm := Observation{Agents: 100}
	massOutage := Observation{Agents: 100, Stale: 31}
	noHeartbeats := Observation{Agents: 100, Unobserved: 100}
	lost := &Visibility{Verified: true, LostReason: ReasonWatchStalled}
	forAnHour := func(v Verdict) Override { return Override{Verdict: v, Until: start.Add(time.Hour)} }
	for _, tc := range []struct {
		name        string
		samples     []sample
		want        Verdict
		allowance   int
		resetTimers bool // result of the last Assess
	}{
		{name: "healthy fleet", samples: []sample{{seen: calm}}, want: Normal, allowance: 10},
		{name: "no allowance before the watch is verified", samples: []sample{{seen: calm, visibility: &Visibility{}}}, want: Normal},
		{name: "empty fleet", samples: []sample{{seen: Observation{}}}, want: Normal, allowance: 1},
		{name: "a fleet of three may lose one agent per window", samples: []sample{{seen: Observation{Agents: 3, Stale: 1, Waiting: 1}}}, want: Normal, allowance: 1},
		{name: "two of three exceed the limit but do not suspend", samples: []sample{{seen: Observation{Agents: 3, Stale: 2, Waiting: 2}}}, want: Partial, allowance: 1},
		{name: "three of three suspend", samples: []sample{{seen: Observation{Agents: 3, Stale: 3}}}, want: Suspended},
		{name: "exactly the percentage does not suspend", samples: []sample{{seen: Observation{Agents: 100, Stale: 30}}}, want: Normal, allowance: 10},
		{name: "more than the percentage suspends", samples: []sample{{seen: massOutage}}, want: Suspended},
		{name: "no allowance while unobserved agents could cause a suspension", samples: []sample{{seen: Observation{Agents: 100, Stale: 5, Waiting: 5, Unobserved: 26}}}, want: Normal},
		{name: "fewer unobserved agents do not block marking", samples: []sample{{seen: Observation{Agents: 100, Stale: 5, Waiting: 5, Unobserved: 25}}}, want: Normal, allowance: 10},
		{name: "unobserved agents do not block marking under an override", samples: []sample{{seen: Observation{Agents: 100, Unobserved: 100}, override: forAnHour(Partial)}}, want: Partial, allowance: 10},
		{name: "a large fleet is limited by MaxMarked", samples: []sample{{seen: Observation{Agents: 5000, Waiting: 21, Stale: 21}}}, want: Partial, allowance: 20},
		{name: "suspension lasts through the cooldown", samples: []sample{{seen: massOutage}, {at: time.Second, seen: calm}, {at: 2 * time.Minute, seen: calm}}, want: Suspended},
		{name: "timers reset when a suspension ends", samples: []sample{{seen: massOutage}, {at: time.Second, seen: calm}, {at: 121 * time.Second, seen: calm}}, want: Normal, allowance: 10, resetTimers: true},
		{name: "a suspension lasts until heartbeats are observed",
			samples: []sample{{seen: massOutage}, {at: time.Second, seen: noHeartbeats}, {at: 3 * time.Minute, seen: noHeartbeats}}, want: Suspended},
		{name: "the wait for heartbeats is part of the cooldown",
			samples: []sample{{seen: massOutage}, {at: time.Second, seen: noHeartbeats}, {at: 3 * time.Minute, seen: calm}}, want: Normal, allowance: 10, resetTimers: true},
		{name: "another outage restarts the cooldown",
			samples: []sample{{seen: massOutage}, {at: time.Second, seen: calm}, {at: time.Minute, seen: massOutage}, {at: 61 * time.Second, seen: calm}, {at: 150 * time.Second, seen: calm}}, want: Suspended},
		{name: "Partial ends after the cooldown",
			samples: []sample{{seen: Observation{Agents: 100, Stale: 11, Waiting: 11}}, {at: time.Second, seen: calm}, {at: 121 * time.Second, seen: calm}}, want: Normal, allowance: 10},
		{name: "lost visibility means Blind regardless of the counts", samples: []sample{{seen: massOutage, visibility: lost}}, want: Blind},
		{name: "Blind lasts through the cooldown", samples: []sample{{seen: calm, visibility: lost}, {at: time.Second, seen: calm}, {at: time.Minute, seen: calm}}, want: Blind},
		{name: "timers reset when Blind ends", samples: []sample{{seen: calm, visibility: lost}, {at: time.Second, seen: calm}, {at: 2 * time.Minute, seen: calm}, {at: 3 * time.Minute, seen: calm}}, want: Normal, allowance: 10, resetTimers: true},
		{name: "going from Blind to Suspended keeps the timers, or a long Lease would outlast the cooldown",
			samples: []sample{{seen: calm, visibility: lost}, {at: time.Second, seen: massOutage}, {at: 3 * time.Minute, seen: massOutage}}, want: Suspended},
		{name: "a Normal override allows marking all agents during a suspension", samples: []sample{{seen: Observation{Agents: 100, Stale: 60, Waiting: 60}, override: forAnHour(Normal)}}, want: Normal, allowance: 60},
		{name: "a Partial override allows marking up to the limit", samples: []sample{{seen: Observation{Agents: 100, Stale: 60, Waiting: 60}, override: forAnHour(Partial)}}, want: Partial, allowance: 10},
		{name: "a Suspended override stops marking", samples: []sample{{seen: calm, override: forAnHour(Suspended)}}, want: Suspended},
		{name: "overriding Blind does not reset timers",
			samples: []sample{{seen: calm, visibility: lost}, {at: time.Second, seen: calm, visibility: lost, override: forAnHour(Normal)}}, want: Normal, allowance: 10},
		{name: "an override expires", samples: []sample{{seen: massOutage, override: forAnHour(Normal)}, {at: time.Hour, seen: massOutage, override: forAnHour(Normal)}}, want: Suspended},
		{name: "timers reset when a Suspended override expires",
			samples: []sample{{seen: calm, override: forAnHour(Suspended)}, {at: time.Hour, seen: calm, override: forAnHour(Suspended)}}, want: Normal, allowance: 10, resetTimers: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var s State
			var resetTimers bool
			for _, l := range tc.samples {
				l.seen.Visibility = visible
				if l.visibility != nil {
					l.seen.Visibility = *l.visibility
				}
				s, resetTimers = Assess(s, l.seen, start.Add(l.at), Policy{Limits: DefaultLimits(), Override: l.override})
			}
			if s.Verdict != tc.want || s.Allowance != tc.allowance || resetTimers != tc.resetTimers {
				t.Errorf("got %s, allowance %d, resetTimers %v (%s: %s)", s.Verdict, s.Allowance, resetTimers, s.Reason, s.Message)
			}
			if !Reasons.Has(s.Reason) || s.Message == "" && s.Computed != Blind {
				t.Errorf("invalid reason %q or message %q", s.Reason, s.Message)
			}
		})
	}
}

func TestSpentIncludesMarkedAndReserved(t *testing.T) {
	s := State{}.Reserve().Reserve().Reserve().Reserve()
	s = s.Commit(start).Commit(start).Commit(start.Add(20 * time.Second))
	got := s.Spent(start.Add(20*time.Second), 64*time.Second)
	if want := []Spent{{20 * time.Second, 2}, {0, 2}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if resumed := Resume(Normal, ReasonAgentsHeard, 0, got, start); resumed.Used() != 4 || s.Used() != 4 {
		t.Errorf("used = %d before and %d after Resume, want 4", s.Used(), resumed.Used())
	}
}

func TestCloseBlocksMarkingForOneWindow(t *testing.T) {
	policy := Policy{Limits: DefaultLimits()}
	seen := Observation{Agents: 100, Stale: 2, Waiting: 2, Visibility: visible}
	s, _ := Assess(State{}.Close(start), seen, start.Add(59*time.Second), policy)
	if age, closed := s.Closed(start.Add(59*time.Second), policy.Limits.Window); s.Allowance != 0 || !closed || age != 59*time.Second {
		t.Errorf("within the window: allowance %d, closed %v for %s; want 0, true, 59s", s.Allowance, closed, age)
	}
	if s, _ = Assess(s, seen, start.Add(time.Minute), policy); s.Allowance != 10 {
		t.Errorf("allowance after the window = %d, want 10", s.Allowance)
	}
	if _, closed := s.Closed(start.Add(time.Minute), policy.Limits.Window); closed {
		t.Error("still closed after the window")
	}
}

// The controller reads the configured limits only some time after it starts.
func TestCloseUsesCurrentWindowLength(t *testing.T) {
	policy := Policy{Limits: DefaultLimits()}
	seen := Observation{Agents: 100, Visibility: visible}
	s, _ := Assess(State{}.Close(start), seen, start.Add(2*time.Minute), policy)
	policy.Limits.Window = time.Hour
	if s, _ = Assess(s, seen, start.Add(59*time.Minute), policy); s.Allowance != 0 {
		t.Errorf("allowance within the window = %d, want 0", s.Allowance)
	}
}

func TestResume(t *testing.T) {
	s := Resume(Suspended, ReasonManyStale, time.Minute, nil, start)
	calm := Observation{Agents: 100, Visibility: visible}
	policy := Policy{Limits: DefaultLimits()}
	s, _ = Assess(s, calm, start.Add(59*time.Second), policy)
	if s.Verdict != Suspended || s.Reason != ReasonManyStale {
		t.Errorf("after 119s of cooldown across two leaders: got %+v, want Suspended", s)
	}
	s, resetTimers := Assess(s, calm, start.Add(time.Minute), policy)
	if s.Verdict != Normal || !resetTimers {
		t.Errorf("after 2m of cooldown across two leaders: got %+v, want Normal with a timer reset", s)
	}
}

func TestReasons(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range Reasons {
		if seen[r.Name] || r.Description == "" || r.Action == "" || r.Severity == "" || strings.HasSuffix(r.Description, ".") {
			t.Errorf("duplicate or malformed reason %+v", r)
		}
		seen[r.Name] = true
	}
}

// drawObservation draws a random state of the fleet.
func drawObservation(t *rapid.T, agents int) Observation {
	seen := Observation{Agents: agents, Visibility: visible}
	seen.Stale = rapid.IntRange(0, agents).Draw(t, "stale")
	seen.Waiting = rapid.IntRange(0, seen.Stale).Draw(t, "waiting")
	if rapid.IntRange(0, 9).Draw(t, "sight") == 0 {
		seen.Visibility = Visibility{Verified: rapid.Bool().Draw(t, "proven"), LostReason: ReasonAPIUnreachable, Message: "test"}
	}
	return seen
}

func drawLimits(t *rapid.T) Limits {
	return Limits{
		Window:              time.Duration(rapid.IntRange(1, 300).Draw(t, "window")) * time.Second,
		MaxMarked:           rapid.IntRange(1, 50).Draw(t, "most"),
		MaxMarkedPercent:    rapid.IntRange(1, 100).Draw(t, "percent"),
		SuspendAbovePercent: rapid.IntRange(1, 100).Draw(t, "suspend above"),
		Cooldown:            time.Duration(rapid.IntRange(0, 300).Draw(t, "cooldown")) * time.Second,
	}
}

// Across any observations and leader changes, no window exceeds its limit, and no agent is marked while marking is
// stopped.
func TestLimitHoldsInEveryWindow(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		limits := drawLimits(t)
		agents := rapid.IntRange(1, 300).Draw(t, "agents")
		var s State
		var acted []time.Time
		now := start
		for range rapid.IntRange(1, 60).Draw(t, "observations") {
			now = now.Add(time.Duration(rapid.IntRange(1, 60_000).Draw(t, "pause")) * time.Millisecond)
			if rapid.IntRange(0, 4).Draw(t, "leader change") == 0 {
				spent := s.Spent(now, limits.Window)
				if len(spent) > spentBuckets+2 {
					t.Fatalf("Spent returned too many entries: %d", len(spent))
				}
				s = Resume(s.Computed, s.Reason, s.CooldownElapsed(now), spent, now)
			}
			seen := drawObservation(t, agents)
			s, _ = Assess(s, seen, now, Policy{Limits: limits})
			if s.Allowance > 0 && (!s.Verdict.AllowsMarking() || !seen.Visibility.Verified) {
				t.Fatalf("allowance = %d while %s, want 0", s.Allowance, s.Verdict)
			}
			for range rapid.IntRange(0, s.Allowance).Draw(t, "acts") {
				switch s = s.Reserve(); rapid.IntRange(0, 3).Draw(t, "then") {
				case 0:
					s = s.Release()
				default:
					s = s.Commit(now)
					acted = append(acted, now)
				}
			}
			inWindow := 0
			for _, at := range acted {
				if now.Sub(at) < limits.Window {
					inWindow++
				}
			}
			if most := limits.Allowed(agents + inWindow); inWindow > most {
				t.Fatalf("%d agents marked in one window, want at most %d", inWindow, most)
			}
		}
	})
}

// From any state, a healthy and visible fleet returns to Normal after the window and the cooldown.
func TestHealthyFleetAlwaysReturnsToNormal(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		policy := Policy{Limits: drawLimits(t)}
		if rapid.Bool().Draw(t, "overridden") {
			policy.Override = Override{Verdict: Suspended, Until: start.Add(5 * time.Minute)}
		}
		agents := rapid.IntRange(1, 300).Draw(t, "agents")
		var s State
		now := start
		for range rapid.IntRange(0, 30).Draw(t, "observations") {
			now = now.Add(time.Duration(rapid.IntRange(1, 30).Draw(t, "pause")) * time.Second)
			s, _ = Assess(s, drawObservation(t, agents), now, policy)
			for range rapid.IntRange(0, s.Allowance).Draw(t, "acts") {
				s = s.Reserve().Commit(now)
			}
		}
		stopped := !s.Verdict.AllowsMarking() && s.Verdict != ""
		timersReset := false
		end := now.Add(policy.Limits.Window + policy.Limits.Cooldown + 5*time.Minute)
		for now.Before(end) {
			now = now.Add(time.Second)
			var resetTimers bool
			s, resetTimers = Assess(s, Observation{Agents: agents, Visibility: visible}, now, policy)
			timersReset = timersReset || resetTimers
		}
		if s.Verdict != Normal {
			t.Fatalf("verdict = %s (%s), want Normal", s.Verdict, s.Message)
		}
		if stopped && !timersReset {
			t.Fatal("timers were not reset when marking resumed")
		}
	})
}

func TestAssessIsIdempotent(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		policy := Policy{Limits: drawLimits(t)}
		var s State
		now := start
		for range rapid.IntRange(1, 30).Draw(t, "observations") {
			now = now.Add(time.Duration(rapid.IntRange(1, 60).Draw(t, "pause")) * time.Second)
			seen := drawObservation(t, 100)
			s, _ = Assess(s, seen, now, policy)
			again, resetTimers := Assess(s, seen, now, policy)
			if policy.Limits.Cooldown > 0 && (again.Verdict != s.Verdict || again.Since != s.Since || again.Allowance != s.Allowance || again.CooldownElapsed(now) != s.CooldownElapsed(now) || resetTimers) {
				t.Fatalf("first Assess returned %+v, second returned %+v", s, again)
			}
		}
	})
}

func TestAgentThatStopsTwiceCountsOnce(t *testing.T) {
	policy := Policy{Limits: DefaultLimits()}
	state, _ := Assess(State{}, Observation{Agents: 2, Stale: 1, Waiting: 1, Visibility: visible}, start, policy)
	state = state.Reserve().Commit(start)
	state, _ = Assess(state, Observation{Agents: 2, Stale: 2, Recovered: 1, Visibility: visible}, start.Add(50*time.Second), policy)
	if state.Verdict == Suspended {
		t.Errorf("two agents caused a suspension: %s", state.Message)
	}
}

func TestAllowanceAgesAcrossShortLivedLeaders(t *testing.T) {
	const lifetime, window = time.Second, time.Minute
	now := start
	spent := []Spent{{Silences: 1}}
	for range 20 {
		s := Resume(Normal, "", 0, spent, now)
		now = now.Add(lifetime)
		spent = s.Spent(now, window)
	}
	if want := []Spent{{20 * lifetime, 1}}; !slices.Equal(spent, want) {
		t.Errorf("got %v, want %v", spent, want)
	}
}
