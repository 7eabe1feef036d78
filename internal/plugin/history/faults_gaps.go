package history

import (
	"fmt"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// recordGaps returns the start of the agents' oldest record, and what the records lack of a period that ends now.
func recordGaps(o *fleet.Objects, from time.Time) (oldest time.Time, all []Gap) {
	var silent, short []string
	var newest time.Time
	hosts := fleet.Index(o.Hosts)
	for i := range o.Nodes {
		node := &o.Nodes[i]
		host := fleet.HostOf(node, hosts[node.Name])
		since := fleet.TimeOf(host.Status.FaultsSince).UTC()
		if !since.IsZero() && (oldest.IsZero() || since.Before(oldest)) {
			oldest = since
		}
		switch coversLife := since.Sub(node.CreationTimestamp.Time) <= nodemeta.StartupTime; {
		case !hoststatus.IsReporting(host):
			silent = append(silent, node.Name)
		case since.After(from) && !coversLife:
			short = append(short, node.Name)
			newest = Later(newest, since)
		}
	}
	kept := o.Now.UTC().Truncate(time.Second).Add(-capacity.MaxAge)
	if from.Before(kept) {
		all = append(all, Gap{gapRetention, fmt.Sprintf("faults that ended before %s are not kept", fleet.Timestamp(kept))})
	}
	add := func(reason string, nodes []string, problem string) {
		if len(nodes) > 0 {
			all = append(all, Gap{reason, fmt.Sprintf("on %s (first: %s), %s", fleet.Count(len(nodes), "node"), slices.Min(nodes), problem)})
		}
	}
	add(gapNotRecorded, short, "the record starts within the period, at the latest at "+fleet.Timestamp(newest))
	add(gapAgentSilent, silent, "no agent reports")
	if oldest.IsZero() {
		return oldest, all
	}
	return Later(oldest, kept), all
}

// Later returns the later of two times.
func Later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
