package repair

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	// lostGPU is a check for a fault that a reboot ends.
	lostGPU         = "- {name: lost, kind: file, path: /run/lost, state: absent, reason: GPULost, interval: 2s, timeout: 1s}\n"
	runtimeRequired = "nodewright.nvidia.com"
)

// recipes is a machine with a driver container and without DCGM, and a registry with the image of examples/gpu-test.
type recipes struct {
	machine
	image string
}

// TestGPUTestRecipes applies the files of examples/gpu-test. In each recipe, the diagnostic passes, is skipped, and fails.
func TestGPUTestRecipes(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	r := newRecipes(t)
	part := func(name string, test func(recipes)) {
		if !t.Run(name, func(t *testing.T) { test(recipes{machine{cluster{r.Stack, t}, r.node}, r.image}) }) {
			t.FailNow() // the node may be out of service
		}
	}
	part("after a repair", testsAfterRepair)
	part("weekly", testsWeekly)
	part("new nodes", testsNewNodes)
}

func newRecipes(t *testing.T) recipes {
	t.Helper()
	c := newCluster(t, stack.Options{})
	registry, err := stack.StartRegistry(t.Context())
	must.NoError(c.t, err)
	t.Cleanup(func() { must.NoError(c.t, registry.Stop()) })
	r := recipes{machine{cluster: c}, registry.Repository("gpu-test")}
	must.NoError(c.t, registry.Push(t.Context(), "gpu-test", "1.2.0", r.buildImage()))
	var values map[string]map[string]any
	must.NoError(c.t, yaml.Unmarshal([]byte(r.file("values.yaml")), &values))
	config, err := yaml.Marshal(values["agent"]["config"])
	must.NoError(c.t, err)
	faster := strings.NewReplacer("  kind: file\n", "  kind: file\n  interval: 2s\n  timeout: 1s\n  flapping: {changes: 0}\n")
	options := stack.NodeOptions{Name: "recipes", AgentConfig: strings.Replace(faster.Replace(string(config)), "checks:\n", "checks:\n"+lostGPU, 1)}
	r.node = c.NodeForTest(t, options)
	must.NoError(c.t, r.node.Machine.WriteFile(t.Context(), "/usr/bin/start-driver", startDriver, 0o755))
	c.kubectl("label", "--overwrite", "node", r.node.Name, "kubernetes.io/os=linux", "nvidia.com/gpu.present=true")
	r.run(enableDriver + runChecks) // the agent reads the labels when it starts
	c.patch("fleetpolicy/default", "{podNonInterruptLabels: {matchLabels: {app: job}}}")
	await.For(c.t, "a node that was never tested", r.passed(false))
	return r
}

// file returns a shipped file with the test's registry.
func (r recipes) file(name string) string {
	r.t.Helper()
	text, err := os.ReadFile(r.Path("examples/gpu-test/" + name))
	must.NoError(r.t, err)
	return strings.ReplaceAll(string(text), "registry.example.com/gpu-test", r.image)
}

func (r recipes) plugin(args ...string) string {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), r.Program("kubectl-fettle"), args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+r.ControlPlane.Kubeconfig())
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("kubectl fettle %v: %v: %s", args, err, out)
	}
	return string(out)
}

// passed checks what the Host reports about the last test.
func (r recipes) passed(want bool) check { return r.reports("GPUTestNotPassed", !want) }

func (r recipes) reports(text string, want bool) check {
	return func(ctx context.Context) error {
		host, err := r.GetHost(ctx, r.node.Name)
		if err != nil {
			return err
		}
		if health := fmt.Sprint(host.Status.Health); strings.Contains(health, text) != want {
			return fmt.Errorf("the Host has %s", health)
		}
		return nil
	}
}

// diagnose sets the result of the next diagnostic.
func (r recipes) diagnose(status string) {
	r.t.Helper()
	r.run("echo " + status + " > /var/lib/diag")
}

// expect waits for the outcomes of the node's Maintenances. It then deletes the policy and the history.
func (r recipes) expect(status string, outcomes ...string) {
	r.t.Helper()
	name := r.node.Name
	await.For(r.t, "the outcome of "+status, r.history(name, outcomes...), r.TakesPods(name, status != "Fail"), r.passed(status == "Pass"))
	if status == "Fail" {
		r.diagnose("Pass")
		r.patchOpen(name, "{released: true}")
		await.For(r.t, "the release to test the node", r.passed(true))
	}
	await.For(r.t, "the node to return", r.inService(name))
	r.kubectl("delete", "repairpolicies", "--all")
	r.kubectl("delete", "maintenances", "--all")
}

func testsAfterRepair(r recipes) {
	for _, test := range []struct{ status, outcome string }{
		{"Pass", "Succeeded/Verified reboot=Succeeded verifyPackage=Succeeded"},
		{"Skip", "Succeeded/Verified reboot=Succeeded verifyPackage=Succeeded"},
		{"Fail", "Quarantined/StepsFailed reboot=Succeeded verifyPackage=Failed"},
	} {
		r.diagnose(test.status)
		must.NoError(r.t, r.ControlPlane.Apply(r.t.Context(), r.Path("deploy/repair")))
		r.kubectl("patch", "repairpolicy", "default", "--type=json", "--patch="+r.file("after-repair.yaml"))
		r.patch("repairpolicy/default", "{mode: Automatic, verify: {soak: 0s}}")
		r.run("touch /run/lost")
		r.expect(test.status, test.outcome)
	}
}

func testsWeekly(r recipes) {
	const notTested = "Cancelled/FaultPersists runPackage=NotVerified"
	name := r.node.Name
	nextWeek := func(status string) {
		r.diagnose(status)
		r.run("mkdir -p /var/lib/gpu-test; cd /var/lib/gpu-test; touch -d '8 days ago' result started")
		r.apply("%s", r.file("weekly.yaml"))
		r.kubectl("wait", "nodewright/gpu-test-probe", "--for=jsonpath={.status.completeNodes}=1/1", "--timeout=3m")
		r.run("nodeagent recheck") // instead of waiting for the interval
	}
	staysInService := func(cause string, history ...string) {
		await.For(r.t, "the cause to be reported", r.reports(cause, true), r.reports("GPUTestDue", false), r.passed(false), r.history(name, history...), r.inService(name))
	}
	r.run("umount -R /run/nvidia/driver")
	nextWeek("MIG")
	staysInService("nvidia-smi is neither")
	r.run(installHostDriver + "; nodeagent recheck")
	staysInService("MIG is enabled")
	if out := r.plugin("why", name); !strings.Contains(out, "MIG is enabled") {
		r.t.Errorf("why does not show the cause:\n%s", out)
	}
	r.run(removeHostDriver + "; start-driver")

	endJob := r.blockDrain(name)
	r.kubectl("label", "pod", name, "app=job")
	nextWeek("Skip")
	await.For(r.t, "the test to wait for the job", r.history(name, "Waiting/NonInterruptPodsRunning"), r.TakesPods(name, true))
	endJob()
	await.For(r.t, "the untested node to return", r.history(name, notTested), r.inService(name), r.passed(false))
	nextWeek("Pass")
	staysInService("to try again", notTested)

	r.plugin("package", "rerun", "gpu-test", "--nodewright", "gpu-test-probe", "--node", name, "-y")
	r.expect("Pass", notTested, "Succeeded/Verified runPackage=Succeeded verifyPackage=Succeeded")

	nextWeek("Fail")
	r.expect("Fail", "Quarantined/StepsFailed runPackage=Succeeded verifyPackage=Failed")
}

func testsNewNodes(r recipes) {
	name := r.node.Name
	// Under another name, the package is new to the host.
	apply := func(nodeWright string) {
		r.apply("%s", strings.Replace(r.file("new-nodes.yaml"), "name: gpu-test", "name: "+nodeWright, 1))
	}
	awaitStatus := func(nodeWright, status string) {
		r.kubectl("wait", "nodewright/"+nodeWright, "--for=jsonpath={.status.status}="+status, "--timeout=3m")
	}
	// A drain would wait for this pod, and a test would fail.
	endPod := r.blockDrain(name)
	r.diagnose("Fail")
	apply("existing")
	awaitStatus("existing", "complete")
	endPod()

	for _, test := range []struct{ status, outcome string }{{"Pass", "complete"}, {"Skip", "complete"}, {"Fail", "erroring"}} {
		r.kubectl("delete", "nodewrights", "--all")
		r.diagnose(test.status)
		r.run("umount -R /run/nvidia/driver")
		r.kubectl("taint", "node", name, runtimeRequired+"=runtime-required:NoSchedule")
		nodeWright := strings.ToLower(test.status)
		apply(nodeWright)
		await.For(r.t, "the test to wait for the driver", r.reports("has not finished", true))
		r.run("start-driver")
		awaitStatus(nodeWright, test.outcome)
		await.For(r.t, "the outcome of "+test.status, r.Tainted(name, runtimeRequired, test.status == "Fail"), r.passed(test.status == "Pass"))
	}
	r.run("test ! -e /dev/nvidiactl; test -L /var/run") // the steps have changed only their own root
}
