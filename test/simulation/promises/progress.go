package promises

import (
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

const (
	// patience is how long the controller may leave something undone that it could do.
	patience = 5 * time.Minute
	// returnTime is how long a rollout may wait for a dead node. It includes the time to notice a silent agent after a reboot.
	returnTime = time.Hour
	// bootTime is how long an agent may be silent after it has announced a reboot.
	bootTime = 15 * time.Minute
	// policyRestoreTime is how long a restored repair may wait for the restore of its policy.
	policyRestoreTime = 10 * time.Minute
	// stuckPodTime is how long after its grace period a pod may delay a reboot.
	stuckPodTime = 5 * time.Minute
)

// progress checks promise 6: work ends or names what it waits for, and no wait starves an urgent repair.
type progress struct {
	// limitedUntil has the last time at which a limit of the RepairPolicy may have stopped the repair of each node. openUntil has
	// that for the limits which also leave the node open.
	limitedUntil, openUntil map[string]time.Time
	// suspended has the rollouts that a person has stopped, and resumed is when one last continued, or an urgent request went first.
	suspended []work
	resumed   time.Time
}

func newProgress() *progress {
	return &progress{limitedUntil: map[string]time.Time{}, openUntil: map[string]time.Time{}}
}

func (p *progress) noteLimits(h *history) {
	now := h.now()
	for name := range now.repairPolicies {
		delayed := h.repairs.mayWaitForRate(now, name)
		for node := range now.nodes {
			faults := slices.Collect(maps.Keys(now.machines[node].Faults))
			staysOpen := slices.ContainsFunc(faults, h.mayBeShared)
			if staysOpen {
				p.openUntil[node] = time.Now()
			}
			if staysOpen || delayed || slices.ContainsFunc(faults, func(fault string) bool { return h.mayHaltRule(name, fault) }) {
				p.limitedUntil[node] = time.Now()
			}
		}
	}
}

// noteResumes records when a stopped rollout continues. It may get further this time, so its wait starts again.
func (p *progress) noteResumes(now *state) {
	if slices.ContainsFunc(p.suspended, func(w work) bool { return now.work[w.workKey].open && !now.suspended(w) }) {
		p.resumed = time.Now()
	}
	p.suspended = slices.DeleteFunc(slices.Collect(maps.Values(now.work)), func(w work) bool { return !w.open || !now.suspended(w) })
}

// lastedUnlimited is like history.lasted, and also needs that no limit has stopped the repair of a node meanwhile.
func (p *progress) lastedUnlimited(h *history, node string, d time.Duration, holds func(*state) bool) bool {
	return time.Since(p.limitedUntil[node]) > d && h.lasted(d, holds)
}

func (p *progress) observe(h *history, e event, fail failFunc) {
	if pod := evictedBy(e); pod != nil && h.now().hasWork(pod.Spec.NodeName, func(w work) bool { return w.urgent && w.policy == "" }) {
		p.resumed = time.Now()
	}
	switch e.(type) {
	case Tick:
		p.noteLimits(h)
		p.noteResumes(h.now())
		for name, m := range h.now().maintenances {
			if h.lasted(patience, func(s *state) bool { return waitsSilently(s.maintenances[name]) }) {
				fail(m.Spec.NodeName, "Maintenance %s does not name what it waits for", name)
			}
			if p.lastedUnlimited(h, m.Spec.NodeName, stuckPodTime+patience, func(s *state) bool { return !s.Lossy && s.waitsForStuckPods(s.maintenances[name]) }) {
				fail(m.Spec.NodeName, "Maintenance %s waits for a pod that only its reboot can end", name)
			}
		}
		for node := range h.now().nodes {
			if h.lasted(returnTime, func(s *state) bool { return s.awaitsDeadNode(node) }) {
				fail(node, "a rollout still waits for the node, which has been dead for %s", returnTime)
			}
			if time.Since(p.openUntil[node]) > patience && h.lasted(patience, func(s *state) bool { return s.waitsOpen(node) }) {
				fail(node, "the node takes pods while it waits for an urgent repair%s", h.now().describeWaits(node))
			}
			if p.lastedUnlimited(h, node, patience, func(s *state) bool { return s.starves(node, s.hasItsTurn) }) {
				fail(node, "the node needs an urgent repair, and none starts%s", h.now().describeWaits(node))
			}
			starves := func(s *state) bool { return s.starves(node, s.staysFirst) }
			if wait := stuckTime + patience; time.Since(p.resumed) > wait && p.lastedUnlimited(h, node, wait, starves) && !h.mayAwaitBoot(wait) {
				fail(node, "blocked work starves the urgent repair of the node%s", h.now().describeWaits(node))
			}
		}
	case End:
		if node, what := unfinished(h.now()); what != "" {
			fail(node, "nothing is in the way any more, but %s", what)
		}
	}
}

// mayAwaitBoot reports whether a new leader may have waited for the boot of a dead node until less than a duration ago.
func (h *history) mayAwaitBoot(d time.Duration) bool {
	now := h.now()
	worksOnDeadNode := anyOf(now.work, func(w work) bool { return w.open && now.machines[w.node].Has(Dead) })
	return worksOnDeadNode && h.ever(time.Now().Add(-d-bootTime), func(s *state) bool { return s.Outage })
}

func waitsSilently(m *fettlev1alpha1.Maintenance) bool {
	if m == nil || m.Status.WaitingFor != nil {
		return false
	}
	return slices.Contains([]fettlev1alpha1.MaintenancePhase{"", fettlev1alpha1.MaintenanceWaiting, fettlev1alpha1.MaintenanceDraining}, m.Status.Phase)
}

func (s *state) waitsForStuckPods(m *fettlev1alpha1.Maintenance) bool {
	if repairedFault(m) == "" || m.Status.Phase != fettlev1alpha1.MaintenanceDraining || !s.mayRepair(m.Spec.NodeName, s.repairPolicies[m.Spec.Repair.Policy]) {
		return false
	}
	var running, terminating bool
	for _, pod := range s.pods {
		if pod.Spec.NodeName == m.Spec.NodeName && !isOwnedBy(pod, "DaemonSet") && !IsStorage(pod) {
			running = running || pod.DeletionTimestamp == nil
			terminating = terminating || pod.DeletionTimestamp != nil
		}
	}
	return terminating && !running && m.Status.Attempts[len(m.Status.Attempts)-1].Action == fettlev1alpha1.StepReboot
}

func (s *state) awaitsDeadNode(node string) bool {
	stopped := s.mayBeStopped() || s.fleetPaused()
	return s.machines[node].Has(Dead) && !stopped && anyOf(s.work, func(w work) bool {
		runs := w.NodeWright != "" && (w.open && w.committed || w.ending)
		return w.node == node && runs && !w.parked && !s.suspended(w)
	})
}

// mayRepair reports whether neither a pause nor a guard stops an urgent repair. policy may be nil.
func (s *state) mayRepair(node string, policy *fettlev1alpha1.RepairPolicy) bool {
	if policy == nil || policy.Spec.Paused {
		return false
	}
	excluded := s.ignored(node) || s.inControlPlane(node) || s.inQuarantine(node)
	reachable := IsReady(s.node(node)) && s.foreignWork(node) == ""
	stopped := s.mayBeStopped() || s.fleetPaused()
	return reachable && !stopped && !excluded
}

// needsRepair reports whether a node has the fault of a matching urgent rule that may repair it.
func (s *state) needsRepair(node string, matches func(*fettlev1alpha1.RepairPolicy, fettlev1alpha1.RepairRule) bool) bool {
	return anyOf(s.repairPolicies, func(p *fettlev1alpha1.RepairPolicy) bool {
		return slices.ContainsFunc(p.Spec.Rules, func(r fettlev1alpha1.RepairRule) bool {
			return r.Urgency == fettlev1alpha1.UrgencyUrgent && s.machines[node].Has(r.Name) && matches(p, r) && s.mayRepair(node, p)
		})
	})
}

// waitsOpen reports whether a node that needs an urgent repair takes pods, although no work runs on it.
func (s *state) waitsOpen(node string) bool {
	closes := func(_ *fettlev1alpha1.RepairPolicy, r fettlev1alpha1.RepairRule) bool { return !r.WhenIdle }
	runsOn := func(w work, node string) bool { return w.open && w.node == node }
	return s.needsRepair(node, closes) && TakesPods(s.node(node)) && !s.repairMayWait(node, runsOn)
}

// starves reports whether a node needs an urgent repair that has no reason to wait.
func (s *state) starves(node string, precedes func(w work, node string) bool) bool {
	awaitsNoJob := func(p *fettlev1alpha1.RepairPolicy, r fettlev1alpha1.RepairRule) bool {
		protected := (r.WhenIdle || p.Spec.PodNonInterruptLabels != nil) && s.runsProtectedPod(node)
		return !protected && (!r.FinishJobs && !r.WhenIdle || !s.runsJob(node))
	}
	return s.needsRepair(node, awaitsNoJob) && !s.repairMayWait(node, precedes)
}

// repairMayWait reports whether other work precedes the urgent repair of a node, or the repair has an excuse.
func (s *state) repairMayWait(node string, precedes func(w work, node string) bool) bool {
	hasTurn := anyOf(s.work, func(w work) bool { return precedes(w, node) })
	excused := anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.NodeName == node && s.excusesRepair(m) })
	return hasTurn || excused
}

// goesFirst reports whether work may delay the urgent repair of a node.
func (s *state) goesFirst(w work, node string) bool {
	if w.node == node {
		plannedRepair := w.policy != "" && !w.urgent
		return w.open && (!plannedRepair || !s.waitsForPods(w))
	}
	onlyWaitsForPods := w.disruptive && s.waitsForPods(w) && !w.paused
	return (w.open || w.ending) && !w.parked && !onlyWaitsForPods
}

// staysFirst reports whether work may delay the urgent repair of a node for longer than stuckTime.
func (s *state) staysFirst(w work, node string) bool {
	if w.node == node {
		needsPerson := w.parked || s.suspended(w)
		undrained := w.awaitsStep && !w.committed
		yields := undrained && !w.urgent && !needsPerson
		return w.open && !yields
	}
	justStarted := w.urgent && s.at.Sub(w.started) < lag // urgent work keeps its order
	mayBeBooting := s.at.Sub(s.machines[w.node].Faults[Dead]) < bootTime || s.machines[w.node].SlowBoot
	return s.goesFirst(w, node) && (!s.blocked(w) || justStarted || mayBeBooting)
}

// excusesRepair reports whether a person, a failed rollout, a mostly closed pool, a freeze or a restore has stopped a repair.
func (s *state) excusesRepair(m *fettlev1alpha1.Maintenance) bool {
	reasons := []string{"RolloutFailed", "CordonedByOthers"}
	if s.runsJob(m.Spec.NodeName) {
		reasons = append(reasons, "TooManyOutOfService")
	}
	if letsJobsFinish := m.Spec.WhenIdle || finishesJobs(repairedFault(m)); letsJobsFinish && s.frozen(s.at) {
		reasons = append(reasons, "WindowClosed")
	}
	if s.at.Sub(m.CreationTimestamp.Time) < policyRestoreTime {
		reasons = append(reasons, "PolicyPaused")
	}
	limited := m.Status.WaitingFor != nil && slices.Contains(reasons, m.Status.WaitingFor.Reason)
	return m.Spec.Repair != nil && (limited || m.Spec.Cancelled || m.Status.Reason == "NotStarted")
}

func (s *state) describeWaits(node string) (text string) {
	for _, m := range s.maintenances {
		if m.Spec.NodeName == node && m.Status.WaitingFor != nil {
			text += fmt.Sprintf("; %s waits for %s", m.Name, m.Status.WaitingFor.Reason)
		}
	}
	return text
}

// unfinished describes work that has not ended or has left something behind, or returns "".
func unfinished(s *state) (node, what string) {
	for _, m := range s.maintenances {
		if !m.Finished() || m.DeletionTimestamp != nil {
			return m.Spec.NodeName, fmt.Sprintf("Maintenance %s is %s: %v", m.Name, m.Status.Phase, m.Status.WaitingFor)
		}
	}
	for _, nw := range s.nodeWrights {
		if nw.Status.Status != nodewrightv1alpha1.StatusComplete || nw.Status.ObservedGeneration != nw.Generation {
			return "", fmt.Sprintf("NodeWright %s is %s: %v%s", nw.Name, nw.Status.Status, nw.Status.NodeStatus, trueConditions(nw.Status.Conditions))
		}
	}
	for name, n := range s.nodes {
		if !TakesPods(n) {
			return name, fmt.Sprintf("the node takes no pods: %v", n.Annotations)
		}
		if n.Labels[ProviderLabel] != "" {
			return name, "the node keeps the label " + ProviderLabel
		}
		for _, key := range OptOutAnnotations {
			if n.Annotations[key] != "" {
				return name, "the node keeps the annotation " + key
			}
		}
	}
	return "", ""
}

func trueConditions(conditions []metav1.Condition) (text string) {
	for _, c := range conditions {
		if c.Status == metav1.ConditionTrue {
			text += fmt.Sprintf("; %s: %s", c.Type, c.Message)
		}
	}
	return text
}
