package taints

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// Limiter enforces maxTainted and limitPerFault. For each rule with a limit, it counts the selected and the held nodes, so
// that a decision does not have to scan the cluster. A held node keeps its slot. A free slot of maxTainted goes to the first
// spared node by name, and one of a fault to the first by spread.Compare.
//
// A Limiter is not safe for concurrent use. The zero value has no rules.
type Limiter struct {
	byRule map[types.UID]*ruleCounter
	// byNode lists the rules that count each node.
	byNode map[string][]types.UID
	// faults has the rules with limitPerFault, as byRule has those with maxTainted.
	faults map[types.UID]*faultCounter
}

// slotState is the state of a selected node with respect to a rule's limit.
type slotState int

const (
	// free means that the node is not held and does not need to be.
	free slotState = iota
	// held means that the node is held, or is about to be.
	held
	// spared means that the node would be held if the rule had a free slot.
	spared
)

type ruleCounter struct {
	maxTainted intstr.IntOrString
	states     map[string]slotState
	held       int
	// spared is sorted by name. Its first notified entries have already been requeued for a free slot.
	spared   []string
	notified int
}

// Rebuild replaces the rules and recounts all nodes. The caller must reconcile every node afterwards. observe is
// called only if the rules need Observed.Health.
func (l *Limiter) Rebuild(rules *Rules, nodes []*corev1.Node, observe func(*corev1.Node) Observed) {
	l.rebuildFaults(rules, nodes, observe)
	prev := l.byRule
	l.byRule, l.byNode = map[types.UID]*ruleCounter{}, map[string][]types.UID{}
	for _, rule := range rules.byName {
		if rule.MaxTainted != nil {
			l.byRule[rule.UID] = &ruleCounter{maxTainted: *rule.MaxTainted, states: map[string]slotState{}}
		}
	}
	if len(l.byRule) == 0 {
		return
	}
	for _, node := range nodes {
		for _, rule := range rules.Selecting(node) {
			t := l.byRule[rule.UID]
			if t == nil {
				continue
			}
			at := slotStateOf(node, rule, nil)
			if before := prev[rule.UID]; before != nil && at == free {
				at = before.states[node.Name] // a write is in flight, or the node is spared
			}
			l.setState(node.Name, rule.UID, at)
		}
	}
}

func (l *Limiter) rebuildFaults(rules *Rules, nodes []*corev1.Node, observe func(*corev1.Node) Observed) {
	prev := l.faults
	l.faults = map[types.UID]*faultCounter{}
	for _, rule := range rules.byName {
		if rule.PerFault {
			l.faults[rule.UID] = newFaultCounter()
		}
	}
	if len(l.faults) == 0 {
		return
	}
	for _, node := range nodes {
		l.ObserveFaults(node, rules, observe(node))
		for uid, t := range l.faults {
			for _, c := range prev[uid].claimsOf(node.Name) {
				if c.holder != noRule { // its write may be in flight
					t.reserve(node.Name, c.fault, c.holder)
				}
			}
		}
	}
}

// ObserveFaults records the faults of a node, and releases the slots that it has reserved but does not use. It must be called
// before a decision, and again with the written node before Update.
func (l *Limiter) ObserveFaults(node *corev1.Node, rules *Rules, observed Observed) {
	for uid, t := range l.faults {
		switch rule := rules.Get(uid); {
		case rule == nil: // the caller has older rules
		case rule.Selects(node):
			t.set(node.Name, racks.Of(node), observed.Health.GPUPool, rule.claims(node, observed))
		default:
			t.remove(node.Name)
		}
	}
}

// MayHoldFor reports whether the rule may hold the node for a fault, and reserves a slot if so. The reservation counts in all
// rules at once, so that concurrent decisions choose the same nodes for each.
func (l *Limiter) MayHoldFor(rule types.UID, node string, fault Fault) bool {
	t := l.faults[rule]
	c := findClaim(t.claimsOf(node), fault)
	if c == nil { // the rules have changed, and the node will be reconciled again
		return false
	}
	c.denied = !t.nodes[node].pool.hasSlot(c)
	if c.denied {
		return false
	}
	t.reserve(node, fault, thisRule)
	for _, other := range l.faults {
		other.reserve(node, fault, otherRule)
	}
	return true
}

// FaultsAtLimit reports whether the rule has limitPerFault, and no fault for which the node fails it has a slot for the node.
func (l *Limiter) FaultsAtLimit(rule types.UID, node string) bool {
	t := l.faults[rule]
	return t != nil && !slices.ContainsFunc(t.claimsOf(node), func(c *faultClaim) bool { return c.fails && t.nodes[node].pool.hasSlot(c) })
}

// awaitFaultSlot reports whether a spared node waits for a slot of a fault. It then must not keep others from one of maxTainted.
func (l *Limiter) awaitFaultSlot(rule types.UID, node string) bool {
	if !l.FaultsAtLimit(rule, node) {
		return false
	}
	for _, c := range l.faults[rule].claimsOf(node) {
		c.denied = c.fails
	}
	return true
}

func (l *Limiter) takeFaultRequeues() (requeue []string) {
	for _, t := range l.faults {
		for _, pool := range t.pools {
			requeue = append(requeue, pool.takeRequeues()...)
		}
	}
	slices.Sort(requeue)
	return slices.Compact(requeue)
}

// MayHold reports whether the rule may hold the node, and reserves a slot if so. Update releases the slot if it was not
// used.
func (l *Limiter) MayHold(rule types.UID, node string) bool {
	t := l.byRule[rule]
	if t == nil || t.states[node] == held {
		return true
	}
	ahead, _ := slices.BinarySearch(t.spared, node)
	if ahead >= t.freeSlots() {
		return false
	}
	l.setState(node, rule, held)
	return true
}

// Update records the state of a node after a decision. spared lists the rules that spared it. Update returns the spared
// nodes to requeue because a slot is free.
func (l *Limiter) Update(node *corev1.Node, rules *Rules, spared []types.UID) (requeue []string) {
	requeue = l.takeFaultRequeues()
	if len(l.byRule) == 0 {
		return requeue
	}
	spared = slices.DeleteFunc(slices.Clone(spared), func(uid types.UID) bool { return l.awaitFaultSlot(uid, node.Name) })
	var selecting []types.UID
	for _, rule := range rules.Selecting(node) {
		if l.byRule[rule.UID] != nil {
			selecting = append(selecting, rule.UID)
		}
	}
	for _, uid := range slices.Clone(l.byNode[node.Name]) {
		if !slices.Contains(selecting, uid) {
			requeue = append(requeue, l.removeNode(node.Name, uid)...)
		}
	}
	for _, uid := range selecting {
		l.setState(node.Name, uid, slotStateOf(node, rules.Get(uid), spared))
		requeue = append(requeue, l.byRule[uid].takeRequeues()...)
	}
	return requeue
}

// Forget removes a deleted node. It returns the spared nodes to requeue because a slot is free.
func (l *Limiter) Forget(node string) (requeue []string) {
	for _, t := range l.faults {
		t.remove(node)
	}
	requeue = l.takeFaultRequeues()
	for _, uid := range slices.Clone(l.byNode[node]) {
		requeue = append(requeue, l.removeNode(node, uid)...)
	}
	return requeue
}

// Spares reports whether maxTainted spared the node in the last decision.
func (l *Limiter) Spares(rule types.UID, node string) bool {
	t := l.byRule[rule]
	return t != nil && t.states[node] == spared
}

func slotStateOf(node *corev1.Node, rule *Rule, sparing []types.UID) slotState {
	switch {
	case rule.ownsAny(ReadRecord(node)):
		return held
	case slices.Contains(sparing, rule.UID):
		return spared
	}
	return free
}

func (l *Limiter) setState(node string, rule types.UID, at slotState) {
	t := l.byRule[rule]
	if _, exists := t.states[node]; !exists {
		l.byNode[node] = append(l.byNode[node], rule)
	}
	t.remove(node)
	t.states[node] = at
	switch at {
	case held:
		t.held++
	case spared:
		i, _ := slices.BinarySearch(t.spared, node)
		t.spared = slices.Insert(t.spared, i, node)
	}
}

func (l *Limiter) removeNode(node string, rule types.UID) (requeue []string) {
	t := l.byRule[rule]
	t.remove(node)
	l.byNode[node] = slices.DeleteFunc(l.byNode[node], func(uid types.UID) bool { return uid == rule })
	if len(l.byNode[node]) == 0 {
		delete(l.byNode, node)
	}
	return t.takeRequeues()
}

func (t *ruleCounter) remove(node string) {
	switch t.states[node] {
	case held:
		t.held--
	case spared:
		i, _ := slices.BinarySearch(t.spared, node)
		t.spared = slices.Delete(t.spared, i, i+1)
		if i < t.notified {
			t.notified--
		}
	}
	delete(t.states, node)
}

// freeSlots returns how many more nodes the rule may hold.
func (t *ruleCounter) freeSlots() int {
	limit, err := intstr.GetScaledValueFromIntOrPercent(&t.maxTainted, len(t.states), true)
	if err != nil { // the API server rejects invalid values; a rule stored before that validation has no limit
		return len(t.states)
	}
	return max(limit-t.held, 0)
}

// takeRequeues returns the spared nodes for which a slot is free. It returns each node only once.
func (t *ruleCounter) takeRequeues() []string {
	slots := min(t.freeSlots(), len(t.spared))
	t.notified = min(t.notified, slots)
	requeue := t.spared[t.notified:slots]
	t.notified = slots
	return slices.Clone(requeue)
}
