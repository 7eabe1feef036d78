package tickets

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// followUpTime is how soon after the end of a fault another one on the same part counts as its continuation.
const followUpTime = 10 * time.Minute

// addWorkloads sets the workloads of the faults. It takes all reasons on their parts, because the pod has often failed before the
// reason in the ticket was found. host may be nil.
func (t *Ticket) addWorkloads(host *fettlev1alpha1.Host) {
	if host == nil {
		return
	}
	for _, incidents := range [][]Incident{t.Faults, t.EarlierFaults} {
		for i := range incidents {
			in := &incidents[i]
			subjects := SubjectsOf(in.Checks)
			from := firstOnset(host, subjects, in.Since)
			var until time.Time
			if m := in.Maintenance; m != nil && !m.Open {
				until = cmp.Or(m.Released, m.Ended)
			}
			in.Workloads = fleet.WorkloadsOf(host, func(w fettlev1alpha1.FaultWorkload) bool {
				return fleet.MayBeAmong(w.Part, subjects) && !w.Start.Time.Before(from) && (until.IsZero() || !w.Start.After(until))
			})
		}
	}
}

// firstOnset follows the faults of some parts back from a time, for as long as one continues another, and returns the first start.
func firstOnset(host *fettlev1alpha1.Host, subjects []string, since time.Time) time.Time {
	latestFirst := func(a, b fettlev1alpha1.HostFault) int { return b.Start.Compare(a.Start.Time) }
	for _, f := range slices.SortedFunc(slices.Values(host.Status.Faults), latestFirst) {
		continued := f.IsOpen() || f.EndedBy != fettlev1alpha1.FaultPartReplaced && f.End.Add(followUpTime).After(since)
		hitWorkload := len(f.Pods) > 0 || slices.ContainsFunc(host.Status.Workloads, func(w fettlev1alpha1.FaultWorkload) bool { return w.IsOf(f) })
		related := slices.Contains(subjects, f.Part) || hitWorkload && fleet.MayBeAmong(f.Part, subjects)
		if continued && related && f.Class.StopsJobs() && f.Start.Time.Before(since) {
			since = f.Start.Time
		}
	}
	return since
}
