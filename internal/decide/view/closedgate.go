package view

import (
	"maps"
	"slices"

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
func (f Failures) inheritedGate(w *NodeWright, r *planner.Rollout) []string {
	if len(f.Gate.Objects) == 0 || f.Gate.Revision != withRevision(w.Base).Revision {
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

// NextGate returns the record of the health gate after a pass. r and regressed are the results of Rollout for the rows.
func (c *Cluster) NextGate(f Failures, w *NodeWright, rows []Row, r *planner.Rollout, regressed planner.Unready) ClosedGate {
	broken := maps.Clone(regressed)
	maps.DeleteFunc(broken, func(name, _ string) bool { return regressed.IsUnread(name) && !slices.Contains(f.Gate.Objects, name) })
	if len(broken) == 0 {
		return ClosedGate{}
	}
	next := ClosedGate{UID: w.Object.UID, Revision: withRevision(w.Base).Revision}
	if len(f.inheritedGate(w, r)) > 0 {
		next = f.Gate
	}
	next.Objects = slices.Sorted(maps.Keys(broken))
	for i, row := range rows {
		s := row.Summary
		changed := !row.Unknown && (s.Touched || s.State == planner.Complete)
		sawReady := slices.ContainsFunc(next.Objects, func(name string) bool { return !slices.Contains(s.UnreadyBefore, name) })
		if changed && sawReady && s.Picked.After(next.After.Picked) {
			next.After = placeOf(c.Nodes[row.Node].Name, s)
			next.After.Compartment = r.Compartments[r.Members[i].Compartment].Name
		}
	}
	return next
}
