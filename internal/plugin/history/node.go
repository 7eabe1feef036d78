package history

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// NodeHistory has the faults of a node and what has taken it out of service, oldest first.
type NodeHistory struct {
	Maintenances []fleet.Maintenance `json:"maintenances"`
	Rollouts     []Interruption      `json:"rollouts"`
	// Outages are the times in which the Node took no new pods. Those before OutagesFrom, if that is set, were dropped.
	Outages      []Outage      `json:"outages"`
	OutagesFrom  time.Time     `json:"outagesFrom,omitzero"`
	ChangedParts []ChangedPart `json:"changedParts"`
	Faults       []*Fault      `json:"faults"`
	// GPUTest is the last load test of the GPUs, whatever its age.
	GPUTest *fettlev1alpha1.GPUTestResult `json:"gpuTest,omitempty"`
}

// ChangedPart is a part that was replaced during a Maintenance.
type ChangedPart struct {
	fettlev1alpha1.PartChange
	Maintenance string `json:"maintenance"`
}

// Interruption is a reboot or a restart of services by a rollout.
type Interruption struct {
	NodeWright string `json:"nodeWright"`
	// Type is the type of the interrupt, or "interrupt" if only an event records it.
	Type string `json:"type"`
	// State is that of the interrupt, and Phase that of all work under its admission. An event has neither.
	State    nodewrightv1alpha1.State `json:"state,omitempty"`
	Phase    string                   `json:"phase,omitempty"`
	Packages string                   `json:"packages"`
	// RequestedBy is the client that wrote the NodeWright's packages. It is empty if the NodeWright has changed since.
	RequestedBy string `json:"requestedBy,omitempty"`
	Message     string `json:"message,omitempty"`
	// Started is the time of the admission or the event. Ended is when the agent finished, by the host's clock.
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"`
	// Open is true while the rollout has the node.
	Open bool `json:"open"`
}

// OfNode returns the history of a node name. A HostWork has only the last reboot of each NodeWright, so the node's events
// supply the other interrupts. It leaves out what ended before from.
func OfNode(o *fleet.Objects, node string, events []corev1.Event, from time.Time) NodeHistory {
	h := NodeHistory{Maintenances: []fleet.Maintenance{}, Rollouts: []Interruption{}, Outages: []Outage{}, ChangedParts: []ChangedPart{}}
	h.Faults = slices.DeleteFunc(allFaults(o, from), func(f *Fault) bool { return f.Node != node || f.isOnlyInformation() })
	for _, m := range o.HistoryOf(node) {
		h.Maintenances = append(h.Maintenances, fleet.SummarizeMaintenance(m))
		h.addChangedParts(m)
	}
	if object := fleet.Find(o.Nodes, node); object != nil {
		h.GPUTest = fleet.LastGPUTest(fleet.HostOf(object, fleet.Find(o.Hosts, node)))
		h.Outages = append(h.Outages, outagesOf(o, object)...)
		if lost := capacity.ReadLog(object, o.Now).LostUntil; lost > max(from.Unix(), 0) {
			h.OutagesFrom = time.Unix(lost, 0).UTC()
		}
	}
	var recorded []Interruption
	if work := fleet.Find(o.HostWorks, node); work != nil {
		recorded = interruptions(o, work)
	}
	for i := range events {
		in, ok := interruptionOf(&events[i])
		repeats := func(r Interruption) bool {
			return r.NodeWright == in.NodeWright && !in.Started.Before(r.Started.Add(-pickSlack)) && hasPackages(r.Packages, in.Packages)
		}
		if ok && !slices.ContainsFunc(recorded, repeats) {
			h.Rollouts = append(h.Rollouts, in)
		}
	}
	for _, last := range recorded {
		h.addLastInterruption(last)
	}
	slices.SortStableFunc(h.Rollouts, func(a, b Interruption) int { return a.Started.Compare(b.Started) })
	h.dropBefore(from)
	return h
}

// addLastInterruption puts the interrupt in a HostWork after the others of its NodeWright. Its admission can be older than those,
// because a failed node keeps it for the next version.
func (h *NodeHistory) addLastInterruption(last Interruption) {
	for _, other := range h.Rollouts {
		if other.NodeWright == last.NodeWright && other.Started.After(last.Started) {
			last.Started = other.Started
		}
	}
	h.Rollouts = append(h.Rollouts, last)
}

// addChangedParts lists each change once, although two quarantines of a node both report it.
func (h *NodeHistory) addChangedParts(m *fettlev1alpha1.Maintenance) {
	for _, c := range m.Status.ChangedParts {
		at := slices.IndexFunc(h.ChangedParts, func(p ChangedPart) bool { return p.Kind == c.Kind && p.Old == c.Old && p.New == c.New })
		switch {
		case at < 0:
			h.ChangedParts = append(h.ChangedParts, ChangedPart{c, m.Name})
		case c.Faulty:
			h.ChangedParts[at] = ChangedPart{c, m.Name}
		}
	}
}

func (h *NodeHistory) dropBefore(from time.Time) {
	h.Maintenances = slices.DeleteFunc(h.Maintenances, func(m fleet.Maintenance) bool { return !m.Open && cmp.Or(m.Released, m.Ended).Before(from) })
	h.Rollouts = slices.DeleteFunc(h.Rollouts, func(in Interruption) bool { return !in.Open && cmp.Or(in.Ended, in.Started).Before(from) })
	h.Outages = slices.DeleteFunc(h.Outages, func(out Outage) bool { return !out.Ended.IsZero() && out.Ended.Before(from) })
	h.ChangedParts = slices.DeleteFunc(h.ChangedParts, func(p ChangedPart) bool { return p.Time.Time.Before(from) })
}

// pickSlack is how far the time of an admission can be ahead, right after a restart of the batches.
const pickSlack = time.Second

// hasPackages reports whether one list of packages and versions has all of another.
func hasPackages(all, some string) bool {
	return sets.New(strings.Split(all, ", ")...).HasAll(strings.Split(some, ", ")...)
}

func interruptions(o *fleet.Objects, work *fettlev1alpha1.HostWork) (all []Interruption) {
	for i := range o.NodeWrights {
		nw := &o.NodeWrights[i]
		planned, progress := fleet.PlanOf(nw, work)
		w, admission := o.NodeWork(nw, work)
		if admission == nil || progress == nil || progress.Interrupt == nil {
			continue
		}
		if progress.AdmissionID != admission.ID { // about earlier work
			continue
		}
		var packages []string
		for j := range planned.Packages {
			packages = append(packages, planned.Packages[j].Name+" "+planned.Packages[j].Spec.Version)
		}
		in := Interruption{
			NodeWright: nw.Name, Type: string(progress.Interrupt.Type), State: progress.Interrupt.State, Phase: w.Phase,
			Packages: strings.Join(packages, ", "), Message: cmp.Or(progress.Interrupt.Message, w.Message),
			Started: admission.Picked.Time, Open: admission.Outcome == "",
		}
		if !in.Open {
			in.Ended = progress.Since.Time
		}
		if planned.Generation == nw.Generation {
			in.RequestedBy = fleet.LastClient(nw, "packages")
		}
		all = append(all, in)
	}
	return all
}

var interruptNote = regexp.MustCompile(`^NodeWright (\S+): interrupt(?:ing|ed) the node for (.*)`)

func interruptionOf(e *corev1.Event) (Interruption, bool) {
	match := interruptNote.FindStringSubmatch(e.Message)
	if match == nil {
		return Interruption{}, false
	}
	return Interruption{NodeWright: match[1], Type: "interrupt", Packages: match[2], Started: cmp.Or(e.EventTime.Time, e.CreationTimestamp.Time)}, true
}
