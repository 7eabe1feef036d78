package scenarios

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

var runtimeRequired = corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: "NoSchedule"}

func (f *fixture) addTaint(t *testing.T, taint corev1.Taint, nodes ...string) {
	t.Helper()
	for _, name := range nodes {
		f.patch(t, f.node(t, name), fmt.Sprintf(`{"spec":{"taints":[{"key":%q,"value":%q,"effect":%q}]}}`, taint.Key, taint.Value, taint.Effect))
	}
}

// failsAfterDrain makes an agent fail a package with an interrupt until a retry is requested.
func failsAfterDrain(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
	if planned.Admission.Drained {
		failsUntilRetry(planned, p)
	}
}

// applyWright applies a NodeWright for the nodes of createNodes. spec holds further fields in YAML flow style.
func (f *fixture) applyWright(t *testing.T, name, spec string) {
	t.Helper()
	f.objects(t).apply("{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %s}, spec: {nodeSelectors: {matchLabels: {pool: a}}, %s}}", name, spec)
}

// TestRolloutsReportNoFalseSuccess runs a controller without the webhook, which would reject some of these specs.
func TestRolloutsReportNoFalseSuccess(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const (
		reboots       = "packages: {tuning: {version: 1.0.0, image: example.com/a, interrupt: {type: reboot}}}"
		uninstallable = "packages: {other: {version: 1.0.0, image: example.com/a}, tuning: {version: %s, image: example.com/a, uninstall: {enabled: %t}}}"
		notPossible   = `"type":"NotPossible"`
	)
	withController(t, "deleting a required NodeWright keeps the taint of nodes that did not complete", func(t *testing.T, f *fixture) {
		const other = "runtimeRequired: true, priority: 1, packages: {tuning: {version: 1.0.0, image: example.com/a}}"
		f.createNodes(t, 2)
		f.addTaint(t, runtimeRequired, "n0", "n1")
		f.agents.setBehavior("n0", failsAfterDrain)
		f.applyWright(t, "required", "interruptionBudget: {count: 1}, runtimeRequired: true, "+reboots)
		f.awaitStatus(t, "required", nodewrightv1alpha1.StatusErroring, "0/2")
		f.applyWright(t, "base", other)
		f.awaitStatus(t, "base", nodewrightv1alpha1.StatusComplete, "2/2")
		f.objects(t).remove("nodewright/required")
		f.settle()
		for _, node := range []string{"n0", "n1"} {
			if taintsOf(f.node(t, node)) == "" {
				t.Errorf("%s lost its taint", node)
			}
		}
		f.applyWright(t, "replacement", other)
		f.waitForTaints(t, "n0")
		f.waitForTaints(t, "n1")
	})

	withController(t, "the agent receives the state that the Skyhook operator recorded", func(t *testing.T, f *fixture) {
		const state = `{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","stage":"apply","state":"erroring"}}`
		f.createNodes(t, 1, func(_ int, n *corev1.Node) {
			n.Annotations = map[string]string{"skyhook.nvidia.com/nodeState_legacy": state}
		})
		f.create(t, nodeWright("legacy"))
		p := f.objects(t)
		p.awaitState("the state", p.shows("hostwork/n0", "{.spec.work[0].adopted}", state))
	})

	withController(t, "a deselected node is not counted", func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.create(t, nodeWright("calm"))
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "2/2")
		f.objects(t).label("n1", "pool", "b")
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "1/1")
	})

	withController(t, "an invalid selector neither completes nor uncordons", func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.agents.setBehavior("n0", failsAfterDrain)
		f.applyWright(t, "loud", reboots)
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusErroring, "0/1")
		f.objects(t).patch("nodewright/loud", "{nodeSelectors: {matchLabels: {not a key: x}}}")
		f.awaitReport(t, "loud", notPossible, `"type":"Ready","status":"False"`)
		f.settle()
		if !f.node(t, "n0").Spec.Unschedulable {
			t.Error("the failed node was uncordoned")
		}
	})

	withController(t, "a pattern as a service name is rejected", func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.applyWright(t, "pattern", `packages: {tuning: {version: 1.0.0, image: example.com/a, interrupt: {type: service, services: ["contianerd*"]}}}`)
		f.awaitReport(t, "pattern", notPossible, "contianerd*", `"status":"blocked"`)
	})

	t.Run("a forbidden downgrade or removal reaches no node even after a restart", func(t *testing.T) {
		simulate(t, func(t *testing.T, f *fixture) {
			const versions = "{.spec.work[0].packages[*].spec.version}"
			p := f.objects(t)
			f.createNodes(t, 1)
			first := f.startController(t)
			f.applyWright(t, "calm", fmt.Sprintf(uninstallable, "2.0.0", true))
			f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "1/1")
			f.setVersion(t, "calm", "1.0.0")
			f.awaitReport(t, "calm", notPossible, "cannot downgrade from 2.0.0")
			first.Stop()
			p.patch("nodewright/calm", "{packages: {tuning: null}}")
			f.startController(t)
			f.awaitReport(t, "calm", notPossible, "uninstall.apply, and remove it")
			f.settle()
			must.NoError(p.t, p.shows("hostwork/n0", versions, "1.0.0 2.0.0")(t.Context()))
			f.applyWright(t, "calm", fmt.Sprintf(uninstallable, "3.0.0", true))
			p.awaitState("the upgrade", p.shows("hostwork/n0", versions, "1.0.0 3.0.0"))
		})
	})

	withController(t, "deletion waits for a spec that can uninstall", func(t *testing.T, f *fixture) {
		p := f.objects(t)
		f.createNodes(t, 1)
		f.applyWright(t, "calm", fmt.Sprintf(uninstallable, "1.0.0", true))
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "1/1")
		p.patch("nodewright/calm", "{packages: {tuning: null}}")
		must.NoError(t, f.Delete(t.Context(), named("nodewright/calm")))
		f.awaitReport(t, "calm", `"type":"DeletionBlocked"`, "spec.packages[tuning]")
		f.applyWright(t, "calm", fmt.Sprintf(uninstallable, "1.0.0", false))
		p.awaitState("the deletion", p.shows("nodewright/calm", "{.metadata.uid}", ""))
	})

	withController(t, "likely mistakes produce a warning", func(t *testing.T, f *fixture) {
		f.applyWright(t, "mistakes", "packages: {tuning: {version: 1.0.0, image: example.com/a, resources: {cpuRequest: 1, cpuLimit: 1, memoryRequest: 512m, memoryLimit: 512m}}}")
		f.edit(t, "mistakes", func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "True"}
		})
		f.awaitReport(t, "mistakes", `"type":"SpecWarning"`, "in lower case", "512m")
	})

	withController(t, "nodes that cannot run packages are skipped and listed", func(t *testing.T, f *fixture) {
		f.addNode(t, "absent", "a")
		f.createNodes(t, 2)
		f.agents.setUnsupported("n0")
		f.create(t, nodeWright("calm", withBudget(1)))
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusBlocked, "1/3")
		f.awaitReport(t, "calm", "absent: the node is skipped", "n0: the node is skipped", "NoSystemd")
	})

	withController(t, "the advice in Halted resumes the rollout", func(t *testing.T, f *fixture) {
		f.createNodes(t, 2)
		f.agents.setBehavior("n0", failsAfterDrain)
		policy := batchedPolicy("careful")
		policy.Spec.Default.Budget.Count = new(int32(1))
		f.create(t, policy)
		f.applyWright(t, "loud", "deploymentPolicy: careful, "+reboots)
		f.awaitReport(t, "loud", `"type":"Halted"`, "action ResetBatches")
		f.runOperation(t, fettlev1alpha1.OperationSpec{NodeWright: "loud", Action: "ResetBatches"})
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "2/2")
	})

	withController(t, "DrainBlocked shows its reason once and its full advice", func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.createPod(t, "a-pod-with-a-long-name-as-most-of-them-have-5d8f7c9b6-x2x7c", "n0")
		f.applyWright(t, "loud", "drainConfig: {force: false}, "+reboots)
		f.awaitReport(t, "loud", `"type":"DrainBlocked"`)
		got := apimeta.FindStatusCondition(f.get(t, "loud").Status.Conditions, "DrainBlocked").Message
		if strings.Count(got, "UnmanagedPod") != 1 || !strings.Contains(got, "force") || strings.Contains(got, "…") {
			t.Errorf("got message %s, want the reason once, the advice and no truncation", got)
		}
	})

	withController(t, "a pending reboot is shown and is dropped once the node has rebooted", func(t *testing.T, f *fixture) {
		p := f.objects(t)
		a := f.createNodes(t, 1)[0]
		f.reportBoot(t, a.node, firstBoot)
		f.applyWright(t, "loud", reboots)
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
		p.label("n0", nodewrightv1alpha1.IgnoreLabel, "true")
		f.awaitReport(t, "loud", "NodesIgnored")
		p.apply("{apiVersion: fettle.dev/v1alpha1, kind: Operation, metadata: {name: again}, spec: {nodeWright: loud, action: Rerun, package: tuning, stage: interrupt}}")
		p.awaitState("the wait", p.contains("operation/again", "{.status.phase} {.status.message}", "Waiting waiting for node n0: the node has the ignore label"))
		a.reportBoot(t, "next")
		f.reportBoot(t, a.node, "next")
		p.label("n0", nodewrightv1alpha1.IgnoreLabel, "false")
		p.awaitState("the rerun", p.shows("operation/again", "{.status.phase}", "Done"), p.shows("hostwork/n0", "{.spec.work[0].packages[0].rerun.stage}", "post-interrupt"))
	})

	withController(t, "a gate object that existed at the start pauses the rollout while it is missing", func(t *testing.T, f *fixture) {
		p := f.objects(t)
		f.createNodes(t, 2)
		f.agents.setBehavior("n0", neverFinishes)
		f.create(t, routerGatePolicy())
		f.setRouter(t, 1)
		f.create(t, nodeWright("calm", withBudget(1)))
		await.That(t, "the first node is admitted", func() bool { return f.admissionOf(t, "n0", "calm") != nil })
		must.NoError(t, f.Delete(t.Context(), &appsv1.Deployment{Namespace: "inference", Name: "router"}))
		p.awaitState("the reason", p.contains("nodewright/calm", `{.status.conditions[?(@.type=="`+status.PolicyHolds+`")].message}`, "router does not exist"))
		p.label("n0", nodewrightv1alpha1.IgnoreLabel, "true") // frees its slot
		p.stays(p.shows("hostwork/n1", "{.spec.work}", ""))
		f.setRouter(t, 1)
		await.That(t, "the second node is admitted", func() bool { return f.admissionOf(t, "n1", "calm") != nil })
	})
}
