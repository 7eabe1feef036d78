package metrics

import (
	"fmt"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// maxTicketSeries and maxFaultSeries limit the series that name a node. The oldest are kept, so that a storm resolves no alert.
	maxTicketSeries, maxFaultSeries = 1000, 2000
	// maxLabel limits the bytes of a label value that a node or a user chooses.
	maxLabel = 256

	ticketMetric, faultMetric = "fettle_ticket", "fettle_open_fault"
)

// ticketState has the tickets and the faults that get a series.
type ticketState struct {
	tickets []ticket.Ticket
	faults  []ticket.Fault
	// omitted counts the others by metric. It is nil while the tickets are unknown.
	omitted map[string]int
}

// newTicketState returns the zero value if the fleet is nil.
func newTicketState(f *ticket.Fleet, now time.Time) (s ticketState) {
	if f == nil {
		return s
	}
	tickets := ticket.List(*f, now)
	faults := ticket.OpenFaults(*f)
	s.tickets = tickets[:min(len(tickets), maxTicketSeries)]
	s.faults = faults[:min(len(faults), maxFaultSeries)]
	s.omitted = map[string]int{ticketMetric: len(tickets) - len(s.tickets), faultMetric: len(faults) - len(s.faults)}
	return s
}

// ticketTable lists the metrics of tickets and faults. The last three let other alerts leave out the nodes that have a ticket.
var ticketTable = []*metric{
	{
		name: ticketMetric, kind: gauge, labels: []string{"node", "ticket", "reason", "part", "action", "ticket_group", "rack", "serving"}, read: readTickets,
		help: fmt.Sprintf("1 for each node that `kubectl fettle ticket` lists for a fault or a quarantine, up to the oldest %d, with the ticket's ID and the fault that opened it. "+
			"serving is true if the node has only lost redundancy, and absent otherwise. "+
			"The nodes of a storm, an incident or a lost feed share a ticket_group, and so do those that died in one clock hour. Otherwise it is the name of the node. "+
			"The nodes in the ticket of a rack have the label rack, and a group of their own.", maxTicketSeries),
	},
	{
		name: faultMetric, kind: gauge, labels: []string{"node", "check", "reason", "part", "class"}, read: readOpenFaults,
		help: fmt.Sprintf("1 for each fault that stops jobs in an agent's last report, up to the oldest %d. The class is Broken, NeedsService or NotHardware.", maxFaultSeries),
	},
	{
		name: "fettle_series_omitted", kind: gauge, labels: []string{"metric"}, read: readOmitted,
		help: "Number of series above the limit of the metric " + ticketMetric + " or " + faultMetric + ". Absent until the leader has read the tickets.",
	},
	{
		name: "fettle_silent_agent_tickets", kind: gauge, read: readSilentTickets,
		help: "Number of nodes in " + ticketMetric + " whose agent has stopped reporting, without those that are serving.",
	},
	{
		name: "fettle_rule_tickets", kind: gauge, labels: []string{ruleLabel}, read: readRuleTickets,
		help: "Number of nodes in " + ticketMetric + " that the rule taints, without those that are serving. Absent if there is none.",
	},
	{
		name: "fettle_repair_shared_cause_tickets", kind: gauge, labels: []string{repairPolicyLabel, repairRuleLabel}, read: readIncidentTickets,
		help: "Number of nodes in " + ticketMetric + " that are in incidents of the rule. Absent if there is none.",
	},
}

// labelValue returns text of a node or a user as one short line without control characters.
func labelValue(s string) string {
	return text.Truncate(text.Escape(strings.Join(strings.Fields(s), " ")), maxLabel)
}

func readTickets(v clusterState, put emit) {
	for _, t := range v.tickets {
		rack := ""
		if t.OnlyInRack {
			rack = t.Rack.Name
		}
		serving := ""
		if t.Serving {
			serving = "true"
		}
		put(1, t.Node, t.ID, labelValue(t.Reason), labelValue(strings.Join(t.Parts, ", ")), labelValue(t.Action()), labelValue(t.Group()), labelValue(rack), serving)
	}
}

func readOpenFaults(v clusterState, put emit) {
	series := map[[5]string]bool{} // a duplicate would fail the whole scrape
	for _, f := range v.faults {
		series[[5]string{f.Node, labelValue(f.Check), labelValue(f.Reason), labelValue(f.Part), string(f.Class)}] = true
	}
	for labels := range series {
		put(1, labels[:]...)
	}
}

func readOmitted(v clusterState, put emit) {
	for name, count := range v.omitted {
		put(float64(count), name)
	}
}

func readSilentTickets(v clusterState, put emit) {
	if v.omitted == nil {
		return
	}
	count := 0
	for _, t := range v.tickets {
		if !t.Serving && t.Health.Agent != nil && !t.Health.Reporting {
			count++
		}
	}
	put(float64(count))
}

func readRuleTickets(v clusterState, put emit) {
	counts := map[string]int{}
	for _, t := range v.tickets {
		if t.Serving || t.Health.Node == nil {
			continue
		}
		owned := taints.ReadRecord(t.Health.Node)
		for i := range v.rules {
			if owned.HasOwner(v.rules[i].UID) {
				counts[v.rules[i].Name]++
			}
		}
	}
	for name, count := range counts {
		put(float64(count), name)
	}
}

func readIncidentTickets(v clusterState, put emit) {
	counts := map[[2]string]int{}
	for _, t := range v.tickets {
		if t.InIncident() && t.Repair.Spec.Repair != nil {
			r := t.Repair.Spec.Repair
			counts[[2]string{r.Policy, r.Rule}]++
		}
	}
	for labels, count := range counts {
		put(float64(count), labels[:]...)
	}
}
