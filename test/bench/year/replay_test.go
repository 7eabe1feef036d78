package year

import (
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/tier"
)

// smallReplay runs a scenario, and prints its log if the test fails.
func smallReplay(t *testing.T, s scenario) *score {
	var log strings.Builder
	s.log = &log
	s.progress = io.Discard
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(log.String())
		}
	})
	return s.run(t)
}

func TestReplayOfOddFaults(t *testing.T) {
	unknown := hardware("Pump", "Leak")
	got := smallReplay(t, scenario{nodes: 20, seed: 1, length: month, trace: trace{
		{fan, "overlapping", 16 * day, 20 * day},
		{lostGPU, "overlapping", 19 * day, 21 * day},
		{outage, "zero length", 22 * day, 22 * day},
		{unknown, "unseen", 23 * day, 24 * day},
		{outage, "down", 24 * day, 25 * day},
		{lostGPU, "unended", 26 * day, never},
	}}).summary()
	if math.Abs(got.ExposedShare-0.1) > 0.001 || got.HealthyShareOut > 0.0001 {
		t.Errorf("got %+v, want one of ten faulty days exposed, and almost no idle time", got)
	}
	if want := (summary{KeptOff: 3, ExposedShare: got.ExposedShare, HealthyShareOut: got.HealthyShareOut}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSkippingChangesNoResult(t *testing.T) {
	tier.Integration(t)
	s := scenario{nodes: 8, seed: 1, length: 8 * time.Hour, trace: trace{
		{lostGPU, "a", 10 * time.Minute, 2 * time.Hour},
		{outage, "b", 3 * time.Hour, 4 * time.Hour},
		{fan, "c", 5 * time.Hour, 7 * time.Hour},
	}}
	fast := smallReplay(t, s).total()
	s.skipsNothing = true
	exact := smallReplay(t, s).total()
	const tolerance = 2.0 / 60 // hours
	sameCounts := fast.keptOff == exact.keptOff && fast.jobsEvicted == exact.jobsEvicted && fast.badReturns == exact.badReturns
	if !sameCounts || math.Abs(fast.exposed-exact.exposed) > tolerance || math.Abs(fast.healthyOut-exact.healthyOut) > tolerance {
		t.Errorf("got %+v with skipping, and %+v without", fast, exact)
	}
}
