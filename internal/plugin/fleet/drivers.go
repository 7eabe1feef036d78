package fleet

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

const (
	reasonTaintNotTolerated = "TaintNotTolerated"
	reasonUpgradesStalled   = "DriverUpgradesStalled"
	// daemonSetLink is the kind of the links about drivers and device plugins.
	daemonSetLink = "daemonset"
)

// loadDaemonSets reads all DaemonSets in one request, or only Fettle's if the user may not.
func (l *Loader) loadDaemonSets(ctx context.Context, o *Objects) error {
	found, err := l.Kube.AppsV1().DaemonSets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if apierrors.IsForbidden(err) {
		o.OtherDaemonSetsForbidden = true
		found, err = l.Kube.AppsV1().DaemonSets(l.Namespace).List(ctx, metav1.ListOptions{LabelSelector: WorkloadSelector})
	}
	if err != nil {
		return err
	}
	own, _ := labels.Parse(WorkloadSelector) // a constant
	for _, d := range found.Items {
		if d.Namespace == l.Namespace && own.Matches(labels.Set(d.Labels)) {
			o.DaemonSets = append(o.DaemonSets, d)
		} else {
			o.OtherDaemonSets = append(o.OtherDaemonSets, d)
		}
	}
	return nil
}

// LoadOtherNodes adds all other Nodes to the objects of one node if their taints can have stalled its driver upgrade. Errors go to
// o.Unread.
func (l *Loader) LoadOtherNodes(ctx context.Context, o *Objects, node string) {
	stalled := false
	for op, d := range o.drivers() {
		stalled = stalled || d.Status.NumberMisscheduled > 0 && o.anyNode(op.isAwaitedBy)
	}
	if !stalled {
		return
	}
	var others Objects
	if err := l.loadNodes(ctx, &others, metav1.ListOptions{FieldSelector: fields.OneTermNotEqualSelector("metadata.name", node).String()}); err != nil {
		o.Unread = append(o.Unread, err)
	}
	o.OtherNodes = others.Nodes
}

// drivers yields each DaemonSet of a driver with the operator that upgrades it.
func (o *Objects) drivers() iter.Seq2[*driverOperator, *appsv1.DaemonSet] {
	return func(yield func(*driverOperator, *appsv1.DaemonSet) bool) {
		for _, op := range driverOperators {
			for i := range o.OtherDaemonSets {
				if d := &o.OtherDaemonSets[i]; op.upgrades(d) && !yield(op, d) {
					return
				}
			}
		}
	}
}

// describe returns the effect of a gap on the driver's upgrades.
func (g *tolerationGap) describe(op *driverOperator) (reason, message string) {
	if !g.stallsUpgrades() {
		return reasonTaintNotTolerated, fmt.Sprintf("a taint can stop all driver upgrades of the %s; the driver does not tolerate %s", op.name, strings.Join(g.possible, ", "))
	}
	nodes := "node " + g.tainted[0]
	if more := len(g.tainted) - 1; more > 0 {
		nodes += fmt.Sprintf(" and %d more", more)
	}
	return reasonUpgradesStalled, fmt.Sprintf("the %s can upgrade no node, because its driver does not tolerate %s on %s", op.name, strings.Join(g.present, ", "), nodes)
}

// addDrivers adds a problem for a driver whose upgrades a taint has stalled, and a warning if one can, or if it can keep a
// DRA driver off a node. An operator can have a DaemonSet for each kernel, so those with the same fix share an entry.
func (o *Objects) addDrivers(s *Status, hints Hints) {
	var stalled, atRisk []Problem
	for op, d := range o.drivers() {
		gap := o.tolerationGapOf(d, o.Nodes)
		p := Problem{Subject: "daemonset/" + d.Name, Fix: gap.fix}
		p.Reason, p.Message = gap.describe(op)
		if gap.stallsUpgrades() {
			p.Command = hints.Plugin("why", gap.tainted[0])
			stalled = append(stalled, p)
		} else if len(gap.possible) > 0 {
			atRisk = append(atRisk, p)
		}
	}
	for i := range o.OtherDaemonSets {
		d := &o.OtherDaemonSets[i]
		if !isDRAPlugin(d) {
			continue
		}
		if gap := o.tolerationGapOf(d, o.Nodes); len(gap.possible) > 0 {
			atRisk = append(atRisk, Problem{Subject: "daemonset/" + d.Name, Reason: reasonTaintNotTolerated, Fix: gap.fix,
				Message: "an upgrade of the DRA driver removes it from tainted nodes, where pods with claims then cannot end; it does not tolerate " + strings.Join(gap.possible, ", "),
			})
		}
	}
	shown := map[Action]bool{}
	repeats := func(p Problem) bool {
		repeated := shown[p.Fix]
		shown[p.Fix] = true
		return repeated
	}
	s.Problems = append(s.Problems, slices.DeleteFunc(stalled, repeats)...)
	s.Warnings = append(s.Warnings, slices.DeleteFunc(atRisk, repeats)...)
}

// explainDrivers explains the tolerations that the node's drivers lack. If the node waits for an upgrade, all nodes count.
func (e *nodeExplainer) explainDrivers() {
	for op, d := range e.drivers() {
		waits := op.isAwaitedBy(e.node) && d.Status.NumberMisscheduled > 0
		nodes := []corev1.Node{*e.node}
		if waits {
			nodes = slices.Concat(e.Nodes, e.OtherNodes)
		}
		gap := e.tolerationGapOf(d, nodes)
		reason, message := gap.describe(op)
		switch {
		case waits && gap.stallsUpgrades():
			e.link(daemonSetLink, qualifiedName(d), reason, "%s\nthe upgrade of this node stays at %s", message, e.node.Labels[op.stateLabel])
			e.offerAction(rankUrgent, gap.fix)
		case waits:
			e.link(daemonSetLink, qualifiedName(d), reasonUpgradesStalled,
				"the %s can upgrade no node while its driver runs on a node that is not Ready, or has a taint that it does not tolerate; no taint of Fettle is the cause", op.name)
			e.act("Find the node that stops the driver upgrades", e.hints.Kubectl("get", "nodes", "-o", "custom-columns=NAME:.metadata.name,TAINTS:.spec.taints[*].key"))
		case len(gap.possible) > 0:
			if len(gap.tainted) > 0 {
				message += "\nno new pod of the driver can start on this node"
			}
			e.link(daemonSetLink, qualifiedName(d), reason, "%s", message)
			e.offerAction(rankPrevent, gap.fix)
		}
	}
	for _, op := range driverOperators {
		if e.OtherDaemonSetsForbidden && op.isAwaitedBy(e.node) {
			e.link(daemonSetLink, "", "", "a taint on any node can stop the %s's driver upgrade; to check that, you need permission to list DaemonSets in all namespaces", op.name)
		}
	}
}

// explainPlugins explains a device plugin, a DRA driver or a CSI driver that is absent from a tainted node.
func (e *nodeExplainer) explainPlugins() {
	health := e.healthOf(e.node.Name)
	reports := func(reasons ...string) bool {
		return health.Reporting && slices.ContainsFunc(health.Checks, func(c fettlev1alpha1.HostCheck) bool { return slices.Contains(reasons, c.Reason) })
	}
	lacksGPUs := reports("DevicePluginMissing", "DevicePluginDown", computeDomainDown) || health.Reporting && stoppedDRADriver(health) != ""
	for i := range e.OtherDaemonSets {
		d := &e.OtherDaemonSets[i]
		var plugin string
		switch {
		case lacksGPUs && isDRAPlugin(d):
			plugin = "DRA driver"
		case lacksGPUs && isDevicePlugin(d):
			plugin = "device plugin"
		case reports("CSIDriverMissing") && isCSIDriver(d):
			plugin = "CSI driver"
		default:
			continue
		}
		if gap := e.tolerationGapOf(d, []corev1.Node{*e.node}); len(gap.tainted) > 0 {
			e.link(daemonSetLink, qualifiedName(d), reasonTaintNotTolerated,
				"no new pod of the %s can start on this node, because it does not tolerate %s", plugin, strings.Join(gap.present, ", "))
			e.offerAction(rankPrevent, gap.fix)
		}
	}
}
