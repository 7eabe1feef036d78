package repair

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
)

const (
	// dcgmi reports the status in /var/lib/diag for one hardware test.
	dcgmi = `#!/bin/sh
[ "$1" = diag ] || exit 0
status=$(cat /var/lib/diag)
printf '{"DCGM Diagnostic": {"test_categories": [{"category": "Hardware", "tests": [{"name": "memory", "results": [{"entity_id": 0, "status": "%s"}]}]}]}}' $status
[ $status != Fail ] || exit 226
`
	// lostGPU is a check for a fault that a reboot ends.
	lostGPU         = "- {name: lost, kind: file, path: /run/lost, state: absent, reason: GPULost, interval: 2s, timeout: 1s}\n"
	runtimeRequired = "nodewright.nvidia.com"
)

// recipes is a machine with a stand-in for DCGM, and a registry with the package examples/gpu-test.
type recipes struct {
	machine
	image string
}

// TestGPUTestRecipes applies the files of examples/gpu-test. In each recipe, the diagnostic passes, is skipped, and fails.
func TestGPUTestRecipes(t *testing.T) {
	t.Parallel()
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
	c.must(err)
	t.Cleanup(func() { c.must(registry.Stop()) })
	r := recipes{machine{cluster: c}, registry.Repository("gpu-test")}
	if out, err := exec.CommandContext(t.Context(), c.Program("nodeagent"), "package", "push", c.Path("examples/gpu-test/package"), r.image+":1.0.0").CombinedOutput(); err != nil {
		t.Fatalf("push the package: %v: %s", err, out)
	}
	var values map[string]map[string]any
	c.must(yaml.Unmarshal([]byte(r.file("values.yaml")), &values))
	config, err := yaml.Marshal(values["agent"]["config"])
	c.must(err)
	options := stack.NodeOptions{Name: "recipes", AgentConfig: strings.Replace(string(config), "checks:\n", "checks:\n"+lostGPU, 1)}
	for _, pattern := range []string{"/usr/bin/jq", "/usr/lib/*/libjq.so.1", "/usr/lib/*/libonig.so.5"} {
		found, _ := filepath.Glob(pattern)
		if len(found) == 0 {
			t.Fatalf("%s is missing; run tools/prepare", pattern)
		}
		options.Binds = append(options.Binds, machines.Bind{Source: found[0], Target: found[0]})
	}
	r.node = c.NodeForTest(t, options)
	c.must(r.node.Machine.WriteFile(t.Context(), "/usr/bin/dcgmi", dcgmi, 0o755))
	c.kubectl("label", "--overwrite", "node", r.node.Name, "kubernetes.io/os=linux", "nvidia.com/gpu.present=true")
	r.run("ln -s true /usr/bin/nvidia-smi" + runChecks) // the agent reads the labels when it starts
	c.patch("fleetpolicy/default", "{podNonInterruptLabels: {matchLabels: {app: job}}}")
	c.await("a node that was never tested", r.passed(false))
	return r
}

// file returns a shipped file with the test's registry.
func (r recipes) file(name string) string {
	r.t.Helper()
	text, err := os.ReadFile(r.Path("examples/gpu-test/" + name))
	r.must(err)
	return strings.ReplaceAll(string(text), "registry.example.com/gpu-test", r.image)
}

// passed checks what the Host reports about the last test.
func (r recipes) passed(want bool) check {
	return func(ctx context.Context) error {
		host, err := r.GetHost(ctx, r.node.Name)
		if err != nil {
			return err
		}
		if health := fmt.Sprint(host.Status.Health); strings.Contains(health, "GPUTestNotPassed") == want {
			return fmt.Errorf("the Host has %s", health)
		}
		return nil
	}
}

// diagnose sets the result of the next diagnostic, and removes what the earlier cases have left.
func (r recipes) diagnose(status string) {
	r.t.Helper()
	r.run("echo " + status + " > /var/lib/diag; rm -f /var/lib/gpu-test/failure; nodeagent clear-flapping gpu-test; nodeagent clear-flapping gpu-test-age")
}

// expect waits for the outcomes of the node's Maintenances. It then deletes the policy and the history.
func (r recipes) expect(status string, outcomes ...string) {
	r.t.Helper()
	name := r.node.Name
	r.await("the outcome of "+status, r.history(name, outcomes...), r.TakesPods(name, status != "Fail"), r.passed(status == "Pass"))
	r.kubectl("delete", "repairpolicies", "--all")
	if status == "Fail" {
		r.patchOpen(name, "{released: true, cancelled: true}") // it would fail its verification
	}
	r.await("the node to return", r.inService(name))
	r.kubectl("delete", "maintenances", "--all")
}

func testsAfterRepair(r recipes) {
	for _, test := range []struct{ status, outcome string }{
		{"Pass", "Succeeded/Verified reboot=Succeeded verifyPackage=Succeeded"},
		{"Skip", "Succeeded/Verified reboot=Succeeded verifyPackage=Succeeded"},
		{"Fail", "Quarantined/StepsFailed reboot=Succeeded verifyPackage=Failed"},
	} {
		r.diagnose(test.status)
		r.must(r.ControlPlane.Apply(r.t.Context(), r.Path("deploy/repair")))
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
		r.run("mkdir -p /var/lib/gpu-test; touch -d '8 days ago' /var/lib/gpu-test/result" + runChecks)
		r.apply("%s", r.file("weekly.yaml"))
	}
	endJob := r.blockDrain(name)
	r.kubectl("label", "pod", name, "app=job")
	nextWeek("Skip")
	r.await("the test to wait for the job", r.history(name, "Waiting/NonInterruptPodsRunning"), r.TakesPods(name, true))
	endJob()
	r.await("the untested node to return", r.history(name, notTested), r.inService(name), r.passed(false))

	r.patch("repairpolicy/gpu-test", "{verify: {probation: 0s}}") // it would have ended during the week
	nextWeek("Pass")
	r.expect("Pass", notTested, "Succeeded/Verified runPackage=Succeeded")

	nextWeek("Fail")
	r.expect("Fail", "Quarantined/StepsFailed runPackage=Failed")
}

func testsNewNodes(r recipes) {
	name := r.node.Name
	for _, test := range []struct{ status, outcome string }{{"Pass", "complete"}, {"Skip", "complete"}, {"Fail", "erroring"}} {
		r.kubectl("delete", "nodewrights", "--all")
		r.diagnose(test.status)
		r.kubectl("taint", "node", name, runtimeRequired+"=runtime-required:NoSchedule")
		// Under another name, the package is new to the host.
		nodeWright := strings.ToLower(test.status)
		r.apply("%s", strings.Replace(r.file("new-nodes.yaml"), "name: gpu-test", "name: "+nodeWright, 1))
		r.kubectl("wait", "nodewright/"+nodeWright, "--for=jsonpath={.status.status}="+test.outcome, "--timeout=3m")
		r.await("the outcome of "+test.status, r.Tainted(name, runtimeRequired, test.status == "Fail"), r.passed(test.status == "Pass"))
	}
}
