package spread

import (
	"maps"
	"slices"
	"time"
)

// slowTime is the time in which a fault may close Few nodes beyond its share.
const slowTime = 24 * time.Hour

// Tally counts the nodes of a pool that have one fault. The zero value has none.
type Tally struct {
	total int
	// racks counts the nodes by the result of racks.Of.
	racks map[string]int
	// starts has the known starts of the fault in Unix seconds, sorted.
	starts []int64
}

// Add counts a node. start is when the fault first began on it. A zero start is unknown, and counts as the newest.
func (t *Tally) Add(rack string, start time.Time) {
	if t.racks == nil {
		t.racks = map[string]int{}
	}
	t.total++
	t.racks[rack]++
	if !start.IsZero() {
		t.starts = slices.Insert(t.starts, t.after(start), start.Unix())
	}
}

// Remove undoes a call of Add with the same arguments.
func (t *Tally) Remove(rack string, start time.Time) {
	t.total--
	t.racks[rack]--
	if !start.IsZero() {
		end := t.after(start)
		t.starts = slices.Delete(t.starts, end-1, end)
	}
}

// after returns the index of the first later start.
func (t Tally) after(start time.Time) int {
	at, _ := slices.BinarySearch(t.starts, start.Unix()+1)
	return at
}

// Clone returns an independent copy.
func (t Tally) Clone() Tally {
	return Tally{t.total, maps.Clone(t.racks), slices.Clone(t.starts)}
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

// places returns the share of the pool, and a place for each further node up to the first that the fault has reached too fast.
func (t Tally) places(pool int) int {
	places := share(pool)
	for places < min(t.total, half(pool)) && t.isSlow(places) {
		places++
	}
	return places
}

// isSlow reports whether the fault began on fewer than Few nodes in the slowTime before the one at an index of starts.
func (t Tally) isSlow(node int) bool {
	newest := len(t.starts) - 1
	if node-Few > newest {
		return false
	}
	return t.starts[min(node, newest)]-t.starts[node-Few] > int64(slowTime.Seconds())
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
