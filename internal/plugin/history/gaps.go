package history

import (
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// Gap is a reason why the data of a period is incomplete.
type Gap struct {
	// Reason is BeyondRetention, NotRecorded, NodeDeleted or EntriesDropped. For faults, it can also be AgentSilent.
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// The reasons of gaps.
const (
	gapRetention   = "BeyondRetention"
	gapNotRecorded = "NotRecorded"
	gapDeleted     = "NodeDeleted"
	gapDropped     = "EntriesDropped"
	gapAgentSilent = "AgentSilent"
)

func coverage(o *fleet.Objects) capacity.Coverage {
	if o.Watchdog == nil {
		return capacity.Coverage{}
	}
	return capacity.ReadCoverage(o.Watchdog.Annotations)
}

// recordedSince returns how far back the records go, or zero. A user who may not read the coverage gets that of the agents.
func recordedSince(o *fleet.Objects, episodes []episode) time.Time {
	since := coverage(o).From
	if since.IsZero() {
		since, _ = recordGaps(o, o.Now)
	}
	earliest := func(t time.Time) {
		if !t.IsZero() && (since.IsZero() || t.Before(since)) {
			since = t
		}
	}
	for i := range episodes {
		earliest(episodes[i].began)
	}
	for i := range o.Nodes { // the log also has what ended before the period
		if entries := capacity.ReadLog(&o.Nodes[i], o.Now).Entries; len(entries) > 0 {
			earliest(time.Unix(entries[0].From, 0))
		}
	}
	if since.IsZero() {
		return since
	}
	return Later(since, o.Now.Add(-capacity.MaxAge)).UTC().Truncate(time.Second)
}

// gaps returns what the objects lack of a period that ends now.
func gaps(o *fleet.Objects, from, until time.Time) (all []Gap) {
	add := func(reason, format string, args ...any) { all = append(all, Gap{reason, fmt.Sprintf(format, args...)}) }
	if kept := until.Add(-capacity.MaxAge); from.Before(kept) {
		add(gapRetention, "outages that ended before %s are not kept; for longer periods, use the metric fettle_node_out_of_service_seconds_total", fleet.Timestamp(kept))
	}
	if o.NodesUnread {
		add(gapNotRecorded, "you may not read Nodes and Hosts, so only Maintenances count")
	}
	coverage := coverage(o)
	switch {
	case o.Watchdog == nil:
		add(gapNotRecorded, "pauses in the records are unknown, because the controller has not run or you may not get the Lease %s/%s", fettlev1alpha1.LeaseNamespace, fettlev1alpha1.CanaryLease)
	case coverage.From.IsZero():
		add(gapNotRecorded, "the controller does not record outages; upgrade it")
	case until.Sub(coverage.Until) > capacity.MaxPause:
		add(gapNotRecorded, "no controller has recorded outages since %s", fleet.Timestamp(coverage.Until))
	}
	if coverage.From.After(from) {
		add(gapNotRecorded, "the controller has recorded outages without a pause only since %s", fleet.Timestamp(coverage.From))
	}
	if coverage.DeletedUntil.After(from) {
		add(gapDeleted, "Nodes with outages until %s were deleted; only their Maintenances count", fleet.Timestamp(coverage.DeletedUntil))
	}
	var dropped, unrecorded []string
	rules := o.CompileRules()
	for i := range o.Nodes {
		n := capacity.Node{Node: &o.Nodes[i], Rules: rules, Log: capacity.ReadLog(&o.Nodes[i], o.Now)}
		if n.Log.LostUntil > max(from.Unix(), 0) {
			dropped = append(dropped, n.Name)
		}
		if why := n.Why(o.Now); why.Cause != capacity.Startup && (why.Cause == "") != (n.Log.Current().Cause == "") {
			unrecorded = append(unrecorded, n.Name)
		}
	}
	if len(dropped) > 0 {
		add(gapDropped, "the oldest outages of %s were dropped (first: %s)", fleet.Count(len(dropped), "node"), slices.Min(dropped))
	}
	if len(unrecorded) > 0 {
		add(gapNotRecorded, "the present state of %s is not recorded yet (first: %s)", fleet.Count(len(unrecorded), "node"), slices.Min(unrecorded))
	}
	return all
}
