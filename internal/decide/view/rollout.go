package view

import (
	"maps"
	"slices"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Row is a node that a NodeWright selects.
type Row struct {
	// Node is an index into Cluster.Nodes.
	Node    int
	Summary *planner.NodeSummary
	// OnHold is true if the node's admitted work is paused.
	OnHold bool
	// Unknown is true if Summary is not about this version of the NodeWright. Such a node counts as working.
	Unknown bool
	// Admitted is true if the HostWork of such a node has an open admission of the NodeWright.
	Admitted bool
	// Granted is an admission that is not written yet, or nil. Such a node counts as working.
	Granted *Slot
}

// Slot is where and when a node was admitted to a rollout.
type Slot struct {
	Compartment string
	Batch       int32
	Picked      time.Time
}

// IsMember reports whether a row takes part in its rollout. A node that is being deleted is not admitted, but keeps its
// slot while its work is in progress.
func (c *Cluster) IsMember(r Row) bool {
	return c.Nodes[r.Node].DeletionTimestamp == nil || r.Summary.State == planner.Working || r.Granted != nil
}

// Rollout returns the planner's input for a NodeWright, with one member for each row. batches is the recorded state by
// compartment. regressed has the objects that close the health gate.
func (c *Cluster) Rollout(w *NodeWright, rows []Row, batches map[string]planner.Batches, failures Failures) (r planner.Rollout, regressed planner.Unready) {
	r = planner.Rollout{
		Name: w.Object.Name, Priority: priorityOf(w.Object), Everywhere: w.Object.Spec.Sequencing == nodewrightv1alpha1.SequencingAll,
		Paused: w.Paused, Disabled: w.Disabled, Stop: w.StopMessage(), Disrupts: w.Disruptive,
		Compartments: slices.Clone(w.Layout.Compartments), Members: make([]planner.Member, len(rows)),
	}
	for i := range r.Compartments {
		compartment := &r.Compartments[i]
		compartment.Batches = batches[compartment.Name]
		failures.restore(w, compartment)
		if compartment.Strategy != nil {
			compartment.Batches = compartment.Batches.ForPackages(w.PackagesHash, w.ResetsBatches || w.Deleting, c.Now)
		} else if w.Object.Spec.DeploymentPolicy == "" { // the status can still have the halt of a policy that was removed
			compartment.Batches.Stopped = false
		}
	}
	settling := make([][]planner.NodeSummary, len(r.Compartments))
	for i, at := range c.compartmentsOf(w, rows) {
		summary := rows[i].Summary
		at = w.Layout.Resolve(at, summary.Compartment)
		r.Members[i] = c.Member(w, rows[i], at)
		if summary.Phase == planner.PhaseSettling {
			settling[at] = append(settling[at], *summary)
		}
	}
	c.limitByDefault(w, &r, rows)
	c.addJobs(w, &r)
	regressed = c.regressedObjects(w, &r, rows, failures)
	for i := range r.Compartments {
		r.Compartments[i].Gate = planner.GateOf(&r.Compartments[i], settling[i], Describe(regressed))
	}
	return r, regressed
}

// limitByDefault lets a rollout that nothing else limits take only as many nodes at once as the fleet's budget has. Otherwise a bad
// package would reach all nodes before it could halt.
func (c *Cluster) limitByDefault(w *NodeWright, r *planner.Rollout, rows []Row) {
	only := &r.Compartments[0]
	if w.Disruptive || c.Snapshot.Disruption == nil || w.Object.Spec.DeploymentPolicy != "" || only.Count != nil || only.Percent != nil {
		return
	}
	only.Count = new(int32(budget(c.Snapshot.Disruption, countServed(c.Nodes)).Max))
	for i := range r.Members {
		node := c.Nodes[r.Members[i].Node]
		created := w.Object.CreationTimestamp // zero in a forecast
		hasJustJoined := !created.IsZero() && node.CreationTimestamp.After(created.Time) && c.Now.Sub(node.CreationTimestamp.Time) < nodemeta.StartupTime
		r.Members[i].NeedsNoSlot = nodemeta.NeverServed(node) || c.NodeMeta.Tainted(node) || hasJustJoined && len(rows[i].Summary.Packages) == 0
	}
}

// compartmentsOf returns an index into the NodeWright's layout for each row.
func (c *Cluster) compartmentsOf(w *NodeWright, rows []Row) []int {
	sets := make([]nodelabels.Set, len(rows))
	for i, row := range rows {
		sets[i] = c.Nodes[row.Node].Labels
	}
	return w.Layout.Assign(sets)
}

// Member returns the planner's input for a row. compartment is an index into the NodeWright's layout.
func (c *Cluster) Member(w *NodeWright, r Row, compartment int) planner.Member {
	name := w.Layout.Compartments[compartment].Name
	taint := planner.BlockingTaint(c.Nodes[r.Node], w.Object.Spec.AdditionalTolerations, c.Comparison, r.Summary.Started() || len(r.Summary.Baseline) > 0, c.NodeMeta.Own()...)
	m := planner.MemberOf(*r.Summary, r.Node, compartment, name, taint)
	if g := r.Granted; g != nil && m.State == planner.Idle {
		m.State = planner.Working
		m.Picked = g.Picked
		m.Batch = 0
		if g.Compartment == name {
			m.Batch = int(g.Batch)
		}
	}
	m.OnHold = r.OnHold && !r.Unknown
	m.MayFix = len(r.Summary.Baseline) > 0 || w.changesOwnWork(r.Summary) // both outlast the admission, which would otherwise be withdrawn
	m.HasVersions = c.hasRacks() && !w.Deleting && w.hasVersions(r.Summary)
	m.JustReturned = c.hasRacks() && c.before(r.Summary.Returned.Add(planner.FirstRackTime))
	if r.Unknown {
		m.Preparing = true
		m.Presumed = m.State != planner.Working && !r.Admitted
		m.State = planner.Working
		m.Unknown = true
	}
	return m
}

// Describe returns why each of the objects is not ready.
func Describe(objects planner.Unready) []string {
	return objects.Closing(func(string) bool { return true })
}

// regressedObjects returns the unready objects that were ready when a node was admitted for the current packages,
// since the batches last started. For a node in an unknown state, it assumes that they were ready.
func (c *Cluster) regressedObjects(w *NodeWright, r *planner.Rollout, rows []Row, failures Failures) planner.Unready {
	if len(c.Unready) == 0 {
		return nil
	}
	var admitted []*planner.NodeSummary
	for i := range rows {
		s := rows[i].Summary
		place := Place{Compartment: r.Compartments[r.Members[i].Compartment].Name, Picked: s.Picked}
		if rows[i].Unknown || failures.stillCounts(place, r) {
			admitted = append(admitted, s)
		}
	}
	inherited := failures.inheritedGate(w, r)
	regressed := maps.Clone(c.Unready)
	maps.DeleteFunc(regressed, func(name, why string) bool {
		return len(planner.Unready{name: why}.Regressions(admitted)) == 0 && !slices.Contains(inherited, name)
	})
	return regressed
}
