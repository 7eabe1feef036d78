package spread

import (
	"slices"
	"testing"
	"time"
)

// inRacks has the number of faulty nodes by rack. The starts of their faults are unknown.
type inRacks map[string]int

func (r inRacks) tally() (t Tally) {
	for rack, count := range r {
		for range count {
			t.Add(rack, Start{})
		}
	}
	return t
}

func TestStormIsAFaultThatSpreadsFast(t *testing.T) {
	const day = 24 * time.Hour
	first := time.Date(2026, time.March, 2, 0, 0, 0, 0, time.UTC)
	every := func(nodes int, from, apart time.Duration) (starts []time.Time) {
		for i := range nodes {
			starts = append(starts, first.Add(from+time.Duration(i)*apart))
		}
		return starts
	}
	unknown := make([]time.Time, 13)
	for name, tc := range map[string]struct {
		pool, limit int
		starts      []time.Time
	}{
		"4 of 16, two days apart":           {16, 4, every(4, 0, 2*day)},
		"the fourth comes within a day":     {16, 3, every(4, 0, 8*time.Hour)},
		"the fourth comes after a day":      {16, 4, every(4, 0, 9*time.Hour)},
		"16 of 16 within a day":             {16, 3, every(16, 0, time.Hour)},
		"3 old faults, then 13 at once":     {16, 6, slices.Concat(every(13, 9*day, 0), every(3, 0, 0))},
		"a storm gets no place later":       {16, 3, slices.Concat(every(4, 0, 0), every(1, 9*day, 0))},
		"4 of 4, a week apart":              {4, 2, every(4, 0, 7*day)},
		"16 of 16, a week apart":            {16, 8, every(16, 0, 7*day)},
		"150 more of 1,000 each day":        {1000, 200, every(600, 0, day/150)},
		"unknown starts are at one time":    {16, 3, unknown},
		"unknown starts are not the oldest": {16, 3, slices.Concat(unknown[:3], every(1, 0, 0))},
		"unknown starts are the newest":     {16, 5, slices.Concat(unknown, every(3, 0, 2*day))},
	} {
		var tally Tally
		for _, start := range tc.starts {
			tally.Add("", Start{start, start})
		}
		tally.Add("", Start{first, first.Add(-day)})
		tally.Remove("", Start{first, first.Add(-day)})
		if limit, storm := tally.Limit(tc.pool), tally.IsStorm(tc.pool); limit != tc.limit || storm != (len(tc.starts) > limit) {
			t.Errorf("%s: got the limit %d and storm=%t, want %d", name, limit, storm, tc.limit)
		}
	}
}

func TestFaultMustBeSlowByBothOfItsStarts(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, time.March, n, 0, 0, 0, 0, time.UTC) }
	for name, startOn := range map[string]func(node int) Start{
		"it returns at once on nodes that had it on different days": func(node int) Start { return Start{day(30), day(1 + 2*node)} },
		"it began at once, and flaps on different days":             func(node int) Start { return Start{day(1 + 2*node), day(1)} },
	} {
		var tally Tally
		for node := range 8 {
			tally.Add("", startOn(node))
		}
		if limit := tally.Limit(16); limit != Few || !tally.IsStorm(16) {
			t.Errorf("%s: got the limit %d, want a storm with %d", name, limit, Few)
		}
	}
}

func TestLimit(t *testing.T) {
	for pool, want := range map[int]int{1: 1, 2: 1, 3: 2, 4: 2, 5: 3, 16: 3, 19: 3, 20: 4, 72: 14, 5000: 1000} {
		if got := (inRacks{"": pool}).tally().Limit(pool); got != want {
			t.Errorf("Limit(%d) = %d, want %d", pool, got, want)
		}
	}
}

func TestRacks(t *testing.T) {
	for name, tc := range map[string]struct {
		pool   int
		faulty inRacks
		limit  int
		storm  bool
	}{
		"no racks":                      {72, inRacks{"": 18}, 14, true},
		"one of four racks":             {72, inRacks{"a": 18}, 18, false},
		"one of 21 racks":               {378, inRacks{"a": 18}, 75, false},
		"half of a rack":                {36, inRacks{"a": 9}, 9, false},
		"the larger of two racks":       {27, inRacks{"a": 18, "b": 2}, 20, false},
		"strays without a rack":         {36, inRacks{"a": 18, "": 2}, 20, false},
		"too many strays":               {36, inRacks{"a": 18, "b": 3}, 7, true},
		"a larger pool has more strays": {72, inRacks{"a": 18, "b": 3, "c": 1}, 22, false},
		"scattered":                     {72, inRacks{"a": 4, "b": 4, "c": 4, "d": 3}, 14, true},
		"scattered over a tiny pool":    {4, inRacks{"a": 1, "b": 1, "c": 1}, 2, true},
		"two racks":                     {72, inRacks{"a": 18, "b": 18}, 14, true},
		"every node":                    {20, inRacks{"a": 18, "b": 2}, 4, true},
		"most of the only rack":         {18, inRacks{"a": 17}, 17, false},
		"all of the only rack":          {18, inRacks{"a": 18}, 18, true},
		"the only node":                 {1, inRacks{"a": 1}, 1, false},
	} {
		if limit, storm := tc.faulty.tally().Limit(tc.pool), tc.faulty.tally().IsStorm(tc.pool); limit != tc.limit || storm != tc.storm {
			t.Errorf("%s: got the limit %d and storm=%t, want %d and %t", name, limit, storm, tc.limit, tc.storm)
		}
	}
}

func TestRackIsNoStormWhileItsNodesReport(t *testing.T) {
	for pool := 21; pool <= 378; pool++ {
		for reported := range 19 {
			if faulty := (inRacks{"a": reported, "b": 2}).tally(); faulty.IsStorm(pool) || faulty.Limit(pool) < faulty.Total() {
				t.Fatalf("%v of %d nodes is a storm, or is not closed", faulty, pool)
			}
		}
	}
}
