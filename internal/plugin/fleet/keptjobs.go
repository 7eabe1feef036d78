package fleet

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// reasonJobsKept marks broken nodes whose jobs no repair evicts. Only a person can tell whether such a job hangs.
const reasonJobsKept = "JobsNotEvicted"

// quarantineDrainTime is how long pods may remain in the quarantine of a broken node before that is a problem.
const quarantineDrainTime = 3 * time.Minute

var keptJobsByWait = map[planner.Reason]string{
	planner.Storm:               "the fault is a storm, so the repair evicts no job",
	planner.SharedCause:         "the fault is an incident, so the repair evicts no job",
	planner.TooManyOutOfService: "faults have closed more than half of the pool, so the repair evicts no job",
}

// whyJobsStay returns why jobs stay on a broken node although its rule would evict them, or "".
func (o *Objects) whyJobsStay(health maintenance.Health, history []*fettlev1alpha1.Maintenance) (why string) {
	broken := slices.ContainsFunc(health.Checks, func(c fettlev1alpha1.HostCheck) bool { return builtin.ClassOf(c) == fettlev1alpha1.ClassBroken })
	if !broken {
		return ""
	}
	open := Where(history, IsOpen)
	for _, m := range open {
		if m.Spec.Repair != nil && maintenance.RankOf(m) == planner.RankNow {
			why = cmp.Or(why, o.whyRepairKeepsJobs(m, health.Node))
		}
	}
	if len(open) == 0 && !health.Node.Spec.Unschedulable && o.isInStorm(health) {
		return "the fault is a storm, so the node stays open, gets no ticket until others return, and keeps any job; uncordon a node that you drain"
	}
	return why
}

func (o *Objects) whyRepairKeepsJobs(m *fettlev1alpha1.Maintenance, node *corev1.Node) string {
	switch {
	case m.Quarantines():
		drains := repair.QuarantineOf(find(o.RepairPolicies, m.Spec.Repair.Policy), node).Drain
		if drains && hasPodsLeft(m) && o.Now.Sub(timeOf(m.Status.EndTime)) >= quarantineDrainTime {
			return "pods remain in the quarantine, which evicts no job during a storm or an incident, or while faults have closed more than half of the pool"
		}
	case maintenance.AwaitsProtectedPods(m) && m.Active() && m.Spec.PodNonInterruptLabels == nil:
		return "other nodes have failed since the repair started, so it evicts no job"
	case m.Status.WaitingFor != nil && nodemeta.IsPlanned(node): // only a node with jobs gets that condition
		return keptJobsByWait[planner.Reason(m.Status.WaitingFor.Reason)]
	}
	return ""
}

func hasPodsLeft(m *fettlev1alpha1.Maintenance) bool {
	c := apimeta.FindStatusCondition(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
	return c != nil && c.Reason == maintenance.PodsRemain
}

// keptJobs returns one problem for each cause for which jobs stay on broken nodes.
func (o *Objects) keptJobs(hints Hints) (problems []Problem) {
	hosts := index(o.Hosts)
	history := History(o.Maintenances)
	byCause := map[string][]string{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		if why := o.whyJobsStay(view.Health(node, hosts[node.Name]), history[node.Name]); why != "" {
			byCause[why] = append(byCause[why], node.Name)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(byCause)) {
		p := aboutNodes(slices.Sorted(slices.Values(byCause[why])), reasonJobsKept, hints)
		p.Message = "drain a broken node if its job hangs: " + why
		p.Command = hints.drain(p.Nodes[0])
		problems = append(problems, p)
	}
	return problems
}

func (e *nodeExplainer) explainKeptJobs() {
	if why := e.whyJobsStay(view.Health(e.node, e.host), e.history); why != "" {
		e.link("jobs", "", reasonJobsKept, "%s", why)
		e.offer(rankUrgent, "If a job hangs on the broken node, evict it", e.hints.drain(e.node.Name))
	}
}

func (h Hints) drain(node string) string {
	return h.Kubectl("drain", "--ignore-daemonsets", "--delete-emptydir-data", node)
}
