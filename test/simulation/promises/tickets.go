package promises

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// TicketTime is how long a fault of the hardware may last without a repair or a ticket.
const TicketTime = 30 * time.Minute

// turnWaits are the reasons of a repair that waits only for a slot or for jobs.
var turnWaits = []string{
	"MaxActive", "MaxPerHour", "BudgetSpent", "OtherDomain", "WaitingForRack", "RolloutInProgress", "MaintenanceOpen", "Restoring", "NonInterruptPodsRunning",
}

// tickets checks that a lasting fault gets a repair or a ticket, which is part of promise 6.
type tickets struct{}

func (tickets) observe(h *history, e event, fail failFunc) {
	list, is := e.(TicketList)
	if !is {
		return
	}
	for _, p := range h.episodes {
		if !list.Nodes.Has(p.node) && h.needsTicket(p) {
			fail(p.node, "the fault %s has lasted %s, and the node has no ticket%s", p.fault, time.Since(p.at), h.now().describeWaits(p.node))
		}
	}
}

func (h *history) needsTicket(p *episode) bool {
	if p.fault == NoNetwork || !h.isKnown(p) || time.Since(p.knownSince) < TicketTime {
		return false
	}
	return h.lasted(reconnectTime+lag, func(s *state) bool {
		takenOut := h.cordonedByOthers.Has(p.node) && s.node(p.node).Spec.Unschedulable || s.foreignWork(p.node) != ""
		inRepair := anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.NodeName == p.node && s.repairGoesOn(m) })
		return IsReady(s.node(p.node)) && !takenOut && !inRepair
	})
}

// repairGoesOn reports whether a Maintenance is a repair that runs, or waits only for a slot or for jobs. For one that lets
// jobs finish, the trial of an incident has the slot.
func (s *state) repairGoesOn(m *fettlev1alpha1.Maintenance) bool {
	if m.Spec.Repair == nil || m.Finished() {
		return false
	}
	wait := m.Status.WaitingFor
	awaitsTurn := wait == nil || slices.Contains(turnWaits, wait.Reason) || wait.Reason == "SharedCause" && m.Spec.Repair.FinishJobs
	return m.Active() || awaitsTurn && s.policyActsOn(m.Spec.NodeName) && !s.fleetPaused()
}

// listsLastingFault matches a list in which a node needs its ticket for no quarantine.
func listsLastingFault(h *history, e event) bool {
	_, is := e.(TicketList)
	return is && slices.ContainsFunc(h.episodes, func(p *episode) bool { return h.needsTicket(p) && !h.now().inQuarantine(p.node) })
}
