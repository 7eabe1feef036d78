package tickets

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/history"
)

// addRecordedFaults adds the earlier faults that only the agent has recorded, such as those of a dry run. It leaves out those that
// began after until, unless that is zero. host may be nil.
func (t *Ticket) addRecordedFaults(host *fettlev1alpha1.Host, maintenances []*fettlev1alpha1.Maintenance, until time.Time) {
	if host == nil {
		return
	}
	recorded := slices.DeleteFunc(history.ReportedFaults(host), func(f *history.Fault) bool { return f.Silenced })
	n := history.NodeFaults{Name: t.Node, History: maintenances, Found: recorded}
	n.AddRepairs()
	for _, f := range recorded {
		add := func(in Incident) {
			in.Reason = f.Reason
			in.Serials = f.Serials
			in.Checks = []fettlev1alpha1.HostCheck{{Check: f.Check, Reason: f.Reason, Class: f.Class, Subjects: f.Parts}}
			if until.IsZero() || in.Since.Before(until) {
				t.EarlierFaults = append(t.EarlierFaults, in)
			}
		}
		if f.Repeats > repairedRepeats(&n, f) {
			earlier := history.Fault{Check: f.Check, Reason: f.Reason, Parts: f.Parts, Start: f.FirstStart, End: f.Start.Add(-time.Second)}
			earlier.AddWorkloads(host)
			add(Incident{Since: f.FirstStart, Times: f.Repeats, Workloads: earlier.Workloads})
		}
		if f.Repair == nil && !f.End.IsZero() {
			f.AddWorkloads(host)
			add(Incident{Since: f.Start, Times: 1, Ended: f.End, EndedBy: f.EndedBy, Workloads: f.Workloads})
		}
	}
	slices.SortStableFunc(t.EarlierFaults, func(a, b Incident) int { return a.Since.Compare(b.Since) })
}

// repairedRepeats counts the earlier occurrences of a fault that a repair already stands for.
func repairedRepeats(n *history.NodeFaults, f *history.Fault) (count int32) {
	if f.Repair != nil && f.FirstStart.Add(history.ReportDelay).After(f.Repair.Fault.Since.Time) { // its steps have interrupted the fault
		return f.Repeats
	}
	for _, other := range n.Found {
		if other != f && other.Repair != nil && other.Reason == f.Reason && slices.Equal(other.Parts, f.Parts) {
			count++
		}
	}
	return count
}
