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
		if m := o.repair; m != nil && (hasStartedStep(m) || e.isActive(m) && !m.Finished() && !maintenance.OnlyQuarantines(m)) {
			started = append(started, m)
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
	case hasStep && count[cured] >= max(count[notCured], 1):
		in.result = cured
	case hasStep && byNode[in.trial] != cured:
		in.result = byNode[in.trial]
	default:
		in.result = notCured
	}
	in.quota.Free += 1 + count[cured]
	in.quota.Wait = in.wait()
}

// canBeTried reports whether the first step of a rule runs in an incident.
func canBeTried(rule *fettlev1alpha1.RepairRule) bool {
	return len(rule.Steps) > 0 && !onlyQuarantines(rule) && !maintenance.ReportsHost(rule.Steps[0].Provider)
}

// outcomeOf returns what a repair that has started shows. now is the fault that its node has now, or nil.
func (in *incident) outcomeOf(m *fettlev1alpha1.Maintenance, now *occurrence) outcome {
	s := &m.Status
	worked := succeeded(m) || maintenance.Recovered(m) && maintenance.FailedWhileAway(m)
	switch {
	case maintenance.HasReportedHost(m), in.rack != "" && !maintenance.DeletionTime(m).IsZero(): // another host shows nothing about what they share
		return notCured
	case !m.Finished():
		return beingTried
	case worked && now == nil:
		return cured
	case worked && !now.needsReboot() && lastStep(m)+1 < len(m.Spec.Steps) && (now.repair == nil || !now.repair.Finished()): // the relapse tries the next step
		return beingTried
	case worked, s.Reason == string(planner.Storm), endedInQuarantine(m) && maintenance.Acted(m):
		return notCured
	}
	return untried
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
