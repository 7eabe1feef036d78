package drains

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

// Rules configures a drain.
type Rules struct {
	// ProtectedPods has the selectors of the pods that must finish without eviction. One match is enough.
	ProtectedPods []labels.Selector
	Eviction      eviction.Config
	// Invalid is why the selector cannot be parsed, or nil.
	Invalid error
	limit   jobLimit
	// reach has the pods to which limit applies.
	reach gpupods.Reach
	// sound protects, besides ProtectedPods, the jobs outside reach.
	sound []labels.Selector
}

// NewRules returns the rules for a drainConfig and the selectors that apply, which add up. Each may be nil.
func NewRules(d *nodewrightv1alpha1.DrainConfig, protected ...*eviction.JobSelector) Rules {
	rules := Rules{Eviction: eviction.ConfigOf(d)}
	for _, jobs := range protected {
		selectors, errs := jobs.Parse()
		if len(errs) > 0 { // admitted nodes wait until the selector is fixed
			return Rules{Eviction: rules.Eviction, ProtectedPods: []labels.Selector{labels.Everything()}, Invalid: errs[0]}
		}
		rules.ProtectedPods = append(rules.ProtectedPods, selectors...)
	}
	return rules
}

// withUnnamed returns rules that also protect the jobs that no selector names, if that is wanted.
func (r Rules) withUnnamed(fleet *eviction.JobSelector, wanted bool) Rules {
	if wanted {
		r.ProtectedPods = append(r.ProtectedPods, fleet.Unnamed())
	}
	return r
}

// OfMaintenance returns the rules for the drain of a Maintenance.
func OfMaintenance(fleet *eviction.JobSelector, m *fettlev1alpha1.Maintenance, in *maintenance.Input, namespace string) Rules {
	keepsJobs := in.Permit.KeepsJobs != planner.Wait{}
	rules := RulesAt(fleet, m, keepsJobs, in.Now).sparing(fleet, m, repair.ReachOf(m, in.Health, in.Now))
	if keepsJobs && EvictsBrokenJobs(m) {
		rules.limit = keptForNow
	}
	rules.Eviction.State = maintenance.Eviction(m, in.Health, in.Now)
	return rules.On(in.Health.Node, namespace)
}

// sparing returns rules that also protect the jobs which the faults of a repair have not broken.
func (r Rules) sparing(fleet *eviction.JobSelector, m *fettlev1alpha1.Maintenance, reach gpupods.Reach) Rules {
	if reach.Limited {
		r.reach = reach
		r.sound = RulesFor(fleet, m, true).ProtectedPods
	}
	return r
}

// RulesFor returns the part of OfMaintenance that does not depend on the node. keepsJobs is true if the permit demands that.
func RulesFor(fleet *eviction.JobSelector, m *fettlev1alpha1.Maintenance, keepsJobs bool) Rules {
	if keepsJobs {
		return KeepingJobs(fleet, m.Spec.DrainConfig, m.Spec.PodNonInterruptLabels)
	}
	return namedRules(fleet, m).withUnnamed(fleet, WaitsForUnnamedJobs(m))
}

// namedRules has the selectors that apply to a Maintenance. Those of the FleetPolicy do unless it evicts jobs, or its own is empty.
func namedRules(fleet *eviction.JobSelector, m *fettlev1alpha1.Maintenance) Rules {
	own := eviction.OwnJobs(m.Spec.PodNonInterruptLabels)
	if maintenance.RankOf(m) == planner.RankNow || own.ProtectsNothing() {
		return NewRules(m.Spec.DrainConfig, own)
	}
	return NewRules(m.Spec.DrainConfig, own, fleet)
}

// WaitsForUnnamedJobs reports whether a Maintenance lets jobs finish that no selector names. A repair does not if its policy has a
// selector.
func WaitsForUnnamedJobs(m *fettlev1alpha1.Maintenance) bool {
	own := eviction.OwnJobs(m.Spec.PodNonInterruptLabels)
	return maintenance.RankOf(m) != planner.RankNow && (own == nil || m.Spec.Repair == nil && own.Protects())
}

// KeepingJobs returns the rules of a repair that evicts no job: no pod that its policy's selector or the FleetPolicy names, and
// without the first no unnamed job.
func KeepingJobs(fleet *eviction.JobSelector, d *nodewrightv1alpha1.DrainConfig, selector *metav1.LabelSelector) Rules {
	own := eviction.OwnJobs(selector)
	return NewRules(d, own, fleet).withUnnamed(fleet, !own.Protects())
}

// On returns the rules for one node. namespace holds Fettle's own pods.
func (r Rules) On(node *corev1.Node, namespace string) Rules {
	r.Eviction.NodeNotReady = !faults.IsReady(node)
	r.Eviction.Namespace = namespace
	return r
}

// Protects reports whether any pod can be protected.
func (r Rules) Protects() bool {
	return len(r.ProtectedPods) > 0 || r.reach.Limited
}

// Protected returns the pods that must finish before the drain.
func (r Rules) Protected(pods []corev1.Pod, budgets eviction.Budgets) []eviction.Remaining {
	reach := r.reach.Among(pods)
	pods = slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool { return r.Eviction.CannotProtect(&pod) })
	var protected []eviction.Remaining
	for i := range pods {
		selectors := r.ProtectedPods
		isSound := !reach.Includes(&pods[i])
		if isSound {
			selectors = r.sound
		}
		for _, job := range eviction.Protected(pods[i:i+1], budgets, selectors...) {
			limit := r.limit
			switch {
			case pods[i].DeletionTimestamp != nil:
				limit = jobLimit{eviction.WillBeEvicted, "waiting for termination"}
			case eviction.RunsSlurmJobs(&pods[i]): // its PodDisruptionBudget keeps it
				limit = jobLimit{}
			case isSound:
				limit = spared
			}
			job.Fate = limit.fate
			job.Message = cmp.Or(r.Problem(), limit.message, job.Message)
			protected = append(protected, job)
		}
	}
	return protected
}

// Problem describes an invalid selector, or returns "".
func (r Rules) Problem() string {
	if r.Invalid == nil {
		return ""
	}
	return "every pod is protected until you correct podNonInterruptLabels, protectedPods or servicePods, in the work's spec or in the FleetPolicy: " + r.Invalid.Error()
}

// Preview is like eviction.Config.Preview, but also reports a protected pod as an obstacle.
func (r Rules) Preview(pod *corev1.Pod, budgets eviction.Budgets) (leaves bool, obstacle eviction.Remaining) {
	if protected := r.Protected([]corev1.Pod{*pod}, budgets); len(protected) > 0 {
		return false, protected[0]
	}
	return r.Eviction.Preview(pod, budgets(pod.Namespace))
}
