package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// HistoryParts are the parts that Retrospective and NodeHistory use.
const HistoryParts = fleet.Nodes | fleet.Hosts | fleet.HostWorks | fleet.NodeWrights | fleet.Repairs | fleet.Rules | fleet.Leases

// Retrospective summarizes the fleet from From to Until. It has the faults that stop jobs, the failures of redundant parts, the faults
// that took a node out of service, and those for which a repair was requested.
type Retrospective struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	// RecordedSince is how far back the records go. It is absent if there are none.
	RecordedSince time.Time `json:"recordedSince,omitzero"`
	// Complete is false if data of the period is missing. Gaps then has the reasons.
	Complete bool  `json:"complete"`
	Gaps     []Gap `json:"gaps,omitempty"`
	// Total covers all nodes. It is a partial sum unless Complete is true.
	Total Tally `json:"total"`
	// Faults has an entry for each reason. It, Activities and BadRollouts start with the most time lost.
	Faults []Tally `json:"faults"`
	// Activities has an entry for each of "fault", "request", "rollout" and "external" that has occurred.
	Activities []Tally `json:"activities"`
	// Days divides the time of Activities by the date in UTC. It has no days from before the records.
	Days []Day `json:"days"`
	// BadRollouts has the nodes that each NodeWright has broken. Their faults and their time count as "rollout".
	BadRollouts []Tally `json:"badRollouts"`
	// FaultyNodes has the failures of each node, and RepeatOffenders those of the nodes with more than one. Faults that
	// begin together are one failure, and one that a silence has ended is none.
	FaultyNodes     []Tally `json:"faultyNodes"`
	RepeatOffenders []Tally `json:"repeatOffenders"`
	// Parts has the failures of each part, and PartModels those of all parts of a model.
	Parts      []PartTally `json:"parts"`
	PartModels []PartTally `json:"partModels"`
}

// Tally sums up the episodes that share a reason, an activity or a node.
type Tally struct {
	Name  string   `json:"name,omitempty"`
	Count int      `json:"count"`
	Nodes []string `json:"nodes"`
	// Reasons are those of the faults.
	Reasons []string `json:"reasons,omitempty"`
	// OutOfServiceSeconds is the sum over the nodes. Each second of a node belongs to one episode.
	OutOfServiceSeconds int64 `json:"outOfServiceSeconds"`
	// GPUSeconds is the same sum, with each second multiplied by the number of the node's GPUs.
	GPUSeconds int64 `json:"gpuSeconds"`
	// OutOfServiceNodes counts those of Nodes that are known to have stopped taking pods.
	OutOfServiceNodes int `json:"outOfServiceNodes"`
	// Last is when the latest episode began.
	Last time.Time `json:"last,omitzero"`
}

// OfFleet summarizes the time since from. If that is zero, it is the period for which outages are kept.
func OfFleet(o *fleet.Objects, from time.Time) Retrospective {
	until := o.Now.UTC().Truncate(time.Second)
	r := Retrospective{From: cmp.Or(from, until.Add(-capacity.MaxAge)).UTC().Truncate(time.Second), Until: until}
	r.Gaps = gaps(o, r.From, until)
	r.Complete = len(r.Gaps) == 0
	all := episodes(o, r.From)
	faults := slices.DeleteFunc(slices.Clone(all), func(e episode) bool { return e.Cause != capacity.Fault })
	r.Total = tally("", all)
	r.Activities = tallyBy(all, func(e episode) string { return string(e.Cause) })
	r.Faults = tallyBy(faults, func(e episode) string { return e.Reason })
	r.RecordedSince = recordedSince(o, all)
	r.Days = days(all, Later(r.From, cmp.Or(r.RecordedSince, until)), until)
	harmed := slices.DeleteFunc(slices.Clone(all), func(e episode) bool { return e.harmed.IsZero() })
	r.BadRollouts = tallyBy(harmed, func(e episode) string { return cmp.Or(e.work, unnamedRollout) })
	r.Parts, r.PartModels = tallyParts(faults)
	r.FaultyNodes = tallyFailures(faults)
	r.RepeatOffenders = slices.DeleteFunc(slices.Clone(r.FaultyNodes), func(t Tally) bool { return t.Count < 2 })
	return r
}

// unnamedRollout stands for a NodeWright whose name no object has kept.
const unnamedRollout = "(not recorded)"

// tallyFailures tallies the faults of each node, and counts no echo or false alarm.
func tallyFailures(faults []episode) []Tally {
	faults = slices.DeleteFunc(slices.Clone(faults), func(e episode) bool { return e.isFalseAlarm() })
	for i := range faults {
		if faults[i].isEcho {
			faults[i].count = 0
		}
	}
	all := tallyBy(faults, func(e episode) string { return e.node })
	slices.SortStableFunc(all, func(a, b Tally) int { return b.Count - a.Count })
	return all
}

// tallyBy returns a tally for each key, with the most time lost first.
func tallyBy(episodes []episode, key func(episode) string) []Tally {
	groups := map[string][]episode{}
	for _, e := range episodes {
		groups[key(e)] = append(groups[key(e)], e)
	}
	all := []Tally{}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		all = append(all, tally(name, groups[name]))
	}
	slices.SortStableFunc(all, func(a, b Tally) int {
		return cmp.Or(cmp.Compare(b.GPUSeconds, a.GPUSeconds), cmp.Compare(b.OutOfServiceSeconds, a.OutOfServiceSeconds), b.Count-a.Count)
	})
	return all
}

func tally(name string, episodes []episode) Tally {
	t := Tally{Name: name}
	nodes := sets.New[string]()
	out := sets.New[string]()
	reasons := sets.New[string]()
	for _, e := range episodes {
		t.Count += e.count
		nodes.Insert(e.node)
		if len(e.shares) > 0 || e.lasts {
			out.Insert(e.node)
		}
		if e.Cause == capacity.Fault {
			reasons.Insert(e.Reason)
		}
		if e.began.After(t.Last) {
			t.Last = e.began.UTC()
		}
		t.OutOfServiceSeconds += e.seconds()
		t.GPUSeconds += e.seconds() * int64(e.gpus)
	}
	t.Nodes = sets.List(nodes)
	t.OutOfServiceNodes = out.Len()
	t.Reasons = sets.List(reasons)
	return t
}
