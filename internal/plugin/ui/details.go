package ui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/why"
)

const (
	// maxTimeline is the number of entries of a timeline.
	maxTimeline = 100
	// joinTime is how long after its creation a node sets its conditions for the first time. That is no news.
	joinTime = 2 * time.Minute
)

// details is the message of a node's stream. assets/node.js draws it.
type details struct {
	Name string `json:"name"`
	// Node is nil if the node does not exist.
	Node        *fleet.Node                `json:"node,omitempty"`
	Explanation why.Explanation            `json:"explanation"`
	Health      *fettlev1alpha1.HostHealth `json:"health,omitempty"`
	Conditions  []corev1.NodeCondition     `json:"conditions,omitempty"`
	Timeline    []entry                    `json:"timeline,omitempty"`
	EventsError string                     `json:"eventsError,omitempty"`

	Silenced string `json:"silenced,omitempty"`
	// Limited is true if the explanation is partial, and Links if the user may open tickets and the history.
	Limited bool `json:"limited,omitempty"`
	Links   bool `json:"links,omitempty"`

	// Planned has the earliest first. PlannedIsNext is false while other work has the node.
	Planned       []plannedWork `json:"planned,omitempty"`
	PlannedIsNext bool          `json:"plannedIsNext,omitempty"`

	Brief             why.Brief                  `json:"brief"`
	FailingConditions []corev1.NodeConditionType `json:"failingConditions,omitempty"`
}

// entry is something that has happened to a node.
type entry struct {
	At      time.Time `json:"at,omitzero"`
	Title   string    `json:"title"`
	Text    string    `json:"text,omitempty"`
	Warning bool      `json:"warning,omitempty"`
	// Count is how often it has happened. At is the last time.
	Count int32 `json:"count,omitempty"`
}

func (s *snapshot) details(name string, own nodeObjects) details {
	o := *s.objects
	o.AgentPods = own.agentPods
	o.NodePods = own.nodePods
	explanation, found := why.Node(&o, name, s.hints)
	if !found {
		return details{Name: name}
	}
	if s.omitted.hidesCauses() {
		explanation = evident(explanation)
	}
	node := find(o.Nodes, func(n *corev1.Node) bool { return n.Name == name })
	host := find(o.Hosts, func(h *fettlev1alpha1.Host) bool { return h.Name == name && h.Spec.NodeUID == node.UID })
	work := find(o.HostWorks, func(w *fettlev1alpha1.HostWork) bool { return w.Name == name && w.Spec.NodeUID == node.UID })
	summary := o.SummarizeNode(node, host)
	planned := s.plannedByNode()[name]
	return details{
		Name: name, Node: &summary, Explanation: explanation, Health: host.Status.Health, Conditions: node.Status.Conditions,
		Timeline: timeline(node, host, work, o.HistoryOf(name), own.events), EventsError: own.eventsError,
		Brief: why.BriefOf(&o, &summary, &explanation), FailingConditions: why.FailingConditions(&o, node),
		Silenced: silencedOn(&summary), Limited: s.omitted.hidesCauses(), Links: !s.omitted.has(topicRepairs),
		Planned: planned, PlannedIsNext: isNext(planned, &summary),
	}
}

// find returns the first object that matches, or an empty one.
func find[T any](objects []T, matches func(*T) bool) *T {
	for i := range objects {
		if matches(&objects[i]) {
			return &objects[i]
		}
	}
	return new(T)
}

// timeline returns the latest entries first. Events expire after an hour, so it also has the times that the objects record.
func timeline(node *corev1.Node, host *fettlev1alpha1.Host, work *fettlev1alpha1.HostWork, history []*fettlev1alpha1.Maintenance, events []corev1.Event) []entry {
	entries := []entry{{At: node.CreationTimestamp.Time, Title: "Node created"}}
	if agent := host.Status.Agent; agent != nil {
		entries = append(entries, entry{At: agent.StartedAt.Time, Title: "Agent started", Text: "version " + agent.Version})
	}
	for _, c := range node.Status.Conditions {
		if c.LastTransitionTime.Sub(node.CreationTimestamp.Time) > joinTime {
			entries = append(entries, entry{At: c.LastTransitionTime.Time, Title: fmt.Sprintf("%s became %s", c.Type, c.Status), Text: c.Reason})
		}
	}
	for _, w := range work.Spec.Work {
		if a := w.Admission; a != nil && w.Maintenance == nil {
			admitted := entry{At: a.Picked.Time, Title: "Admitted to " + w.NodeWright}
			if a.Batch > 0 {
				admitted.Text = fmt.Sprintf("batch %d", a.Batch)
			}
			entries = append(entries, admitted)
		}
	}
	for _, w := range work.Status.Work {
		for _, p := range w.Packages {
			entries = append(entries, entry{
				At: p.Since.Time, Title: fmt.Sprintf("%s %s: %s is %s", p.Name, p.Version, p.Stage, strings.ReplaceAll(string(p.State), "_", " ")),
				Text: p.Message, Warning: p.State == nodewrightv1alpha1.StateErroring,
			})
		}
	}
	for _, m := range history {
		entries = append(entries, maintenanceEntries(m)...)
	}
	for i := range events {
		if kind := events[i].InvolvedObject.Kind; kind == "Node" || kind == "Host" || kind == "HostWork" {
			entries = append(entries, eventEntry(&events[i]))
		}
	}
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.At.IsZero() })
	slices.Reverse(entries) // within one second, effects follow their causes
	slices.SortStableFunc(entries, func(a, b entry) int { return b.At.Compare(a.At) })
	return entries[:min(len(entries), maxTimeline)]
}

// eventEntry reads an event that was written through either API group.
func eventEntry(e *corev1.Event) entry {
	out := entry{
		At:    cmp.Or(e.LastTimestamp.Time, e.EventTime.Time, e.CreationTimestamp.Time),
		Title: e.Reason, Text: e.Message, Warning: e.Type == corev1.EventTypeWarning, Count: e.Count,
	}
	if e.Series != nil {
		out.At, out.Count = e.Series.LastObservedTime.Time, e.Series.Count
	}
	return out
}
