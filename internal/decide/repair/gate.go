package repair

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// CreationSpread is how long it may take to create the Maintenances of one request. The first ones start before the
// last ones exist.
const CreationSpread = 5 * time.Minute

// objectGate decides which objects of the health gate block a Maintenance. As in a rollout, an object blocks if it was
// ready when an earlier node of the same work was admitted. A Maintenance has only one node, so the same work means
// the Maintenances that started while it waited, or that had just started and were still active when it was created.
type objectGate struct {
	unready planner.Unready
	// blocksUpTo has, for each unready object, the latest creation time of the Maintenances that it blocks.
	blocksUpTo map[string]time.Time
	// blocksAll is true while the Maintenance that shows an object's earlier state may be missing.
	blocksAll bool
}

func (f Fleet) objectGate() objectGate {
	g := objectGate{unready: f.Unready, blocksUpTo: map[string]time.Time{}, blocksAll: f.Restoring}
	for name := range f.Unready {
		for _, history := range f.History {
			for _, m := range history {
				if limit := sameWorkUntil(m); limit.After(g.blocksUpTo[name]) && planner.WasReady(m.Status.Admission, name) {
					g.blocksUpTo[name] = limit
				}
			}
		}
	}
	return g
}

// sameWorkUntil returns the latest creation time of the Maintenances that continue the work of m, or zero if m has not
// started a step.
func sameWorkUntil(m *fettlev1alpha1.Maintenance) time.Time {
	if m.Status.StartTime == nil || !hasStartedStep(m) {
		return time.Time{}
	}
	limit := m.Status.StartTime.Add(CreationSpread)
	if m.Finished() && m.Status.EndTime.Time.Before(limit) {
		return m.Status.EndTime.Time
	}
	return limit
}

// closedFor returns why the gate is closed for a waiting Maintenance, or "".
func (g objectGate) closedFor(m *fettlev1alpha1.Maintenance) string {
	if len(g.unready) == 0 {
		return ""
	}
	closing := g.unready.Closing(func(name string) bool { return g.blocksAll || !maintenance.DueTime(m).After(g.blocksUpTo[name]) })
	return planner.GateOf(&planner.Compartment{}, nil, closing)
}
