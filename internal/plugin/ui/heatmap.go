package ui

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// maxGroups is the largest number of values of a label that the page offers for grouping.
const maxGroups = 500

// cell is a node on the heat map.
type cell struct {
	Name string `json:"name"`
	// Group is empty if the node lacks the label.
	Group   string        `json:"group,omitempty"`
	Verdict fleet.Verdict `json:"verdict"`
	Reason  string        `json:"reason,omitempty"`
	NoPods  bool          `json:"noPods,omitempty"`
	// Silenced names the open faults that a silence hides.
	Silenced string `json:"silenced,omitempty"`
	// Planned names the kinds of the node's planned work.
	Planned string `json:"planned,omitempty"`
}

// diffCells returns the cells of the nodes by name, and how they differ from the earlier ones.
func (s *snapshot) diffCells(before map[string]cell, label string) (after map[string]cell, changed []cell, removed []string) {
	nodes := s.nodes()
	planned := s.plannedByNode()
	after = make(map[string]cell, len(nodes))
	for i := range nodes {
		n := &nodes[i]
		c := cell{
			Name: n.Name, Group: s.groupOf(n, label), Verdict: n.Verdict, Reason: n.Reason, NoPods: !n.TakesPods,
			Silenced: silencedOn(n), Planned: kindsOf(planned[n.Name]),
		}
		if after[c.Name] = c; before[c.Name] != c {
			changed = append(changed, c)
		}
	}
	for name := range before {
		if _, exists := after[name]; !exists {
			removed = append(removed, name)
		}
	}
	return after, changed, removed
}

// groupOf returns the group of a node, or "" if it lacks the label.
func (s *snapshot) groupOf(n *fleet.Node, label string) string {
	if label != "" && label == s.objects.RackKey() {
		return n.Rack
	}
	if value, has := n.Labels[label]; has {
		return cmp.Or(value, "(empty)") // not a valid value of a label
	}
	return ""
}

// defaultGroup returns the label of the racks, or else the first of the usual topology labels that a node has, or "".
func defaultGroup(o *fleet.Objects) string {
	if key := o.RackKey(); key != "" {
		return key
	}
	candidates := []string{corev1.LabelTopologyZone, corev1.LabelTopologyRegion, corev1.LabelInstanceTypeStable}
	if o.Policy != nil && o.Policy.Spec.Disruption != nil {
		candidates = slices.Insert(candidates, 0, o.Policy.Spec.Disruption.TopologyKey)
	}
	for _, label := range candidates {
		if hasLabel(o.Nodes, label) {
			return label
		}
	}
	return ""
}

func hasLabel(nodes []corev1.Node, label string) bool {
	for i := range nodes {
		if _, has := nodes[i].Labels[label]; has {
			return true
		}
	}
	return false
}

// groupingLabels returns the sorted keys of the labels that divide the nodes into a useful number of groups.
func groupingLabels(nodes []corev1.Node) []string {
	values := map[string]map[string]bool{}
	for i := range nodes {
		for key, value := range nodes[i].Labels {
			if values[key] == nil {
				values[key] = map[string]bool{}
			}
			if len(values[key]) <= maxGroups {
				values[key][value] = true
			}
		}
	}
	keys := []string{}
	for key := range values {
		if len(values[key]) <= maxGroups && key != corev1.LabelHostname {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
