package planner

import (
	"cmp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// AdmissionTime is how long an admission permits disruptive work to start. An admission in use is renewed when a third
// of this time remains.
const AdmissionTime = 2 * time.Hour

// Next returns the state of a NodeWright on a node and the next action. It is stateless: the result is the same if the
// caller loses its state between two actions or repeats an action.
func Next(c Input) Step {
	n := newNodeView(c)
	m := n.decide()
	return Step{Summary: n.summarize(m), Action: m.action, Outcome: m.outcome, Unprotected: n.drain.protectionExpired(), Parked: m.parked, RequeueAfter: max(m.requeueAfter, 0)}
}

// PhaseOf returns the phase of a plan with an admission, as far as the HostWork shows it. Timeouts and protected pods do
// not count. progress may be nil.
func PhaseOf(planned *fettlev1alpha1.PlannedWork, progress *fettlev1alpha1.WorkProgress) Phase {
	n := newNodeView(Input{Wanted: planned, Planned: planned, Progress: progress, Protected: &DrainProgress{}})
	switch {
	case n.admission.Outcome == fettlev1alpha1.AdmissionSucceeded:
		return PhaseComplete
	case n.aborted() || n.agentFailed():
		return PhaseFailed
	}
	return n.phase()
}

// AwaitsInterrupt reports whether a node is drained and has not started its interrupt. progress may be nil.
func AwaitsInterrupt(planned *fettlev1alpha1.PlannedWork, progress *fettlev1alpha1.WorkProgress) bool {
	n := newNodeView(Input{Planned: planned, Progress: progress})
	if !n.drained() || n.complete() || n.agentFailed() {
		return false
	}
	if n.reported == nil || n.reported.Interrupt == nil || n.reported.Interrupt.AdmissionID != n.admission.ID {
		return true
	}
	return !n.interrupting() && n.reported.Interrupt.State != stateComplete
}

// nodeView is an Input with the values that derive directly from it.
type nodeView struct {
	*Input
	// admission is the node's current or last admission, or nil. open is true if it has no outcome yet.
	admission *fettlev1alpha1.Admission
	open      bool
	// reported is the agent's progress under that admission, or nil. current is true if it refers to the planned
	// revision.
	reported *fettlev1alpha1.WorkProgress
	current  bool
	drain    DrainInput
}

func newNodeView(c Input) *nodeView {
	n := &nodeView{Input: &c}
	if c.Planned == nil || c.Planned.Admission == nil {
		return n
	}
	n.admission = c.Planned.Admission
	n.drain = DrainInput{
		Now: c.Now, Unobserved: c.Unobserved, Admission: n.admission, Drain: c.Drain, Protected: c.Protected,
		Barrier: c.Barrier, Timeout: c.DrainTimeout, OnTimeout: c.OnTimeout, Paused: c.DrainPaused, Wait: c.DrainWait,
	}
	n.open = n.admission.Outcome == ""
	if p := c.Progress; p != nil && p.UID == c.Planned.UID && p.AdmissionID == n.admission.ID {
		n.reported = p
		n.current = p.Revision == c.Planned.Revision
	}
	return n
}

// nextAction is the next action for a node, with the reason if the node waits.
type nextAction struct {
	phase           Phase
	action          Action
	outcome         string
	requeueAfter    time.Duration
	reason, message string
	wait            Wait
	blocked         []string
	parked          ParkingState
}

// waitingFor returns m with the reason and the message of w.
func (m nextAction) waitingFor(w Wait) nextAction {
	m.wait = w
	m.reason = string(w.Reason)
	m.message = w.Message()
	return m
}

func (m nextAction) step() Step {
	summary := NodeSummary{Phase: m.phase, Reason: m.reason, Message: m.message, Wait: m.wait, Blocked: m.blocked}
	return Step{Summary: summary, Action: m.action, Parked: m.parked, Outcome: m.outcome, RequeueAfter: max(m.requeueAfter, 0)}
}

func actionOf(s Step) nextAction {
	return nextAction{
		phase: s.Summary.Phase, action: s.Action, outcome: s.Outcome, requeueAfter: s.RequeueAfter,
		reason: s.Summary.Reason, message: s.Summary.Message, wait: s.Summary.Wait, blocked: s.Summary.Blocked, parked: s.Parked,
	}
}

// decide returns the next action. A removed cordon and a changed hold are recorded before any other action under the
// admission. Neither changes whether the node has failed.
func (n *nodeView) decide() nextAction {
	m := n.firstAction()
	if n.current && n.Wanted != nil && n.Planned.Revision == n.Wanted.Revision {
		m = n.drain.failIfTimedOut(m)
	}
	switch {
	case n.open && Uncordoned(n.admission, n.Node):
		return m.deferFor(RecordUndrained)
	case n.open && !n.obsolete() && m.outcome != fettlev1alpha1.AdmissionWithdrawn && n.Planned.Hold != string(n.Stop):
		return m.deferFor(Update)
	}
	return m
}

// deferFor replaces m with an action that must be written first. It preserves a failure.
func (m nextAction) deferFor(action Action) nextAction {
	if m.phase != PhaseFailed {
		return nextAction{phase: m.phase, action: action}
	}
	m.action = action
	m.outcome = ""
	m.requeueAfter = 0
	return m
}

// firstAction returns the most urgent action.
func (n *nodeView) firstAction() nextAction {
	switch {
	case n.open && n.obsolete() && n.awaitsChecks():
		return nextAction{phase: PhaseSettling, action: NoAction, reason: AwaitsHealth, message: "waiting for new check results", requeueAfter: n.untilChecksTimeOut()}
	case n.open && (n.obsolete() || n.becameDisruptive() || n.cannotAcknowledge() || n.yields() || n.leavesQuarantined()):
		return nextAction{phase: n.phase(), action: Close, outcome: fettlev1alpha1.AdmissionWithdrawn}
	case n.withdrawing(), n.finishesLiveStep():
		return n.failUnlessAgentReturns(noAction(PhaseWorking, Withdrawn, "waiting for running work to finish"))
	case n.Wanted == nil && n.damage() != "":
		return noAction(PhaseFailed, HealthNotRestored, n.damage())
	case n.Wanted == nil, n.succeeded(), !n.open && len(n.Wanted.Packages) == 0:
		return nextAction{phase: PhaseComplete, action: NoAction}
	case n.aborted():
		return noAction(PhaseFailed, cmp.Or(n.admission.Reason, DrainTimeout), abortedMessage)
	case !n.open:
		return noAction(PhaseIdle, string(n.Stop), "")
	case n.Planned.Revision != n.Wanted.Revision:
		return nextAction{phase: n.phase(), action: Update}
	case n.agentFailed():
		return noAction(PhaseFailed, cmp.Or(n.reported.Reason, PackageFailed), n.reported.Message)
	case n.mustStopClock():
		return nextAction{phase: n.phase(), action: RecordClockStop}
	case n.Foreign != "" && (n.complete() || n.current && n.reported.NeedsAdmission):
		return noAction(n.phase(), "", "").waitingFor(Wait{OtherController, n.Foreign})
	case n.complete():
		return n.settleUnlessStopped()
	case n.AgentSilent && n.Stop == PlaceTaken: // its failure can be the cause of that hold
		return n.waitForAgent()
	case n.stopped() && n.Stop == n.Guard.Reason:
		return noAction(n.phase(), "", "").waitingFor(n.Guard)
	case n.stopped():
		return noAction(n.phase(), string(n.Stop), "")
	case n.AgentSilent:
		return n.waitForAgent()
	case n.Rejected != "":
		return noAction(n.phase(), n.Rejected, n.RejectedMessage)
	case n.current && n.reported.NeedsAdmission:
		return nextAction{phase: n.phase(), action: Replace}
	case n.current && n.drain.waitExpired() && n.phase() == PhaseProtecting: // do not renew the admission of a failed node
		return n.drain.waitForProtected()
	case n.untilRenewal() <= 0:
		return n.renew()
	}
	return n.proceed()
}

// renew extends the admission. A node that waits for its protected pods goes on showing that, and leaving the budget to urgent work.
func (n *nodeView) renew() nextAction {
	m := n.proceed()
	if m.parked != ParkedForPods {
		return nextAction{phase: n.phase(), action: Renew}
	}
	m.action = Renew
	m.requeueAfter = 0
	return m
}

// proceed drains the node, or waits for its agent.
func (n *nodeView) proceed() nextAction {
	if n.needsDrain() && n.current && !n.admission.Drained {
		return actionOf(Drain(n.drain))
	}
	m := noAction(n.phase(), "", "")
	if n.current {
		m.reason = n.reported.Reason
		m.message = n.reported.Message
	}
	m.requeueAfter = n.untilRenewal()
	return m
}

func noAction(phase Phase, reason, message string) nextAction {
	return nextAction{phase: phase, action: NoAction, reason: reason, message: message}
}

// obsolete reports whether the plan is no longer wanted, or belongs to another NodeWright with the same name.
func (n *nodeView) obsolete() bool { return n.Wanted == nil || n.Wanted.UID != n.Planned.UID }

// unable returns why the node cannot start any work, or the zero Wait.
func (n *nodeView) unable() Wait {
	switch {
	case n.Quarantined && !n.open:
		return Wait{Reason: NodeQuarantined}
	case n.AgentSilent || n.AgentAbsent:
		return Wait{Reason: NoAgent}
	case n.Rejected != "":
		return Wait{HostWorkUnavailable, strings.TrimSuffix(n.Rejected+": "+n.RejectedMessage, ": ")}
	}
	return Wait{}
}

// cannotAcknowledge reports whether the agent has not acknowledged the admission and cannot, so that another node may have the slot. A
// node on which work may have started keeps its slot, because that work may be what stopped the agent.
func (n *nodeView) cannotAcknowledge() bool {
	return (n.AgentSilent || n.Rejected != "") && n.reported == nil && !n.admission.Drained && !(NodeSummary{Packages: n.packages()}).Started()
}

// yields reports whether the node is released instead of being drained. Work that has started on a drained node runs to its end.
func (n *nodeView) yields() bool {
	return (n.Yield || n.lostExemption() || n.brokeUntouched()) && n.awaitsDrain() && !n.stopped()
}

// awaitsDrain reports whether the work cannot continue before the node is drained.
func (n *nodeView) awaitsDrain() bool {
	return n.open && n.needsDrain() && !n.admission.Drained && !n.interrupting() && !n.agentFailed()
}

// lostExemption reports whether the node was admitted before it had ever served, and so without a check of the cluster budget, and
// has taken pods since. Work whose drain has begun continues.
func (n *nodeView) lostExemption() bool {
	wasExempt := n.open && n.Node != nil && n.admission.Picked.Time.Before(nodemeta.ServedFrom(n.Node))
	return wasExempt && n.Node.Annotations[nodewrightv1alpha1.CordonAnnotation(n.Planned.NodeWright)] == ""
}

// becameDisruptive reports whether the node was admitted for work without an interrupt, and so without a check of the
// cluster budget, but the wanted work has one. The node must be admitted again.
func (n *nodeView) becameDisruptive() bool {
	return !n.admission.Drained && n.Planned.Revision != n.Wanted.Revision && interrupts(n.Wanted) && !interrupts(n.Planned)
}

func interrupts(work *fettlev1alpha1.PlannedWork) bool {
	for i := range work.Packages {
		if spec := &work.Packages[i].Spec; spec.Interrupt != nil || len(spec.ConfigInterrupts) > 0 {
			return true
		}
	}
	return false
}

// withdrawing reports whether the admission was withdrawn while disruptive work that started under it may still run.
func (n *nodeView) withdrawing() bool {
	if n.Quarantined && n.AgentSilent { // it can be switched off for weeks
		return false
	}
	return n.admission != nil && n.admission.Outcome == fettlev1alpha1.AdmissionWithdrawn && (n.admission.Drained || n.interrupting()) &&
		(n.reported == nil || !n.reported.Ended)
}

// drained reports whether the agent may interrupt the node.
func (n *nodeView) drained() bool { return n.open && n.admission.Drained }

// interrupting reports whether an interrupt is running. It runs to completion even if the node is no longer drained.
func (n *nodeView) interrupting() bool {
	return n.reported != nil && n.reported.Interrupt != nil && n.reported.Interrupt.State == stateInProgress
}

// succeeded reports whether the wanted work is complete and the node passed the health gate.
func (n *nodeView) succeeded() bool {
	return n.admission != nil && n.admission.Outcome == fettlev1alpha1.AdmissionSucceeded && !n.obsolete() &&
		n.Planned.Revision == n.Wanted.Revision && n.complete()
}

// aborted reports whether the node was released before the wanted work was complete.
func (n *nodeView) aborted() bool {
	return n.admission != nil && n.admission.Outcome == fettlev1alpha1.AdmissionAborted && !n.obsolete() && n.Planned.Revision == n.Wanted.Revision
}

// mustStopClock reports whether a clock runs although the drain is paused.
func (n *nodeView) mustStopClock() bool {
	runs := n.drain.clockRuns() && !n.complete()
	listsPodsFirst := !n.stopped() && n.drain.drainExpiredUnchecked()
	return runs && n.drainPaused() && !listsPodsFirst
}

// drainPaused reports whether the drain is paused for a reason other than its pods.
func (n *nodeView) drainPaused() bool {
	return n.stopped() || n.DrainPaused || n.AgentSilent || n.Rejected != ""
}

// complete reports whether the agent has completed the plan.
func (n *nodeView) complete() bool {
	return n.current && n.reported.Status == nodewrightv1alpha1.StatusComplete
}

// agentFailed reports whether a part of the plan failed permanently on the agent.
func (n *nodeView) agentFailed() bool {
	return n.current && n.reported.Status == nodewrightv1alpha1.StatusErroring
}

// stopped reports whether no new work may start. A node that has completed its work may pass the health gate even if it
// is on hold because of other nodes or a fleet-wide pause.
func (n *nodeView) stopped() bool {
	mayFinish := n.Stop == Halted || n.Stop == PlaceTaken || n.Stop == FleetPaused
	return n.Stop != "" && (!mayFinish || !n.complete())
}

// needsDrain reports whether the agent was waiting for a drain in its last report.
func (n *nodeView) needsDrain() bool { return n.reported != nil && n.reported.NeedsDrain }

// cordoned reports whether the node should be cordoned. That is the case from the first request for disruptive work
// until the admission is over.
func (n *nodeView) cordoned() bool {
	if n.Node != nil && StaysSchedulable(n.Node) {
		return false
	}
	return n.admission != nil && (n.open && (n.needsDrain() && !n.cordonDeferred() || n.admission.Drained || n.keepsCordon()) || n.withdrawing())
}

// StaysSchedulable reports whether a node is ignored and has no cordon, so that no rollout may cordon it.
func StaysSchedulable(node *corev1.Node) bool {
	return !nodemeta.IsClosed(node) && nodewrightv1alpha1.IsIgnored(node.Labels)
}

// keepsCordon reports whether the node is cordoned and its agent has stopped requesting the drain, as it does while on
// hold.
func (n *nodeView) keepsCordon() bool {
	return n.reported != nil && !n.needsDrain() && n.Node != nil && n.Node.Annotations[nodewrightv1alpha1.CordonAnnotation(n.Planned.NodeWright)] != ""
}

// untilRenewal returns the time until the admission must be renewed.
func (n *nodeView) untilRenewal() time.Duration {
	return n.admission.NotAfter.Sub(n.Now) - AdmissionTime/3
}

// phase returns the phase of an admitted node, ignoring failures.
func (n *nodeView) phase() Phase {
	switch {
	case n.complete():
		return PhaseSettling
	case n.admission.Drained:
		return PhaseWorking
	case !n.needsDrain():
		return PhaseAdmitted
	}
	return n.drain.phase()
}

// cordonDeferred reports whether the node stays schedulable although it needs a drain. A node is never cordoned just to
// have its work withdrawn.
func (n *nodeView) cordonDeferred() bool {
	if n.obsolete() || n.yields() {
		return n.Node != nil && !nodemeta.IsClosed(n.Node)
	}
	return n.drain.waitsBeforeCordon()
}

// settleUnlessStopped is like Verify, but does not release a node while no work may start. A failure is still reported.
func (n *nodeView) settleUnlessStopped() nextAction {
	m := actionOf(Verify(VerifyInput{
		Now: n.Now, Unobserved: n.Unobserved, Node: n.Node, Host: n.Host, Admission: n.admission, Gate: n.Gate, Report: n.reported,
		Since: cmp.Or(n.Settling, n.reported.Since.Time), AgentSilent: n.AgentSilent, Unreported: n.Unreported,
	}))
	if n.stopped() && m.phase != PhaseFailed {
		m.action = NoAction
		m.outcome = ""
		m.reason = string(n.Stop)
		m.message = ""
		if n.Stop == n.Guard.Reason {
			return m.waitingFor(n.Guard)
		}
	}
	return m
}
