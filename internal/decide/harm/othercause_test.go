package harm

import (
	"fmt"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/spread"
)

func TestSameFaultOnUntouchedNodesExcusesTheWork(t *testing.T) {
	const began = 20 * time.Minute
	witness := with(lostGPU(began))
	afterRollout := func(ended time.Duration) testNode {
		admission := &fettlev1alpha1.Admission{Picked: *at(ended - 5*time.Minute), Closed: at(ended), Outcome: "Complete"}
		return testNode{checks: witness.checks, plans: []fettlev1alpha1.PlannedWork{{Admission: admission}}}
	}
	afterReboot := func(urgency fettlev1alpha1.Urgency, ended time.Duration) testNode {
		return testNode{checks: witness.checks, history: rebooted(urgency, ended)}
	}
	repaired := testNode{history: rebooted(fettlev1alpha1.UrgencyUrgent, began+5*time.Minute)}
	repaired.history[0].Status.Trigger = &fettlev1alpha1.Trigger{Check: "gpu-devices", Reason: "GPULost", Since: *at(began)}
	const longBefore = began - LateTime - spread.SameTime - time.Second
	for name, tc := range map[string]struct {
		others []testNode
		// excusedBefore is the number of nodes that already have this excuse.
		excusedBefore int
		want          bool
	}{
		"no other node has it":               {others: []testNode{{}, with(noDriver(began))}},
		"one other node has it":              {others: []testNode{witness}, want: true},
		"one node excuses a third":           {others: []testNode{witness}, excusedBefore: Limit - 1, want: true},
		"one node excuses no fourth":         {others: []testNode{witness}, excusedBefore: Limit},
		"two nodes excuse any number":        {others: []testNode{witness, witness}, excusedBefore: 100, want: true},
		"it began there ten minutes earlier": {others: []testNode{with(lostGPU(began - spread.SameTime))}, want: true},
		"it began there even earlier":        {others: []testNode{with(lostGPU(began - spread.SameTime - time.Second))}},
		"a repair has ended it there":        {others: []testNode{repaired}, want: true},
		"it follows another rollout there":   {others: []testNode{afterRollout(0), afterRollout(0)}},
		"that rollout was long before":       {others: []testNode{afterRollout(longBefore)}, want: true},
		"it follows other planned reboots":   {others: []testNode{afterReboot(fettlev1alpha1.UrgencyPlanned, 0)}},
		"those reboots were long before":     {others: []testNode{afterReboot(fettlev1alpha1.UrgencyPlanned, longBefore)}, want: true},
		"it follows an urgent reboot":        {others: []testNode{afterReboot(fettlev1alpha1.UrgencyUrgent, 0)}, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := map[string]testNode{"n": witness}
			for i, n := range tc.others {
				nodes[fmt.Sprint(i)] = n
			}
			f := fleetAt(began+5*time.Minute, nodes)
			if r, _ := f.Update("n", findLate(f), touching(tc.excusedBefore)); r.Excused != tc.want || !r.Late {
				t.Errorf("got %+v, want a late fault that is excused: %t", r, tc.want)
			}
		})
	}
}

func TestExcuseIsSoughtOnlyForAWhileAndThenStays(t *testing.T) {
	alone := map[string]testNode{"n": with(lostGPU(0))}
	shared := map[string]testNode{"n": with(lostGPU(0)), "other": with(lostGPU(0))}
	for reported, want := range map[time.Duration]bool{2 * spread.SameTime: true, 2*spread.SameTime + time.Second: false} {
		first := fleetAt(0, alone)
		r, _ := first.Update("n", findLate(first), touching(0))
		r, _ = fleetAt(reported, shared).Update("n", r, touching(0))
		r, _ = fleetAt(time.Hour, alone).Update("n", r, touching(0))
		if r.Excused != want {
			t.Errorf("a report after %s excuses the fault: %t, want %t", reported, r.Excused, want)
		}
	}
}

func TestHarmedNodesDoNotExcuseEachOtherAfterADay(t *testing.T) {
	f := fleetAt(RecentTime+time.Hour, map[string]testNode{"n": with(lostGPU(time.Minute)), "other": with(lostGPU(time.Minute))})
	both := touching(0)
	both.Touched = func(_ string, since time.Time) bool { return returned.After(since) }
	if r, _ := f.Update("n", findLate(f), both); r.Describe() == "" {
		t.Errorf("got %+v, want harm", r)
	}
}
