// Package storms finds the faults that have spread over too many nodes of a pool, for planned work and for tickets. It needs no
// repair rule. The formula is in package spread. It does no I/O.
package storms

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// Fleet is the input of Find.
type Fleet struct {
	Now time.Time
	// Gate is the health gate, or nil for the default.
	Gate  *fettlev1alpha1.HealthGate
	Nodes []*corev1.Node
	// Host returns the Host of a node, or nil.
	Host    func(node string) *fettlev1alpha1.Host
	History func(node string) []*fettlev1alpha1.Maintenance
}

// Storm is a fault that stops jobs, and is on more nodes of a pool than it may close.
type Storm struct {
	faults.Fault
	GPUPool bool
	// Began has the beginning of the fault by index into Fleet.Nodes.
	Began map[int]time.Time
	// Since is when it passed its limit.
	Since time.Time
}

// First returns when the fault began on its first node.
func (s Storm) First() time.Time {
	return slices.MinFunc(slices.Collect(maps.Values(s.Began)), time.Time.Compare)
}

// StartOf returns when a fault began on a node. A reboot makes its onset look newer.
func StartOf(h faults.Health, o faults.Onset) spread.Start {
	return spread.StartOf(h.Host, o.Check, o.Reason, spread.Earliest(o.Since, taints.TaintedSince(h.Node, o.Check, o.Reason)))
}

// Find returns the storms of the whole fleet.
func Find(f Fleet) (storms []Storm) {
	type faultInPool struct {
		faults.Fault
		gpus bool
	}
	all := map[faultInPool]map[int]time.Time{}
	for i, node := range f.Nodes {
		for _, o := range f.openFaults(node) {
			key := faultInPool{o.Fault, InGPUPool(node, f.Host)}
			if all[key] == nil {
				all[key] = map[int]time.Time{}
			}
			all[key][i] = o.Since
		}
	}
	pools := sync.OnceValue(func() map[bool]int {
		sizes := map[bool]int{}
		for _, node := range f.Nodes {
			sizes[InGPUPool(node, f.Host)]++
		}
		return sizes
	})
	for key, began := range all {
		if len(began) == 1 {
			continue
		}
		if since, isStorm := f.stormSince(key.Fault, began, pools()[key.gpus]); isStorm {
			storms = append(storms, Storm{key.Fault, key.gpus, began, since})
		}
	}
	slices.SortFunc(storms, func(a, b Storm) int { return cmp.Compare(a.Reason, b.Reason) })
	return storms
}

// stormSince reports whether a fault is a storm, and when it became one. began is as in Storm.
func (f Fleet) stormSince(fault faults.Fault, began map[int]time.Time, pool int) (since time.Time, isStorm bool) {
	nodes := slices.SortedFunc(maps.Keys(began), func(a, b int) int { return began[a].Compare(began[b]) })
	var tally spread.Tally
	for _, i := range nodes {
		node := f.Nodes[i]
		tally.Add(racks.Of(node), StartOf(faults.Of(node, f.Host(node.Name)), faults.Onset{Fault: fault, Since: began[i]}))
		if tally.IsStorm(pool) {
			return began[i], true
		}
	}
	return time.Time{}, false
}

// InGPUPool is spread.InGPUPool, but reads the Host only if the Node does not show the pool.
func InGPUPool(node *corev1.Node, host func(node string) *fettlev1alpha1.Host) bool {
	return spread.InGPUPool(node, nil) || spread.InGPUPool(node, faults.Of(node, host(node.Name)).Host)
}

// openFaults returns the faults that a node reports, and those for which a repair has it, as far as they count towards a storm.
func (f Fleet) openFaults(node *corev1.Node) (all []faults.Onset) {
	if faults.MayBeFaulty(node) {
		for _, check := range faults.Of(node, f.Host(node.Name)).Checks {
			if planner.StopsJobs(f.Gate, check) {
				all = append(all, faults.Onset{Check: check.Check, Reason: check.Reason, Since: check.Since.Time})
			}
		}
	}
	for _, m := range f.History(node.Name) {
		if maintenance.IsUrgentRepair(m) && (m.Active() || maintenance.Cordons(m)) {
			for _, found := range maintenance.FaultsFound(m) {
				all = append(all, faults.Onset{Fault: faults.OfTrigger(&found.Trigger), Since: found.Trigger.Since.Time})
			}
		}
	}
	return slices.DeleteFunc(all, func(o faults.Onset) bool { return !spread.Counts(o.Since, maintenance.TakenOutSince(node, f.Now)) })
}

// OfDevicePlugin reports whether a fault is a storm that keeps GPUs from pods. Find omits it, because it closes no node.
// starts has its beginning on each node.
func OfDevicePlugin(f Fleet, fault faults.Fault, starts []spread.Start) bool {
	if !builtin.Reason(fault.Reason).WithholdsGPUs {
		return false
	}
	pool := 0
	for _, node := range f.Nodes {
		if InGPUPool(node, f.Host) {
			pool++
		}
	}
	var tally spread.Tally
	for _, start := range starts {
		tally.Add("", start)
	}
	return tally.IsStorm(pool)
}
