package harm

import (
	"cmp"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// deletedReason is the harm of a LostNode.
const deletedReason = "deleted"

// Damage is what one set of package versions has done to its nodes. It is a part of Failures.
type Damage struct {
	Nodes []HarmedNode `json:"nodes,omitempty"`
	// Left has the admission times of unharmed nodes that have left the rollout, because they still separate the harmed ones.
	Left []time.Time `json:"left,omitempty"`
	// Resumed is the time of the last resume. Nodes that were admitted earlier do not count.
	Resumed time.Time `json:"resumed,omitzero"`
	// Halting is the Spec.Content that is halted now, or nil. Halted has those that an edit has replaced during their halt, or
	// the part of them that a rollback has taken back.
	Halting Content   `json:"halting,omitempty"`
	Halted  []Content `json:"halted,omitempty"`
}

// HarmedNode is a node that has failed, was deleted during its work, or got a fault soon after it.
type HarmedNode struct {
	Place
	Record
	// Sound is true if the record is from earlier packages, and the present ones have started without damage from those.
	Sound bool `json:"sound,omitempty"`
	// Unfixed is true if the node has halted an earlier spec, and the present one has not restored it.
	Unfixed bool `json:"unfixed,omitempty"`
}

// IsZero reports whether there is nothing to remember.
func (h Damage) IsZero() bool {
	return len(h.Nodes) == 0 && h.Resumed.IsZero() && h.Halting == nil && len(h.Halted) == 0
}

// WithLost returns the record with the nodes that were deleted during their work.
func (h Damage) WithLost(lost []LostNode) Damage {
	for _, n := range lost {
		h.add(n.Place, Record{Reason: deletedReason, Since: n.Deleted, Final: true})
	}
	return h
}

// add records harm, unless it is from before the last resume, or the same node already has a record.
func (h *Damage) add(place Place, r Record) {
	if !place.Picked.Before(h.Resumed) && !h.has(place.Name, place.Picked) {
		h.Nodes = append(h.Nodes, HarmedNode{Place: place, Record: r})
	}
}

// has reports whether an admission has a record. A Node that replaces a deleted one can have its name.
func (h *Damage) has(name string, picked time.Time) bool {
	return slices.ContainsFunc(h.Nodes, func(n HarmedNode) bool {
		return n.Name == name && (!n.Final || !picked.After(n.Since) || !picked.After(n.Picked))
	})
}

// Watch keeps the Harm of a rollout current. The record is not written in every pass.
type Watch struct {
	// unrecorded is the result of the last call to Update if that differs from the record, or nil.
	unrecorded *Damage
	// admitted has the admission time of each member as of that call, while any node is harmed.
	admitted map[string]time.Time
}

// Current returns what is known, given the record.
func (hw *Watch) Current(recorded Damage) Damage { return *cmp.Or(hw.unrecorded, &recorded) }

// Set replaces what is known until the next record is written.
func (hw *Watch) Set(h Damage) { hw.unrecorded = &h }

// Update adds the newly harmed nodes to a record, drops those that have recovered, and returns the halt.
func (hw *Watch) Update(f *Fleet, w *Spec, rows []planner.Row, lost []LostNode, recorded Damage) (Damage, Halt) {
	h := hw.Current(recorded)
	if h.wasEditedDuringHalt(w) {
		h = h.AfterEdit(f, w, rows)
	}
	h.Nodes = slices.Clone(h.Nodes)
	h.Left = slices.Clone(h.Left)
	isTakenBack := len(h.Halted) > 0 && h.isTakenBack(w, rows)
	if isTakenBack && !slices.ContainsFunc(rows, func(row planner.Row) bool { return row.Unknown }) {
		h.noteRollback(w)
	}
	halt := hw.update(&h, f, w, rows, lost, isTakenBack)
	if len(halt) > 0 {
		h.Halting = w.Content
	}
	hasSameHalts := slices.Equal(h.Halting, recorded.Halting) && SameHalts(h.Halted, recorded.Halted)
	if !slices.Equal(h.Nodes, recorded.Nodes) || !hasSameHalts || len(h.Left) != len(recorded.Left) || hw.unrecorded != nil {
		hw.Set(h)
	}
	return h, halt
}

func (hw *Watch) update(h *Damage, f *Fleet, w *Spec, rows []planner.Row, lost []LostNode, isTakenBack bool) Halt {
	h.addNew(f, w, rows, lost)
	if len(h.Nodes) == 0 {
		h.Left = nil
		hw.admitted = nil
		return nil
	}
	members := make(map[string]planner.Row, len(rows))
	for _, row := range rows {
		members[f.Nodes[row.Node].Name] = row
	}
	h.updateKnown(f, members)
	hw.noteDepartures(h, members)
	var halt Halt
	if !isTakenBack {
		halt = h.inheritedHalt()
	}
	halt = append(halt, Find(h.sequence(w, members), Window)...)
	h.forget(halt, f.Now)
	return halt
}

func (h *Damage) addNew(f *Fleet, w *Spec, rows []planner.Row, lost []LostNode) {
	*h = h.WithLost(lost)
	compartments := sync.OnceValue(func() []int { return w.Layout.AssignRows(f.Nodes, rows) })
	for i, row := range rows {
		s := row.Summary
		node := f.Nodes[row.Node]
		switch {
		case row.Unknown:
		case s.State == planner.Failed && s.Touched:
			h.add(placeOf(node.Name, s), Record{Reason: s.Reason, Since: f.Now.Truncate(time.Second)})
		case wasLeftDamaged(s): // its time of admission is lost, so it comes before every resume
			place := Place{Name: node.Name, Compartment: w.Layout.Compartments[compartments()[i]].Name}
			h.add(place, Record{Reason: planner.HealthNotRestored, Since: f.Now.Truncate(time.Second)})
		case s.State == planner.Complete && f.Watches(s.Returned):
			if late, found := f.FindLate(node, s.Picked, s.Returned, s.KnownFaults); found {
				h.add(placeOf(node.Name, s), late)
			}
		}
	}
}

// wasLeftDamaged reports whether the same packages have made a node worse under an admission that is gone. A silent node may only
// be rebooting.
func wasLeftDamaged(s *planner.NodeSummary) bool {
	return s.State == planner.Idle && s.Worse && !s.Silent
}

func (h *Damage) updateKnown(f *Fleet, members map[string]planner.Row) {
	touched := func(name string, since time.Time) bool {
		row, member := members[name]
		changed := member && (row.Unknown || row.Summary.Touched || row.Summary.Returned.After(since))
		// The record outlives the admissions, which a restore or a new NodeWright of the same name can lack.
		return changed || slices.ContainsFunc(h.Nodes, func(n HarmedNode) bool { return n.Name == name && n.Since.After(since) })
	}
	excused := func(fault faults.Fault) (count int) {
		for _, n := range h.Nodes {
			if n.Excused && !n.Unfixed && n.Fault == fault {
				count++
			}
		}
		return count
	}
	var kept []HarmedNode
	for i := range h.Nodes {
		n := &h.Nodes[i]
		row, member := members[n.Name]
		if n.Unfixed && n.Late { // an edit has not fixed a fault that ends by itself, or that a repair ends
			if isFixed := member && !row.Unknown && row.Summary.State == planner.Complete && f.HasEnded(f.Node(n.Name), n.Record); !isFixed {
				kept = append(kept, *n)
			}
			continue
		}
		var keep bool
		n.Record, keep = f.Update(n.Name, n.Record, Cause{Touched: touched, Excused: excused})
		hasState := !n.Late && member && !row.Unknown
		if hasState && n.Excused && worksWithoutOldDamage(row.Summary) {
			n.Sound = n.Sound || row.Summary.Touched
		}
		passedGate := hasState && row.Summary.State == planner.Complete
		if recovered := passedGate && (!n.Final || n.Excused); keep && !recovered {
			kept = append(kept, *n)
		}
	}
	h.Nodes = kept
}

// noteDepartures adds the unharmed nodes that are no longer members to Left.
func (hw *Watch) noteDepartures(h *Damage, members map[string]planner.Row) {
	for name, picked := range hw.admitted {
		if _, stays := members[name]; !stays && !h.has(name, picked) {
			h.Left = append(h.Left, picked)
		}
	}
	hw.admitted = make(map[string]time.Time, len(members))
	for name, row := range members {
		if row.Summary.State == planner.Complete && !row.Summary.Picked.IsZero() {
			hw.admitted[name] = row.Summary.Picked
		}
	}
}

// sequence returns all nodes that the rollout has admitted. An explicit failureThreshold decides about the failures of its
// compartment, but not about late faults.
func (h *Damage) sequence(w *Spec, members map[string]planner.Row) []Work {
	all := make([]Work, 0, len(members)+len(h.Left))
	for _, n := range h.Nodes {
		work := Work{Node: n.Name, Started: n.Picked}
		if !n.Final { // the successor of a deleted node can have its name
			work.NodeID = n.Name
		}
		overridden := slices.ContainsFunc(w.Layout.Compartments, func(c planner.Compartment) bool {
			return c.Name == n.Compartment && c.Strategy != nil && c.Strategy.FailureThreshold > 0
		})
		if n.Late || !overridden {
			work.Harm = n.Describe()
		}
		all = append(all, work)
	}
	for name, row := range members {
		if picked := row.Summary.Picked; !picked.IsZero() && !h.has(name, picked) {
			all = append(all, Work{Node: name, NodeID: name, Started: picked})
		}
	}
	for _, picked := range h.Left {
		all = append(all, Work{Started: picked})
	}
	return all
}

// forget bounds the record. It keeps the nodes of a halt.
func (h *Damage) forget(halt Halt, now time.Time) {
	h.Left = slices.SortedFunc(slices.Values(h.Left), time.Time.Compare)
	h.Left = h.Left[max(len(h.Left)-Window, 0):]
	h.Nodes = slices.DeleteFunc(h.Nodes, func(n HarmedNode) bool {
		separated := len(h.Left) == Window && n.Picked.Before(h.Left[0])
		outdated := n.Final && now.Sub(n.Since) > maintenance.MaxAge
		return (separated || outdated) && !halt.Has(n.Name, n.Picked)
	})
	slices.SortFunc(h.Nodes, func(a, b HarmedNode) int { return cmp.Or(a.Picked.Compare(b.Picked), cmp.Compare(a.Name, b.Name)) })
	h.Nodes = h.Nodes[max(len(h.Nodes)-maxLost, 0):]
	if len(h.Nodes) > 0 {
		h.Left = slices.DeleteFunc(h.Left, h.Nodes[0].Picked.After)
	}
}

// IsHaltUnknown reports whether the nodes that have not been reconciled could bring the harmed ones to the limit. After a restart or
// a recreation, an untouched node can be reconciled before them. Nodes that have just joined do not count, or they would delay each other.
func IsHaltUnknown(f *Fleet, w *Spec, rows []planner.Row, h Damage) bool {
	suspects := len(h.Nodes)
	for _, row := range rows {
		if row.Unknown && wasAdmitted(f, f.Nodes[row.Node], w.Object.Name) {
			if suspects++; suspects >= Limit {
				return true
			}
		}
	}
	return false
}

// wasAdmitted reports whether the Node or its HostWork shows work of any NodeWright with this name.
func wasAdmitted(f *Fleet, node *corev1.Node, nodeWright string) bool {
	_, hasBaseline := nodemeta.Baselines(node)[nodeWright]
	return hasBaseline || slices.ContainsFunc(f.Plans(node.Name), func(p fettlev1alpha1.PlannedWork) bool {
		return p.NodeWright == nodeWright && p.Admission != nil
	})
}
