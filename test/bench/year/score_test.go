package year

import (
	"strings"
	"testing"
	"time"
)

func TestScoreOfOneHour(t *testing.T) {
	const from = day
	lasting := func(t faultType, age time.Duration) *fault {
		return &fault{faultType: t, start: from - age, end: never, present: true}
	}
	ended := incident{faultType: fan, end: from}
	tainted := nodeState{ready: true, tainted: true}
	for name, c := range map[string]struct {
		state   nodeState
		faults  []*fault
		want    tally
		healthy float64
	}{
		"faulty and tainted":          {tainted, []*fault{lasting(fan, 0)}, tally{}, 0},
		"down for another event":      {tainted, []*fault{lasting(fan, day), lasting(outage, 0)}, tally{}, 0},
		"waiting for a second part":   {tainted, []*fault{{incident: ended, present: true}}, tally{}, 0},
		"healthy and tainted":         {tainted, []*fault{{incident: ended}}, tally{healthyOut: 1}, 1},
		"healthy in quarantine":       {nodeState{cordoned: true, inRepair: true}, nil, tally{healthyOut: 1}, 1},
		"tainted, but still with job": {nodeState{tainted: true, hasJob: true}, nil, tally{}, 1},
		"idle for a rollout":          {nodeState{cordoned: true}, nil, tally{}, 1},
	} {
		var s score
		s.add(c.state, c.faults, from, from+time.Minute*30)
		s.add(c.state, c.faults, from+time.Minute*30, from+time.Hour)
		if got := s.total(); got != c.want || s.healthy != c.healthy {
			t.Errorf("%s: got %+v and %v healthy hours, want %+v and %v", name, got, s.healthy, c.want, c.healthy)
		}
	}
}

func TestReportEndsWithTheSummary(t *testing.T) {
	s := score{halts: 1}
	*s.of(hardware("Pump", "Leak\x1b[2J")) = tally{faults: 3, openFaults: 3, lateTickets: 4, lateReturns: 5}
	own := result{Name: "a", Visits: 6, lost: losses{toParts: 1, toJobs: 1}, nodeHours: 300}
	var out strings.Builder
	if err := s.print(&out, own, []result{own}); err != nil {
		t.Fatal(err)
	}
	const want = "\n" + `{"halts":1,"rolloutsUnfinished":0,"jobsEvicted":0,"badReturns":0,"healthyShareOut":0,` +
		`"openFaults":3,"lateTickets":4,"lateReturns":5,"lostPer1000":6.67,"visits":6,` +
		`"comparison":[{"name":"a","lostPer1000":6.67,"visits":6,"parts":0,"manualReboots":0,"jobsEvicted":0,"evictedForFalseAlarms":0}]}` + "\n"
	if got := out.String(); !strings.HasSuffix(got, want) || !strings.Contains(got, `Pump: Leak\x1b[2J`) {
		t.Errorf("got:\n%s", got)
	}
}
