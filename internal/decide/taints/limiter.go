package taints

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// Limiter enforces maxTainted and limitPerFault. For each rule with a limit, it counts the nodes, so that a decision does not have
// to scan the cluster. A held node keeps its slot. A free slot of maxTainted goes to the first spared node by name, and one of a
// fault to the first by spread.Compare.
//
// A Limiter is not safe for concurrent use. The zero value has no rules.
type Limiter struct {
	// faults has the rules with limitPerFault, and counts all nodes.
	faults map[types.UID]*faultCounter
	// totals has the rules with maxTainted. It counts their selected nodes as one pool with one fault.
	totals map[types.UID]*faultCounter
}

// totalEntry returns the entry of a node on maxTainted.
func totalEntry(node string, by holder) []*faultEntry {
	return []*faultEntry{{Node: node, holder: by}}
}

// Rebuild replaces the rules and recounts all nodes. The caller must reconcile every node afterwards. observe is
// called only if the rules need Observed.Health.
func (l *Limiter) Rebuild(rules *Rules, nodes []*corev1.Node, observe func(*corev1.Node) Observed) {
	prev := *l
	*l = Limiter{faults: map[types.UID]*faultCounter{}, totals: map[types.UID]*faultCounter{}}
	for _, rule := range rules.byName {
		if rule.PerFault {
			l.faults[rule.UID] = newFaultCounter(nil)
		}
		if rule.MaxTainted != nil {
			l.totals[rule.UID] = newFaultCounter(rule.MaxTainted)
		}
	}
	for _, node := range nodes {
		if len(l.faults) > 0 {
			l.ObserveFaults(node, rules, observe(node))
		}
		for uid, t := range l.faults {
			for _, c := range prev.faults[uid].entriesOf(node.Name) {
				if c.holder != noRule { // its write may be in flight
					t.reserve(node.Name, c.fault, c.holder)
				}
			}
		}
		for uid := range l.totals {
			l.countTotal(node, rules.Get(uid), prev.totals[uid].entriesOf(node.Name))
		}
	}
}

// countTotal records a node for the maxTainted of a rule. It has the given entries unless the rule holds it.
func (l *Limiter) countTotal(node *corev1.Node, rule *Rule, entries []*faultEntry) {
	t := l.totals[rule.UID]
	if !rule.Selects(node) {
		t.remove(node.Name)
		return
	}
	if rule.ownsAny(ReadRecord(node)) {
		entries = totalEntry(node.Name, thisRule)
	}
	t.set(node.Name, "", false, entries)
}

// ObserveFaults records the faults of a node, and releases the slots that it has reserved but does not use. It must be called
// before a decision, and again with the written node before Update.
func (l *Limiter) ObserveFaults(node *corev1.Node, rules *Rules, observed Observed) {
	for uid, t := range l.faults {
		if rule := rules.Get(uid); rule != nil { // otherwise the caller has older rules
			t.set(node.Name, racks.Of(node), observed.Health.GPUPool, rule.entries(node, observed))
		}
	}
}

// MayHoldFor reports whether the rule may hold the node for a fault, and reserves a slot if so. The reservation counts in all
// rules at once, so that concurrent decisions choose the same nodes for each.
func (l *Limiter) MayHoldFor(rule types.UID, node string, fault Fault) bool {
	if !l.faults[rule].takeSlot(node, fault) {
		return false
	}
	for _, other := range l.faults {
		other.reserve(node, fault, otherRule)
	}
	return true
}

// MayHold reports whether maxTainted lets the rule hold the node, and reserves a slot if so. Update releases the slot if it was not
// used.
func (l *Limiter) MayHold(rule types.UID, node string) bool {
	t := l.totals[rule]
	if t == nil {
		return true
	}
	if len(t.entriesOf(node)) == 0 {
		t.set(node, "", false, totalEntry(node, noRule))
	}
	return t.takeSlot(node, Fault{})
}

// FaultsAtLimit reports whether the rule has limitPerFault, and no fault for which the node fails it has a slot for the node.
func (l *Limiter) FaultsAtLimit(rule types.UID, node string) bool {
	t := l.faults[rule]
	return t != nil && !slices.ContainsFunc(t.entriesOf(node), func(c *faultEntry) bool { return c.fails && t.nodes[node].pool.hasSlot(c) })
}

// awaitFaultSlot reports whether a spared node waits for a slot of a fault. It then must not keep others from one of maxTainted.
func (l *Limiter) awaitFaultSlot(rule types.UID, node string) bool {
	if !l.FaultsAtLimit(rule, node) {
		return false
	}
	for _, c := range l.faults[rule].entriesOf(node) {
		c.denied = c.fails
	}
	return true
}

// Update records the state of a node after a decision. spared lists the rules that spared it. Update returns the spared
// nodes to requeue because a slot is free.
func (l *Limiter) Update(node *corev1.Node, rules *Rules, spared []types.UID) (requeue []string) {
	for uid, t := range l.totals {
		switch rule := rules.Get(uid); {
		case rule == nil: // the caller has older rules
		case slices.Contains(spared, uid) && !l.awaitFaultSlot(uid, node.Name):
			waiting := totalEntry(node.Name, noRule)
			waiting[0].denied = true
			t.remove(node.Name) // set would keep the earlier value of denied
			l.countTotal(node, rule, waiting)
		default:
			l.countTotal(node, rule, nil)
		}
	}
	return l.takeRequeues()
}

// Forget removes a deleted node. It returns the spared nodes to requeue because a slot is free.
func (l *Limiter) Forget(node string) (requeue []string) {
	for t := range l.counters {
		t.remove(node)
	}
	return l.takeRequeues()
}

// Spares reports whether maxTainted spared the node in the last decision.
func (l *Limiter) Spares(rule types.UID, node string) bool {
	return slices.ContainsFunc(l.totals[rule].entriesOf(node), func(c *faultEntry) bool { return c.holder == noRule })
}

func (l *Limiter) takeRequeues() (requeue []string) {
	for t := range l.counters {
		for _, pool := range t.pools {
			requeue = append(requeue, pool.takeRequeues()...)
		}
	}
	slices.Sort(requeue)
	return slices.Compact(requeue)
}

// counters yields the counters of both limits.
func (l *Limiter) counters(yield func(*faultCounter) bool) {
	for _, byRule := range []map[types.UID]*faultCounter{l.faults, l.totals} {
		for _, t := range byRule {
			if !yield(t) {
				return
			}
		}
	}
}
