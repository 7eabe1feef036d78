package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/observed"
)

// SoakMessage starts the message of a node that is healthy again, but not yet for long enough.
const SoakMessage = "health is restored and must stay stable"

// defaultGateTimeout is how long a node has to regain its previous health if the gate sets no timeout.
const defaultGateTimeout = 10 * time.Minute

// maxBefore is the maximum number of conditions that an admission records.
const maxBefore = 32

// VerifyInput is the input of Verify. The fields that Input has too mean the same.
type VerifyInput struct {
	Now        time.Time
	Unobserved observed.Gaps
	Node       *corev1.Node
	// Host is the last report of the node's agent, or nil.
	Host *fettlev1alpha1.Host
	// Admission holds the node's conditions from before the work.
	Admission *fettlev1alpha1.Admission
	Gate      *fettlev1alpha1.HealthGate
	// Report is the agent's report on the work. It is nil if no agent took part.
	Report *fettlev1alpha1.WorkProgress
	// Since is when the work finished.
	Since                   time.Time
	AgentSilent, Unreported bool
	// Problem is what else keeps the node from passing the gate, or empty. ProblemEnded is when the last one ended, or zero.
	Problem      string
	ProblemEnded time.Time
}

// Verify runs the health gate for a node whose work has finished. The action is Close once the node has passed. The
// summary has only the phase and the reason to wait.
func Verify(v VerifyInput) Step {
	v.Gate = orDefault(v.Gate)
	m := v.settle()
	if Uncordoned(v.Admission, v.Node) {
		m = m.deferFor(RecordUndrained)
	}
	return m.step()
}

// settle closes the admission of a node whose work is complete, once the node has been as healthy as before for the
// soak time. A node that misses the timeout has failed, but is still released when it recovers. While the node is
// healthy, the timeout is extended by the soak time, which also limits a node that keeps flapping.
func (v *VerifyInput) settle() nextAction {
	problems, since := v.healthProblems()
	soak, timeout := v.gateDurations()
	start := v.settlingSince()
	var soaked time.Duration
	if problems == "" {
		if since.Before(start) {
			since = start
		}
		soaked = since.Add(soak).Sub(v.Now)
		if soaked <= 0 {
			return nextAction{phase: PhaseSettling, action: Close, outcome: fettlev1alpha1.AdmissionSucceeded}
		}
		timeout += soak
		problems = SoakMessage + " for " + soak.String()
	}
	left := v.deadline(start, timeout, since).Sub(v.Now)
	m := noAction(PhaseSettling, AwaitsHealth, problems)
	m.requeueAfter = left
	if left <= 0 {
		m = noAction(PhaseFailed, HealthNotRestored, problems+". The node is released when it recovers, or when the FleetPolicy's health gate ignores the condition")
		m.requeueAfter = soaked
	}
	if soaked > 0 {
		m.requeueAfter = min(m.requeueAfter, soaked)
	}
	return m
}

// deadline returns when the node has failed the gate. An outage changes conditions too, so a node whose last change falls into a
// gap has until the end of that gap.
func (v *VerifyInput) deadline(start time.Time, timeout time.Duration, lastChange time.Time) time.Time {
	deadline := v.Unobserved.Deadline(start, timeout)
	if gapEnd := v.Unobserved.Deadline(lastChange, 0); gapEnd.After(lastChange) && gapEnd.After(deadline) {
		return gapEnd
	}
	return deadline
}

// gateDurations returns the soak time and the timeout of the health gate.
func (v *VerifyInput) gateDurations() (soak, timeout time.Duration) {
	if v.Gate.Soak != nil {
		soak = v.Gate.Soak.Duration
	}
	return soak, GateTime(v.Gate)
}

// GateTime returns how long a node has to become healthy after its work, and how long objects have to become ready
// after a batch. gate may be nil.
func GateTime(gate *fettlev1alpha1.HealthGate) time.Duration {
	if gate == nil || gate.Timeout == nil {
		return defaultGateTimeout
	}
	return gate.Timeout.Duration
}

// settlingSince returns when the health gate started for the node, clamped between the admission and the current time.
func (v *VerifyInput) settlingSince() time.Time {
	at := v.Since
	if at.Before(v.Admission.Picked.Time) {
		at = v.Admission.Picked.Time
	}
	if at.After(v.Now) {
		at = v.Now
	}
	return at
}

// HealthProblems describes what keeps a node from passing the health gate, or returns "".
func HealthProblems(v VerifyInput) string {
	v.Gate = orDefault(v.Gate)
	problems, _ := v.healthProblems()
	return problems
}

// healthProblems describes what is worse than before the work. It also returns the last transition time of the gated
// conditions.
func (v *VerifyInput) healthProblems() (why string, since time.Time) {
	var all, pending []string
	if since = v.ProblemEnded; v.Problem != "" {
		all = append(all, v.Problem)
	}
	if v.AgentSilent {
		all = append(all, "the node's agent stopped reporting")
	}
	if Rebooted(v.Report) {
		if now := v.Node.Status.NodeInfo.BootID; now == "" || now == v.Report.Interrupt.BootIDBefore {
			all = append(all, "the kubelet has not reported a new boot ID yet")
		}
		if v.Unreported {
			all = append(all, "the agent has not reported the node's health since the reboot")
		}
	}
	for _, e := range v.expected() {
		now, is := conditionOf(v.Node, e.conditionType)
		if is && now.LastTransitionTime.After(since) {
			since = now.LastTransitionTime.Time
		}
		switch status := v.unverified(e.conditionType); {
		case status == fettlev1alpha1.VerificationPending:
			pending = append(pending, e.conditionType)
			continue
		case status != "" && e.unmet(now, is) == "": // the Node may lag behind the HostWork
			now.Status, is = corev1.ConditionStatus(status), true
		}
		if problem := e.unmet(now, is); problem != "" {
			all = append(all, problem)
		}
	}
	all = append(all, v.Regressions()...)
	if v.LostGPUOffer() {
		all = append(all, "the node offers pods no GPUs, but did before; check the pod of its device plugin or DRA driver, and that DRA has CDI in the runtime")
	}
	if len(pending) > 0 {
		all = append(all, "waiting for new check results for "+strings.Join(pending, ", "))
	}
	return strings.Join(all, "; "), since
}

// unverified returns the status that the agent lists for a condition after the work, or "" if it does not list it.
func (v *VerifyInput) unverified(conditionType string) string {
	if v.Report == nil {
		return ""
	}
	for _, c := range v.Report.Unverified {
		if c.Type == conditionType {
			return c.Status
		}
	}
	return ""
}

// Rebooted reports whether the agent has reported a completed reboot. progress may be nil.
func Rebooted(progress *fettlev1alpha1.WorkProgress) bool {
	if progress == nil {
		return false
	}
	i := progress.Interrupt
	return i != nil && i.Type == nodewrightv1alpha1.InterruptReboot && i.State == stateComplete && i.BootIDBefore != ""
}

const stateComplete nodewrightv1alpha1.State = "complete"

// expectation is a condition that must be no worse than before the work.
type expectation struct {
	conditionType string
	// before is the status before the work, or empty if the condition did not exist.
	before string
}

// expected returns the conditions that the gate checks.
func (v *VerifyInput) expected() []expectation {
	var all []expectation
	for _, b := range v.Admission.Before {
		if gated(v.Gate, b.Type) {
			all = append(all, expectation{b.Type, b.Status})
		}
	}
	for _, kind := range v.Gate.Conditions {
		known := slices.ContainsFunc(all, func(e expectation) bool { return e.conditionType == kind })
		_, exists := conditionOf(v.Node, kind)
		mustBeHealthy := faults.MustExist(kind) || exists && faults.HealthyStatus(kind) != ""
		if !known && mustBeHealthy && !slices.Contains(v.Gate.Ignore, kind) {
			all = append(all, expectation{conditionType: kind})
		}
	}
	return all
}

// orDefault returns the gate that applies without a FleetPolicy if gate is nil: Ready and the agent's conditions.
func orDefault(gate *fettlev1alpha1.HealthGate) *fettlev1alpha1.HealthGate {
	if gate == nil {
		return &fettlev1alpha1.HealthGate{}
	}
	return gate
}

func gated(gate *fettlev1alpha1.HealthGate, kind string) bool {
	switch {
	case slices.Contains(gate.Ignore, kind):
		return false
	case kind == string(corev1.NodeReady):
		return true
	case len(gate.Conditions) > 0:
		return slices.Contains(gate.Conditions, kind)
	case kind == fettlev1alpha1.ConditionNoServiceNeeded: // a fan that fails during a drain is not the fault of the work
		return false
	}
	return strings.HasPrefix(kind, fettlev1alpha1.ConditionPrefix)
}

// unmet describes how a condition is worse than expected, or returns "".
func (e expectation) unmet(now corev1.NodeCondition, is bool) string {
	status := string(now.Status)
	switch {
	case !is:
		status = string(corev1.ConditionUnknown)
	case now.Reason == fettlev1alpha1.ReasonAgentSilent:
		return e.conditionType + " is unknown because the agent stopped reporting"
	case now.Reason == fettlev1alpha1.ReasonGPUsNeverTested: // Regressions has the other checks of the condition
		return ""
	}
	before := e.before
	switch {
	case before == "":
		before = string(faults.HealthyStatus(e.conditionType))
	case faults.HealthyStatus(e.conditionType) != "":
	case before == string(corev1.ConditionUnknown):
		return ""
	default: // the healthy status of this type is not known
		if status == before {
			return ""
		}
		return fmt.Sprintf("%s is %s, and was %s before", e.conditionType, status, before)
	}
	if healthRank(e.conditionType, status) >= healthRank(e.conditionType, before) {
		return ""
	}
	if e.before == "" {
		return fmt.Sprintf("%s is %s", e.conditionType, status)
	}
	return fmt.Sprintf("%s is %s, and was %s before", e.conditionType, status, before)
}

func conditionOf(node *corev1.Node, kind string) (corev1.NodeCondition, bool) {
	for _, c := range node.Status.Conditions {
		if string(c.Type) == kind {
			return c, true
		}
	}
	return corev1.NodeCondition{}, false
}

// Before returns the node's conditions, failing checks and device shortages to record in an admission. The health gate
// compares the node with them after the work. host may be nil.
func Before(node *corev1.Node, host *fettlev1alpha1.Host, gate *fettlev1alpha1.HealthGate) []fettlev1alpha1.ConditionBefore {
	var all []fettlev1alpha1.ConditionBefore
	for _, c := range node.Status.Conditions {
		kind := string(c.Type)
		if kind != string(corev1.NodeReady) && !gated(orDefault(gate), kind) || len(all) == maxBefore {
			continue
		}
		status := string(corev1.ConditionUnknown)
		if c.Status == corev1.ConditionTrue || c.Status == corev1.ConditionFalse {
			status = string(c.Status)
		}
		all = append(all, fettlev1alpha1.ConditionBefore{Type: kind, Status: status})
	}
	if len(all) > 0 {
		all[0].Host = hostHealth(node, host)
	}
	return all
}

// Finished reports whether a package has completed its last stage.
func Finished(p nodewrightv1alpha1.PackageStatus) bool {
	return p.State == stateComplete && !p.InterruptPending && (p.Stage == "config" || p.Stage == "post-interrupt")
}
