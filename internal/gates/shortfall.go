package gates

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/objectstatus"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

// shortfall describes a DaemonSet that is not ready only because some of its pods are not.
type shortfall struct {
	pods int
	set  daemonSet
}

// Ignoring returns a function like Verdict, for which a DaemonSet that is required as an object needs no pods on the dead nodes.
func (g *Gates) Ignoring(dead []*corev1.Node) func(*corev1.Node, readinessv1alpha1.ObjectRequirement) (corev1.ConditionStatus, string) {
	return func(node *corev1.Node, required readinessv1alpha1.ObjectRequirement) (corev1.ConditionStatus, string) {
		v := g.verdict(node, required)
		if s := v.shortfall; s != nil && s.pods <= s.set.desiredOn(dead, g.o.Comparison) {
			v = yes
		}
		return v.ready, v.message
	}
}

// shortfallOf returns nil unless an unready object is a DaemonSet that has a ready pod, and would be ready with all of them.
func (g *objectGate) shortfallOf(object *unstructured.Unstructured) *shortfall {
	d := &appsv1.DaemonSet{}
	if object.GroupVersionKind() != appsv1.SchemeGroupVersion.WithKind("DaemonSet") || runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, d) != nil {
		return nil
	}
	desired := d.Status.DesiredNumberScheduled
	least := desired
	for _, count := range []*int32{&d.Status.CurrentNumberScheduled, &d.Status.UpdatedNumberScheduled, &d.Status.NumberAvailable, &d.Status.NumberReady} {
		least = min(least, *count)
		*count = desired
	}
	complete, err := runtime.DefaultUnstructuredConverter.ToUnstructured(d)
	if err != nil || g.analyzer.Analyze(&unstructured.Unstructured{Object: complete}, g.hints).Status != objectstatus.Current {
		return nil
	}
	set, valid := trimDaemonSet(d)
	if !valid || least == 0 {
		return nil
	}
	return &shortfall{pods: int(desired - least), set: set}
}

// sameVerdict compares two verdicts by value.
func sameVerdict(a, b verdict) bool {
	both := a.shortfall != nil && b.shortfall != nil
	if both && a.shortfall.pods == b.shortfall.pods && sameDaemonSet(a.shortfall.set, b.shortfall.set) {
		a.shortfall = b.shortfall
	}
	return a == b
}

// desiredOn returns how many of the nodes count in the DaemonSet's desiredNumberScheduled.
func (d daemonSet) desiredOn(nodes []*corev1.Node, comparison tolerations.Comparison) (count int) {
	for _, node := range nodes {
		_, blocked := tolerations.BlockingTaint(d.placement.Tolerations, slices.DeleteFunc(slices.Clone(node.Spec.Taints), daemonsTolerate), comparison)
		if !blocked && d.selects(node) {
			count++
		}
	}
	return count
}

// daemonsTolerate reports whether the DaemonSet controller adds a toleration for a taint.
func daemonsTolerate(t corev1.Taint) bool {
	if t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable {
		return t.Effect == corev1.TaintEffectNoExecute
	}
	return strings.HasPrefix(t.Key, "node.kubernetes.io/") && t.Key != corev1.TaintNodeOutOfService
}
