package repair

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/record"
)

// ObserveLateFaults finds the faults that have followed Maintenances. It returns the annotations that must be written, and
// puts copies that have them into History.
func (f Fleet) ObserveLateFaults(nodes *harm.Fleet) (changes []Annotation) {
	if f.mayMissHarm() { // a node whose Maintenance is still missing would count as untouched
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
	fault faults.Fault
}

// add changes the count for the late fault of a Maintenance, if that is excused.
func (e excuses) add(m *fettlev1alpha1.Maintenance, delta int) {
	if late, _ := decode[harm.Record](m, fettlev1alpha1.LateFaultAnnotation); late.Excused && causeOf(m).canHalt() {
		e[excuse{causeOf(m), late.Fault}] += delta
	}
}

// lateFaultAfter returns the LateFaultAnnotation that a Maintenance must have. watched is false if it can have none.
func (f Fleet) lateFaultAfter(m *fettlev1alpha1.Maintenance, nodes *harm.Fleet, excused excuses) (value string, watched bool) {
	returned := returnTime(m)
	if returned.IsZero() || !maintenance.AnswersForHarm(m) {
		return "", false
	}
	late, found := decode[harm.Record](m, fettlev1alpha1.LateFaultAnnotation)
	if !found && nodes.Watches(returned) {
		late, found = findLateFault(m, nodes, returned)
	}
	if !found {
		return "", true
	}
	late, keep := nodes.Update(m.Spec.NodeName, late, f.causeLike(m, excused))
	if !keep {
		return "", true
	}
	return record.Encode(late), true
}

// findLateFault returns a fault that the node of a Maintenance has got since that started.
func findLateFault(m *fettlev1alpha1.Maintenance, nodes *harm.Fleet, returned time.Time) (_ harm.Record, found bool) {
	node := nodes.Node(m.Spec.NodeName)
	if node == nil || node.UID != m.Status.NodeUID {
		return harm.Record{}, false
	}
	started := m.Status.StartTime.Time
	late, found := nodes.FindLate(node, started, returned, cmp.Or(m.Status.Admission, &fettlev1alpha1.Admission{}).KnownFaults)
	return late, found && late.Since.After(started) // times have whole seconds
}

// causeLike describes the Maintenances that have the cause of one.
func (f Fleet) causeLike(m *fettlev1alpha1.Maintenance, excused excuses) harm.Cause {
	touched := func(node string, since time.Time) bool {
		return slices.ContainsFunc(f.History[node], func(other *fettlev1alpha1.Maintenance) bool {
			endedBefore := other.Finished() && !other.Status.EndTime.After(since)
			return !endedBefore && SameCause(m, other) && maintenance.Acted(other)
		})
	}
	return harm.Cause{Touched: touched, Excused: func(fault faults.Fault) int { return excused[excuse{causeOf(m), fault}] }}
}

// returnTime returns when a node returned to service after the actions of a Maintenance, or zero.
func returnTime(m *fettlev1alpha1.Maintenance) time.Time {
	switch {
	case !m.Finished() || !hasRun(m):
	case maintenance.Recovered(m):
		return m.Status.ReleaseTime.Time
	case !endedInQuarantine(m):
		return m.Status.EndTime.Time
	}
	return time.Time{}
}
