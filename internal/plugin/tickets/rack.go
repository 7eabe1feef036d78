package tickets

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// RackTicket is the one ticket of the nodes of a rack that have failed together.
type RackTicket struct {
	Name string `json:"name"`
	// Since is when the first fault began.
	Since   time.Time `json:"since"`
	Reasons []string  `json:"reasons"`
	Action  string    `json:"action"`
	// Nodes have the details of each node, sorted by name. OtherNodes are the rest of the rack, and can run jobs.
	Nodes      []Ticket `json:"nodes"`
	OtherNodes []string `json:"otherNodes,omitempty"`
	// DrainCommand prepares the Nodes for a technician, and ReturnCommand verifies and returns them.
	DrainCommand  string `json:"drainCommand,omitempty"`
	ReturnCommand string `json:"returnCommand,omitempty"`
}

// CountSafe returns how many of the nodes are safe to switch off, such as "1 of 18". It returns "unknown" if none is known to be,
// but some may be.
func (r *RackTicket) CountSafe() string {
	safe := len(r.answers(metav1.ConditionTrue))
	if safe == 0 && len(r.answers(metav1.ConditionUnknown)) > 0 {
		return "unknown"
	}
	return fmt.Sprintf("%d of %d", safe, len(r.Nodes))
}

// describeSafe is CountSafe as a sentence, with the cause if that is unknown.
func (r *RackTicket) describeSafe() string {
	if count := r.CountSafe(); count != "unknown" {
		return count + " nodes in this ticket"
	}
	return "unknown: " + maintenance.SwitchOffCause(r.answers(metav1.ConditionUnknown)[0])
}

// answers returns the messages of the nodes whose SafeToSwitchOff has a status.
func (r *RackTicket) answers(status metav1.ConditionStatus) (messages []string) {
	for i := range r.Nodes {
		if safety := r.Nodes[i].SafeToSwitchOff; safety.Status == status {
			messages = append(messages, safety.Message)
		}
	}
	return messages
}

// ListTickets is ticket.List. It is empty without the Maintenances, as in deadSince.
func ListTickets(o *fleet.Objects) []ticket.Ticket {
	if o.RepairsUnread != nil {
		return nil
	}
	return ticket.List(ticket.Fleet{Nodes: o.Nodes, Hosts: o.Hosts, History: fleet.History(o.Maintenances)}, o.Now)
}

// Count returns the length of Listing.All.
func Count(o *fleet.Objects) int {
	all := ListTickets(o)
	listed := map[string]bool{}
	for _, t := range all {
		listed[t.Node] = true
	}
	return len(ticket.OnePerRack(all)) + len(heldNodes(o, listed))
}

// RackTicketOf returns the ticket of a rack that includes a node, or nil. o must have all nodes.
func RackTicketOf(o *fleet.Objects, node string, hints advice.Hints) *RackTicket {
	for _, t := range ListTickets(o) {
		if t.Node == node && t.Rack != nil {
			return rackTicket(o, t.Rack, hints)
		}
	}
	return nil
}

func rackTicket(o *fleet.Objects, rack *ticket.Rack, hints advice.Hints) *RackTicket {
	r := &RackTicket{
		Name: rack.Name, Since: rack.Since, Reasons: rack.Reasons,
		Action: "check what the nodes share before you replace a part of one: the rack's switches, cables, power and cooling",
	}
	var undrained, kept []string
	for _, node := range rack.Nodes {
		t := Of(o, node, "", hints)
		r.Nodes = append(r.Nodes, t)
		if t.DrainCommand != "" {
			undrained = append(undrained, node)
		}
		if t.ReturnCommand != "" {
			kept = append(kept, node)
		}
	}
	if len(kept) > 0 {
		r.ReturnCommand = hints.Plugin(slices.Concat([]string{"release"}, kept, []string{"--wait"})...)
	}
	if len(undrained) > 0 {
		r.DrainCommand = hints.ForTechnician().Plugin(slices.Concat([]string{"hold"}, undrained, []string{"--reason=" + rack.Reasons[0], "--wait"})...)
	}
	for i := range o.Nodes {
		if node := &o.Nodes[i]; racks.Of(node) == rack.Name && !slices.Contains(rack.Nodes, node.Name) {
			r.OtherNodes = append(r.OtherNodes, node.Name)
		}
	}
	slices.Sort(r.OtherNodes)
	return r
}

// rackName returns the rack that the controller has recorded, or else the value of a label such as example.com/rack.
func rackName(node *corev1.Node) string {
	name := racks.Of(node)
	for _, key := range slices.Sorted(maps.Keys(node.Labels)) {
		if path.Base(key) == "rack" {
			name = cmp.Or(name, node.Labels[key])
		}
	}
	return name
}
