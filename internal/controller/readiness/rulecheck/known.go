package rulecheck

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/faults"
)

// ReportsAnnotation is a DaemonSet annotation with a comma-separated list of the node condition types that its pods
// report. An entry that ends in * matches a prefix. If the annotation is present, even if empty, the table of known
// reporters is not used.
const ReportsAnnotation = "fettle.dev/reports-conditions"

// knownReporter is software that reports node conditions but does not set ReportsAnnotation.
type knownReporter struct {
	// images identify its containers. Each is the end of an image path, without registry, tag or digest.
	images []string
	// types are the condition types that it reports by default.
	types []string
	// env is the environment variable that holds the single condition type that it reports.
	env string
}

// knownReporters is used for DaemonSets without ReportsAnnotation. The kubelet and cloud controllers also report
// conditions, but taints do not block them.
var knownReporters = []knownReporter{
	{images: []string{"node-problem-detector"}, types: []string{
		"KernelDeadlock", "ReadonlyFilesystem", "XfsShutdown", "CperHardwareErrorFatal", "CorruptDockerOverlay2", "DiskBadBlock",
		"FrequentKubeletRestart", "FrequentContainerdRestart", "FrequentDockerRestart", "FrequentUnregisterNetDevice",
		"KubeletUnhealthy", "ContainerRuntimeUnhealthy", "KubeProxyUnhealthy", "NTPProblem",
	}},
	{images: []string{"eks-node-monitoring-agent"}, types: faults.EKSConditions},
	{images: []string{"calico/node", "flannel", "cilium/cilium"}, types: []string{string(corev1.NodeNetworkUnavailable)}},
	{images: []string{"node-readiness-reporter"}, env: "CONDITION_TYPE"},
}

// reportedBy returns the condition types that a container reports according to knownReporters.
func reportedBy(c corev1.Container) []string {
	for _, known := range knownReporters {
		if !slices.ContainsFunc(known.images, func(image string) bool { return isImage(c.Image, image) }) {
			continue
		}
		types := slices.Clone(known.types)
		for _, variable := range c.Env {
			if known.env != "" && variable.Name == known.env && variable.Value != "" {
				types = append(types, variable.Value)
			}
		}
		return types
	}
	return nil
}

// isImage reports whether a reference, such as registry.example.com:5000/calico/node:v3.29@sha256:…, refers to the
// image.
func isImage(reference, image string) bool {
	path, _, _ := strings.Cut(reference, "@")
	if colon := strings.LastIndex(path, ":"); colon > strings.LastIndex(path, "/") {
		path = path[:colon]
	}
	return path == image || strings.HasSuffix(path, "/"+image)
}

// matches reports whether an entry of ReportsAnnotation or knownReporters matches a condition type.
func matches(name, conditionType string) bool {
	if prefix, open := strings.CutSuffix(name, "*"); open {
		return strings.HasPrefix(conditionType, prefix)
	}
	return name == conditionType
}
