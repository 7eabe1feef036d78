package fleet

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

// ownTaint is a taint that Fettle can set.
type ownTaint struct {
	corev1.Taint
	// reaches reports whether Fettle can set it on a node, or on a new one with the same labels.
	reaches func(*corev1.Node) bool
}

// untoleratedTaints returns Fettle's taints that keep the pods of a DaemonSet off a node, sorted by key. Rules in dry run count,
// because the tolerations must come first.
func (o *Objects) untoleratedTaints(d *appsv1.DaemonSet) []ownTaint {
	flags := o.ControllerFlags()
	all := []ownTaint{
		{corev1.Taint{Key: nodemeta.FailedTaintKey, Effect: corev1.TaintEffectNoSchedule}, func(node *corev1.Node) bool { return nodemeta.NodePool(node) != "" }},
		{flags.NodeMeta.Runtime, func(node *corev1.Node) bool {
			return slices.ContainsFunc(o.NodeWrights, func(nw nodewrightv1alpha1.NodeWright) bool {
				return nw.Spec.RuntimeRequired && nw.Spec.AutoTaintNewNodes && Selects(&nw, node)
			})
		}},
	}
	for i := range o.Rules {
		rule, err := taints.Compile(&o.Rules[i])
		if err != nil { // an invalid rule sets no taints
			continue
		}
		for _, t := range rule.Taints {
			all = append(all, ownTaint{corev1.Taint{Key: t.Key, Value: t.Value, Effect: t.Effect}, rule.Selects})
		}
	}
	slices.SortStableFunc(all, func(a, b ownTaint) int { return cmp.Compare(a.Key, b.Key) })
	return slices.DeleteFunc(all, func(t ownTaint) bool {
		return !capacity.Repels(t.Taint) || tolerations.Any(d.Spec.Template.Spec.Tolerations, t.Taint, flags.Comparison)
	})
}

// TolerationGap has the taints of Fettle that a DaemonSet does not tolerate on its nodes.
type TolerationGap struct {
	daemonSet *appsv1.DaemonSet
	// Possible has the keys of the taints that its nodes have or can get, and present those that they have.
	Possible, Present []string
	// Tainted has the names of the nodes with a present taint.
	Tainted []string
	// Fix covers all of Fettle's taints, because each change restarts the pods. Helm replaces lists, so it has the old entries too.
	Fix Action
}

// TolerationGapOf returns the taints of Fettle that can keep a DaemonSet off the nodes.
func (o *Objects) TolerationGapOf(d *appsv1.DaemonSet, nodes []corev1.Node) TolerationGap {
	gap := TolerationGap{daemonSet: d}
	affinity := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: d.Spec.Template.Spec})
	var selected []*corev1.Node
	for i := range nodes {
		if matches, _ := affinity.Match(&nodes[i]); matches {
			selected = append(selected, &nodes[i])
		}
	}
	wanted := slices.Clone(d.Spec.Template.Spec.Tolerations)
	if !slices.ContainsFunc(wanted, func(t corev1.Toleration) bool { return t.Key == GPUToleration.Key }) {
		wanted = append(wanted, GPUToleration)
	}
	for _, t := range o.untoleratedTaints(d) {
		wanted = append(wanted, corev1.Toleration{Key: t.Key, Operator: corev1.TolerationOpExists})
		for _, node := range selected {
			if HasTaint(node, t.Taint) {
				gap.Present = append(gap.Present, t.Key)
				gap.Tainted = append(gap.Tainted, node.Name)
			}
		}
		if slices.Contains(gap.Present, t.Key) || slices.ContainsFunc(selected, t.reaches) {
			gap.Possible = append(gap.Possible, t.Key)
		}
	}
	slices.Sort(gap.Tainted)
	gap.Tainted = slices.Compact(gap.Tainted)
	gap.Possible = slices.Compact(gap.Possible)
	gap.Present = slices.Compact(gap.Present)
	gap.Fix = setTolerations(d, wanted)
	return gap
}

// StallsUpgrades reports whether a pod runs on a tainted node. A node that has joined with the taint has none, and stops no upgrade.
// The count can lag behind the taint, but so does the one that the operator reads.
func (g *TolerationGap) StallsUpgrades() bool {
	return len(g.Tainted) > 0 && g.daemonSet.Status.NumberMisscheduled > 0
}
