package cluster

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/realnodes"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestPodsThatCannotStart has one node on which no pod gets a network, and one whose pods wait for reasons of their own.
func TestPodsThatCannotStart(t *testing.T) {
	tier.Full(t)
	const taint = "readiness.k8s.io/hardware-service"
	c := newCluster(t, realnodes.Options{CPUNodes: 2})
	c.install()
	c.upgrade("--set exampleRules.enabled=true,repairPolicy.spec.mode=Automatic")
	c.logAndAwait("healthy nodes", c.inService)
	broken, sound := c.Nodes[0], c.Nodes[1]
	c.run("kubectl create namespace team-a; kubectl create namespace team-b")
	c.run("kubectl apply --filename=" + c.manifest("{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: absent}, handler: absent}"))
	start := func(n *realnodes.Node, name, image, spec string, namespaces ...string) {
		var pods []string
		for i, namespace := range namespaces {
			pods = append(pods, fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {name: %s-%d, namespace: %s}, spec: {nodeName: %s, containers: [{name: main, image: '%s', %s}}",
				name, i, namespace, n.Name, image, spec))
		}
		c.logAndAwait("the pods "+name, c.prints("kubectl apply --filename="+c.manifest(strings.Join(pods, "\n---\n"))+" && echo applied", "applied"))
	}
	start(sound, "pull", realnodes.Registry+"/absent:1", "}]", "team-a", "team-b", "team-b")
	start(sound, "deadline", realnodes.Registry+"/absent:1", "}], activeDeadlineSeconds: 20", "team-a", "team-b", "team-b")
	c.logAndAwait("a deadline", c.prints("kubectl get pod --namespace=team-b deadline-2 --output=jsonpath={.status.reason}", "DeadlineExceeded"))
	start(sound, "ended", realnodes.WebImage, "}], runtimeClassName: absent, activeDeadlineSeconds: 20", "team-a", "team-b", "team-b")
	start(sound, "volume", realnodes.WebImage, "volumeMounts: [{name: v, mountPath: /v}]}], volumes: [{name: v, configMap: {name: absent}}]", "team-a", "team-b", "team-b")
	start(sound, "runtime", realnodes.WebImage, "}], runtimeClassName: absent", "team-a", "team-a", "team-b", "team-b")
	c.logAndAwait("the last deadline", c.prints("kubectl get pod --namespace=team-b ended-2 --output=jsonpath={.status.reason}", "DeadlineExceeded"))

	c.on(broken, `mv /usr/lib/cni/ptp /root/ptp; printf '#!/bin/sh\n[ $CNI_COMMAND != ADD ] && exec /root/ptp\n' >/usr/lib/cni/ptp; chmod +x /usr/lib/cni/ptp`)
	start(broken, "job", realnodes.WebImage, "}]", "team-a", "team-b")
	start(broken, "notebook", realnodes.WebImage, "}]", "team-b")
	start(broken, "host", realnodes.WebImage, "}], hostNetwork: true", "team-a")
	c.logAndAwait("the taint", c.Says(broken.Name, stack.ConditionRuntimeReady, corev1.ConditionFalse, "PodsCannotStart"), c.Tainted(broken.Name, taint, true))
	c.expect(c.prints("kubectl fettle why "+broken.Name, "team-a/job-0", "FailedCreatePodSandBox"))
	c.expect(c.only(sound).inService)
	if repairs := c.run("kubectl get maintenances --output=name"); repairs != "" {
		t.Errorf("there are the repairs %s", repairs)
	}

	c.on(broken, "mv /root/ptp /usr/lib/cni/ptp")
	c.logAndAwait("the node to open", c.inService)
}

// TestPackageThatBreaksSandboxes has nodes that get no new pod after their reboot. Only a DaemonSet's pod shows the fault.
func TestPackageThatBreaksSandboxes(t *testing.T) {
	tier.Full(t)
	c := newCluster(t, realnodes.Options{CPUNodes: 2})
	c.install()
	c.run("kubectl apply --filename=" + c.manifest(`{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: '`+realnodes.WebImage+`'}]}}}}`))
	c.logAndAwait("the DaemonSet", c.prints("kubectl rollout status daemonset/web --watch=false", "successfully"))

	c.applyPackage("sandboxes", "1.0.0", "{name: BREAK, value: 'no'}", "{type: reboot}")
	c.logAndAwait("the good package", c.rolloutIs("sandboxes", nodewrightv1alpha1.StatusComplete), c.inService)

	c.applyPackage("sandboxes", "2.0.0", "{name: BREAK, value: 'yes'}", "{type: reboot}")
	failed, spared := c.awaitOneOfTwo("a node whose pods wait", func(n *realnodes.Node) check {
		return c.Says(n.Name, stack.ConditionRuntimeReady, corev1.ConditionUnknown, "PodsWaitSinceBoot")
	})
	c.logAndAwait("the rollout to fail", c.rolloutIs("sandboxes", nodewrightv1alpha1.StatusErroring))
	c.expect(c.prints("kubectl fettle why "+failed.Name, "has had no sandbox since the boot"))
	c.expect(c.TakesPods(failed.Name, false))
	c.assertBoots(spared, 2)
}
