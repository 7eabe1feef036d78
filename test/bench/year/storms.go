package year

import "k8s.io/apimachinery/pkg/util/sets"

// isStorm reports whether one fault is on more nodes than it may close. It shares no code with the product, which it tests.
func isStorm(faulty, pool int) bool {
	overFifth := faulty*5 > pool
	overHalf := faulty > (pool+1)/2
	return overFifth && faulty > 3 || overHalf
}

// setReported records whether Fettle has been shown a fault, and updates the storm of its check and reason.
func (m *machine) setReported(f *fault, reported bool) {
	if f.reported == reported {
		return
	}
	f.reported = reported
	f.diagnosed = f.diagnosed || reported
	f.judgedFrom = m.r.now()
	f.inStorm = false

	same := map[*fault]*machine{}
	nodes := sets.New[*machine]()
	for _, other := range m.r.machines {
		for _, g := range other.faults {
			if g.reported && g.check == f.check && g.finalReason() == f.finalReason() {
				same[g] = other
				nodes.Insert(other)
			}
		}
	}
	storm := isStorm(nodes.Len(), m.r.size)
	for g, other := range same {
		if g.inStorm != storm {
			m.r.logf("%s is in a storm of %s: %t", other.name, g.finalReason(), storm)
			other.change(func() {
				g.inStorm = storm
				g.judgedFrom = m.r.now()
			})
		}
	}
}
