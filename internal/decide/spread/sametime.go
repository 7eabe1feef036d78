package spread

import (
	"time"

	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// SameTime is how far apart the beginnings of a fault on several nodes may be if they have one cause.
const SameTime = 10 * time.Minute

// trailTime is long enough for a job that fails every 20 minutes.
const trailTime = 2 * time.Hour

// CanBeIncident reports whether a reason that begins on several nodes at once points to a common cause. Wear does not, and every
// first install finds all of it at the same moment.
func CanBeIncident(reason string) bool { return builtin.Reason(reason).Lasts != reasons.ForLife }

// Burst is the range of indexes from First up to, but without, End.
type Burst struct{ First, End int }

// Bursts returns the ranges in which faults began on at least Few nodes within SameTime. Ranges that overlap are joined. The faults
// must be sorted by their beginning.
func Bursts[T any](faults []T, describe func(T) (node string, began time.Time)) []Burst {
	return burstsWithin(SameTime, faults, Few, describe)
}

// Incidents is Bursts for the faults with one reason, including those that have been repaired. It adds the trail of a job that leaves
// a fault on one node after the other: more than Few nodes within trailTime, with at least two returns. Those ranges come last,
// and may overlap the others.
func Incidents[T any](reason string, faults []T, describe func(T) (node string, began time.Time)) []Burst {
	found := Bursts(faults, describe)
	if builtin.Reason(reason).Lasts != reasons.UntilReboot {
		return found
	}
	for _, b := range burstsWithin(trailTime, faults, Few+1, describe) {
		nodes := map[string]bool{}
		for _, fault := range faults[b.First:b.End] {
			node, _ := describe(fault)
			nodes[node] = true
		}
		if returns := b.End - b.First - len(nodes); returns >= 2 {
			found = append(found, b)
		}
	}
	return found
}

func burstsWithin[T any](window time.Duration, faults []T, limit int, describe func(T) (node string, began time.Time)) (found []Burst) {
	inWindow := map[string]int{}
	first := 0
	for i, fault := range faults {
		node, began := describe(fault)
		inWindow[node]++
		for oldest, since := describe(faults[first]); began.Sub(since) > window; oldest, since = describe(faults[first]) {
			first++
			inWindow[oldest]--
			if inWindow[oldest] == 0 {
				delete(inWindow, oldest)
			}
		}
		switch last := len(found) - 1; {
		case len(inWindow) < limit:
		case last >= 0 && first < found[last].End:
			found[last].End = i + 1
		default:
			found = append(found, Burst{first, i + 1})
		}
	}
	return found
}
