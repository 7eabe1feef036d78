package fleet

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/text"
)

// DriverOperator upgrades a driver with NVIDIA's k8s-operator-libs. That library does nothing on any node while the number of a
// DaemonSet's pods differs from its desiredNumberScheduled, which leaves out the nodes with a taint that they do not tolerate.
type DriverOperator struct {
	Name string
	// group is the API group of the objects that own its DaemonSets.
	group string
	// anyLabel has the labels by which its upgrades select the DaemonSets.
	anyLabel map[string]string
	// StateLabel has the state of a node's upgrade.
	StateLabel string
}

// DriverOperators are the operators whose driver DaemonSets are known.
var DriverOperators = []*DriverOperator{
	{Name: "GPU Operator", group: "nvidia.com", StateLabel: nodemeta.GPUUpgradeStateLabel, anyLabel: map[string]string{
		"app":                         "nvidia-driver-daemonset", // ClusterPolicy, also with precompiled drivers
		"openshift.driver-toolkit":    "true",                    // ClusterPolicy on OpenShift
		"app.kubernetes.io/component": "nvidia-driver",           // NVIDIADriver
	}},
	{Name: "Network Operator", group: "mellanox.com", StateLabel: nodemeta.NetworkUpgradeStateLabel, anyLabel: map[string]string{"nvidia.com/ofed-driver": ""}},
}

// upgrades reports whether a DaemonSet runs a driver of the operator.
func (op *DriverOperator) upgrades(d *appsv1.DaemonSet) bool {
	for key, want := range op.anyLabel {
		if value, found := d.Labels[key]; found && value == want {
			return strings.HasPrefix(ControllerOf(d).APIVersion, op.group+"/")
		}
	}
	return false
}

// IsAwaitedBy reports whether the upgrade of a node's driver is pending or unfinished.
func (op *DriverOperator) IsAwaitedBy(node *corev1.Node) bool {
	state := node.Labels[op.StateLabel]
	return state != "" && state != nodemeta.UpgradeDone
}

// HasContainer reports whether a DaemonSet has a container with one of the names.
func HasContainer(d *appsv1.DaemonSet, names ...string) bool {
	return slices.ContainsFunc(d.Spec.Template.Spec.Containers, func(c corev1.Container) bool { return slices.Contains(names, c.Name) })
}

// ComputeDomainContainer runs NVIDIA's DRA driver for ComputeDomains. The agent reports its absence as ComputeDomainDown.
const (
	ComputeDomainContainer = "compute-domains"
	ComputeDomainDown      = "ComputeDomainDriverDown"
)

// IsDRAPlugin recognizes the DaemonSet of NVIDIA's DRA driver. Its chart can change the start of the name, and leave out either container.
func IsDRAPlugin(d *appsv1.DaemonSet) bool {
	return strings.Contains(d.Name, "kubelet-plugin") && HasContainer(d, "gpus", ComputeDomainContainer)
}

// ControllerOf returns the zero value for an object without a controller.
func ControllerOf(object metav1.Object) metav1.OwnerReference {
	if owner := metav1.GetControllerOfNoCopy(object); owner != nil {
		return *owner
	}
	return metav1.OwnerReference{}
}

// GPUToleration is the default of NVIDIA's charts.
var GPUToleration = corev1.Toleration{Key: "nvidia.com/gpu", Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}

// setTolerations returns the action that gives a DaemonSet these tolerations. An operator would undo an edit of the DaemonSet.
func setTolerations(d *appsv1.DaemonSet, list []corev1.Toleration) Action {
	const inChart = "Add this to the GPU Operator's Helm values. Without Helm, set the list as "
	a := Action{Values: "daemonsets:\n  tolerations:\n"}
	switch owner := ControllerOf(d); {
	case owner.Kind == "ClusterPolicy":
		a.Purpose = inChart + "spec.daemonsets.tolerations of ClusterPolicy " + owner.Name
	case owner.Kind == "NVIDIADriver" && owner.Name == "default": // the chart creates it
		a.Purpose = inChart + "spec.tolerations of NVIDIADriver default"
	case owner.Kind != "":
		a = Action{Purpose: "Add this to " + owner.Kind + " " + owner.Name, Values: "spec:\n  tolerations:\n"}
	case IsDRAPlugin(d):
		a = Action{Purpose: "Add this to the Helm values of NVIDIA's DRA driver", Values: "kubeletPlugin:\n  tolerations:\n"}
	default:
		a = Action{Purpose: "Add this to the Helm values or the pod template of DaemonSet " + QualifiedName(d), Values: "tolerations:\n"}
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

// QualifiedName returns NAMESPACE/NAME.
func QualifiedName(object metav1.Object) string {
	return object.GetNamespace() + "/" + object.GetName()
}
