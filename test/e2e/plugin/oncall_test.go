package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/lines"
	"github.com/fettle-dev/fettle/test/programs"
)

// The tests of this file go from a symptom to its fix. They learn everything from the plugin, and run only commands that it has
// printed. Other writes stand for the world outside: a host that is repaired, or an application that recovers.

// shell runs a command line with the real kubectl, which finds the plugin in PATH.
func (c *cluster) shell(t *testing.T, line string, path ...string) result {
	t.Helper()
	path = append(path, filepath.Dir(programs.Path(t, "kubectl-fettle")), c.BinDir(), os.Getenv("PATH"))
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+line)
	cmd.Env = []string{"KUBECONFIG=" + c.Kubeconfig(), "HOME=" + c.Dir(), "PATH=" + strings.Join(path, ":")}
	cmd.Stdin = strings.NewReader("y\n")
	return finish(t, cmd)
}

// commandIn returns the first command in output that starts with prefix.
func commandIn(t *testing.T, output result, prefix string) string {
	t.Helper()
	for line := range strings.Lines(output.Stdout) {
		if _, after, found := strings.Cut(line, "Next: "); found {
			line = after
		}
		if line = strings.TrimSpace(line); strings.HasPrefix(line, prefix) {
			return line
		}
	}
	t.Fatalf("no command %q in: %s", prefix, output)
	return ""
}

// follow runs the command in output that starts with prefix, confirms it, and requires success.
func (c *cluster) follow(t *testing.T, output result, prefix string) result {
	t.Helper()
	line := commandIn(t, output, prefix)
	r := c.shell(t, line)
	t.Logf("$ %s\n%s", line, r)
	if r.Code != 0 {
		t.FailNow()
	}
	return r
}

// tuningOn returns a NodeWright that is named after the pool that it selects. extra has further lines of its spec.
func tuningOn(pool, extra string) string {
	return fmt.Sprintf(`
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: %[1]s}
spec:
  nodeSelectors: {matchLabels: {pool: %[1]s}}
  %[2]s
  packages:
    tuning:
      version: 1.0.0
      image: registry.example.com/tuning
      interrupt: {type: service, services: [containerd]}
`, pool, extra)
}

func networkRuleOn(pool string) string {
	return fmt.Sprintf(`
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata: {name: %[1]s}
spec:
  nodeSelector: {matchLabels: {pool: %[1]s}}
  conditions: [{type: fettle.dev/NetworkReady, requiredStatus: "True"}]
  taint: {key: readiness.k8s.io/%[1]s, effect: NoSchedule}
  enforcementMode: continuous
`, pool)
}

// inOrder fails the test unless output has the texts in this order.
func inOrder(t *testing.T, output string, texts ...string) {
	t.Helper()
	rest := output
	for _, text := range texts {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Fatalf("no %q after the earlier texts in:\n%s", text, output)
		}
	}
}

func TestOnCallFailedPackage(t *testing.T) {
	t.Parallel()
	c := shared(t)
	var repaired atomic.Bool
	f := c.addNodes(t, "oncall-failed", fleet.Options{Nodes: 2, Work: &fleet.Work{
		Fails: func(i int, task stages.Task) bool { return i == 1 && task.Stage == stages.Apply && !repaired.Load() },
	}})
	c.apply(t, tuningOn("oncall-failed", ""))

	hosts := c.awaitOutput(t, []string{"hosts", "--by", "reason", "-l", "pool=oncall-failed"}, "Failed", "1 node, one cause")
	why := c.follow(t, hosts, "kubectl fettle why "+f.Name(1))
	inOrder(t, why.Stdout, "takes no new pods", "rollout", "stage apply of package tuning", "simulated failure", "What to do")
	// A simulated agent has no pod, so logs has only its last report.
	contains(t, c.shell(t, commandIn(t, why, "kubectl fettle logs")).Stdout, "simulated failure")
	failsInOneLine(t, c.Kubeconfig(), []string{"logs", f.Name(1), "tunning"}, "reported nothing about package tunning")

	repaired.Store(true)
	c.follow(t, why, "kubectl fettle retry")
	c.outputOf(t, "wait", f.Name(1))
	contains(t, c.outputOf(t, "wait", "nodewright/oncall-failed"), "2 of 2 nodes complete")
}

func TestOnCallDrainBlockedByBudget(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "oncall-drain"
	f := c.addNodes(t, pool, fleet.Options{Nodes: 1})
	c.apply(t, `
apiVersion: v1
kind: Namespace
metadata: {name: oncall-drain}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: oncall-drain}
---
apiVersion: v1
kind: Pod
metadata: {name: db-0, namespace: oncall-drain, labels: {app: db}}
spec: {nodeName: oncall-drain-00000, terminationGracePeriodSeconds: 0, containers: [{name: db, image: db}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db, namespace: oncall-drain}
spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}`)
	setStatus := func(object client.Object, name, status string) {
		t.Helper()
		object.SetNamespace(pool)
		object.SetName(name)
		if err := c.Client.Status().Patch(t.Context(), object, client.RawPatch("application/merge-patch+json", []byte(`{"status":`+status+`}`))); err != nil {
			t.Fatal(err)
		}
	}
	setStatus(&corev1.Pod{}, "db-0", `{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}`)
	setStatus(&policyv1.PodDisruptionBudget{}, "db", `{"observedGeneration":1,"expectedPods":2,"desiredHealthy":1,"currentHealthy":1,"disruptionsAllowed":0}`)
	c.apply(t, tuningOn(pool, "interruptionBudget: {count: 1}"))

	watch, watched := command(t, c.Kubeconfig(), "rollout", "status", pool, "--watch"), &lines.Log{}
	watch.Stdout, watch.Stderr = watched, watched
	if err := watch.Start(); err != nil {
		t.Fatal(err)
	}
	const blocks = "Pod oncall-drain/db-0 blocks the drain of oncall-drain-00000: PodDisruptionBudget db currently allows no disruptions"
	await.For(t, "the watch names the pod", func(context.Context) error {
		if !strings.Contains(watched.String(), blocks) {
			return errors.New(watched.String())
		}
		return nil
	})
	contains(t, c.outputOf(t, "rollout", "status", pool), blocks)
	c.awaitOutput(t, []string{"status", "-o", "wide"}, "nodewright/"+pool+" (DrainBlocked)")
	why := c.awaitOutput(t, []string{"why", f.Name(0)}, "takes no new pods")
	inOrder(t, why.Stdout, "rollout", "Draining", "waits for", "pod oncall-drain/db-0", "PodDisruptionBudget db", "What to do")
	contains(t, c.follow(t, why, "kubectl get poddisruptionbudgets").Stdout, "db")

	// The blocked node has the only slot. Leaving it out lets the rollout continue on another node.
	other := c.addNodes(t, pool+"-b", fleet.Options{Nodes: 1})
	c.apply(t, strings.Replace(tuningOn(pool, "interruptionBudget: {count: 1}"),
		"matchLabels: {pool: "+pool+"}", "matchExpressions: [{key: pool, operator: In, values: ["+pool+", "+pool+"-b]}]", 1))
	c.awaitOutput(t, []string{"why", other.Name(0)}, "has not started on this node", "why nodewright/"+pool)
	c.follow(t, why, "kubectl fettle node ignore")
	c.awaitOutput(t, []string{"rollout", "status", pool}, "1 of 2 nodes complete")

	setStatus(&policyv1.PodDisruptionBudget{}, "db", `{"currentHealthy":2,"disruptionsAllowed":1}`)
	why = c.awaitOutput(t, []string{"why", f.Name(0)}, "ignore label")
	c.follow(t, why, "kubectl fettle node unignore")
	c.outputOf(t, "wait", f.Name(0), "nodewright/"+pool)
	if err := watch.Wait(); err != nil {
		t.Fatalf("%v:\n%s", err, watched)
	}
	inOrder(t, watched.String(), blocks, "is complete: 2 of 2 nodes complete")
	if strings.Contains(watched.String(), "\x1b") {
		t.Errorf("control sequences without a terminal:\n%q", watched)
	}
}

func TestOnCallHaltedRollout(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "oncall-halted"
	var repaired atomic.Bool
	c.addNodes(t, pool, fleet.Options{Nodes: 3, Work: &fleet.Work{
		Fails: func(_ int, task stages.Task) bool { return task.Stage == stages.Config && !repaired.Load() },
	}})
	c.apply(t, `
apiVersion: nodewright.nvidia.com/v1alpha1
kind: DeploymentPolicy
metadata: {name: oncall-halted}
spec:
  default:
    budget: {count: 2}
    strategy: {fixed: {initialBatch: 1, failureThreshold: 1}}
---`+tuningOn(pool, "deploymentPolicy: "+pool))

	status := c.awaitOutput(t, []string{"status", "-o", "wide"}, "nodewright/"+pool+" (Halted)")
	if status.Code != 2 {
		t.Errorf("status: %s", status)
	}
	contains(t, c.outputOf(t, "rollout", "status", pool), "is halted: 0 of 3 nodes", "#1 0/1 (1 failed), halted")
	if r := c.run(t, "wait", "nodewright/"+pool); r.Code != 2 || !strings.Contains(r.Stderr, "why nodewright/"+pool) {
		t.Errorf("wait for a halted rollout: %s", r)
	}
	why := c.follow(t, status, "kubectl fettle why nodewright/"+pool)
	inOrder(t, why.Stdout, "is halted", "stage config of package tuning", "simulated failure", "starts no further batch", "What to do", "kubectl fettle retry "+pool)

	repaired.Store(true)
	c.follow(t, why, "kubectl fettle retry")
	contains(t, c.follow(t, why, "kubectl fettle rollout status").Stdout, "is complete: 3 of 3 nodes complete")
}

func TestOnCallTaintedNode(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "oncall-taint"
	f := c.addNodes(t, pool, fleet.Options{Nodes: 3})
	c.apply(t, networkRuleOn(pool))
	report := func(condition fleet.Condition) {
		t.Helper()
		condition.Type = fettlev1alpha1.ConditionNetworkReady
		if err := errors.Join(f.SetCondition(t.Context(), 1, condition), f.SetCondition(t.Context(), 2, condition)); err != nil {
			t.Fatal(err)
		}
	}
	report(fleet.Condition{Status: corev1.ConditionFalse, Reason: "CNIConfigInvalid", Message: "10-bridge.conflist: \x1b[2Jnot JSON"})

	c.awaitOutput(t, []string{"why", f.Name(1)}, "takes no new pods", "CNIConfigInvalid")
	inOrder(t, c.outputOf(t, "hosts", "-l", "pool="+pool), f.Name(1), "Unhealthy", f.Name(2), "Unhealthy", f.Name(0), "Healthy")
	hosts := c.awaitOutput(t, []string{"hosts", "--by", "reason", "-l", "pool=" + pool}, "2 nodes, one cause")
	why := c.follow(t, hosts, "kubectl fettle why")
	inOrder(t, why.Stdout, "check", `10-bridge.conflist: \u001b[2Jnot JSON`, "taint", "readiness.k8s.io/"+pool, "What to do", "fix or remove the file named in the message")
	if lines := strings.Count(why.Stdout, "\n"); lines > 12 {
		t.Errorf("%d lines: %s", lines, why)
	}
	inOrder(t, c.outputOf(t, "why", f.Name(1), "-o", "wide"), "check", "condition", "fettle.dev/NetworkReady", "rule", pool, "taint", "What to do")
	if r := c.run(t, "wait", f.Name(1), "--timeout", "1ms"); r.Code != 3 || !strings.Contains(r.Stderr, "Unhealthy (CNIConfigInvalid)") {
		t.Errorf("wait for a tainted node: %s", r)
	}

	report(fleet.Condition{Status: corev1.ConditionTrue})
	c.follow(t, why, "kubectl fettle wait")
	contains(t, c.outputOf(t, "why", f.Name(1)), "takes pods. State: Healthy.")
}

// This test has its own cluster, because it shortens the grace period and waits until nothing at all needs a person.
func TestOnCallSilentAgent(t *testing.T) {
	t.Parallel()
	c := exclusive(t, "--host-lifecycle-grace-period=10s")
	const pool = "oncall-silent"
	c.apply(t, "{apiVersion: fettle.dev/v1alpha1, kind: FleetPolicy, metadata: {name: default}, spec: {silence: {cooldown: 0s}, disruption: {maxUnavailable: 2}}}")
	f := c.addNodes(t, pool, fleet.Options{Nodes: 3, LeaseInterval: 2 * time.Second})
	c.apply(t, networkRuleOn(pool)+`---
apiVersion: v1
kind: Pod
metadata: {name: nodeagent-x, namespace: fettle-system, labels: {app.kubernetes.io/name: nodeagent}}
spec: {nodeName: oncall-silent-00000, serviceAccountName: nodeagent, terminationGracePeriodSeconds: 0, containers: [{name: agent, image: agent}]}`)
	contains(t, c.outputOf(t, "status", "--wait"), "leader: ", "agents simulated (3)", "0 nodes unavailable, of at most 2", "3 of 3 take pods", "Nothing needs a person")

	f.Silence(0)
	c.awaitOutput(t, []string{"why", f.Name(0)}, "takes no new pods", "Silent")
	status := c.run(t, "status", "--wait", "--timeout", "1ms")
	if status.Code != 3 {
		t.Errorf("status --wait: %s", status)
	}
	expectCode(t, c.run(t, "status", "--watch", "--timeout=1ms"), 2, "AgentSilent")
	why := c.follow(t, status, "kubectl fettle why "+f.Name(0))
	inOrder(t, why.Stdout, "agent", "AgentSilent", "taint", "What to do", "kubectl logs -n fettle-system nodeagent-x")

	wide := c.run(t, "why", f.Name(0), "-o", "wide")
	c.follow(t, why, "kubectl delete pod")
	if pods, err := c.Kube.CoreV1().Pods(fettlev1alpha1.InstallNamespace).List(t.Context(), metav1.ListOptions{}); err != nil || len(pods.Items) > 0 {
		t.Fatalf("the agent's pod was not deleted: %v", err)
	}
	f.Revive(0) // the DaemonSet's next pod starts and reports
	if err := f.SetCondition(t.Context(), 0, fleet.Condition{Type: fettlev1alpha1.ConditionHealthy, Status: corev1.ConditionTrue}); err != nil {
		t.Fatal(err)
	}
	c.follow(t, wide, "kubectl fettle wait")
	contains(t, c.outputOf(t, "status", "--watch", "--wait"), "Normal", "3 of 3 take pods")
}
