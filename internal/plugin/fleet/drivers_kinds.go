package fleet

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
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
