package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/progress"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
)

// builder holds the inputs of a status while its conditions are computed.
type builder struct {
	nw      *nodewrightv1alpha1.NodeWright
	counter *NodeCounter
	info    RolloutInfo
	status  *nodewrightv1alpha1.NodeWrightStatus
}

// conditions returns the current conditions. A condition whose status is unchanged keeps its transition time.
func (v *builder) conditions(now metav1.Time) []metav1.Condition {
	var conditions []metav1.Condition
	for _, one := range Conditions {
		notes := v.notes(one.Type)
		if len(notes) == 0 {
			continue
		}
		c := metav1.Condition{Type: one.Type, Status: metav1.ConditionTrue, ObservedGeneration: v.nw.Generation, LastTransitionTime: now}
		c.Reason, c.Message = mergeNotes(notes)
		if one.Type == Ready && c.Reason != NodesConverged {
			c.Status = metav1.ConditionFalse
		}
		if was := apimeta.FindStatusCondition(v.nw.Status.Conditions, one.Type); was != nil && was.Status == c.Status {
			c.LastTransitionTime = was.LastTransitionTime
		}
		conditions = append(conditions, c)
	}
	return v.failure(conditions).Apply(conditions, v.nw.Status.Conditions, v.nw.Generation, now.Time)
}

// failure returns why the rollout cannot finish unless a user acts, or the zero State.
func (v *builder) failure(conditions []metav1.Condition) progress.State {
	impossible := apimeta.FindStatusCondition(conditions, NotPossible)
	halted := apimeta.FindStatusCondition(conditions, Halted)
	failed := apimeta.FindStatusCondition(conditions, NodesFailed)
	switch {
	case v.status.Status == nodewrightv1alpha1.StatusComplete:
	case impossible != nil && impossible.Reason != ConfigNotWritten: // that write is retried
		return progress.Failed(NotPossible, abbreviate(impossible.Message))
	case halted != nil:
		return progress.Failed(Halted, abbreviate(halted.Message))
	case failed != nil && v.status.Status == nodewrightv1alpha1.StatusErroring:
		return progress.Failed(NodesFailed, abbreviate(failed.Message))
	}
	return progress.State{}
}

// mergeNotes combines the notes of one condition type into a reason and a message.
func mergeNotes(notes []Note) (reason, message string) {
	reason = notes[0].Reason
	var messages []string
	for _, n := range notes {
		if n.Reason != reason {
			reason = planner.MultipleCauses
		}
		if n.Message != "" {
			messages = append(messages, n.Message)
		}
	}
	return reason, truncate(strings.Join(messages, "; "))
}

// notes returns the notes for a condition type.
func (v *builder) notes(kind string) []Note {
	sources := map[string]func() []Note{
		Ready: v.ready, Halted: v.halted, Blocked: v.blocked, DrainBlocked: v.drainBlocked, PolicyHolds: v.policyHolds,
		TaintNotTolerable: v.tainted, ApplyPackage: v.applying,
		NodesIgnored:        v.groupNote(ignored, NodesIgnored, "nodes with the label "+nodewrightv1alpha1.IgnoreLabel+"=true or "+nodewrightv1alpha1.LegacyIgnoreLabel+"=true: "),
		NodesQuarantined:    v.groupNote(skipped, NodesQuarantined, "skipped until their release from quarantine: "),
		SpecWarning:         v.groupNote(mistyped, SpecWarning, `the ignore label has no effect unless its value is "true" in lower case; correct it on `),
		UninstallInProgress: v.groupNote(uninstalling, UninstallInProgress, "packages are being uninstalled on "),
		UninstallFailed:     v.groupNote(uninstallFailed, UninstallPodFailing, "uninstall is failing on "),
		NodeStateMalformed:  v.malformed,
		AgentsSilent:        v.groupNote(silent, planner.AgentSilent, "the state is unknown because agents stopped reporting on "),
		NodesFailed:         v.detailedGroupNote(failedAnywhere, NodesFailed),
		HealthGatePending:   v.detailedGroupNote(gated, planner.AwaitsHealth),
	}
	var notes []Note
	for _, n := range v.info.Notes {
		if n.Type == kind {
			notes = append(notes, Note{kind, n.Reason, n.Message})
		}
	}
	if source := sources[kind]; source != nil && (kind != Ready || len(notes) == 0) {
		notes = append(notes, source()...)
	}
	// Other warnings must not hide this reason, nor truncate its command.
	if urgent := slices.IndexFunc(notes, func(n Note) bool { return n.Reason == StartupTaintMissing }); urgent >= 0 {
		return notes[urgent : urgent+1]
	}
	return notes
}

// groupNote returns a note that lists the nodes of a group after prefix, if the group has any.
func (v *builder) groupNote(kind, reason, prefix string) func() []Note {
	return func() []Note {
		nodes := v.counter.group(kind, "")
		if len(nodes) == 0 {
			return nil
		}
		return []Note{{Reason: reason, Message: prefix + listNodes(nodes)}}
	}
}

// detailedGroupNote returns a note with the reason and message of the first nodes of a group, if the group has any.
func (v *builder) detailedGroupNote(kind, reason string) func() []Note {
	return func() []Note {
		nodes := v.counter.group(kind, "")
		if len(nodes) == 0 {
			return nil
		}
		return []Note{{Reason: reason, Message: v.details(nodes, func(n *Node) string { return explain(n.Summary) })}}
	}
}

// details lists as many nodes with their full text as fit into a condition, and counts the rest.
func (v *builder) details(nodes []string, text func(*Node) string) string {
	const limit = maxMessageBytes - len("; 100000 more nodes")
	message := ""
	for i, name := range nodes {
		n := v.counter.nodes[name]
		entry := name + ": " + text(&n)
		switch {
		case i == 0:
			message = entry
		case i == maxReasons || len(message)+len(entry)+len("; ") > limit:
			return fmt.Sprintf("%s; %d more nodes", message, len(nodes)-i)
		default:
			message += "; " + entry
		}
	}
	return message
}

// explain joins the reason and the message of a node, without repeating the reason.
func explain(s planner.NodeSummary) string {
	if s.Message == "" || s.Reason == "" || strings.HasPrefix(s.Message, s.Reason+":") {
		return cmp.Or(s.Message, s.Reason)
	}
	return s.Reason + ": " + s.Message
}

func (v *builder) ready() []Note {
	note := Note{}
	for _, r := range readiness {
		if r.status == v.status.Status {
			note.Reason = r.reason
		}
	}
	parts := []string{v.status.CompleteNodes + " nodes complete" + namesInParens(v.counter.group(withStatus, string(nodewrightv1alpha1.StatusComplete)))}
	for _, r := range readiness {
		if nodes := v.counter.group(withStatus, string(r.status)); len(nodes) > 0 && r.reason != NodesConverged {
			parts = append(parts, fmt.Sprintf("%d %s%s", len(nodes), r.label, namesInParens(nodes)))
		}
	}
	note.Message = strings.Join(parts, ", ")
	var earlier []string
	for _, k := range v.counter.groups.sortedKeys(waiting) {
		if k.value == string(planner.Earlier) {
			earlier = append(earlier, k.detail)
		}
	}
	if len(earlier) > 0 {
		note.Message += "; waiting for NodeWright " + strings.Join(earlier[:min(len(earlier), maxNames)], ", ")
	}
	if nodes := v.counter.group(leaving, ""); len(nodes) > 0 {
		note.Message += "; draining " + v.details(nodes, func(n *Node) string { return n.Summary.Message })
	}
	return []Note{note}
}

// namesInParens returns the node names in parentheses, or "" if there are none or too many.
func namesInParens(nodes []string) string {
	if len(nodes) == 0 || len(nodes) > maxNames {
		return ""
	}
	return " (" + strings.Join(nodes, ", ") + ")"
}

// maxReasons is the maximum number of nodes whose reasons a message lists.
const maxReasons = 5

func (v *builder) halted() []Note {
	var notes []Note
	for i := range v.info.Compartments {
		c := &v.info.Compartments[i]
		b := BatchesOf(v.nw, c.Name)
		if c.Strategy == nil || !b.Stopped {
			continue
		}
		nodes := v.counter.group(failedIn, c.Name)
		why := v.describeFailures(nodes)
		if len(nodes) == 0 && len(v.info.Unready) > 0 {
			why = abbreviate(v.gateMessage())
		}
		message := fmt.Sprintf("compartment %s: failed batches in a row: %d%s; "+
			"a retry (an Operation with action ResetBatches) also covers failed packages and drains. A node that failed the health gate keeps its slot until it is healthy or labelled %s=true. Now: %s",
			c.Name, b.FailuresInARow, reasons.Plugin.Run("after you fix the cause", "retry "+v.nw.Name).Clause(), nodewrightv1alpha1.IgnoreLabel, why)
		notes = append(notes, Note{Reason: BatchesFailed, Message: message})
	}
	return notes
}

// gateMessage describes the health gate objects that a batch left unready.
func (v *builder) gateMessage() string {
	return planner.Wait{Reason: planner.GateClosed, Detail: planner.GateOf(&planner.Compartment{}, nil, v.info.Unready)}.Message()
}

// describeFailures lists the first nodes with their reasons.
func (v *builder) describeFailures(nodes []string) string {
	if len(nodes) == 0 {
		return "no existing node is failing"
	}
	var parts []string
	for _, name := range nodes[:min(len(nodes), maxReasons)] {
		n := v.counter.nodes[name]
		reason := cmp.Or(n.Summary.Reason, string(n.Summary.Phase))
		if n.Summary.Message != "" {
			reason += ": " + abbreviate(n.Summary.Message)
		}
		parts = append(parts, name+" ("+reason+")")
	}
	if more := len(nodes) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("%d more", more))
	}
	return strings.Join(parts, ", ")
}

// abbreviate shortens a message so that several fit into one condition.
func abbreviate(message string) string { return text.Truncate(message, 123) }

func (v *builder) blocked() []Note {
	if notes := v.dependencies(); len(notes) > 0 {
		return notes
	}
	notes := v.groupNote(protected, planner.NonInterruptPodsRunning, "protected pods or their jobs block the drain of ")()
	for _, k := range v.counter.groups.sortedKeys(obstructed) {
		notes = append(notes, Note{Reason: k.value, Message: v.details(v.counter.groups[k], func(n *Node) string { return n.Obstacle.Message })})
	}
	for _, k := range v.counter.groups.sortedKeys(stalled) {
		notes = append(notes, Note{Reason: k.value, Message: v.details(v.counter.groups[k], func(n *Node) string { _, message := n.stall(); return message })})
	}
	return notes
}

// dependencies reports packages that depend on a package that is being uninstalled, unless all nodes are complete.
func (v *builder) dependencies() []Note {
	packages := v.nw.Spec.Packages
	uninstalls := func(name string) bool {
		u := packages[name].Uninstall
		return u != nil && u.Enabled && (u.Apply || v.nw.DeletionTimestamp != nil)
	}
	if v.counter.allFinished() {
		return nil
	}
	var parts []string
	for name := range packages {
		for on := range packages[name].DependsOn {
			if uninstalls(on) && !uninstalls(name) {
				parts = append(parts, fmt.Sprintf("%s depends on %s", name, on))
			}
		}
	}
	if len(parts) == 0 {
		return nil
	}
	slices.Sort(parts)
	return []Note{{Reason: DependencyUninstalled, Message: strings.Join(parts, ", ") + ", which is uninstalled"}}
}

// drainBlocked lists each node once, even if its drain has several reasons.
func (v *builder) drainBlocked() []Note {
	var nodes []string
	reason := ""
	for _, k := range v.counter.groups.sortedKeys(drainBlocked) {
		if k.value == planner.NonInterruptPodsRunning {
			continue
		}
		if nodes = append(nodes, v.counter.groups[k]...); reason == "" {
			reason = k.value
		} else {
			reason = planner.MultipleCauses
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	slices.Sort(nodes)
	return []Note{{Reason: reason, Message: v.details(slices.Compact(nodes), func(n *Node) string { return n.Summary.Message })}}
}

func (v *builder) policyHolds() []Note {
	if len(v.info.Unready) > 0 && v.counter.allFinished() { // no node is left whose Wait would report the gate
		return []Note{{Reason: string(planner.GateClosed), Message: v.gateMessage()}}
	}
	var notes []Note
	for _, k := range v.counter.groups.sortedKeys(waiting) {
		if wait := (planner.Wait{Reason: planner.Reason(k.value), Detail: k.detail}); reasonsOf(PolicyHolds).Has(k.value) {
			notes = append(notes, Note{Reason: k.value, Message: wait.Message()})
		}
	}
	return notes
}

func (v *builder) tainted() []Note {
	var notes []Note
	for _, k := range v.counter.groups.sortedKeys(tainted) {
		notes = append(notes, Note{Reason: TaintNotTolerable, Message: k.value + ": " + listNodes(v.counter.groups[k])})
	}
	return notes
}

func (v *builder) applying() []Note {
	var parts []string
	for _, k := range v.counter.groups.sortedKeys(applying) {
		parts = append(parts, k.value)
	}
	if len(parts) == 0 {
		return nil
	}
	return []Note{{Reason: ApplyPackage, Message: strings.Join(parts, ", ")}}
}

func (v *builder) malformed() []Note {
	nodes := v.counter.group(malformed, "")
	if len(nodes) == 0 {
		return nil
	}
	shown := nodes[:min(len(nodes), maxReasons)]
	names := strings.Join(shown, ", ")
	if more := len(nodes) - len(shown); more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return []Note{{Reason: ParseError, Message: fmt.Sprintf("the annotation %s or %s cannot be parsed on %s",
		nodewrightv1alpha1.NodeStateAnnotation(v.nw.Name), nodewrightv1alpha1.LegacyNodeStatePrefix+v.nw.Name, names)}}
}
