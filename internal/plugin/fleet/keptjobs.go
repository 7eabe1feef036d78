package fleet

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// reasonJobsKept marks broken nodes whose jobs no repair evicts. Only a person can tell whether such a job hangs.
const reasonJobsKept = "JobsNotEvicted"

// quarantineDrainTime is how long pods may remain in the quarantine of a broken node before that is a problem.
const quarantineDrainTime = 3 * time.Minute

// keptBy is what keeps pods on a broken node. Its zero value means that nothing does.
type keptBy struct {
	// reason is that of the Maintenance's wait, or of its condition SafeToSwitchOff.
	reason  planner.Reason
	policy  string
	message string
}

// whyJobsStay returns why jobs stay on a broken node although its rule would evict them.
func (o *Objects) whyJobsStay(health faults.Health, history []*fettlev1alpha1.Maintenance) (why keptBy) {
	broken := slices.ContainsFunc(health.Checks, func(c fettlev1alpha1.HostCheck) bool { return builtin.ClassOf(c) == fettlev1alpha1.ClassBroken })
	if !broken {
		return why
	}
	open := Where(history, IsOpen)
	for _, m := range open {
		if m.Spec.Repair != nil && maintenance.RankOf(m) == planner.RankNow {
			why = cmp.Or(why, o.recordedBy(m, health.Node))
		}
	}
	if len(open) == 0 && !health.Node.Spec.Unschedulable && o.isInStorm(health) {
		return keptBy{message: "the fault is a storm, so the node stays open and keeps any job; uncordon a node that you drain"}
	}
	return why
}

// recordedBy returns what a repair has recorded about the pods that it leaves on its node.
func (o *Objects) recordedBy(m *fettlev1alpha1.Maintenance, node *corev1.Node) keptBy {
	policy := m.Spec.Repair.Policy
	wait := cmp.Or(m.Status.WaitingFor, &fettlev1alpha1.WaitingFor{})
	recorded := keptBy{planner.Reason(wait.Reason), policy, reasons.WithoutCommands(wait.Message)}
	hasJobs := m.Quarantines() || m.Active() || nodemeta.IsPlanned(node) // an idle node can wait for the same reasons
	if recorded.reason.KeepsJobs() && hasJobs {
		return recorded
	}
	drains := m.Quarantines() && repair.QuarantineOf(find(o.RepairPolicies, policy), node).Drain
	if drains && hasPodsLeft(m) && o.Now.Sub(timeOf(m.Status.EndTime)) >= quarantineDrainTime {
		return keptBy{maintenance.PodsRemain, policy, maintenance.SwitchOffCause(safetyOf(m).Message)}
	}
	return keptBy{}
}

func hasPodsLeft(m *fettlev1alpha1.Maintenance) bool {
	c := apimeta.FindStatusCondition(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
	return c != nil && c.Reason == maintenance.PodsRemain
}

// advice returns the next step for a node. A drain would obey the same PodDisruptionBudget as the quarantine.
func (k keptBy) advice(node string, hints Hints) Action {
	switch k.reason {
	case planner.SharedCause:
		return Action{Purpose: "if a job hangs, end all incidents of the policy, so that their repairs evict jobs", Command: hints.Plugin("repairs", "resume", k.policy)}
	case maintenance.PodsRemain:
		return Action{Purpose: "pods remain on a broken node", Command: hints.Plugin("ticket", node)}
	}
	return Action{Purpose: "drain a broken node if its job hangs", Command: hints.drain(node)}
}

// keptJobs returns one problem for each cause for which jobs stay on broken nodes. Its message is that of the first node.
func (o *Objects) keptJobs(hints Hints) (problems []Problem) {
	hosts := index(o.Hosts)
	history := History(o.Maintenances)
	causes := map[string]keptBy{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		if why := o.whyJobsStay(faults.Of(node, hosts[node.Name]), history[node.Name]); why != (keptBy{}) {
			causes[node.Name] = why
		}
	}
	problemOf := map[keptBy]int{}
	for _, node := range slices.Sorted(maps.Keys(causes)) {
		why := causes[node]
		kind := keptBy{reason: why.reason, policy: why.policy}
		if at, known := problemOf[kind]; known {
			p := &problems[at]
			p.Nodes = append(p.Nodes, node)
			p.Subject = Count(len(p.Nodes), "node")
			continue
		}
		problemOf[kind] = len(problems)
		advice := why.advice(node, hints)
		p := aboutNodes([]string{node}, reasonJobsKept, hints)
		p.Message = advice.Purpose + ": " + why.message
		p.Command = advice.Command
		problems = append(problems, p)
	}
	return problems
}

func (e *nodeExplainer) explainKeptJobs() {
	why := e.whyJobsStay(faults.Of(e.node, e.host), e.history)
	if why == (keptBy{}) || why.reason == maintenance.PodsRemain { // explainSafety shows those pods
		return
	}
	e.link("jobs", "", reasonJobsKept, "%s", why.message)
	command := why.advice(e.node.Name, e.hints).Command
	if why.reason == planner.SharedCause { // a resume would evict the jobs of the other nodes too
		command = e.hints.Plugin("repairs", "approve", e.node.Name)
	}
	e.offer(rankUrgent, "If a job hangs on the broken node, evict it", command)
}

func (h Hints) drain(node string) string {
	return h.Kubectl("drain", "--ignore-daemonsets", "--delete-emptydir-data", node)
}
