package view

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
)

// Storm is a fault that stops jobs, and is on more nodes of a pool than it may close. It needs no repair rule.
type Storm struct {
	faults.Fault
	GPUPool bool
	// began has the beginning of the fault by index into Cluster.Nodes.
	began map[int]time.Time
	// since is when it passed its limit.
	since time.Time
}

// First returns when the fault began on its first node.
func (s Storm) First() time.Time {
	return slices.MinFunc(slices.Collect(maps.Values(s.began)), time.Time.Compare)
}

// Storms returns the storms of the whole fleet, for planned work and for tickets.
func (c *Cluster) Storms(host func(node string) *fettlev1alpha1.Host, history func(node string) []*fettlev1alpha1.Maintenance) (storms []Storm) {
	type faultInPool struct {
		faults.Fault
		gpus bool
	}
	all := map[faultInPool]map[int]time.Time{}
	for i, node := range c.Nodes {
		for _, o := range c.openFaults(node, host, history(node.Name)) {
			key := faultInPool{o.Fault, inGPUPool(node, host)}
			if all[key] == nil {
				all[key] = map[int]time.Time{}
			}
			all[key][i] = o.Since
		}
	}
	pools := sync.OnceValue(func() map[bool]int {
		sizes := map[bool]int{}
		for _, node := range c.Nodes {
			sizes[inGPUPool(node, host)]++
		}
		return sizes
	})
	for key, began := range all {
		if len(began) == 1 {
			continue
		}
		if since, isStorm := c.stormSince(began, pools()[key.gpus]); isStorm {
			storms = append(storms, Storm{key.Fault, key.gpus, began, since})
		}
	}
	slices.SortFunc(storms, func(a, b Storm) int { return cmp.Compare(a.Reason, b.Reason) })
	return storms
}

// stormSince reports whether a fault is a storm, and when it became one. began is as in Storm.
func (c *Cluster) stormSince(began map[int]time.Time, pool int) (since time.Time, isStorm bool) {
	nodes := slices.SortedFunc(maps.Keys(began), func(a, b int) int { return began[a].Compare(began[b]) })
	tally := spread.Tally{}
	for _, i := range nodes {
		tally[racks.Of(c.Nodes[i])]++
		if tally.IsStorm(pool) {
			return began[i], true
		}
	}
	return time.Time{}, false
}

// inGPUPool reads the Host only if the Node does not show the pool.
func inGPUPool(node *corev1.Node, host func(node string) *fettlev1alpha1.Host) bool {
	return spread.InGPUPool(node, nil) || spread.InGPUPool(node, faults.Of(node, host(node.Name)).Host)
}

// openFaults returns the faults that a node reports, and those for which a repair has it, as far as they count towards a storm.
func (c *Cluster) openFaults(node *corev1.Node, host func(node string) *fettlev1alpha1.Host, history []*fettlev1alpha1.Maintenance) (all []faults.Onset) {
	if faults.MayBeFaulty(node) {
		for _, check := range faults.Of(node, host(node.Name)).Checks {
			if planner.StopsJobs(c.Snapshot.Gate, check) {
				all = append(all, faults.Onset{Fault: faults.Fault{Check: check.Check, Reason: check.Reason}, Since: check.Since.Time})
			}
		}
	}
	for _, m := range history {
		if maintenance.IsUrgentRepair(m) && (m.Active() || maintenance.Cordons(m)) {
			for _, f := range maintenance.FaultsFound(m) {
				all = append(all, faults.Onset{Fault: faults.OfTrigger(&f.Trigger), Since: f.Trigger.Since.Time})
			}
		}
	}
	return slices.DeleteFunc(all, func(o faults.Onset) bool { return !spread.Counts(o.Since, maintenance.TakenOutSince(node, c.Now)) })
}

// StormAfter returns the wait of a rollout if most of a storm's first nodes got the fault after their update, or the zero Wait. Updates
// before the last resume do not count.
func StormAfter(storms func() []Storm, rows []Row, resumed time.Time) planner.Wait {
	if !slices.ContainsFunc(rows, func(r Row) bool { return r.Summary.State != planner.Complete }) {
		return planner.Wait{}
	}
	for _, s := range storms() {
		first := maps.Clone(s.began)
		maps.DeleteFunc(first, func(_ int, began time.Time) bool { return began.Sub(s.since) > spread.SameTime })
		updated := 0
		for _, row := range rows {
			u := row.Summary
			wasKnown := slices.ContainsFunc(u.KnownFaults, s.Matches)
			if u.State == planner.Complete && u.Picked.After(resumed) && u.Picked.Before(first[row.Node]) && !wasKnown {
				updated++
			}
		}
		if 2*updated > len(first) {
			return planner.Wait{Reason: planner.Storm, Detail: s.Reason + " began on nodes that this NodeWright has updated; end the fault, or roll out another version"}
		}
	}
	return planner.Wait{}
}
