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
}

func (o occurrence) isOpen() bool { return o.repair == nil || !o.repair.Finished() }

// incident is a fault that has begun on many nodes at once. One node is tried, and the others follow only if that has cured it.
type incident struct {
	members []occurrence
	// quota limits the repairs that may start. It does not apply once cured is true.
	quota planner.Quota
	cured bool
	// failed is true if a repair has not cured the fault. trial is the repair that may continue, or nil.
	failed bool
	trial  *fettlev1alpha1.Maintenance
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
			for _, members := range incidentsIn(byFault[fault], e.limits.SharedCause) {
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
		if m.Spec.Repair.Rule != rule.Name || !e.isRecent(m) {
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
		add(occurrence{onset, node, m})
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
// fault has ended by itself counts for a little longer. Those that keep the fault after that have their own.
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

// incidentsIn returns the members of each incident among the occurrences of one fault. An incident begins with a burst on at least
// limit nodes. Later occurrences join it while any of the burst is open.
func incidentsIn(all []occurrence, limit int) (incidents [][]occurrence) {
	slices.SortFunc(all, func(a, b occurrence) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.node, b.node)) })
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
		if slices.ContainsFunc(all[b.first:b.end], occurrence.isOpen) {
			incidents = append(incidents, all[b.first:end])
		}
		end = b.first
	}
	return incidents
}

// addIncident evaluates an incident, and marks its repairs.
func (e *evaluation) addIncident(rule int, members []occurrence) {
	in := &incident{members: members}
	cured, failed, trials := e.outcomesOf(members)
	in.cured = cured > 0 && cured >= failed
	in.failed = failed > 0 && !in.cured
	if len(trials) > 0 && !in.failed {
		in.trial = slices.MinFunc(trials, furthestFirst)
	}
	nodes := map[string]bool{}
	for _, o := range members {
		nodes[o.node] = true
		e.incidents[ruleOnNode{rule, o.node}] = in
		m := o.repair
		unmarked := m != nil && m.Annotations[fettlev1alpha1.SharedCauseAnnotation] == ""
		if unmarked && (!m.Finished() || m.Quarantines()) {
			e.Annotations = append(e.Annotations, Annotation{m, fettlev1alpha1.SharedCauseAnnotation, record.Encode(o.Onset)})
		}
	}
	message := fmt.Sprintf("%s began on %d nodes from %s, so rule %s tries one node first", members[0].Reason, len(nodes), members[0].Since.UTC().Format(time.RFC3339), e.Status.Rules[rule].Name)
	in.quota.Free = 1 - len(trials)
	if in.failed {
		in.quota.Free = 0
		message += ". That did not cure it. The nodes return when the fault ends"
	}
	in.quota.Wait = planner.Wait{Reason: planner.SharedCause, Detail: message}
	if status := &e.Status.Rules[rule]; !in.cured && !status.Storm {
		status.SharedCause += int32(len(nodes))
		e.sharedCauses = append(e.sharedCauses, message)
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
	if in == nil || in.cured || in.trial != nil && in.trial.Spec.NodeName == m.Spec.NodeName {
		return nil
	}
	return in
}
