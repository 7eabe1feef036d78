package repair

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// outcome is what the repairs of an incident have achieved.
type outcome uint8

const (
	untried outcome = iota
	beingTried
	cured
	notCured
)

// evaluateTrial finds the trial of an incident and its result. A cure stops counting when it has failed more often than it has worked.
func (e *evaluation) evaluateTrial(in *incident) {
	var started []*fettlev1alpha1.Maintenance
	present := map[string]*occurrence{}
	hasStep := false
	for _, o := range in.members {
		if o.repair == nil || !maintenance.IsResumed(o.repair) {
			o.incident = in
		}
		if !o.hasEnded() {
			present[o.name] = o
			hasStep = hasStep || canBeTried(e.rule(o.rule))
		}
		if o.repair != nil && e.hasBegunSteps(o.repair) {
			started = append(started, o.repair)
		}
	}
	slices.SortFunc(started, e.furthestFirst)
	byNode := map[string]outcome{}
	for _, m := range started {
		if result := in.outcomeOf(m, present[m.Spec.NodeName]); result != untried {
			byNode[m.Spec.NodeName] = result
			in.trial = cmp.Or(in.trial, m.Spec.NodeName)
		}
		if !m.Finished() {
			in.quota.Free--
		}
	}
	count := map[outcome]int{}
	for _, result := range byNode {
		count[result]++
	}
	in.hasDrained = len(started) > 0
	switch {
	case !hasStep:
		in.result = notCured
	case count[cured] >= max(count[notCured], 1):
		in.result = cured
	case byNode[in.trial] != cured:
		in.result = byNode[in.trial]
	default:
		in.result = notCured
	}
	in.quota.Free += 1 + count[cured]
	in.quota.Wait = in.wait()
}

// hasBegunSteps reports whether a repair has started a step, or is admitted and about to.
func (e *evaluation) hasBegunSteps(m *fettlev1alpha1.Maintenance) bool {
	if hasStartedStep(m) {
		return true
	}
	return e.isActive(m) && !m.Finished() && !maintenance.OnlyQuarantines(m)
}

// canBeTried reports whether the first step of a rule runs in an incident.
func canBeTried(rule *fettlev1alpha1.RepairRule) bool {
	return len(rule.Steps) > 0 && !onlyQuarantines(rule) && !maintenance.ReportsHost(rule.Steps[0].Provider)
}

// outcomeOf returns what a repair that has started shows. now is the fault that its node has now, or nil.
func (in *incident) outcomeOf(m *fettlev1alpha1.Maintenance, now *occurrence) outcome {
	switch {
	case in.leavesHost(m):
		return notCured
	case !m.Finished():
		return beingTried
	case hasReturnedHealthy(m):
		return outcomeAfterReturn(m, now)
	case m.Status.Reason == string(planner.Storm):
		return notCured
	case endedInQuarantine(m) && maintenance.Acted(m):
		return notCured
	}
	return untried
}

// leavesHost reports whether a repair has reported its host to the provider, or has deleted a node of the incident's rack. Another
// host shows nothing about what the nodes share.
func (in *incident) leavesHost(m *fettlev1alpha1.Maintenance) bool {
	deletedFromRack := in.rack != "" && !maintenance.DeletionTime(m).IsZero()
	return deletedFromRack || maintenance.HasReportedHost(m)
}

// hasReturnedHealthy reports whether a repair has succeeded, or its node was only late and has recovered.
func hasReturnedHealthy(m *fettlev1alpha1.Maintenance) bool {
	cameBackLate := maintenance.Recovered(m) && maintenance.FailedWhileAway(m)
	return succeeded(m) || cameBackLate
}

// outcomeAfterReturn is outcomeOf for a repair whose node has returned healthy. A relapse continues the trial with the next step.
func outcomeAfterReturn(m *fettlev1alpha1.Maintenance, now *occurrence) outcome {
	if now == nil {
		return cured
	}
	hasNextStep := !now.needsReboot() && lastStep(m)+1 < len(m.Spec.Steps)
	nextHasFailed := now.repair != nil && now.repair.Finished()
	if hasNextStep && !nextHasFailed {
		return beingTried
	}
	return notCured
}

// furthestFirst orders repairs by their first action, and those without one by their admission.
func (e *evaluation) furthestFirst(a, b *fettlev1alpha1.Maintenance) int {
	never := &metav1.Time{Time: e.Now.Add(time.Hour)}
	acted := func(m *fettlev1alpha1.Maintenance) (at *metav1.Time) {
		for i := range m.Status.Attempts {
			at = cmp.Or(at, m.Status.Attempts[i].ActionTime)
		}
		return cmp.Or(at, never)
	}
	return cmp.Or(acted(a).Compare(acted(b).Time), cmp.Or(a.Status.StartTime, never).Compare(cmp.Or(b.Status.StartTime, never).Time), cmp.Compare(a.Name, b.Name))
}
