package ui

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/text"
)

// keywords returns the words by which the filter finds a ticket, each once.
func (s *snapshot) keywords(t *tickets.Ticket) []string {
	nodes := []tickets.Ticket{*t}
	if t.Rack != nil {
		nodes = t.Rack.Nodes
	}
	var texts []string
	for i := range nodes {
		texts = slices.Concat(texts, hostKeywords(&nodes[i]), faultKeywords(&nodes[i]), s.serials(&nodes[i]))
	}
	return sets.List(sets.New(strings.Fields(strings.Join(texts, " "))...))
}

func hostKeywords(t *tickets.Ticket) []string {
	return []string{
		t.Node, t.ID, t.ProviderID, t.System.Serial, text.Prefixed("rack ", t.RackName),
		text.Prefixed("chassis ", t.Location.Chassis), text.Prefixed("tray ", t.Location.Tray), t.Location.Clique,
	}
}

// faultKeywords describes only the faulty parts, because the sound ones have the same names and slots in every server.
func faultKeywords(t *tickets.Ticket) (texts []string) {
	faults := slices.Clone(t.OpenFaults)
	for i := range t.Faults {
		in := &t.Faults[i]
		faults = append(faults, tickets.OpenFault{Reason: in.Reason, Parts: in.Parts, Subjects: tickets.SubjectsOf(in.Checks)})
	}
	for _, f := range faults {
		texts = append(texts, f.Reason)
		texts = append(texts, f.Subjects...)
		for _, p := range f.Parts {
			texts = append(texts, parts.Place(p), identify(p))
		}
	}
	for i := range t.Tasks {
		texts = append(texts, t.Tasks[i].Action)
	}
	return texts
}

// serials returns the identity of each part that the server has, or has had during a fault.
func (s *snapshot) serials(t *tickets.Ticket) (all []string) {
	slots, _ := tickets.Slots(s.objects, t)
	for _, slot := range slots {
		all = append(all, parts.ID(slot.Part))
	}
	for i := range t.EarlierFaults {
		in := &t.EarlierFaults[i]
		all = append(all, in.Serials...)
		for _, p := range in.Parts {
			all = append(all, parts.ID(p))
		}
	}
	return all
}
