package harm

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// maxHalted limits Damage.Halted. The newest are kept.
const maxHalted = 20

// Content identifies what a spec installs. It has "NAME|VERSION HASH" for each package, and first an item for their number, so that
// a spec with a further package does not include it.
type Content []string

// Includes reports whether a spec has all of what has halted.
func (c Content) Includes(halted Content) bool {
	return !slices.ContainsFunc(halted, func(item string) bool { return !slices.Contains(c, item) })
}

// hasVersion reports whether a spec has a key of a NodeState.
func (c Content) hasVersion(key string) bool {
	return slices.ContainsFunc(c, func(item string) bool { return strings.HasPrefix(item, key+" ") })
}

// revertedBy returns the packages that a rollback takes back, or all of c if there are none.
func (c Content) revertedBy(rollback Content) Content {
	reverted := slices.DeleteFunc(slices.Clone(c), func(item string) bool { return !strings.Contains(item, "|") || slices.Contains(rollback, item) })
	if len(reverted) == 0 {
		return c
	}
	return reverted
}

// AfterEdit returns the record with which other package versions start, or another configuration during a halt. The damage that is
// there is not theirs. But a halt lasts until they have fixed its nodes, or until a rollback. f and rows may be nil.
func (h Damage) AfterEdit(f *Fleet, w *Spec, rows []planner.Row) Damage {
	next := Damage{Halted: h.haltedBefore(w)}
	for _, n := range h.Nodes {
		n.Unfixed = n.Unfixed || h.Halting != nil && n.Describe() != ""
		if n.Unfixed || !n.Late && !n.Final {
			n.Excused = true
			n.Sound = false
			next.Nodes = append(next.Nodes, n)
		}
	}
	for _, row := range rows {
		s := row.Summary
		if s.Touched && (s.Worse || s.Silent || s.State == planner.Failed) {
			next.add(placeOf(f.Nodes[row.Node].Name, s), Record{Since: f.Now.Truncate(time.Second), Excused: true})
		}
	}
	return next
}

// AfterRetry returns the record with which the present spec goes on. Other specs stay halted.
func (h Damage) AfterRetry(w *Spec, now time.Time) Damage {
	halted := slices.DeleteFunc(slices.Clone(h.haltedBefore(w)), func(c Content) bool { return w.Content.Includes(c) || w.Desired.Includes(c) })
	return Damage{Resumed: now.Truncate(time.Second), Halted: halted}
}

// wasEditedDuringHalt reports whether the record is about a halted spec that w has replaced.
func (h Damage) wasEditedDuringHalt(w *Spec) bool {
	return h.Halting != nil && !slices.Equal(h.Halting, w.Content)
}

func (h Damage) haltedBefore(w *Spec) []Content {
	if !h.wasEditedDuringHalt(w) || slices.ContainsFunc(h.Halted, h.Halting.Includes) {
		return h.Halted
	}
	all := slices.Concat(h.Halted, []Content{h.Halting})
	return all[max(len(all)-maxHalted, 0):]
}

// isTakenBack reports whether w is a rollback that gives no further node a version that has halted. Any other is an ordinary edit.
func (h Damage) isTakenBack(w *Spec, rows []planner.Row) bool {
	if !w.RolledBack || w.WantsHalted {
		return false
	}
	hasHalted := func(key string) bool {
		return slices.ContainsFunc(h.Halted, func(c Content) bool { return c.hasVersion(key) })
	}
	var kept []string
	for name := range w.Object.Spec.Packages {
		if key := name + "|" + w.Object.Spec.Packages[name].Version; hasHalted(key) {
			kept = append(kept, key)
		}
	}
	return !slices.ContainsFunc(rows, func(row planner.Row) bool {
		has := row.Summary.Packages
		if row.Summary.Touched || len(has) == 0 {
			return false
		}
		for key := range has {
			if hasHalted(key) && !w.Desired.hasVersion(key) {
				return false // the halt has not spared this node
			}
		}
		return slices.ContainsFunc(kept, func(key string) bool { _, found := has[key]; return !found })
	})
}

// noteRollback ends the inherited halt. What the rollback takes back stays halted, also beside other edits.
func (h *Damage) noteRollback(w *Spec) {
	h.Halted = slices.Clone(h.Halted)
	for i, halted := range h.Halted {
		h.Halted[i] = halted.revertedBy(w.Desired)
	}
	h.endInheritedHalt()
}

// SameHalts reports whether two values of Damage.Halted are equal.
func SameHalts(a, b []Content) bool { return slices.EqualFunc(a, b, slices.Equal) }

// inheritedHalt returns the nodes that are still Unfixed. If they are too few for a halt, it ends that state for good.
func (h *Damage) inheritedHalt() (halt Halt) {
	for _, n := range h.Nodes {
		if n.Unfixed {
			n.Excused = false
			halt = append(halt, Work{Node: n.Name, Started: n.Picked, Harm: n.Describe()})
		}
	}
	if len(halt) >= Limit {
		return halt
	}
	h.endInheritedHalt()
	return nil
}

func (h *Damage) endInheritedHalt() {
	h.Nodes = slices.DeleteFunc(h.Nodes, func(n HarmedNode) bool { return n.Unfixed && (n.Late || n.Final) })
	for i := range h.Nodes {
		h.Nodes[i].Unfixed = false
	}
}

// ApplyHalt stops a rollout that has harmed too many nodes. The harmed ones can still be retried, or get an edit.
func ApplyHalt(nodes []*corev1.Node, r *planner.Rollout, h Damage, halt Halt) {
	if len(halt) == 0 {
		return
	}
	r.Halt = "NodeWright " + r.Name + " has " + halt.String() + ResumeHint(r.Name)
	for i := range r.Members {
		m := &r.Members[i]
		node := nodes[m.Node]
		m.Touched = m.Touched || slices.ContainsFunc(h.Nodes, func(n HarmedNode) bool {
			isSameNode := n.Reason != deletedReason && !node.CreationTimestamp.After(n.Since)
			return n.Name == node.Name && (n.Unfixed && isSameNode || !n.Final && !n.Recovered)
		})
	}
}

// ResumeHint returns the end of a message about a halted NodeWright.
func ResumeHint(nodeWright string) string {
	return reasons.Plugin.Run("after you fix the cause", "retry "+nodeWright).Clause()
}
