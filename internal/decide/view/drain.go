package view

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// DrainRules configures a drain.
type DrainRules struct {
	// ProtectedPods has the selectors of the pods that must finish without eviction. One match is enough.
	ProtectedPods []labels.Selector
	Eviction      eviction.Config
	// invalid is why the selector cannot be parsed, or nil.
	invalid error
	limit   jobLimit
}

// NewDrainRules returns the rules for the drainConfig and the protected pods of a spec. Both may be nil.
func NewDrainRules(d *nodewrightv1alpha1.DrainConfig, protected *eviction.JobSelector) DrainRules {
	selectors, errs := protected.Parse()
	if len(errs) > 0 { // admitted nodes wait until the selector is fixed
		return DrainRules{Eviction: evictionConfig(d), ProtectedPods: []labels.Selector{labels.Everything()}, invalid: errs[0]}
	}
	return DrainRules{Eviction: evictionConfig(d), ProtectedPods: selectors}
}

// MaintenanceDrainRules returns the rules for the drain of a Maintenance.
func (s *Snapshot) MaintenanceDrainRules(m *fettlev1alpha1.Maintenance, in *maintenance.Input, namespace string) DrainRules {
	keepsJobs := in.Permit.KeepsJobs != planner.Wait{}
	rules := s.RulesFor(m, keepsJobs)
	if keepsJobs && EvictsAllJobs(m) {
		rules.limit = keptForNow
	}
	rules.Eviction.Maintenance = maintenance.Eviction(m, in.Health, in.Now)
	return rules.On(in.Health.Node, namespace)
}

// RulesFor returns the part of MaintenanceDrainRules that does not depend on the node. keepsJobs is true if the permit demands that.
func (s *Snapshot) RulesFor(m *fettlev1alpha1.Maintenance, keepsJobs bool) DrainRules {
	if keepsJobs || WaitsForPossibleJobs(m) {
		return s.keepingJobs(m.Spec.DrainConfig, m.Spec.PodNonInterruptLabels)
	}
	return NewDrainRules(m.Spec.DrainConfig, ProtectedFor(m, s.Protected))
}

// WaitsForPossibleJobs reports whether a Maintenance lets all pods finish that may be jobs. The selectors of the FleetPolicy only add
// to those, because they cannot name every kind of job.
func WaitsForPossibleJobs(m *fettlev1alpha1.Maintenance) bool {
	return maintenance.FinishesJobs(m) && m.Spec.PodNonInterruptLabels == nil
}

// keepingJobs returns the rules of a drain that evicts no job: no pod that the work's own selector or the FleetPolicy protects, and
// without the first none that may be one.
func (s *Snapshot) keepingJobs(d *nodewrightv1alpha1.DrainConfig, own *metav1.LabelSelector) DrainRules {
	rules := NewDrainRules(d, eviction.OwnJobs(own))
	fleet := NewDrainRules(d, s.Protected)
	rules.ProtectedPods = append(rules.ProtectedPods, fleet.ProtectedPods...)
	rules.invalid = cmp.Or(rules.invalid, fleet.invalid)
	if !eviction.OwnJobs(own).Protects() {
		rules.ProtectedPods = append(rules.ProtectedPods, eviction.PossibleJobs)
	}
	return rules
}

// On returns the rules for one node. namespace holds Fettle's own pods.
func (r DrainRules) On(node *corev1.Node, namespace string) DrainRules {
	r.Eviction.NodeNotReady = !IsReady(node)
	r.Eviction.Namespace = namespace
	return r
}

// Protects reports whether any pod can be protected.
func (r DrainRules) Protects() bool {
	return len(r.ProtectedPods) > 0
}

// Protected returns the pods that must finish before the drain.
func (r DrainRules) Protected(pods []corev1.Pod) []eviction.Remaining {
	pods = slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool { return r.Eviction.CannotProtect(&pod) })
	var protected []eviction.Remaining
	for i := range pods {
		for _, job := range eviction.Protected(pods[i:i+1], r.ProtectedPods...) {
			limit := r.limit
			switch {
			case pods[i].DeletionTimestamp != nil:
				limit = jobLimit{eviction.WillBeEvicted, "waiting for termination"}
			case eviction.RunsSlurmJobs(&pods[i]): // its PodDisruptionBudget keeps it
				limit = jobLimit{}
			}
			job.Fate = limit.fate
			job.Message = cmp.Or(r.problem(), limit.message, job.Message)
			protected = append(protected, job)
		}
	}
	return protected
}

// problem describes an invalid selector, or returns "".
func (r DrainRules) problem() string {
	if r.invalid == nil {
		return ""
	}
	return "every pod is protected until you correct podNonInterruptLabels or protectedPods, in the work's spec or in the FleetPolicy: " + r.invalid.Error()
}

// Preview is like eviction.Config.Preview, but also reports a protected pod as an obstacle.
func (r DrainRules) Preview(pod *corev1.Pod, budgets []policyv1.PodDisruptionBudget) (leaves bool, obstacle eviction.Remaining) {
	if protected := r.Protected([]corev1.Pod{*pod}); len(protected) > 0 {
		return false, protected[0]
	}
	return r.Eviction.Preview(pod, budgets)
}

func evictionConfig(d *nodewrightv1alpha1.DrainConfig) eviction.Config {
	c := eviction.DefaultConfig()
	if d == nil {
		return c
	}
	c.DisableEviction = d.DisableEviction
	c.DeleteEmptyDirData = ptr.Deref(d.DeleteEmptyDirData, c.DeleteEmptyDirData)
	c.Force = ptr.Deref(d.Force, c.Force)
	c.IgnoreDaemonSets = ptr.Deref(d.IgnoreDaemonSets, c.IgnoreDaemonSets)
	if d.GracePeriod != nil {
		c.GracePeriod = &d.GracePeriod.Duration
	}
	return c
}
