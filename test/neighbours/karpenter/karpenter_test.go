package karpenter

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

var (
	sound     = machine{}
	brokenGPU = machine{check: "gpu-xid", reason: "XidFatal"}
)

func exists(corev1.Node) bool     { return true }
func cordoned(n corev1.Node) bool { return n.Spec.Unschedulable }
func failing(n corev1.Node) bool  { return n.Annotations["fettle.dev/startup-failure"] != "" }
func tainted(n corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == "fettle.dev/startup-failed" })
}

// TestNewNodes takes about 14 minutes, because it shortens no timeout. The cases mostly wait, so they all run at once.
func TestNewNodes(t *testing.T) {
	c := startCluster(t, "exampleRules.enabled=true,newNodes.enabled=true,controller.deleteNodes=true")
	var cases sync.WaitGroup
	for name, run := range map[string]func(*pool){
		"fault":      replacesFaultyNode,
		"package":    replacesNodeWithFailedPackage,
		"limit":      replacesAtMostThree,
		"driver":     waitsForDriver,
		"reboot":     preparesOneNode,
		"quarantine": preparesNodeAfterQuarantine,
		"replace":    deletesFaultyNode,
		"auto-taint": reportsMissingStartupTaint,
	} {
		cases.Go(func() {
			t.Run(name, func(t *testing.T) { run(&pool{cluster: cluster{c.Stack, t}, name: name, owner: c.t}) })
		})
	}
	cases.Wait()
}

// awaitNineMinutes checks that nothing happens too early.
func (p *pool) awaitNineMinutes(nodes int) {
	p.t.Helper()
	await.Within(waitLimit).For(p.t, "the failure", p.has(nodes, failing))
	p.stays(9*time.Minute, p.hasLaunched(nodes), p.has(0, tainted), p.has(0, cordoned), p.hasScheduled(0))
}

func replacesFaultyNode(p *pool) {
	p.start("", brokenGPU, sound)
	p.submit(1)
	p.awaitNineMinutes(1)
	await.Within(waitLimit).For(p.t, "the pod to run on another node", p.has(1, tainted), p.hasScheduled(1))
	p.awaitOutput("status -o wide", "NodePool fault cost money", "controller.deleteNodes")
	p.awaitOutput("why "+p.first(), "XidFatal", "costs money", "delete node "+p.first())
	p.stays(quietTime, p.hasLaunched(2), p.has(2, exists))
	p.kubectl("delete", "node", p.first(), "--wait=false")
	await.Within(waitLimit).For(p.t, "the termination", p.has(1, exists))
}

func replacesNodeWithFailedPackage(p *pool) {
	p.requirePackage("")
	p.start(startupTaint, machine{failsPackages: true}, sound)
	p.submit(1)
	p.awaitNineMinutes(1)
	await.Within(waitLimit).For(p.t, "another node", p.has(1, tainted), p.hasLaunched(2))
	await.Within(waitLimit).For(p.t, "the pod to run there", p.hasScheduled(1))
	p.awaitOutput("why "+p.first(), "NodeWright package has failed", "costs money")
	p.apply("{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %s}, spec: {nodeName: %s, reason: failed, steps: [{replace: {}}]}}", p.name, p.first())
	await.Within(waitLimit).For(p.t, "the termination", p.has(1, exists), p.hasLaunched(2))
}

func replacesAtMostThree(p *pool) {
	p.start("", brokenGPU)
	p.submit(5)
	p.awaitNineMinutes(5)
	await.Within(waitLimit).For(p.t, "three more nodes", p.has(3, tainted), p.hasLaunched(8))
	p.awaitOutput("status -o wide", "limit of 3 replacements is reached, so the pods for 2 nodes stay pending")
	p.stays(quietTime, p.has(3, tainted), p.hasLaunched(8))
}

func waitsForDriver(p *pool) {
	p.apply(`
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata: {name: gpu}
spec:
  enforcementMode: continuous
  nodeSelector: {matchLabels: {karpenter.sh/nodepool: %s}}
  conditions: [{type: fettle.dev/GPUReady, requiredStatus: "True"}]
  taint: {key: readiness.k8s.io/gpu, effect: NoSchedule}`, p.name)
	p.start("", machine{check: "gpu-driver", reason: "DriverNotLoaded"})
	p.submit(1)
	await.Within(waitLimit).For(p.t, "the node", p.hasLaunched(1))
	p.stays(11*time.Minute, p.hasLaunched(1), p.has(0, tainted), p.hasScheduled(0))
}

func preparesOneNode(p *pool) {
	p.requirePackage("autoTaintNewNodes: true")
	p.kubectl("annotate", "nodewright", p.name, "nodewright.nvidia.com/pause=true")
	p.start(startupTaint, sound)
	p.submit(1)
	await.Within(waitLimit).For(p.t, "the node", p.hasLaunched(1))
	await.Within(waitLimit).For(p.t, "its registration", p.Tainted(p.first(), "karpenter.sh/unregistered", false))
	p.apply(`
apiVersion: v1
kind: Pod
metadata: {name: early, namespace: default, labels: {pool: %s}}
spec: {nodeName: %s, terminationGracePeriodSeconds: 0, containers: [{name: early, image: example.com/early}]}`, p.name, p.first())
	p.stays(5*time.Second, p.hasScheduled(1))
	p.kubectl("annotate", "nodewright", p.name, "nodewright.nvidia.com/pause-")
	await.Within(waitLimit).For(p.t, "the drain", p.hasScheduled(0))
	p.stays(quietTime, p.has(0, cordoned))
	await.Within(waitLimit).For(p.t, "the pod to run", p.hasScheduled(1), p.hasLaunched(1), p.hasNoAdvice)
}

func preparesNodeAfterQuarantine(p *pool) {
	p.requirePackage("")
	p.repairWith("quarantine")
	p.start(startupTaint, brokenGPU, sound)
	p.submit(1)
	await.Within(waitLimit).For(p.t, "the quarantine", p.has(1, cordoned))
	await.Within(waitLimit).For(p.t, "the pod to run on another node", p.hasScheduled(1))
	p.stays(quietTime, p.hasLaunched(2), p.has(1, cordoned))
}

func deletesFaultyNode(p *pool) {
	p.repairWith("replace")
	p.start("", brokenGPU, sound)
	p.submit(1)
	await.Within(waitLimit).For(p.t, "the pod to run on the only node", p.hasScheduled(1), p.has(1, exists), p.hasLaunched(2))
}

func reportsMissingStartupTaint(p *pool) {
	p.requirePackage("autoTaintNewNodes: true")
	p.start("", sound)
	p.submit(1)
	p.awaitOutput("status -o wide", "startupTaints of NodePool auto-taint", "kubectl patch nodepool auto-taint", `"NoSchedule"}]}]'`)
	advice, err := p.advice(p.t.Context())
	must.NoError(p.t, err)
	_, command, _ := strings.Cut(advice, "kubectl ")
	p.kubectl(strings.Fields(strings.ReplaceAll(command, "'", ""))...)
	await.Within(waitLimit).For(p.t, "the printed command to work", p.hasNoAdvice, p.hasScheduled(1))
}

func (p *pool) advice(ctx context.Context) (string, error) {
	return p.ControlPlane.Kubectl(ctx, "get", "nodewright", p.name, "-o", `jsonpath={.status.conditions[?(@.reason=="StartupTaintMissing")].message}`)
}

func (p *pool) hasNoAdvice(ctx context.Context) error {
	advice, err := p.advice(ctx)
	if advice != "" {
		return errors.New(advice)
	}
	return err
}
