package why

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// daemonSetLink is the kind of the links about drivers and device plugins.
const daemonSetLink = "daemonset"

// explainDrivers explains the tolerations that the node's drivers lack. If the node waits for an upgrade, all nodes count.
func (e *nodeExplainer) explainDrivers() {
	for op, d := range e.Drivers() {
		waits := op.IsAwaitedBy(e.node) && d.Status.NumberMisscheduled > 0
		nodes := []corev1.Node{*e.node}
		if waits {
			nodes = slices.Concat(e.Nodes, e.OtherNodes)
		}
		gap := advice.TolerationGapOf(e.Objects, d, nodes)
		reason, message := gap.Describe(op)
		switch {
		case waits && gap.StallsUpgrades():
			e.link(daemonSetLink, fleet.QualifiedName(d), reason, "%s\nthe upgrade of this node stays at %s", message, e.node.Labels[op.StateLabel])
			e.offerAction(rankUrgent, gap.Fix)
		case waits:
			e.link(daemonSetLink, fleet.QualifiedName(d), advice.ReasonUpgradesStalled,
				"the %s can upgrade no node while its driver runs on a node that is not Ready, or has a taint that it does not tolerate; no taint of Fettle is the cause", op.Name)
			e.act("Find the node that stops the driver upgrades", e.hints.Kubectl("get", "nodes", "-o", "custom-columns=NAME:.metadata.name,TAINTS:.spec.taints[*].key"))
		case len(gap.Possible) > 0:
			if len(gap.Tainted) > 0 {
				message += "\nno new pod of the driver can start on this node"
			}
			e.link(daemonSetLink, fleet.QualifiedName(d), reason, "%s", message)
			e.offerAction(rankPrevent, gap.Fix)
		}
	}
	for _, op := range fleet.DriverOperators {
		if e.OtherDaemonSetsForbidden && op.IsAwaitedBy(e.node) {
			e.link(daemonSetLink, "", "", "a taint on any node can stop the %s's driver upgrade; to check that, you need permission to list DaemonSets in all namespaces", op.Name)
		}
	}
}

// explainPlugins explains a device plugin, a DRA driver or a CSI driver that is absent from a tainted node.
func (e *nodeExplainer) explainPlugins() {
	health := e.HealthOf(e.node.Name)
	reports := func(reasons ...string) bool {
		return health.Reporting && slices.ContainsFunc(health.Checks, func(c fettlev1alpha1.HostCheck) bool { return slices.Contains(reasons, c.Reason) })
	}
	lacksGPUs := reports("DevicePluginMissing", "DevicePluginDown", fleet.ComputeDomainDown) || health.Reporting && stoppedDRADriver(health) != ""
	for i := range e.OtherDaemonSets {
		d := &e.OtherDaemonSets[i]
		var plugin string
		switch {
		case lacksGPUs && fleet.IsDRAPlugin(d):
			plugin = "DRA driver"
		case lacksGPUs && isDevicePlugin(d):
			plugin = "device plugin"
		case reports("CSIDriverMissing") && isCSIDriver(d):
			plugin = "CSI driver"
		default:
			continue
		}
		if gap := advice.TolerationGapOf(e.Objects, d, []corev1.Node{*e.node}); len(gap.Tainted) > 0 {
			e.link(daemonSetLink, fleet.QualifiedName(d), advice.ReasonTaintNotTolerated,
				"no new pod of the %s can start on this node, because it does not tolerate %s", plugin, strings.Join(gap.Present, ", "))
			e.offerAction(rankPrevent, gap.Fix)
		}
	}
}

// isDevicePlugin recognizes NVIDIA's device plugin by its container, because its static manifest has no labels.
func isDevicePlugin(d *appsv1.DaemonSet) bool {
	return fleet.HasContainer(d, "nvidia-device-plugin", "nvidia-device-plugin-ctr")
}

// isCSIDriver recognizes the node plugin of a CSI driver by node-driver-registrar, whose container has several names.
func isCSIDriver(d *appsv1.DaemonSet) bool {
	return slices.ContainsFunc(d.Spec.Template.Spec.Containers, func(c corev1.Container) bool { return strings.Contains(c.Name+" "+c.Image, "registrar") })
}
