package controller

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// newRolloutFixture returns a fixture with the NodeWright CRDs, without the webhook, and with agents that run
// scriptedProgress.
func newRolloutFixture(t *testing.T) *fixture {
	t.Helper()
	w := newFixture(t)
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/nodewright/nodewright.nvidia.com_nodewrights.yaml", "../../deploy/nodewright/nodewright.nvidia.com_deploymentpolicies.yaml"); err != nil {
		t.Fatal(err)
	}
	watch, err := w.Watch(t.Context(), &fettlev1alpha1.HostWorkList{})
	if err != nil {
		t.Fatal(err)
	}
	var done sync.WaitGroup
	done.Go(func() {
		for e := range watch.ResultChan() {
			work, ok := e.Object.(*fettlev1alpha1.HostWork)
			if !ok || strings.HasSuffix(work.Name, "-absent") {
				continue
			}
			was := work.DeepCopy()
			work.Status.Work = nil
			if strings.HasSuffix(work.Name, "-unsupported") {
				work.Status.Reason, work.Status.Message = "NoSystemd", "this host does not run systemd"
			} else {
				for i := range work.Spec.Work {
					work.Status.Work = append(work.Status.Work, scriptedProgress(&work.Spec.Work[i]))
				}
			}
			_ = w.Status().Patch(t.Context(), work, client.MergeFrom(was)) // on failure, the watch delivers a later version
		}
	})
	t.Cleanup(func() { watch.Stop(); done.Wait() })
	return w
}

// scriptedProgress finishes all work immediately. A package named "failing" fails until it is retried.
func scriptedProgress(p *fettlev1alpha1.PlannedWork) fettlev1alpha1.WorkProgress {
	progress := fettlev1alpha1.WorkProgress{
		NodeWright: p.NodeWright, UID: p.UID, Revision: p.Revision, AdmissionID: p.Admission.ID,
		Status: nodewrightv1alpha1.StatusComplete, Ended: p.Admission.Outcome != "",
	}
	for _, pkg := range p.Packages {
		state := nodewrightv1alpha1.PackageStatus{Name: pkg.Name, Version: pkg.Spec.Version, Image: pkg.Spec.Image, Stage: "config", State: "complete"}
		switch {
		case pkg.Spec.Interrupt != nil && !p.Admission.Drained && (pkg.Rerun == nil || pkg.Rerun.Stage != "post-interrupt"):
			progress.Status, progress.NeedsDrain = nodewrightv1alpha1.StatusInProgress, true
			continue
		case pkg.Name == "failing" && pkg.Retry == "" && p.NodeOrder == 0:
			progress.Status, state.State = nodewrightv1alpha1.StatusErroring, "erroring"
		}
		progress.Packages = append(progress.Packages, fettlev1alpha1.PackageProgress{PackageStatus: state})
	}
	return progress
}

// applyNodeWright applies a NodeWright for the pool of the same name. spec holds additional lines of its spec.
func (f *fixture) applyNodeWright(t *testing.T, name, spec string) {
	t.Helper()
	if !strings.Contains(spec, "packages:") {
		spec += "\npackages: {tuning: {version: 1.0.0, image: example.com/tuning}}"
	}
	f.applyManifest(t, fmt.Sprintf("apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\nmetadata: {name: %s}\nspec:\n  nodeSelectors: {matchLabels: {pool: %[1]s}}\n  %s\n",
		name, strings.ReplaceAll(spec, "\n", "\n  ")))
}

// createPool creates nodes with agents, named pool-00 and so on, in rollout order.
func (f *fixture) createPool(t *testing.T, name string, count int, taints ...corev1.Taint) {
	t.Helper()
	for i := range count {
		a := &fakeAgent{w: f, node: f.addNode(t, fmt.Sprintf("%s-%02d", name, i), name, taints...), boot: "test", leaseSeconds: 40, id: "test"}
		a.start(t)
	}
}

func (f *fixture) createOperation(t *testing.T, name, spec string) {
	t.Helper()
	f.applyManifest(t, fmt.Sprintf("{apiVersion: fettle.dev/v1alpha1, kind: Operation, metadata: {name: %s}, spec: {nodeWright: %[1]s, %s}}", name, spec))
}

// TestRolloutsReportNoFalseSuccess runs a controller with default settings and without the webhook.
func TestRolloutsReportNoFalseSuccess(t *testing.T) {
	t.Parallel()
	w := newRolloutFixture(t)
	stop := w.runController(t, testOptions(t))
	outer := t
	const (
		oneAtATime = "interruptionBudget: {count: 1}\n"
		conditions = " -o jsonpath={.status.conditions}"
		failing    = "packages: {failing: {version: 1.0.0, image: example.com/a, interrupt: {type: reboot}}}"
	)

	t.Run("deleting a required NodeWright keeps the taint of nodes that did not complete", func(t *testing.T) {
		w.createPool(outer, "required", 2, corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: "NoSchedule"})
		const other = "{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: required-%s}, spec: {runtimeRequired: true, priority: 1, " +
			"nodeSelectors: {matchLabels: {pool: required}}, packages: {tuning: {version: 1.0.0, image: example.com/a}}}}"
		w.applyNodeWright(t, "required", oneAtATime+"runtimeRequired: true\n"+failing)
		w.waitForKubectl(t, "get nodewright required", "erroring")
		w.applyManifest(t, fmt.Sprintf(other, "base"))
		w.waitForKubectl(t, "get nodewright required-base", "complete", "2/2")
		w.kubectl(t, "delete", "nodewright", "required", "--wait")
		w.waitForIdle(t)
		for _, node := range []string{"required-00", "required-01"} {
			if taintsOf(w.getNode(t, node)) == "" {
				t.Errorf("%s lost its taint", node)
			}
		}
		w.applyManifest(t, fmt.Sprintf(other, "replacement"))
		w.waitForKubectl(t, "get nodes -l pool=required -o jsonpath=[{.items[*].spec.taints}]", "[]")
	})

	t.Run("the agent receives the state that the Skyhook operator recorded", func(t *testing.T) {
		w.createPool(outer, "legacy", 1)
		w.kubectl(t, "annotate", "node", "legacy-00",
			`skyhook.nvidia.com/nodeState_legacy={"tuning|1.0.0":{"name":"tuning","version":"1.0.0","stage":"apply","state":"erroring"}}`)
		w.applyNodeWright(t, "legacy", "")
		w.waitForKubectl(t, "get hostwork legacy-00 -o jsonpath={.spec.work[0].adopted}", "erroring")
	})

	t.Run("a deselected node is not counted", func(t *testing.T) {
		w.createPool(outer, "deselected", 2)
		w.applyNodeWright(t, "deselected", "")
		w.waitForKubectl(t, "get nodewright deselected", "complete", "2/2")
		w.kubectl(t, "label", "node", "deselected-01", "pool-")
		w.waitForKubectl(t, "get nodewright deselected", "1/1")
	})

	t.Run("an invalid selector neither completes nor uncordons", func(t *testing.T) {
		w.createPool(outer, "selector", 1)
		w.applyNodeWright(t, "selector", failing)
		w.waitForKubectl(t, "get nodewright selector", "erroring")
		w.kubectl(t, "patch", "nodewright", "selector", "--type=merge", `--patch={"spec":{"nodeSelectors":{"matchLabels":{"not a key":"x"}}}}`)
		w.waitForKubectl(t, "get nodewright selector"+conditions, `"type":"NotPossible"`, `"status":"False","type":"Ready"`)
		w.waitForIdle(t)
		if !w.getNode(t, "selector-00").Spec.Unschedulable {
			t.Error("the failed node was uncordoned")
		}
	})

	t.Run("a pattern as a service name is rejected", func(t *testing.T) {
		w.createPool(outer, "pattern", 1)
		w.applyNodeWright(t, "pattern", `packages: {tuning: {version: 1.0.0, image: example.com/a, interrupt: {type: service, services: ["contianerd*"]}}}`)
		w.waitForKubectl(t, "get nodewright pattern"+conditions, `"type":"NotPossible"`, "contianerd*")
		w.waitForKubectl(t, "get nodewright pattern", "blocked")
	})

	t.Run("a forbidden downgrade or removal reaches no node even after a restart", func(t *testing.T) {
		const tuning = "packages: {other: {version: 1.0.0, image: example.com/a}, tuning: {version: %s, image: example.com/a, uninstall: {enabled: true}}}"
		const planned = "get hostwork downgrade-00 -o jsonpath=[{.spec.work[0].packages[*].spec.version}]"
		w.createPool(outer, "downgrade", 1)
		w.applyNodeWright(t, "downgrade", fmt.Sprintf(tuning, "2.0.0"))
		w.waitForKubectl(t, "get nodewright downgrade", "complete", "1/1")
		w.applyNodeWright(t, "downgrade", fmt.Sprintf(tuning, "1.0.0"))
		w.waitForKubectl(t, "get nodewright downgrade"+conditions, `"type":"NotPossible"`, "cannot downgrade from 2.0.0")
		stop()
		w.applyNodeWright(t, "downgrade", "packages: {other: {version: 1.0.0, image: example.com/a}}")
		stop = w.runController(outer, testOptions(outer))
		w.waitForKubectl(t, "get nodewright downgrade"+conditions, `"type":"NotPossible"`, "uninstall.apply, and remove it")
		w.waitForIdle(t)
		w.waitForKubectl(t, planned, "[1.0.0 2.0.0]")
		w.applyNodeWright(t, "downgrade", fmt.Sprintf(tuning, "3.0.0"))
		w.waitForKubectl(t, planned, "[1.0.0 3.0.0]")
	})

	t.Run("deletion waits for a spec that can uninstall", func(t *testing.T) {
		const both = "packages: {other: {version: 1.0.0, image: example.com/a}, tuning: {version: 1.0.0, image: example.com/a, uninstall: {enabled: %t}}}"
		w.createPool(outer, "removal", 1)
		w.applyNodeWright(t, "removal", fmt.Sprintf(both, true))
		w.waitForKubectl(t, "get nodewright removal", "complete", "1/1")
		w.applyNodeWright(t, "removal", "packages: {other: {version: 1.0.0, image: example.com/a}}")
		w.kubectl(t, "delete", "nodewright", "removal", "--wait=false")
		w.waitForKubectl(t, "get nodewright removal"+conditions, `"type":"DeletionBlocked"`, "spec.packages[tuning]")
		w.applyNodeWright(t, "removal", fmt.Sprintf(both, false))
		w.kubectl(t, "wait", "--for=delete", "--timeout=2m", "nodewright/removal")
	})

	t.Run("likely mistakes produce a warning", func(t *testing.T) {
		w.applyNodeWright(t, "mistakes", "packages: {tuning: {version: 1.0.0, image: example.com/a, "+
			"resources: {cpuRequest: 1, cpuLimit: 1, memoryRequest: 512m, memoryLimit: 512m}}}")
		w.kubectl(t, "annotate", "nodewright", "mistakes", nodewrightv1alpha1.PauseAnnotation+"=True")
		w.waitForKubectl(t, "get nodewright mistakes"+conditions, `"type":"SpecWarning"`, "in lower case", "512m")
	})

	t.Run("nodes that cannot run packages are skipped and listed", func(t *testing.T) {
		w.addNode(t, "skip-0-absent", "skip")
		(&fakeAgent{w: w, node: w.addNode(t, "skip-0-unsupported", "skip"), boot: "test", leaseSeconds: 40, id: "test"}).start(outer)
		w.createPool(outer, "skip", 1)
		w.applyNodeWright(t, "skip", oneAtATime)
		w.waitForKubectl(t, "get nodewright skip", "blocked", "1/3")
		w.waitForKubectl(t, "get nodewright skip"+conditions, "skip-0-absent: the node is skipped", "skip-0-unsupported: the node is skipped", "NoSystemd")
	})

	t.Run("the advice in Halted resumes the rollout", func(t *testing.T) {
		w.createPool(outer, "halted", 2)
		w.applyManifest(t, "{apiVersion: nodewright.nvidia.com/v1alpha1, kind: DeploymentPolicy, metadata: {name: careful}, "+
			"spec: {default: {budget: {count: 1}, strategy: {fixed: {initialBatch: 1, failureThreshold: 1}}}}}")
		w.applyNodeWright(t, "halted", "deploymentPolicy: careful\n"+failing)
		w.waitForKubectl(t, "get nodewright halted"+conditions, `"type":"Halted"`, "action ResetBatches")
		w.createOperation(t, "halted", "action: ResetBatches")
		w.waitForKubectl(t, "get nodewright halted", "complete", "2/2")
	})

	t.Run("DrainBlocked shows its reason once and its full advice", func(t *testing.T) {
		w.createPool(outer, "drain", 1)
		w.applyManifest(t, "{apiVersion: v1, kind: Pod, metadata: {name: a-pod-with-a-long-name-as-most-of-them-have-5d8f7c9b6-x2x7c, namespace: default}, "+
			"spec: {nodeName: drain-00, containers: [{name: a, image: example.com/a}]}}")
		w.applyNodeWright(t, "drain", "drainConfig: {force: false}\npackages: {tuning: {version: 1.0.0, image: example.com/a, interrupt: {type: reboot}}}")
		const message = `get nodewright drain -o jsonpath={.status.conditions[?(@.type=="DrainBlocked")].message}`
		w.waitForKubectl(t, message, "UnmanagedPod", "force")
		if got := w.kubectl(t, strings.Fields(message)...); strings.Count(got, "UnmanagedPod") != 1 || strings.Contains(got, "…") {
			t.Errorf("got message %s, want the reason once and no truncation", got)
		}
	})

	t.Run("a pending reboot is shown and is dropped once the node has rebooted", func(t *testing.T) {
		const node = "reboot-00"
		a := &fakeAgent{w: w, node: w.addNode(t, node, "reboot"), boot: "boot-1", leaseSeconds: 40, id: "test"}
		w.setBootID(t, node, "boot-1")
		a.start(outer)
		w.applyNodeWright(t, "reboot", "packages: {tuning: {version: 1.0.0, image: example.com/a, interrupt: {type: reboot}}}")
		w.waitForKubectl(t, "get nodewright reboot", "complete", "1/1")
		w.kubectl(t, "label", "node", node, nodewrightv1alpha1.IgnoreLabel+"=true")
		w.waitForKubectl(t, "get nodewright reboot"+conditions, "NodesIgnored")
		w.createOperation(t, "reboot", "action: Rerun, package: tuning, stage: interrupt")
		w.waitForKubectl(t, "get operation reboot", "Waiting waiting for node "+node+": the node has the ignore label")
		a.boot = "boot-2"
		a.report(t)
		w.setBootID(t, node, "boot-2")
		w.kubectl(t, "label", "node", node, nodewrightv1alpha1.IgnoreLabel+"-")
		w.waitForKubectl(t, "get operation reboot", "Done")
		w.waitForKubectl(t, "get hostwork "+node+" -o jsonpath=[{.spec.work[0].packages[0].rerun.stage}]", "[post-interrupt]")
	})
}
