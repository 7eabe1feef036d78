package advice

import (
	"cmp"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// ReasonJobsKept marks broken nodes whose jobs no repair evicts. Only a person can tell whether such a job hangs.
const ReasonJobsKept = "JobsNotEvicted"

// quarantineDrainTime is how long pods may remain in the quarantine of a broken node before that is a problem.
const quarantineDrainTime = 3 * time.Minute

// KeptBy is what keeps pods on a broken node. Its zero value means that nothing does.
type KeptBy struct {
	// Reason is that of the Maintenance's wait, or of its condition SafeToSwitchOff.
	Reason  planner.Reason
	Policy  string
	Message string
}

// WhyJobsStay returns why jobs stay on a broken node although its rule would evict them.
func WhyJobsStay(o *fleet.Objects, health faults.Health, history []*fettlev1alpha1.Maintenance) (why KeptBy) {
	broken := slices.ContainsFunc(health.Checks, func(c fettlev1alpha1.HostCheck) bool { return builtin.ClassOf(c) == fettlev1alpha1.ClassBroken })
	if !broken {
		return why
	}
	open := fleet.Where(history, fleet.IsOpen)
	for _, m := range open {
		if m.Spec.Repair != nil && maintenance.RankOf(m) == planner.RankNow {
			why = cmp.Or(why, recordedBy(o, m, health))
		}
	}
	if len(open) == 0 && !health.Node.Spec.Unschedulable && isInStorm(o, health) {
		return KeptBy{Message: "the fault is a storm, so the node stays open and keeps any job; uncordon a node that you drain"}
	}
	return why
}

// recordedBy returns what a repair has recorded about the pods that it leaves on its node.
func recordedBy(o *fleet.Objects, m *fettlev1alpha1.Maintenance, health faults.Health) KeptBy {
	node := health.Node
	policy := m.Spec.Repair.Policy
	wait := cmp.Or(m.Status.WaitingFor, &fettlev1alpha1.WaitingFor{})
	recorded := KeptBy{planner.Reason(wait.Reason), policy, reasons.WithoutCommands(wait.Message)}
	hasJobs := m.Quarantines() || m.Active() || nodemeta.IsPlanned(node) // an idle node can wait for the same reasons
	if recorded.Reason.KeepsJobs() && hasJobs {
		return recorded
	}
	drains := m.Quarantines() && repair.QuarantineOf(fleet.Find(o.RepairPolicies, policy), node).Drain
	if drains && hasBrokenPodsLeft(m, repair.ReachOf(m, health, o.Now)) && o.Now.Sub(fleet.TimeOf(m.Status.EndTime)) >= quarantineDrainTime {
		return KeptBy{maintenance.PodsRemain, policy, maintenance.SwitchOffCause(fleet.SafetyOf(m).Message)}
	}
	return KeptBy{}
}

// hasBrokenPodsLeft reports whether a quarantine names pods that it should have evicted.
func hasBrokenPodsLeft(m *fettlev1alpha1.Maintenance, reach gpupods.Reach) bool {
	isNamed := func(pod string) bool { return strings.Contains(fleet.SafetyOf(m).Message, pod) }
	return fleet.HasPodsLeft(m) && (!reach.Limited || slices.ContainsFunc(reach.Pods, isNamed))
}

// Advice returns the next step for a node. A drain would obey the same PodDisruptionBudget as the quarantine.
func (k KeptBy) Advice(node string, hints Hints) Action {
	switch k.Reason {
	case planner.SharedCause:
		return Action{Purpose: "if a job hangs, end all incidents of the policy, so that their repairs evict jobs", Command: hints.Plugin("repairs", "resume", k.Policy)}
	case maintenance.PodsRemain:
		return Action{Purpose: "pods remain on a broken node", Command: hints.Plugin("ticket", node)}
	}
	return Action{Purpose: "drain a broken node if its job hangs", Command: hints.Drain(node)}
}

// isInStorm reports whether a node is in the storm of a policy that is not in dry run.
func isInStorm(o *fleet.Objects, health faults.Health) bool {
	for i := range o.RepairPolicies {
		policy := &o.RepairPolicies[i]
		repairs := cmp.Or(policy.Spec.Mode, fettlev1alpha1.RepairDryRun) != fettlev1alpha1.RepairDryRun
		hasStorm := func(r fettlev1alpha1.RepairRule) bool { return fleet.StormOn(policy, &r, health) != nil }
		if repairs && slices.ContainsFunc(policy.Spec.Rules, hasStorm) && repair.Selector(&policy.Spec)(health.Node) {
			return true
		}
	}
	return false
}
