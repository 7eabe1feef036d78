package why

import (
	"fmt"
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// maxNodesExplained is the number of nodes that the explanation of a rollout shows.
const maxNodesExplained = 5

// NodeWright explains what a rollout waits for, if the NodeWright exists. It uses all parts except Nodes, Hosts and Rules,
// and the pods of Loader.LoadDrains.
func NodeWright(o *fleet.Objects, name string, hints advice.Hints) (x Explanation, found bool) {
	nw := fleet.Find(o.NodeWrights, name)
	if nw == nil {
		return Explanation{}, false
	}
	r := o.RolloutOf(nw)
	e := newExplainer(o, "nodewright/"+name, hints)
	e.out.Summary = Headline(&r) + "."
	e.explainPause()
	e.explainController()
	e.link("rollout", name, "", "%s", strings.TrimSpace(r.Packages+"\n"+readyMessage(nw)))
	if r.Total == 0 && r.Observed {
		e.act("The NodeWright selects no node; compare its nodeSelectors with the labels", hints.Kubectl("get", "nodes", "--show-labels"))
	}
	e.explainSwitches(nw)
	e.explainNodes(nw, &r)
	for _, w := range r.Waits {
		repeatsNodes := w.Type == status.NodesFailed && len(r.Nodes) > 0 ||
			w.Type == status.DrainBlocked && slices.ContainsFunc(r.Nodes, func(n fleet.NodeWork) bool { return len(n.Blockers) > 0 })
		if !repeatsNodes {
			e.explainWait(nw, w)
		}
	}
	e.explainEarlier(nw, &r)
	for _, op := range o.PendingOperations(name) {
		e.link(waitsFor, "operation/"+op.Name, "", "%s is not delivered yet%s", op.Spec.Action, fleet.Detail(op.Status.Message))
	}
	if !r.Done {
		e.actResumeFleet()
		e.offer(rankFollow, "Follow the rollout", hints.Plugin("rollout", "status", name, "--watch"))
	}
	e.out.Actions = bestActions(e.candidates)
	return e.out, true
}

// Headline describes the rollout in one clause.
func Headline(r *fleet.Rollout) string {
	state := strings.ReplaceAll(string(r.Status), "_", " ")
	switch {
	case !r.Observed:
		return "NodeWright " + r.Name + " has a change that the controller has not processed yet"
	case r.Halted && !r.Done:
		state = "halted"
	}
	headline := fmt.Sprintf("NodeWright %s is %s: %d of %s complete", r.Name, state, r.Complete, fleet.Count(r.Total, "node"))
	if at := slices.IndexFunc(r.Waits, func(w fleet.Wait) bool { return w.Type == status.NodesQuarantined }); at >= 0 && r.Done {
		headline += "; " + r.Waits[at].Message
	}
	return headline
}

func readyMessage(nw *nodewrightv1alpha1.NodeWright) string {
	if ready := apimeta.FindStatusCondition(nw.Status.Conditions, status.Ready); ready != nil {
		return ready.Message
	}
	return ""
}

// explainNodes shows the first admitted nodes.
func (e *explainer) explainNodes(nw *nodewrightv1alpha1.NodeWright, r *fleet.Rollout) {
	for i := range r.Nodes {
		w := &r.Nodes[i]
		if i == maxNodesExplained {
			e.link("node", "", "", "%d more nodes are admitted", len(r.Nodes)-i)
			break
		}
		e.linkWork("node", w.Node, w)
		if w.Reason == planner.AwaitsHealth || w.Reason == planner.HealthNotRestored {
			e.act("See why the node is not healthy", e.hints.Plugin("why", w.Node))
		}
		e.explainAdmitted(nw, w, "")
	}
}

// explainWaits explains the conditions of a NodeWright that have one of the types.
func (e *explainer) explainWaits(nw *nodewrightv1alpha1.NodeWright, types ...string) {
	for _, w := range e.Waits(nw) {
		if slices.Contains(types, w.Type) {
			e.explainWait(nw, w)
		}
	}
}

func (e *explainer) explainWait(nw *nodewrightv1alpha1.NodeWright, w fleet.Wait) {
	if w.Reason == fleet.ReasonFleetPaused { // the first link has it
		return
	}
	kind, message := waitsFor, w.Message
	switch w.Type {
	case status.SpecWarning:
		kind = "warning"
	case status.Halted:
		message = haltedCompartments(nw, message)
	}
	e.link(kind, w.Type, w.Reason, "%s", message)
	switch {
	case w.Type == status.Halted, w.Type == status.NodesFailed:
		e.actRetry(nw, "")
		e.actRollback(nw)
	case w.Reason == string(planner.FleetStopped):
		e.explainFleetVerdict()
	case w.Reason == planner.AgentSilent:
		e.actFindUnavailable()
	case w.Reason == string(planner.BudgetSpent):
		e.actOnBudget()
	case w.Reason == string(planner.Storm):
		e.actStorm()
		e.actRollback(nw)
	case fleet.MultipliesNodes(w):
		e.act("Add the taint to the NodePool, with the command above", "")
	case w.Type == status.NodesQuarantined:
		e.offer(rankInspect, "List the quarantined nodes", e.hints.Plugin("ticket"))
	case w.Type == status.NodesIgnored:
		e.offer(rankInspect, "List the ignored nodes", e.hints.Plugin("hosts", "-l", nodewrightv1alpha1.IgnoreLabel+"=true"))
	case slices.Contains([]string{status.NotPossible, status.DeploymentPolicyNotFound, status.TaintNotTolerable, status.SpecWarning}, w.Type):
		e.act(advice.ForWait(w), e.hints.Kubectl("edit", "nodewright", nw.Name))
	default:
		e.act(advice.ForWait(w), "")
	}
}

// haltedCompartments shortens the message of a halt, whose advice and nodes the explanation has in other places.
func haltedCompartments(nw *nodewrightv1alpha1.NodeWright, message string) string {
	var lines []string
	for name, c := range nw.Status.CompartmentStatuses {
		if b := c.BatchState; b != nil && b.ShouldStop {
			if b.FailedNodes == 0 { // only the message has the cause
				return message
			}
			lines = append(lines, fmt.Sprintf("compartment %s starts no further batch; failed batches in a row: %d", name, b.ConsecutiveFailures))
		}
	}
	if len(lines) == 0 {
		return message
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// explainEarlier names the NodeWrights that come first and are not complete, if no node of this one is admitted.
func (e *explainer) explainEarlier(nw *nodewrightv1alpha1.NodeWright, r *fleet.Rollout) {
	if r.Done || len(r.Nodes) > 0 {
		return
	}
	// Only the controller knows whether two NodeWrights share nodes. It names those that this one waits for.
	words := strings.FieldsFunc(readyMessage(nw), func(c rune) bool { return c == ' ' || c == ',' })
	for _, earlier := range e.OrderedNodeWrights() {
		if earlier == nw {
			return
		}
		paused := r.Status == nodewrightv1alpha1.StatusPaused && earlier.Status.Status == nodewrightv1alpha1.StatusPaused
		if paused || slices.Contains(words, earlier.Name) && earlier.Status.Status != nodewrightv1alpha1.StatusComplete {
			e.link(waitsFor, "nodewright/"+earlier.Name, string(planner.Earlier), "comes first, and is %s", earlier.Status.Status)
			e.act("See what NodeWright "+earlier.Name+" waits for", e.hints.Plugin("why", "nodewright/"+earlier.Name))
		}
	}
}
