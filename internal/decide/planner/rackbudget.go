package planner

import "math"

// rackUsage counts unavailable racks. A rack in which work is in progress counts whole. Any other unavailable node counts as its share
// of its rack, so that one which waits for a part stops nothing.
type rackUsage struct {
	sizes  map[string]int
	shares map[string]float64
	total  float64
}

func (u *rackUsage) addNode(rack string) { u.add(rack, 1/float64(max(u.sizes[rack], 1))) }

func (u *rackUsage) add(rack string, share float64) {
	share = min(share, 1-u.shares[rack])
	u.shares[rack] += share
	u.total += share
}

// besides returns the number of unavailable racks without one. More than half of a rack counts as one.
func (u *rackUsage) besides(rack string) int {
	const roundingError = 1e-6
	return int(math.Round(u.total - u.shares[rack] - roundingError))
}
