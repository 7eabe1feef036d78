package repair

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// This file lets a table test put the repairs of a world into a state, and evaluate that once.

// Reasons of built-in checks, by how long their fault lasts.
const (
	transient   = "Flaky"
	untilReboot = "GPULost"
	wear        = "RowRemapFailed"
)

// newSnapshot returns a world with one rule, named "rule", that matches all three kinds of reasons.
func newSnapshot(t *testing.T, nodes int, steps ...fettlev1alpha1.MaintenanceStep) *world {
	rule := newRule("rule", steps...)
	rule.When[0].Reasons = []string{transient, untilReboot, wear}
	return newWorld(t, nodes, rule)
}

// breakHosts gives the first hosts faults that begin now.
func (w *world) breakHosts(hosts int, reasons ...string) {
	for i := range hosts {
		for _, reason := range reasons {
			w.breakHost(i, reason, "")
		}
	}
}

// breakSlowly gives a range of hosts a fault an hour apart, so that it is no incident.
func (w *world) breakSlowly(first, end int) {
	for i := first; i < end; i++ {
		w.breakHost(i, transient, "")
		w.now = w.now.Add(time.Hour)
	}
}

// evaluate evaluates the policy, and stores only its status.
func (w *world) evaluate() *Result {
	f, _ := w.fleets()
	result := Evaluate(w.policy, f)
	w.policy.Status = result.Status
	return result
}

// createRepairs creates the repairs that the policy calls for, and admits none.
func (w *world) createRepairs() {
	for _, m := range w.evaluate().Repairs {
		h := w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.node.Name == m.Spec.NodeName })]
		m.Status.NodeUID = h.node.UID
		m.Status.Phase = fettlev1alpha1.MaintenanceWaiting
		m.Status.Trigger = &h.health().Match(m.Spec.Repair.When).Trigger
		m.Status.Evidence = &fettlev1alpha1.Evidence{Faults: slices.Clone(h.checks)}
		w.create(m)
	}
}

// repairOf returns the newest Maintenance of a host.
func (w *world) repairOf(i int) *fettlev1alpha1.Maintenance {
	w.t.Helper()
	history := w.history(w.hosts[i])
	if len(history) == 0 {
		w.t.Fatalf("host %d has no Maintenance", i)
	}
	return history[len(history)-1]
}

// act makes the repair of a host run its first step.
func (w *world) act(i int) {
	m := w.repairOf(i)
	now := new(metav1.NewTime(w.now))
	step := m.Spec.Repair.FirstStep
	m.Status.Phase = fettlev1alpha1.MaintenanceVerifying
	m.Status.StartTime = now
	m.Status.Attempts = []fettlev1alpha1.Attempt{{Step: step, Action: m.Spec.Steps[step].Action(), StartTime: *now, ActionTime: now}}
}

// finish ends the repair of a host a minute later.
func (w *world) finish(i int, phase fettlev1alpha1.MaintenancePhase, reason string) {
	w.now = w.now.Add(time.Minute)
	s := &w.repairOf(i).Status
	s.Phase = phase
	s.Reason = reason
	s.EndTime = new(metav1.NewTime(w.now))
}

// cure makes the repair of a host end its faults.
func (w *world) cure(i int) {
	w.act(i)
	w.hosts[i].checks = nil
	w.finish(i, fettlev1alpha1.MaintenanceSucceeded, maintenance.Verified)
}

// failToCure makes the repair of a host end in a quarantine.
func (w *world) failToCure(i int) {
	w.act(i)
	w.finish(i, fettlev1alpha1.MaintenanceQuarantined, maintenance.StepsFailed)
}

// requestOf returns what the policy allows the unfinished repair of a host.
func (w *world) requestOf(i int) Request {
	w.t.Helper()
	f, fleet := w.fleets()
	all := f.AddRequests(&fleet, map[string]*Result{w.policy.Name: w.evaluate()})
	at := slices.IndexFunc(all, func(r Request) bool { return r.Maintenance == w.repairOf(i) })
	if at < 0 {
		w.t.Fatalf("host %d has no request", i)
	}
	return all[at]
}

// cordonByHand cordons a host as a person would.
func (w *world) cordonByHand(i int) {
	spec := &w.hosts[i].node.Spec
	spec.Unschedulable = true
	spec.Taints = append(spec.Taints, corev1.Taint{Key: corev1.TaintNodeUnschedulable, TimeAdded: new(metav1.NewTime(w.now))})
}

// deselect takes a range of hosts out of the policy.
func (w *world) deselect(first, end int) {
	for _, h := range w.hosts[first:end] {
		h.node.Labels[excludeLabel] = "true"
	}
}
