package repair

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/record"
)

// occurrence is one fault of one node that a rule has matched.
type occurrence struct {
	harm.Onset
	node string
	// repair is nil if the fault has none yet.
	repair *fettlev1alpha1.Maintenance
	// past is true if the fault was a part of an incident, and ended by itself a while ago.
	past bool
}

func (o occurrence) isPast() bool { return o.past }

func (o occurrence) isOpen() bool { return o.repair == nil || !o.repair.Finished() }

// incident is a fault that has begun on many nodes at once. One node is tried, and the others follow only if that has cured it.
type incident struct {
	// suspected is true while the fault has reached too few nodes, but more may be about to follow.
	suspected bool
	// quota limits the repairs that may start. It does not apply once cured is true.
	quota planner.Quota
	cured bool
	// trial is the repair that may continue, or nil.
	trial *fettlev1alpha1.Maintenance
}

// detectSharedCauses finds the incidents of each urgent rule. faults has the present matches of each rule by node name.
func (e *evaluation) detectSharedCauses(faults []map[string]*maintenance.Fault) {
	for i := range e.policy.Spec.Rules {
		rule := &e.policy.Spec.Rules[i]
		if isPlanned(rule) || e.limits.SharedCause == 0 || len(faults[i]) == 0 {
			continue
		}
		byFault := e.occurrencesOf(rule, faults[i])
		for _, fault := range slices.SortedFunc(maps.Keys(byFault), compareFaults) {
			all := byFault[fault]
			slices.SortFunc(all, func(a, b occurrence) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.node, b.node)) })
			e.suspectIncident(i, all)
			for _, members := range incidentsIn(all, e.limits.SharedCause) {
				e.addIncident(i, members)
			}
		}
	}
}

func compareFaults(a, b harm.Fault) int {
	return cmp.Or(cmp.Compare(a.Check, b.Check), cmp.Compare(a.Reason, b.Reason))
}

// occurrencesOf returns the present faults of a rule and those of its recent repairs, since the last resume.
func (e *evaluation) occurrencesOf(rule *fettlev1alpha1.RepairRule, faults map[string]*maintenance.Fault) map[harm.Fault][]occurrence {
	byFault := map[harm.Fault][]occurrence{}
	add := func(o occurrence) {
		if o.Since.After(e.earlier.Resumed.Time) {
			byFault[o.Fault] = append(byFault[o.Fault], o)
		}
	}
	requested := map[string]bool{}
	for _, m := range e.owned {
		if m.Spec.Repair.Rule != rule.Name {
			continue
		}
		past := !e.isRecent(m)
		if onlyWaited := maintenance.HasSharedCause(m) && m.Status.StartTime == nil; past && !onlyWaited {
			continue
		}
		node := m.Spec.NodeName
		onset, found := decode[harm.Onset](m, fettlev1alpha1.SharedCauseAnnotation)
		switch {
		case found:
		case m.Status.Trigger != nil:
			onset = onsetOf(m.Status.Trigger)
		case faults[node] != nil && !m.Finished():
			onset = onsetOf(&faults[node].Trigger)
		}
		requested[node] = requested[node] || !m.Finished()
		add(occurrence{onset, node, m, past})
	}
	for node, fault := range faults {
		if !requested[node] {
			add(occurrence{Onset: onsetOf(&fault.Trigger), node: node})
		}
	}
	return byFault
}

func onsetOf(t *fettlev1alpha1.Trigger) harm.Onset {
	return harm.Onset{Fault: harm.FaultOf(t), Since: t.Since.UTC()}
}

// isRecent reports whether a repair still shows that its node had a fault. Nodes do not recover at the same moment, so one whose
// fault has ended by itself counts for a little longer.
func (e *evaluation) isRecent(m *fettlev1alpha1.Maintenance) bool {
	if !m.Finished() || m.Quarantines() {
		return true
	}
	ends := m.Status.EndTime.Add(harm.RecentTime)
	if m.Status.StartTime == nil {
		ends = m.Status.EndTime.Add(harm.SameTime)
	}
	e.dueAt(ends)
	return ends.After(e.Now)
}

// incidentsIn returns the members of each open incident among the sorted occurrences of one fault. An incident is a burst on at
// least limit nodes, with its stragglers and the relapses of its nodes. Once most of them have recovered, the few that keep the
// fault have their own.
func incidentsIn(all []occurrence, limit int) (incidents [][]occurrence) {
	type burst struct{ first, end int }
	var bursts []burst
	inWindow := map[string]int{}
	first := 0
	for i, o := range all {
		inWindow[o.node]++
		for ; o.Since.Sub(all[first].Since) > harm.SameTime; first++ {
			inWindow[all[first].node]--
			if inWindow[all[first].node] == 0 {
				delete(inWindow, all[first].node)
			}
		}
		switch last := len(bursts) - 1; {
		case len(inWindow) < limit:
		case last >= 0 && first < bursts[last].end:
			bursts[last].end = i + 1
		default:
			bursts = append(bursts, burst{first, i + 1})
		}
	}
	end := len(all)
	for _, b := range slices.Backward(bursts) {
		remaining := slices.DeleteFunc(slices.Clone(all[b.first:b.end]), occurrence.isPast)
		if len(remaining) < limit && 2*len(remaining) < b.end-b.first {
			continue
		}
		members := slices.Clone(all[b.first:b.end])
		for _, o := range all[b.end:end] {
			isRelapse := slices.ContainsFunc(members, func(earlier occurrence) bool { return earlier.node == o.node })
			if isRelapse || o.Since.Sub(all[b.end-1].Since) <= harm.SameTime {
				members = append(members, o)
			}
		}
		if slices.ContainsFunc(remaining, occurrence.isOpen) {
			incidents = append(incidents, slices.DeleteFunc(members, occurrence.isPast))
		}
		end = b.first
	}
	return incidents
}

// suspectIncident delays the second repair of a fault that is spreading, because checks do not notice a shared one at the same
// moment. The delay follows the pace so far.
func (e *evaluation) suspectIncident(rule int, all []occurrence) {
	const maxDelay = 2 * time.Minute
	latest := all[len(all)-1]
	recent := all[slices.IndexFunc(all, func(o occurrence) bool { return latest.Since.Sub(o.Since) <= harm.SameTime }):]
	delay := min(3*latest.Since.Sub(recent[0].Since), maxDelay)
	spreads := slices.ContainsFunc(recent, func(o occurrence) bool { return o.node != latest.node })
	if !spreads || e.Now.Sub(latest.Since).Abs() >= delay || int(e.Status.Nodes) < e.limits.SharedCause {
		return
	}
	e.dueAt(latest.Since.Add(delay))
	in, _ := e.newIncident(rule, recent)
	in.suspected = true
	in.quota.Wait.Detail = latest.Reason + " has just begun on another node too; waiting to see whether more follow"
}

// newIncident evaluates the repairs of an incident. failed is true if they have not cured the fault.
func (e *evaluation) newIncident(rule int, members []occurrence) (_ *incident, failed bool) {
	cures, failures, trials := e.outcomesOf(members)
	in := &incident{cured: cures > 0 && cures >= failures, quota: planner.Quota{Wait: planner.Wait{Reason: planner.SharedCause}}}
	if failures == 0 {
		in.quota.Free = 1 - len(trials)
	}
	if failures == 0 && len(trials) > 0 {
		in.trial = slices.MinFunc(trials, furthestFirst)
	}
	for _, o := range members {
		e.incidents[ruleOnNode{rule, o.node}] = in
	}
	return in, failures > 0
}

// addIncident evaluates an incident, marks its repairs and reports it.
func (e *evaluation) addIncident(rule int, members []occurrence) {
	in, failed := e.newIncident(rule, members)
	nodes := map[string]bool{}
	for _, o := range members {
		nodes[o.node] = true
		m := o.repair
		unmarked := m != nil && m.Annotations[fettlev1alpha1.SharedCauseAnnotation] == ""
		if unmarked && (!m.Finished() || m.Quarantines()) {
			e.Annotations = append(e.Annotations, Annotation{m, fettlev1alpha1.SharedCauseAnnotation, record.Encode(o.Onset)})
		}
	}
	status := &e.Status.Rules[rule]
	outcome := "repairs one of them first"
	if failed {
		outcome = "has not cured it, and takes no more of them; they return when the fault ends"
	}
	in.quota.Wait.Detail = fmt.Sprintf("%s began on %d nodes from %s; rule %s %s", members[0].Reason, len(nodes), members[0].Since.UTC().Format(time.RFC3339), status.Name, outcome)
	if !in.cured && !status.Storm {
		status.SharedCause += int32(len(nodes))
		e.sharedCauses = append(e.sharedCauses, in.quota.Wait.Detail)
	}
}

// outcomesOf counts the repairs that have cured their node and those that have not, and returns the unfinished ones.
func (e *evaluation) outcomesOf(members []occurrence) (cured, failed int, trials []*fettlev1alpha1.Maintenance) {
	relapsed := map[string]bool{}
	for _, o := range slices.Backward(members) {
		switch m := o.repair; {
		case m == nil:
		case m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded && relapsed[o.node]:
			failed++
		case m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded, maintenance.Recovered(m) && maintenance.FailedWhileAway(m):
			cured++
		case m.Status.Phase == fettlev1alpha1.MaintenanceQuarantined && m.Status.Reason != maintenance.DrainTimedOut:
			failed++
		case e.hasNode(m):
			trials = append(trials, m)
		}
		relapsed[o.node] = true
	}
	return cured, failed, trials
}

func furthestFirst(a, b *fettlev1alpha1.Maintenance) int {
	progress := func(m *fettlev1alpha1.Maintenance) int {
		return slices.Index([]bool{maintenance.Acted(m), m.Finished(), m.Active(), true}, true)
	}
	return cmp.Or(progress(a)-progress(b), strings.Compare(a.Name, b.Name))
}

// ruleOnNode is the index of a rule and the name of a node.
type ruleOnNode struct {
	rule int
	node string
}

// incidentOf returns the incident that limits a repair, or nil. A node that has waited in quarantine for its drain stays the trial.
func (r *Result) incidentOf(m *fettlev1alpha1.Maintenance) *incident {
	in := r.incidents[ruleOnNode{ruleIndex(r.policy, m.Spec.Repair.Rule), m.Spec.NodeName}]
	if in == nil || in.cured || maintenance.SeenDuringWork(m) {
		return nil
	}
	if in.trial != nil && in.trial.Spec.NodeName == m.Spec.NodeName || in.suspected && m.Active() {
		return nil
	}
	return in
}
