package readiness

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// EventKind describes an event that is emitted on a node or, aggregated over nodes, on a rule. Rules also get events
// for the ConditionReasons that have an Event type.
type EventKind struct {
	// Reason is public API and must not be renamed. The reasons for taints match those of the upstream controller.
	Reason string
	// Action is the event's action field.
	Action string
	// Type is Normal or Warning.
	Type           string
	OnNode, OnRule bool
	// Description is a clause that explains when the event is emitted.
	Description string
}

// Reasons of EventKinds.
const (
	EventTaintAdded          = "TaintAdded"
	EventTaintRemoved        = "TaintRemoved"
	EventTaintAdopted        = "TaintAdopted"
	EventBootstrapCompleted  = "BootstrapCompleted"
	EventWriteFailed         = "WriteFailed"
	EventConditionTypeUnseen = "ConditionTypeUnseen"
)

// EventKinds lists all events about nodes. docs/reference/rules.md is generated from it.
var EventKinds = []EventKind{
	{EventTaintAdded, "AddTaint", corev1.EventTypeNormal, true, true, "a node does not meet a rule, and the rule's taint was added"},
	{EventTaintRemoved, "RemoveTaint", corev1.EventTypeNormal, true, true, "no rule requires a taint on a node any longer, and it was removed"},
	{EventTaintAdopted, "AdoptTaint", corev1.EventTypeNormal, true, true, "a rule took ownership of a taint that another client had set on a node"},
	{EventBootstrapCompleted, "CompleteBootstrap", corev1.EventTypeNormal, true, true, "a node passed a bootstrap-only rule, which will not taint it again"},
	{EventWriteFailed, "WriteNode", corev1.EventTypeWarning, true, false, "the taints of a node could not be updated; the controller keeps retrying, and reports each error once"},
	{EventConditionTypeUnseen, evaluateRule, corev1.EventTypeWarning, false, true, "a rule requires condition types that were never seen on any node: they are misspelled, or their reporter is not running"},
}

// evaluateRule is the action of events that result from evaluating a rule.
const evaluateRule = "EvaluateRule"

func eventKindFor(reason string) EventKind {
	for _, n := range EventKinds {
		if n.Reason == reason {
			return n
		}
	}
	panic("unknown event reason: " + reason) // tests cover every reason
}

// reasonByAction maps each taint action to its event reason.
var reasonByAction = map[taints.Action]string{
	taints.Added:   EventTaintAdded,
	taints.Removed: EventTaintRemoved,
	taints.Adopted: EventTaintAdopted,
}

// nodeEventFormats are the message formats of node events. The arguments are the taint and the rules.
var nodeEventFormats = map[taints.Action]string{
	taints.Added:   "added taint %s: required by %s",
	taints.Removed: "removed taint %s: released by %s",
	taints.Adopted: "adopted existing taint %s: required by %s",
}

// nodeEvents returns the events to emit on the node. again is true if the previous write failed with the same error.
func (res NodeResult) nodeEvents(completed []*taints.Rule, again bool) []events.Event {
	nodeEvent := func(reason, message string) events.Event {
		n := eventKindFor(reason)
		return events.Event{Regarding: NodeReference(res.Node), Type: n.Type, Reason: n.Reason, Action: n.Action, Note: message, At: res.At}
	}
	if res.Err != nil {
		if again {
			return nil
		}
		return []events.Event{nodeEvent(EventWriteFailed, "cannot update the node, will retry: "+res.Err.Error())}
	}
	var out []events.Event
	for _, action := range []taints.Action{taints.Added, taints.Removed, taints.Adopted} {
		var parts []string
		for _, change := range res.Decision.Changes {
			if change.Action == action {
				parts = append(parts, fmt.Sprintf(nodeEventFormats[action], change.Taint, ruleNames(change.Rules, res.Rules)))
			}
		}
		if len(parts) > 0 { // one event per action for all rules, because an event costs as much as a write
			out = append(out, nodeEvent(reasonByAction[action], strings.Join(parts, "; ")))
		}
	}
	for _, rule := range completed {
		out = append(out, nodeEvent(EventBootstrapCompleted, fmt.Sprintf("passed bootstrap-only rule %s", rule.Name)))
	}
	return out
}

// transitionEvents returns events for the conditions whose reason has changed, and for newly unseen condition types.
func transitionEvents(was, is *readinessv1alpha1.NodeReadinessRule, at time.Time) []events.Event {
	var out []events.Event
	wasDryRun := was.Status.DryRunResults != nil // its spec is already the new one
	for _, c := range is.Status.Conditions {
		eventType := eventTypeOf(c.Reason, is.Spec.DryRun)
		before := apimeta.FindStatusCondition(was.Status.Conditions, c.Type)
		isNew := before == nil || before.Reason != c.Reason || eventTypeOf(c.Reason, wasDryRun) != eventType
		if eventType != "" && isNew {
			out = append(out, ruleEvent(is, EventKind{Reason: c.Reason, Action: evaluateRule, Type: eventType}, c.Message, at))
		}
	}
	var unseen []string
	for _, t := range is.Status.UnseenConditionTypes {
		if !slices.Contains(was.Status.UnseenConditionTypes, t) {
			unseen = append(unseen, t)
		}
	}
	if len(unseen) > 0 {
		out = append(out, ruleEvent(is, eventKindFor(EventConditionTypeUnseen), "no node has reported a condition of type "+strings.Join(unseen, ", "), at))
	}
	return out
}

// eventTypeOf returns the type of the event for a condition's reason, or "". The limit of a dry run is no cause for a warning:
// every new install reaches it until its agents have reported.
func eventTypeOf(reason string, dryRun bool) string {
	if dryRun && reason == ReasonMaxTaintedReached {
		return corev1.EventTypeNormal
	}
	return lookupReason(reason).Event
}

func ruleEvent(rule *readinessv1alpha1.NodeReadinessRule, n EventKind, message string, at time.Time) events.Event {
	return events.Event{Regarding: ruleReference(rule), Type: n.Type, Reason: n.Reason, Action: n.Action, Note: message, At: at}
}

// NodeReference returns the event reference for a node. It includes the UID, which kubectl describe uses to find
// events.
func NodeReference(node *corev1.Node) corev1.ObjectReference {
	return corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID}
}

// ruleReference returns the event reference for a rule.
func ruleReference(rule *readinessv1alpha1.NodeReadinessRule) corev1.ObjectReference {
	return corev1.ObjectReference{
		APIVersion: readinessv1alpha1.GroupVersion.String(), Kind: "NodeReadinessRule", Name: rule.Name, UID: rule.UID,
	}
}

func ruleNames(uids []types.UID, rules *taints.Rules) string {
	var names []string
	for _, uid := range uids {
		if rule := rules.Get(uid); rule != nil {
			names = append(names, "rule "+rule.Name)
		} else {
			names = append(names, "a deleted rule")
		}
	}
	if len(names) == 0 {
		return "no rule"
	}
	return strings.Join(names, ", ")
}
