package promises

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// keptRequests checks that no request is dropped, and that its date has precedence, which is part of promise 6.
type keptRequests struct{}

func (keptRequests) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case written:
		old, existed := e.old.(*fettlev1alpha1.Maintenance)
		if m, exists := e.object.(*fettlev1alpha1.Maintenance); existed && exists && old.Status.Phase == fettlev1alpha1.MaintenanceWaiting && isDropped(h, m) {
			fail(m.Spec.NodeName, "Maintenance %s was cancelled without a person, with the reason %s", m.Name, m.Status.Reason)
		}
	case Tick:
		for name, m := range h.now().maintenances {
			if isDue(m, time.Now().Add(-patience)) && h.lasted(patience, func(s *state) bool { return s.waitsBehindJobs(s.maintenances[name]) }) {
				fail(m.Spec.NodeName, "Maintenance %s waits after its date for planned work that only waits for jobs", name)
			}
		}
	}
}

// isDropped reports whether a request has ended although its node exists and it has not tried anything. None lasts until its expiry.
func isDropped(h *history, m *fettlev1alpha1.Maintenance) bool {
	byPerson := m.Spec.Cancelled || m.Spec.Released || m.DeletionTimestamp != nil
	untried := m.Spec.Repair == nil && len(m.Status.Attempts) == 0 && m.Spec.Steps[0].TestGPUs == nil
	hasNode := m.Status.NodeUID != "" && h.surely(func(s *state) bool { return s.node(m.Spec.NodeName).UID == m.Status.NodeUID })
	return m.Status.Phase == fettlev1alpha1.MaintenanceCancelled && !byPerson && untried && hasNode
}

func isDue(m *fettlev1alpha1.Maintenance, at time.Time) bool {
	return m.Spec.EvictAfter != nil && !at.Before(m.Spec.EvictAfter.Time)
}

// waitsBehindJobs reports whether a request waits for other work, although all work in the cluster is planned and waits for jobs.
func (s *state) waitsBehindJobs(m *fettlev1alpha1.Maintenance) bool {
	if m == nil || m.Status.StartTime != nil || m.Status.WaitingFor == nil {
		return false
	}
	forOthers := slices.Contains([]string{"RolloutInProgress", "MaintenanceOpen", "BudgetSpent", "MaxActive", "OtherDomain"}, m.Status.WaitingFor.Reason)
	keepsItsPlace := anyOf(s.work, func(w work) bool { return w.parked || w.ending || w.open && !s.yieldsToDates(w) })
	isOut := anyOf(s.nodes, func(n *corev1.Node) bool {
		return len(s.machines[n.Name].Faults) > 0 || !IsReady(n) || s.inQuarantine(n.Name) || s.foreignWork(n.Name) != "" ||
			n.Spec.Unschedulable && (!s.hasWork(n.Name, s.yieldsToDates) || s.closedForRepair(n.Name))
	})
	isClaimed := anyOf(s.maintenances, func(other *fettlev1alpha1.Maintenance) bool {
		return other.Spec.NodeName == m.Spec.NodeName && !other.Finished() && other.Spec.Urgency == fettlev1alpha1.UrgencyUrgent
	})
	return forOthers && anyOf(s.work, s.yieldsToDates) && !keepsItsPlace && !isOut && !isClaimed
}

// yieldsToDates reports whether work is planned, and only waits for jobs.
func (s *state) yieldsToDates(w work) bool {
	return w.open && w.disruptive && !w.urgent && !w.paused && !s.suspended(w) && s.waitsForPods(w)
}

// passesWaitingWork matches the admission of a due request after other work has waited for jobs, on its node or on another.
func passesWaitingWork(onItsNode bool) func(*history, event) bool {
	return func(h *history, e event) bool {
		a, is := e.(admitted)
		return is && a.due && h.possibly(func(s *state) bool {
			return anyOf(s.work, func(w work) bool {
				return s.yieldsToDates(w) && w.workKey != a.workKey && (w.node == a.node) == onItsNode
			})
		})
	}
}

// changesHost reports whether work is a request that would disturb a technician.
func changesHost(w work) bool { return isRequest(w) && !w.onlyQuarantines }

// awaitsTechnician reports whether a hold or a quarantine has the node of a request that is for several nodes, or older.
func awaitsTechnician(h *history, w work) bool {
	return h.surely(func(s *state) bool { return s.isWithTechnician(w) })
}

func (s *state) isWithTechnician(w work) bool {
	return anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool {
		holds := m.Active() && m.Spec.Steps[0].Hold != nil && !m.Spec.Released && !m.Spec.Cancelled
		hasNode := m.Status.NodeUID == s.node(w.node).UID && m.DeletionTimestamp == nil && (holds || m.Quarantines())
		began := cmp.Or(m.Status.EndTime, m.Status.StartTime)
		return hasNode && m.Name != w.Maintenance && (w.bulk || began != nil && w.created.Before(began.Time))
	})
}

// followsTechnician matches the admission of a request that has waited for the end of a hold or a quarantine.
func followsTechnician(h *history, e event) bool {
	a, is := e.(admitted)
	return is && changesHost(a.work) && h.ever(a.created, func(s *state) bool { return s.isWithTechnician(a.work) })
}
