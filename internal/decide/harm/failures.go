package harm

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
)

const (
	// maxLost limits Failures.Lost. The newest are kept.
	maxLost = 1000
	// lostMemory is how long a lost node is reported once it no longer affects the batches.
	lostMemory = 24 * time.Hour
)

// Failures is what has gone wrong with the packages of a NodeWright. It is stored in a ConfigMap of its own, because it must
// outlive the NodeWright, its status and the failed Nodes.
type Failures struct {
	// Packages is the Spec.Packages that the record applies to.
	Packages string `json:"packages,omitempty"`
	// UID is the NodeWright whose status had Batches.
	UID types.UID `json:"uid,omitempty"`
	// Batches has the compartments whose last batch has failed or that have lost a node.
	Batches map[string]planner.Batches `json:"batches,omitempty"`
	Lost    []LostNode                 `json:"lost,omitempty"`
	Gate    ClosedGate                 `json:"gate,omitzero"`
	Harm    Damage                     `json:"harm,omitzero"`
	// Exposed has some nodes of the Exposure, because they may be deleted while no controller runs.
	Exposed []Place `json:"exposed,omitempty"`
}

// Place is a node and the batch in which its failure counts.
type Place struct {
	Name        string    `json:"name"`
	Compartment string    `json:"compartment"`
	Batch       int       `json:"batch"`
	Picked      time.Time `json:"picked"`
}

func placeOf(node string, s *planner.NodeSummary) Place {
	return Place{Name: node, Compartment: s.Compartment, Batch: s.Batch, Picked: s.Picked}
}

// LostNode is a node that was deleted after a stage had started on it.
type LostNode struct {
	Place
	Deleted time.Time `json:"deleted"`
}

// Notes describes the lost nodes for the status, and planner.Rollout.Halt.
func (f Failures) Notes(halt string) (notes []status.Note) {
	const shown = 5
	if halt != "" {
		notes = append(notes, status.Note{Type: status.Halted, Reason: status.NodesHarmed, Message: halt})
	}
	if len(f.Lost) == 0 {
		return notes
	}
	var names []string
	for _, n := range f.Lost[:min(len(f.Lost), shown)] {
		names = append(names, n.Name)
	}
	if more := len(f.Lost) - shown; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return append(notes, status.Note{Type: status.NodesFailed, Reason: status.NodesFailed, Message: "deleted after a stage had started: " + strings.Join(names, ", ")})
}

// Restore adds the record to a compartment whose Batches are those in the NodeWright's status.
func (f Failures) Restore(w *Spec, c *planner.Compartment) {
	if b, found := f.Batches[c.Name]; found && (f.UID != w.Object.UID || c.Batches.Packages == "") {
		c.Batches = b
	}
	for _, n := range f.Lost {
		if n.Compartment == c.Name && !n.Picked.Before(c.Batches.Began) {
			c.Lost = append(c.Lost, planner.Member{State: planner.Failed, Batch: n.Batch, Picked: n.Picked})
		}
	}
}

// Next returns the record after a pass. batches is the recorded state, and halt is planner.Rollout.Halt.
func (f Failures) Next(fleet *Fleet, w *Spec, batches map[string]planner.Batches, halt string) Failures {
	next := Failures{Packages: w.Packages, UID: w.Object.UID, Batches: map[string]planner.Batches{}, Gate: f.Gate, Harm: f.Harm, Exposed: f.Exposed}
	next.Harm.Halting = nil
	if halt != "" {
		next.Harm.Halting = w.Content
	}
	for name, b := range batches {
		if b.Stopped && b.Packages == w.Packages && w.Object.Spec.DeploymentPolicy != "" {
			next.Harm.Halting = w.Content
		}
		if b.Failed || b.Stopped {
			next.Batches[name] = b
		}
	}
	for _, n := range f.Lost[max(len(f.Lost)-maxLost, 0):] {
		b, batched := batches[n.Compartment]
		counts := batched && (b.Failed || b.Stopped || n.Batch > b.Number)
		if n.Picked.Before(b.Began) || !counts && !fleet.before(n.Deleted.Add(lostMemory)) {
			continue
		}
		next.Lost = append(next.Lost, n)
		if counts {
			next.Batches[n.Compartment] = b
		}
	}
	return next
}
