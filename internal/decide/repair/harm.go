package repair

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// cause is what Maintenances have in common if one halt stops them: a rule, or the reason of requests. An urgent request for
// one node has the zero cause.
type cause struct{ policy, rule, reason string }

// canHalt reports whether a halt can stop the Maintenances that have a cause.
func (c cause) canHalt() bool { return c != cause{} }

func causeOf(m *fettlev1alpha1.Maintenance) cause {
	switch r := m.Spec.Repair; {
	case r != nil:
		return cause{policy: r.Policy, rule: r.Rule}
	case !maintenance.AnswersForHarm(m):
		return cause{}
	}
	return cause{reason: m.Spec.Reason}
}

// SameCause reports whether one halt would stop two Maintenances.
func SameCause(a, b *fettlev1alpha1.Maintenance) bool {
	return causeOf(a).canHalt() && causeOf(a) == causeOf(b)
}

// mayMissHarm reports whether a Maintenance that has harmed its node may be missing from History for now.
func (f Fleet) mayMissHarm() bool { return f.Restoring || f.HarmMissing }

// RecordsHarm reports whether a halt may depend on a finished Maintenance.
func RecordsHarm(m *fettlev1alpha1.Maintenance) bool {
	return m.Finished() && Fleet{}.harmOf(m) != ""
}

// harmOf describes what a Maintenance has done to its node, or returns "".
func (f Fleet) harmOf(m *fettlev1alpha1.Maintenance) string {
	isNode := func(n Node) bool { return n.Node.UID == m.Status.NodeUID }
	switch {
	case m.Status.Reason == maintenance.NodeLost:
		return "deleted"
	case maintenance.AnswersForNode(m) && !slices.ContainsFunc(f.Nodes, isNode): // its slot is free before its status shows that
		return "deleted"
	case m.Status.Harmed && !maintenance.Recovered(m):
		return "quarantined"
	}
	late, _ := decode[harm.Record](m, fettlev1alpha1.LateFaultAnnotation)
	return late.Describe()
}

// findHalt returns the halt of Maintenances that have one cause. Those that started before a resume do not count.
func (f Fleet) findHalt(all []*fettlev1alpha1.Maintenance, resumed time.Time, window int) harm.Halt {
	var work []harm.Work
	for _, m := range all {
		if hasRun(m) && !m.Status.StartTime.Time.Before(resumed) {
			work = append(work, harm.Work{Node: m.Spec.NodeName, NodeID: string(m.Status.NodeUID), Started: m.Status.StartTime.Time, Harm: f.harmOf(m)})
		}
	}
	return harm.Find(work, window)
}

// requestHalts returns the halts of requests by their reason.
func (f Fleet) requestHalts() map[string]harm.Halt {
	byReason := map[string][]*fettlev1alpha1.Maintenance{}
	for _, history := range f.History {
		for _, m := range history {
			if reason := causeOf(m).reason; reason != "" && m.Status.StartTime != nil {
				byReason[reason] = append(byReason[reason], m)
			}
		}
	}
	halts := map[string]harm.Halt{}
	for reason, started := range byReason {
		var resumed time.Time
		for _, m := range started {
			if next := m.Status.StartTime.Add(time.Second); maintenance.IsResumed(m) && next.After(resumed) {
				resumed = next
			}
		}
		halts[reason] = f.findHalt(started, resumed, harm.Window)
	}
	return halts
}

// requestWait returns the wait of a request during a halt, which may be empty.
func requestWait(m *fettlev1alpha1.Maintenance, halt harm.Halt) planner.Wait {
	if len(halt) == 0 || maintenance.Acted(m) {
		return planner.Wait{}
	}
	return planner.Wait{
		Reason: planner.Halted,
		Detail: "requests with the same reason have " + halt.String() + reasons.Plugin.Run("after you fix the cause", "resume maintenance/"+m.Name).Clause(),
	}
}

// Outdated returns the finished Maintenances that are no longer kept. A halt keeps those that cause it while it stops any work,
// because it would otherwise end with their age.
func (f Fleet) Outdated(requests []Request, results map[string]*Result) (all []*fettlev1alpha1.Maintenance) {
	halted := map[cause]bool{}
	for _, r := range requests {
		if r.Stop.Reason == planner.Halted {
			halted[causeOf(r.Maintenance)] = true
		}
	}
	for name, result := range results {
		for _, rule := range result.Status.Rules {
			if rule.Halted == NodesHarmed {
				halted[cause{policy: name, rule: rule.Name}] = true
			}
		}
	}
	for _, history := range f.History {
		for _, m := range maintenance.Outdated(history, f.Now) {
			if !halted[causeOf(m)] {
				all = append(all, m)
			}
		}
	}
	return all
}
