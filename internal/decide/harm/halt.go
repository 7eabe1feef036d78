// Package harm decides which nodes work has harmed, and when that halts the work. Rollouts, requests and repairs share it. Its
// inputs are the nodes, their health and their Maintenances. It does no I/O.
package harm

import (
	"cmp"
	"fmt"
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
	Node    string
	Started time.Time
	// Harm describes what the work has done to the node, or is empty.
	Harm string
}

// Halt is the harmed nodes that halt work, from first to last. It is empty if the work may continue.
type Halt []Work

// Find returns the harmed nodes that lie within any window of consecutive nodes which has Limit of them. It sorts all.
func Find(all []Work, window int) (halt Halt) {
	slices.SortFunc(all, func(a, b Work) int { return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.Node, b.Node)) })
	var harmed []int
	listed := 0
	for i := range all {
		if all[i].Harm == "" {
			continue
		}
		harmed = append(harmed, i)
		first := len(harmed) - Limit
		if first < 0 || i-harmed[first] >= window {
			continue
		}
		for _, at := range harmed[max(first, listed):] {
			halt = append(halt, all[at])
		}
		listed = len(harmed)
	}
	return halt
}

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
