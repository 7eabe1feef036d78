package plugin

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/forecast"
	"github.com/fettle-dev/fettle/internal/plugin/plan"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func listPool(pool string) metav1.ListOptions {
	return metav1.ListOptions{LabelSelector: poolLabel + "=" + pool}
}

func manifestFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "manifest.yaml")
	must.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// addGuardedPod creates the pod <app>-0 with a PodDisruptionBudget that allows no eviction.
func (c *cluster) addGuardedPod(t *testing.T, app, node string) *corev1.Pod {
	t.Helper()
	labels := map[string]string{"app": app, "pod-template-hash": "1"} // it is no job
	budget := &policyv1.PodDisruptionBudget{
		Namespace: "fettle-system", Name: app, Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}},
	}
	must.NoError(t, c.Client.Create(t.Context(), budget))
	budget.Status.ObservedGeneration = budget.Generation // otherwise an eviction is retried for minutes
	must.NoError(t, c.Client.Status().Update(t.Context(), budget))
	pod := &corev1.Pod{
		Namespace: "fettle-system", Name: app + "-0", Labels: labels,
		Spec: corev1.PodSpec{NodeName: node, ServiceAccountName: "nodeagent", Containers: []corev1.Container{{Name: "c", Image: "none"}}},
	}
	c.createRunning(t, pod)
	return pod
}

// The plan must be what the controller and the agents then do. The files lift the cluster's limit, because with it the size
// of a batch depends on how fast the previous one is uncordoned.
func TestPlanMatchesTheRollout(t *testing.T) {
	t.Parallel()
	c, hosts := exclusive(t), &hostLog{}
	f := c.addNodes(t, "plan", fleet.Options{Nodes: 7, Work: hosts.work()})
	c.outputOf(t, "node", "ignore", f.Name(6))
	manifests := `apiVersion: fettle.dev/v1alpha1
kind: FleetPolicy
metadata: {name: default}
spec: {disruption: {maxUnavailable: 100%}}
---
apiVersion: nodewright.nvidia.com/v1alpha1
kind: DeploymentPolicy
metadata: {name: plan}
spec: {default: {budget: {count: 3}, strategy: {exponential: {growthFactor: 4}}}}
---
` + packagesOn("plan", "deploymentPolicy: plan", "tuning: {version: 1.0.0, interrupt: {type: reboot}, configMap: {a: b}")
	file := manifestFile(t, manifests)

	pod := c.addGuardedPod(t, "web", f.Name(2))
	shown := c.outputOf(t, "plan", "-f", file)
	contains(t, shown, "NodeWright plan: create", "6 to change in 3 batches (6 drained, 6 rebooted)", "yes, 1 pod",
		"fettle-system/web-0 on "+f.Name(2)+": PodDisruptionBudget web", "kubectl fettle node unignore "+f.Name(6))
	must.NoError(t, c.Client.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))

	viewer := c.viewerWith(t, "plan-viewer")
	cmd := command(t, viewer, "plan", "-f", "-", "-o", "json")
	cmd.Stdin = strings.NewReader("\ufeff" + strings.ReplaceAll(manifests+"---\n", "\n", "\r\n"))
	r := finish(t, cmd)
	contains(t, r.Stderr, "does not show which pods are evicted")
	var p plan.Plan
	if err := json.Unmarshal([]byte(r.Stdout), &p); err != nil || r.Code != 0 {
		t.Fatal(err, r)
	}
	want := map[string]int{}
	var tasks []string
	for _, batch := range p.NodeWrights[0].Batches {
		for _, n := range batch.Nodes {
			want[n.Name] = batch.Number
			for _, stage := range append(n.Packages[0].Stages, "interrupt") {
				tasks = append(tasks, fmt.Sprintf("%s %s tuning 1.0.0", n.Name[len(n.Name)-1:], stage))
			}
		}
	}
	c.apply(t, manifests)
	hosts.expect(t, tasks...)
	var works fettlev1alpha1.HostWorkList
	must.NoError(t, c.Client.List(t.Context(), &works))
	got := map[string]int{}
	for _, work := range works.Items {
		got[work.Name] = int(work.Spec.Work[0].Admission.Batch)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the batches differ from the plan: %s", diff)
	}

	c.awaitStatus(t, "plan", nodewrightv1alpha1.StatusBlocked)
	c.awaitOutput(t, []string{"plan", "-f", filepath.Dir(file)}, "NodeWright plan: unchanged", "0 to change", "6 up to date")
	contains(t, c.outputOf(t, "plan", "-f", manifestFile(t, strings.Replace(manifests, "{a: b}", "{a: c}", 1))),
		"packages.tuning.configMap.a: b -> c", "(0 drained, 0 rebooted)", "tuning 1.0.0: config")
	if r := c.run(t, "plan", "-f", manifestFile(t, packagesOn("plan", "deploymentPolicy: nope", "tuning: {version: 1.0.0"))); r.Code != 1 {
		t.Errorf("with a missing policy: %s", r)
	}

	t.Run("retry after a drain timeout", func(t *testing.T) { testRetryOfDrains(t, c) })

	// Without a controller, a request stays queued.
	c.controller.Kill()
	if r := c.run(t, "dp", "reset", "plan", "-y", "--timeout", "1s"); r.Code != 3 || !strings.Contains(r.Stderr, "has not answered") {
		t.Errorf("without a controller: %s", r)
	}
}

func TestPlanMatchesTheTaints(t *testing.T) {
	t.Parallel()
	c := shared(t)
	f := c.addNodes(t, "plan-rule", fleet.Options{Nodes: 3})
	for i := range 2 {
		must.NoError(t, f.SetCondition(t.Context(), i, fleet.Condition{Type: fettlev1alpha1.ConditionNetworkReady, Status: corev1.ConditionFalse, Reason: "CNIConfigMissing"}))
	}
	rule := networkRuleOn("plan-rule")
	effects := func(kubeconfig, manifest string) (all []string) {
		var p plan.Plan
		must.NoError(t, json.Unmarshal([]byte(mustAs(t, kubeconfig, "plan", "-f", manifestFile(t, manifest), "-o", "json").Stdout), &p))
		for _, n := range p.Rules[0].Nodes {
			all = append(all, n.Effect)
		}
		return all
	}
	viewer := c.viewerWith(t, "plan-rule-viewer")
	gated := rule + "  objects: [{name: cni, daemonSet: {namespace: kube-system, name: cni}}]\n"
	check := func(kubeconfig, manifest string, want ...string) {
		t.Helper()
		if got := effects(kubeconfig, manifest); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q for%s", got, want, manifest)
		}
	}
	check(viewer, rule+"  maxTainted: 1\n", forecast.Taint, forecast.Spare)
	check(c.Kubeconfig(), gated, forecast.Taint, forecast.Taint, forecast.Taint)
	check(viewer, gated, forecast.Taint, forecast.Taint, forecast.Unknown)
	inOrder(t, c.outputOf(t, "plan", "-f", manifestFile(t, rule)), "3 nodes selected: 2 to taint", f.Name(0)+", "+f.Name(1), "fettle.dev/NetworkReady is False")

	c.apply(t, rule)
	await.For(t, "the planned nodes are tainted", func(ctx context.Context) error {
		nodes, err := c.Kube.CoreV1().Nodes().List(ctx, listPool("plan-rule"))
		for i := 0; err == nil && i < len(nodes.Items); i++ {
			if taints := nodes.Items[i].Spec.Taints; (len(taints) == 1) != (i < 2) {
				err = fmt.Errorf("node %d has the taints %v", i, taints)
			}
		}
		return err
	})
	check(viewer, rule, forecast.Keep, forecast.Keep)
	check(viewer, strings.Replace(rule, "NetworkReady", "StorageReady", 1), forecast.Untaint, forecast.Untaint)
}

func TestLintAgreesWithTheAPIServer(t *testing.T) {
	t.Parallel()
	c := shared(t)
	noCluster := manifestFile(t, "")
	rule := networkRuleOn("lint")
	for _, manifest := range []string{
		rule, rule + "  maxTainted: 10%\n", rule + "  maxTainted: 110%\n", rule + "  maxTainted: 010\n", rule + "  dryRun: yes\n", rule + "  dryrun: true\n",
		rule + "  objects: [{name: gpu, allocatable: {resource: nvidia.com/gpu, atLeast: 8}}]\n", rule + "  objects: [{name: gpu}]\n",
		strings.Replace(rule, `"True"`, "True", 1), strings.Replace(rule, "readiness.k8s.io", "node.kubernetes.io", 1), strings.Replace(rule, "pool: lint", "pool: 1", 1),
	} {
		file := manifestFile(t, manifest)
		_, err := c.Kubectl(t.Context(), "apply", "--dry-run=server", "-f", file)
		if r := finish(t, command(t, noCluster, "lint", "-f", file)); (r.Code == 0) != (err == nil) || r.Code != 0 && !strings.HasPrefix(r.Stdout, file+":") {
			t.Errorf("the API server returns %v, and lint %s for%s", err, r, manifest)
		}
	}
	failsInOneLine(t, noCluster, []string{"lint", "-f", "/does/not/exist"}, "cannot read /does/not/exist")
	if r := finish(t, command(t, noCluster, "lint", "--strict", manifestFile(t, strings.Replace(rule, "NoSchedule", "NoExecute", 1)))); r.Code != 1 {
		t.Errorf("--strict with a warning: %s", r)
	}
}
