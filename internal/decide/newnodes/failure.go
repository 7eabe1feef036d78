package newnodes

import (
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/observed"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

const (
	// FailureAnnotation has the Failure of a node.
	FailureAnnotation = "fettle.dev/startup-failure"
	// FailureTime is how long a Failure must last before the node gets the taint.
	FailureTime = 10 * time.Minute
	// MaxExtra limits the nodes of one NodePool for which IsExtra is true.
	MaxExtra = 3
)

// Failure is why a node that Karpenter waits for does not start. The zero value means none. Later releases must be able to read it.
type Failure struct {
	// Since is when the controller first saw the node fail. A change of the cause does not move it.
	Since time.Time `json:"since"`
	// Either NodeWright is set, or Rule and the Reason of the fault.
	NodeWright string `json:"nodeWright,omitempty"`
	Rule       string `json:"rule,omitempty"`
	Reason     string `json:"reason,omitempty"`
}

// String describes the cause.
func (f Failure) String() string {
	if f.NodeWright != "" {
		return "NodeWright " + f.NodeWright + " has failed"
	}
	return "rule " + f.Rule + " is not met because of " + f.Reason
}

// ReadFailure returns the recorded failure of a node. A malformed record has none.
func ReadFailure(node *corev1.Node) (f Failure) {
	if value := node.Annotations[FailureAnnotation]; value == "" || json.Unmarshal([]byte(value), &f) != nil {
		return Failure{}
	}
	return f
}

// IsTainted reports whether a node has the taint of a failure.
func IsTainted(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, nodemeta.IsFailedTaint)
}

// IsExtra reports whether Fettle makes Karpenter launch another node in place of this new one.
func IsExtra(node *corev1.Node) bool {
	_, cordoned := nodemeta.OwnCordon(node)
	return IsTainted(node) || cordoned && nodemeta.IsUninitialized(node)
}

// Startup is the input of Decide.
type Startup struct {
	// Node has the taints and annotations that rules and work require.
	Node *corev1.Node
	// Host may be nil.
	Host       *fettlev1alpha1.Host
	Rules      *taints.Rules
	Work       nodemeta.Desired
	Settings   nodemeta.Settings
	Unobserved observed.Gaps
}

// Decide returns the failure that the node must record, and whether it must have the taint.
func (s Startup) Decide(now time.Time) (_ Failure, tainted bool) {
	if !nodemeta.IsUninitialized(s.Node) {
		return Failure{}, false
	}
	recorded := ReadFailure(s.Node)
	if s.Node.DeletionTimestamp != nil {
		return recorded, IsTainted(s.Node)
	}
	f := s.failedPackage(recorded)
	if f == (Failure{}) {
		f = s.failedRule(recorded)
	}
	if f == (Failure{}) {
		return f, false
	}
	f.Since = recorded.Since
	if f.Since.IsZero() {
		f.Since = now.UTC().Truncate(time.Second)
	}
	due := !now.Before(s.Unobserved.Deadline(f.Since, FailureTime))
	return f, IsTainted(s.Node) || due && s.Work.MayLaunch()
}

func (s Startup) knowsRollouts() bool { return s.Work.Evaluated || len(s.Work.NodeWrights) > 0 }

// failedPackage returns a failed NodeWright that keeps pods off: it is required, precedes a required one, or keeps the node closed.
func (s Startup) failedPackage(recorded Failure) (f Failure) {
	switch {
	case s.Settings.RepellingTaint(s.Node) == "":
		return f
	case !s.knowsRollouts():
		return Failure{NodeWright: recorded.NodeWright}
	}
	unprepared := s.Settings.Tainted(s.Node) && slices.ContainsFunc(s.Work.NodeWrights, func(w nodemeta.NodeWright) bool { return w.RuntimeRequired && !w.Complete })
	for _, w := range s.Work.NodeWrights {
		failed := w.Status == nodewrightv1alpha1.StatusErroring && !w.Deleting && !s.awaitsDriver(w)
		if failed && (unprepared || w.Cordoned) {
			f.NodeWright = max(f.NodeWright, w.Name) // they are in any order
		}
	}
	return f
}

// awaitsDriver reports whether no package has failed, and a driver is missing. The node passes the health gate by itself once the
// driver's pod runs, and the taint could keep that pod off.
func (s Startup) awaitsDriver(w nodemeta.NodeWright) bool {
	for _, p := range w.Packages {
		if !planner.Finished(p) {
			return false
		}
	}
	return len(w.Packages) > 0 && slices.ContainsFunc(s.Node.Status.Conditions, func(c corev1.NodeCondition) bool { return builtin.Reason(c.Reason).DriverPending() })
}

// failedRule returns a fault for which an enforced rule keeps pods off. A lack of reports causes no taint, and removes none.
func (s Startup) failedRule(recorded Failure) (kept Failure) {
	silent := hoststatus.BelongsTo(s.Host, s.Node) && (hoststatus.IsUnknown(s.Host) || hoststatus.IsOverdue(s.Host))
	for _, rule := range s.Rules.Selecting(s.Node) {
		if rule.Frozen || !s.isRepelledBy(rule) {
			continue
		}
		for _, required := range rule.Requirements {
			switch c := s.condition(required.Type); {
			case c.Status == required.RequiredStatus:
			case silent, c.Status == corev1.ConditionUnknown:
				if IsTainted(s.Node) && recorded.Rule == rule.Name {
					kept = recorded
				}
			default:
				if reason := s.faultOf(c); reason != "" {
					return Failure{Rule: rule.Name, Reason: reason}
				}
			}
		}
	}
	return kept
}

func (s Startup) isRepelledBy(rule *taints.Rule) bool {
	for id, owners := range taints.ReadRecord(s.Node) {
		if id.Effect != corev1.TaintEffectPreferNoSchedule && slices.Contains(owners, rule.UID) {
			return true
		}
	}
	return false
}

func (s Startup) condition(conditionType string) corev1.NodeCondition {
	for _, c := range s.Node.Status.Conditions {
		if string(c.Type) == conditionType {
			return c
		}
	}
	return corev1.NodeCondition{}
}

// faultOf returns the reason of a fault that the agent reports in a condition, or "". The condition itself names only one.
func (s Startup) faultOf(c corev1.NodeCondition) string {
	if capacity.HasFaultReason(&c) && !s.mayBeInstalling(c.Reason) {
		return c.Reason
	}
	for _, check := range faults.Of(s.Node, s.Host).Checks {
		feeds := c.Type != "" && check.Condition == string(c.Type) || c.Type == fettlev1alpha1.ConditionHealthy
		if feeds && check.Status == faults.CheckFatal && !s.mayBeInstalling(check.Reason) {
			return check.Reason
		}
	}
	return ""
}

// mayBeInstalling reports whether software that is still being installed can explain a reason.
func (s Startup) mayBeInstalling(reason string) bool {
	if builtin.IsGPUHardware(reason) {
		return false
	}
	inProgress := slices.ContainsFunc(s.Work.NodeWrights, func(w nodemeta.NodeWright) bool { return w.Status == nodewrightv1alpha1.StatusInProgress })
	if !s.knowsRollouts() {
		inProgress = s.Node.Labels[nodewrightv1alpha1.StatusLabel] == string(nodewrightv1alpha1.StatusInProgress)
	}
	return inProgress || nodemeta.ForeignSign(s.Node) != "" || builtin.Reason(reason).DriverPending()
}
