package year

import (
	"cmp"
	"encoding/json"
	"io"
	"math"
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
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

// on returns a fault of a node whose first replacement works, and which makes no job hang.
func on(node int, t faultType, start, end time.Duration) fault {
	return fault{faultType: t, start: start, end: end, symptom: symptoms[t], node: node}
}

// oneJob runs one job on all nodes first.
func oneJob(length time.Duration) func(*replay) {
	return func(r *replay) {
		all := &group{timetable: largeJobs(r.seed, 0)}
		all.booking = booking{from: -warmUp, to: length, workload: "training"}
		for _, m := range r.machines {
			m.group = all
		}
	}
}

func (r *replay) mergePatch(o client.Object, name, patch string) {
	o.SetName(name)
	must.NoError(r.t, r.Patch(r.t.Context(), o, client.RawPatch(types.MergePatchType, []byte(patch))))
}

// hideTicket makes another controller work on the first node, which then gets no ticket.
func hideTicket(r *replay) {
	r.mergePatch(&corev1.Node{}, r.machines[0].name, `{"metadata":{"labels":{"nvidia.com/mig.config.state":"pending"}}}`)
}

func withoutRules(r *replay) {
	for _, rule := range memapi.Stored[*readinessv1alpha1.NodeReadinessRule](r.API) {
		must.NoError(r.t, r.Delete(r.t.Context(), rule.DeepCopy()))
	}
}

func TestReplayOfOddFaults(t *testing.T) {
	got := smallReplay(t, scenario{nodes: 20, seed: 1, length: 15 * day, faults: []fault{
		on(0, fan, day, 5*day),
		on(0, lostGPU, 4*day, 6*day),
		on(1, outage, 7*day, 7*day),
		on(2, hardware("Pump", "Leak"), 8*day, 9*day),
		on(3, outage, 9*day, 10*day),
		on(4, lostGPU, 11*day, never),
	}}).summary()
	if got.HealthyShareOut > 0.0001 {
		t.Errorf("got %+v, want almost no idle time", got)
	}
	if want := (summary{HealthyShareOut: got.HealthyShareOut}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestOutcomes(t *testing.T) {
	const hour = time.Hour
	type outcome struct {
		openFaults, lateTickets, lateReturns, jobsEvicted, badReturns, unfinished, parts, holds int
		storm                                                                                   bool
	}
	lost := on(0, lostGPU, hour, 5*hour)
	hanging := lost
	hanging.hangsJobs = true
	doubleBit := on(0, hardware("GPU", "GPU DBE(Double Bit ECC) > Threshold"), hour, 5*hour)
	twice := doubleBit
	twice.needsTwoParts = true
	testedTwice := twice
	testedTwice.failsTest = true
	fatal := on(0, hardware("GPU", "GPU xid Error"), hour, 2*hour)
	fatal.reason = fatalXid
	machineCheck := on(0, hardware("CPU", "Machine Check Exception ( Uncorrectable )"), hour, 5*hour)
	var flapping []fault // it closes the node, lets jobs finish, and is repaired under them
	for node := range 4 {
		f := on(node, deadLink, hour, day)
		f.reason = "InfiniBandFlapping"
		f.halts = false
		flapping = append(flapping, f)
	}
	oneFan := []fault{on(0, fan, hour, day)}
	badFan := on(0, fan, hour, 5*hour)
	badFan.needsTwoParts = true
	setPolicy := func(patch string) func(*replay) {
		return func(r *replay) { r.mergePatch(&fettlev1alpha1.RepairPolicy{}, "default", patch) }
	}
	cordon := func(r *replay) {
		r.at(hour, func() { r.mergePatch(&corev1.Node{}, r.machines[0].name, `{"spec":{"unschedulable":true}}`) })
	}
	unnoticed := func(r *replay) {
		hideTicket(r)
		withoutRules(r)
	}
	underJob := func(r *replay) {
		hideTicket(r)
		oneJob(month)(r)
	}
	rollout := func(fleetPolicy string) func(*replay) {
		return func(r *replay) {
			r.mergePatch(&fettlev1alpha1.FleetPolicy{}, "default", fleetPolicy)
			r.at(0, r.startRollout)
			r.at(3*day, r.judgeRollout)
		}
	}
	for name, c := range map[string]struct {
		scenario
		want outcome
	}{
		"a ticket brings the part":       {scenario{faults: []fault{lost}}, outcome{parts: 1}},
		"no ticket, no part":             {scenario{faults: []fault{lost}, mode: dryRun, operate: hideTicket}, outcome{lateTickets: 1}},
		"a hung job excuses no ticket":   {scenario{faults: []fault{hanging}, mode: dryRun, operate: hideTicket}, outcome{lateTickets: 1}},
		"a sound job excuses the ticket": {scenario{faults: flapping[:1], mode: dryRun, operate: underJob}, outcome{}},
		"nothing closes the node":        {scenario{faults: flapping[:1], mode: dryRun, operate: unnoticed}, outcome{openFaults: 1, lateTickets: 1}},
		"a storm is left out":            {scenario{faults: flapping, mode: dryRun, operate: withoutRules}, outcome{parts: 4, storm: true}},
		"each fleet has its own storms":  {scenario{faults: flapping, fleetSize: 3, mode: dryRun, operate: unnoticed}, outcome{openFaults: 2, lateTickets: 2, parts: 2, storm: true}},
		"no job excuses a fan's ticket":  {scenario{faults: oneFan, mode: dryRun, operate: underJob}, outcome{lateTickets: 1}},
		"a cordon outlasts the fault":    {scenario{faults: []fault{on(0, outage, hour, 2*hour)}, operate: cordon}, outcome{lateReturns: 1}},
		"a reboot cures a short fault":   {scenario{faults: []fault{on(0, lostGPU, hour, 2*hour)}}, outcome{}},
		"a fatal Xid needs a part":       {scenario{faults: []fault{fatal}}, outcome{parts: 1}},
		"a part without a serial number": {scenario{faults: []fault{machineCheck}}, outcome{parts: 1}},
		"the GPU test finds a bad part":  {scenario{faults: []fault{testedTwice}, length: 12 * day}, outcome{parts: 2}},
		"a reboot hides a bad part":      {scenario{faults: []fault{twice}, length: 12 * day}, outcome{badReturns: 1, parts: 2}},
		"a busy node stays on":           {scenario{faults: []fault{on(0, hotGPU, hour, 5*hour)}, operate: oneJob(month)}, outcome{}},
		"a fan is swapped under a job":   {scenario{faults: oneFan, operate: oneJob(month)}, outcome{parts: 1}},
		"a bad new fan is no bad return": {scenario{faults: []fault{badFan}}, outcome{parts: 2}},
		"a rollout finishes":             {scenario{nodes: 2, operate: rollout(`{}`)}, outcome{}},
		"a rollout is paused":            {scenario{nodes: 2, operate: rollout(`{"spec":{"pause":{"reason":"test"}}}`)}, outcome{unfinished: 1}},
		"a hold and a remembered fault":  {scenario{faults: []fault{machineCheck}, mode: dryRun}, outcome{parts: 1, holds: 1}},
		"a dry run needs a hold":         {scenario{faults: []fault{hanging}, mode: dryRun}, outcome{parts: 1, holds: 1}},
		"a rule evicts a sound job": {
			scenario{faults: flapping[:1], operate: setPolicy(`{"spec":{"rules":[{"name":"a","when":[{"reasons":["InfiniBandFlapping"]}],"steps":[{"reboot":{}}]}]}}`)},
			outcome{jobsEvicted: 1, parts: 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.nodes = cmp.Or(c.nodes, 8)
			c.seed = 1
			c.length = cmp.Or(c.length, 3*day)
			s := smallReplay(t, c.scenario)
			sum := s.total()
			got := outcome{sum.openFaults, sum.lateTickets, sum.lateReturns, sum.jobsEvicted, sum.badReturns, s.unfinished, s.replacements, s.holds, s.storm > 0}
			if got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
			if misses := got.openFaults + got.lateTickets + got.lateReturns + got.jobsEvicted + got.badReturns + got.unfinished; len(s.notes) != misses {
				t.Errorf("got %q, want %d lines", s.notes, misses)
			}
		})
	}
}

func TestHungJobBlocksAllItsNodes(t *testing.T) {
	for hangs, want := range map[bool]float64{true: 4 * 23, false: 0} {
		f := on(0, lostGPU, time.Hour, never)
		f.hangsJobs = hangs
		s := smallReplay(t, scenario{nodes: 4, length: day, mode: dryRun, faults: []fault{f}, operate: func(r *replay) {
			hideTicket(r)
			oneJob(day)(r)
		}})
		if math.Abs(s.hung-want) > 1 {
			t.Errorf("hangs=%t: got %.1f node-hours with a broken job, want %.0f", hangs, s.hung, want)
		}
	}
}

func TestSkippingDoesNotDelayTheEvictionOfAHungJob(t *testing.T) {
	f := on(0, hardware("GPU", "GPU xid Error"), time.Hour, never)
	f.reason = fatalXid
	f.hangsJobs = true
	s := smallReplay(t, scenario{nodes: 4, length: 6 * time.Hour, faults: []fault{f}, operate: oneJob(day)})
	if s.hung == 0 || s.hung > 0.2 {
		t.Errorf("got %.2f node-hours with a hung job, want at most three minutes on four nodes", s.hung)
	}
}

func TestTicketsAreThoseOfTheCommand(t *testing.T) {
	compare := func(r *replay) {
		out, err := r.runPlugin("ticket", "-o", "json")
		must.NoError(r.t, err)
		var want tickets.Listing
		must.NoError(r.t, json.Unmarshal([]byte(out), &want))
		got := r.tickets(r.machines...)
		if len(got) == 0 || len(got) != len(want.Tickets) {
			r.t.Fatalf("got %d tickets, and the command printed %s", len(got), out)
		}
		for _, w := range want.Tickets {
			if g := got[w.Node]; g == nil || g.SafeToSwitchOff != w.SafeToSwitchOff || g.AutoRelease != w.AutoRelease {
				r.t.Errorf("got %+v, want %+v", g, w)
			}
		}
	}
	smallReplay(t, scenario{
		nodes: 8, length: 5 * time.Hour, faults: []fault{on(0, lostGPU, time.Hour, never), on(1, outage, 3*time.Hour, never)},
		operate: func(r *replay) {
			r.at(4*time.Hour-30*time.Second, func() { r.skipper.Wake() }) // the command needs the renewals of the controller's Lease
			r.at(4*time.Hour, func() { compare(r) })
		},
	})
}

func TestFinishedFleetLeavesNoClusterInMemory(t *testing.T) {
	var api weak.Pointer[memapi.API]
	smallReplay(t, scenario{nodes: 2, length: time.Hour, operate: func(r *replay) {
		api = weak.Make(r.API)
		_, err := r.runPlugin("ticket")
		must.NoError(r.t, err)
	}})
	runtime.GC()
	runtime.GC() // the first only moves the contents of pools
	if api.Value() != nil {
		t.Error("the cluster is still reachable, so that each fleet of a run adds to the memory")
	}
}

func TestSkippingChangesNoResult(t *testing.T) {
	tier.Integration(t)
	s := scenario{nodes: 8, seed: 1, length: 8 * time.Hour, mode: withRollouts, faults: []fault{
		on(3, lostGPU, 15*time.Minute, 2*time.Hour),
		on(0, outage, 3*time.Hour, 4*time.Hour), // the rollout has finished it, so no reboot races with its return
		on(5, fan, 5*time.Hour, 7*time.Hour),
	}}
	fast := smallReplay(t, s).total()
	s.skipsNothing = true
	exact := smallReplay(t, s).total()
	const tolerance = 2.0 / 60 // hours
	counts := func(t tally) [5]int {
		return [5]int{t.jobsEvicted, t.badReturns, t.openFaults, t.lateTickets, t.lateReturns}
	}
	sameCounts := counts(fast) == counts(exact)
	if !sameCounts || math.Abs(fast.lost.sum()-exact.lost.sum()) > tolerance || math.Abs(fast.healthyOut-exact.healthyOut) > tolerance {
		t.Errorf("got %+v with skipping, and %+v without", fast, exact)
	}
}
