package repair

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// This file has the questions that several decisions ask about a Maintenance, a rule or a time.

// isOpen reports whether a Maintenance has not finished, or still keeps its node in quarantine.
func isOpen(m *fettlev1alpha1.Maintenance) bool { return !m.Finished() || m.Quarantines() }

// openUntil returns when a Maintenance that is not open ended, or when its quarantine did.
func openUntil(m *fettlev1alpha1.Maintenance) time.Time {
	return cmp.Or(m.Status.ReleaseTime, m.Status.EndTime).Time
}

func succeeded(m *fettlev1alpha1.Maintenance) bool {
	return m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded
}

// endedInQuarantine is also true after the release.
func endedInQuarantine(m *fettlev1alpha1.Maintenance) bool {
	return m.Status.Phase == fettlev1alpha1.MaintenanceQuarantined
}

// hasStartedStep reports whether a Maintenance has an attempt. Its drain may still run, in contrast to maintenance.Acted.
func hasStartedStep(m *fettlev1alpha1.Maintenance) bool { return len(m.Status.Attempts) > 0 }

// hasRun reports whether a Maintenance has a start time, and has acted on its node since.
func hasRun(m *fettlev1alpha1.Maintenance) bool {
	return m.Status.StartTime != nil && maintenance.Acted(m)
}

// lastStep returns the index of the last step that a Maintenance has started, or 0.
func lastStep(m *fettlev1alpha1.Maintenance) int {
	if all := m.Status.Attempts; len(all) > 0 {
		return int(all[len(all)-1].Step)
	}
	return 0
}

// runsNoStep reports whether a repair goes straight to its quarantine.
func runsNoStep(m *fettlev1alpha1.Maintenance, permit maintenance.Permit) bool {
	return maintenance.OnlyQuarantines(m) || permit.SkipsSteps && !m.Active()
}

// awaitsOthers reports whether a Maintenance has started, but only waits for a new Node or for the provider.
func awaitsOthers(m *fettlev1alpha1.Maintenance) bool {
	return maintenance.AwaitsNewNode(m) || maintenance.IsWithProvider(m)
}

// waitReasonOf returns what a Maintenance waits for according to its status, or "".
func waitReasonOf(m *fettlev1alpha1.Maintenance) planner.Reason {
	if m.Status.WaitingFor == nil {
		return ""
	}
	return planner.Reason(m.Status.WaitingFor.Reason)
}

// hasSameOnset reports whether a fault began when that of a repair did, and so has not ended in between.
func hasSameOnset(m *fettlev1alpha1.Maintenance, fault *faults.Match) bool {
	return m.Status.Trigger != nil && m.Status.Trigger.Since.Equal(&fault.Trigger.Since)
}

// isActive reports whether a Maintenance has a slot.
func (f Fleet) isActive(m *fettlev1alpha1.Maintenance) bool {
	return m.Active() || f.Occupying[m.Name] && !m.Quarantines()
}

// hasNode reports whether a Maintenance works on its node or keeps it in quarantine.
func (f Fleet) hasNode(m *fettlev1alpha1.Maintenance) bool { return f.isActive(m) || m.Quarantines() }

// owns reports whether a Maintenance is a repair of the policy.
func (r *Result) owns(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && m.Spec.Repair.Policy == r.policy.Name
}

// isRepairOf reports whether a Maintenance is a repair of this rule of the policy.
func (r *Result) isRepairOf(m *fettlev1alpha1.Maintenance, rule *fettlev1alpha1.RepairRule) bool {
	return r.owns(m) && m.Spec.Repair.Rule == rule.Name
}

// isStopped reports whether the policy is invalid, halted or paused.
func (r *Result) isStopped() bool { return r.stop != planner.Wait{} }

func (r *Result) rule(index int) *fettlev1alpha1.RepairRule { return &r.policy.Spec.Rules[index] }

// ruleIndexOf returns the index of a repair's rule, or -1 if the policy no longer has it.
func (r *Result) ruleIndexOf(m *fettlev1alpha1.Maintenance) int {
	return ruleIndex(r.policy, m.Spec.Repair.Rule)
}

func ruleIndex(p *fettlev1alpha1.RepairPolicy, name string) int {
	return slices.IndexFunc(p.Spec.Rules, func(r fettlev1alpha1.RepairRule) bool { return r.Name == name })
}

func isPlanned(rule *fettlev1alpha1.RepairRule) bool {
	return rule.Urgency == fettlev1alpha1.UrgencyPlanned
}

func rankOf(rule *fettlev1alpha1.RepairRule) planner.Rank {
	return planner.RankOf(!isPlanned(rule), rule.FinishJobs || rule.WhenIdle)
}

func onlyQuarantines(rule *fettlev1alpha1.RepairRule) bool {
	return !isPlanned(rule) && len(rule.Steps) > 0 && rule.Steps[0].Quarantine != nil
}

// readsCondition reports whether an entry of a rule's when is about a condition. It is false for the empty name.
func readsCondition(entry *fettlev1alpha1.FaultMatch, name string) bool {
	return name != "" && entry.Condition == name
}

// standsFor reports whether a matched fault may be that of a check. A condition stands for all checks.
func standsFor(fault *faults.Match, check string) bool {
	return fault.Trigger.Check == check || fault.Trigger.Condition != ""
}

// isWithin reports whether a time is set, and less than a duration ago.
func (e *evaluation) isWithin(t *metav1.Time, d time.Duration) bool {
	return t != nil && e.Now.Sub(t.Time) < d
}

// isAfterResume reports whether a time follows the last resume of the policy, if any. Earlier events no longer count.
func (e *evaluation) isAfterResume(t time.Time) bool { return t.After(e.earlier.Resumed.Time) }

// ReachOf returns the jobs that a Maintenance may evict, if it evicts any. Only a repair can spare some, unless its policy protects
// no pod.
func ReachOf(m *fettlev1alpha1.Maintenance, h faults.Health, now time.Time) gpupods.Reach {
	evictsJobs := m.Spec.Repair != nil && maintenance.RankOf(m) == planner.RankNow
	if !evictsJobs || eviction.OwnJobs(m.Spec.PodNonInterruptLabels).ProtectsNothing() {
		return gpupods.Reach{}
	}
	return gpupods.ReachOf(m.Spec.Repair.When, h, now)
}

// AwaitsSoundJobs reports whether a repair that would evict broken jobs waits for others. Its node is closed meanwhile.
func AwaitsSoundJobs(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && maintenance.RankOf(m) == planner.RankNow && !m.Finished() && waitReasonOf(m) == planner.NonInterruptPodsRunning
}
