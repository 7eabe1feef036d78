package spread

// Tally counts the nodes of a pool that have one fault, by the result of racks.Of.
type Tally map[string]int

// Total returns the number of nodes.
func (t Tally) Total() (nodes int) {
	for _, count := range t {
		nodes += count
	}
	return nodes
}

// Limit returns how many nodes the fault may close in a pool. The fault of a rack closes all that have it.
func (t Tally) Limit(pool int) int {
	if t.isOfOneRack(pool) {
		return max(t.Total(), share(pool))
	}
	return share(pool)
}

// IsStorm reports whether the fault is probably a wrong check. In a pool of one rack, a fault on every node may also be that of a
// switch, so it is a storm that closes them all.
func (t Tally) IsStorm(pool int) bool {
	total := t.Total()
	return total > share(pool) && (total >= pool || !t.isOfOneRack(pool))
}

// isOfOneRack reports whether only stray nodes have the fault outside one rack. It does not ask how much of the rack is faulty,
// because the nodes report one by one, and the fault would be a storm in between.
func (t Tally) isOfOneRack(pool int) bool {
	inside := 0
	for rack, count := range t {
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
