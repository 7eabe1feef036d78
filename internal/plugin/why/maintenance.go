package why

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/requests"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// explainMaintenances explains each Maintenance that has the node or waits for it.
func (e *nodeExplainer) explainMaintenances() {
	explained := false
	for _, object := range e.history {
		if !fleet.IsOpen(object) {
			continue
		}
		m := fleet.SummarizeMaintenance(object)
		e.link("maintenance", m.Name, m.Result, "%s", e.describeMaintenance(&m))
		switch explained = true; {
		case object.Quarantines():
			e.explainQuarantine(&m)
			if fleet.IsUntriedInIncident(object) {
				e.link("incident", "", string(planner.SharedCause), "the fault began on several nodes at once; the ticket shows how to hold, reboot or release this one")
				e.actIncident()
			}
		case m.WaitingFor != "":
			e.explainMaintenanceWait(&m)
			if m.WaitingFor == planner.NonInterruptPodsRunning {
				e.actPassJobs(object)
			}
		case object.Active():
			e.offerWait(rankResume)
		}
		if !object.Finished() && !maintenance.IsCancelled(object) && !maintenance.Holds(object) {
			e.offer(rankOptional, "If the work is not wanted, cancel it", e.hints.Plugin("cancel", "maintenance/"+m.Name))
		}
	}
	for _, m := range requests.Expired(e.node, e.history, e.Now) {
		e.explainExpiry(m)
	}
	if !explained && e.summary.Verdict == fleet.Quarantined { // the user may not read Maintenances
		e.link("maintenance", e.summary.Maintenance, "", "Quarantined%s%s", e.since(e.summary.Since), fleet.Detail(e.summary.Message))
		e.actRelease()
	}
	if tickets.HasHardwareFault(e.node) && e.RepairsUnread == nil && e.summary.Verdict != fleet.Quarantined {
		e.offerTicket(rankFallback)
	}
	if slices.ContainsFunc(e.history, (*fettlev1alpha1.Maintenance).Finished) && !e.summary.InService() {
		e.offer(rankOptional, "See the node's repairs and reboots", e.hints.Plugin("history", e.node.Name))
	}
}

// explainExpiry explains a request that has expired without running.
func (e *nodeExplainer) explainExpiry(m *fettlev1alpha1.Maintenance) {
	action := fleet.Verb(fleet.Steps(&m.Spec)[0])
	e.link("request", m.Name, maintenance.Expired, "the %s for %q has not run; %s ago it %s", action, m.Spec.Reason, fleet.Age(m.Status.EndTime.Time, e.Now), reasons.WithoutCommands(m.Status.Message))
	if command := e.hints.Request(m); command != "" {
		e.offer(rankResume, "If the work is still needed, request it again; --evict-after limits its wait for jobs", command)
	}
	e.offer(rankFallback, "If the work is no longer needed, delete the request", e.hints.Kubectl("delete", "maintenance", m.Name))
}

// actPassJobs adds the ways past the protected pods that a Maintenance waits for.
func (e *nodeExplainer) actPassJobs(m *fettlev1alpha1.Maintenance) {
	if e.summary.KubeletDown {
		e.offer(rankInspect, "See the protected pods, which cannot finish while the node is down", e.podsCommand())
		return
	}
	isUrgentQuarantine := func(other *fettlev1alpha1.Maintenance) bool {
		return other != m && other.Quarantines() && drains.EvictsBrokenJobs(other) && !repair.ReachOf(other, faults.Of(e.node, e.host), e.Now).Limited
	}
	if drains.NextEviction(e.history) != nil || slices.ContainsFunc(e.history, isUrgentQuarantine) {
		return
	}
	if !maintenance.AwaitsProtectedPods(m) {
		e.act("Wait for the jobs to finish; the drain then continues", e.podsCommand())
		return
	}
	if at := m.Spec.EvictAfter; at != nil {
		e.act("Let the jobs finish or save their work before "+fleet.Timestamp(at.Time), e.podsCommand())
	} else {
		e.act("Wait for the protected pods, or stop their jobs", e.podsCommand())
	}
	if maintenance.FinishesJobs(m) {
		e.act("The rule has finishJobs, so the repair waits without a time limit and evicts no healthy job", "")
		if m.Spec.PodNonInterruptLabels == nil && !e.JobSelector().Protects() {
			e.act("It waits for all pods but services. To select the jobs, set podNonInterruptLabels", e.jobsCommand(m))
		}
	}
	if repair.AwaitsSoundJobs(m) {
		e.offer(rankFallback, "To start the repair sooner, evict the node's jobs", e.hints.Drain(m.Spec.NodeName))
	}
	if m.Spec.Repair != nil { // its settings belong to the RepairPolicy
		return
	}
	if m.Spec.WhenIdle && !maintenance.IsUrgent(m) {
		e.offer(rankFallback, "To keep new pods off the node meanwhile, let the request cordon it",
			e.hints.Kubectl("patch", "maintenance", m.Name, "--type=merge", "-p", `{"spec":{"whenIdle":false}}`))
	}
	e.offer(rankFallback, "If their work may be lost, let the drain evict them",
		e.hints.Kubectl("patch", "maintenance", m.Name, "--type=json", "-p", `[{"op":"add","path":"/spec/podNonInterruptLabels","value":{}}]`))
}

// jobsCommand returns the command with which the user selects the jobs for a repair.
func (e *nodeExplainer) jobsCommand(m *fettlev1alpha1.Maintenance) string {
	if e.Policy == nil {
		return advice.EditRepairPolicy(e.Objects, m.Spec.Repair.Policy, e.hints)
	}
	return advice.EditFleetPolicy(e.Policy, e.hints)
}

func (e *nodeExplainer) podsCommand() string {
	return e.hints.Kubectl("get", "pods", "--all-namespaces", "--field-selector=spec.nodeName="+e.node.Name)
}

func (e *explainer) describeMaintenance(m *fleet.Maintenance) string {
	lines := []string{cmp.Or(string(m.Phase), "Pending") + e.since(cmp.Or(m.Ended, m.Started, m.Created)) + fleet.Detail(m.Reason), "steps: " + fleet.DescribeSteps(m.Steps)}
	if m.Policy != "" {
		lines[1] = fmt.Sprintf("rule %s of RepairPolicy %s; %s", m.Rule, m.Policy, lines[1])
	}
	for _, a := range m.Attempts {
		lines = append(lines, fmt.Sprintf("%s: %s%s", a.Action, fleet.AttemptState(&a), fleet.Detail(a.Message)))
	}
	return strings.Join(lines, "\n")
}

func (e *nodeExplainer) explainMaintenanceWait(m *fleet.Maintenance) {
	e.link(waitsFor, "", m.WaitingFor, "%s", cmp.Or(strings.TrimPrefix(m.Detail(), m.WaitingFor+": "), reasons.Plain(maintenance.Waits.Find(m.WaitingFor).Description)))
	switch planner.Reason(m.WaitingFor) {
	case planner.Approval:
		e.act("Approve the repair", e.hints.Plugin("repairs", "approve", m.Node))
	case planner.RolloutFailed:
		e.act("If the rollout has not caused the fault, approve the repair", e.hints.Plugin("repairs", "approve", m.Node))
	case planner.CordonedByOthers:
		e.act("If nobody works on the node, approve the repair", e.hints.Plugin("repairs", "approve", m.Node))
	case planner.TooManyOutOfService:
		e.act("Return other nodes of the pool to service", e.hints.Plugin("ticket"))
	case maintenance.AwaitsRelease:
		e.actOnHold()
	case maintenance.AwaitsProvider:
		e.act("Wait for the provider; the node is verified when it is back. For a support case, see the fault and the serial numbers", e.hints.Plugin("ticket", m.Node))
	case planner.Halted:
		if m.Policy != "" {
			e.actOnHalt(m.Policy)
			break
		}
		e.act("After you fix the cause, resume the requests with this reason", e.hints.Plugin("resume", "maintenance/"+m.Name))
	case planner.SharedCause:
		e.actIncident()
		e.offer(rankFallback, "If each node has a fault of its own, let the waiting repairs start and the quarantines drain", e.hints.Plugin("repairs", "resume", m.Policy))
	case planner.PolicyPaused:
		if policy := fleet.Find(e.RepairPolicies, m.Policy); policy != nil && policy.Spec.Paused {
			e.act("Let the policy continue", e.hints.Plugin("repairs", "resume", m.Policy))
			break
		}
		e.act("Correct the RepairPolicy", advice.EditRepairPolicy(e.Objects, m.Policy, e.hints))
	case planner.FleetPaused:
		e.actResumeFleet()
	case planner.Storm:
		e.actStorm()
	case planner.FleetStopped:
		e.explainFleetVerdict()
	case planner.BudgetSpent:
		e.actOnBudget()
	case planner.MaxActive, planner.MaxPerHour:
		e.act("The work starts by itself when its turn comes. See what counts against the limit", e.hints.Plugin("repairs", "list"))
	case planner.Scheduled:
		e.act("The request starts by itself. To move it, repeat its command with another --not-before", "")
	case planner.WindowClosed:
		if m.Policy == "" {
			e.act("If it cannot wait for the window, make it urgent", e.hints.Kubectl("patch", "maintenance", m.Name, "--type=merge", "-p", `{"spec":{"urgency":"Urgent"}}`))
		}
	default:
		e.act(advice.ForDrain(m), "")
	}
	if e.FailsAfterHold(m) {
		e.offer(rankFallback, "If the node may take pods as it is, skip the verification", e.hints.Plugin("cancel", "maintenance/"+m.Name, "--no-verify"))
	}
}

// explainMaintenanceCordon explains a cordon that is marked for a Maintenance, and reports whether it is.
func (e *nodeExplainer) explainMaintenanceCordon(own bool) bool {
	name := e.node.Annotations[fettlev1alpha1.MaintenanceAnnotation]
	switch {
	case name == "":
		return false
	case !own:
		e.link("cordon", "", "", "needed for Maintenance %s; it stays afterwards, because the node was already cordoned", name)
	case e.summary.Verdict == fleet.Quarantined:
		e.link("cordon", "", "", "set for Maintenance %s, until the quarantine is released", name)
	default:
		e.link("cordon", "", "", "set for Maintenance %s, until it has finished", name)
	}
	return true
}

// blocksRollouts reports whether a Maintenance has its node or is next for it. One that waits for an idle node is not.
func blocksRollouts(m *fettlev1alpha1.Maintenance) bool {
	stopped := m.Status.WaitingFor != nil && planner.Reason(m.Status.WaitingFor.Reason).YieldsToRollouts()
	yields := (m.Spec.WhenIdle || stopped) && !m.Active()
	return !m.Finished() && !yields
}

// explainPlannedWaits explains what keeps every rollout from starting on the node, and reports whether anything does.
func (e *nodeExplainer) explainPlannedWaits() bool {
	var wait planner.Wait
	if i := slices.IndexFunc(e.history, blocksRollouts); i >= 0 {
		wait = planner.Wait{Reason: planner.MaintenanceOpen, Detail: e.history[i].Name}
	} else if closed := closedWindows(e.Objects, e.node); closed != "" && !slices.ContainsFunc(e.node.Spec.Taints, capacity.IsRuntimeRequired) {
		wait = planner.Wait{Reason: planner.WindowClosed, Detail: closed}
	}
	if wait.Reason != "" {
		e.link(waitsFor, "", string(wait.Reason), "%s", wait.Message())
	}
	return wait.Reason != ""
}
