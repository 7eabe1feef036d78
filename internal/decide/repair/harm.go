package repair

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/record"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// cause is what Maintenances have in common if one halt stops them: a rule, or the reason of planned requests. Urgent requests
// have the zero cause.
type cause struct{ policy, rule, reason string }

func causeOf(m *fettlev1alpha1.Maintenance) cause {
	switch r := m.Spec.Repair; {
	case r != nil:
		return cause{policy: r.Policy, rule: r.Rule}
	case maintenance.IsUrgent(m):
		return cause{}
	}
	return cause{reason: m.Spec.Reason}
}

// SameCause reports whether one halt would stop two Maintenances.
func SameCause(a, b *fettlev1alpha1.Maintenance) bool {
	return causeOf(a) != cause{} && causeOf(a) == causeOf(b)
}

// Annotation is a change of a Maintenance's metadata. An empty Value removes the key.
type Annotation struct {
	Maintenance *fettlev1alpha1.Maintenance
	Key, Value  string
}

// decode reads an annotation that has JSON, and reports whether it is valid.
func decode[T any](m *fettlev1alpha1.Maintenance, key string) (none T, found bool) {
	stored := m.Annotations[key]
	if stored == "" { // before value is allocated, because each pass reads the whole history
		return none, false
	}
	var value T
	err := json.Unmarshal([]byte(stored), &value)
	return value, err == nil
}

// ObserveLateFaults finds the faults that have followed planned Maintenances. It returns the annotations that must be written, and
// puts copies that have them into History.
func (f Fleet) ObserveLateFaults(nodes *harm.Fleet) (changes []Annotation) {
	if f.Restoring || f.HarmMissing { // a node whose Maintenance is still missing would count as untouched
		return nil
	}
	excused := excuses{}
	for _, history := range f.History {
		for _, m := range history {
			excused.add(m, 1)
		}
	}
	for _, history := range f.History {
		for i, m := range history {
			value, watched := f.lateFaultAfter(m, nodes, excused)
			if !watched || value == m.Annotations[fettlev1alpha1.LateFaultAnnotation] {
				continue
			}
			changes = append(changes, Annotation{m, fettlev1alpha1.LateFaultAnnotation, value})
			history[i] = m.DeepCopy()
			metav1.SetMetaDataAnnotation(&history[i].ObjectMeta, fettlev1alpha1.LateFaultAnnotation, value)
			excused.add(m, -1)
			excused.add(history[i], 1)
		}
	}
	return changes
}

// excuses counts the late faults that are excused.
type excuses map[excuse]int

type excuse struct {
	cause cause
	fault harm.Fault
}

// add changes the count for the late fault of a Maintenance, if that is excused.
func (e excuses) add(m *fettlev1alpha1.Maintenance, delta int) {
	if late, _ := decode[harm.Record](m, fettlev1alpha1.LateFaultAnnotation); late.Excused && causeOf(m) != (cause{}) {
		e[excuse{causeOf(m), late.Fault}] += delta
	}
}

// lateFaultAfter returns the LateFaultAnnotation that a Maintenance must have. watched is false if it can have none.
func (f Fleet) lateFaultAfter(m *fettlev1alpha1.Maintenance, nodes *harm.Fleet, excused excuses) (value string, watched bool) {
	returned := returnTime(m)
	if returned.IsZero() || maintenance.IsUrgent(m) {
		return "", false
	}
	name := m.Spec.NodeName
	late, found := decode[harm.Record](m, fettlev1alpha1.LateFaultAnnotation)
	if !found && nodes.Watches(returned) {
		if node := nodes.Nodes()[name]; node != nil && node.UID == m.Status.NodeUID {
			late, found = nodes.FindLate(node, m.Status.StartTime.Time, returned, cmp.Or(m.Status.Admission, &fettlev1alpha1.Admission{}).KnownFaults)
			found = found && late.Since.After(m.Status.StartTime.Time) // times have whole seconds
		}
	}
	if !found {
		return "", true
	}
	late, keep := nodes.Update(name, late, f.causeLike(m, excused))
	if !keep {
		return "", true
	}
	return record.Encode(late), true
}

// causeLike describes the Maintenances that have the cause of one.
func (f Fleet) causeLike(m *fettlev1alpha1.Maintenance, excused excuses) harm.Cause {
	touched := func(node string, since time.Time) bool {
		return slices.ContainsFunc(f.History[node], func(other *fettlev1alpha1.Maintenance) bool {
			return SameCause(m, other) && maintenance.Acted(other) && (!other.Finished() || other.Status.EndTime.After(since))
		})
	}
	return harm.Cause{Touched: touched, Excused: func(fault harm.Fault) int { return excused[excuse{causeOf(m), fault}] }}
}

// returnTime returns when a node returned to service after the actions of a Maintenance, or zero.
func returnTime(m *fettlev1alpha1.Maintenance) time.Time {
	switch {
	case !m.Finished() || m.Status.StartTime == nil || !maintenance.Acted(m):
	case maintenance.Recovered(m):
		return m.Status.ReleaseTime.Time
	case m.Status.Phase != fettlev1alpha1.MaintenanceQuarantined:
		return m.Status.EndTime.Time
	}
	return time.Time{}
}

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
		if maintenance.Acted(m) && m.Status.StartTime != nil && !m.Status.StartTime.Time.Before(resumed) {
			work = append(work, harm.Work{Node: m.Spec.NodeName, NodeID: string(m.Status.NodeUID), Started: m.Status.StartTime.Time, Harm: f.harmOf(m)})
		}
	}
	return harm.Find(work, window)
}

// requestHalts returns the halts of planned requests by their reason.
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
