package planner

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// Work can be withdrawn after it has changed a node, for example when its NodeWright is recreated. The node's health from
// before that work, its baseline, then has to outlive the admission. Otherwise the next admission would accept the damage.

// RebootTime is how long a node may be down for a reboot.
const RebootTime = 15 * time.Minute

// returnTimeout is how long the agent may be silent after a stage has started.
const returnTimeout = 30 * time.Minute

// touched reports whether a stage may have changed the node under the open admission.
func (n *nodeView) touched() bool {
	if !n.open || n.reported == nil {
		return n.drained()
	}
	running := slices.ContainsFunc(n.reported.Packages, func(p fettlev1alpha1.PackageProgress) bool { return isStarted(p.PackageStatus) })
	ended := n.complete() || n.agentFailed()
	return n.admission.Drained || running || ended
}

// runsLive reports whether stages may run without a drain. The agent batches their progress, so its report can be behind.
func (n *nodeView) runsLive() bool { return n.open && !interrupts(n.Planned) }

// finishesLiveStep reports whether a step may still run under the withdrawn admission of a deleted NodeWright. The baseline must
// outlast it. The node has no cordon, so nothing waits for a silent agent.
func (n *nodeView) finishesLiveStep() bool {
	isWithdrawn := n.admission != nil && n.admission.Outcome == fettlev1alpha1.AdmissionWithdrawn
	if !isWithdrawn || !n.obsolete() || len(n.Baseline) == 0 {
		return false
	}
	return n.reported != nil && !n.reported.Ended && !n.AgentSilent
}

// belongsToBatch reports whether the admission counts for the NodeWright. Withdrawn work does until it ends, also for a successor
// with the same packages, because it may have killed the node.
func (n *nodeView) belongsToBatch() bool {
	if !n.obsolete() {
		return true
	}
	return n.withdrawing() && (n.Wanted == nil || versionsOf(n.Wanted) == versionsOf(n.Planned))
}

// versionsOf identifies the packages of a plan and their versions.
func versionsOf(plan *fettlev1alpha1.PlannedWork) string {
	var text []byte
	for i := range plan.Packages {
		text = fmt.Appendln(text, plan.Packages[i].Name, plan.Packages[i].Spec.Version)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// baselineVersions identifies the last work that has followed the baseline.
func (n *nodeView) baselineVersions() string {
	if n.touched() || n.open && len(n.Baseline) == 0 {
		return versionsOf(n.Planned)
	}
	return n.BaselineVersions
}

// ranUnverified reports whether the wanted versions have run under an earlier admission and have not passed the health gate.
func (n *nodeView) ranUnverified() bool {
	return len(n.Baseline) > 0 && n.Wanted != nil && n.BaselineVersions == versionsOf(n.Wanted)
}

// baseline returns what the Node must record, or nil.
func (n *nodeView) baseline(m nextAction) []fettlev1alpha1.ConditionBefore {
	switch {
	case n.touched() && (n.obsolete() || n.skipsRevision() || m.phase == PhaseFailed), n.runsLive() && n.obsolete():
		return n.healthAtAdmission()
	case m.phase == PhaseComplete:
		return nil
	}
	return n.Baseline
}

func (n *nodeView) healthAtAdmission() []fettlev1alpha1.ConditionBefore {
	return slices.DeleteFunc(slices.Clone(n.admission.Before), isObject)
}

// isWorse reports whether the latest results show the node worse than at its admission, after a stage has started.
func (n *nodeView) isWorse() bool {
	return n.Node != nil && n.touched() && HealthProblems(VerifyInput{Now: n.Now, Node: n.Node, Host: n.Host, Admission: n.admission, Gate: n.Gate}) != ""
}

func (n *nodeView) brokeUntouched() bool {
	return n.open && len(n.Baseline) == 0 && !n.touched() && BrokeSince(n.admission, n.Host)
}

// BrokeSince reports whether hardware has broken since an admission, as it can during a long wait for jobs. Work that has not begun
// needs another admission then, or it would be blamed.
func BrokeSince(a *fettlev1alpha1.Admission, host *fettlev1alpha1.Host) bool {
	before := HostBefore(a)
	return before != nil && host != nil && slices.ContainsFunc(hoststatus.Checks(host), func(c fettlev1alpha1.HostCheck) bool {
		known := slices.ContainsFunc(before.Failing, func(b fettlev1alpha1.FailingCheck) bool { return b.Check == c.Check && b.Reason == c.Reason })
		return !known && builtin.ClassOf(c).OfHardware() && (c.Status == faults.CheckFatal || builtin.Reason(c.Reason).Shortage)
	})
}

func isObject(b fettlev1alpha1.ConditionBefore) bool { return strings.HasPrefix(b.Type, objectPrefix) }

// damage describes what is worse than the baseline, or returns "".
func (n *nodeView) damage() string {
	if len(n.Baseline) == 0 {
		return ""
	}
	in := VerifyInput{
		Now: n.Now, Node: n.Node, Host: n.Host, Admission: &fettlev1alpha1.Admission{Before: n.Baseline}, Gate: n.Gate,
		AgentSilent: n.AgentSilent, Unreported: n.Unreported,
	}
	if n.reported != nil {
		in.Report = &fettlev1alpha1.WorkProgress{Interrupt: n.reported.Interrupt}
	}
	return HealthProblems(in)
}

// awaitsChecks reports whether the agent is about to report the node's health after complete work.
func (n *nodeView) awaitsChecks() bool {
	pending := func(c fettlev1alpha1.UnverifiedCondition) bool { return c.Status == fettlev1alpha1.VerificationPending }
	if !n.complete() || n.AgentSilent || n.untilChecksTimeOut() <= 0 {
		return false
	}
	return slices.ContainsFunc(n.reported.Unverified, pending)
}

func (n *nodeView) untilChecksTimeOut() time.Duration {
	return n.Unobserved.Deadline(cmp.Or(n.Settling, n.Now), GateTime(n.Gate)).Sub(n.Now)
}

// keepsFailedCordon reports whether the node stays cordoned because of earlier work. A person may uncordon it.
func (n *nodeView) keepsFailedCordon() bool {
	if len(n.Baseline) == 0 || !n.HasCordon || n.succeeded() {
		return false
	}
	awaitsGate := n.Wanted != nil && len(n.Wanted.Packages) > 0 && !n.aborted()
	return awaitsGate || n.damage() != ""
}

// waitForAgent waits for a silent agent. A node that does not return after a stage has started has failed.
func (n *nodeView) waitForAgent() nextAction {
	m := noAction(n.phase(), AgentSilent, "the node's agent stopped reporting")
	if !n.touched() {
		return m
	}
	return n.failUnlessAgentReturns(m)
}

// failUnlessAgentReturns returns a failure once the agent has been silent for returnTimeout, and m otherwise.
func (n *nodeView) failUnlessAgentReturns(m nextAction) nextAction {
	if n.Host == nil {
		return m
	}
	ready := apimeta.FindStatusCondition(n.Host.Status.Conditions, fettlev1alpha1.HostReady)
	if ready == nil || ready.Status != metav1.ConditionUnknown {
		return m
	}
	m.requeueAfter = n.Unobserved.Deadline(ready.LastTransitionTime.Time, returnTimeout).Sub(n.Now)
	if m.requeueAfter <= 0 {
		return noAction(PhaseFailed, HealthNotRestored, "the node's agent has not reported for "+returnTimeout.String()+" since the work started")
	}
	return m
}
