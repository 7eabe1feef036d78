package spread

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
)

// slowTime is the time in which a fault may close Few nodes beyond its share.
const slowTime = 24 * time.Hour

// Start is when a fault began on a node. A zero time is unknown, and counts as the newest.
type Start struct {
	// Present is when it last began. A reboot or a break during which the node stayed closed does not count.
	Present time.Time
	// First is when it first began, although it may have ended since.
	First time.Time
}

// Earliest combines two sources for the start of one fault.
func (s Start) Earliest(other Start) Start {
	present := Earliest(s.Present, other.Present)
	return Start{present, Earliest(present, Earliest(s.First, other.First))}
}

// StartOf returns the start of a fault that a node has reported since a time. That may be zero, and host may be nil.
func StartOf(host *fettlev1alpha1.Host, check, reason string, since time.Time) Start {
	start := Start{since, since}
	for _, f := range hoststatus.Faults(host, func(f fettlev1alpha1.HostFault) bool { return f.IsOpen() && f.Check == check && f.Reason == reason }) {
		start = start.Earliest(Start{f.Start.Time, cmp.Or(f.FirstStart, &f.Start).Time})
	}
	return start
}

// Earliest returns the earlier of two times, and ignores a zero one.
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// timeline has the known starts of a fault in Unix seconds, sorted.
type timeline []int64

func (t *timeline) add(start time.Time) {
	if !start.IsZero() {
		*t = slices.Insert(*t, t.after(start), start.Unix())
	}
}

func (t *timeline) remove(start time.Time) {
	if !start.IsZero() {
		end := t.after(start)
		*t = slices.Delete(*t, end-1, end)
	}
}

// after returns the index of the first later start.
func (t timeline) after(start time.Time) int {
	at, _ := slices.BinarySearch(t, start.Unix()+1)
	return at
}

// isSlow reports whether the fault began on fewer than Few nodes in the slowTime before the one at an index. The unknown starts
// follow the known ones.
func (t timeline) isSlow(node int) bool {
	newest := len(t) - 1
	if node-Few > newest {
		return false
	}
	return t[min(node, newest)]-t[node-Few] > int64(slowTime.Seconds())
}
