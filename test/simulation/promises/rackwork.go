package promises

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"
)

// takesRack reports whether work is of a kind that takes whole racks.
func takesRack(w work) bool { return w.disruptive && (isRollout(w) || w.bulk && !w.wasHold) }

// rackPeers returns the same work on the other nodes of a rack, while it is open.
func (s *state) rackPeers(w work) (peers []work) {
	rack := s.rackOf(w.node)
	for _, other := range s.work {
		same := other.NodeWright == w.NodeWright && other.reason == w.reason && other.urgent == w.urgent
		if same && other.open && takesRack(other) && other.node != w.node && rack != "" && s.rackOf(other.node) == rack {
			peers = append(peers, other)
		}
	}
	return peers
}

// exceedsRackBudget reports whether the work in other racks spends the budget.
func exceedsRackBudget(h *history, w work) bool {
	s := h.now()
	if s.rackOf(w.node) == "" || h.mayNeedNoBudget(w) {
		return false
	}
	all := sets.New[string]()
	taken := sets.New[string]()
	for node := range s.nodes {
		all.Insert(s.rackOf(node))
		if spendsBudget(h, node, w.passesParked()) && !s.hasWork(node, h.mayStraggle) && surelyReturns(h, node) && h.surely(func(s *state) bool { return s.hasWork(node, isDrainedForPlan) }) {
			taken.Insert(s.rackOf(node))
		}
	}
	limit, _ := intstr.GetScaledValueFromIntOrPercent(&s.fleetPolicy.Spec.Disruption.MaxUnavailable, all.Delete("").Len(), false)
	return taken.Delete("", s.rackOf(w.node)).Len() >= max(limit, 1)
}

// mayStraggle reports whether the rack may have finished a rollout without the node of some work. That work then takes no rack.
func (h *history) mayStraggle(w work) bool {
	return h.lostAdmission(w.node, isRollout) || h.ever(w.started.Add(-lag), func(s *state) bool {
		for name, nw := range s.nodeWrights {
			if now := h.now().nodeWrights[name]; now != nil && now.UID != nw.UID { // it does not know the version of a node that is down
				return true
			}
			differs := func(peer *corev1.Node) bool {
				return s.rackOf(peer.Name) == s.rackOf(w.node) && TakesPods(peer) && s.machines[peer.Name].Versions[name] != s.machines[w.node].Versions[name]
			}
			if anyOf(s.nodes, differs) {
				return true
			}
		}
		return false
	})
}

func isDrainedForPlan(w work) bool { return isCommitted(w) && !w.urgent && !w.wasHold }

// rackRunsJobs reports whether a node that was admitted with the work has had a job since before that.
func rackRunsJobs(h *history, w work) bool {
	drainedBefore := h.now().hasWork(w.node, func(other work) bool { return other.workKey != w.workKey && isCommitted(other) })
	return w.protects && !drainedBefore && slices.ContainsFunc(h.now().rackPeers(w), func(peer work) bool {
		return !peer.started.After(w.started) && h.always(w.started.Add(-lag), func(s *state) bool {
			return s.waitsForPods(peer) && !s.jobsAreTerminating(peer.node) && IsReady(s.node(peer.node)) && !s.ignored(peer.node) && !s.Outage && !s.Lossy
		})
	})
}

// rackIsAtWork reports whether another node of the rack surely runs the steps of the work.
func rackIsAtWork(h *history, w work) bool {
	return slices.ContainsFunc(h.now().rackPeers(w), func(peer work) bool {
		return h.surely(func(s *state) bool {
			then := s.work[peer.workKey]
			runs := then.open && then.committed && !then.parked && !s.blocked(then) && !s.ignored(peer.node)
			return runs && len(s.machines[peer.node].Faults) == 0 && !s.machines[peer.node].FailedStep && !s.reportsFailure(peer.node)
		})
	})
}

// wholeRacks checks that racks are drained and return together, which is part of promise 1.
type wholeRacks struct{}

func (wholeRacks) observe(h *history, e event, fail failFunc) {
	s := h.now()
	switch e := e.(type) {
	case committed:
		if takesRack(e.work) && !h.continues(e.work) && rackRunsJobs(h, e.work) {
			fail(e.node, "%s may take its first step although a job runs in its rack", e.Source)
		}
	case cordonChanged:
		if !e.Controller || e.cordoned || h.possibly(func(s *state) bool { return s.ignored(e.node) }) {
			return
		}
		for _, w := range s.work {
			if w.node == e.node && takesRack(w) && w.succeeded && rackIsAtWork(h, w) {
				fail(e.node, "the node returns although %s still works on its rack", w.Source)
			}
		}
	case Tick:
		for _, w := range s.work {
			behind := h.leftBehind(w)
			bothTakePods := func(s *state) bool { return TakesPods(s.node(behind)) && TakesPods(s.node(w.node)) }
			if behind != "" && h.lasted(lag+reconnectTime, bothTakePods) && !h.mayStayOpen(behind, w) {
				fail(behind, "the node takes jobs beside %s, which has another version of %s", w.node, w.Source)
			}
		}
	}
}

// mayStayOpen reports whether a node has returned from a quarantine while another rack had two versions too. Cordons for versions are
// set again only within half of the budget.
func (h *history) mayStayOpen(node string, w work) bool {
	otherRackIsSplit := func(s *state) bool {
		return anyOf(s.nodes, func(one *corev1.Node) bool {
			rack := s.rackOf(one.Name)
			return rack != "" && rack != s.rackOf(node) && anyOf(s.nodes, func(other *corev1.Node) bool {
				return s.rackOf(other.Name) == rack && s.machines[one.Name].Versions[w.NodeWright] != s.machines[other.Name].Versions[w.NodeWright]
			})
		})
	}
	return h.ever(w.started, func(s *state) bool { return s.inQuarantine(node) }) && h.ever(time.Now().Add(-lag-reconnectTime), otherRackIsSplit)
}

// leftBehind returns a node that lacks the version which a rollout has installed on another node of its rack, or "". Fettle must have
// been free to close it since then.
func (h *history) leftBehind(w work) string {
	now := h.now()
	nw := now.nodeWrights[w.NodeWright]
	if nw == nil || nw.DeletionTimestamp != nil || !w.disruptive || !w.succeeded || now.rackOf(w.node) == "" || nw.Spec.Packages[nw.Name].Version != w.version {
		return ""
	}
	isFree := func(s *state, n *corev1.Node) bool {
		return s.node(n.Name).UID == n.UID && !s.ignored(n.Name) && s.foreignWork(n.Name) == ""
	}
	for name, n := range now.nodes {
		if now.rackOf(name) != now.rackOf(w.node) || now.machines[name].Versions[nw.Name] == w.version || !w.committed {
			continue
		}
		if h.always(w.started.Add(-time.Second), func(s *state) bool {
			replaced := s.nodeWrights[nw.Name] != nil && s.nodeWrights[nw.Name].UID != nw.UID
			return isFree(s, n) && isFree(s, now.node(w.node)) && !replaced && !s.fleetPaused() && !s.mayBeStopped()
		}) {
			return name
		}
	}
	return ""
}

// whileWork matches each tick at which work that takes racks matches.
func whileWork(matches func(*history, work) bool) func(*history, event) bool {
	return func(h *history, e event) bool {
		_, is := e.(Tick)
		return is && anyOf(h.now().work, func(w work) bool { return takesRack(w) && matches(h, w) })
	}
}
