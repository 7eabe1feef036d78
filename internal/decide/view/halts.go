package view

import (
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// maxHalted limits Harm.Halted. The newest are kept.
const maxHalted = 20

// AfterEdit returns the record with which other package versions start, or another configuration during a halt. The damage that is
// there is not theirs. But unless they come from a rollback, a halt lasts until they have fixed its nodes. c and rows may be nil.
func (h Harm) AfterEdit(c *Cluster, w *NodeWright, rows []Row) Harm {
	next := Harm{Halted: h.haltedBefore(w)}
	for _, n := range h.Nodes {
		n.Unfixed = !w.IsRolledBack() && (n.Unfixed || h.Halting != "" && n.Describe() != "")
		if n.Unfixed || !n.Late && !n.Final {
			n.Excused = true
			n.Sound = false
			next.Nodes = append(next.Nodes, n)
		}
	}
	for _, row := range rows {
		s := row.Summary
		if s.Touched && (s.Worse || s.Silent || s.State == planner.Failed) {
			next.add(placeOf(c.Nodes[row.Node].Name, s), harm.Record{Onset: harm.Onset{Since: c.Now.Truncate(time.Second)}, Excused: true})
		}
	}
	return next
}

// AfterRetry returns the record with which the present spec goes on. Other specs stay halted.
func (h Harm) AfterRetry(w *NodeWright, now time.Time) Harm {
	halted := slices.DeleteFunc(slices.Clone(h.haltedBefore(w)), func(content string) bool { return content == w.Content })
	return Harm{Resumed: now.Truncate(time.Second), Halted: halted}
}

// wasEditedDuringHalt reports whether the record is about a halted spec that w has replaced.
func (h Harm) wasEditedDuringHalt(w *NodeWright) bool {
	return h.Halting != "" && h.Halting != w.Content
}

func (h Harm) haltedBefore(w *NodeWright) []string {
	if !h.wasEditedDuringHalt(w) || slices.Contains(h.Halted, h.Halting) {
		return h.Halted
	}
	all := slices.Concat(h.Halted, []string{h.Halting})
	return all[max(len(all)-maxHalted, 0):]
}

// inheritedHalt returns the nodes that are still Unfixed. If they are too few for a halt, it ends that state for good.
func (h *Harm) inheritedHalt() (halt harm.Halt) {
	for _, n := range h.Nodes {
		if n.Unfixed {
			n.Excused = false
			halt = append(halt, harm.Work{Node: n.Name, Started: n.Picked, Harm: n.Describe()})
		}
	}
	if len(halt) >= harm.Limit {
		return halt
	}
	h.Nodes = slices.DeleteFunc(h.Nodes, func(n HarmedNode) bool { return n.Unfixed && (n.Late || n.Final) })
	for i := range h.Nodes {
		h.Nodes[i].Unfixed = false
	}
	return nil
}

// ApplyHalt stops a rollout that has harmed too many nodes. The harmed ones can still be retried, or get an edit.
func (c *Cluster) ApplyHalt(r *planner.Rollout, h Harm, halt harm.Halt) {
	if len(halt) == 0 {
		return
	}
	r.Halt = "NodeWright " + r.Name + " has " + halt.String() + resumeHint(r.Name)
	for i := range r.Members {
		m := &r.Members[i]
		node := c.Nodes[m.Node]
		m.Touched = m.Touched || slices.ContainsFunc(h.Nodes, func(n HarmedNode) bool {
			isSameNode := n.Reason != deletedReason && !node.CreationTimestamp.After(n.Since)
			return n.Name == node.Name && (n.Unfixed && isSameNode || !n.Final && !n.Recovered)
		})
	}
}

func resumeHint(nodeWright string) string {
	return reasons.Plugin.Run("after you fix the cause", "retry "+nodeWright).Clause()
}
