// Package spread limits how many nodes of a pool one fault closes, because a fault that spreads fast is probably a wrong check.
// It defines the pools, which nodes count towards a storm, and which faults began at the same time. Taints, repairs, rollouts and
// tickets all use it, so that they agree. It is pure.
package spread

import (
	"cmp"
	"time"
)

// Few is the number of nodes that real faults can take from a pool of any size.
const Few = 3

// share returns how many nodes any fault may close in a pool, however fast it spreads.
func share(pool int) int {
	const percent = 20
	return min(max(pool*percent/100, Few), half(pool))
}

// half returns how many nodes a fault may close at most, unless it is that of a rack.
func half(pool int) int { return (pool + 1) / 2 }

// State is how firmly a faulty node is closed.
type State uint8

const (
	// Held means that a quarantine or the caller itself has closed the node. It stays closed, even beyond the limit.
	Held State = iota
	// InRepair means that the node is closed in another way, such as by a repair's step. It goes before open nodes, within the limit.
	InRepair
	// Open means that the node takes new jobs.
	Open
)

// Candidate is a node that has a fault.
type Candidate struct {
	Node  string
	State State
	// Since is when the repair closed the node, or else when the fault began.
	Since time.Time
}

// Compare orders the candidates of one fault in one pool. The first Tally.Limit of them are closed.
func Compare(a, b Candidate) int {
	return cmp.Or(cmp.Compare(a.State, b.State), a.Since.Compare(b.Since), cmp.Compare(a.Node, b.Node))
}
