package nodemeta

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// Field is the part of a Node in which a Sign appears.
type Field uint8

// Values of Field.
const (
	InTaints Field = iota
	InLabels
	InAnnotations
	InConditions
)

// Sign shows that another controller works on a node, or will.
type Sign struct {
	Field Field
	// Key is the key of the taint, label or annotation, or the type of the condition.
	Key string
	// Work describes what the other controller does.
	Work string
	// Notice is true if the sign can stay for days while nothing happens to the node.
	Notice bool
	// Healthy is the value that ends the sign, if its label must not be removed.
	Healthy string

	// removes is true if the node will be removed.
	removes bool
	// reboots is true if the label asks a provider for nothing but a reboot.
	reboots bool
	// only is the one value that counts, if it is set. idle lists the values that do not count.
	only string
	idle []string
}

const (
	removesNode     = "an autoscaler or the cloud provider removes the node"
	maintainsNode   = "the cloud provider maintains the node"
	awaitsProvider  = "the cloud provider was asked to reboot or repair the node"
	hyperPodHealth  = "sagemaker.amazonaws.com/node-health-status"
	hyperPodHealthy = "Schedulable"
	// gkeMaintenanceTime is a label with a Unix time.
	gkeMaintenanceTime = "cloud.google.com/scheduled-maintenance-time"
	// gracefulShutdown is a condition that Kubernetes defines for the kubelet.
	gracefulShutdown = "GracefulNodeShutdownInProgress"
)

// The labels in which NVIDIA's operators record the state of a node's driver upgrade, and their last value.
const (
	GPUUpgradeStateLabel     = "nvidia.com/gpu-driver-upgrade-state"
	NetworkUpgradeStateLabel = "nvidia.com/ofed-driver-upgrade-state"
	UpgradeDone              = "upgrade-done"
)

var idleUpgradeStates = []string{"upgrade-required", UpgradeDone, "upgrade-failed"}

// signs lists the notices last, because the first sign of a node is the one that counts.
var signs = []Sign{
	{Field: InTaints, Key: "ToBeDeletedByClusterAutoscaler", Work: removesNode, removes: true},
	{Field: InTaints, Key: "karpenter.sh/disrupted", Work: removesNode, removes: true},
	{Field: InTaints, Key: "karpenter.sh/disruption", Work: removesNode, removes: true}, // before Karpenter 1.0
	{Field: InTaints, Key: "aws-node-termination-handler/spot-itn", Work: removesNode, removes: true},
	{Field: InTaints, Key: "aws-node-termination-handler/asg-lifecycle-termination", Work: removesNode, removes: true},
	{Field: InTaints, Key: "aws-node-termination-handler/scheduled-maintenance", Work: maintainsNode, removes: true},
	{Field: InTaints, Key: "cloud.google.com/impending-node-termination", Work: removesNode, removes: true},
	{Field: InTaints, Key: "remediator.kubernetes.azure.com/unschedulable", Work: maintainsNode, removes: true},
	{Field: InTaints, Key: "medik8s.io/drain", Work: "medik8s maintains the node"},
	{Field: InLabels, Key: "operation.gke.io/type", Work: "GKE drains the node for an upgrade or a resize", only: "drain", removes: true},
	{Field: InLabels, Key: "cloud.google.com/active-node-maintenance", Work: maintainsNode},
	{Field: InLabels, Key: "cloud.google.com/report-and-replace-status", Work: maintainsNode, idle: []string{"OperationDONE", "OperationFAILED", "Error"}, removes: true},
	{Field: InLabels, Key: "cloud.google.com/fault-behavior", Work: awaitsProvider, removes: true},
	{Field: InLabels, Key: "cloud.google.com/perform-reboot", Work: awaitsProvider, only: "true", reboots: true},
	{Field: InLabels, Key: "cloud.google.com/perform-maintenance", Work: awaitsProvider, only: "true"},
	{Field: InLabels, Key: hyperPodHealth, Work: "HyperPod replaces the node", only: "UnschedulablePendingReplacement", Healthy: hyperPodHealthy, removes: true},
	{Field: InLabels, Key: hyperPodHealth, Work: "HyperPod reboots the node", only: "UnschedulablePendingReboot", Healthy: hyperPodHealthy, reboots: true},
	{Field: InLabels, Key: hyperPodHealth, Work: "HyperPod tests the node", only: "Unschedulable", Healthy: hyperPodHealthy},
	{Field: InLabels, Key: "oke.oraclecloud.com/node_operation", Work: awaitsProvider},
	{Field: InLabels, Key: "nke.nvidia.com/reboot", Work: awaitsProvider, reboots: true},
	{Field: InLabels, Key: "nke.nvidia.com/terminate", Work: removesNode, removes: true},
	{Field: InLabels, Key: GPUUpgradeStateLabel, Work: "the GPU Operator upgrades the driver", idle: idleUpgradeStates},
	{Field: InLabels, Key: NetworkUpgradeStateLabel, Work: "the Network Operator upgrades the driver", idle: idleUpgradeStates},
	{Field: InLabels, Key: "nvidia.com/mig.config.state", Work: "the GPU Operator changes the MIG layout", idle: []string{"success", "failed"}},
	{Field: InAnnotations, Key: "machineconfiguration.openshift.io/state", Work: "OpenShift updates the node", idle: []string{"Done", "Degraded", "Unreconcilable"}},
	{Field: InAnnotations, Key: "weave.works/kured-reboot-in-progress", Work: "kured reboots the node"},
	{Field: InConditions, Key: MaintenanceInProgress, Work: "the node has the condition " + MaintenanceInProgress},
	{Field: InConditions, Key: DrainInProgress, Work: "the node has the condition " + DrainInProgress},
	{Field: InConditions, Key: gracefulShutdown, Work: "the node is shutting down"},
	{Field: InConditions, Key: "SlurmNodeDrain", Work: "Soperator drains the node"},
	{Field: InConditions, Key: "SlurmNodeReboot", Work: "Soperator reboots the node"},
	{Field: InConditions, Key: "HardwareIssuesSuspected", Work: "Soperator replaces the node", removes: true},
	{Field: InConditions, Key: "NebiusMaintenanceScheduled", Work: "Soperator will replace the node", removes: true, Notice: true},
	{Field: InTaints, Key: "aws-node-termination-handler/rebalance-recommendation", Work: "AWS recommends replacing the spot instance", removes: true, Notice: true},
	{Field: InTaints, Key: "eks.amazonaws.com/nodegroup", Work: "an update of the EKS node group will replace the node", only: "unschedulable", removes: true, Notice: true},
	{Field: InConditions, Key: "VMEventScheduled", Work: "Azure has scheduled an event for the node", Notice: true},
	{Field: InLabels, Key: gkeMaintenanceTime, Work: "GKE has scheduled maintenance of the host", Notice: true},
}

// HasOnlyDistantNotice reports whether the only sign of a node announces maintenance in more than a day. Work must not wait for weeks
// on a node that will stay.
func HasOnlyDistantNotice(node *corev1.Node, now time.Time) bool {
	sign, value := FirstSign(node)
	seconds, err := strconv.ParseInt(value, 10, 64)
	return err == nil && sign.Key == gkeMaintenanceTime && time.Unix(seconds, 0).Sub(now) > 24*time.Hour
}

// FirstSign returns the most important sign on a node, or nil. value is that of its label or annotation.
func FirstSign(node *corev1.Node) (_ *Sign, value string) {
	for i := range signs {
		if value, found := signs[i].find(node); found {
			return &signs[i], value
		}
	}
	return nil, ""
}

// RemovalAnnounced reports whether a node is being deleted, or has a sign that another controller will remove it. A surge upgrade
// of AKS shows only as a cordon; see HasForeignCordon.
func RemovalAnnounced(node *corev1.Node) bool {
	return node.DeletionTimestamp != nil || slices.ContainsFunc(signs, func(s Sign) bool {
		_, found := s.find(node)
		return found && s.removes
	})
}

// AsksForReboot reports whether a label is known to ask a provider for nothing but a reboot.
func AsksForReboot(label, value string) bool {
	return slices.ContainsFunc(signs, func(s Sign) bool { return s.reboots && s.Key == label && s.counts(value) })
}

// IsSignAnnotation reports whether an annotation can be a sign.
func IsSignAnnotation(key string) bool {
	for i := range signs {
		if signs[i].Field == InAnnotations && signs[i].Key == key {
			return true
		}
	}
	return false
}

func (s *Sign) find(node *corev1.Node) (value string, found bool) {
	switch s.Field {
	case InTaints:
		return "", slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == s.Key && s.counts(t.Value) })
	case InConditions:
		status, ours := lifecycleStatus(node, s.Key)
		if status != corev1.ConditionTrue || ours {
			return "", false
		}
		shutdownOver := s.Key == gracefulShutdown && statusOf(node, string(corev1.NodeReady)) == corev1.ConditionUnknown // no kubelet is left to clear it
		return "", !shutdownOver
	case InLabels:
		value = nodelabels.Set(node.Labels).Get(s.Key)
	case InAnnotations:
		value = node.Annotations[s.Key]
	}
	return value, value != "" && s.counts(value) && !HasOwnRequest(node, s.Key)
}

func (s *Sign) counts(value string) bool {
	return (s.only == "" || value == s.only) && !slices.Contains(s.idle, value)
}

// ForeignSign describes what shows that another controller works on a node or removes it, or returns "".
func ForeignSign(node *corev1.Node) string {
	work, _ := ForeignSigns(node)
	return work
}

// ForeignSigns returns the result of ForeignSign, or else describes a notice of another controller.
func ForeignSigns(node *corev1.Node) (work, notice string) {
	if node.DeletionTimestamp != nil {
		return "the node is being deleted; if that is stuck, check its finalizers", ""
	}
	sign, value := FirstSign(node)
	if sign == nil {
		return "", ""
	}
	description := sign.Work
	if value != "" {
		description += " (" + value + ")"
	}
	description += "; if that is stuck, run: kubectl " + removeCommand(sign, node.Name)
	if sign.Notice {
		return "", description
	}
	return description, ""
}

// removeCommand returns the arguments of kubectl that remove a sign.
func removeCommand(sign *Sign, node string) string {
	if sign.Field == InConditions {
		return fmt.Sprintf(`patch node %s --subresource=status -p '{"status":{"conditions":[{"type":%q,"status":"False"}]}}'`, node, sign.Key)
	}
	if sign.Healthy != "" {
		return fmt.Sprintf("label node %s --overwrite %s=%s", node, sign.Key, sign.Healthy)
	}
	verbs := map[Field]string{InTaints: "taint", InLabels: "label", InAnnotations: "annotate"}
	return fmt.Sprintf("%s node %s %s-", verbs[sign.Field], node, sign.Key)
}
