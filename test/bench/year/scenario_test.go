package year

import (
	"slices"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestDrawFaultsKeepsTheOdds(t *testing.T) {
	xids := slices.Repeat(trace{{hardware("GPU", "GPU xid Error"), "a", 0, day}}, 30)
	var got [3]int
	for _, f := range drawFaults(xids, 1, 1) {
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

func TestBadSettingsAreRejected(t *testing.T) {
	for size, mode := range map[int]fettlev1alpha1.RepairMode{-1: "DryRun", 9: "DryRun", 8: "dryrun"} {
		if s := (scenario{nodes: 8}); s.configure(size, mode) == nil {
			t.Errorf("FLEET=%d MODE=%s was accepted", size, mode)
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
