package repair

import (
	"fmt"
	"slices"
	"strings"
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

// rest runs the world until no Maintenance is active, and then skips a time. It stops after two hours, because the open nodes of a
// storm take turns for as long as their drains are blocked.
func (w *world) rest(skipped time.Duration) {
	end := w.now.Add(2 * time.Hour)
	for busy := true; busy && w.now.Before(end); busy = slices.ContainsFunc(w.all, (*fettlev1alpha1.Maintenance).Active) {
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
	for i, reason := range []string{"Xid", "Runtime", "Runtime"} {
		w.breakHost(10+i, reason, rebooted)
	}
	w.run(10 * time.Second)
	if got := w.policy.Status.Active; got != 2 || w.countCordoned() != 13 {
		t.Fatalf("%d nodes are in repair and %d cordoned, want 2 and 13", got, w.countCordoned())
	}
	w.rest(0)
	w.rest(0)
	w.expect(12, inService, did(rebooted), verified)
	w.request(20, reboot)
	w.rest(0)
	w.expect(20, inService, nil, "Waiting BudgetSpent")
}

func TestSlowWrongChecksCloseTheirShare(t *testing.T) {
	for _, tc := range []struct {
		nodes   int
		reasons []string
		every   time.Duration
		blocked bool
		want    int
	}{
		{nodes: 40, reasons: []string{"Broken"}, every: 72 * time.Hour, want: 20},
		{nodes: 40, reasons: []string{"Xid"}, every: time.Hour, want: 8},
		{nodes: 40, reasons: []string{"Xid"}, every: time.Hour, blocked: true, want: 8},
		{nodes: 12, reasons: []string{"Broken", "Xid"}, every: time.Hour, want: 6},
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
			w.rest(time.Hour)
			repairs := len(w.all)
			w.rest(3 * time.Hour)
			if got := w.countCordoned(); got != tc.want || len(w.all) > repairs {
				t.Errorf("got %d cordoned nodes and %d further repairs, want %d and none", got, len(w.all)-repairs, tc.want)
			}
		})
	}
}

func TestStormStopsNoOtherFaultAndClosesTheNextNodeAfterARelease(t *testing.T) {
	w := newFleet(t, 30)
	for i := range 7 {
		w.breakHost(i, "Broken", "")
		w.rest(time.Hour)
	}
	w.breakHost(10, "Xid", rebooted)
	w.rest(0)
	w.expect(6, inService, nil)
	w.expect(10, inService, did(rebooted), verified)
	if got := fmt.Sprint(w.policy.Status.Conditions); !strings.Contains(got, "to see how to silence a false alarm, run: kubectl fettle status") {
		t.Errorf("the storm offers no silence: %s", got)
	}
	w.hosts[0].checks = nil
	w.all[0].Spec.Released = true
	w.all[0].Spec.Cancelled = true
	w.rest(0)
	w.rest(0)
	w.expect(6, cordoned, nil, "Quarantined NeedsTechnician")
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
		"a switch":               {faulty: 16, shared: true},
		"three within ten":       {faulty: 3, spread: 300 * time.Second, shared: true},
		"three in more than ten": {faulty: 3, spread: 301 * time.Second},
		"two":                    {faulty: 2},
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
			tried := len(slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return len(h.actions) == 0 }))
			if got := int(w.policy.Status.Quarantined); got != tc.faulty || tried != want {
				t.Errorf("%d nodes were rebooted and %d quarantined, want %d and %d", tried, got, want, tc.faulty)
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
