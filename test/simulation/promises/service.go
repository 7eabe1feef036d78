package promises

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// The fatal checks whose rules let jobs finish. The first calls for a quarantine, and the second for a reboot.
const (
	FanFault  = "fan"
	LinkFault = "link"
)

func finishesJobs(fault string) bool {
	return slices.Contains([]string{FanFault, LinkFault, RowRemapPending, FanFailed, WornDisk}, fault)
}

// podPollTime is how long a new pod on a quarantined node may go unnoticed.
const podPollTime = time.Minute

// handover checks how a node gets to its technician, which is part of promise 2.
type handover struct{}

func (handover) observe(h *history, e event, fail failFunc) {
	if pod := evictedBy(e); pod != nil {
		node := pod.Spec.NodeName
		mayRun := !h.surely((*state).fleetPaused) // the watches of the FleetPolicy and of pods have no order
		mayEvict := func(s *state) bool {
			forWork := s.hasWork(node, func(w work) bool { return w.disruptive && (!finishesJobs(w.fault) || !isJob(pod)) })
			return forWork || mayRun && s.drainsQuarantine(pod, len(h.brokenFaults(node)) > 0)
		}
		if !h.possibly(mayEvict) && !h.mayEvictCrashed(pod) && !h.mayEvictFromBrokenGPU(pod) {
			fail(node, "pod %s was evicted although nothing may drain the node", pod.Name)
		}
	}
	if a, is := e.(admitted); is && a.steps && !h.continues(a.work) {
		checkLeftAlone(h, a.work, fail)
	}
	if _, is := e.(Tick); !is {
		return
	}
	for name, m := range h.now().maintenances {
		wronglySafe := func(s *state) bool { return isSafe(s.maintenances[name]) && s.runsPods(m.Spec.NodeName) }
		if h.lasted(podPollTime+reconnectTime+lag, wronglySafe) {
			fail(m.Spec.NodeName, "Maintenance %s reports that the node is safe to switch off, although it runs pods", name)
		}
	}
}

// checkLeftAlone checks that work does not start under a technician's hands. The simulation has no rollbacks.
func checkLeftAlone(h *history, w work, fail failFunc) {
	for name, m := range h.now().maintenances {
		if m.Spec.NodeName != w.node || !h.surely(func(s *state) bool { return s.maintenances[name] != nil && s.maintenances[name].Quarantines() }) {
			continue
		}
		wasSafe := h.ever(m.Status.EndTime.Time, func(s *state) bool { return isSafe(s.maintenances[name]) })
		if isRollout(w) || isRepair(w) && wasSafe {
			fail(w.node, "%s was admitted although Maintenance %s has quarantined the node", w.Source, name)
		}
	}
}

// evictedBy returns the pod that the controller has evicted, or nil.
func evictedBy(e event) *corev1.Pod {
	w, _ := e.(written)
	if pod, is := w.old.(*corev1.Pod); is && w.Controller && pod.DeletionTimestamp == nil {
		return pod
	}
	return nil
}

func isSafe(m *fettlev1alpha1.Maintenance) bool {
	return m != nil && apimeta.IsStatusConditionTrue(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
}

func (s *state) runsPods(node string) bool {
	return anyOf(s.pods, func(p *corev1.Pod) bool {
		return p.Spec.NodeName == node && !isOwnedBy(p, "DaemonSet")
	})
}

// drainsQuarantine reports whether a policy may evict a pod from a node that it has quarantined.
func (s *state) drainsQuarantine(pod *corev1.Pod, broken bool) bool {
	node := pod.Spec.NodeName
	if s.foreignWork(node) != "" || s.ignored(node) || s.runsProtectedPod(node) && !broken {
		return false
	}
	quarantined := anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool {
		return m.Spec.NodeName == node && m.Spec.Repair != nil && m.Quarantines()
	})
	return quarantined && anyOf(s.repairPolicies, func(p *fettlev1alpha1.RepairPolicy) bool {
		return p.Spec.Quarantine != nil && p.Spec.Quarantine.Drain && (broken || !isJob(pod)) && !p.Spec.Paused
	})
}

// takeBack checks how a node returns from its technician, which is part of promise 3.
type takeBack struct{}

func (takeBack) observe(h *history, e event, fail failFunc) {
	r, is := e.(released)
	if !is || r.Status.ReleaseTime == nil {
		return
	}
	node := r.Spec.NodeName
	machine := h.now().machines[node]
	for fault, since := range machine.Faults {
		if fault != UpdateDue && fault != Dead && since.Before(h.horizon()) {
			fail(node, "Maintenance %s returned the node although it has the fault %s", r.Name, fault)
		}
	}
	if r.Status.ReleaseReason == fettlev1alpha1.ReleasedPartReplaced && machine.PartReplaced.Before(r.Status.Evidence.Time.Add(-patience)) {
		fail(node, "Maintenance %s returned the node although its faulty part was not replaced", r.Name)
	}
}

// isVerifiedReturn reports whether a quarantine has ended with its verification, after a person's work on the node.
func isVerifiedReturn(m *fettlev1alpha1.Maintenance) bool {
	autoReleased := m.Status.ReleaseReason == fettlev1alpha1.ReleasedPartReplaced && m.Spec.Repair != nil // only a policy has autoRelease
	serviced := m.Status.ReleaseReason == fettlev1alpha1.ReleasedByUser || autoReleased
	return serviced && !m.Spec.Released && m.DeletionTimestamp == nil
}

// onStatus matches a write after which a Maintenance is in a state.
func onStatus(matches func(*history, *fettlev1alpha1.Maintenance) bool) func(*history, event) bool {
	return func(h *history, e event) bool {
		w, _ := e.(written)
		old, existed := w.old.(*fettlev1alpha1.Maintenance)
		m, exists := w.object.(*fettlev1alpha1.Maintenance)
		return existed && exists && !matches(h, old) && matches(h, m)
	}
}
