package history

import (
	"cmp"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// AddWorkloads sets the workloads of this occurrence, and of earlier ones within the same repair.
func (f *Fault) AddWorkloads(host *fettlev1alpha1.Host) {
	f.Workloads = fleet.WorkloadsOf(host, func(w fettlev1alpha1.FaultWorkload) bool {
		sameTime := w.Start.Time.Equal(f.Start)
		switch {
		case f.Class == "": // the times are those of a repair or an outage
			sameTime = w.Start.Add(ReportDelay).After(f.Start) && !f.endedBefore(w.Start.Time)
		case f.Repair != nil && w.Start.Time.Before(f.Start):
			sameTime = !w.Start.Time.Before(f.Repair.Fault.Since.Time)
		}
		return sameTime && w.Reason == f.Reason && w.Check == cmp.Or(f.Check, w.Check) && fleet.MayBeAmong(w.Part, f.Parts)
	})
}
