package scheduler

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// busyRequestDelay is how long a request for a busy node leaves its slot to those that are created with it.
const busyRequestDelay = 5 * time.Second

func (p *pass) listPolicies(ctx context.Context) ([]*fettlev1alpha1.RepairPolicy, error) {
	if !p.snapshot.Maintenance {
		return nil, nil
	}
	return p.o.Policies.List(ctx)
}

// addMaintenances evaluates the RepairPolicies, and adds the open Maintenances to the fleet.
func (p *pass) addMaintenances(ctx context.Context, policies []*fettlev1alpha1.RepairPolicy) error {
	if !p.snapshot.Maintenance {
		return nil
	}
	if len(policies) == 0 && p.o.Ledger.HasNoMaintenances() {
		p.o.Ledger.SetCrashPermits(nil)
		_, err := p.o.Policies.Evaluate(ctx, &p.cluster, nil, repair.Fleet{}) // clears the report
		return err
	}
	if !p.snapshot.Rollouts {
		if err := p.addUnmanagedRollouts(ctx); err != nil {
			return err
		}
	}
	fleet := p.repairFleet(len(policies) > 0)
	lateErr := p.o.Policies.Annotate(ctx, fleet.ObserveLateFaults(p.harm))
	results, err := p.o.Policies.Evaluate(ctx, &p.cluster, policies, fleet)
	p.requests = fleet.AddRequests(&p.fleet, results)
	p.cluster.OrderRequests(&p.fleet, fleet, p.requests, busyRequestDelay)
	for _, q := range fleet.Quarantines(results) {
		if p.o.Ledger.SetVerdict(ledger.KeyOf(q.Maintenance), ledger.Verdict{Evaluated: true, Permit: q.Permit}) {
			p.o.Triggers.Enqueue(q.Maintenance.Spec.NodeName)
		}
	}
	p.o.Ledger.SetCrashPermits(fleet.CrashPermits(results))
	return errors.Join(lateErr, err, p.o.Policies.Delete(ctx, fleet.Outdated(p.requests, results)))
}

// repairFleet assembles the input of the package repair. Without policies, it reads only the health of nodes with a Maintenance.
func (p *pass) repairFleet(everyNode bool) repair.Fleet {
	in := p.o.Ledger.MaintenancesForPass()
	in.WithoutPolicies = !everyNode
	in.RebootsUntil = p.o.Ledger.Downtimes()
	in.HarmDeleted = p.o.Ledger.HarmDeleted()
	in.Host = p.o.Host
	return p.cluster.RepairFleet(&p.fleet, in)
}

// addUnmanagedRollouts marks the nodes that rollouts have, while this controller does not run them.
func (p *pass) addUnmanagedRollouts(ctx context.Context) error {
	for i, n := range p.cluster.Nodes {
		node := &p.fleet.Nodes[i]
		if nodeWrights, own := nodemeta.OwnCordon(n); len(nodeWrights) > 0 && n.Spec.Unschedulable && !own {
			node.Foreign = cmp.Or(node.Foreign, "the node is cordoned for the NodeWright "+nodeWrights[0])
		}
		work, err := p.o.HostWorks.Latest(ctx, n.Name)
		if err != nil {
			return err
		}
		node.StillAdmitted = work != nil && slices.ContainsFunc(work.Spec.Work, func(w fettlev1alpha1.PlannedWork) bool { return w.Maintenance == nil && view.HasOpenAdmission(&w) })
	}
	return nil
}

// grantRequests stores the decision on each open Maintenance, and reconciles the nodes for which it has changed.
func (p *pass) grantRequests(d planner.Decision) {
	waits := d.Requests
	for i, r := range p.requests {
		key := ledger.KeyOf(r.Maintenance)
		r.Permit.Closes = r.Permit.Closes && d.MayClose[i]
		changed := p.o.Ledger.SetVerdict(key, ledger.Verdict{Evaluated: true, Wait: waits[i], Stop: r.Stop, Permit: r.Permit})
		admitted := !p.fleet.Requests[i].Active && waits[i] == planner.Wait{}
		if waits[i] == (planner.Wait{}) && p.fleet.Requests[i].Kind == planner.UrgentRepair && slices.Contains(d.OverBudget, key.Node) {
			p.o.Ledger.MarkOverBudget(key)
		}
		if admitted {
			p.o.Ledger.Grant(key, &ledger.Grant{ID: ledger.NewID()})
		}
		if changed || admitted {
			p.o.Triggers.Enqueue(r.Maintenance.Spec.NodeName)
		}
	}
}
