package promises

import (
	"slices"
	"time"
)

const (
	// LeaseInterval is how often the agents renew their Leases, which expire after leaseDuration.
	LeaseInterval = time.Minute
	leaseDuration = 4 * LeaseInterval
	// The fleet is Suspended if the Leases of minSilent agents have expired, and those are more than silentPercent of all.
	minSilent, silentPercent = 3, 30
	// blindTime is how long the controller may take to notice that it cannot observe the Leases.
	blindTime = 25 * time.Second
	// fleetCooldown is how long the fleet stays Blind after the cause has ended.
	fleetCooldown = 2 * time.Minute
)

// mustBeSuspended counts only the agents that stopped together, on nodes that have been in service since. The controller may have
// marked other ones, or have a reason to expect their silence.
func mustBeSuspended(h *history, _ work) bool {
	if !h.always(time.Now().Add(-leaseDuration-LeaseInterval-lag), func(s *state) bool { return s.AgentsSilent && !s.Outage }) {
		return false
	}
	if h.ever(time.Now().Add(-leaseDuration-fleetCooldown-reconnectTime-lag), func(s *state) bool { return s.LeasesForbidden || s.Outage }) {
		return false // every agent gets a whole Lease when Blind ends
	}
	start := h.lastBefore(func(s *state) bool { return s.AgentsSilent })
	since := start.at.Add(-2 * LeaseInterval)
	if h.ever(since, func(s *state) bool { return s.AgentsSilent && s.at.Before(start.at) }) {
		return false // the agents may not have renewed since an earlier silence
	}
	silent := 0
	for name, n := range h.now().nodes {
		inService := func(s *state) bool {
			isSame := s.node(name).UID == n.UID || s.at.Before(start.at) && s.nodes[name] == nil
			return isSame && !s.unavailable(name) && s.foreignWork(name) == "" && !s.hasWork(name, hasSteps)
		}
		if h.now().machines[name].Silent && h.always(since, inService) {
			silent++
		}
	}
	return h.surely(func(s *state) bool { return s.isMassSilence(silent) })
}

func (s *state) isMassSilence(agents int) bool {
	return agents >= minSilent && agents*100 > silentPercent*len(s.nodes)
}

// lastBefore returns the state just before something became true for the last time.
func (h *history) lastBefore(holds func(*state) bool) *state {
	for _, s := range slices.Backward(h.states) {
		if !holds(s) {
			return s
		}
	}
	return h.states[0]
}

func mustBeBlind(h *history, _ work) bool {
	return h.always(h.horizon().Add(-blindTime), func(s *state) bool { return s.LeasesForbidden })
}

// mayBeStopped reports whether the fleet has any reason to be Suspended or Blind.
func (s *state) mayBeStopped() bool {
	down := 0
	for node := range s.nodes {
		counts := !s.isSetAside(node) || s.closedForRepair(node)
		if m := s.machines[node]; (m.Has(Dead) || m.SlowBoot) && counts {
			down++
		}
	}
	return s.AgentsSilent || s.LeasesForbidden || s.Outage || down >= minSilent
}

// isSetAside reports whether a node is out of service on purpose, and Fettle does not work on it.
func (s *state) isSetAside(node string) bool {
	inUse := anyOf(s.work, func(w work) bool { return w.node == node && (w.open || w.ending) })
	return s.node(node).Spec.Unschedulable && !inUse
}

// countFault returns the number of nodes whose machine has a fault.
func (s *state) countFault(fault string) (count int) {
	for node := range s.nodes {
		if s.machines[node].Has(fault) {
			count++
		}
	}
	return count
}
