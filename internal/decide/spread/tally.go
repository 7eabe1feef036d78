package spread

import (
	"maps"
	"slices"
)

// Tally counts the nodes of a pool that have one fault. The zero value has none.
type Tally struct {
	total int
	// racks counts the nodes by the result of racks.Of.
	racks          map[string]int
	present, first timeline
}

// Add counts a node.
func (t *Tally) Add(rack string, start Start) {
	if t.racks == nil {
		t.racks = map[string]int{}
	}
	t.total++
	t.racks[rack]++
	t.present.add(start.Present)
	t.first.add(start.First)
}

// Remove undoes a call of Add with the same arguments.
func (t *Tally) Remove(rack string, start Start) {
	t.total--
	t.racks[rack]--
	t.present.remove(start.Present)
	t.first.remove(start.First)
}

// Clone returns an independent copy.
func (t Tally) Clone() Tally {
	return Tally{t.total, maps.Clone(t.racks), slices.Clone(t.present), slices.Clone(t.first)}
}

// Total returns the number of nodes.
func (t Tally) Total() int { return t.total }

// Limit returns how many nodes the fault may close in a pool. The fault of a rack closes all that have it.
func (t Tally) Limit(pool int) int {
	if t.isOfOneRack(pool) {
		return max(t.total, t.places(pool))
	}
	return t.places(pool)
}

// IsStorm reports whether the fault is probably a wrong check. In a pool of one rack, a fault on every node may also be that of a
// switch, so it is a storm that closes them all.
func (t Tally) IsStorm(pool int) bool {
	return t.total > t.places(pool) && (t.total >= pool || !t.isOfOneRack(pool))
}

// places returns the share of the pool, and a place for each further node up to the first that the fault has reached too fast. By
// its present starts alone, a storm that flaps would look slow. By its first starts alone, so would one on nodes that had the fault before.
func (t Tally) places(pool int) int {
	places := share(pool)
	for places < min(t.total, half(pool)) && t.present.isSlow(places) && t.first.isSlow(places) {
		places++
	}
	return places
}

// isOfOneRack reports whether only stray nodes have the fault outside one rack. It does not ask how much of the rack is faulty,
// because the nodes report one by one, and the fault would be a storm in between.
func (t Tally) isOfOneRack(pool int) bool {
	inside := 0
	for rack, count := range t.racks {
		if rack != "" {
			inside = max(inside, count)
		}
	}
	strays := t.Total() - inside
	if inside+strays >= pool {
		return strays == 0
	}
	return strays <= min(inside, max(Few-1, share(pool)/3))
}
