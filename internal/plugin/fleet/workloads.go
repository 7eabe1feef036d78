package fleet

import (
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxShownWorkloads is one for each GPU of a common node.
const maxShownWorkloads = 8

// Workloads are the workloads that had a GPU during faults, oldest first.
type Workloads []fettlev1alpha1.FaultWorkload

// Names returns the name of each workload once.
func (all Workloads) Names() (names []string) {
	for _, w := range all {
		if name := all.nameOf(w.Workload); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// nameOf marks a workload that only the time of its failure connects with the faults.
func (all Workloads) nameOf(workload fettlev1alpha1.Workload) string {
	if slices.ContainsFunc(all, func(w fettlev1alpha1.FaultWorkload) bool { return w.Workload == workload && !w.Inferred }) {
		return workload.String()
	}
	return workload.String() + " (possibly)"
}

// Describe returns a line for each fault, with the workloads that no earlier line has.
func (all Workloads) Describe() (lines []string) {
	for rest := slices.Clone(all); len(rest) > 0; {
		fault := fettlev1alpha1.HostFault{Check: rest[0].Check, Reason: rest[0].Reason, Part: rest[0].Part}
		ofFault := slices.DeleteFunc(slices.Clone(rest), func(w fettlev1alpha1.FaultWorkload) bool { return !w.IsOf(fault) })
		names := ofFault.Names()
		lines = append(lines, text.Some(names, maxShownWorkloads)+" had the GPU during "+fault.Describe())
		rest = slices.DeleteFunc(rest, func(w fettlev1alpha1.FaultWorkload) bool { return slices.Contains(names, ofFault.nameOf(w.Workload)) })
	}
	return lines
}

// WorkloadsOf returns the selected workloads of a Host. For a part on which the controller has recorded none of them, the pods that
// the agent has named take their place.
func WorkloadsOf(host *fettlev1alpha1.Host, selected func(fettlev1alpha1.FaultWorkload) bool) (all Workloads) {
	recorded := map[string]bool{}
	for _, w := range host.Status.Workloads {
		if selected(w) {
			all = append(all, w)
			recorded[w.Part] = true
		}
	}
	for _, f := range host.Status.Faults {
		for _, pod := range f.Pods {
			w := fettlev1alpha1.FaultWorkload{Workload: fettlev1alpha1.Workload{Kind: "Pod"}, Check: f.Check, Reason: f.Reason, Part: f.Part, Start: f.Start}
			w.Workload.Namespace, w.Workload.Name, _ = strings.Cut(pod, "/")
			if !recorded[w.Part] && selected(w) {
				all = append(all, w)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b fettlev1alpha1.FaultWorkload) int { return a.Start.Compare(b.Start.Time) })
	return all
}

// FaultEnd returns when the fault of a workload ended, or zero if it is open. The agent keeps only the latest occurrence, so for an
// earlier one that is its start.
func FaultEnd(host *fettlev1alpha1.Host, w fettlev1alpha1.FaultWorkload) time.Time {
	for _, f := range host.Status.Faults {
		if w.IsOf(f) && w.Start.Equal(&f.Start) && !f.Silenced {
			return TimeOf(f.End)
		}
	}
	return w.Start.Time
}

// MayBeAmong reports whether a part is one of some subjects, or whether either side names none.
func MayBeAmong(part string, subjects []string) bool {
	return part == "" || len(subjects) == 0 || slices.Contains(subjects, part)
}
