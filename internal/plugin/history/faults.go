package history

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// FaultParts are the parts that ListFaults uses.
const FaultParts = fleet.Nodes | fleet.Hosts | fleet.Repairs | fleet.Rules | fleet.Leases

// FaultList has the faults that were open at some time from From to Until.
type FaultList struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	// RecordedSince is the start of the oldest record of any agent. It is absent if none keeps one.
	RecordedSince time.Time `json:"recordedSince,omitzero"`
	// Complete is false if the record of some node does not cover the period. Gaps then has the reasons.
	Complete bool  `json:"complete"`
	Gaps     []Gap `json:"gaps,omitempty"`
	// Faults and Incidents are sorted by their start.
	Faults    []*Fault        `json:"faults"`
	Incidents []FaultIncident `json:"incidents"`
	// Omitted counts the faults that are left out because they are silenced or only for information.
	Omitted int `json:"omitted"`
}

// Fault is one occurrence of a fault on a node. Only an agent reports its class, its repeats and how it has ended.
type Fault struct {
	Node     string                    `json:"node"`
	Check    string                    `json:"check,omitempty"`
	Reason   string                    `json:"reason"`
	Parts    []string                  `json:"parts,omitempty"`
	Serials  []string                  `json:"serials,omitempty"`
	Codes    []string                  `json:"codes,omitempty"`
	Class    fettlev1alpha1.FaultClass `json:"class,omitempty"`
	Silenced bool                      `json:"silenced,omitempty"`
	// Workloads had the faulty GPU.
	Workloads fleet.Workloads `json:"workloads,omitempty"`

	Start time.Time `json:"start"`
	// End is absent while the fault is open.
	End     time.Time               `json:"end,omitzero"`
	EndedBy fettlev1alpha1.FaultEnd `json:"endedBy,omitempty"`
	// ReleasedBy is the user who has released the fault, if that is known. EarlierReleasedBy is that of an earlier occurrence.
	ReleasedBy        string `json:"releasedBy,omitempty"`
	EarlierReleasedBy string `json:"earlierReleasedBy,omitempty"`
	// UnknownSince is when the agent stopped reporting with the fault open. DurationSeconds ends there.
	UnknownSince    time.Time `json:"unknownSince,omitzero"`
	DurationSeconds int64     `json:"durationSeconds"`
	// Repeats counts the earlier occurrences since FirstStart. They are listed only if they have caused a repair or an outage.
	Repeats    int32     `json:"repeats,omitempty"`
	FirstStart time.Time `json:"firstStart,omitzero"`
	// Incident is the ID of the fault's incident, if any.
	Incident int `json:"incident,omitempty"`

	// OutOfServiceSeconds is for how long the node took no new pods with this reason.
	OutOfServiceSeconds int64 `json:"outOfServiceSeconds,omitempty"`
	// Repair is the latest repair for the fault. Without one, Rules has the rule of each RepairPolicy that matches it.
	Repair *fleet.Maintenance `json:"repair,omitempty"`
	Rules  []RuleMatch        `json:"rules,omitempty"`
	// WouldTaint names the readiness rules in dry run that would have tainted the node.
	WouldTaint []string `json:"wouldTaint,omitempty"`

	// checks and conditions are what rules could match during the fault.
	checks     []fettlev1alpha1.HostCheck
	conditions []corev1.NodeCondition
}

// FaultIncident is one fault that has begun on several nodes at once.
type FaultIncident struct {
	// ID is valid only within one list.
	ID     int       `json:"id"`
	Check  string    `json:"check,omitempty"`
	Reason string    `json:"reason"`
	Start  time.Time `json:"start"`
	Nodes  []string  `json:"nodes"`
}

// Duration returns for how long the fault is known to have lasted.
func (f *Fault) Duration() time.Duration { return time.Duration(f.DurationSeconds) * time.Second }

func (f *Fault) endedBefore(t time.Time) bool { return !f.End.IsZero() && f.End.Before(t) }

// isOnlyInformation reports whether the fault neither stops jobs nor concerns a repair.
func (f *Fault) isOnlyInformation() bool {
	return f.Class == fettlev1alpha1.ClassForInformation && f.Repair == nil && len(f.Rules) == 0
}

// ListFaults lists the faults since a time. all includes those that are silenced or only for information.
func ListFaults(o *fleet.Objects, from time.Time, all bool) FaultList {
	l := FaultList{From: from.UTC().Truncate(time.Second), Until: o.Now.UTC().Truncate(time.Second), Faults: allFaults(o, from)}
	l.RecordedSince, l.Gaps = recordGaps(o, l.From)
	l.Complete = len(l.Gaps) == 0
	if found := len(l.Faults); !all {
		l.Faults = slices.DeleteFunc(l.Faults, (*Fault).isOnlyInformation)
		l.Omitted = found - len(l.Faults)
	}
	l.Incidents = markIncidents(l.Faults)
	return l
}

// allFaults returns the faults since a time, sorted by their start.
func allFaults(o *fleet.Objects, from time.Time) []*Fault {
	all := []*Fault{}
	nodes := fleet.Index(o.Nodes)
	hosts := fleet.Index(o.Hosts)
	history := fleet.History(o.Maintenances)
	rules := rulesOf(o)
	for name := range sets.KeySet(nodes).Union(sets.KeySet(history)) {
		n := NodeFaults{Objects: o, Name: name, node: nodes[name], History: history[name], rules: rules}
		for _, f := range n.collect(hosts[name]) {
			if f.endedBefore(from) {
				continue
			}
			f.DurationSeconds = max(cmp.Or(f.End, f.UnknownSince, o.Now).Unix()-f.Start.Unix(), 0) // the host's clock can be ahead
			if f.Repair == nil && !f.Silenced {
				rules.match(f, n.node)
			}
			all = append(all, f)
		}
	}
	slices.SortStableFunc(all, func(a, b *Fault) int { return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.Node, b.Node)) })
	return all
}

// markIncidents sets Fault.Incident. The entry of a silenced fault starts with its silence, so it is part of none.
func markIncidents(listed []*Fault) []FaultIncident {
	all := []FaultIncident{}
	counted := slices.DeleteFunc(slices.Clone(listed), func(f *Fault) bool { return f.Silenced })
	onsetOf := func(f *Fault) (string, faults.Onset) {
		return f.Node, faults.Onset{Check: f.Check, Reason: f.Reason, Since: f.Start}
	}
	for i, members := range repair.Incidents(counted, onsetOf) {
		nodes := sets.New[string]()
		for _, f := range members {
			f.Incident = i + 1
			nodes.Insert(f.Node)
		}
		first := members[0]
		all = append(all, FaultIncident{ID: first.Incident, Check: first.Check, Reason: first.Reason, Start: first.Start, Nodes: sets.List(nodes)})
	}
	return all
}
