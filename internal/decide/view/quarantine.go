package view

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

// QuarantineDrain is how a quarantined node is drained.
type QuarantineDrain struct {
	DrainRules
	// Stop is why no pod may be evicted, or empty.
	Stop string
}

// QuarantineDrain returns the drain of a quarantined node. policy may be nil, and guard is the wait of the guards. The node needs no
// budget, because it counts against that already.
func (s *Snapshot) QuarantineDrain(in *maintenance.Input, policy *fettlev1alpha1.RepairPolicy, guard planner.Wait, namespace string) QuarantineDrain {
	m := in.Maintenance
	drains := repair.QuarantineOf(policy, in.Health.Node).Drain
	config := m.Spec.DrainConfig
	selector := ProtectedFor(m, s.Protected)
	if drains {
		config = policy.Spec.DrainConfig
		selector = cmp.Or(eviction.OwnJobs(policy.Spec.PodNonInterruptLabels), s.Protected)
		guard = cmp.Or(in.FleetWait(), guard, repair.DrainStop(policy, m))
	}
	d := QuarantineDrain{DrainRules: NewDrainRules(config, selector).On(in.Health.Node, namespace)}
	d.Eviction.Maintenance = maintenance.Eviction(m, in.Health, in.Now)
	d.Eviction.DisableEviction = false
	switch {
	case !drains:
		d.Stop = "this quarantine evicts no pods"
	case selector == nil:
		d.Stop = eviction.NoSelectorMessage
	case guard != planner.Wait{}:
		d.Stop = guard.Message()
	case in.OtherWork, !in.Cordoned, !maintenance.NeedsDrain(m):
		d.Stop = "the drain waits for other work on the node"
	}
	return d
}

// Classify describes the pods of the node, and reports whether any must be evicted now. plan is that of d.Eviction for them, and
// last has what the last evictions have left.
func (d QuarantineDrain) Classify(pods []corev1.Pod, plan eviction.Plan, last []eviction.Remaining) (_ *maintenance.Pods, evicts bool) {
	protected := d.Protected(pods)
	if len(protected) > 0 {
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
	return &maintenance.Pods{
		Remaining: append(slices.DeleteFunc(others, isProtected), protected...),
		Left:      slices.DeleteFunc(slices.Clone(plan.Left), isProtected),
	}, d.Stop == "" && len(plan.Evict)+len(plan.Move) > 0
}

func indexOfPod(list []eviction.Remaining, pod eviction.Remaining) int {
	return slices.IndexFunc(list, func(r eviction.Remaining) bool { return r.Namespace == pod.Namespace && r.Name == pod.Name })
}
