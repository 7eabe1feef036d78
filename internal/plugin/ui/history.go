package ui

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/text"
)

// A table of the history has this many rows, a row this many nodes, and a timeline this many of the latest bars.
const (
	maxRanked   = 10
	maxRowNodes = 3
	maxBars     = 200
)

// historyView is the message of the history's stream. assets/history.js draws it. All its numbers are those of history.Retrospective.
type historyView struct {
	// From is the start of the period. It is only exact to the minute, so that the message does not change every second.
	From          time.Time `json:"from"`
	RecordedSince time.Time `json:"recordedSince,omitzero"`
	Gaps          []string  `json:"gaps,omitempty"`
	// Unit is "GPU hours", or "node hours" if no GPU was out of service.
	Unit     string `json:"unit"`
	Total    amount `json:"total"`
	Affected int    `json:"affected"`
	Failures int    `json:"failures"`
	// Offenders counts the nodes with more than one failure.
	Offenders int                `json:"offenders"`
	Days      []day              `json:"days"`
	Tables    map[string]ranking `json:"tables"`
	Timeline  *nodeTimeline      `json:"timeline,omitempty"`
}

// amount is a time in the unit of the history.
type amount struct {
	Seconds int64  `json:"seconds"`
	Hours   string `json:"hours"`
}

func amountOf(seconds int64) amount { return amount{seconds, history.Hours(seconds)} }

type day struct {
	Date   string                    `json:"date"`
	Total  amount                    `json:"total"`
	Causes map[capacity.Cause]amount `json:"causes"`
}

type ranking struct {
	Rows []rank `json:"rows"`
	More int    `json:"more"`
}

type rank struct {
	Name      string    `json:"name"`
	Count     int       `json:"count"`
	Lost      amount    `json:"lost"`
	Last      time.Time `json:"last,omitzero"`
	Nodes     []string  `json:"nodes"`
	NodeCount int       `json:"nodeCount"`
	Reasons   string    `json:"reasons"`
}

// history returns the last days of the fleet, or of one node if the name is not empty.
func (s *snapshot) history(days int, node string) historyView {
	o := s.objects
	if node != "" {
		o = onlyNode(o, node)
	}
	from := o.Now.Add(-time.Duration(days) * 24 * time.Hour)
	r := history.OfFleet(o, from)
	view := historyView{
		From: r.From.Truncate(time.Minute), RecordedSince: r.RecordedSince.Truncate(time.Minute), Unit: "GPU hours",
		Affected: r.Total.OutOfServiceNodes, Offenders: len(r.RepeatOffenders), Days: []day{},
	}
	for _, gap := range r.Gaps {
		view.Gaps = append(view.Gaps, gap.Message)
	}
	if s.omitted.has(topicRollouts) {
		view.Gaps = append(view.Gaps, "you may not read rollouts, so a fault that one has caused can count as the node's own")
	}
	inNodeHours := r.Total.GPUSeconds == 0 && r.Total.OutOfServiceSeconds > 0
	if inNodeHours {
		view.Unit = "node hours"
	}
	view.Total = lostBy(&r.Total, inNodeHours)
	if node != "" {
		view.Timeline = timelineOf(o, node, from)
		return view
	}
	for i := range r.FaultyNodes {
		view.Failures += r.FaultyNodes[i].Count
	}
	for _, d := range r.Days {
		view.Days = append(view.Days, dayOf(d, inNodeHours))
	}
	view.Tables = map[string]ranking{"parts": rankParts(r.Parts), "models": rankParts(r.PartModels)}
	for name, tallies := range map[string][]history.Tally{"causes": r.Activities, "nodes": r.FaultyNodes, "faults": r.Faults, "rollouts": r.BadRollouts} {
		view.Tables[name] = rankAll(tallies, func(t *history.Tally) rank {
			return rank{Name: t.Name, Count: t.Count, Lost: lostBy(t, inNodeHours), Last: t.Last}.with(t.Nodes, t.Reasons)
		})
	}
	return view
}

func lostBy(t *history.Tally, inNodeHours bool) amount {
	if inNodeHours {
		return amountOf(t.OutOfServiceSeconds)
	}
	return amountOf(t.GPUSeconds)
}

func dayOf(d history.Day, inNodeHours bool) day {
	lost := d.GPUSeconds
	if inNodeHours {
		lost = d.OutOfServiceSeconds
	}
	view := day{Date: d.Date, Causes: map[capacity.Cause]amount{}}
	var sum int64
	for cause, seconds := range lost {
		view.Causes[cause] = amountOf(seconds)
		sum += seconds
	}
	view.Total = amountOf(sum)
	return view
}

func rankAll[T any](all []T, rankOf func(*T) rank) ranking {
	shown := min(len(all), maxRanked)
	view := ranking{Rows: make([]rank, shown), More: len(all) - shown}
	for i := range shown {
		view.Rows[i] = rankOf(&all[i])
	}
	return view
}

func rankParts(all []history.PartTally) ranking {
	return rankAll(all, func(t *history.PartTally) rank {
		return rank{Name: t.Name, Count: t.Count, Last: t.Last}.with(t.Nodes, t.Reasons)
	})
}

func (r rank) with(nodes, reasons []string) rank {
	r.Nodes = nodes[:min(len(nodes), maxRowNodes)]
	r.NodeCount = len(nodes)
	r.Reasons = text.Some(reasons, 2)
	return r
}

// onlyNode returns the objects without those of other nodes.
func onlyNode(all *fleet.Objects, name string) *fleet.Objects {
	o := *all
	o.Nodes = matching(o.Nodes, func(n *corev1.Node) bool { return n.Name == name })
	o.Hosts = matching(o.Hosts, func(h *fettlev1alpha1.Host) bool { return h.Name == name })
	o.HostWorks = matching(o.HostWorks, func(w *fettlev1alpha1.HostWork) bool { return w.Name == name })
	o.Maintenances = matching(o.Maintenances, func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.NodeName == name })
	return &o
}

func matching[T any](objects []T, matches func(*T) bool) (found []T) {
	for i := range objects {
		if matches(&objects[i]) {
			found = append(found, objects[i])
		}
	}
	return found
}

// nodeTimeline has the faults, the repairs and the outages of a node.
type nodeTimeline struct {
	Node string `json:"node"`
	// Found is false if no object has the node's name.
	Found bool `json:"found"`
	// Bars has the oldest first.
	Bars    []bar `json:"bars"`
	Earlier int   `json:"earlier"`
}

// bar is a time on a node's timeline.
type bar struct {
	// Kind is fault, repair, request, part, or "outage" with a Cause.
	Kind  string         `json:"kind"`
	Cause capacity.Cause `json:"cause,omitempty"`
	Title string         `json:"title"`
	Text  string         `json:"text,omitempty"`
	Start time.Time      `json:"start"`
	// End is absent while it lasts.
	End time.Time `json:"end,omitzero"`
}

func timelineOf(o *fleet.Objects, node string, from time.Time) *nodeTimeline {
	h := history.OfNode(o, node, nil, from)
	bars := []bar{}
	for _, f := range h.Faults {
		bars = append(bars, faultBar(f))
	}
	for i := range h.Maintenances {
		bars = append(bars, maintenanceBar(&h.Maintenances[i]))
	}
	for _, out := range h.Outages {
		bars = append(bars, bar{Kind: "outage", Cause: out.Cause, Title: "Out of service", Text: text.Join(", ", string(out.Cause), out.Reason, out.Work), Start: out.Started, End: out.Ended})
	}
	for _, c := range h.ChangedParts {
		bars = append(bars, bar{Kind: "part", Title: "Part changed", Text: parts.DescribeChanges(nil, []fettlev1alpha1.PartChange{c.PartChange}), Start: c.Time.Time, End: c.Time.Time})
	}
	slices.SortStableFunc(bars, func(a, b bar) int { return a.Start.Compare(b.Start) })
	earlier := max(len(bars)-maxBars, 0)
	return &nodeTimeline{Node: node, Found: len(o.Nodes)+len(o.Maintenances) > 0, Bars: bars[earlier:], Earlier: earlier}
}

func faultBar(f *history.Fault) bar {
	words := []string{strings.Join(f.Parts, ", "), text.Prefixed("serial ", strings.Join(f.Serials, ", ")), text.Prefixed("ended: ", string(f.EndedBy))}
	words = append(words, text.Prefixed("released by ", f.ReleasedBy))
	if f.Repeats > 0 {
		words = append(words, fleet.Count(int(f.Repeats), "time")+" before, first on "+f.FirstStart.Format(time.DateOnly))
	}
	if !f.UnknownSince.IsZero() {
		words = append(words, "the agent has been silent since")
	}
	return bar{Kind: "fault", Title: fettlev1alpha1.HostFault{Reason: f.Reason, Codes: f.Codes}.Describe(), Text: text.Join("; ", words...), Start: f.Start, End: cmp.Or(f.End, f.UnknownSince)}
}

func maintenanceBar(m *fleet.Maintenance) bar {
	b := bar{Kind: "repair", Title: "Repair " + m.Source(), Start: m.Created}
	var words []string
	if m.Policy == "" {
		b.Kind = "request"
		b.Title = "Request" + text.Prefixed(" by ", m.RequestedBy)
		words = append(words, m.Reason)
	}
	for _, a := range tickets.Tried(m) {
		words = append(words, string(a.Action)+": "+fleet.AttemptState(&a))
	}
	b.Title += ": " + m.State()
	b.Text = text.Join("; ", append(words, text.Prefixed("released by ", m.ReleasedBy), m.Note)...)
	if !m.Open {
		b.End = cmp.Or(m.Released, m.Ended)
	}
	return b
}
