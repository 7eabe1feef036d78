package ui

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
)

// ticketList is the message of the stream of tickets. assets/tickets.js draws it.
type ticketList struct {
	// Tickets has the oldest first.
	Tickets []ticketRow `json:"tickets"`
}

// ticketRow is a node that waits, or the nodes of a rack that share a ticket.
type ticketRow struct {
	Node string `json:"node"`
	// Rack and Others are set for the ticket of a rack.
	Rack     string    `json:"rack,omitempty"`
	Others   []string  `json:"others,omitempty"`
	Place    string    `json:"place,omitempty"`
	Since    time.Time `json:"since"`
	WaitsFor string    `json:"waitsFor"`
	// Safe is yes, no, unknown, or a count of nodes.
	Safe   string   `json:"safe"`
	Open   bool     `json:"open,omitempty"`
	Faults []string `json:"faults"`
	Parts  string   `json:"parts,omitempty"`
	Action string   `json:"action"`
	// Keywords are for the filter. They cover all nodes of the ticket, and what the row leaves out.
	Keywords []string `json:"keywords,omitempty"`
}

func (s *snapshot) listTickets() ticketList {
	list := ticketList{Tickets: []ticketRow{}}
	all := tickets.List(s.objects, s.hints).All()
	for i := range all {
		row := rowOf(&all[i])
		row.Keywords = s.keywords(&all[i])
		if r := all[i].Rack; r != nil {
			row.Rack = r.Name
			row.Safe = r.CountSafe()
			row.Faults = r.Reasons
			row.Parts = ""
			row.Action = r.Action
			row.Open = slices.ContainsFunc(r.Nodes, func(t tickets.Ticket) bool { return t.Open })
			for j := range r.Nodes {
				if name := r.Nodes[j].Node; name != row.Node {
					row.Others = append(row.Others, name)
				}
			}
		}
		list.Tickets = append(list.Tickets, row)
	}
	return list
}

// places returns the label that groups the map, and the group of each node. groupBy is the value of --group-by.
func (s *snapshot) places(groupBy string) (label string, byNode map[string]string) {
	label = cmp.Or(groupBy, defaultGroup(s.objects))
	byNode = map[string]string{}
	nodes := s.nodes()
	for i := range nodes {
		byNode[nodes[i].Name] = s.groupOf(&nodes[i], label)
	}
	return label, byNode
}

// ticketsWithPlaces returns the tickets with the groups of their nodes.
func (s *snapshot) ticketsWithPlaces(groupBy string) ticketList {
	_, places := s.places(groupBy)
	rows := slices.Clone(s.tickets().Tickets)
	for i := range rows {
		row := &rows[i]
		row.Place = places[row.Node]
		row.Keywords = slices.Clone(row.Keywords)
		for _, other := range row.Others {
			row.Keywords = append(row.Keywords, places[other])
		}
	}
	return ticketList{Tickets: rows}
}

func rowOf(t *tickets.Ticket) ticketRow {
	faults, faulty := t.OpenWork()
	row := ticketRow{
		Node: t.Node, Since: t.WaitsSince(), WaitsFor: t.WaitsFor, Safe: t.SafeToSwitchOff.Word(), Open: t.Open,
		Faults: append([]string{}, faults...), Parts: text.Some(faulty, tickets.MaxListedParts), Action: t.NoTask(),
	}
	if len(t.Tasks) > 0 {
		row.Action = t.Tasks[0].Action
	}
	return row
}

// A sheet has this many of the latest earlier faults, and of the latest lines of each check's kernel log.
const (
	maxEarlier  = 5
	maxLogLines = 3
)

// sheet is the message of one ticket's stream. assets/sheet.js draws it.
type sheet struct {
	Node string `json:"node"`
	// Found is false if no object has the node's name. The rest is then empty.
	Found    bool          `json:"found"`
	State    fleet.Verdict `json:"state,omitempty"`
	Since    time.Time     `json:"since,omitzero"`
	WaitsFor string        `json:"waitsFor,omitempty"`
	Open     bool          `json:"open,omitempty"`
	Serving  bool          `json:"serving,omitempty"`
	// Safe is yes, no or unknown.
	Safe       string   `json:"safe,omitempty"`
	SafeDetail string   `json:"safeDetail,omitempty"`
	Warnings   []string `json:"warnings,omitempty"`

	Rack        *rackSheet             `json:"rack,omitempty"`
	Tasks       []task                 `json:"tasks,omitempty"`
	NoTask      string                 `json:"noTask,omitempty"`
	Host        []fleet.Fact           `json:"host,omitempty"`
	Slots       []slot                 `json:"slots,omitempty"`
	SlotsNote   string                 `json:"slotsNote,omitempty"`
	Faults      []sheetFault           `json:"faults,omitempty"`
	Earlier     []tickets.EarlierFault `json:"earlier,omitempty"`
	MoreEarlier int                    `json:"moreEarlier,omitempty"`
	Steps       []tickets.NextStep     `json:"steps,omitempty"`
	// Command prints all that the sheet leaves out.
	Command string `json:"command,omitempty"`
}

type rackSheet struct {
	Name  string             `json:"name"`
	Facts []fleet.Fact       `json:"facts"`
	Nodes []ticketRow        `json:"nodes"`
	Steps []tickets.NextStep `json:"steps,omitempty"`
}

type task struct {
	Action    string `json:"action"`
	Reason    string `json:"reason"`
	Diagnosis string `json:"diagnosis,omitempty"`
	// Parts has the place and the identity of each part.
	Parts []fleet.Fact `json:"parts,omitempty"`
}

type slot struct {
	tickets.Slot
	Noun string `json:"noun"`
}

type sheetFault struct {
	Reason string       `json:"reason"`
	Since  time.Time    `json:"since,omitzero"`
	Facts  []fleet.Fact `json:"facts,omitempty"`
	Log    []string     `json:"log,omitempty"`
}

func (s *snapshot) sheet(node, groupBy string) sheet {
	o := s.objects
	t := tickets.Of(o, node, "", s.hints)
	// Without the Nodes, only a quarantine shows what is left to do.
	if t.WaitsFor == "" && (o.NodesUnread || t.Current == nil && len(t.Faults) == 0) {
		return sheet{Node: node}
	}
	earlier := t.EarlierFaults[max(len(t.EarlierFaults)-maxEarlier, 0):]
	view := sheet{
		Node: node, Found: true, State: t.State, Since: t.WaitsSince(), WaitsFor: t.WaitsFor, Open: t.Open && len(t.Tasks) > 0, Serving: t.Serving,
		Safe: t.SafeToSwitchOff.Word(), SafeDetail: maintenance.SwitchOffCause(t.SafeToSwitchOff.Message), Warnings: t.Warnings,
		NoTask: t.NoTask(), Host: t.HostFacts(), MoreEarlier: len(t.EarlierFaults) - len(earlier), Steps: t.NextSteps(),
	}
	if !o.NodesUnread {
		view.Command = s.hints.Plugin("ticket", node)
	}
	if label, places := s.places(groupBy); places[node] != "" {
		view.Host = slices.Insert(view.Host, 0, fleet.Fact{Label: "Place", Text: label + "=" + places[node]})
	}
	if t.WaitsFor != "" {
		view.addRack(tickets.RackTicketOf(o, node, s.hints))
	}
	view.addSlots(o, &t)
	for i := range t.Tasks {
		view.Tasks = append(view.Tasks, taskOf(&t.Tasks[i]))
	}
	for i := range t.Faults {
		view.Faults = append(view.Faults, faultOf(&t.Faults[i]))
	}
	for i := range earlier {
		view.Earlier = append(view.Earlier, earlier[i].AsEarlier())
	}
	return view
}

func (view *sheet) addRack(r *tickets.RackTicket) {
	if r == nil {
		return
	}
	view.Rack = &rackSheet{Name: r.Name, Facts: r.Facts(), Steps: r.NextSteps()}
	for i := range r.Nodes {
		row := rowOf(&r.Nodes[i])
		row.Place = text.Prefixed("tray ", r.Nodes[i].Location.Tray)
		view.Rack.Nodes = append(view.Rack.Nodes, row)
	}
}

func (view *sheet) addSlots(o *fleet.Objects, t *tickets.Ticket) {
	slots, complete := tickets.Slots(o, t)
	for _, one := range slots {
		view.Slots = append(view.Slots, slot{one, parts.Noun(one.Kind)})
	}
	var notes []string
	switch {
	case len(slots) == 0:
		notes = append(notes, "No agent has reported GPUs or cards of this server.")
	case t.Current == nil:
		notes = append(notes, "These are the parts at the time of the fault.")
	case !t.Current.Reporting:
		notes = append(notes, "The agent is silent. This is its last report.")
	}
	if !complete {
		notes = append(notes, "Some parts are left out.")
	}
	view.SlotsNote = text.Join(" ", notes...)
}

func taskOf(t *tickets.Task) task {
	view := task{Action: t.Action, Reason: t.Reason, Diagnosis: t.Diagnosis}
	for _, p := range t.Parts {
		view.Parts = append(view.Parts, fleet.Fact{Label: parts.Place(p), Text: identify(p)})
	}
	for _, subject := range t.Subjects {
		named := tickets.PartsNamed(t.Parts, subject)
		if len(named) == 0 || subject != named[0].Address && subject != named[0].Name { // a fan, or a port of a card
			view.Parts = append(view.Parts, fleet.Fact{Label: subject})
		}
	}
	return view
}

// identify returns what a technician needs to recognize and to order a part.
func identify(p fettlev1alpha1.Part) string {
	return text.Join(", ", text.Prefixed("serial ", p.Serial), p.Model, text.Prefixed("part number ", p.PartNumber), p.UUID)
}

func faultOf(in *tickets.Incident) sheetFault {
	view := sheetFault{Reason: in.Reason, Since: in.Since}
	add := func(label, value string) {
		if value != "" {
			view.Facts = append(view.Facts, fleet.Fact{Label: label, Text: value})
		}
	}
	for _, c := range in.Checks {
		add("Check", text.Join(": ", c.Check, reasons.WithoutCommands(c.Message)))
		for _, line := range c.KernelLog[max(len(c.KernelLog)-maxLogLines, 0):] {
			if !slices.Contains(view.Log, line) {
				view.Log = append(view.Log, line)
			}
		}
	}
	m := in.Maintenance
	if m == nil {
		add("Tried", "nothing; no repair has started")
		return view
	}
	add("Maintenance", m.Name+", "+m.State())
	for _, a := range tickets.Tried(m) {
		add("Tried", tickets.DescribeAttempt(&a))
	}
	add("Parts", m.PartChanges)
	add("Note", m.Note)
	if m.FailedReleases > 0 && m.Recheck != nil {
		add("Last verification", tickets.DescribeAttempt(m.Recheck))
	}
	return view
}
