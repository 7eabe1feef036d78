package promises

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

type workKey struct {
	Source
	node string
}

// work is a NodeWright or a Maintenance on one node, from its admission on.
type work struct {
	workKey
	started time.Time
	// version is that of a NodeWright's package. policy is the RepairPolicy of a repair.
	version, policy string
	// fault is what a repair is for.
	fault string
	// reason is that of a Maintenance. bulk is true for a request for several nodes.
	reason string
	bulk   bool
	urgent bool
	// created is the time of a request. dated is true if it has evictAfter, and due from then on.
	created    time.Time
	dated, due bool
	// steps is false for a Maintenance that only quarantines its node. onlyQuarantines states that before its admission.
	steps, onlyQuarantines bool
	// disruptive is false for work that leaves its node in service.
	disruptive bool
	// protects is true if the work waits for protected pods. With whenIdle, it leaves the node in service meanwhile.
	protects, whenIdle bool
	// allJobs is true if it also waits for the jobs that no selector names.
	allJobs bool
	// awaitsStep is true during a drain, and until the next step of a Maintenance begins.
	awaitsStep bool
	// replaces is true once the work may delete its Node. handedOver is also true while a remediator may.
	replaces, handedOver bool
	// withProvider is true from the label of a provider step until the verification. asked stays true.
	withProvider, asked bool
	// committed is true once a step that cannot be undone is permitted.
	open, committed, succeeded bool
	// holds is true for a hold, also during its drain. wasHold stays true after its release.
	holds, wasHold bool
	// ending is true for withdrawn work that may still run on a drained node.
	ending bool
	// parked is true for work that waits for a person: it is a hold, is with the provider, or has failed.
	parked bool
	// paused is true for a rollout whose plan lets the agent start nothing.
	paused bool
}

func (w work) urgentRepair() bool { return w.urgent && w.policy != "" }

// passesParked reports whether the nodes that only wait for their jobs do not count against the work.
func (w work) passesParked() bool { return w.urgent || w.due }

func (s *state) findWork() map[workKey]work {
	all := map[workKey]work{}
	for _, m := range s.maintenances {
		if m.Status.StartTime != nil && m.Status.NodeUID == s.node(m.Spec.NodeName).UID {
			w := s.maintenanceWork(m)
			all[w.workKey] = w
		}
	}
	for node, hostWork := range s.hostWorks {
		for _, planned := range hostWork.Spec.Work {
			if planned.Maintenance == nil && planned.Admission != nil && hostWork.Spec.NodeUID == s.node(node).UID {
				w := s.rolloutWork(node, planned)
				all[w.workKey] = w
			}
		}
	}
	return all
}

// specifiedWork returns what the spec of a Maintenance says about its work.
func (s *state) specifiedWork(m *fettlev1alpha1.Maintenance) work {
	w := work{
		workKey:  workKey{Source{Maintenance: m.Name}, m.Spec.NodeName},
		fault:    repairedFault(m),
		reason:   m.Spec.Reason,
		bulk:     m.Spec.Bulk,
		urgent:   m.Spec.Urgency == fettlev1alpha1.UrgencyUrgent,
		protects: s.protects(m),
		allJobs:  letsJobsFinish(m) && (m.Spec.Repair == nil || m.Spec.PodNonInterruptLabels == nil),
		whenIdle: m.Spec.WhenIdle,
		holds:    m.Spec.Steps[0].Hold != nil && !m.Spec.Released,
		wasHold:  m.Spec.Steps[0].Hold != nil,
	}
	w.created = m.CreationTimestamp.Time
	w.onlyQuarantines = m.Spec.Steps[0].Quarantine != nil
	w.dated = m.Spec.EvictAfter != nil
	if w.due = isDue(m, time.Now()); w.due {
		w.protects, w.allJobs, w.whenIdle = false, false, false
	}
	if m.Spec.Repair != nil {
		w.policy = m.Spec.Repair.Policy
	}
	return w
}

func (s *state) maintenanceWork(m *fettlev1alpha1.Maintenance) work {
	w := s.specifiedWork(m)
	w.started = m.Status.StartTime.Time
	w.open = m.Active()
	w.succeeded = m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded
	w.parked = m.Status.Phase == fettlev1alpha1.MaintenanceOnHold
	for _, a := range m.Status.Attempts {
		w.steps = w.steps || a.Action != fettlev1alpha1.StepQuarantine
		w.awaitsStep = a.ActionTime == nil || m.Status.Phase == fettlev1alpha1.MaintenanceDraining
		mayReplace := a.Action == fettlev1alpha1.StepReplace || a.Action == fettlev1alpha1.StepProvider
		w.asked = w.asked || a.LabelTime != nil
		w.withProvider = w.open && a.LabelTime != nil && a.EndTime == nil && a.VerifyTime == nil
		w.parked = w.parked || w.withProvider
		w.replaces = mayReplace && a.ActionTime != nil
		w.handedOver = mayReplace || a.Action == fettlev1alpha1.StepExternal
		if a.Action != fettlev1alpha1.StepRestartUnits && a.Action != fettlev1alpha1.StepQuarantine {
			w.disruptive = true
			w.committed = w.committed || a.ActionTime != nil
		}
	}
	return w
}

func letsJobsFinish(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Urgency != fettlev1alpha1.UrgencyUrgent || m.Spec.WhenIdle || m.Spec.EvictAfter != nil || finishesJobs(repairedFault(m))
}

// protects reports whether a Maintenance waits for the protected pods, which are jobs too.
func (s *state) protects(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.PodNonInterruptLabels != nil || letsJobsFinish(m)
}

// onlyWaitsForAllJobs reports whether a node has open work, and all of it lets every job finish.
func (s *state) onlyWaitsForAllJobs(node string) bool {
	return s.hasWork(node, isDisruptive) && !s.inQuarantine(node) && !s.hasWork(node, func(w work) bool { return !w.allJobs })
}

func (s *state) rolloutWork(node string, planned fettlev1alpha1.PlannedWork) work {
	a := planned.Admission
	w := work{
		workKey:   workKey{Source{NodeWright: planned.NodeWright}, node},
		started:   a.Picked.Time,
		steps:     true,
		open:      a.Outcome == "",
		committed: a.Drained,
		paused:    planned.Hold != "",
		succeeded: a.Outcome == fettlev1alpha1.AdmissionSucceeded,
	}
	ended := func(p fettlev1alpha1.WorkProgress) bool { return p.AdmissionID == a.ID && p.Ended }
	w.ending = a.Outcome == fettlev1alpha1.AdmissionWithdrawn && a.Drained && !slices.ContainsFunc(s.hostWorks[node].Status.Work, ended)
	for _, p := range planned.Packages {
		w.version = p.Spec.Version
		w.disruptive = w.disruptive || p.Spec.Interrupt != nil
	}
	w.awaitsStep = w.disruptive && !a.Drained
	if nw := s.nodeWrights[planned.NodeWright]; nw != nil {
		w.protects = len(nw.Spec.PodNonInterruptLabels.MatchLabels) > 0 || s.fleetPolicy.Spec.PodNonInterruptLabels != nil
		w.parked = nw.Status.NodeStatus[node] == nodewrightv1alpha1.StatusErroring
	}
	return w
}

// hasWork reports whether open work on a node matches.
func (s *state) hasWork(node string, matches func(work) bool) bool {
	return anyOf(s.work, func(w work) bool { return w.open && w.node == node && matches(w) })
}

func hasSteps(w work) bool { return w.steps }

// isRequest is false for a hold, which no limit of requests covers.
func isRequest(w work) bool { return w.steps && w.Maintenance != "" && w.policy == "" && !w.wasHold }

func isRepair(w work) bool { return w.steps && w.policy != "" }

func isUrgentRepair(w work) bool { return isRepair(w) && w.urgent }

func isPlannedRepair(w work) bool { return isRepair(w) && !w.urgent }

func isPlannedRequest(w work) bool {
	return w.steps && w.Maintenance != "" && w.policy == "" && !w.urgent
}

func isUrgentForMany(w work) bool { return w.steps && w.policy == "" && w.urgent && w.bulk }

func isRollout(w work) bool { return w.NodeWright != "" }

func isMaintenance(w work) bool { return w.steps && w.Maintenance != "" }

func isPlannedDisruption(w work) bool { return w.disruptive && !w.urgent }

// isPlannedForMany is false for a request for one node, whose author may have cordoned it.
func isPlannedForMany(w work) bool {
	return isPlannedDisruption(w) && (w.bulk || !isPlannedRequest(w))
}

func isDisruptive(w work) bool { return w.disruptive }

func isCommitted(w work) bool { return w.disruptive && w.committed }

func mayWaitForPods(w work) bool {
	return (w.protects || w.dated || finishesJobs(w.fault)) && !w.committed
}

// waitsForPods reports whether work only waits for its protected pods, or for all jobs if it lets them finish.
func (s *state) waitsForPods(w work) bool {
	if w.allJobs || finishesJobs(w.fault) {
		return !w.committed && s.runsJob(w.node)
	}
	return w.protects && !w.committed && s.runsProtectedPod(w.node)
}

// continues reports whether work had already taken a step on its node, which has stayed cordoned since. Such work is admitted
// again after a restore.
func (h *history) continues(w work) bool {
	if h.restores(w) {
		return true
	}
	for _, s := range slices.Backward(h.states[:len(h.states)-1]) {
		if earlier := s.work[w.workKey]; earlier.open && earlier.committed {
			return true
		}
		if !s.node(w.node).Spec.Unschedulable {
			break
		}
	}
	return false
}

// restores reports whether a Maintenance has only got back the progress that it had before it lost its status.
func (h *history) restores(w work) bool {
	for _, s := range slices.Backward(h.states[:len(h.states)-1]) {
		if earlier, found := s.work[w.workKey]; found {
			mayBeInBackup := earlier.open || earlier.committed // a backup can be older than the end
			same := mayBeInBackup && earlier.started.Equal(w.started) && earlier.committed == w.committed
			return same && w.Maintenance != ""
		}
	}
	return false
}

// reportsFailure reports whether the agent of a node has reported a failed stage or pull. The NodeWright shows that later.
func (s *state) reportsFailure(node string) bool {
	return s.hostWorks[node] != nil && s.hostWorks[node].Status.Summary == string(nodewrightv1alpha1.StatusErroring)
}
