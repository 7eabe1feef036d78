package faults

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// ProblemConditions are the well-known condition types whose healthy status is False.
var ProblemConditions = []string{
	// Kubernetes
	string(corev1.NodeMemoryPressure), string(corev1.NodeDiskPressure), string(corev1.NodePIDPressure), string(corev1.NodeNetworkUnavailable),
	// node-problem-detector
	"ContainerRuntimeProblem", "ContainerRuntimeUnhealthy", "CorruptDockerOverlay2", "CperHardwareErrorFatal", "DiskBadBlock",
	"FilesystemCorruptionProblem", "FrequentContainerdRestart", "FrequentDockerRestart", "FrequentKubeletRestart",
	"FrequentUnregisterNetDevice", "KernelDeadlock", "KubeProxyUnhealthy", "KubeletProblem", "KubeletUnhealthy", "NTPProblem",
	"ReadonlyFilesystem", "XfsShutdown",
	// NVSentinel
	"GpuCpusetWatch", "GpuDriverWatch", "GpuInforomWatch", "GpuMcuWatch", "GpuMemWatch", "GpuNvlinkWatch", "GpuPcieWatch", "GpuPmuWatch",
	"GpuPowerWatch", "GpuSmWatch", "GpuThermalWatch", "SysLogsGPUFallenOff", "SysLogsSXIDError", "SysLogsXIDError",
}

// EKSConditions are the condition types of the EKS node monitoring agent. Their healthy status is True.
var EKSConditions = []string{"AcceleratedHardwareReady", "ContainerRuntimeReady", "KernelReady", "NetworkingReady", "StorageReady"}

// HealthyStatus returns the healthy status of a condition type, or "" if that is not known.
func HealthyStatus(kind string) corev1.ConditionStatus {
	switch {
	case MustExist(kind), slices.Contains(EKSConditions, kind):
		return corev1.ConditionTrue
	case slices.Contains(ProblemConditions, kind):
		return corev1.ConditionFalse
	}
	return ""
}

// MustExist reports whether a gate that names a condition type waits for it. Other reporters may run on only some nodes.
func MustExist(kind string) bool {
	return kind == string(corev1.NodeReady) || strings.HasPrefix(kind, fettlev1alpha1.ConditionPrefix)
}

// Unhealthy reports whether a status is known not to be the healthy one of a condition type.
func Unhealthy(kind string, status corev1.ConditionStatus) bool {
	healthy := HealthyStatus(kind)
	return status == corev1.ConditionUnknown || healthy != "" && status != healthy
}
