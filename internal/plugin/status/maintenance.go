package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// turnWaits end without a person. A budget that no work will free is a problem of its own.
var turnWaits = []planner.Reason{planner.MaxActive, planner.MaxPerHour, planner.OtherDomain, planner.WaitingForRack, planner.BudgetSpent, planner.Restoring}

// awaitsTurn reports whether a repair has closed a faulty node, and only waits for other work. m may be nil.
func awaitsTurn(n *fleet.Node, m *fettlev1alpha1.Maintenance) bool {
	if m == nil || !maintenance.WaitsClosed(m) || m.Status.WaitingFor == nil || n.Dead {
		return false
	}
	treated := n.Verdict == fleet.Unhealthy || n.Verdict == fleet.Held
	if n.KubeletDown {
		treated = m.Status.Trigger != nil && m.Status.Trigger.Condition == string(corev1.NodeReady)
	}
	return treated && slices.Contains(turnWaits, planner.Reason(m.Status.WaitingFor.Reason))
}

// maintenanceProblems returns one problem for each reason for which Maintenances do not proceed without a person. A quarantine is
// a problem of its node, and a halt one of its policy.
func (o *outage) maintenanceProblems(open []fleet.Maintenance, hints advice.Hints) (problems []Problem) {
	var reasons []string
	stuck, busy := map[string][]*fleet.Maintenance{}, o.AnyInProgress()
	for i := range open {
		m := &open[i]
		lacksBudget := m.WaitingFor == string(planner.BudgetSpent) && !busy && !o.explainsBudget
		// A repair reboots past such pods, and a node that went down during the drain has an entry of its own.
		stuckPods := m.WaitingFor == string(eviction.StuckTerminating) && m.Policy == "" && !o.isReportedDown(m.Node)
		blocked := advice.ForDrain(m) != "" || stuckPods
		if m.NeedsApproval() || blocked || o.FailsAfterHold(m) || lacksBudget {
			if stuck[m.WaitingFor] = append(stuck[m.WaitingFor], m); len(stuck[m.WaitingFor]) == 1 {
				reasons = append(reasons, m.WaitingFor)
			}
		}
	}
	problems = haltedRequests(open, hints)
	for _, reason := range reasons {
		if reason == string(planner.CordonedByOthers) {
			problems = append(problems, leftToOthers(stuck[reason], hints))
			continue
		}
		first := stuck[reason][0]
		p := Problem{Subject: "maintenance/" + first.Name, Reason: reason, Message: o.limit.Explain(reason, first.Message), Command: hints.Plugin("why", first.Node)}
		if first.NeedsApproval() {
			p.Message = fmt.Sprintf("the repair of %s needs approval: %s", first.Node, first.Reason)
		}
		if count := len(stuck[reason]); count > 1 {
			p.Subject, p.Command = fleet.Count(count, "Maintenance"), hints.Plugin("repairs", "list")
		}
		problems = append(problems, p)
	}
	return problems
}

// leftToOthers returns the problem of repairs whose nodes someone else had cordoned. They are sorted by node.
func leftToOthers(repairs []*fleet.Maintenance, hints advice.Hints) Problem {
	nodes := make([]string, len(repairs))
	for i, m := range repairs {
		nodes[i] = m.Node
	}
	p := aboutNodes(slices.Compact(nodes), string(planner.CordonedByOthers), hints)
	p.Message = "cordoned by a person or another tool before the fault began; the repair waits until you uncordon the node or approve it"
	p.Command = hints.Plugin("repairs", "approve", nodes[0])
	return p
}

// finishingJobs returns an entry for each repair that lets the jobs on its node finish, unless the node is down.
func (o *outage) finishingJobs(open []fleet.Maintenance, hints advice.Hints) (entries []Problem) {
	for i := range open {
		if m := &open[i]; m.AwaitsJobs() && !o.down[m.Node] {
			p := aboutNodes([]string{m.Node}, cmp.Or(m.FaultName(), m.WaitingFor), hints)
			p.Message = "its repair lets the jobs finish" + fleet.Detail(m.Detail())
			p.Since = cmp.Or(m.Closed, m.Started)
			entries = append(entries, p)
		}
	}
	return entries
}

// haltedRequests returns one problem for each reason whose requests are halted.
func haltedRequests(open []fleet.Maintenance, hints advice.Hints) (problems []Problem) {
	byReason := map[string][]*fleet.Maintenance{}
	for i := range open {
		if m := &open[i]; m.Policy == "" && m.WaitingFor == string(planner.Halted) {
			byReason[m.Reason] = append(byReason[m.Reason], m)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		first := byReason[reason][0]
		problems = append(problems, Problem{
			Subject: fmt.Sprintf("%s for %q", fleet.Count(len(byReason[reason]), "request"), reason), Reason: first.WaitingFor, Message: first.Detail(),
			Command: hints.Plugin("resume", "maintenance/"+first.Name),
		})
	}
	return problems
}
