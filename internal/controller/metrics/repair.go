package metrics

import (
	"cmp"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

// Repairs is the state of repair and maintenance. It must not be modified.
type Repairs struct {
	Policies []*fettlev1alpha1.RepairPolicy
	// Open has the Maintenances that have not finished or keep a node in quarantine.
	Open []*fettlev1alpha1.Maintenance
	// Requests has all that are no repairs. Those of a node are from oldest to newest.
	Requests []*fettlev1alpha1.Maintenance
}

// Labels of RepairPolicy metrics.
const repairPolicyLabel, repairRuleLabel = "repair_policy", "repair_rule"

// Label values for the origin of a Maintenance.
const fromPolicy, fromRequest = "repair", "request"

var (
	openPhases = []fettlev1alpha1.MaintenancePhase{
		fettlev1alpha1.MaintenanceWaiting, fettlev1alpha1.MaintenanceDraining, fettlev1alpha1.MaintenanceWorking,
		fettlev1alpha1.MaintenanceOnHold, fettlev1alpha1.MaintenanceVerifying, fettlev1alpha1.MaintenanceQuarantined,
	}
	finalPhases = []fettlev1alpha1.MaintenancePhase{
		fettlev1alpha1.MaintenanceSucceeded, fettlev1alpha1.MaintenanceSelfHealed, fettlev1alpha1.MaintenanceCancelled, fettlev1alpha1.MaintenanceQuarantined,
	}
	// policyStates are the reasons of a RepairPolicy's condition Ready.
	policyStates = []string{
		string(fettlev1alpha1.RepairDryRun), string(fettlev1alpha1.RepairApprove), string(fettlev1alpha1.RepairAutomatic), repair.Paused, repair.Invalid,
	}
)

// Maintenance metrics that are updated as events happen.
var (
	maintenancesFinished = &metric{
		name: "fettle_maintenances_finished_total", kind: counter, labels: []string{"origin", "phase"},
		help: "Number of Maintenances that have finished, by phase: " + listed(finalPhases) + ". The origin is repair for those of a RepairPolicy, and otherwise request.",
	}
	maintenanceSteps = &metric{
		name: "fettle_maintenance_steps_total", kind: counter, labels: []string{"action", "result"},
		help: "Number of steps that have ended, by action and result: Succeeded, Failed, TimedOut, NotVerified, Stopped.",
	}
	maintenanceDuration = &metric{
		name: "fettle_maintenance_duration_seconds", kind: histogram, labels: []string{"origin"},
		help:    "Time from the creation of a Maintenance until it succeeded. Includes waiting, holds and the soak.",
		buckets: []float64{10, 30, 60, 180, 300, 600, 1200, 1800, 3600, 7200, 21600, 86400, 604800},
	}
)

// ObserveMaintenance records a change in the status of a Maintenance.
func (m *Metrics) ObserveMaintenance(was, is *fettlev1alpha1.Maintenance) {
	for _, a := range maintenance.EndedAttempts(was, is) {
		m.maintenanceSteps.WithLabelValues(string(a.Action), a.Result).Inc()
	}
	if was.Finished() || !is.Finished() {
		return
	}
	origin := fromRequest
	if is.Spec.Repair != nil {
		origin = fromPolicy
	}
	m.maintenancesFinished.WithLabelValues(origin, string(is.Status.Phase)).Inc()
	if is.Status.Phase == fettlev1alpha1.MaintenanceSucceeded {
		m.maintenanceDuration.WithLabelValues(origin).Observe(max(is.Status.EndTime.Sub(maintenance.DueTime(is)), 0).Seconds())
	}
}

// repairTable lists the metrics of RepairPolicies and Maintenances.
var repairTable = []*metric{
	{name: "fettle_repair_policy_state", kind: gauge, labels: []string{repairPolicyLabel, "state"}, help: "1 for the current state of the RepairPolicy, 0 for the others: " + listed(policyStates) + ".", read: func(v clusterState, put emit) {
		for _, p := range v.repairs.Policies {
			ready := apimeta.FindStatusCondition(p.Status.Conditions, fettlev1alpha1.RepairPolicyReady)
			for _, state := range policyStates {
				put(boolValue(ready != nil && ready.Reason == state), p.Name, state)
			}
		}
	}},
	{name: "fettle_repair_nodes", kind: gauge, labels: []string{repairPolicyLabel, repairRuleLabel, "state"}, help: "Number of nodes of the rule, by state: matching (have the fault), waiting, active, quarantined, would_repair (in dry run). A node can be in several states.", read: perRepairRule(func(policy string, r *fettlev1alpha1.RepairRuleStatus, put emit) {
		for state, nodes := range map[string]int32{"matching": r.Matching, "waiting": r.Waiting, "active": r.Active, "quarantined": r.Quarantined, "would_repair": r.WouldRepair} {
			put(float64(nodes), policy, r.Name, state)
		}
	})},
	{name: "fettle_repair_storm", kind: gauge, labels: []string{repairPolicyLabel, repairRuleLabel}, help: "1 while a fault of the rule is a storm.", read: perRepairRule(func(policy string, r *fettlev1alpha1.RepairRuleStatus, put emit) {
		put(boolValue(r.Storm), policy, r.Name)
	})},
	{name: "fettle_repair_rule_halted", kind: gauge, labels: []string{repairPolicyLabel, repairRuleLabel}, help: "1 while the rule is halted.", read: perRepairRule(func(policy string, r *fettlev1alpha1.RepairRuleStatus, put emit) {
		put(boolValue(r.Halted != ""), policy, r.Name)
	})},
	{name: "fettle_repair_shared_cause_nodes", kind: gauge, labels: []string{repairPolicyLabel, repairRuleLabel}, help: "Number of nodes in incidents of the rule for which no cure is known. Nodes in a storm do not count.", read: perRepairRule(func(policy string, r *fettlev1alpha1.RepairRuleStatus, put emit) {
		put(float64(r.SharedCause), policy, r.Name)
	})},
	{name: "fettle_halted_requests", kind: gauge, help: "Number of requests that wait because those with the same reason have harmed too many nodes.", read: readHaltedRequests},
	{name: "fettle_maintenances", kind: gauge, labels: []string{"phase"}, help: "Number of Maintenances that have not finished or keep a node in quarantine, by phase: " + listed(openPhases) + ".", read: readMaintenancePhases},
	{name: "fettle_maintenances_waiting", kind: gauge, labels: []string{"reason"}, help: "Number of Maintenances that wait, by the reason in status.waitingFor: " + waitReasons() + ", and the other reasons of drains and agents.", read: readMaintenanceWaits},
	{name: "fettle_maintenance_phase_age_seconds", kind: gauge, labels: []string{"phase", "reason"}, help: "Longest time that a Maintenance has been in its phase (" + listed(openPhases) + "), by the reason for which it waits now. A wait for notBefore, or for jobs until evictAfter, does not count, and fettle_missed_request has the waits after evictAfter. The reason is empty, or one of " + waitReasons() + ", and the other reasons of drains and agents. A repair with finishJobs has FinishingJobs in place of NonInterruptPodsRunning.", read: readMaintenanceAges},
	{name: "fettle_urgent_repair_wait_seconds", kind: gauge, labels: []string{"reason"}, help: "Longest time that an urgent repair without finishJobs has waited for its next step, including the drain, by the reason in status.waitingFor, such as MaxActive or SharedCause.", read: readUrgentWaits},
	missedRequests,
	maintenancesFinished,
	maintenanceSteps,
	maintenanceDuration,
}

func listed[T ~string](values []T) string {
	texts := make([]string, len(values))
	for i, value := range values {
		texts[i] = string(value)
	}
	return strings.Join(texts, ", ")
}

func waitReasons() string {
	var names []string
	for _, reason := range maintenance.Waits {
		names = append(names, reason.Name)
	}
	return listed(append(names, planner.NonInterruptPodsRunning))
}

// perRepairRule calls read for each rule of each RepairPolicy.
func perRepairRule(read func(policy string, _ *fettlev1alpha1.RepairRuleStatus, _ emit)) func(clusterState, emit) {
	return func(v clusterState, put emit) {
		for _, p := range v.repairs.Policies {
			for i := range p.Status.Rules {
				read(p.Name, &p.Status.Rules[i], put)
			}
		}
	}
}

func readMaintenancePhases(v clusterState, put emit) {
	if !v.leading {
		return
	}
	counts := map[fettlev1alpha1.MaintenancePhase]int{}
	for _, m := range v.repairs.Open {
		counts[phaseOf(m)]++
	}
	for _, phase := range openPhases {
		put(float64(counts[phase]), string(phase))
	}
}

func readHaltedRequests(v clusterState, put emit) {
	if !v.leading {
		return
	}
	count := 0
	for _, m := range v.repairs.Open {
		if w := m.Status.WaitingFor; m.Spec.Repair == nil && w != nil && w.Reason == string(planner.Halted) {
			count++
		}
	}
	put(float64(count))
}

func readMaintenanceWaits(v clusterState, put emit) {
	counts := map[string]int{}
	for _, m := range v.repairs.Open {
		if w := m.Status.WaitingFor; w != nil {
			counts[w.Reason]++
		}
	}
	for reason, count := range counts {
		put(float64(count), reason)
	}
}

func readMaintenanceAges(v clusterState, put emit) {
	ages := map[[2]string]time.Duration{}
	for _, m := range v.repairs.Open {
		key := [2]string{string(phaseOf(m)), cmp.Or(m.Status.WaitingFor, &fettlev1alpha1.WaitingFor{}).Reason}
		if maintenance.FinishesJobs(m) && key[1] == planner.NonInterruptPodsRunning {
			key[1] = "FinishingJobs" // may take days, so alerts treat it differently
		}
		ages[key] = max(ages[key], phaseAge(m, v.now))
	}
	for key, age := range ages {
		put(age.Seconds(), key[:]...)
	}
}

// phaseAge returns how long a Maintenance has been in its phase, without the time for which its dates let it wait.
func phaseAge(m *fettlev1alpha1.Maintenance, now time.Time) time.Duration {
	age := now.Sub(phaseStart(m))
	if m.Finished() || maintenance.Acted(m) {
		return age
	}
	if m.Spec.EvictAfter != nil && maintenance.AwaitsProtectedPods(m) || maintenance.IsEvictionDue(m, now) {
		return 0
	}
	return min(age, now.Sub(maintenance.DueTime(m)))
}

func readUrgentWaits(v clusterState, put emit) {
	waits := map[string]time.Duration{}
	for _, m := range v.repairs.Open {
		a := maintenance.Current(m)
		running := a != nil && cmp.Or(a.ActionTime, a.VerifyTime) != nil
		broken := maintenance.KindOf(m) == planner.UrgentRepair && !maintenance.FinishesJobs(m)
		if !broken || m.Finished() || running {
			continue
		}
		since := m.CreationTimestamp.Time
		if maintenance.Acted(m) {
			since = phaseStart(m)
		}
		reason := cmp.Or(m.Status.WaitingFor, &fettlev1alpha1.WaitingFor{}).Reason
		waits[reason] = max(waits[reason], v.now.Sub(since))
	}
	for reason, wait := range waits {
		put(wait.Seconds(), reason)
	}
}

// phaseOf returns the phase of a Maintenance. One that has no status yet is waiting.
func phaseOf(m *fettlev1alpha1.Maintenance) fettlev1alpha1.MaintenancePhase {
	return cmp.Or(m.Status.Phase, fettlev1alpha1.MaintenanceWaiting)
}

// phaseStart returns when a Maintenance entered its phase.
func phaseStart(m *fettlev1alpha1.Maintenance) time.Time {
	if a := maintenance.Current(m); a != nil {
		return cmp.Or(a.VerifyTime, a.ActionTime, &a.StartTime).Time
	}
	return cmp.Or(m.Status.EndTime, &m.CreationTimestamp).Time
}
