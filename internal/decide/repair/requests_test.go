package repair

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestRolloutsLeaveANodeToItsRule(t *testing.T) {
	const needsRepair = "policy/rule"
	cancel := func(w *world) {
		w.createRepairs()
		w.finish(0, fettlev1alpha1.MaintenanceCancelled, maintenance.Requested)
	}
	for name, tc := range map[string]struct {
		faulty  int
		reason  string
		prepare func(*world)
		want    string
	}{
		"a fault of the hardware": {1, untilReboot, func(*world) {}, needsRepair},
		"an incident":             {3, untilReboot, func(*world) {}, needsRepair},
		"a paused policy":         {1, untilReboot, func(w *world) { w.policy.Spec.Paused = true }, needsRepair},
		"a healthy node":          {0, untilReboot, func(*world) {}, ""},
		"a fault of the software": {1, "KernelOops", func(w *world) { w.policy.Spec.Rules[0].When[0].Reasons = []string{"KernelOops"} }, ""},
		"a storm":                 {5, untilReboot, func(*world) {}, ""},
		"dry run":                 {1, untilReboot, func(w *world) { w.policy.Spec.Mode = fettlev1alpha1.RepairDryRun }, ""},
		"a rule with whenIdle":    {1, untilReboot, func(w *world) { w.policy.Spec.Rules[0].WhenIdle = true }, ""},
		"a cancelled repair":      {1, untilReboot, cancel, ""},
		"a new fault after a cancellation": {1, untilReboot, func(w *world) {
			cancel(w)
			w.hosts[0].checks[0].Since.Time = w.now
		}, needsRepair},
	} {
		w := newSnapshot(t, 20, reboot)
		w.breakHosts(tc.faulty, tc.reason)
		tc.prepare(w)
		if got := w.evaluate().ruleFor("n00"); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestPlannedRequestWaitsForARepairThatIsBeingCreated(t *testing.T) {
	for name, tc := range map[string]struct {
		prepare func(*world, *fettlev1alpha1.Maintenance)
		waits   bool
	}{
		"the repair is due":     {func(*world, *fettlev1alpha1.Maintenance) {}, true},
		"the repair exists":     {func(w *world, _ *fettlev1alpha1.Maintenance) { w.createRepairs() }, false},
		"the request is urgent": {func(_ *world, m *fettlev1alpha1.Maintenance) { m.Spec.Urgency = fettlev1alpha1.UrgencyUrgent }, false},
		"dry run":               {func(w *world, _ *fettlev1alpha1.Maintenance) { w.policy.Spec.Mode = fettlev1alpha1.RepairDryRun }, false},
	} {
		w := newSnapshot(t, 20, reboot)
		w.breakHosts(1, untilReboot)
		tc.prepare(w, w.request(0, reboot))
		f, fleet := w.fleets()
		f.AddRequests(&fleet, map[string]*Result{w.policy.Name: w.evaluate()})
		if got := fleet.Requests[0].Wait; (got.Reason == planner.MaintenanceOpen) != tc.waits {
			t.Errorf("%s: the request waits for %+v", name, got)
		}
	}
}
