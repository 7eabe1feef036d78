package view

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

func (c *Cluster) hasRacks() bool { return racks.Key(c.Snapshot.Disruption) != "" }

// rackOf returns planner.Node.Rack. The members of the control plane are interrupted one at a time, so they move with no rack.
func (c *Cluster) rackOf(node int) string {
	if !c.hasRacks() || planner.IsControlPlane(c.Nodes[node].Labels) {
		return ""
	}
	return racks.ByKey(c.Nodes[node], racks.Key(c.Snapshot.Disruption))
}

// addRacks applies disruption.wholeRacks to the nodes and the budget.
func (c *Cluster) addRacks(f *planner.Fleet) {
	if !c.hasRacks() {
		return
	}
	sizes := map[string]int{}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		n.Rack = c.rackOf(i)
		n.RackCordon = racks.ReasonOf(c.Nodes[i])
		if !n.NeverServed {
			sizes[n.Rack]++
		}
	}
	f.Budget = budget(c.Snapshot.Disruption, sizes[""])
	delete(sizes, "")
	f.Budget.OneDomain = false
	f.Budget.RackSizes = sizes
	f.Budget.MaxRacks = budget(c.Snapshot.Disruption, len(sizes)).Max
}

// hasVersions reports whether a node has finished the wanted version of each package that has an interrupt.
func (w *NodeWright) hasVersions(s *planner.NodeSummary) bool {
	return !slices.ContainsFunc(w.Base.Packages, func(p fettlev1alpha1.PlannedPackage) bool {
		return p.Spec.Interrupt != nil && !planner.Finished(s.Packages[p.Name+"|"+p.Spec.Version])
	})
}

// shareJobs makes all waiting members of a rack busy if one is.
func (c *Cluster) shareJobs(r *planner.Rollout) {
	busy := map[string]bool{}
	for i := range r.Members {
		m := &r.Members[i]
		m.HasJobs = m.Busy || r.PodsUnknown
		if rack := c.rackOf(m.Node); rack != "" && m.Busy && !m.Skipped() {
			busy[rack] = true
		}
	}
	for i := range r.Members {
		m := &r.Members[i]
		m.Busy = m.Busy || m.State != planner.Complete && busy[c.rackOf(m.Node)]
	}
}

// rackCause returns planner.Request.RackCause.
func rackCause(m *fettlev1alpha1.Maintenance) string {
	if !m.Spec.Bulk || m.Spec.Repair != nil || !maintenance.StartsWithDrain(m) || maintenance.OnlyTakesOut(m) {
		return ""
	}
	return m.Spec.Reason
}

type causeInRack struct{ cause, rack string }

// groupRequests makes the bulk requests of a rack wait for each other's jobs. None starts until the last one is minAge old, because
// they are created one by one.
func (c *Cluster) groupRequests(f *planner.Fleet, state repair.Fleet, requests []repair.Request, minAge time.Duration, jobsOf func(drains.Rules) Jobs) {
	newest := map[string]time.Time{}
	busyNode := map[causeInRack]string{}
	running := map[causeInRack]bool{}
	for i := range requests {
		m := requests[i].Maintenance
		r := &f.Requests[i]
		n := &f.Nodes[r.Node]
		key := causeInRack{rackCause(m), n.Rack}
		if key.cause == "" || key.rack == "" || r.Holds || r.Wait.Reason.AwaitsTechnician() {
			continue
		}
		r.RackCause = key.cause
		newest[key.cause] = later(newest[key.cause], r.Created)
		running[key] = running[key] || r.Active && !n.Parking.Waits()
		if r.Busy {
			busyNode[key] = max(busyNode[key], n.Name)
		}
		if r.Active && !m.Finished() && !maintenance.IsDrained(m) && !maintenance.Acted(m) {
			jobs := jobsOf(drains.RulesAt(c.Snapshot.Protected, m, false, c.Now))
			busy := c.isBusy(jobs, n.Name) && !c.passesStuckPods(m, state.Nodes[r.Node].Health, jobs)
			r.HasJobs = busy || jobs.Unknown && !jobs.Overdue
		}
	}
	tried, justReturned := c.lastSuccesses(f, state, running)
	for i := range f.Requests {
		r := &f.Requests[i]
		if r.RackCause == "" || r.Active {
			continue
		}
		busy := busyNode[causeInRack{r.RackCause, f.Nodes[r.Node].Rack}]
		r.Busy = busy != ""
		r.Tried = tried[r.RackCause].After(r.Created)
		r.JustReturned = justReturned[r.RackCause]
		switch {
		case r.Busy && r.WhenIdle:
			r.Wait = cmp.Or(r.Wait, planner.Wait{Reason: planner.WaitingForRack, Detail: "protected pods run on " + busy})
		case c.before(newest[r.RackCause].Add(minAge)):
			r.Wait = cmp.Or(r.Wait, planner.Wait{Reason: planner.WaitingForRack, Detail: "requests for its other nodes may follow"})
		}
	}
}

// lastSuccesses returns, by cause, when a bulk request last succeeded in a rack in which none runs any more. One within
// planner.FirstRackTime only names its rack in justReturned.
func (c *Cluster) lastSuccesses(f *planner.Fleet, state repair.Fleet, running map[causeInRack]bool) (last map[string]time.Time, justReturned map[string]string) {
	last = map[string]time.Time{}
	justReturned = map[string]string{}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		for _, m := range state.History[n.Name] {
			succeeded := m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded && m.Status.EndTime != nil && maintenance.Acted(m)
			switch cause := rackCause(m); {
			case !succeeded, n.Rack == "", running[causeInRack{cause, n.Rack}]:
			case c.before(m.Status.EndTime.Add(planner.FirstRackTime)):
				justReturned[cause] = max(justReturned[cause], n.Rack)
			default:
				last[cause] = later(last[cause], m.Status.EndTime.Time)
			}
		}
	}
	return last, justReturned
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
