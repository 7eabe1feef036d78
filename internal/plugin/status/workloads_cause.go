package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// causeNodes is on how many nodes a workload must have had the same fault to be its likely cause.
	causeNodes = 3
	// causePeriod is for how long a fault counts after its end.
	causePeriod = 24 * time.Hour
	// togetherTime is how close the starts are if one job has only spanned the nodes of a common fault, such as that of a switch.
	togetherTime = 2 * time.Minute
)

// workloadAtFault is a workload and a kind of fault.
type workloadAtFault struct {
	workload      fettlev1alpha1.Workload
	check, reason string
}

// likelyCauses returns a warning for each workload that had the GPU at the same fault on several nodes. It ignores the pods that only
// an agent has named, because a node could then accuse any workload.
func likelyCauses(o *fleet.Objects, hints advice.Hints) (warnings []Problem) {
	for key, byNode := range workloadOnsets(o) {
		if len(byNode) < causeNodes {
			continue
		}
		starts := slices.SortedFunc(maps.Values(byNode), time.Time.Compare)
		format := "the likely cause is %s, which had the GPU on %s"
		if starts[len(starts)-1].Sub(starts[0]) <= togetherTime {
			format = "the likely cause is %s or shared hardware: the fault began together on %s"
		}
		p := aboutNodes(slices.Sorted(maps.Keys(byNode)), key.reason, hints)
		p.LikelyCause = key.workload
		p.Message = fmt.Sprintf(format, key.workload, text.Some(p.Nodes, causeNodes))
		p.Since = starts[0]
		p.Command = hints.Plugin("faults", "-o", "wide")
		warnings = append(warnings, p)
	}
	slices.SortFunc(warnings, func(a, b Problem) int {
		return cmp.Or(len(b.Nodes)-len(a.Nodes), cmp.Compare(a.LikelyCause.String(), b.LikelyCause.String()), slices.Compare(a.Nodes, b.Nodes),
			a.Since.Compare(b.Since), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Message, b.Message))
	})
	// Several checks report one broken GPU.
	return slices.CompactFunc(warnings, func(a, b Problem) bool { return a.LikelyCause == b.LikelyCause && slices.Equal(a.Nodes, b.Nodes) })
}

// workloadOnsets returns, by node, the first start of the faults that are open or have ended within causePeriod.
func workloadOnsets(o *fleet.Objects) map[workloadAtFault]map[string]time.Time {
	onsets := map[workloadAtFault]map[string]time.Time{}
	for i := range o.Hosts {
		host := &o.Hosts[i]
		for _, w := range host.Status.Workloads {
			if o.Now.Sub(cmp.Or(fleet.FaultEnd(host, w), o.Now)) > causePeriod {
				continue
			}
			key := workloadAtFault{w.Workload, w.Check, w.Reason}
			if onsets[key] == nil {
				onsets[key] = map[string]time.Time{}
			}
			onsets[key][host.Name] = cmp.Or(onsets[key][host.Name], w.Start.UTC())
		}
	}
	return onsets
}
