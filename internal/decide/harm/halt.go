// Package harm decides which nodes work has harmed, and when that halts the work. Rollouts, requests and repairs share it. It
// also keeps the record of a rollout's failures. Its inputs are a Fleet and a Spec. It does no I/O, and does not import view.
package harm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// Limit is the number of harmed nodes that halts work.
	Limit = 3
	// Window is the number of consecutive nodes in which planned work must stay below Limit.
	Window = 50
)

// Work is the work of one cause on one node.
type Work struct {
	Node string
	// NodeID is the same for all work on one node. If it is empty, the node has had no other work.
	NodeID  string
	Started time.Time
	// Harm describes what the work has done to the node, or is empty.
	Harm string
}

// Halt is the harmed nodes that halt work, from first to last. It is empty if the work may continue.
type Halt []Work

// Find returns the harmed nodes that lie within any window of consecutive nodes which has Limit of them. A node counts once,
// however often it was worked on. It sorts all.
func Find(all []Work, window int) (halt Halt) {
	slices.SortFunc(all, func(a, b Work) int { return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.Node, b.Node)) })
	halting := map[int]bool{}
	for last := range all {
		if all[last].Harm == "" {
			continue
		}
		if harmed := harmedAtEnd(all[:last+1], window); len(harmed) == Limit {
			for _, i := range harmed {
				halting[i] = true
			}
		}
	}
	for _, i := range slices.Sorted(maps.Keys(halting)) {
		if !slices.ContainsFunc(halt, all[i].sharesNode) {
			halt = append(halt, all[i])
		}
	}
	return halt
}

// harmedAtEnd returns the indexes of up to Limit harmed nodes in the last window of nodes.
func harmedAtEnd(all []Work, window int) (harmed []int) {
	var nodes []int
	for i := len(all) - 1; i >= 0 && len(harmed) < Limit; i-- {
		isSame := func(other int) bool { return all[i].sharesNode(all[other]) }
		if !slices.ContainsFunc(nodes, isSame) {
			nodes = append(nodes, i)
		}
		if len(nodes) > window {
			break
		}
		if all[i].Harm != "" && !slices.ContainsFunc(harmed, isSame) {
			harmed = append(harmed, i)
		}
	}
	return harmed
}

func (w Work) sharesNode(other Work) bool { return w.NodeID != "" && w.NodeID == other.NodeID }

// Has reports whether some work is one of those that cause the halt.
func (h Halt) Has(node string, started time.Time) bool {
	return slices.ContainsFunc(h, func(w Work) bool { return w.Node == node && w.Started.Equal(started) })
}

// String names the first nodes and their harm.
func (h Halt) String() string {
	var parts []string
	for _, w := range h[:min(len(h), Limit)] {
		parts = append(parts, w.Node+" ("+w.Harm+")")
	}
	if more := len(h) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("%d more", more))
	}
	return fmt.Sprintf("harmed %d nodes: %s", len(h), strings.Join(parts, ", "))
}
