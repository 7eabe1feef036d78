package promises

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// repair is what a repair has done. It outlives the Maintenance.
type repair struct {
	work
	// acted is true once a step has begun.
	acted bool
	// ended is when it first had a final phase, or zero.
	ended time.Time
	phase fettlev1alpha1.MaintenancePhase
}

// repairLog remembers all repairs. It supports one RepairPolicy.
type repairLog struct {
	byName map[string]repair
	// reset has the last time at which each node was released or deleted.
	reset map[string]time.Time
	// lastResume is the latest time at which a resume may have taken effect.
	lastResume time.Time
	// shared has the repairs whose fault surely had a shared cause.
	shared sets.Set[string]
}

func newRepairLog() *repairLog {
	return &repairLog{byName: map[string]repair{}, reset: map[string]time.Time{}, shared: sets.New[string]()}
}

func (l *repairLog) record(h *history, e event) {
	switch e := e.(type) {
	case written:
		if m, is := e.object.(*fettlev1alpha1.Maintenance); is && m.Spec.Repair != nil {
			l.update(h, m)
		}
		if o, is := e.object.(*fettlev1alpha1.Operation); is && o.Spec.Action == fettlev1alpha1.ActionResume {
			l.lastResume = time.Now()
		}
	case released:
		l.reset[e.Spec.NodeName] = time.Now()
	case nodeDeleted:
		l.reset[e.Name] = time.Now()
	case Tick:
		l.noteShared(h)
	}
}

func (l *repairLog) noteShared(h *history) {
	for name, m := range h.now().maintenances {
		hasNode := m.Spec.Repair != nil && m.Spec.Urgency == fettlev1alpha1.UrgencyUrgent && (m.Active() || m.Quarantines())
		isOwn := func(o onset) bool {
			return o.node == m.Spec.NodeName && o.at.Before(m.Status.StartTime.Add(time.Second))
		}
		if hasNode && !l.shared.Has(name) && !h.now().Outage && slices.ContainsFunc(h.sharing(repairedFault(m)), isOwn) {
			l.shared.Insert(name)
		}
	}
}

func (l *repairLog) update(h *history, m *fettlev1alpha1.Maintenance) {
	r := l.byName[m.Name]
	if !r.ended.IsZero() || m.Status.StartTime == nil {
		return
	}
	r.work = h.now().maintenanceWork(m)
	r.phase = m.Status.Phase
	for _, a := range m.Status.Attempts {
		r.acted = r.acted || a.ActionTime != nil
	}
	if m.Finished() {
		r.ended = time.Now()
	}
	l.byName[m.Name] = r
}

// isFailedRepair is false for a repair that has only timed out in its drain, and continues later, and for a relapse, which runs no step.
func isFailedRepair(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && m.Quarantines() && !m.Spec.Released && m.Status.Reason != "DrainTimedOut" && m.Status.Reason != "Relapse"
}

// count counts the matching repairs of the policy of some work, except that work.
func (l *repairLog) count(w work, matches func(repair) bool) (count int) {
	for name, r := range l.byName {
		if name != w.Maintenance && r.policy == w.policy && matches(r) {
			count++
		}
	}
	return count
}

// mayWaitForRate reports whether a policy has any reason to wait for maxPerHour.
func (l *repairLog) mayWaitForRate(s *state, policy string) bool {
	recent := l.count(work{policy: policy}, func(r repair) bool { return r.steps && (r.ended.IsZero() || time.Since(r.ended) < time.Hour) })
	return s.reaches(recent, s.limitsOf(policy).MaxPerHour)
}
