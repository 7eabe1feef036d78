package view

import (
	"slices"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// IsMember reports whether a row takes part in its rollout. A node that is being deleted is not admitted, but keeps its
// slot while its work is in progress.
func (c *Cluster) IsMember(r planner.Row) bool {
	return c.Nodes[r.Node].DeletionTimestamp == nil || r.Summary.State == planner.Working || r.Granted != nil
}

// Rollout returns the planner's input for a NodeWright, with one member for each row. batches is the recorded state by
// compartment. regressed has the objects that close the health gate.
func (c *Cluster) Rollout(w *NodeWright, rows []planner.Row, batches map[string]planner.Batches, failures harm.Failures) (r planner.Rollout, regressed planner.Unready) {
	r = planner.Rollout{
		Name: w.Object.Name, Priority: priorityOf(w.Object), Everywhere: w.Object.Spec.Sequencing == nodewrightv1alpha1.SequencingAll,
		Paused: w.Paused, Disabled: w.Disabled, Stop: w.StopMessage(), Disrupts: w.Disruptive,
		Compartments: slices.Clone(w.Layout.Compartments), Members: make([]planner.Member, len(rows)),
	}
	spec := w.HarmSpec()
	for i := range r.Compartments {
		compartment := &r.Compartments[i]
		compartment.Batches = batches[compartment.Name]
		failures.Restore(spec, compartment)
		if compartment.Strategy != nil {
			compartment.Batches = compartment.Batches.ForPackages(w.PackagesHash, w.ResetsBatches || w.Deleting, c.Now)
		} else if w.Object.Spec.DeploymentPolicy == "" { // the status can still have the halt of a policy that was removed
			compartment.Batches.Stopped = false
		}
	}
	settling := make([][]planner.NodeSummary, len(r.Compartments))
	for i, at := range w.Layout.AssignRows(c.Nodes, rows) {
		summary := rows[i].Summary
		at = w.Layout.Resolve(at, summary.Compartment)
		r.Members[i] = c.Member(w, rows[i], at)
		if summary.Phase == planner.PhaseSettling {
			settling[at] = append(settling[at], *summary)
		}
	}
	c.limitByDefault(w, &r, rows)
	c.addJobs(w, &r)
	regressed = failures.RegressedObjects(c.Unready, spec, &r, rows)
	for i := range r.Compartments {
		r.Compartments[i].Gate = planner.GateOf(&r.Compartments[i], settling[i], Describe(regressed))
	}
	return r, regressed
}

// limitByDefault lets a rollout that nothing else limits take only as many nodes at once as the fleet's budget has. Otherwise a bad
// package would reach all nodes before it could halt.
func (c *Cluster) limitByDefault(w *NodeWright, r *planner.Rollout, rows []planner.Row) {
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

// Member returns the planner's input for a row. compartment is an index into the NodeWright's layout.
func (c *Cluster) Member(w *NodeWright, r planner.Row, compartment int) planner.Member {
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
