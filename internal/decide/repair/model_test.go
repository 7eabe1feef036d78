package repair

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/test/property"
)

// In any interleaving of the controller's loops, agents, faults, users and leader changes, no limit is exceeded and no attempt acts
// twice. Afterwards every Maintenance has ended or shows what it waits for, and only those that need it keep a cordon.
func TestModel(t *testing.T) {
	property.CheckSlow(t, func(t *rapid.T) {
		planned := newRule("Update", reboot)
		planned.Urgency = fettlev1alpha1.UrgencyPlanned
		w := newWorld(t, 5, newRule("Xid", restart, reboot), newRule("Dead", reboot, external), planned)
		w.policy.Spec.Limits = &fettlev1alpha1.RepairLimits{MaxActive: count(rapid.IntRange(1, 3).Draw(t, "maxActive")), MaxPerHour: count(rapid.IntRange(1, 5).Draw(t, "maxPerHour"))}
		if budget := rapid.IntRange(0, 3).Draw(t, "budget"); budget > 0 {
			w.budget = &planner.Budget{Max: budget}
		}
		for range rapid.IntRange(20, 120).Draw(t, "rounds") {
			disturb(t, w)
			for range rapid.IntRange(1, 12).Draw(t, "steps") {
				h := rapid.SampledFrom(w.hosts).Draw(t, "host")
				rapid.SampledFrom([]func(*host){w.reconcile, w.reconcile, w.writeNode, w.writePlan, w.runAgent, func(*host) { w.pass() }}).Draw(t, "loop")(h)
				w.check()
			}
		}
		w.run(6 * time.Hour)
		for _, h := range w.hosts {
			needsCordon := false
			for _, m := range w.history(h) {
				if !m.Finished() && m.Status.WaitingFor == nil {
					t.Fatalf("%s has neither ended nor a reason to wait: %+v", m.Name, m.Status)
				}
				needsCordon = needsCordon || m.Active() || m.Quarantines() || !m.Finished() && m.Status.CloseTime != nil
			}
			if h.node.Spec.Unschedulable && !needsCordon {
				t.Fatalf("%s stays cordoned", h.node.Name)
			}
		}
	})
}

// disturb makes one random change that does not come from the controller.
func disturb(t *rapid.T, w *world) {
	i := rapid.IntRange(0, len(w.hosts)-1).Draw(t, "node")
	h := w.hosts[i]
	pick := func(values ...string) string { return rapid.SampledFrom(values).Draw(t, "value") }
	switch pick("fault", "fault", "cure", "time", "time", "run", "leader", "request", "user", "rollout", "pods", "agent", "policy", "edit", "calendar", "fleet", "remediator") {
	case "fault":
		w.breakHost(i, pick("Xid", "Dead", "Update"), fettlev1alpha1.StepAction(pick("", "reboot", "restartUnits")))
	case "cure":
		h.checks = nil
	case "time":
		w.now = w.now.Add(time.Duration(rapid.IntRange(1, 1200).Draw(t, "seconds")) * time.Second)
	case "run":
		w.run(time.Second)
	case "leader":
		clear(w.memory)
	case "request":
		w.request(i, rapid.SampledFrom([]fettlev1alpha1.MaintenanceStep{reboot, hold, restart}).Draw(t, "step"))
	case "user":
		if history := w.history(h); len(history) > 0 {
			spec := &rapid.SampledFrom(history).Draw(t, "maintenance").Spec
			*rapid.SampledFrom([]*bool{&spec.Cancelled, &spec.Released}).Draw(t, "field") = true
		}
	case "rollout":
		h.rollout = map[planner.State]planner.State{planner.Complete: planner.Idle, planner.Working: planner.Complete}[h.rollout]
	case "pods":
		if h.pods != 0 || !h.node.Spec.Unschedulable && h.plan == nil {
			h.pods = rapid.SampledFrom([]int{-1, 1, 2}).Draw(t, "pods")
		}
	case "agent":
		h.silent = !h.silent && h.rollout == planner.Complete || h.silent && h.rollout == planner.Working
	case "policy":
		w.policy.Spec.Mode, w.policy.Spec.Paused = fettlev1alpha1.RepairMode(pick("Automatic", "Automatic", "Approve", "DryRun")), pick("", "", "paused") != ""
		w.policy.Status = Resume(w.policy.Status, w.now)
	case "edit":
		w.policy.Spec.Rules[0].When[0].Reasons = []string{"Xid", pick("Xid", "Dead")}
	case "calendar":
		w.closed = pick("", "", "closed")
	case "fleet":
		w.fleetStop = pick("", "", "", "Blind")
	case "remediator":
		result := pick("", "succeeded", "failed")
		h.request.Succeeded, h.request.Failed = result == "succeeded", result == "failed"
	}
}
