package repair

import (
	"cmp"
	"fmt"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// unbudgetedPercent is the share of the nodes on which requested Maintenances run at once if the FleetPolicy sets no budget. One
// selector must not reboot a whole cluster.
const unbudgetedPercent = 10

// Request is a Maintenance that the planner decides on.
type Request struct {
	Maintenance *fettlev1alpha1.Maintenance
	// Stop is why its policy lets no step begin, or zero.
	Stop planner.Wait
}

// AddRequests adds the Maintenances of existing nodes and their quotas to the planner's fleet, which must have the same nodes in the
// same order. results has the evaluation of each policy by name. It returns the Maintenances in the order of to.Requests.
func (f Fleet) AddRequests(to *planner.Fleet, results map[string]*Result) []Request {
	const unbudgeted = 0
	limit := max(len(f.Nodes)*unbudgetedPercent/100, 1)
	to.Quotas = []planner.Quota{unbudgeted: {Free: limit, Wait: planner.Wait{
		Reason: planner.MaxActive, Detail: fmt.Sprintf("the limit is %d unless the FleetPolicy sets disruption.maxUnavailable", limit),
	}}}
	active, hourly := map[string]int{}, map[string]int{}
	for name, result := range results {
		active[name], hourly[name] = len(to.Quotas), len(to.Quotas)+1
		to.Quotas = append(to.Quotas, result.Active, result.Hourly)
	}
	gate := f.objectGate()
	var all []Request
	for at := range f.Nodes {
		n := &f.Nodes[at]
		to.Nodes[at].Fatal = slices.ContainsFunc(n.Checks, func(c fettlev1alpha1.HostCheck) bool { return c.Status == "fatal" })
		for _, m := range f.History[n.Node.Name] {
			to.Nodes[at].Quarantined = to.Nodes[at].Quarantined || m.Quarantines()
			r := planner.Request{
				Name: m.Name, Node: at, Created: m.CreationTimestamp.Time, Kind: maintenance.KindOf(m), Active: m.Active() || f.Occupying[m.Name],
				Holds: maintenance.Holds(m), Approved: m.Spec.Approved || m.Spec.Repair == nil, Stalled: n.Stalled, Bulk: m.Spec.Bulk,
			}
			r.DuringHold = maintenance.EnclosingHold(m, f.History[n.Node.Name])
			if r.DuringHold != "" {
				to.Nodes[at].StaysOnHold = true
			}
			if m.Status.OverBudget && (r.Active || m.Quarantines()) {
				to.Nodes[at].OverBudget = true
			}
			var stop planner.Wait
			switch of := m.Spec.Repair; {
			case m.Finished() && !r.Active:
				continue
			case of == nil && to.Budget == nil && !r.Holds:
				if r.Quotas = []int{unbudgeted}; r.Active {
					to.Quotas[unbudgeted].Free--
				}
			case of == nil:
			case results[of.Policy] == nil:
				stop = planner.Wait{Reason: planner.PolicyChanged, Detail: of.Policy + " does not exist"}
			default:
				r.Quotas = []int{active[of.Policy]}
				stop = results[of.Policy].stopFor(m, n.Node)
				if countsPerHour(m) {
					r.Quotas = append(r.Quotas, hourly[of.Policy])
				}
				if results[of.Policy].needsApproval(m) {
					r.Wait = planner.Wait{Reason: planner.Approval, Detail: n.Node.Name}
				}
			}
			if !r.Active {
				r.Wait = cmp.Or(stop, r.Wait, f.nodeWait(m, n))
				r.Gate = gate.closedFor(m)
			}
			to.Requests, all = append(to.Requests, r), append(all, Request{m, stop})
		}
	}
	return all
}

// nodeWait returns why a Maintenance cannot start because of the history or the health of its node.
func (f Fleet) nodeWait(m *fettlev1alpha1.Maintenance, n *Node) planner.Wait {
	for _, other := range f.History[n.Node.Name] {
		switch {
		case other.Quarantines() && m.Spec.Repair != nil && !maintenance.AwaitsRepair(other), // a person may still work on a quarantined node
			other.Finished() && !other.Quarantines() && slices.Contains(other.Finalizers, fettlev1alpha1.MaintenanceFinalizer): // a remediator is cleaning up
			return planner.Wait{Reason: planner.MaintenanceOpen, Detail: other.Name}
		}
	}
	return maintenance.Precondition(m, n.Health)
}
