package planner

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

// MemberOf converts a node's summary to a Member. node and compartment are indexes, name is the compartment's name, and
// taint is the taint that blocks admission. The batch number is dropped if the node was admitted in another
// compartment.
func MemberOf(s NodeSummary, node, compartment int, name, taint string) Member {
	m := Member{Node: node, Compartment: compartment, State: s.State, Released: s.Released, Picked: s.Picked, Taint: taint, Unable: s.Unable}
	m.Drained = s.Drained
	m.Touched = s.Touched
	m.LastTry = s.LastTry
	m.Preparing = s.Phase == PhaseAdmitted || s.State == Idle
	m.Unverified = s.State == Idle && len(s.Baseline) > 0 && !s.Skipped()
	if s.Compartment == name {
		m.Batch = s.Batch
	}
	if s.wasQuarantinedUnverified() { // its batch is lost, so the first one inherits the failure
		m.State = Failed
		m.Released = true
		m.Batch = 1
	}
	return m
}

// wasQuarantinedUnverified reports whether the wanted versions have left a node worse under an admission that is lost, and the node
// cannot be admitted again for its verification.
func (s NodeSummary) wasQuarantinedUnverified() bool {
	return s.State == Idle && s.Skipped() && s.Worse
}

// Started reports whether a stage of the node's work has started and is not complete. Such a node may be admitted again
// while it boots.
func (s NodeSummary) Started() bool {
	for _, p := range s.Packages {
		if isStarted(p) {
			return true
		}
	}
	return false
}

func isStarted(p nodewrightv1alpha1.PackageStatus) bool {
	return p.State == stateInProgress || p.State == nodewrightv1alpha1.StateErroring
}

const stateInProgress nodewrightv1alpha1.State = "in_progress"

// BlockingTaint returns the first taint that blocks a node's admission, as "key=value:effect", or "". It skips the
// cordon, the taints of Fettle's rules and those in ours, because they must not block the work that would remove them.
// If started is true, it also skips the not-ready and unreachable taints, since the work may take the node down for a
// while.
func BlockingTaint(node *corev1.Node, tolerated []nodewrightv1alpha1.Toleration, comparison tolerations.Comparison, started bool, ours ...corev1.Taint) string {
	for _, t := range node.Spec.Taints {
		switch {
		case t.Effect != corev1.TaintEffectNoSchedule && t.Effect != corev1.TaintEffectNoExecute,
			t.Key == corev1.TaintNodeUnschedulable,
			nodemeta.IsFailedTaint(t),
			started && (t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable),
			matchesAny(t, ours),
			slices.ContainsFunc(tolerated, func(by nodewrightv1alpha1.Toleration) bool {
				return tolerations.Tolerates(toPodToleration(by), t, comparison)
			}),
			len(taints.ReadRecord(node)[taints.ID{Key: t.Key, Effect: t.Effect}]) > 0: // last, because it parses JSON
			continue
		}
		if t.Value == "" {
			return fmt.Sprintf("%s:%s", t.Key, t.Effect)
		}
		return fmt.Sprintf("%s=%s:%s", t.Key, t.Value, t.Effect)
	}
	return ""
}

// Tainted reports whether a taint of Fettle's rules, or one in ours, keeps pods off the node.
func Tainted(node *corev1.Node, ours ...corev1.Taint) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && (matchesAny(t, ours) || len(taints.ReadRecord(node)[taints.ID{Key: t.Key, Effect: t.Effect}]) > 0)
	})
}

func matchesAny(t corev1.Taint, of []corev1.Taint) bool {
	for i := range of {
		if of[i].MatchTaint(&t) {
			return true
		}
	}
	return false
}

// GateOf returns why the next batch of a compartment must wait, or "" if it may start. The causes are nodes of the last
// batch that have not passed the health gate, and objects that became unready. Without batches, such a node only keeps
// its own slot. Ignored nodes do not close the gate.
func GateOf(c *Compartment, nodes []NodeSummary, unready []string) string {
	const shown = 3
	var settling []string
	for i := range nodes {
		if s := &nodes[i]; c.Strategy != nil && s.Phase == PhaseSettling && s.Reason != string(Ignored) {
			settling = append(settling, s.Node)
		}
	}
	if more := len(settling) - shown; more > 0 {
		settling = append(settling[:shown], fmt.Sprintf("%d more", more))
	}
	var why []string
	if len(settling) > 0 {
		why = append(why, "health not restored yet: "+strings.Join(settling, ", "))
	}
	if len(unready) > 0 {
		why = append(why, "not ready: "+strings.Join(unready, ", "))
	}
	return strings.Join(why, "; ")
}

func toPodToleration(t nodewrightv1alpha1.Toleration) corev1.Toleration {
	return corev1.Toleration{Key: t.Key, Operator: corev1.TolerationOperator(t.Operator), Value: t.Value, Effect: corev1.TaintEffect(t.Effect)}
}
