package why

import (
	"cmp"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons"
)

const waitsFor = "waits for"

// explainWork explains each NodeWright that is not complete on the node.
func (e *nodeExplainer) explainWork() {
	var pausedBefore *nodewrightv1alpha1.NodeWright
	for _, nw := range e.OrderedNodeWrights() {
		w, admission := e.NodeWork(nw, e.work)
		selected, on := fleet.Selects(nw, e.node), fleet.StatusOnNode(nw, e.node)
		switch {
		case admission != nil && w.Phase != fleet.PhaseComplete:
			e.refine(nw, &w)
			e.linkWork("rollout", nw.Name, &w)
			e.explainStops(nw, pausedBefore)
			e.explainAdmitted(nw, &w, w.Node)
			if w.Reason == planner.HealthNotRestored && strings.Contains(w.Message, "nodeagent inventory accept") {
				e.offerOnHost(rankFallback, "If the hardware was changed on purpose, accept it", "inventory", "accept")
			}
			if w.Phase == fleet.PhaseDraining && len(w.Blockers) == 0 { // the pods may be unreadable, or a webhook refuses
				e.explainWaits(nw, status.DrainBlocked)
			}
			if w.Phase == fleet.PhaseDraining && len(w.Blockers) == 0 && racks.Of(e.node) != "" {
				e.explainWaits(nw, status.PolicyHolds)
			}
			if w.Phase == fleet.PhaseFailed && !nodewrightv1alpha1.IsIgnored(e.node.Labels) {
				e.actSkip(w.Node)
			}
			if w.Phase == fleet.PhaseFailed {
				e.explainWaits(nw, status.Halted)
			}
		case selected && !e.completeOnNode(nw, on, admission != nil):
			e.link("rollout", nw.Name, "", "has not started on this node")
			if !e.explainStops(nw, pausedBefore) {
				e.explainIdle(nw)
			}
		}
		if selected && pausedBefore == nil && nodewrightv1alpha1.IsPaused(nw.Annotations) && !nodewrightv1alpha1.IsDisabled(nw.Annotations) {
			pausedBefore = nw
		}
	}
	if s := &e.work.Status; s.Reason != "" && len(e.work.Spec.Work) > 0 {
		e.link("agent", "", s.Reason, "cannot run packages%s", fleet.Detail(s.Message))
		e.offerAgentStatus()
	}
}

// completeOnNode reports whether a NodeWright has no work for a node that is not admitted.
func (e *nodeExplainer) completeOnNode(nw *nodewrightv1alpha1.NodeWright, on nodewrightv1alpha1.Status, succeeded bool) bool {
	if _, listed := nw.Status.NodeStatus[e.node.Name]; listed {
		return on == nodewrightv1alpha1.StatusComplete
	}
	if !succeeded {
		return nw.Status.Status == nodewrightv1alpha1.StatusComplete
	}
	planned, _ := fleet.PlanOf(nw, e.work) // a node that waits for a new version still has the plan of the old one
	return fleet.HasCurrentVersions(nw, planned)
}

// refine asks the planner what the health gate waits for, which needs the Node.
func (e *nodeExplainer) refine(nw *nodewrightv1alpha1.NodeWright, w *fleet.NodeWork) {
	if w.Reason != planner.AwaitsHealth && w.Reason != planner.HealthNotRestored {
		return
	}
	planned, progress := fleet.PlanOf(nw, e.work)
	input := planner.Input{Now: e.Now, Node: e.node, Wanted: planned, Planned: planned, Progress: progress, AgentSilent: fleet.AgentFinding(e.host).Verdict == fleet.Silent}
	if e.Policy != nil {
		input.Gate = e.Policy.Spec.HealthGate
	}
	w.Message = cmp.Or(planner.Next(input).Summary.Message, w.Message)
	if fleet.StatusOnNode(nw, e.node) == nodewrightv1alpha1.StatusErroring {
		w.Phase, w.Reason = fleet.PhaseFailed, planner.HealthNotRestored
	}
}

// linkWork adds the link for the work on a node. The output of a package stays as it is.
func (e *explainer) linkWork(kind, name string, w *fleet.NodeWork) {
	text := w.Phase + e.since(w.Since)
	if w.Batch > 0 {
		text += fmt.Sprintf(", in batch %d of compartment %s", w.Batch, w.Compartment)
	}
	message := reasons.WithoutCommands(w.Message)
	if w.Package != "" {
		message = w.Message
		text += fmt.Sprintf(", at stage %s of package %s", w.Stage, w.Package)
	}
	e.out.Chain = append(e.out.Chain, Link{Kind: kind, Name: name, Reason: w.Reason, Text: strings.TrimSpace(text + "\n" + message)})
}

// explainStops explains the switches that stop a NodeWright on the node, and reports whether any is set.
func (e *nodeExplainer) explainStops(nw, pausedBefore *nodewrightv1alpha1.NodeWright) bool {
	stopped := e.explainSwitches(nw)
	if e.actResumeFleet() {
		stopped = true
	}
	if pausedBefore != nil {
		e.link(waitsFor, "", string(planner.Paused), "NodeWright %s comes first, and is paused", pausedBefore.Name)
		e.act("Resume NodeWright "+pausedBefore.Name, e.hints.Plugin("resume", pausedBefore.Name))
	}
	ignored := nodewrightv1alpha1.IsIgnored(e.node.Labels)
	if ignored {
		e.link(waitsFor, "", string(planner.Ignored), "the node has the ignore label")
		e.act("Include the node in rollouts again", e.hints.Plugin("node", "unignore", e.node.Name))
	}
	if ignored && nodemeta.Cordoned(e.node, nw.Name) {
		e.offer(rankFallback, "To remove the cordon without finishing the work, change the labels so that NodeWright "+nw.Name+" does not select the node",
			e.hints.Kubectl("get", "node", e.node.Name, "--show-labels"))
	}
	return stopped || ignored || pausedBefore != nil
}

// explainSwitches explains a pause and a disabled NodeWright, and reports whether there is one.
func (e *explainer) explainSwitches(nw *nodewrightv1alpha1.NodeWright) bool {
	disabled, paused := nodewrightv1alpha1.IsDisabled(nw.Annotations), nodewrightv1alpha1.IsPaused(nw.Annotations)
	if disabled {
		e.link(waitsFor, "", status.Disabled, "NodeWright %s is disabled", nw.Name)
		e.act("Enable NodeWright "+nw.Name, e.hints.Plugin("enable", nw.Name))
	}
	if paused {
		e.link(waitsFor, "", status.Paused, "NodeWright %s is paused", nw.Name)
		e.act("Resume NodeWright "+nw.Name, e.hints.Plugin("resume", nw.Name))
	}
	return disabled || paused
}

// explainIdle explains why a node is not admitted. Only the controller knows the queue, so this shows what delays the rollout.
func (e *nodeExplainer) explainIdle(nw *nodewrightv1alpha1.NodeWright) {
	skips := apimeta.IsStatusConditionTrue(nw.Status.Conditions, status.NodesQuarantined)
	if skips && len(fleet.QuarantinesOf(e.node, fleet.History(e.Maintenances)[e.node.Name])) > 0 {
		e.link(waitsFor, "", string(planner.NodeQuarantined), "the release of the node")
		return
	}
	links := len(e.out.Chain)
	if f := fleet.AgentFinding(e.host); f.Verdict == fleet.Silent || f.Verdict == fleet.Unknown {
		e.link(waitsFor, "", planner.AgentSilent, "%s", planner.Wait{Reason: planner.NoAgent}.Message())
	}
	e.explainWaits(nw, status.Ready, status.NotPossible, status.DeploymentPolicyNotFound, status.Halted)
	if !e.explainPlannedWaits() {
		e.explainWaits(nw, status.PolicyHolds)
	}
	if fleet.StatusOnNode(nw, e.node) == nodewrightv1alpha1.StatusBlocked && len(e.out.Chain) == links {
		e.explainWaits(nw, status.TaintNotTolerable, status.Blocked)
	}
	if len(e.out.Chain) == links {
		e.link(waitsFor, "", string(planner.Turn), "other nodes or an earlier NodeWright%s", fleet.Detail(readyMessage(nw)))
		if nodemeta.IsPlanned(e.node) {
			e.offer(rankInspect, "Nodes without protected pods go first; see the pods of this one", e.podsCommand())
		}
	}
	e.offer(rankInspect, "See what the rollout waits for", e.hints.Plugin("why", "nodewright/"+nw.Name))
}

// maxBlockers is the number of pods that an explanation lists for a node.
const maxBlockers = 5

// explainAdmitted adds the pods that an admitted node waits for, and what helps the node. retryOn is as for actRetry.
func (e *explainer) explainAdmitted(nw *nodewrightv1alpha1.NodeWright, w *fleet.NodeWork, retryOn string) {
	for i, b := range w.Blockers {
		if i == maxBlockers {
			e.link(waitsFor, "", "", "%d more pods on %s", len(w.Blockers)-i, w.Node)
			break
		}
		e.link(waitsFor, "pod "+b.Namespace+"/"+b.Name, b.Reason, "%s", b.Message)
		if b.Overdue {
			e.act("If the pod cannot terminate, only a reboot ends it", e.hints.Plugin("reboot", w.Node, "--reason=stuck pod", "--urgent"))
			continue
		}
		switch eviction.Reason(b.Reason) {
		case eviction.NonInterruptPodsRunning:
			if b.SlurmJobs {
				e.act("Wait for the Slurm jobs to finish; the drain then continues", "")
				break
			}
			e.act("Wait for the protected pod to finish", e.hints.Kubectl("get", "pod", "-n", b.Namespace, b.Name, "--watch"))
			e.offer(rankFallback, "If its work may be lost, evict it", e.hints.Evict(b.Namespace+"/"+b.Name))
		case eviction.UnmanagedPod, eviction.EmptyDirData:
			e.act("If the pod and its data may be lost, evict it", e.hints.Evict(b.Namespace+"/"+b.Name))
		default:
			e.act("Make the budget allow an eviction: repair or add replicas, or change the budget", e.hints.Kubectl("get", "poddisruptionbudgets", "-n", b.Namespace))
		}
	}
	if len(w.Blockers) > 0 && w.Phase != fleet.PhaseFailed {
		e.actSkip(w.Node)
	}
	if w.Package != "" && (w.Phase == fleet.PhaseFailed || w.Message != "") {
		e.act("Read the output of the package", e.hints.Plugin("logs", w.Node, w.Package))
	}
	switch {
	case w.Phase != fleet.PhaseFailed:
	case w.Reason == planner.HealthNotRestored && strings.Contains(w.Message, planner.SoakMessage):
		e.act("The node has recovered; wait until it is released", e.hints.Plugin("wait", w.Node))
	case w.Reason == planner.HealthNotRestored && !hasEarlierVersion(nw):
		e.act("Repair the node, which is then released", "")
	case w.Reason == planner.HealthNotRestored:
		e.act("Repair the node, which is then released, or return to the previous version", e.hints.Plugin("rollback", nw.Name))
	default:
		e.actRetry(nw, retryOn)
		if w.Package != "" {
			e.actRollback(nw)
		}
	}
}

// actRetry offers to retry one node, or all if node is empty. Only a retry of all nodes ends a halt.
func (e *explainer) actRetry(nw *nodewrightv1alpha1.NodeWright, node string) {
	purpose := "After you fix the cause, retry all failed nodes and continue"
	args := []string{"retry", nw.Name}
	if node != "" && !apimeta.IsStatusConditionTrue(nw.Status.Conditions, status.Halted) {
		purpose = "After you fix the cause, retry"
		args = append(args, "--node", node)
	}
	const currentConfig = "--current-config" // the controller names it if a failed stage keeps a new configMap from being used
	if c := apimeta.FindStatusCondition(nw.Status.Conditions, status.ConfigHeld); c != nil && strings.Contains(c.Message, currentConfig) {
		purpose += " with the new configMap"
		args = append(args, currentConfig)
	}
	r := rankFix
	if e.Pause() != nil && hasEarlierVersion(nw) { // leave room for the rollback and the end of the pause
		r = rankFallback
	}
	e.offer(r, purpose, e.hints.Plugin(args...))
}

func (e *explainer) actRollback(nw *nodewrightv1alpha1.NodeWright) {
	if hasEarlierVersion(nw) {
		e.act("If the new version is at fault, return to the previous one", e.hints.Plugin("rollback", nw.Name))
	}
}

// hasEarlierVersion is false for a NodeWright that was never edited, and so cannot be rolled back.
func hasEarlierVersion(nw *nodewrightv1alpha1.NodeWright) bool { return nw.Generation != 1 }

func (e *explainer) actSkip(node string) {
	e.offer(rankFallback, "Give the node's slot in the rollout to another node; a cordon stays, and counts against the FleetPolicy's limit", e.hints.Plugin("node", "ignore", node))
}

func (e *explainer) explainPause() {
	if p := e.Pause(); p != nil {
		e.out.Chain = append(e.out.Chain, Link{Kind: "fleet", Reason: fleet.ReasonFleetPaused, Text: "all work is paused: " + p.Message})
	}
}

// actResumeFleet offers to end the pause, and reports whether there is one. What led to the pause must be fixed first.
func (e *explainer) actResumeFleet() bool {
	isPaused := e.Pause() != nil
	if isPaused {
		e.offer(rankResume, "When work may continue on all nodes, end the pause", e.hints.Plugin("resume", "--all"))
	}
	return isPaused
}

// closedWindows returns why planned work may not start on a node, or "".
func closedWindows(o *fleet.Objects, node *corev1.Node) string {
	return o.Calendar().At(o.Now)(node.Labels).Closed
}
