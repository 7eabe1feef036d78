package promises

import (
	"fmt"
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
	// stuckPodTime is how long after its grace period a pod may delay a repair.
	stuckPodTime = 5 * time.Minute
)

// progress checks promise 6: work ends or names what it waits for, and no wait starves an urgent repair.
type progress struct {
	// limitedUntil has the last time at which a limit of the RepairPolicy may have stopped the repair of each node.
	limitedUntil map[string]time.Time
	// stormUntil has the latest end of the cooldown of each rule.
	stormUntil map[string]time.Time
	lastTick   time.Time
}

func newProgress() *progress {
	return &progress{limitedUntil: map[string]time.Time{}, stormUntil: map[string]time.Time{}}
}

func (p *progress) noteLimits(h *history) {
	now := h.now()
	for name, policy := range now.repairPolicies {
		policyLimited := h.repairs.mayBeLimited(now, name)
		for _, rule := range policy.Spec.Rules {
			ruleLimited := p.mayHaveStorm(h, rule.Name) || now.countFault(rule.Name) > 0 && h.mayHaltRule(name, rule.Name)
			for node := range now.nodes {
				if policyLimited || ruleLimited && now.machines[node].Has(rule.Name) {
					p.limitedUntil[node] = time.Now()
				}
			}
		}
	}
	p.lastTick = time.Now()
}

// mayHaveStorm assumes that a policy selects few nodes. It restarts the cooldown after an outage, because the controller may only
// then see that the storm has ended.
func (p *progress) mayHaveStorm(h *history, rule string) bool {
	cooling := p.stormUntil[rule].After(p.lastTick)
	if h.ever(p.lastTick, func(s *state) bool { return cooling && s.Outage || s.countFault(rule) >= minStorm }) {
		p.stormUntil[rule] = time.Now().Add(stormCooldown)
	}
	return p.stormUntil[rule].After(time.Now())
}

// lastedUnlimited is like history.lasted, and also needs that no limit has stopped the repair of a node meanwhile.
func (p *progress) lastedUnlimited(h *history, node string, d time.Duration, holds func(*state) bool) bool {
	return time.Since(p.limitedUntil[node]) > d && h.lasted(d, holds)
}

func (p *progress) observe(h *history, e event, fail failFunc) {
	switch e.(type) {
	case Tick:
		p.noteLimits(h)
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
			if p.lastedUnlimited(h, node, patience, func(s *state) bool { return s.starves(node, s.goesFirstInWornFleet) }) {
				fail(node, "the node needs an urgent repair, and none starts%s", h.now().describeWaits(node))
			}
			if p.lastedUnlimited(h, node, stuckTime+patience, func(s *state) bool { return s.starves(node, s.staysFirst) }) {
				fail(node, "blocked work starves the urgent repair of the node%s", h.now().describeWaits(node))
			}
		}
	case End:
		if node, what := unfinished(h.now()); what != "" {
			fail(node, "nothing is in the way any more, but %s", what)
		}
	}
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
		if pod.Spec.NodeName == m.Spec.NodeName && metav1.GetControllerOf(pod).Kind != "DaemonSet" {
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

// mayRepair reports whether neither a pause nor a guard other than the budget stops an urgent repair. policy may be nil.
func (s *state) mayRepair(node string, policy *fettlev1alpha1.RepairPolicy) bool {
	if policy == nil || policy.Spec.Paused {
		return false
	}
	excluded := s.ignored(node) || s.inControlPlane(node) || s.inQuarantine(node)
	reachable := IsReady(s.node(node)) && s.foreignWork(node) == ""
	stopped := s.mayBeStopped() || s.fleetPaused()
	return reachable && !stopped && !excluded
}

// starves reports whether a node needs an urgent repair that has no reason to wait.
func (s *state) starves(node string, precedes func(w work, node string) bool) bool {
	needsRepair := anyOf(s.repairPolicies, func(p *fettlev1alpha1.RepairPolicy) bool {
		matches := func(r fettlev1alpha1.RepairRule) bool {
			awaitsIdle := r.WhenIdle && s.runsProtectedPod(node)
			return r.Urgency == fettlev1alpha1.UrgencyUrgent && s.machines[node].Has(r.Name) && !awaitsIdle
		}
		return slices.ContainsFunc(p.Spec.Rules, matches) && s.mayRepair(node, p)
	})
	return needsRepair && !s.repairMayWait(node, precedes)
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

// excusesRepair reports whether a person, a failed rollout or a restore has stopped a repair.
func (s *state) excusesRepair(m *fettlev1alpha1.Maintenance) bool {
	reasons := []string{"RolloutFailed"}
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
