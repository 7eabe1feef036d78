package repair

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// This file has the limits that apply only if the spec of a policy sets them. The shipped policy sets none.
//
//   - limits.storm pauses a rule that matches too many nodes.
//   - limits.haltAfterFailures and limits.maxQuarantined halt the whole policy until it is resumed.
//   - limits.maxQuarantined also admits quarantines one after the other.

// setSpecLimits sets the limits that have no default.
func (l *Limits) setSpecLimits(set *fettlev1alpha1.RepairLimits, nodes int) {
	l.HaltAfterFailures = number(set.HaltAfterFailures, 0)
	if set.MaxQuarantined != nil {
		l.MaxQuarantined = scale(set.MaxQuarantined, "", nodes, 1)
	}
	storm := cmp.Or(set.Storm, &fettlev1alpha1.StormLimit{})
	if storm.Percent != nil || storm.AtLeast != nil {
		l.Storm = max(number(storm.AtLeast, spread.Few), nodes*number(storm.Percent, 20)/100+1)
	}
}

func (l *Limits) pausesRules() bool { return l.Storm > 0 }

func (l *Limits) haltsAfterFailures() bool { return l.HaltAfterFailures > 0 }

func (l *Limits) limitsQuarantines() bool { return l.MaxQuarantined > 0 }

// toleratedNodes returns on how many nodes limits.storm allows a fault. A fault on so few is no storm, however small its pool.
func (l *Limits) toleratedNodes() int { return max(l.Storm-1, 0) }

// pauseRules pauses the rules that match more nodes than limits.storm allows, until their cooldown has passed.
func (e *evaluation) pauseRules() {
	if !e.limits.pausesRules() {
		return
	}
	for i := range e.Status.Rules {
		status := &e.Status.Rules[i]
		switch {
		case isPlanned(e.rule(i)):
		case int(status.Matching) >= e.limits.Storm:
			status.Storm = true
		default:
			e.coolDownRule(status, e.rule(i))
		}
	}
}

// coolDownRule keeps a rule paused that was paused before, until its cooldown ends. As for a storm, silences shorten that.
func (e *evaluation) coolDownRule(status *fettlev1alpha1.RepairRuleStatus, rule *fettlev1alpha1.RepairRule) {
	before := e.policy.Status.Rules
	at := slices.IndexFunc(before, func(r fettlev1alpha1.RepairRuleStatus) bool { return r.Name == status.Name })
	if at < 0 || !before[at].Storm {
		return
	}
	matches := func(f harm.Fault) bool {
		found := maintenance.Health{Reporting: true, Checks: []fettlev1alpha1.HostCheck{{Check: f.Check, Reason: f.Reason, Status: planner.CheckFatal}}, Node: &corev1.Node{}}
		return found.Match(rule.When) != nil
	}
	wasSilenced := int(status.Matching)+len(e.nodesWithSilenced(matches)) >= e.limits.Storm
	ends := e.cooldownEnd(wasSilenced)
	if known := before[at].StormEnds; known != nil && known.Time.Before(ends) {
		ends = known.Time
	}
	if ends.After(e.Now) {
		status.Storm = true
		status.StormEnds = new(metav1.NewTime(ends))
		e.dueAt(ends)
	}
}

// reportStormOn shows in the status of a rule that one of its faults is a storm. With limits.storm, that field is the rule's pause.
func (e *evaluation) reportStormOn(rule int) {
	if !e.limits.pausesRules() {
		e.Status.Rules[rule].Storm = true
	}
}

// isPaused reports whether limits.storm has paused a rule.
func (r *Result) isPaused(rule int) bool { return r.limits.pausesRules() && r.Status.Rules[rule].Storm }

func (r *Result) pauseOf(rule int) planner.Wait {
	return planner.Wait{Reason: planner.Storm, Detail: "limits.storm has paused the rule " + r.policy.Name + "/" + r.Status.Rules[rule].Name}
}

// describePauses returns a message for each paused rule.
func (r *Result) describePauses() (messages []string) {
	for i := range r.Status.Rules {
		if r.isPaused(i) {
			messages = append(messages, "rule "+r.Status.Rules[i].Name+" is paused, because it matched more nodes than limits.storm allows"+reasons.FindSilence.Clause())
		}
	}
	return messages
}

// halt returns why the policy has reached a limit that its spec sets, or empty strings. Such a halt lasts until the policy is resumed.
func (e *evaluation) halt() (reason, message string) {
	if was := e.earlier.Halt; was.Reason != "" {
		return was.Reason, was.Message
	}
	resume := reasons.Plugin.Run("after you check the quarantined nodes", "repairs resume "+e.policy.Name).Clause()
	if failures, halts := e.tooManyFailures(); halts {
		return TooManyFailures, fmt.Sprintf("failed repairs in a row: %d", failures) + resume
	}
	if nodes, halts := e.tooManyQuarantined(); halts {
		return TooManyQuarantined, fmt.Sprintf("%d nodes were quarantined, and the limit is %d", nodes, e.limits.MaxQuarantined) + resume
	}
	return "", ""
}

// tooManyFailures reports whether limits.haltAfterFailures repairs in a row have failed since the last resume.
func (e *evaluation) tooManyFailures() (failures int, halts bool) {
	if !e.limits.haltsAfterFailures() {
		return 0, false
	}
	ended := slices.DeleteFunc(slices.Clone(e.ended), func(m *fettlev1alpha1.Maintenance) bool { return !e.earlier.Resumed.Before(m.Status.EndTime) })
	slices.SortFunc(ended, byEndTime)
	for _, m := range ended {
		switch {
		case m.Status.Reason == maintenance.DrainTimedOut:
		case succeeded(m):
			failures = 0
		case endedInQuarantine(m) && hasStartedStep(m):
			failures++
			if failures >= e.limits.HaltAfterFailures && e.canCauseHalt(m) {
				return failures, true
			}
		}
	}
	return failures, false
}

// tooManyQuarantined reports whether a quarantine since the last resume has exceeded limits.maxQuarantined.
func (e *evaluation) tooManyQuarantined() (nodes int, halts bool) {
	if !e.limits.limitsQuarantines() {
		return 0, false
	}
	quarantined := slices.DeleteFunc(slices.Clone(e.ended), func(m *fettlev1alpha1.Maintenance) bool { return !e.countsAsQuarantined(m) })
	return len(quarantined), len(quarantined) > e.limits.MaxQuarantined && slices.ContainsFunc(quarantined, e.canCauseHalt)
}

// canCauseHalt reports whether a repair has ended since the last resume and the policy's creation. Repairs from before the creation
// count towards a limit, but cannot cause the halt: a restore returns them in any order.
func (e *evaluation) canCauseHalt(m *fettlev1alpha1.Maintenance) bool {
	return e.earlier.Resumed.Before(m.Status.EndTime) && !m.Status.EndTime.Before(&e.policy.CreationTimestamp)
}

// countsAsQuarantined reports whether a repair counts against limits.maxQuarantined. A resume ends that for deleted nodes, because
// a user cannot release them.
func (e *evaluation) countsAsQuarantined(m *fettlev1alpha1.Maintenance) bool {
	if maintenance.DeletedInQuarantine(m) {
		return e.isWithin(m.Status.ReleaseTime, deletedNodesCount) && e.earlier.Resumed.Before(m.Status.ReleaseTime)
	}
	failed := func(m *fettlev1alpha1.Maintenance) bool {
		return e.owns(m) && m.Status.Reason != maintenance.DrainTimedOut
	}
	return m.Quarantines() && failed(m) && !e.repeatsQuarantine(m, failed)
}

// useQuarantineQuota lets one quarantine start, unless a repair has just been admitted.
func (e *evaluation) useQuarantineQuota() {
	e.quarantines = planner.Quota{Free: 1, Wait: planner.Wait{Reason: planner.MaxActive, Detail: "with limits.maxQuarantined, nodes are quarantined one after the other"}}
	for _, m := range e.owned {
		if e.isActive(m) && m.Status.StartTime == nil { // it has just been admitted
			e.quarantines.Free--
		}
	}
}

// quarantineQuota returns the quota that a repair needs if it only quarantines, or nil.
func (r *Result) quarantineQuota() *planner.Quota {
	if !r.limits.limitsQuarantines() {
		return nil
	}
	return &r.quarantines
}
