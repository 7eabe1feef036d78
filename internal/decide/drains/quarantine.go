package drains

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// Quarantine is how a quarantined node is drained.
type Quarantine struct {
	Rules
	// Stop is why no pod may be evicted, or empty.
	Stop string
	// Changes is when the rules may change without an event. It can be in the past.
	Changes time.Time
	// permit is zero if the quarantine never evicts pods.
	permit maintenance.Permit
}

// OfQuarantine returns the drain of a quarantined node. policy may be nil, and guard is the wait of the guards. The node needs no
// budget, because it is out of service already.
func OfQuarantine(fleet *eviction.JobSelector, in *maintenance.Input, policy *fettlev1alpha1.RepairPolicy, guard planner.Wait, namespace string) Quarantine {
	m := in.Maintenance
	drains := repair.QuarantineOf(policy, in.Health.Node).Drain
	rules := namedRules(fleet, m)
	var permit maintenance.Permit
	if drains {
		permit = in.Permit
		rules = quarantineRules(fleet, in, &policy.Spec)
		guard = cmp.Or(in.FleetWait(), guard, maintenance.PausedBy(policy), in.Permit.KeepsPods)
	}
	d := Quarantine{Rules: rules.On(in.Health.Node, namespace), permit: permit}
	d.Eviction.State = maintenance.Eviction(m, in.Health, in.Now)
	d.Eviction.DisableEviction = false
	if end := m.Status.EndTime; end != nil {
		d.Changes = end.Add(repair.IncidentDelay)
	}
	if !d.Changes.After(in.Now) {
		d.Changes = d.reach.Changes
	}
	// Work that waits for jobs must not keep them on a broken node.
	yields := in.OtherWork && (!in.WorkAwaitsJobs || d.limit.fate != eviction.WillBeEvicted)
	switch {
	case !drains:
		d.Stop = "this quarantine evicts no pods"
	case guard != planner.Wait{}:
		d.Stop = guard.Message()
	case !in.Evaluated, yields, !in.Cordoned, !maintenance.NeedsDrain(m):
		d.Stop = "the drain waits for other work on the node"
	}
	if isDelayed := yields || guard != (planner.Wait{}); isDelayed && d.limit.fate == eviction.WillBeEvicted {
		d.limit.message = d.Stop
	}
	return d
}

// quarantineRules returns which pods the drain of a quarantine waits for.
func quarantineRules(fleet *eviction.JobSelector, in *maintenance.Input, spec *fettlev1alpha1.RepairPolicySpec) Rules {
	m := in.Maintenance
	own := eviction.OwnJobs(spec.PodNonInterruptLabels)
	isBroken := func(c fettlev1alpha1.HostCheck) bool {
		return builtin.ClassOf(c) == fettlev1alpha1.ClassBroken && slices.ContainsFunc(in.Health.Matches(m.Spec.Repair.When), func(f faults.Match) bool { return f.Trigger.Check == c.Check })
	}
	urgent := maintenance.RankOf(m) == planner.RankNow && slices.ContainsFunc(in.Health.Checks, isBroken)
	evictsJobs := urgent && in.Now.Sub(m.Status.EndTime.Time) >= repair.IncidentDelay
	jobs := KeepingJobs(fleet, spec.DrainConfig, spec.PodNonInterruptLabels)
	rules := jobs
	if in.Permit.KeepsJobs == (planner.Wait{}) && (own.ProtectsNothing() || evictsJobs || urgent && own != nil) {
		rules = NewRules(spec.DrainConfig, own)
	}
	if urgent && !own.ProtectsNothing() {
		rules.reach = gpupods.ReachOf(m.Spec.Repair.When, in.Health, in.Now)
		rules.sound = jobs.ProtectedPods
	}
	switch {
	case !urgent, own.Protects():
	case in.Permit.KeepsJobs != planner.Wait{}:
		rules.limit = keptForNow
	case own != nil, evictsJobs:
		rules.limit = evictedNow
	default:
		rules.limit = evictedFrom(m.Status.EndTime.Add(repair.IncidentDelay))
	}
	return rules
}

// Classify describes the pods of the node, and reports whether any must be evicted now. plan is that of d.Eviction for them, and
// last has what the last evictions have left.
func (d Quarantine) Classify(pods []corev1.Pod, budgets eviction.Budgets, plan eviction.Plan, last []eviction.Remaining) (_ *maintenance.Pods, evicts bool) {
	protected := d.Protected(pods, budgets)
	stays := func(job eviction.Remaining) bool { return job.Fate != eviction.WillBeEvicted }
	switch {
	case len(protected) == 0:
	case d.limit.fate == eviction.WillBeEvicted && !slices.ContainsFunc(protected, stays):
		d.Stop = cmp.Or(d.Stop, d.limit.message)
		for i := range protected {
			protected[i].Reason = eviction.NotEvicted
		}
	default:
		d.Stop = cmp.Or(d.Stop, "evicted when the protected pods have ended")
	}
	others := slices.Clone(plan.Remaining)
	for _, pod := range plan.Evict {
		remaining := eviction.RemainingPod(pod, eviction.NotEvicted, cmp.Or(d.Stop, "its eviction is about to start"))
		if at := indexOfPod(last, remaining); at >= 0 && d.Stop == "" {
			remaining = last[at]
		}
		others = append(others, remaining)
	}
	isProtected := func(r eviction.Remaining) bool { return indexOfPod(protected, r) >= 0 }
	all := &maintenance.Pods{
		Remaining: append(slices.DeleteFunc(others, isProtected), protected...),
		Left:      slices.DeleteFunc(slices.Clone(plan.Left), isProtected),
	}
	if len(protected) > 0 {
		all.Kept = d.permit.KeepsJobs
	}
	if len(all.Remaining) > 0 {
		all.Kept = cmp.Or(all.Kept, d.permit.KeepsPods)
	}
	return all, d.Stop == "" && len(plan.Evict)+len(plan.Move) > 0
}

func indexOfPod(list []eviction.Remaining, pod eviction.Remaining) int {
	return slices.IndexFunc(list, func(r eviction.Remaining) bool { return r.Namespace == pod.Namespace && r.Name == pod.Name })
}
