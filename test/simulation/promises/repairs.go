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

// repairLog remembers all repairs, and the halts that they call for. It supports one RepairPolicy.
type repairLog struct {
	byName map[string]repair
	// reset has the last time at which each node was released or deleted.
	reset map[string]time.Time
	// resumed is the last request to resume the policy, and succeeded the last success of a repair.
	resumed, succeeded time.Time
	// lastResume is the latest time at which a resume may have taken effect.
	lastResume time.Time
	// shared has the repairs whose fault surely had a shared cause.
	shared sets.Set[string]
	// failures counts the failed repairs since both.
	failures int
	// suspected has the limits that were just reached, and halts those that the controller has had the time to notice.
	suspected map[Protection]suspicion
	halts     map[Protection]bool
}

// suspicion becomes a halt if its reason holds for a while, and the policy is not recreated meanwhile.
type suspicion struct {
	at     time.Time
	policy string
	holds  func(*state) bool
}

func newRepairLog() *repairLog {
	return &repairLog{
		byName: map[string]repair{}, reset: map[string]time.Time{}, shared: sets.New[string](),
		suspected: map[Protection]suspicion{}, halts: map[Protection]bool{},
	}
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
	case requested:
		if e.Spec.Action == fettlev1alpha1.ActionResume {
			l.resumed = time.Now()
			l.failures = 0
			clear(l.suspected)
			clear(l.halts)
		}
	case Tick:
		l.confirm(h)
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
	switch {
	case r.phase == fettlev1alpha1.MaintenanceSucceeded:
		l.succeeded = time.Now()
		l.failures = 0
	case r.phase == fettlev1alpha1.MaintenanceQuarantined && isFailedRepair(m) && l.resumed.Before(h.horizon()):
		l.noteFailure(h.now(), r)
	}
}

// isFailedRepair is false for a repair that has only timed out in its drain, and continues later.
func isFailedRepair(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && m.Quarantines() && !m.Spec.Released && m.Status.Reason != "DrainTimedOut"
}

func (l *repairLog) noteFailure(now *state, r repair) {
	at := time.Now()
	limits := now.limitsOf(r.policy)
	if r.acted && time.Since(l.succeeded) > lag { // otherwise their order is open
		l.failures++
	}
	if limits.HaltAfterFailures != nil && r.acted && l.failures >= int(*limits.HaltAfterFailures) {
		l.suspected[HaltAfterFailures] = suspicion{at, r.policy, func(*state) bool { return l.succeeded.Before(at) }}
	}
	if now.countFailedRepairs()[r.node] > 1 { // the limit counts nodes
		return
	}
	l.suspected[MaxQuarantined] = suspicion{at, r.policy, func(s *state) bool {
		return s.reaches(len(s.countFailedRepairs())-1, limits.MaxQuarantined)
	}}
}

// countFailedRepairs counts them by node.
func (s *state) countFailedRepairs() map[string]int {
	counts := map[string]int{}
	for _, m := range s.maintenances {
		if isFailedRepair(m) {
			counts[m.Spec.NodeName]++
		}
	}
	return counts
}

func (l *repairLog) confirm(h *history) {
	for limit, suspected := range l.suspected {
		policy := h.now().repairPolicies[suspected.policy]
		if time.Since(suspected.at) < lag {
			continue
		}
		delete(l.suspected, limit)
		observable := func(s *state) bool {
			then := s.repairPolicies[suspected.policy]
			return !s.Outage && then != nil && then.UID == policy.UID
		}
		stayed := suspected.holds(h.now()) && h.always(suspected.at, func(s *state) bool { return !s.at.After(suspected.at) || suspected.holds(s) })
		if policy != nil && stayed && h.always(suspected.at.Add(-lag), observable) {
			l.halts[limit] = true
		}
	}
}

func haltedBy(limit Protection) func(*history, work) bool {
	return func(h *history, _ work) bool { return h.repairs.halts[limit] }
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

// mayHalt reports whether a policy has any reason to halt all its rules.
func (l *repairLog) mayHalt(s *state, policy string) bool {
	of := work{policy: policy}
	limits := s.limitsOf(policy)
	failed := func(r repair) bool { return r.phase == fettlev1alpha1.MaintenanceQuarantined }
	sinceResume := l.count(of, func(r repair) bool { return failed(r) && !r.ended.Before(l.resumed) })
	total := l.count(of, failed)

	manyFailures := limits.HaltAfterFailures != nil && sinceResume >= int(*limits.HaltAfterFailures)
	manyQuarantined := total > 1 && s.reaches(total-1, limits.MaxQuarantined)
	return sinceResume > 0 && (manyFailures || manyQuarantined)
}

// mayWaitForRate reports whether a policy has any reason to wait for maxPerHour.
func (l *repairLog) mayWaitForRate(s *state, policy string) bool {
	recent := l.count(work{policy: policy}, func(r repair) bool { return r.steps && (r.ended.IsZero() || time.Since(r.ended) < time.Hour) })
	return s.reaches(recent, s.limitsOf(policy).MaxPerHour)
}
