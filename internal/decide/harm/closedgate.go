package harm

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// ClosedGate lists the objects of the health gate that became unready during a rollout. It outlasts the admissions that show that.
type ClosedGate struct {
	Objects []string `json:"objects"`
	// UID is the NodeWright that made those admissions, and Revision identifies its packages with their settings.
	UID      types.UID `json:"uid"`
	Revision string    `json:"revision"`
	// After is the last node that was admitted while an object was ready and that the packages have changed, or zero.
	After Place `json:"after,omitzero"`
}

// inheritedGate returns the recorded objects that still close the gate if they are unready.
func (f Failures) inheritedGate(w *Spec, r *planner.Rollout) []string {
	if len(f.Gate.Objects) == 0 || f.Gate.Revision != w.Revision {
		return nil
	}
	if f.Gate.UID == w.Object.UID && !f.stillCounts(f.Gate.After, r) {
		return nil
	}
	return f.Gate.Objects
}

// stillCounts reports whether a node was admitted since the last retry, and since its batches last started.
func (f Failures) stillCounts(node Place, r *planner.Rollout) bool {
	restarted := slices.ContainsFunc(r.Compartments, func(c planner.Compartment) bool {
		return c.Name == node.Compartment && node.Picked.Before(c.Batches.Began)
	})
	return !node.Picked.IsZero() && !node.Picked.Before(f.Harm.Resumed) && !restarted
}

// NextGate returns the record of the health gate after a pass. r and regressed are the planner's input and the result of RegressedObjects.
func (f Failures) NextGate(nodes []*corev1.Node, w *Spec, rows []planner.Row, r *planner.Rollout, regressed planner.Unready) ClosedGate {
	broken := maps.Clone(regressed)
	maps.DeleteFunc(broken, func(name, _ string) bool { return regressed.IsUnread(name) && !slices.Contains(f.Gate.Objects, name) })
	if len(broken) == 0 {
		return ClosedGate{}
	}
	next := ClosedGate{UID: w.Object.UID, Revision: w.Revision}
	if len(f.inheritedGate(w, r)) > 0 {
		next = f.Gate
	}
	next.Objects = slices.Sorted(maps.Keys(broken))
	for i, row := range rows {
		s := row.Summary
		changed := !row.Unknown && (s.Touched || s.State == planner.Complete)
		sawReady := slices.ContainsFunc(next.Objects, func(name string) bool { return !slices.Contains(s.UnreadyBefore, name) })
		if changed && sawReady && s.Picked.After(next.After.Picked) {
			next.After = placeOf(nodes[row.Node].Name, s)
			next.After.Compartment = r.Compartments[r.Members[i].Compartment].Name
		}
	}
	return next
}

// RegressedObjects returns the unready objects that were ready when a node was admitted for the current packages,
// since the batches last started. For a node in an unknown state, it assumes that they were ready.
func (f Failures) RegressedObjects(unready planner.Unready, w *Spec, r *planner.Rollout, rows []planner.Row) planner.Unready {
	if len(unready) == 0 {
		return nil
	}
	var admitted []*planner.NodeSummary
	for i := range rows {
		s := rows[i].Summary
		place := Place{Compartment: r.Compartments[r.Members[i].Compartment].Name, Picked: s.Picked}
		if rows[i].Unknown || f.stillCounts(place, r) {
			admitted = append(admitted, s)
		}
	}
	inherited := f.inheritedGate(w, r)
	regressed := maps.Clone(unready)
	maps.DeleteFunc(regressed, func(name, why string) bool {
		return len(planner.Unready{name: why}.Regressions(admitted)) == 0 && !slices.Contains(inherited, name)
	})
	return regressed
}
