package simulation

import (
	"fmt"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// peopleEvents are what operators do by hand.
var peopleEvents = []event{
	(*world).cordonByHand, (*world).uncordonByHand, (*world).ignoreNode, (*world).editDrainTimeout, (*world).editBudget, (*world).freeze,
	(*world).pause, (*world).pauseFleet, (*world).cancelMaintenance, (*world).releaseNodes,
}

func (w *world) cordonByHand(d dice) { w.cordon(w.anyMachine(d)) }

// cordon reports whether the node had no cordon.
func (w *world) cordon(m *machine) bool {
	if w.node(m).Spec.Unschedulable {
		return false
	}
	w.setCordon(m, true)
	w.cordoned.Insert(m.name)
	return true
}

func (w *world) uncordonByHand(d dice) { w.aim(d, func(m *machine) { w.setCordon(m, false) }) }

func (w *world) setCordon(m *machine, cordoned bool) {
	w.checker.Note(m.name, "a person sets unschedulable to %t", cordoned)
	w.patch(w.node(m), "spec: {unschedulable: %t}", cordoned)
}

func (w *world) ignoreNode(d dice) {
	w.aim(d, func(m *machine) {
		w.label(m, nodewrightv1alpha1.IgnoreLabel, `"true"`)
		w.later(m, time.Minute, func() { w.setCordon(m, false) })
		w.later(m, d.between(2*time.Minute, 20*time.Minute), func() { w.label(m, nodewrightv1alpha1.IgnoreLabel, "null") })
	})
}

func (w *world) edit(object client.Object, format string, args ...any) {
	w.checker.Note("", "edit of %s: %s", object.GetName(), fmt.Sprintf(format, args...))
	w.patch(object, format, args...)
}

func (w *world) editDrainTimeout(d dice) {
	w.aim(d, func(*machine) {
		w.after(d.between(0, 5*time.Minute), func() { w.edit(repairPolicy, "spec: {drainConfig: {timeout: %dm}}", 3+d.IntN(40)) })
	})
}

func (w *world) editBudget(d dice) {
	w.edit(fleetPolicy, "spec: {disruption: {maxUnavailable: %d}}", 1+d.IntN(3))
}

func (w *world) freeze(d dice) {
	w.aim(d, func(*machine) { w.freezeFor(d.between(5*time.Minute, 30*time.Minute)) })
}

func (w *world) freezeFor(length time.Duration) {
	from := time.Now().UTC()
	w.edit(fleetPolicy, "spec: {freezes: [{name: launch, from: %q, until: %q}]}", from.Format(time.RFC3339), from.Add(length).Format(time.RFC3339))
}

// pause pauses the RepairPolicy or a NodeWright for a while.
func (w *world) pause(d dice) {
	set := func(paused bool) { w.edit(repairPolicy, "spec: {paused: %t}", paused) }
	if d.oneIn(2) && len(w.rollouts) > 0 {
		nw := pick(d, w.rollouts...).object()
		set = func(paused bool) {
			w.edit(nw, `metadata: {annotations: {%s: "%t"}}`, nodewrightv1alpha1.PauseAnnotation, paused)
		}
	}
	set(true)
	w.after(d.between(time.Minute, 15*time.Minute), func() { set(false) })
}

// pauseFleet stops all work for a while.
func (w *world) pauseFleet(d dice) { w.aim(d, func(*machine) { w.pauseFleetNow(d) }) }

func (w *world) pauseFleetNow(d dice) {
	w.edit(fleetPolicy, "spec: {pause: {reason: incident}}")
	w.after(d.between(3*time.Minute, 15*time.Minute), func() { w.edit(fleetPolicy, "spec: {pause: null}") })
}

func (w *world) cancelMaintenance(d dice) {
	w.aim(d, func(*machine) {
		if open := slices.DeleteFunc(w.maintenances(), (*fettlev1alpha1.Maintenance).Finished); len(open) > 0 {
			w.edit(pick(d, open...), "spec: {cancelled: true}")
		}
	})
}

// releaseQuarantines sets spec.released only to force a release, which is how the promises recognize that.
func (w *world) releaseQuarantines(force bool) {
	for _, m := range w.maintenances() {
		switch {
		case !m.Quarantines():
		case force:
			w.edit(m, "spec: {released: true, cancelled: true}")
		case m.Spec.ReleaseRequests <= m.Status.FailedReleases:
			w.edit(m, "spec: {releaseRequests: %d}", m.Status.FailedReleases+1)
		}
	}
}

// releaseNodes releases all holds and quarantines, and resumes all halted work.
func (w *world) releaseNodes(d dice) {
	w.releaseQuarantines(!w.recovering.Load() && d.oneIn(2))
	for _, m := range w.maintenances() {
		if !m.Spec.Released && m.Status.Phase == fettlev1alpha1.MaintenanceOnHold {
			w.edit(m, "spec: {released: true}")
		}
	}
	for _, policy := range memapi.Stored[*fettlev1alpha1.RepairPolicy](w.API) {
		isTrue := func(condition string) bool { return apimeta.IsStatusConditionTrue(policy.Status.Conditions, condition) }
		if isTrue(fettlev1alpha1.RepairPolicyRuleHalted) || isTrue(fettlev1alpha1.RepairPolicySharedCause) {
			w.operate("action: Resume, repairPolicy: %s", policy.Name)
		}
	}
	for _, nw := range memapi.Stored[*nodewrightv1alpha1.NodeWright](w.API) {
		if halt := apimeta.FindStatusCondition(nw.Status.Conditions, "Halted"); halt != nil && halt.Reason == "NodesHarmed" {
			w.operate("action: ResetBatches, nodeWright: %s", nw.Name)
		}
	}
	w.resumeRequests()
}

// resumeRequests does what kubectl fettle resume does for halted requests, all of which have the same reason.
func (w *world) resumeRequests() {
	var last *fettlev1alpha1.Maintenance
	halted := false
	for _, m := range w.maintenances() {
		if m.Spec.Repair != nil || m.Spec.Urgency == fettlev1alpha1.UrgencyUrgent && !m.Spec.Bulk {
			continue
		}
		halted = halted || m.Status.WaitingFor != nil && m.Status.WaitingFor.Reason == "Halted"
		if m.Status.StartTime != nil && (last == nil || last.Status.StartTime.Before(m.Status.StartTime)) {
			last = m
		}
	}
	if halted && last != nil {
		w.edit(last, `metadata: {annotations: {%s: "true"}}`, fettlev1alpha1.ResumedAnnotation)
	}
}
