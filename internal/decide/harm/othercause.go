package harm

import (
	"cmp"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// faultyNode is a node that has one fault, or has had a repair for it.
type faultyNode struct {
	name string
	// began has each beginning of the fault.
	began   []time.Time
	history []*fettlev1alpha1.Maintenance
	plans   func() []fettlev1alpha1.PlannedWork
}

// nodesWith returns each node with a fault once. Only its first call reads the fleet.
func (f *Fleet) nodesWith(fault faults.Fault) []faultyNode {
	if f.byFault == nil {
		f.byFault = f.indexFaults()
	}
	return f.byFault[fault]
}

func (f *Fleet) indexFaults() map[faults.Fault][]faultyNode {
	byFault := map[faults.Fault][]faultyNode{}
	for _, node := range f.Nodes {
		name := node.Name
		began := map[faults.Fault][]time.Time{}
		for _, o := range f.onsets(node) {
			began[o.Fault] = append(began[o.Fault], o.Since)
		}
		history := f.History(name)
		for _, m := range history {
			if t := m.Status.Trigger; t != nil {
				fault := faults.OfTrigger(t)
				began[fault] = append(began[fault], t.Since.Time)
			}
		}
		for fault, times := range began {
			plans := sync.OnceValue(func() []fettlev1alpha1.PlannedWork { return f.Plans(name) })
			byFault[fault] = append(byFault[fault], faultyNode{name: name, began: times, history: history, plans: plans})
		}
	}
	return byFault
}

// hasOtherCause reports whether nodes that the work has not touched got the same fault at about the same time. It uses the
// time of the fault, or the harmed nodes would excuse each other after RecentTime. A single such node may have a recurring fault of
// its own, so it excuses only a few.
func (f *Fleet) hasOtherCause(o faults.Onset, c Cause) bool {
	isSameTime := func(began time.Time) bool { return began.Sub(o.Since).Abs() <= spread.SameTime }
	witnesses := 0
	for _, n := range f.nodesWith(o.Fault) {
		if slices.ContainsFunc(n.began, isSameTime) && !n.followsPlannedWork(o.Since) && !c.Touched(n.name, o.Since.Add(-RecentTime)) {
			if witnesses++; witnesses > 1 {
				return true
			}
		}
	}
	return witnesses == 1 && c.Excused(o.Fault) < Limit
}

// followsPlannedWork reports whether a fault that began on a node at about a time may count against any planned work. Two pools
// often get one change from different NodeWrights, which must not excuse each other.
func (n faultyNode) followsPlannedWork(began time.Time) bool {
	precedes := func(started time.Time, ended *metav1.Time) bool {
		return started.Before(began.Add(spread.SameTime)) && (ended == nil || began.Sub(ended.Time) <= LateTime+spread.SameTime)
	}
	afterRollout := slices.ContainsFunc(n.plans(), func(w fettlev1alpha1.PlannedWork) bool {
		a := w.Admission
		runsOrSucceeded := a != nil && (a.Outcome == "" || a.Closed != nil)
		return w.Maintenance == nil && runsOrSucceeded && precedes(a.Picked.Time, a.Closed)
	})
	return afterRollout || slices.ContainsFunc(n.history, func(m *fettlev1alpha1.Maintenance) bool {
		s := &m.Status
		acted := maintenance.Acted(m) && s.StartTime != nil
		return acted && maintenance.AnswersForHarm(m) && precedes(s.StartTime.Time, cmp.Or(s.ReleaseTime, s.EndTime))
	})
}
