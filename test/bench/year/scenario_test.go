package year

import (
	"slices"
	"testing"
	"time"
)

func TestDrawFaultsKeepsTheOdds(t *testing.T) {
	xids := slices.Repeat(trace{{hardware("GPU", "GPU xid Error"), "a", 0, day}}, 30)
	var got [3]int
	for _, f := range drawFaults(xids, 1, 1)[:len(xids)] {
		for i, drawn := range []bool{f.reason == fatalXid, f.hangsJobs, f.needsTwoParts} {
			if drawn {
				got[i]++
			}
		}
	}
	if want := [3]int{10, 10, 6}; got != want {
		t.Errorf("got %v faults that are fatal, hang and need two parts, want %v", got, want)
	}
}

func TestFastPartsShortenOnlyTheWaitForAPart(t *testing.T) {
	for name, c := range map[string]struct {
		fault
		want time.Duration
	}{
		"a slow part":     {on(0, lostGPU, day, month), 4 * day},
		"a fast part":     {on(0, fan, day, 2*day), 2 * day},
		"a motherboard":   {on(0, hardware("Motherboard", "Motherboard Failed"), day, never), 4 * day},
		"another event":   {on(0, outage, day, month), month},
		"an unseen fault": {on(0, unseenSlowLink, day, month), month},
	} {
		whole := scenario{faults: []fault{c.fault}}
		if got := whole.withFastParts().faults[0].end; got != c.want || whole.faults[0].end != c.end {
			t.Errorf("%s: got the ends %s and %s, want %s with fast parts and %s without", name, got, whole.faults[0].end, c.want, c.end)
		}
	}
}

func TestSettings(t *testing.T) {
	for name, c := range map[string]struct {
		fleetSize int
		mode      mode
		runs      int
	}{
		"none":                 {runs: 3},
		"small fleets":         {fleetSize: 4, runs: 1},
		"a mode":               {mode: dryRun, runs: 1},
		"a negative size":      {fleetSize: -1},
		"more than all nodes":  {fleetSize: 9},
		"a mode in lower case": {mode: "dryrun"},
	} {
		got, err := scenario{nodes: 8}.configure(c.fleetSize, c.mode)
		if len(got) != c.runs || (err == nil) != (c.runs > 0) {
			t.Errorf("%s: got %d runs and %v, want %d", name, len(got), err, c.runs)
		}
	}
}

func TestSizeOfAStorm(t *testing.T) {
	for pool, limit := range map[int]int{1: 1, 3: 2, 4: 2, 5: 3, 16: 3, 19: 3, 20: 4, 400: 80} {
		if isStorm(limit, pool) || !isStorm(limit+1, pool) {
			t.Errorf("on %d nodes, a storm must begin above %d", pool, limit)
		}
	}
}
