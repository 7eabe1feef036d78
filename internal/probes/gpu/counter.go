package gpu

import (
	"strconv"
	"strings"
	"time"
)

// counterWindow tracks how much a counter increased recently. A decrease is treated as a counter reset.
type counterWindow struct {
	Known bool        `json:"known"`
	Last  uint64      `json:"last"`
	Steps []increment `json:"steps,omitempty"` // oldest first
}

type increment struct {
	At time.Time `json:"at"`
	By uint64    `json:"by"`
}

// observe records the current count and returns the total increase within the last span.
func (g *counterWindow) observe(count uint64, now time.Time, span time.Duration) uint64 {
	if g.Known && count > g.Last {
		g.Steps = append(g.Steps, increment{now, count - g.Last})
	}
	g.Known, g.Last = true, count
	old := 0
	for old < len(g.Steps) && now.Sub(g.Steps[old].At) >= span {
		old++
	}
	g.Steps = append([]increment(nil), g.Steps[old:]...)
	var sum uint64
	for _, s := range g.Steps {
		sum += s.By
	}
	return sum
}

// reachedThreshold records count for the named counter and reports whether it increased by at least threshold within
// span. A threshold of 0 is never reached.
func reachedThreshold(counters map[string]*counterWindow, name string, count uint64, now time.Time, span time.Duration, threshold int) bool {
	if counters[name] == nil {
		counters[name] = &counterWindow{}
	}
	return counters[name].observe(count, now, span) >= uint64(threshold) && threshold > 0
}

// joinInts formats numbers as a space-separated list.
func joinInts(numbers []int) string {
	parts := make([]string, 0, len(numbers))
	for _, n := range numbers {
		parts = append(parts, strconv.Itoa(n))
	}
	return strings.Join(parts, " ")
}

// increase records a count, if it is known, and returns its increase since the last one.
func (g *counterWindow) increase(count uint64, known bool) (by uint64) {
	if known && g.Known && count > g.Last {
		by = count - g.Last
	}
	*g = counterWindow{Known: known, Last: count}
	return by
}
