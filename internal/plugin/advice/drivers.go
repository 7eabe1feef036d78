package advice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"sigs.k8s.io/yaml"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// ReasonTaintNotTolerated is the reason of a driver that lacks a toleration.
	ReasonTaintNotTolerated = "TaintNotTolerated"
	// ReasonUpgradesStalled replaces it if that stalls the upgrades of the driver.
	ReasonUpgradesStalled = "DriverUpgradesStalled"
)

// ownTaint is a taint that Fettle can set.
type ownTaint struct {
	corev1.Taint
	// reaches reports whether Fettle can set it on a node, or on a new one with the same labels.
	reaches func(*corev1.Node) bool
}

// untoleratedTaints returns Fettle's taints that keep the pods of a DaemonSet off a node, sorted by key. Rules in dry run count,
// because the tolerations must come first.
func untoleratedTaints(o *fleet.Objects, d *appsv1.DaemonSet) []ownTaint {
	flags := o.ControllerFlags()
	all := []ownTaint{
		{corev1.Taint{Key: nodemeta.FailedTaintKey, Effect: corev1.TaintEffectNoSchedule}, func(node *corev1.Node) bool { return nodemeta.NodePool(node) != "" }},
		{flags.NodeMeta.Runtime, func(node *corev1.Node) bool {
			return slices.ContainsFunc(o.NodeWrights, func(nw nodewrightv1alpha1.NodeWright) bool {
				return nw.Spec.RuntimeRequired && nw.Spec.AutoTaintNewNodes && fleet.Selects(&nw, node)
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
func TolerationGapOf(o *fleet.Objects, d *appsv1.DaemonSet, nodes []corev1.Node) TolerationGap {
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
	for _, t := range untoleratedTaints(o, d) {
		wanted = append(wanted, corev1.Toleration{Key: t.Key, Operator: corev1.TolerationOpExists})
		for _, node := range selected {
			if fleet.HasTaint(node, t.Taint) {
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

// Describe returns the effect of a gap on the driver's upgrades.
func (g *TolerationGap) Describe(op *fleet.DriverOperator) (reason, message string) {
	if !g.StallsUpgrades() {
		return ReasonTaintNotTolerated, fmt.Sprintf("a taint can stop all driver upgrades of the %s; the driver does not tolerate %s", op.Name, strings.Join(g.Possible, ", "))
	}
	nodes := "node " + g.Tainted[0]
	if more := len(g.Tainted) - 1; more > 0 {
		nodes += fmt.Sprintf(" and %d more", more)
	}
	return ReasonUpgradesStalled, fmt.Sprintf("the %s can upgrade no node, because its driver does not tolerate %s on %s", op.Name, strings.Join(g.Present, ", "), nodes)
}

// GPUToleration is the default of NVIDIA's charts.
var GPUToleration = corev1.Toleration{Key: "nvidia.com/gpu", Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}

// setTolerations returns the action that gives a DaemonSet these tolerations. An operator would undo an edit of the DaemonSet.
func setTolerations(d *appsv1.DaemonSet, list []corev1.Toleration) Action {
	const inChart = "Add this to the GPU Operator's Helm values. Without Helm, set the list as "
	a := Action{Values: "daemonsets:\n  tolerations:\n"}
	switch owner := fleet.ControllerOf(d); {
	case owner.Kind == "ClusterPolicy":
		a.Purpose = inChart + "spec.daemonsets.tolerations of ClusterPolicy " + owner.Name
	case owner.Kind == "NVIDIADriver" && owner.Name == "default": // the chart creates it
		a.Purpose = inChart + "spec.tolerations of NVIDIADriver default"
	case owner.Kind != "":
		a = Action{Purpose: "Add this to " + owner.Kind + " " + owner.Name, Values: "spec:\n  tolerations:\n"}
	case fleet.IsDRAPlugin(d):
		a = Action{Purpose: "Add this to the Helm values of NVIDIA's DRA driver", Values: "kubeletPlugin:\n  tolerations:\n"}
	default:
		a = Action{Purpose: "Add this to the Helm values or the pod template of DaemonSet " + fleet.QualifiedName(d), Values: "tolerations:\n"}
	}
	var lines []string
	for _, t := range list {
		if line := "  - " + formatToleration(t) + "\n"; !slices.Contains(lines, line) { // an operator can repeat its default
			lines = append(lines, line)
		}
	}
	a.Values += strings.Join(lines, "")
	return a
}

// formatToleration returns a valid toleration as one line of YAML.
func formatToleration(t corev1.Toleration) string {
	field := func(name, value string) string {
		if value == "" {
			return ""
		}
		quoted, _ := yaml.Marshal(value) // a value such as "true" needs quotes
		return name + ": " + strings.TrimSpace(string(quoted))
	}
	fields := text.Join(", ", field("key", t.Key), field("operator", string(t.Operator)), field("value", t.Value), field("effect", string(t.Effect)))
	if t.TolerationSeconds != nil {
		fields += fmt.Sprintf(", tolerationSeconds: %d", *t.TolerationSeconds)
	}
	return "{" + fields + "}"
}
