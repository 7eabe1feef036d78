package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/requests"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// ReasonDatePassed is the reason of a problem for requests that wait after their date.
const ReasonDatePassed = "DatePassed"

// A message about requests has this many names of nodes, and this many bytes of their reason.
const maxMissedNames, maxRequestReason = 3, 48

func requestsOf(o *fleet.Objects) requests.Fleet {
	return requests.Fleet{Now: o.Now, Nodes: o.Nodes, History: fleet.History(o.Maintenances)}
}

// missedRequests returns one problem for the requests that have the same step, reason and cause.
func missedRequests(o *fleet.Objects, hints advice.Hints) (problems []Problem) {
	groups := map[string][]requests.Miss{}
	for _, m := range requestsOf(o).Missed() {
		key := fmt.Sprintln(m.Spec.Reason, m.Spec.Steps[0].Action(), m.Cause)
		groups[key] = append(groups[key], m)
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		var names []string
		for _, m := range groups[key] {
			names = append(names, m.Spec.NodeName)
		}
		first := groups[key][0]
		names = slices.Compact(slices.Sorted(slices.Values(names)))
		request := fmt.Sprintf("the %s for %q", fleet.Verb(first.Spec.Steps[0].Action()), text.Truncate(first.Spec.Reason, maxRequestReason))
		p := aboutNodes(names, maintenance.Expired, hints)
		p.Message = request + " expired without running on " + text.Some(names, maxMissedNames)
		if first.Cause != maintenance.Expired {
			summary := fleet.SummarizeMaintenance(first.Maintenance)
			p.Reason = ReasonDatePassed
			p.Since = summary.EvictAfter
			p.Message = fmt.Sprintf("%s still waits on %s (%s)%s", request, text.Some(names, maxMissedNames), first.Cause, fleet.Detail(summary.Detail()))
		}
		problems = append(problems, p)
	}
	return problems
}

// DescribeProgress returns the line for the requests with one reason.
func DescribeProgress(p requests.Progress) string {
	var line strings.Builder
	fmt.Fprintf(&line, "%s: %d of %d done", text.Truncate(p.Reason, maxRequestReason), len(p.Nodes[requests.Done]), p.Total)
	for _, s := range []struct {
		state requests.State
		words string
	}{
		{requests.RebootedByOthers, "rebooted by others"}, {requests.OnHold, "on hold"}, {requests.Running, "running"}, {requests.Waiting, "waiting"},
		{requests.Failed, "failed"}, {requests.HasExpired, "expired"}, {requests.Cancelled, "cancelled"},
	} {
		if count := len(p.Nodes[s.state]); count > 0 {
			fmt.Fprintf(&line, ", %d %s", count, s.words)
		}
	}
	return line.String()
}
