package view

import (
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/storms"
)

// Sources is the input of Build.
type Sources struct {
	Maintenances
	// StillAdmitted returns planner.Node.StillAdmitted.
	StillAdmitted func(*corev1.Node) bool
	// Rollouts has an entry for each NodeWright of the snapshot.
	Rollouts []RolloutState
	// Evaluate returns the result of each RepairPolicy by name, and may add to the history. If it is nil, no Maintenance takes part.
	Evaluate func(repair.Fleet) map[string]*repair.Result
	// BusyDelay is how long a request for a busy node leaves its slot to those that are created with it.
	BusyDelay time.Duration
}

// RolloutState is the progress of one NodeWright.
type RolloutState struct {
	Rows []planner.Row
	// Batches is the recorded state by compartment.
	Batches  map[string]planner.Batches
	Failures harm.Failures
	Halt     harm.Halt
}

// Built is the result of Build.
type Built struct {
	Fleet planner.Fleet
	// Regressed has, for each rollout, the objects that close its health gate.
	Regressed []planner.Unready
	// Requests has the Maintenances in the order of Fleet.Requests.
	Requests []repair.Request
}

// Build returns the input of planner.Admit, for the controller's pass and for a forecast.
func (c *Cluster) Build(s Sources) Built {
	history := func(node string) []*fettlev1alpha1.Maintenance { return s.History[node] }
	found := sync.OnceValue(func() []storms.Storm { return storms.Find(c.stormFleet(s.Host, history)) })
	b := Built{Fleet: c.Fleet(s.StillAdmitted)}
	for i, state := range s.Rollouts {
		w := c.Snapshot.NodeWrights[i]
		r, regressed := c.Rollout(w, state.Rows, state.Batches, state.Failures)
		c.addHandovers(w, &r)
		harm.ApplyHalt(c.Nodes, &r, state.Failures.Harm, state.Halt)
		r.Storm = harm.StormAfter(found, state.Rows, state.Failures.Harm.Resumed)
		b.Fleet.Rollouts = append(b.Fleet.Rollouts, r)
		b.Regressed = append(b.Regressed, regressed)
	}
	c.NarrowBudget(&b.Fleet, s.Host, history)
	if s.Evaluate != nil {
		faults := c.repairFleet(&b.Fleet, s.Maintenances)
		b.Requests = faults.AddRequests(&b.Fleet, s.Evaluate(faults))
		c.orderRequests(&b.Fleet, faults, b.Requests, s.BusyDelay)
	}
	return b
}
