package repair

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// allowance is a Request with the reasons of its waits.
type allowance struct {
	stop, keepsJobs, keepsPods planner.Reason
	skipsSteps, endsWithReboot bool
}

func allowanceOf(r Request) allowance {
	p := r.Permit
	return allowance{stop: r.Stop.Reason, keepsJobs: p.KeepsJobs.Reason, keepsPods: p.KeepsPods.Reason, skipsSteps: p.SkipsSteps, endsWithReboot: p.EndsWithReboot}
}

func TestPermitInAnIncident(t *testing.T) {
	const shared = planner.SharedCause
	faults := map[string][]string{"a transient fault": {transient}, "a fault until a reboot": {untilReboot}, "both faults": {transient, untilReboot}}
	always := func(a allowance) map[string]allowance {
		return map[string]allowance{"a transient fault": a, "a fault until a reboot": a, "both faults": a}
	}
	notCured := map[string]allowance{
		"a transient fault":      {keepsJobs: shared, keepsPods: shared, endsWithReboot: true, skipsSteps: true},
		"a fault until a reboot": {keepsJobs: shared, keepsPods: shared, endsWithReboot: true},
		"both faults":            {keepsJobs: shared, keepsPods: shared, endsWithReboot: true, stop: shared},
	}
	// Host 0 is the trial, and want is for host 1.
	for name, tc := range map[string]struct {
		prepare func(*world)
		want    map[string]allowance
	}{
		"untried, so any node may be the trial": {func(*world) {}, always(allowance{keepsPods: shared})},
		"another node is being tried":           {func(w *world) { w.act(0) }, always(allowance{stop: shared, keepsJobs: shared, keepsPods: shared})},
		"the node itself is being tried":        {func(w *world) { w.act(1) }, always(allowance{})},
		"cured":                                 {func(w *world) { w.cure(0) }, always(allowance{})},
		"not cured":                             {func(w *world) { w.failToCure(0) }, notCured},
		"not cured, and the trial is no longer selected": {func(w *world) {
			w.failToCure(0)
			w.deselect(0, 1)
		}, notCured},
		"not cured, and the trial is being deleted": {func(w *world) {
			w.failToCure(0)
			w.hosts[0].node.DeletionTimestamp = new(metav1.NewTime(w.now))
		}, notCured},
		"the node that is being tried is no longer selected": {func(w *world) {
			w.act(0)
			w.deselect(0, 1)
		}, always(allowance{stop: shared, keepsJobs: shared, keepsPods: shared})},
		"not cured, but a user has resumed the repair": {func(w *world) {
			w.failToCure(0)
			w.repairOf(1).Annotations[fettlev1alpha1.ResumedAnnotation] = "true"
		}, always(allowance{})},
		"a user has resumed the repair of another node": {func(w *world) {
			w.act(0)
			w.repairOf(2).Annotations[fettlev1alpha1.ResumedAnnotation] = "true"
		}, always(allowance{stop: shared, keepsJobs: shared, keepsPods: shared})},
	} {
		for fault, want := range tc.want {
			t.Run(name+"/"+fault, func(t *testing.T) {
				w := newSnapshot(t, 40, reboot)
				w.breakHosts(3, faults[fault]...)
				w.createRepairs()
				tc.prepare(w)
				r := w.requestOf(1)
				if got := allowanceOf(r); got != want || !r.Permit.Closes {
					t.Errorf("got %+v and closes=%t, want %+v and a closed node", got, r.Permit.Closes, want)
				}
			})
		}
	}
}

func TestRebootNeed(t *testing.T) {
	for name, tc := range map[string]struct {
		step    fettlev1alpha1.MaintenanceStep
		reasons []string
		want    rebootNeed
	}{
		"a transient fault":      {reboot, []string{transient}, noReboot},
		"a fault until a reboot": {reboot, []string{untilReboot}, rebootNow},
		"both faults":            {reboot, []string{transient, untilReboot}, rebootLater},
		"the rule has no reboot": {restart, []string{untilReboot}, noReboot},
	} {
		w := newSnapshot(t, 10, tc.step)
		w.breakHosts(1, tc.reasons...)
		w.createRepairs()
		if got := w.evaluate().rebootNeedOf(w.repairOf(0)); got != tc.want {
			t.Errorf("%s: got %d, want %d", name, got, tc.want)
		}
	}
}

func TestWhatStopsARepair(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*world)
		want   planner.Reason
	}{
		"nothing":                   {func(*world) {}, ""},
		"dry run":                   {func(w *world) { w.policy.Spec.Mode = fettlev1alpha1.RepairDryRun }, planner.PolicyChanged},
		"a pause":                   {func(w *world) { w.policy.Spec.Paused = true }, planner.PolicyPaused},
		"a renamed rule":            {func(w *world) { w.policy.Spec.Rules[0].Name = "other" }, planner.PolicyChanged},
		"other steps":               {func(w *world) { w.policy.Spec.Rules[0].Steps = []fettlev1alpha1.MaintenanceStep{restart} }, planner.PolicyChanged},
		"a deselected node":         {func(w *world) { w.deselect(0, 1) }, planner.PolicyChanged},
		"a cordon after the fault":  {func(w *world) { w.cordonByHand(0) }, ""},
		"a cordon before the fault": {cordonEarlier, planner.CordonedByOthers},
		"an earlier cordon and an approval": {func(w *world) {
			cordonEarlier(w)
			w.repairOf(0).Spec.Approved = true
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSnapshot(t, 10, reboot)
			w.breakSlowly(0, 1)
			w.createRepairs()
			tc.change(w)
			if got := w.requestOf(0); got.Stop.Reason != tc.want || got.Permit.Closes != (tc.want == "") {
				t.Errorf("got the stop %q and closes=%t, want %q", got.Stop.Reason, got.Permit.Closes, tc.want)
			}
		})
	}
}

func cordonEarlier(w *world) {
	w.cordonByHand(0)
	w.hosts[0].node.Spec.Taints[0].TimeAdded.Time = w.now.Add(-24 * time.Hour)
}
