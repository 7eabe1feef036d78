package readiness

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/progress"
)

// Condition types of rules. Ready is always present. The others indicate a problem and are present only while they are
// True.
const (
	ConditionReady                  = "Ready"
	ConditionStalled                = progress.Stalled
	ConditionConflict               = "Conflict"
	ConditionEvictionUnacknowledged = "EvictionUnacknowledged"
	ConditionAtBound                = "AtBound"
	ConditionObjectsUnusable        = "ObjectsUnusable"
	ConditionReporterRepelled       = "ReporterRepelled"
	ConditionAutoscalerUnaware      = "AutoscalerUnaware"
)

// Reasons of rule conditions. ConditionReasons describes them.
const (
	ReasonEnforced           = "Enforced"
	ReasonDryRun             = "DryRun"
	ReasonSuspended          = "Suspended"
	ReasonForeignController  = "ForeignController"
	ReasonApplying           = "Applying"
	ReasonWritesFailing      = "WritesFailing"
	ReasonAgentsSilent       = "AgentsSilent"
	ReasonInvalidSelector    = "InvalidSelector"
	ReasonInvalidTaint       = "InvalidTaint"
	ReasonTaintUnusable      = "TaintUnusable"
	ReasonSelectorUnusable   = "SelectorUnusable"
	ReasonTaintShared        = "TaintShared"
	ReasonEvictionWithheld   = "EvictionWithheld"
	ReasonMaxTaintedReached  = "MaxTaintedReached"
	ReasonTaintNotTolerated  = "TaintNotTolerated"
	ReasonStatusHintUnusable = "StatusHintUnusable"

	ReasonUnknownToAutoscalers       = "TaintUnknownToAutoscalers"
	ReasonUnknownToClusterAutoscaler = "TaintUnknownToClusterAutoscaler"
)

// ConditionReason describes one reason of a rule condition.
type ConditionReason struct {
	Type   string
	Status metav1.ConditionStatus
	// Reason is unique across all types. It must not be renamed, because users and tools match on it.
	Reason string
	// Description is a clause that describes the situation. Remedy is what the user can do about it.
	Description, Remedy string
	// Event is the type of the event, Normal or Warning, that the rule gets when the condition changes to this reason.
	// The event has the same reason. Empty means no event.
	Event string
}

// ConditionReasons lists all reasons of rule conditions. docs/reference/rules.md is generated from it.
var ConditionReasons = []ConditionReason{
	{ConditionReady, metav1.ConditionTrue, ReasonEnforced,
		"the rule is enforced: it taints the selected nodes that do not meet it", "nothing", corev1.EventTypeNormal},
	{ConditionReady, metav1.ConditionTrue, ReasonDryRun,
		"the rule changes no taints; `dryRunResults` shows what it would change", "set `dryRun: false` when the results are as expected (Helm value `exampleRules.enabled`)", corev1.EventTypeNormal},
	{ConditionReady, metav1.ConditionTrue, ReasonSuspended,
		"the rule is suspended and changes no taints", "set `suspend: false` to resume", corev1.EventTypeNormal},
	{ConditionReady, metav1.ConditionFalse, ReasonForeignController,
		"the upstream node readiness controller is also running, so Fettle changes no taints to avoid conflicting with it", "uninstall it, or scale its Deployment to 0; Fettle resumes 30 seconds later, or ten minutes after its last status write if it ran without leader election", corev1.EventTypeWarning},
	{ConditionReady, metav1.ConditionFalse, ReasonApplying,
		"the rule is new or was edited, and has not been evaluated on every node yet", "wait a few seconds", ""},
	{ConditionReady, metav1.ConditionFalse, ReasonWritesFailing,
		"the taints of some nodes cannot be updated", "see `failedNodes` for the nodes and errors; the controller keeps retrying", corev1.EventTypeWarning},
	{ConditionReady, metav1.ConditionTrue, ReasonAgentsSilent,
		"agents whose conditions the rule requires stopped reporting, and too many stopped at once to taint their nodes", "check the agents and their connection to the API server; see [silent agents](../operations/agent-liveness.md)", corev1.EventTypeWarning},
	{ConditionReady, metav1.ConditionFalse, ReasonInvalidSelector,
		"`nodeSelector` cannot be parsed, so the rule changes no node", "correct `nodeSelector`; the message names the error", corev1.EventTypeWarning},
	{ConditionReady, metav1.ConditionFalse, ReasonInvalidTaint,
		"a taint of the rule is not valid on a Node, so the rule changes no node", "correct `taint` or `taints`; the message names the error", corev1.EventTypeWarning},
	{ConditionStalled, metav1.ConditionTrue, ReasonTaintUnusable,
		"the rule cannot be applied until it is edited", "correct `taint` or `taints`", ""},
	{ConditionStalled, metav1.ConditionTrue, ReasonSelectorUnusable,
		"the rule cannot be applied until it is edited", "correct `nodeSelector`", ""},
	{ConditionConflict, metav1.ConditionTrue, ReasonTaintShared,
		"another rule sets a taint with the same key and effect, and both rules can select the same nodes", "use a different taint key for each rule, or selectors that do not overlap; the message explains how the conflict is resolved until then", corev1.EventTypeWarning},
	{ConditionEvictionUnacknowledged, metav1.ConditionTrue, ReasonEvictionWithheld,
		"a NoExecute taint is set as NoSchedule, because `allowEviction` is not set", "set `allowEviction: true` to evict pods, or change the effect to NoSchedule", corev1.EventTypeWarning},
	{ConditionAtBound, metav1.ConditionTrue, ReasonMaxTaintedReached,
		"some nodes that do not meet the rule are not tainted, because the rule has reached `maxTainted` or `limitPerFault`; in a dry run, the event is Normal", "check for a common cause, such as a faulty reporter; to see how to silence a false alarm of the agent, run `kubectl fettle status`; raise or remove the limit if the nodes really are unhealthy (Helm value `exampleRules.ruleOverrides`)", corev1.EventTypeWarning},
	{ConditionObjectsUnusable, metav1.ConditionTrue, ReasonStatusHintUnusable,
		"a required object cannot become ready, because a status hint is unknown or malformed, or the object's status is malformed", "correct what the message names: `statusHint` in the rule, the annotation on the object, or the controller that writes its status", corev1.EventTypeWarning},
	{ConditionReporterRepelled, metav1.ConditionTrue, ReasonTaintNotTolerated,
		"pods that the rule depends on do not tolerate its taints, so a tainted node may never be released", "add tolerations to the DaemonSet that the message names; if it does not report these conditions, list the ones that it reports in its annotation `fettle.dev/reports-conditions`", corev1.EventTypeWarning},
	{ConditionAutoscalerUnaware, metav1.ConditionTrue, ReasonUnknownToAutoscalers,
		"the cluster has Karpenter, which may launch a second node for pods that wait for a tainted one", "use a taint key under `readiness.k8s.io/`, or list the taints in `startupTaints` of the NodePool; ignore this if you have", ""},
	{ConditionAutoscalerUnaware, metav1.ConditionTrue, ReasonUnknownToClusterAutoscaler,
		"the cluster has cluster-autoscaler, which may expect new nodes to keep the taints", "pass the keys to its `--status-taint` flag for a continuous rule, or `--startup-taint` for a bootstrap-only rule; ignore this if you have", ""},
}

// lookupReason returns the table entry for a reason. An unknown reason is a programming error, which the tests of each
// Check catch. It results in a condition whose type is the reason.
func lookupReason(reason string) ConditionReason {
	for _, s := range ConditionReasons {
		if s.Reason == reason {
			return s
		}
	}
	return ConditionReason{Type: reason, Status: metav1.ConditionTrue, Reason: reason}
}
