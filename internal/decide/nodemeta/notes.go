package nodemeta

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Note is an event about a node. Reasons and actions are part of the API, because alerts match on them.
type Note struct {
	// Type is Normal or Warning.
	Type, Reason, Action string
	Message              string
}

// Event templates. The name of the affected object, if any, is appended to the message.
var (
	noteTainted               = Note{corev1.EventTypeWarning, "AutoTaint", "Taint", "tainted the new node until its required NodeWrights are complete"}
	noteUncordoned            = Note{corev1.EventTypeWarning, "Uncordoned", "Cordon", "the node was uncordoned during a rollout and has been cordoned again; to stop the rollout, pause its NodeWright"}
	noteKept                  = Note{corev1.EventTypeNormal, "CordonKept", "Cordon", "the node is ready for workloads but stays cordoned because of runtimeRequiredCordonAfter; uncordon it to schedule pods"}
	noteWithheld              = Note{corev1.EventTypeWarning, "TaintKept", "Taint", "a required NodeWright was deleted while the node had the runtime-required taint, so the taint stays; remove it, or apply a required NodeWright"}
	noteEdited                = Note{corev1.EventTypeWarning, "MirrorEdited", "RewriteMirror", "edits to the node's read-only rollout status were reverted; to repeat work, use kubectl fettle retry, package rerun or node reset. NodeWright: "}
	noteUncordonedMaintenance = Note{corev1.EventTypeWarning, "UncordonedInMaintenance", "Cordon", "the node was uncordoned and has been cordoned again; to return it to service, release or cancel the Maintenance "}
)

// NoteStartupFailed is the event of FailedTaintKey.
var NoteStartupFailed = Note{corev1.EventTypeWarning, "StartupFailed", "Taint", "tainted the failed new node, so that Karpenter launches another; it costs money until you fix or delete it. Cause: "}

// Notes lists all event templates. They are documented in docs/reference/nodes.md.
var Notes = []Note{noteTainted, noteUncordoned, noteUncordonedMaintenance, noteKept, noteWithheld, noteEdited, NoteStartupFailed}

func (d *decisionBuilder) note(n Note, about ...string) {
	n.Message += strings.Join(about, ", ")
	d.Notes = append(d.Notes, n)
}
