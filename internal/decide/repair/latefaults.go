package repair

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/record"
)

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
	case !endedInQuarantine(m):
		return m.Status.EndTime.Time
	}
	return time.Time{}
}
