package taints

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// faultCounter is the part of the Limiter for one limit of one rule.
type faultCounter struct {
	nodes map[string]*faultyNode
	// pools is indexed by Health.GPUPool.
	pools map[bool]*faultPool
}

type faultPool struct {
	size int
	// maxTainted replaces the limit of each fault, unless it is nil.
	maxTainted *intstr.IntOrString
	// queues has the entries of each fault, sorted with compareEntrys.
	queues map[Fault][]*faultEntry
	// tallies counts, for the fault of each queue, the entries of all queues that match it.
	tallies map[Fault]*spread.Tally
	// changed is true if a slot may have become free since the last requeue.
	changed bool
}

// faultyNode is a node of a pool. A healthy one has no entries.
type faultyNode struct {
	pool    *faultPool
	rack    string
	entries []*faultEntry
}

// holder is who taints a node for a fault.
type holder uint8

const (
	thisRule holder = iota
	otherRule
	noRule
)

// faultEntry is a node that uses a slot of a fault, or waits for one.
type faultEntry struct {
	spread.Candidate
	fault  Fault
	start  spread.Start
	rack   string
	holder holder
	// fails is true if the node fails the rule for the fault. Otherwise only a repair or another rule closes it for that.
	fails bool
	// denied is true if the node must be requeued when a slot is free.
	denied bool
}

func compareEntrys(a, b *faultEntry) int {
	return cmp.Or(cmp.Compare(a.holder, b.holder), spread.Compare(a.Candidate, b.Candidate))
}

// addEntry adds an entry to those of a node, or merges it with the one for the same fault.
func addEntry(entries []*faultEntry, c faultEntry) []*faultEntry {
	known := findEntry(entries, c.fault)
	if known == nil {
		return append(entries, &c)
	}
	known.holder = min(known.holder, c.holder)
	known.start = known.start.Earliest(c.start)
	return entries
}

func findEntry(entries []*faultEntry, f Fault) *faultEntry {
	if at := slices.IndexFunc(entries, func(c *faultEntry) bool { return c.fault.matches(f) }); at >= 0 {
		return entries[at]
	}
	return nil
}

// entries returns the faults for which a node fails the rule or is closed. A repair counts even while a reboot hides its fault. A
// node that the rule does not select counts if something else closes it.
func (r *Rule) entries(node *corev1.Node, observed Observed) (entries []*faultEntry) {
	recorded := readTaintedFor(node)
	add := func(f datedFault, by holder, fails bool) {
		start := spread.StartOf(observed.Health.Host, f.Check, f.Reason, f.Began)
		entries = addEntry(entries, faultEntry{Candidate: candidateOf(node, observed.Health, f.since), fault: f.Fault, start: start, holder: by, fails: fails})
	}
	if r.Selects(node) && !r.Completed(node) && !r.Fulfilled(node, observed) {
		by := noRule
		if r.holds(node) && len(recorded[r.Name]) == 0 {
			by = thisRule
		}
		for _, f := range r.faults(node, observed, recorded) {
			add(f, by, true)
		}
	}
	for _, f := range recorded[r.Name] {
		add(f, thisRule, false)
	}
	for _, f := range recorded.all() {
		add(f, otherRule, false)
	}
	for _, m := range observed.Health.Repairs {
		if trigger := m.Status.Trigger; trigger != nil && spread.Counts(trigger.Since.Time, observed.Health.TakenOut) {
			f := datedFault{Fault: faultOf(trigger), since: trigger.Since.Time}
			f.Began = f.began(observed.Health, recorded)
			add(f, noRule, false)
		}
	}
	return entries
}

// candidateOf returns how firmly a node is closed, for a fault that began at since.
func candidateOf(node *corev1.Node, health Health, since time.Time) spread.Candidate {
	c := spread.Candidate{Node: node.Name, State: spread.Open, Since: since}
	if node.Annotations[RecordAnnotation] != "" {
		c.State = spread.Held
	}
	for _, m := range health.Repairs {
		c.State = min(c.State, spread.InRepair)
		if m.Quarantines() {
			c.State = spread.Held
		}
		if closed := cmp.Or(m.Status.CloseTime, m.Status.StartTime); closed != nil {
			c.Since = closed.Time
		}
	}
	return c
}

func newFaultCounter(maxTainted *intstr.IntOrString) *faultCounter {
	newPool := func() *faultPool {
		return &faultPool{maxTainted: maxTainted, queues: map[Fault][]*faultEntry{}, tallies: map[Fault]*spread.Tally{}}
	}
	return &faultCounter{nodes: map[string]*faultyNode{}, pools: map[bool]*faultPool{false: newPool(), true: newPool()}}
}

// entriesOf accepts a nil counter.
func (t *faultCounter) entriesOf(node string) []*faultEntry {
	if t == nil || t.nodes[node] == nil {
		return nil
	}
	return t.nodes[node].entries
}

// set replaces the entries of a node.
func (t *faultCounter) set(node, rack string, gpuPool bool, entries []*faultEntry) {
	pool := t.pools[gpuPool]
	for _, c := range entries {
		c.rack = rack
	}
	if was := t.nodes[node]; was != nil {
		for _, c := range entries {
			before := findEntry(was.entries, c.fault)
			c.denied = before != nil && before.denied
		}
		if was.pool == pool && was.rack == rack && slices.EqualFunc(was.entries, entries, func(a, b *faultEntry) bool { return *a == *b }) {
			return
		}
	}
	t.remove(node)
	t.nodes[node] = &faultyNode{pool: pool, rack: rack, entries: entries}
	pool.size++
	pool.changed = true
	pool.enqueue(t.nodes[node])
}

func (t *faultCounter) remove(node string) {
	if was := t.nodes[node]; was != nil {
		was.pool.dequeue(was)
		was.pool.size--
		was.pool.changed = true
		delete(t.nodes, node)
	}
}

// takeSlot reports whether a node's entry for a fault is within the limit, and reserves the slot if so. It accepts a nil counter.
func (t *faultCounter) takeSlot(node string, f Fault) bool {
	c := findEntry(t.entriesOf(node), f)
	if c == nil { // the rules have changed, and the node will be reconciled again
		return false
	}
	c.denied = !t.nodes[node].pool.hasSlot(c)
	if !c.denied {
		t.reserve(node, f, thisRule)
	}
	return !c.denied
}

// reserve records that a rule is about to taint a node for a fault.
func (t *faultCounter) reserve(node string, f Fault, by holder) {
	if n := t.nodes[node]; n != nil {
		n.pool.dequeue(n)
		n.entries = addEntry(n.entries, faultEntry{Node: node, fault: f, rack: n.rack, holder: by})
		n.pool.enqueue(n)
	}
}

func (p *faultPool) enqueue(n *faultyNode) {
	for _, c := range n.entries {
		if p.tallies[c.fault] == nil {
			p.tallies[c.fault] = p.count(c.fault)
		}
		at, _ := slices.BinarySearchFunc(p.queues[c.fault], c, compareEntrys)
		p.queues[c.fault] = slices.Insert(p.queues[c.fault], at, c)
		for fault, tally := range p.tallies {
			if fault.matches(c.fault) {
				tally.Add(c.rack, c.start)
			}
		}
	}
}

// count returns the tally of a fault that has no queue yet.
func (p *faultPool) count(f Fault) *spread.Tally {
	tally := &spread.Tally{}
	for fault, queue := range p.queues {
		if fault.matches(f) {
			for _, c := range queue {
				tally.Add(c.rack, c.start)
			}
		}
	}
	return tally
}

func (p *faultPool) dequeue(n *faultyNode) {
	for _, c := range n.entries {
		at, _ := slices.BinarySearchFunc(p.queues[c.fault], c, compareEntrys)
		p.queues[c.fault] = slices.Delete(p.queues[c.fault], at, at+1)
		for fault, tally := range p.tallies {
			if fault.matches(c.fault) {
				tally.Remove(c.rack, c.start)
			}
		}
		if len(p.queues[c.fault]) == 0 {
			delete(p.queues, c.fault)
			delete(p.tallies, c.fault)
		}
	}
}

// limit returns how many nodes a fault may close.
func (p *faultPool) limit(f Fault) int {
	if f == uncounted {
		return p.size
	}
	if p.maxTainted != nil {
		limit, err := intstr.GetScaledValueFromIntOrPercent(p.maxTainted, p.size, true)
		if err != nil { // the API server rejects invalid values; a rule stored before that validation has no limit
			return p.size
		}
		return max(limit, 0)
	}
	if tally := p.tallies[f]; tally != nil {
		return tally.Limit(p.size)
	}
	return p.count(f).Limit(p.size)
}

// hasSlot reports whether an entry uses a slot, or is within the limit of its fault.
func (p *faultPool) hasSlot(c *faultEntry) bool {
	ahead := 0
	for fault, queue := range p.queues {
		if fault.matches(c.fault) {
			at, _ := slices.BinarySearchFunc(queue, c, compareEntrys)
			ahead += at
		}
	}
	return c.holder == thisRule || ahead < p.limit(c.fault)
}

// takeRequeues returns the nodes that were denied a slot which they would now get. It returns each denial only once.
func (p *faultPool) takeRequeues() (requeue []string) {
	if !p.changed {
		return nil
	}
	p.changed = false
	for fault, queue := range p.queues {
		for _, c := range queue[:min(len(queue), p.limit(fault))] {
			if !c.denied {
				continue
			}
			if !p.hasSlot(c) {
				break
			}
			c.denied = false
			requeue = append(requeue, c.Node)
		}
	}
	return requeue
}
