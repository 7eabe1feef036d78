package repair

import (
	"fmt"
	"slices"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

var quarantine = fettlev1alpha1.MaintenanceStep{Quarantine: &fettlev1alpha1.EmptyStep{}}

// newFleet returns a world with the shipped budget, and rules for the reasons Xid, Runtime and Broken.
func newFleet(t *testing.T, nodes int) *world {
	w := newWorld(t, nodes, newRule("Broken", quarantine), newRule("Xid", reboot), newRule("Runtime", reboot))
	w.budget = &planner.Budget{Max: max(nodes/10, 1)}
	return w
}

// rest runs the world until no Maintenance is active, and then skips a time.
func (w *world) rest(skipped time.Duration) {
	for busy := true; busy; busy = slices.ContainsFunc(w.all, (*fettlev1alpha1.Maintenance).Active) {
		w.run(10 * time.Second)
		w.now = w.now.Add(5 * time.Minute)
	}
	w.now = w.now.Add(skipped)
}

func (w *world) countCordoned() (count int) {
	for _, h := range w.hosts {
		if h.node.Spec.Unschedulable {
			count++
		}
	}
	return count
}

func TestWornFleetRepairsUpToMaxActiveNodes(t *testing.T) {
	w := newFleet(t, 100)
	for i := range 10 {
		w.breakHost(i, "Xid", "")
		w.rest(48 * time.Hour)
	}
	for i := 10; i < 13; i++ {
		w.breakHost(i, "Xid", rebooted)
	}
	w.run(10 * time.Second)
	if got := w.countCordoned(); got != 12 {
		t.Fatalf("%d nodes are cordoned, want ten in quarantine and two in repair", got)
	}
	w.rest(0)
	w.rest(0)
	w.expect(12, inService, did(rebooted), verified)
	w.request(20, reboot)
	w.rest(0)
	w.expect(20, inService, nil, "Waiting BudgetSpent")
}

func TestWrongChecksTakeLessThanAQuarter(t *testing.T) {
	for _, tc := range []struct {
		nodes   int
		reasons []string
		every   time.Duration
		blocked bool
		want    int
	}{
		{nodes: 40, reasons: []string{"Broken"}, every: 72 * time.Hour, want: 6},
		{nodes: 40, reasons: []string{"Xid"}, every: time.Hour, want: 6},
		{nodes: 40, reasons: []string{"Xid"}, every: time.Hour, blocked: true, want: 6},
		{nodes: 40, reasons: []string{"Broken", "Xid", "Runtime"}, every: time.Hour, want: 9},
		{nodes: 8, reasons: []string{"Broken", "Xid"}, every: time.Hour, want: 3},
	} {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			w := newFleet(t, tc.nodes)
			for i := range tc.want + 3 {
				h := w.breakHost(i, tc.reasons[i%len(tc.reasons)], "")
				if tc.blocked {
					h.pods = -1
				}
				w.rest(tc.every)
			}
			if got := w.countCordoned(); got != tc.want {
				t.Errorf("%d nodes are cordoned, want %d", got, tc.want)
			}
		})
	}
}

func TestHaltedRuleStopsNoOtherAndContinuesAfterARelease(t *testing.T) {
	w := newFleet(t, 40)
	for i := range 7 {
		w.breakHost(i, "Broken", "")
		w.rest(time.Hour)
	}
	w.breakHost(10, "Xid", rebooted)
	w.rest(0)
	w.expect(6, inService, nil)
	w.expect(10, inService, did(rebooted), verified)
	w.hosts[0].checks = nil
	w.all[0].Spec.Released = true
	w.all[0].Spec.Cancelled = true
	w.rest(0)
	w.rest(0)
	w.expect(6, cordoned, nil, "Quarantined Requested")
}

func TestConcurrentRepairsDoNotOvershootTheQuarter(t *testing.T) {
	w := newFleet(t, 20)
	w.budget = nil
	w.policy.Spec.Limits = &fettlev1alpha1.RepairLimits{MaxActive: count(3), MaxPerHour: count(20)}
	for round := range 2 {
		for i, reason := range []string{"Broken", "Xid", "Runtime"} {
			w.breakHost(3*round+i, reason, "")
		}
		w.rest(time.Hour)
	}
	if got := w.countCordoned(); got != 4 {
		t.Errorf("%d of 20 nodes are cordoned, want 4", got)
	}
}

func TestNodeThatFailsEveryThreeDaysIsQuarantined(t *testing.T) {
	w := newFleet(t, 1)
	for range 4 {
		w.breakHost(0, "Xid", rebooted)
		w.rest(72 * time.Hour)
	}
	w.expect(0, cordoned, did(rebooted, rebooted, rebooted), verified, verified, verified, "Quarantined Relapse")
}

func TestSharedCause(t *testing.T) {
	for name, tc := range map[string]struct {
		faulty int
		spread time.Duration
		shared bool
	}{
		"a switch":              {faulty: 16, shared: true},
		"five within ten":       {faulty: 5, spread: 150 * time.Second, shared: true},
		"five in more than ten": {faulty: 5, spread: 151 * time.Second},
		"four":                  {faulty: 4},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFleet(t, 100)
			for i := range tc.faulty {
				w.breakHost(i, "Xid", "")
				w.now = w.now.Add(tc.spread)
			}
			for range 3 {
				w.rest(time.Hour)
			}
			want := map[bool]int{true: 1, false: tc.faulty}[tc.shared]
			if got := w.countCordoned(); got != want {
				t.Errorf("%d nodes are cordoned, want %d", got, want)
			}
			w.breakHost(50, "Xid", rebooted)
			w.rest(0)
			w.expect(50, inService, did(rebooted), verified)
		})
	}
}

func TestRelapseOfTheTrialIsNoCure(t *testing.T) {
	w := newFleet(t, 40)
	w.policy.Spec.Limits.MaxPerHour = count(1)
	for i := range 6 {
		w.breakHost(i, "Xid", rebooted)
	}
	w.rest(0)
	trial := slices.IndexFunc(w.hosts, func(h *host) bool { return len(h.actions) > 0 })
	w.breakHost(trial, "Xid", rebooted)
	for range 3 {
		w.rest(time.Hour)
	}
	for i, h := range w.hosts {
		if i != trial && len(h.actions) > 0 {
			t.Errorf("%s was rebooted too", h.node.Name)
		}
	}
}
