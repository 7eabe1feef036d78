package tickets

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
)

// OnNodes returns the entries of some nodes. The ticket of a rack stays whole if it includes any of them.
func (l Listing) OnNodes(names sets.Set[string]) Listing {
	isSelected := func(t Ticket) bool { return names.Has(t.Node) }
	l.Tickets = slices.DeleteFunc(slices.Clone(l.Tickets), func(t Ticket) bool {
		inRack := t.Rack != nil && slices.ContainsFunc(t.Rack.Nodes, isSelected)
		return !isSelected(t) && !inRack
	})
	l.OnHold = slices.DeleteFunc(slices.Clone(l.OnHold), func(t Ticket) bool { return !isSelected(t) })
	l.NotQuarantined = slices.DeleteFunc(slices.Clone(l.NotQuarantined), func(name string) bool { return !names.Has(name) })
	return l
}
