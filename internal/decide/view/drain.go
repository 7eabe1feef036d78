package view

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/utils/ptr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// DrainRules configures a drain.
type DrainRules struct {
	// ProtectedPods selects the pods that must finish without eviction. It may be nil.
	ProtectedPods labels.Selector
	Eviction      eviction.Config
	// protectsAll is true if jobs must finish, and no selector shows which pods they are.
	protectsAll bool
	// invalid is why the selector cannot be parsed, or nil.
	invalid error
}

// NewDrainRules returns the rules for the drainConfig and podNonInterruptLabels of a spec. Both may be nil.
func NewDrainRules(d *nodewrightv1alpha1.DrainConfig, protected *metav1.LabelSelector) DrainRules {
	rules := DrainRules{Eviction: evictionConfig(d)}
	if protected == nil {
		return rules
	}
	selector, err := metav1.LabelSelectorAsSelector(protected)
	if err != nil {
		selector = allPods() // admitted nodes wait until the selector is fixed
	}
	rules.ProtectedPods = selector
	rules.invalid = err
	return rules
}

// MaintenanceDrainRules returns the rules for the drain of a Maintenance.
func (s *Snapshot) MaintenanceDrainRules(m *fettlev1alpha1.Maintenance, h maintenance.Health, namespace string, now time.Time) DrainRules {
	rules := NewDrainRules(m.Spec.DrainConfig, ProtectedFor(m, s.Protected))
	rules.protectsAll = rules.ProtectedPods == nil && maintenance.FinishesJobs(m)
	rules.Eviction.Maintenance = maintenance.Eviction(m, h, now)
	return rules.On(h.Node, namespace)
}

// On returns the rules for one node. namespace holds Fettle's own pods.
func (r DrainRules) On(node *corev1.Node, namespace string) DrainRules {
	r.Eviction.NodeNotReady = !IsReady(node)
	r.Eviction.Namespace = namespace
	return r
}

// Protects reports whether any pod can be protected.
func (r DrainRules) Protects() bool {
	return r.protectsAll || r.ProtectedPods != nil && !r.ProtectedPods.Empty()
}

// Protected returns the pods that must finish before the drain.
func (r DrainRules) Protected(pods []corev1.Pod) []eviction.Remaining {
	pods = slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool { return r.Eviction.CannotProtect(&pod) })
	if r.protectsAll {
		return r.Eviction.PossibleJobs(pods)
	}
	protected := eviction.Protected(pods, r.ProtectedPods)
	for i := range protected {
		protected[i].Message = cmp.Or(r.problem(), protected[i].Message)
	}
	return protected
}

// problem describes an invalid selector, or returns "".
func (r DrainRules) problem() string {
	if r.invalid == nil {
		return ""
	}
	return "every pod is protected until you correct podNonInterruptLabels, in the work's spec or in the FleetPolicy: " + r.invalid.Error()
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

// allPods returns a non-empty selector that matches every pod. An empty selector would protect none.
func allPods() labels.Selector {
	without, err := labels.NewRequirement(nodewrightv1alpha1.Prefix+"unprotected", selection.DoesNotExist, nil)
	if err != nil {
		return labels.Everything() // cannot happen: the key is a constant
	}
	return labels.NewSelector().Add(*without)
}
