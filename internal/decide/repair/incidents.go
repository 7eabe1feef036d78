package repair

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// incident is a fault that has begun on several nodes at once. One node is tried, and the others follow only if that has cured it.
type incident struct {
	faults.Onset
	members []*occurrence
	// rack is set if the incident is that of a rack. After a cure, its nodes follow at once, because they work only together.
	rack   string
	result outcome
	// trial is the node that is tried, or empty if that is yet to be chosen.
	trial string
	// hasDrained is true once any of its repairs has started, and so may have evicted a job.
	hasDrained bool
	// quota is one more than the cured nodes, so that the groups double.
	quota planner.Quota
}

// has reports whether there is an incident, and its repairs have achieved this result.
func (in *incident) has(result outcome) bool { return in != nil && in.result == result }

// lacksCure reports whether there is an incident, and no repair has cured it so far.
func (in *incident) lacksCure() bool { return in != nil && in.result != cured }

func (in *incident) isCuredRack() bool { return in.has(cured) && in.rack != "" }

// keepsJobsOn reports whether the repair of a node must evict no job. Only the trial may, until it has shown a cure.
func (in *incident) keepsJobsOn(node string) bool {
	if !in.lacksCure() {
		return false
	}
	anotherIsTried := in.hasDrained && in.trial != node
	return in.result == notCured || anotherIsTried
}

// explainsRelapse reports whether an incident looks like the trail of a job. That moves on to further nodes, and
// returns to the repaired ones. The time is limited, because the nodes may still be faulty.
func (in *incident) explainsRelapse(now time.Time, probation time.Duration) bool {
	if in == nil || now.Sub(in.Since) >= probation {
		return false
	}
	nodes := map[string]bool{}
	for _, o := range in.members {
		nodes[o.name] = true
	}
	return len(nodes) > spread.Few
}

// hasMovedOn reports whether an incident has had repairs on more than its first few nodes.
func (e *evaluation) hasMovedOn(in faults.Onset) bool {
	if e.nodesOfIncident == nil {
		e.nodesOfIncident = map[faults.Onset]sets.Set[string]{}
		for _, m := range e.owned {
			mark := IncidentOf(m)
			if e.nodesOfIncident[mark] == nil {
				e.nodesOfIncident[mark] = sets.New[string]()
			}
			e.nodesOfIncident[mark].Insert(m.Spec.NodeName)
		}
	}
	return e.nodesOfIncident[in].Len() > spread.Few
}

func (in *incident) wait() planner.Wait {
	reason := planner.SharedCause
	then := "one of them is tried first"
	switch in.result {
	case cured:
		reason = planner.MaxActive
		then = "a repair has cured it, and the others follow in doubling groups"
	case notCured:
		then = "no repair has cured it, so they keep their jobs"
	}
	where := "several nodes"
	if in.rack != "" {
		where += " of the rack " + in.rack
	}
	return planner.Wait{Reason: reason, Detail: fmt.Sprintf("%s began on %s from %s; %s", in.Reason, where, in.Since.Format(time.RFC3339), then)}
}

// detectIncidents finds the incidents of a fault since the last resume. Their repairs are marked with the incident's beginning, because
// a reboot gives the fault a new one.
func (e *evaluation) detectIncidents(fault faults.Fault) {
	all := slices.DeleteFunc(slices.Clone(e.occurrences[fault]), func(o *occurrence) bool {
		wasTakenOut := !o.hasEnded() && !e.counts(o)
		return wasTakenOut || !e.isAfterResume(o.Since)
	})
	all, hadFalseAlarms := e.withoutFalseAlarms(fault, all)
	began := make([]time.Time, len(all))
	for i, o := range all {
		began[i] = cmp.Or(e.knownIncident(o), o.fabricFault)
	}
	for _, b := range spread.Incidents(fault.Reason, all, (*occurrence).onset) {
		first := all[b.First].Since
		for _, known := range began[b.First:b.End] {
			if !known.IsZero() && known.Before(first) {
				first = known
			}
		}
		copy(began[b.First:], slices.Repeat([]time.Time{first}, b.End-b.First))
	}
	members := map[time.Time][]*occurrence{}
	for i, o := range all {
		if !began[i].IsZero() {
			members[began[i]] = append(members[began[i]], o)
		}
	}
	for _, since := range slices.SortedFunc(maps.Keys(members), time.Time.Compare) {
		if hadFalseAlarms[since] && len(spread.Incidents(fault.Reason, members[since], (*occurrence).onset)) == 0 {
			e.unmark(members[since])
			continue
		}
		byRack := e.splitByRack(members[since])
		for _, rack := range slices.Sorted(maps.Keys(byRack)) {
			in := &incident{Fault: fault, Since: since, members: byRack[rack], rack: rack}
			e.evaluateTrial(in)
			e.incidents = append(e.incidents, in)
		}
	}
}

// withoutFalseAlarms removes the occurrences that a silence has ended, and returns the beginnings of their incidents.
func (e *evaluation) withoutFalseAlarms(fault faults.Fault, all []*occurrence) (_ []*occurrence, incidents map[time.Time]bool) {
	wasInIncident := func(o *occurrence) bool { return o.hasEnded() && maintenance.HasSharedCause(o.repair) }
	if !slices.ContainsFunc(all, wasInIncident) {
		return all, nil
	}
	silenced := sets.New[string]()
	for _, n := range e.nodesWithSilenced(fault) {
		silenced.Insert(n.Node.Name)
	}
	incidents = map[time.Time]bool{}
	var others []*occurrence
	for _, o := range all {
		if wasInIncident(o) && silenced.Has(o.name) {
			incidents[IncidentOf(o.repair).Since.UTC()] = true
		} else {
			others = append(others, o)
		}
	}
	return others, incidents
}

// unmark lets the open repairs of a former incident continue as those of single nodes.
func (e *evaluation) unmark(members []*occurrence) {
	for _, o := range members {
		if m := o.repair; m != nil && isOpen(m) && maintenance.HasSharedCause(m) {
			e.Annotations = append(e.Annotations, Annotation{m, fettlev1alpha1.SharedCauseAnnotation, ""})
		}
	}
}

// IncidentOf returns the incident that a repair is marked with, or the zero value.
func IncidentOf(m *fettlev1alpha1.Maintenance) faults.Onset {
	mark, _ := decode[faults.Onset](m, fettlev1alpha1.SharedCauseAnnotation)
	return mark
}

// knownIncident returns the beginning of the incident that an occurrence is marked with, or to which it returns within probation.
func (e *evaluation) knownIncident(o *occurrence) (began time.Time) {
	for _, m := range e.History[o.name] {
		marked, found := e.markedIncident(m, o.Fault)
		switch {
		case !found:
		case m == o.repair:
			return marked
		case resetsHistory(m):
			began = time.Time{}
		case o.hasEnded() || isOpen(m):
		case e.returnsToIncident(o, m):
			began = marked
		default:
			began = time.Time{}
		}
	}
	return began
}

// markedIncident returns the beginning of the incident of a fault that a repair of the policy is marked with. A resume ends the mark.
func (e *evaluation) markedIncident(m *fettlev1alpha1.Maintenance, fault faults.Fault) (began time.Time, found bool) {
	if !e.owns(m) {
		return time.Time{}, false
	}
	mark, found := decode[faults.Onset](m, fettlev1alpha1.SharedCauseAnnotation)
	return mark.Since.UTC(), found && mark.Fault == fault && e.isAfterResume(mark.Since)
}

// returnsToIncident reports whether a fault is back within the probation of an earlier repair, whose incident has continued elsewhere.
func (e *evaluation) returnsToIncident(o *occurrence, earlier *fettlev1alpha1.Maintenance) bool {
	inProbation := o.Since.Sub(openUntil(earlier)) < e.probationOf(e.rule(o.rule))
	return inProbation && e.othersHadFault(o, earlier.CreationTimestamp.Time)
}

// othersHadFault reports whether another node has had the fault of an occurrence in an incident since a time. A node that goes on
// failing alone has a fault of its own.
func (e *evaluation) othersHadFault(o *occurrence, since time.Time) bool {
	return slices.ContainsFunc(e.occurrences[o.Fault], func(other *occurrence) bool {
		m := other.repair
		if other.name == o.name || m == nil {
			return false
		}
		return maintenance.HasSharedCause(m) && (isOpen(m) || openUntil(m).After(since))
	})
}

// reportIncidents marks the open repairs of incidents, and describes those for which no cure is known.
func (e *evaluation) reportIncidents() (descriptions []string) {
	for _, in := range e.incidents {
		nodes := 0
		for _, o := range in.members {
			if !e.isLimitedByIncident(o) {
				continue
			}
			if m := o.repair; m != nil && m.Annotations[fettlev1alpha1.SharedCauseAnnotation] == "" {
				e.Annotations = append(e.Annotations, Annotation{m, fettlev1alpha1.SharedCauseAnnotation, record.Encode(in.Onset)})
			}
			if in.lacksCure() && o.storm == nil {
				e.Status.Rules[o.rule].SharedCause++
				nodes++
			}
		}
		if nodes > 0 {
			descriptions = append(descriptions, fmt.Sprintf("%s (nodes: %d)", in.wait().Detail, nodes))
		}
	}
	return descriptions
}

// isLimitedByIncident reports whether a fault is present, is in an incident, and is the one that limits its rule on its node.
func (e *evaluation) isLimitedByIncident(o *occurrence) bool {
	return !o.hasEnded() && o.incident != nil && e.occurrenceOf(o.rule, o.name) == o
}
