package year

import (
	"cmp"
	"math"
	"testing"
	"time"
)

var (
	deadLink = hardware("Parameter Plane Cable", "Link Down")
	narrow   = hardware("GPU", "GPU PCI link width low")
	hotGPU   = hardware("GPU", "GPU Temperature High")
	supply   = hardware("Power Supply", "Power Supply Failure detected")

	unseenSlowLink = hardware("GPU", "GPU P2P Bandwidth Low")
)

// sharedNode is the first node with several seats.
const sharedNode = 2 * groupSize

func TestBestPossible(t *testing.T) {
	const hour, swap, reboot = time.Hour, 40.0 / 60, 10.0 / 60
	twice := on(0, lostGPU, hour, 5*hour)
	twice.needsTwoParts = true
	for name, c := range map[string]struct {
		faults []fault
		hours  float64
		visits int
	}{
		"an outage":                        {[]fault{on(0, outage, hour, 4*hour)}, 3, 0},
		"a fault that a reboot cures":      {[]fault{on(0, lostGPU, hour, 2*hour)}, reboot, 0},
		"a broken GPU":                     {[]fault{on(0, lostGPU, hour, 5*hour)}, 4 + swap, 1},
		"a bad new part":                   {[]fault{twice}, 4 + 24 + 2*swap, 2},
		"a fan is swapped under a job":     {[]fault{on(0, fan, hour, day)}, 0, 1},
		"a second fan stops the node":      {[]fault{on(0, fan, hour, day), on(0, fan, 2*hour, 5*hour)}, 3 + swap, 2},
		"a fan and a supply do not":        {[]fault{on(0, fan, hour, day), on(0, supply, 2*hour, 5*hour)}, 0, 2},
		"a narrow link runs slowly":        {[]fault{on(sharedNode, narrow, hour, 17*hour)}, 1 + swap, 1},
		"overlapping faults count once":    {[]fault{on(0, outage, hour, 4*hour), on(0, deadLink, 2*hour, 5*hour)}, 4 + swap, 1},
		"a shared node loses only a share": {[]fault{on(sharedNode, lostGPU, hour, 5*hour)}, 1 + swap, 1},
		"the end of the replay":            {[]fault{on(0, lostGPU, day, never)}, 24, 0},
		"false alarms":                     {drawFalseAlarms(manyFans(), 1, 1), 0, 0},
	} {
		got := scenario{faults: c.faults, nodes: 12, length: 2 * day}.bestPossible()
		if math.Abs(got.lost.sum()-c.hours) > 1e-9 || got.Visits != c.visits {
			t.Errorf("%s: got %.2f hours and %d visits, want %.2f and %d", name, got.lost.sum(), got.Visits, c.hours, c.visits)
		}
	}
}

func TestBestPossibleCostOfASlowNode(t *testing.T) {
	large := largeJobs(1, 0).next(month)
	for name, c := range map[string]struct {
		nodes []int
		start time.Duration
		hours float64
	}{
		"under a small job":       {[]int{0}, large.to, 1},
		"under a large job":       {[]int{0}, large.to - day, 4},
		"two under one large job": {[]int{0, 1}, large.to - day, 4},
	} {
		s := scenario{nodes: groupSize, seed: 1, length: large.to + day}
		for _, node := range c.nodes {
			s.faults = append(s.faults, on(node, unseenSlowLink, c.start, c.start+4*time.Hour))
		}
		if got := s.bestPossible().lost.sum(); math.Abs(got-c.hours) > 1e-9 {
			t.Errorf("%s: got %.2f hours, want %.2f", name, got, c.hours)
		}
	}
	if isCheaperToClose(4) || !isCheaperToClose(5) {
		t.Error("closing must win above four nodes")
	}
}

func manyFans() (all []fault) {
	for range faultsPerFalseAlarm {
		all = append(all, on(0, fan, 0, day))
	}
	return all
}

// TestLosses compares the hours of one cause with what the model's values give, to within half an hour.
func TestLosses(t *testing.T) {
	const hour = time.Hour
	transient := on(0, lostGPU, hour, 2*hour)
	hidden := on(0, hardware("GPU", "GPU DBE(Double Bit ECC) > Threshold"), hour, 5*hour)
	found := hidden
	found.failsTest = true
	hanging := on(0, deadLink, hour, 5*hour)
	hanging.hangsJobs = true
	falseAlarm := func(t faultType) []fault {
		alarm := on(0, t, hour, never)
		alarm.Level = falseAlarmLevel
		alarm.halts = false
		return []fault{alarm}
	}
	type counts struct{ visits, parts, manualReboots, jobsEvicted, evictedForFalseAlarms int }
	for name, c := range map[string]struct {
		scenario
		cause cause
		hours float64
		want  counts
	}{
		"Fettle reboots at once":         {scenario{faults: []fault{transient}}, toWaiting, 0.2, counts{}},
		"a person reboots after a delay": {scenario{faults: []fault{transient}, mode: dryRun}, toWaiting, 0.95, counts{manualReboots: 1}},
		"a part is ordered when its ticket is read": {
			scenario{faults: []fault{on(0, lostGPU, hour, 5*hour)}}, toWaiting, 0.75, counts{visits: 1, parts: 1},
		},
		"a part takes as long as in the trace": {
			scenario{faults: []fault{on(0, lostGPU, hour, 5*hour)}}, toParts, 4.7, counts{visits: 1, parts: 1},
		},
		"a job makes no progress on a hidden fault": {scenario{faults: []fault{found}, mode: noGPUTest}, toWaiting, 2.5, counts{visits: 1, parts: 1}},
		"the GPU test finds it sooner":              {scenario{faults: []fault{found}}, toWaiting, 0.8, counts{visits: 1, parts: 1}},
		"the GPU test misses most such faults":      {scenario{faults: []fault{hidden}}, toWaiting, 2.5, counts{visits: 1, parts: 1}},
		"four nodes lose their work since the checkpoint": {
			scenario{faults: []fault{on(0, outage, 2*hour, 3*hour)}, nodes: 4, operate: oneJob(day)}, toJobs, 4 * 52.0 / 60, counts{},
		},
		"a ticket ends a job that hangs on a dead link": {
			scenario{faults: []fault{hanging}, nodes: 4, operate: oneJob(month)}, toWaiting, 1.3, counts{visits: 1, parts: 1},
		},
		"a slow link slows its whole job": {
			scenario{faults: []fault{on(0, unseenSlowLink, hour, 11*hour)}, nodes: 4, operate: oneJob(month)}, toSlowness, 10, counts{},
		},
		"a hot GPU slows the job that its repair waits for": {
			scenario{faults: []fault{on(0, hotGPU, hour, 5*hour)}, nodes: 4, operate: oneJob(month)}, toSlowness, 47, counts{},
		},
		"one fan closes no node": {
			scenario{faults: []fault{on(0, fan, hour, day)}, nodes: 4, operate: oneJob(hour)}, toClosing, 0, counts{visits: 1, parts: 1},
		},
		"a second fan stops the node until the first part arrives": {
			scenario{faults: []fault{on(0, fan, hour, day), on(0, fan, 2*hour, 5*hour)}}, toOutages, 3.9, counts{visits: 2, parts: 2},
		},
		"a broken GPU waits for the jobs of its neighbours": {
			scenario{faults: []fault{on(sharedNode, lostGPU, hour, 2*hour)}, length: 3 * day}, toWaiting, 11.6, counts{},
		},
		"people wait for them too": {
			scenario{faults: []fault{on(sharedNode, lostGPU, hour, 2*hour)}, length: 3 * day, mode: dryRun}, toWaiting, 11.6, counts{manualReboots: 1},
		},
		"a false alarm of a fan needs a visit": {scenario{faults: falseAlarm(fan)}, toClosing, 0, counts{visits: 1}},
		"a false alarm of a GPU costs its job": {
			scenario{faults: falseAlarm(lostGPU), nodes: 4, operate: oneJob(month)}, toClosing, 25.5, counts{visits: 1, evictedForFalseAlarms: 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.nodes = cmp.Or(c.nodes, sharedNode+1)
			c.seed = 1
			c.length = cmp.Or(c.length, 2*day)
			s := smallReplay(t, c.scenario)
			got := counts{s.visits, s.replacements, s.manualReboots, s.total().jobsEvicted, s.evictedForFalseAlarms}
			if math.Abs(s.lost[c.cause]-c.hours) > 0.5 || got != c.want {
				t.Errorf("got %.2f hours and %+v, want %.2f and %+v", s.lost[c.cause], got, c.hours, c.want)
			}
			if best := c.bestPossible().lost.sum(); s.lost.sum() < best {
				t.Errorf("got %.2f lost hours, which is less than the best possible %.2f", s.lost.sum(), best)
			}
		})
	}
}

func TestTimetablesDoNotDependOnTheRun(t *testing.T) {
	often, seldom := smallJobs(1, 7), smallJobs(1, 7)
	for now := time.Duration(0); now < month; now += time.Hour {
		often.next(now)
	}
	if a, b := often.next(month), seldom.next(month); a != b || a.from > month || a.to <= month {
		t.Errorf("got %+v and %+v, want the same job, which runs at %s", a, b, month)
	}
}
