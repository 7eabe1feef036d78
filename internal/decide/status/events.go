package status

import (
	"fmt"
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Event is a Kubernetes event about a NodeWright or one of its nodes.
type Event struct {
	// Reason and Action are part of the API.
	Reason, Action string
	// Warning is true if the event needs an operator's attention.
	Warning bool
	// OnNodeWright is true if the event is emitted on the NodeWright as well as on the node.
	OnNodeWright bool
	Note         string
}

// EventKind is a documented kind of event.
type EventKind struct {
	Reason, Action        string
	Warning, OnNodeWright bool
	// Description explains when the event is emitted.
	Description string
}

// The kinds of events on nodes.
var (
	eventAdmitted     = EventKind{Reason: "Apply", Action: "Begin", Description: "the node was admitted; the message names the compartment and the batch"}
	eventInterrupt    = EventKind{Reason: "Interrupt", Action: "Interrupt", Description: "the node is being interrupted for the listed packages, or has just been"}
	eventComplete     = EventKind{Reason: "State", Action: "Complete", Description: "the work is complete and the node passed the health gate"}
	eventFailed       = EventKind{Reason: "State", Action: "GiveUp", Warning: true, OnNodeWright: true, Description: "the work failed; the node keeps its cordon and its slot"}
	eventResumed      = EventKind{Reason: "State", Action: "Resume", Description: "the failed work is being retried"}
	eventWithdrawn    = EventKind{Reason: "State", Action: "Leave", Description: "the NodeWright's work was withdrawn from the node"}
	eventProtected    = EventKind{Reason: "Drain", Action: planner.NonInterruptPodsRunning, Warning: true, Description: "the drain waits for protected pods or Slurm jobs; the node is cordoned in the meantime, unless `podNonInterruptConfig.beforeCordon` is set"}
	eventWaitTimeout  = EventKind{Reason: planner.NonInterruptTimeout, Action: "Drain", Warning: true, OnNodeWright: true, Description: "`podNonInterruptConfig.timeout` expired and the node failed; the message lists the pods and what happens to the node"}
	eventDrainBlocked = EventKind{Reason: "Drain", Action: "DrainBlocked", Warning: true, Description: "the drain is blocked; the message lists the pods and the reasons. Not emitted for a PodDisruptionBudget that only slows the drain"}
	eventDrainTimeout = EventKind{Reason: "DrainTimeout", Action: "Drain", Warning: true, OnNodeWright: true, Description: "`drainConfig.timeout` expired; the message lists the pods and what happens to the node"}
	eventRestartLimit = EventKind{Reason: "Interrupt", Action: "RestartLimitExceeded", Warning: true, OnNodeWright: true, Description: "the interrupt reached its retry limit"}
	eventPullFailed   = EventKind{Reason: "ImagePullFailed", Action: "Apply", Warning: true, OnNodeWright: true, Description: "the image of a package cannot be pulled"}
	// The remaining kinds come from Obstacle.Event, not from Events, because they do not change the node's summary.
	eventUnsealed = EventKind{Reason: "Apply", Action: "HandOver", Warning: true, OnNodeWright: true, Description: "the node is next, but the pull credentials or a value from a Secret or ConfigMap cannot be delivered to it; the message has the cause"}
	eventDenied   = EventKind{Reason: "Apply", Action: Denied, Warning: true, OnNodeWright: true, Description: "the node is next, but the API server rejects the write of its plan"}
	eventTooLarge = EventKind{Reason: "Apply", Action: TooLarge, Warning: true, OnNodeWright: true, Description: "the node is next, but its plan with all sealed values does not fit into one object"}
)

// EventKinds lists all kinds of events on nodes.
var EventKinds = []EventKind{eventAdmitted, eventInterrupt, eventComplete, eventFailed, eventResumed, eventWithdrawn, eventProtected, eventWaitTimeout, eventDrainBlocked, eventDrainTimeout, eventRestartLimit, eventPullFailed, eventUnsealed, eventTooLarge, eventDenied}

// Event returns the event that reports the obstacle.
func (o Obstacle) Event() Event {
	switch o.Reason {
	case TooLarge:
		return eventTooLarge.Event(o.Message)
	case Denied:
		return eventDenied.Event(o.Message)
	}
	return eventUnsealed.Event(o.Message)
}

// Event returns an event of this kind with the given note.
func (t EventKind) Event(note string) Event {
	return Event{Reason: t.Reason, Action: t.Action, Warning: t.Warning, OnNodeWright: t.OnNodeWright, Note: note}
}

// eventByReason maps the reasons that have a dedicated event to its kind.
var eventByReason = map[string]EventKind{planner.DrainTimeout: eventDrainTimeout, planner.NonInterruptTimeout: eventWaitTimeout, "RestartLimitExceeded": eventRestartLimit, "ImagePullFailed": eventPullFailed}

// Events returns the events for the change between two summaries of a NodeWright on a node. Both must be known: a
// controller that has just started cannot report earlier changes. A successful node has two events, or three with an
// interrupt.
func Events(was, is planner.NodeSummary) []Event {
	var events []Event
	emit := func(t EventKind, format string, args ...any) {
		events = append(events, t.Event("NodeWright "+is.NodeWright+": "+fmt.Sprintf(format, args...)))
	}
	open := func(s planner.NodeSummary) bool { return s.State == planner.Working || s.State == planner.Failed }
	why := explain(is)
	if missed := missedInterrupts(was, is); missed != "" {
		emit(eventInterrupt, "interrupted the node for %s", missed)
	}
	switch {
	case open(is) && !open(was):
		emit(eventAdmitted, "%s", admissionNote(is))
	case is.State == planner.Complete && open(was):
		emit(eventComplete, "complete")
	case is.State == planner.Idle && open(was):
		emit(eventWithdrawn, "work withdrawn; the node is left in its current state")
	case is.State == planner.Working && was.State == planner.Failed:
		emit(eventResumed, "the failed work is being retried")
	}
	if now := interruptingPackages(is); now != "" && now != interruptingPackages(was) {
		emit(eventInterrupt, "interrupting the node for %s", now)
	}
	if is.Reason == planner.NonInterruptPodsRunning && was.Reason != is.Reason {
		emit(eventProtected, "%s", why)
	}
	if by := persistentBlockers(is); len(by) > 0 && !slices.Equal(by, persistentBlockers(was)) {
		emit(eventDrainBlocked, "%s", why)
	}
	kind, known := eventByReason[is.Reason]
	if known && is.Reason != was.Reason {
		emit(kind, "%s", why)
	}
	if is.State == planner.Failed && was.State != planner.Failed && !known {
		emit(eventFailed, "%s", why)
	}
	return events
}

// admissionNote describes a node's admission.
func admissionNote(s planner.NodeSummary) string {
	note := "admitted"
	if s.Batch > 0 {
		note += fmt.Sprintf(" in batch %d of compartment %s", s.Batch, s.Compartment)
	}
	if len(s.UnreadyBefore) > 0 {
		note += "; not ready before the work: " + abbreviate(strings.Join(s.UnreadyBefore, ", "))
	}
	return note
}

// persistentBlockers returns the reasons that block a drain until an operator acts. It omits PodDisruptionBudget, which
// can appear and disappear with every evicted pod.
func persistentBlockers(s planner.NodeSummary) []string {
	if s.Phase != planner.PhaseDraining {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Blocked), func(reason string) bool {
		return reason == podDisruptionBudget || reason == planner.NonInterruptPodsRunning
	})
}

// interruptingPackages lists the packages for which a node is being interrupted, or returns "".
func interruptingPackages(s planner.NodeSummary) string {
	return listPackages(s, func(_ string, p nodewrightv1alpha1.PackageStatus) bool {
		return atInterrupt(p) && p.State == "in_progress"
	})
}

// missedInterrupts lists the packages whose interrupt both started and finished between two summaries, or returns "". A
// service restart can be shorter than the time that a busy controller needs to return to the node. An interrupt needs a
// drain. Without one, the agent has only reported packages that were already installed.
func missedInterrupts(was, is planner.NodeSummary) string {
	if !was.Drained && was.Phase != planner.PhaseDraining {
		return ""
	}
	return listPackages(is, func(key string, p nodewrightv1alpha1.PackageStatus) bool {
		earlier := was.Packages[key]
		started := atInterrupt(earlier) || earlier.Stage == "post-interrupt"
		return !started && (p.Stage == "post-interrupt" || atInterrupt(p) && p.State == "complete")
	})
}

func atInterrupt(p nodewrightv1alpha1.PackageStatus) bool {
	return p.Stage == "interrupt" || p.Stage == "uninstall-interrupt"
}

// listPackages returns the sorted names and versions of the packages that match.
func listPackages(s planner.NodeSummary, match func(key string, p nodewrightv1alpha1.PackageStatus) bool) string {
	var names []string
	for key, p := range s.Packages {
		if match(key, p) {
			names = append(names, p.Name+" "+p.Version)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// ConditionEvents returns the events for the conditions that became True between two statuses. For the first status of
// a NodeWright, was is empty.
func ConditionEvents(was, is *nodewrightv1alpha1.NodeWrightStatus) []Event {
	var events []Event
	for i := range Conditions {
		kind := &Conditions[i]
		now := apimeta.FindStatusCondition(is.Conditions, kind.Type)
		if kind.Event == "" || now == nil || now.Status != metav1.ConditionTrue {
			continue
		}
		if before := apimeta.FindStatusCondition(was.Conditions, kind.Type); before == nil || before.Status != now.Status {
			events = append(events, Event{Reason: kind.Event, Action: now.Reason, Warning: kind.Type != Ready, Note: now.Message})
		}
	}
	return events
}
