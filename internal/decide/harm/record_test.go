package harm

import (
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestFindLate(t *testing.T) {
	type known = []fettlev1alpha1.KnownFault
	by := func(w Worker, n testNode) testNode {
		n.worker = w
		return n
	}
	down := testNode{notReadySince: at(time.Minute)}
	for name, tc := range map[string]struct {
		node  testNode
		known known
		want  string
	}{
		"a healthy node":                          {},
		"a fault at the end of the hour":          {node: with(lostGPU(LateTime)), want: "GPULost"},
		"a fault after the hour":                  {node: with(lostGPU(LateTime + time.Second))},
		"a fault from before the work":            {node: with(lostGPU(-time.Hour), failedFan(-time.Hour))},
		"a fault for information":                 {node: with(hotGPU(time.Minute))},
		"a need for service after the return":     {node: with(failedFan(time.Minute)), want: "FanFailed"},
		"a need for service during the work":      {node: by(Fettle, with(failedFan(-time.Minute))), want: "FanFailed"},
		"a fatal fault that the gate has seen":    {node: with(lostGPU(-time.Minute))},
		"a node that goes down":                   {node: down, want: "NotReady"},
		"a node that goes down in others' work":   {node: by(Others, down)},
		"lost hardware in others' work":           {node: by(Others, with(lostGPU(time.Minute))), want: "GPULost"},
		"a missing driver in others' work":        {node: by(Others, with(noDriver(time.Minute)))},
		"a missing driver in service":             {node: with(noDriver(time.Minute)), want: "DriverNotLoaded"},
		"lost hardware in Fettle's next work":     {node: by(Fettle, with(lostGPU(time.Minute)))},
		"the return of a known fault":             {node: with(lostGPU(time.Minute)), known: known{{Check: "gpu-devices", Reason: "GPULost"}}},
		"another reason of a known check":         {node: with(lostGPU(time.Minute)), known: known{{Check: "gpu-devices", Reason: "NVMLHung"}}, want: "GPULost"},
		"any reason of a check that never passed": {node: with(lostGPU(time.Minute)), known: known{{Check: "gpu-devices"}}},
		"a new fault beside a known one":          {node: with(lostGPU(time.Minute), noDriver(time.Minute)), known: known{{Check: "gpu-devices"}}, want: "DriverNotLoaded"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := findLate(fleetAt(2*LateTime, map[string]testNode{"n": tc.node}), tc.known...); got.Reason != tc.want {
				t.Errorf("got the late fault %q, want %q", got.Reason, tc.want)
			}
		})
	}
}

func TestLateFaultIsHarmUntilItEndsByItself(t *testing.T) {
	// state is the node at a time. It is deleted if node is nil.
	type state struct {
		now  time.Duration
		node *testNode
	}
	healthy := state{10 * time.Minute, &testNode{}}
	failsAgain := func(c fettlev1alpha1.HostCheck) state { return state{c.Since.Sub(returned), new(with(c))} }
	quarantine := &fettlev1alpha1.Maintenance{Status: fettlev1alpha1.MaintenanceStatus{Phase: fettlev1alpha1.MaintenanceQuarantined, EndTime: at(2 * time.Minute)}}
	for name, tc := range map[string]struct {
		later             []state
		harmed, forgotten bool
	}{
		"it lasts":                         {later: []state{{2 * RecentTime, new(with(lostGPU(time.Minute)))}}, harmed: true},
		"it ends":                          {later: []state{healthy}},
		"it has ended a day ago":           {later: []state{healthy, {RecentTime + time.Minute, &testNode{}}}, forgotten: true},
		"its check has no result":          {later: []state{failsAgain(noResult(time.Hour))}, harmed: true},
		"the agent is silent":              {later: []state{{time.Hour, &testNode{silent: true}}}, harmed: true},
		"the node is down":                 {later: []state{{time.Hour, &testNode{notReadySince: at(time.Hour)}}}, harmed: true},
		"the node is deleted":              {later: []state{{time.Hour, nil}}, harmed: true},
		"a new node has its name":          {later: []state{{time.Hour, &testNode{created: at(time.Hour)}}}, harmed: true},
		"it is deleted after its recovery": {later: []state{healthy, {time.Hour, nil}}},
		"a repair ends it":                 {later: []state{{time.Hour, &testNode{history: rebooted(fettlev1alpha1.UrgencyUrgent, time.Hour)}}}, harmed: true},
		"it ends in quarantine":            {later: []state{{time.Hour, &testNode{history: []*fettlev1alpha1.Maintenance{quarantine}}}}, harmed: true},
		"it ends after an earlier repair":  {later: []state{{time.Hour, &testNode{history: rebooted(fettlev1alpha1.UrgencyUrgent, -time.Hour)}}}},
		"it returns, and ends again":       {later: []state{healthy, failsAgain(lostGPU(3 * time.Hour)), {4 * time.Hour, &testNode{}}}, harmed: true},
		"another fault follows it":         {later: []state{healthy, failsAgain(noDriver(time.Hour))}, harmed: true},
		"another fault begins hours later": {later: []state{healthy, failsAgain(noDriver(3 * time.Hour))}},
	} {
		t.Run(name, func(t *testing.T) {
			first := fleetAt(time.Minute, map[string]testNode{"n": with(lostGPU(time.Minute))})
			r, keep := first.Update("n", findLate(first), touching(0))
			for _, s := range tc.later {
				nodes := map[string]testNode{}
				if s.node != nil {
					nodes["n"] = *s.node
				}
				r, keep = fleetAt(s.now, nodes).Update("n", r, touching(0))
			}
			if harmed := r.Describe() != ""; harmed != tc.harmed || keep == tc.forgotten {
				t.Errorf("got %+v, harmed: %t, kept: %t; want %t and %t", r, harmed, keep, tc.harmed, !tc.forgotten)
			}
		})
	}
}
