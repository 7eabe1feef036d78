package repair

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// stopFor returns why the state or the settings of the policy let a repair do nothing, or the zero Wait.
func (r *Result) stopFor(m *fettlev1alpha1.Maintenance, n *Node) planner.Wait {
	rule := r.ruleIndexOf(m)
	changed := func(how string) planner.Wait {
		return planner.Wait{Reason: planner.PolicyChanged, Detail: r.policy.Name + " " + how}
	}
	passesHalt := maintenance.SeenDuringWork(m) && !r.policy.Spec.Paused // the node is out of service already
	switch {
	case IsDryRun(r.policy):
		return changed("is in dry run")
	case rule < 0:
		return changed("no longer has the rule")
	case EndsWithEdit(r.policy, m):
		return changed("has other settings for the rule now")
	case r.isStopped() && (r.stop.Reason != planner.PolicyHalted || !passesHalt):
		return r.stop
	case !r.selects(n.Node):
		return changed("no longer selects the node")
	case r.isPaused(rule):
		return r.pauseOf(rule)
	}
	return planner.Wait{}
}

// delayFor returns why a repair that is not stopped must begin no step, or the zero Wait. It may still close its node.
func (r *Result) delayFor(m *fettlev1alpha1.Maintenance, n *Node, permit maintenance.Permit) planner.Wait {
	o := r.occurrenceFor(m)
	in := o.incident
	noStep := runsNoStep(m, permit)
	switch {
	case slices.Contains(r.beyondHourly, m):
		return r.rateFor(m, true).Wait
	case o.spared && (noStep || maintenance.Acted(m)): // it must not end in a quarantine
		return o.storm.wait()
	case noStep, maintenance.Acted(m):
		return planner.Wait{}
	case in.has(notCured) && r.rebootNeedOf(m) != rebootNow, in.has(beingTried) && in.trial != o.name:
		return in.wait()
	case n.Frozen && r.policy.Spec.UrgencyByClass && maintenance.RankOf(m) == planner.RankAfterJobs:
		return planner.Wait{Reason: planner.WindowClosed, Detail: "a freeze is active"}
	}
	return r.haltOn(r.ruleIndexOf(m))
}

// permitFor returns what an open repair of the policy may do to its node and its pods.
func (r *Result) permitFor(m *fettlev1alpha1.Maintenance, n *Node) (p maintenance.Permit) {
	p.HourlySlot = slices.Contains(r.withinHourly, m)
	if !maintenance.IsUrgent(m) {
		return p
	}
	o := r.occurrenceFor(m)
	in := o.incident
	p.Closes = !o.spared && !r.needsApproval(m) && (!m.Spec.WhenIdle || m.Active() && maintenance.FinishesJobs(m))
	p.Spared = o.spared
	p.EndsWithReboot = in.has(notCured)
	p.SkipsSteps = in.has(notCured) && r.rebootNeedOf(m) == noReboot
	switch rule := r.ruleIndexOf(m); {
	case rule >= 0 && r.isPaused(rule):
		p.KeepsPods = r.pauseOf(rule)
	case in != nil && in.result != cured && !hasStartedStep(m):
		p.KeepsPods = in.wait()
	}
	switch {
	case o.storm != nil:
		p.KeepsJobs = o.storm.wait()
	case r.pools[n.GPUPool].isMostlyClosed():
		p.KeepsJobs = planner.Wait{Reason: planner.TooManyOutOfService, Detail: "no repair evicts a job"}
	case in.keepsJobsOn(o.name):
		p.KeepsJobs = in.wait()
	}
	return p
}

// needsApproval reports whether a repair of the policy waits for a person.
func (r *Result) needsApproval(m *fettlev1alpha1.Maintenance) bool {
	return r.policy.Spec.Mode == fettlev1alpha1.RepairApprove && !m.Spec.Approved
}

// Quarantines returns the quarantines of the policies with their permits. results has the evaluation of each policy by name.
func (f Fleet) Quarantines(results map[string]*Result) (all []Request) {
	for i := range f.Nodes {
		for _, m := range f.History[f.Nodes[i].Node.Name] {
			if m.Quarantines() && m.Spec.Repair != nil && results[m.Spec.Repair.Policy] != nil {
				all = append(all, Request{Maintenance: m, Permit: results[m.Spec.Repair.Policy].permitFor(m, &f.Nodes[i])})
			}
		}
	}
	return all
}

// isLeftToOthers reports whether a person or another tool cordoned the node of a repair before its fault began. Their work is the
// likely cause, and a reboot would surprise them.
func (f Fleet) isLeftToOthers(m *fettlev1alpha1.Maintenance, n *Node) bool {
	if !nodemeta.HasForeignCordon(n.Node) || m.Spec.Approved || m.Active() || maintenance.OnlyQuarantines(m) {
		return false
	}
	fault := m.Status.Trigger
	if found := n.Match(m.Spec.Repair.When); fault == nil && found != nil {
		fault = &found.Trigger
	}
	return fault != nil && nodemeta.HadForeignCordon(n.Node, fault.Since.Time, f.Now)
}
