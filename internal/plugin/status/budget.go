package status

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// budget returns nil if the FleetPolicy sets no limit.
func budget(o *fleet.Objects) *fleet.Budget {
	if o.Policy == nil || o.Policy.Spec.Disruption == nil {
		return nil
	}
	f := budgetedFleet(o)
	b := &fleet.Budget{Max: f.Budget.Max, Exempt: map[string]bool{}}
	var inRacks []string
	counted := map[bool][]string{}
	for i := range f.Nodes {
		switch n := &f.Nodes[i]; {
		case n.Faulty:
			b.Exempt[n.Name] = true
		case !n.Unavailable, n.NeverServed:
		case n.Rack != "":
			inRacks = append(inRacks, n.Name)
		default:
			b.Unavailable++
			counted[n.GPUPool] = append(counted[n.GPUPool], n.Name)
		}
	}
	for _, gpuPool := range []bool{true, false} {
		slices.Sort(counted[gpuPool])
		b.Pools = append(b.Pools, fleet.PoolBudget{GPUPool: gpuPool, Max: f.Budget.MaxInPool[gpuPool], Nodes: counted[gpuPool]})
	}
	if d := o.Policy.Status.Disruption; d != nil { // the controller counts only while NodeWrights exist
		b.Unavailable = max(int(d.Away), b.Unavailable) // its count can be older than the nodes that Pools names
		b.Max = int(d.Max)
		b.Waiting = d.Holds
		if len(f.Budget.RackSizes) > 0 {
			b.Racks = &fleet.RackBudget{Unavailable: int(d.UnavailableRacks), Max: f.Budget.MaxRacks, Nodes: slices.Sorted(slices.Values(inRacks))}
		}
	}
	return b
}

// budgetedFleet returns the nodes as the planner counts them. A fault does not exempt a node that a rollout has taken or failed.
func budgetedFleet(o *fleet.Objects) planner.Fleet {
	c := view.Cluster{
		Now: o.Now, Snapshot: &view.Snapshot{Disruption: o.Policy.Spec.Disruption},
		ForeignLease: func(string, time.Time) (string, time.Time) { return "", time.Time{} },
	}
	for i := range o.Nodes {
		c.Nodes = append(c.Nodes, &o.Nodes[i])
	}
	f := c.Fleet(func(n *corev1.Node) bool { return o.WorkFinding(n).Verdict != "" })
	hosts := fleet.Index(o.Hosts)
	history := fleet.History(o.Maintenances)
	c.NarrowBudget(&f, func(node string) *fettlev1alpha1.Host { return hosts[node] }, func(node string) []*fettlev1alpha1.Maintenance { return history[node] })
	return f
}
