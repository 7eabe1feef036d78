package capacity

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// Cause is the kind of event that has taken a node out of service.
type Cause string

// The causes. External is a cordon or a taint by a person or another tool.
const (
	Fault    Cause = "fault"
	Request  Cause = "request"
	Rollout  Cause = "rollout"
	External Cause = "external"
	Startup  Cause = "startup"
)

// Causes lists all causes.
var Causes = []Cause{Fault, Request, Rollout, External, Startup}

// Why is the cause and the reason of an outage. The zero value means that the node is in service.
type Why struct {
	Cause  Cause  `json:"cause"`
	Reason string `json:"reason"`
}

// ReasonOther replaces a reason that is malformed, or one too many.
const ReasonOther = "Other"

// Outages whose reason does not come from a check, a condition or a step.
var (
	// Updating is the work of a rollout.
	Updating = Why{Rollout, "WorkInProgress"}
	// RolloutFailed is a node on which the work of a rollout has failed.
	RolloutFailed = Why{Rollout, "WorkFailed"}
	// WorkFailed is a node on which a requested Maintenance has failed. In logs of 0.5.0 and before, it also stands for RolloutFailed.
	WorkFailed = Why{Fault, "WorkFailed"}
	// unknownMaintenance is the cordon of a Maintenance that is missing or not read yet.
	unknownMaintenance = Why{Request, ReasonOther}
	// NotReady is a node whose kubelet is not Ready.
	NotReady = Why{Fault, "NodeNotReady"}

	agentSilent     = Why{Fault, fettlev1alpha1.ReasonAgentSilent}
	ruleNotMet      = Why{Fault, "RuleNotMet"}
	runtimeRequired = Why{Rollout, "RuntimeRequired"}
	cordoned        = Why{External, "Cordoned"}
	tainted         = Why{External, "Tainted"}
	joining         = Why{Startup, "Joining"}
)

// IsFixed reports whether the reason is from a short list, so that no node can have chosen it.
func (w Why) IsFixed() bool {
	switch w {
	case NotReady, agentSilent, ruleNotMet, WorkFailed, Updating, RolloutFailed, runtimeRequired, cordoned, tainted, joining:
		return true
	}
	return w.Reason == ReasonOther || w.Cause == Request && maintenance.StepCordons(fettlev1alpha1.StepAction(w.Reason))
}

var validReason = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9_./]{0,62}$`)

func fault(reason string) Why {
	if !validReason.MatchString(reason) {
		reason = ReasonOther
	}
	return Why{Fault, reason}
}

// Node is the input of the decision for one node.
type Node struct {
	*corev1.Node
	Rules *taints.Rules
	// Maintenances are those with the node's name.
	Maintenances []*fettlev1alpha1.Maintenance
	Log          Log
	// Served is true if the node is known to have been in service.
	Served bool
}

// TakesPods reports whether the node is in service.
func (n Node) TakesPods() bool { return TakesPods(n.Node, n.problemTaints()) }

func (n Node) problemTaints() []corev1.Taint {
	return ProblemTaints(n.Node, func(t corev1.Taint) bool {
		return slices.ContainsFunc(n.Rules.Selecting(n.Node), func(r *taints.Rule) bool { return IsLeftover(r, n.Node, t) })
	})
}

// Why returns the one reason for which the node is out of service. A repair or a quarantine has priority. Otherwise the reason that
// came first stays for as long as it applies, so the taints during a planned reboot are no fault.
func (n Node) Why(now time.Time) Why {
	problems := n.problemTaints()
	if TakesPods(n.Node, problems) {
		return Why{}
	}
	isNew := !n.Served && len(n.Log.Entries) == 0 && now.Sub(n.CreationTimestamp.Time) < nodemeta.StartupTime
	if isNew && !n.Spec.Unschedulable {
		return joining
	}
	previous := n.Log.previous(now)
	cordon := n.whyCordoned(previous)
	if cordon.Cause == Fault {
		return cordon
	}
	var all []Why
	if n.Spec.Unschedulable {
		all = append(all, cordon)
	}
	if !faults.IsReady(n.Node) {
		all = append(all, NotReady)
	}
	all = append(all, n.whyTainted(problems, previous)...)
	if previous == agentSilent && slices.Contains(all, NotReady) { // the whole node is down, which Kubernetes can notice later
		return NotReady
	}
	hidesFault := previous.Cause == Fault && (slices.Contains(all, NotReady) || slices.Contains(all, agentSilent))
	if hidesFault || slices.Contains(all, previous) {
		return previous
	}
	if all[0].Cause == Fault && !all[0].OfHardware() && previous.Cause != Fault {
		return cmp.Or(n.whyAtWork(previous, now), all[0])
	}
	return all[0]
}

// OfHardware reports whether the reason names a part that is broken or needs service.
func (w Why) OfHardware() bool { return builtin.Reason(w.Reason).Class.OfHardware() }

// whyAtWork returns the rollout that explains a new fault, if any. Packages without an interrupt can break a node that has no cordon.
func (n Node) whyAtWork(previous Why, now time.Time) Why {
	for _, since := range nodemeta.Failures(n.Node) {
		if previous.Cause == Rollout || now.Sub(since) <= spread.SameTime {
			return RolloutFailed
		}
	}
	if n.Labels[nodewrightv1alpha1.StatusLabel] == string(nodewrightv1alpha1.StatusInProgress) {
		return Updating
	}
	return Why{}
}

func (n Node) whyCordoned(previous Why) Why {
	if !n.Spec.Unschedulable {
		return Why{}
	}
	name := n.Annotations[fettlev1alpha1.MaintenanceAnnotation]
	var named, quarantine Why
	for _, m := range n.Maintenances {
		switch {
		case m.Name == name:
			named = OfMaintenance(m)
		case m.Quarantines() && m.Status.NodeUID == n.UID:
			quarantine = OfMaintenance(m)
		}
	}
	nodeWrights, _ := nodemeta.OwnCordon(n.Node)
	hasFailed := func(nodeWright string) bool {
		_, failed := nodemeta.Failures(n.Node)[nodeWright]
		return failed || n.Annotations[nodewrightv1alpha1.StatusKey(nodeWright)] == string(nodewrightv1alpha1.StatusErroring)
	}
	switch {
	case named.Cause == Fault:
		return named
	case quarantine.Cause == Fault:
		return quarantine
	case previous == cordoned && nodemeta.HasForeignCordon(n.Node):
		return cordoned
	case name != "":
		return cmp.Or(named, previous, unknownMaintenance)
	case slices.ContainsFunc(nodeWrights, hasFailed):
		return RolloutFailed
	case len(nodeWrights) > 0, racks.ReasonOf(n.Node).NodeWright() != "":
		return Updating
	case racks.ReasonOf(n.Node) == racks.InProgress:
		return cmp.Or(previous, Updating)
	}
	return cordoned
}

// OfMaintenance returns why a Maintenance takes its node out of service.
func OfMaintenance(m *fettlev1alpha1.Maintenance) Why {
	action := fettlev1alpha1.StepQuarantine
	if at := slices.IndexFunc(m.Spec.Steps, func(s fettlev1alpha1.MaintenanceStep) bool { return maintenance.StepCordons(s.Action()) }); at >= 0 {
		action = m.Spec.Steps[at].Action()
	}
	switch f := maintenance.FaultOf(m); {
	case f != nil:
		return OfTrigger(f)
	case m.Spec.Repair != nil:
		return fault(m.Spec.Repair.Policy + "/" + m.Spec.Repair.Rule)
	case m.Status.Phase == fettlev1alpha1.MaintenanceQuarantined && len(m.Status.Attempts) > 0 && action != fettlev1alpha1.StepQuarantine:
		return WorkFailed
	}
	return Why{Request, string(action)}
}

// OfTrigger returns the fault that a repair rule has matched.
func OfTrigger(t *fettlev1alpha1.Trigger) Why {
	if t.Condition == string(corev1.NodeReady) {
		return NotReady
	}
	return fault(cmp.Or(t.Condition, t.Reason))
}

// whyTainted returns at least one reason if there are problems. A taint that outlasts its condition continues the previous outage.
func (n Node) whyTainted(problems []corev1.Taint, previous Why) (all []Why) {
	record := taints.ReadRecord(n.Node)
	var outlasting Why
	for _, t := range problems {
		switch owners, owned := record[idOf(t)]; {
		case owned:
			outlasting = cmp.Or(previous, ruleNotMet)
			for _, uid := range owners {
				all = append(all, n.whyUnmet(n.Rules.Get(uid), previous)...)
			}
		case t.Key == corev1.TaintNodeNotReady, t.Key == corev1.TaintNodeUnreachable:
			outlasting = cmp.Or(previous, NotReady)
		case strings.HasPrefix(t.Key, kubernetesPrefix):
			all = append(all, fault(t.Key))
		case nodemeta.IsFailedTaint(t): // another taint has the cause
			outlasting = cmp.Or(previous, ruleNotMet)
		case IsRuntimeRequired(t):
			all = append(all, runtimeRequired)
		default:
			all = append(all, tainted)
		}
	}
	if len(all) == 0 && len(problems) > 0 {
		return []Why{outlasting}
	}
	return all
}

// whyUnmet returns the faults for which a rule, which may be nil, taints the node. For a condition of another reporter, that is its type.
func (n Node) whyUnmet(rule *taints.Rule, previous Why) (all []Why) {
	if rule == nil {
		return nil
	}
	for _, required := range rule.Requirements {
		c := cmp.Or(condition(n.Node, required.Type), &corev1.NodeCondition{Status: required.DefaultStatus})
		inconclusive := c.Status == corev1.ConditionUnknown || HasFaultReason(c) && c.Reason == fettlev1alpha1.ReasonFlapping
		switch {
		case c.Status == required.RequiredStatus:
		case inconclusive && previous.Cause == Fault:
			all = append(all, previous)
		case HasFaultReason(c):
			all = append(all, fault(c.Reason))
		case c.Type == corev1.NodeReady:
			all = append(all, NotReady)
		default:
			all = append(all, fault(required.Type))
		}
	}
	if len(all) == 0 && len(rule.Objects) > 0 {
		return []Why{ruleNotMet}
	}
	return all
}

// HasFaultReason reports whether a condition is the agent's, and its reason names a fault.
func HasFaultReason(c *corev1.NodeCondition) bool {
	return c.Status != corev1.ConditionTrue && strings.HasPrefix(string(c.Type), fettlev1alpha1.ConditionPrefix) && validReason.MatchString(c.Reason)
}
