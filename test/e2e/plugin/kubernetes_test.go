package plugin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/plugin/why"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/browser"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// kubeCluster also has the controller manager and the scheduler. Its nodes have no kubelet and no agent.
type kubeCluster struct {
	*cluster
	// users has a kubeconfig for each role.
	users map[string]string
}

// TestAdviceWorksWithKubernetesControllers follows what the plugin prints, and observes what Kubernetes then does.
func TestAdviceWorksWithKubernetesControllers(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	plane := controlplane.ForTest(t, controlplane.Options{ControllerManager: true, Scheduler: true, ExtraControllerManagerArgs: []string{
		"--node-monitor-grace-period=1h", "--node-monitor-period=1s",
		"--controllers=daemonset,statefulset,replicaset,job,podgc,nodelifecycle,taint-eviction-controller,serviceaccount,serviceaccount-token",
	}})
	c := &kubeCluster{cluster: &cluster{ControlPlane: plane}, users: map[string]string{}}
	must.NoError(t, c.install(t.Context()))
	t.Cleanup(func() { c.controller.Kill() })
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin"))
	for _, role := range []string{"fettle-viewer", "fettle-on-call"} {
		c.sh(t, fmt.Sprintf("kubectl create clusterrolebinding %[1]s --clusterrole=%[1]s --user=%[1]s", role))
		kubeconfig, err := c.KubeconfigFor(role)
		must.NoError(t, err)
		c.users[role] = kubeconfig
	}
	for node, pool := range map[string]string{"faulty": "gpu", "waiting": "gpu", "dead": "dead"} {
		c.apply(t, fmt.Sprintf(`{apiVersion: v1, kind: Node, metadata: {name: %s, labels: {pool: %s}}}`, node, pool))
		c.report(t, node, "Ready", "True")
	}
	t.Run("stalled driver upgrade", c.testStalledUpgrade)
	t.Run("dead node", c.testDeadNode)
}

func (c *kubeCluster) sh(t *testing.T, line string) string {
	t.Helper()
	r := c.shell(t, line)
	if r.Code != 0 {
		t.Fatalf("%s: %s", line, r)
	}
	return r.Stdout
}

// awaitGet waits until kubectl get prints a text.
func (c *kubeCluster) awaitGet(t *testing.T, objects, jsonPath, want string) {
	t.Helper()
	await.For(t, objects+" has "+want, func(context.Context) error {
		if got := c.sh(t, "kubectl get "+objects+" -o 'jsonpath="+jsonPath+"'"); got != want {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}

func (c *kubeCluster) report(t *testing.T, node, condition, status string) {
	t.Helper()
	patch := fmt.Appendf(nil, `{"status": {"allocatable": {"pods": "10"}, "conditions": [{"type": %q, "status": %q}]}}`, condition, status)
	_, err := c.Kube.CoreV1().Nodes().PatchStatus(t.Context(), node, patch)
	must.NoError(t, err)
}

func (c *kubeCluster) testStalledUpgrade(t *testing.T) {
	t.Parallel()
	const driver = `apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: driver
  namespace: kube-public
  labels: {app: nvidia-driver-daemonset}
  ownerReferences: [{apiVersion: nvidia.com/v1, kind: ClusterPolicy, name: cluster-policy, uid: u, controller: true}]
spec:
  selector: {matchLabels: {app: driver}}
  updateStrategy: {type: OnDelete}
  template:
    metadata: {labels: {app: driver}}
    spec:
      nodeSelector: {pool: gpu}
      containers: [{name: c, image: i}]
`
	// The operator upgrades nothing unless this is the number of pods.
	awaitDesired := func(want string) {
		c.awaitGet(t, "-n kube-public daemonset/driver", "{.status.desiredNumberScheduled}", want)
	}
	c.apply(t, driver+`      tolerations: [{key: team, value: "1"}]
---
apiVersion: readiness.node.x-k8s.io/v1alpha1
kind: NodeReadinessRule
metadata: {name: own}
spec:
  conditions: [{type: Sound, requiredStatus: "True", defaultStatus: "True"}]
  taint: {key: readiness.k8s.io/own, effect: NoSchedule}
  enforcementMode: continuous
  nodeSelector: {matchLabels: {pool: gpu}}`)
	c.awaitGet(t, "-n kube-public pods", "{.items[*].status.conditions[0].status}", "True True")
	const old, added = `- {key: team, value: "1"}`, "- {key: readiness.k8s.io/own, operator: Exists}"
	contains(t, c.run(t, "status").Stdout, "TaintNotTolerated", old, added)
	page := browser.Open(t, startUI(t, c.users["fettle-viewer"]).String())
	page.AwaitText("#warnings", "TaintNotTolerated", added)

	c.sh(t, "kubectl label node waiting nvidia.com/gpu-driver-upgrade-state=pod-restart-required")
	c.report(t, "faulty", "Sound", "False")
	c.awaitGet(t, "node/faulty", "{.spec.taints[*].key}", "readiness.k8s.io/own")
	c.sh(t, "kubectl set image -n kube-public daemonset/driver c=new") // a taint alone does not update the DaemonSet's status
	awaitDesired("1")
	for _, kubeconfig := range c.users {
		for _, args := range [][]string{{"status"}, {"why", "waiting"}} {
			contains(t, finish(t, command(t, kubeconfig, args...)).Stdout, "DriverUpgradesStalled", "readiness.k8s.io/own on node faulty", old, added)
		}
	}
	limited := c.viewer(t, "limited", "list", "maintenances, repairpolicies, silences")
	c.sh(t, "kubectl create rolebinding limited -n fettle-system --clusterrole=fettle-viewer --user=limited")
	await.For(t, "status works with the DaemonSets of only Fettle's namespace", func(context.Context) error {
		if r := finish(t, command(t, limited, "status")); r.Stderr != "" || !strings.Contains(r.Stdout, "Nodes:") {
			return fmt.Errorf("got %s", r)
		}
		return nil
	})

	_, values, _ := strings.Cut(c.outputOf(t, "why", "waiting"), "daemonsets:\n")
	values, _, _ = strings.Cut(values, added)
	c.apply(t, driver+values+added)
	awaitDesired("2")
	if r := c.run(t, "status"); strings.Contains(r.Stdout, "daemonset/driver") {
		t.Errorf("after the fix: %s", r)
	}
}

func (c *kubeCluster) testDeadNode(t *testing.T) {
	t.Parallel()
	const leavesAtOnce = "tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 0}]"
	const ofJob = "restartPolicy: Never, " + leavesAtOnce
	for _, w := range []struct{ group, kind, name, spec, pod string }{
		{"apps", "StatefulSet", "db", "selector: {matchLabels: {app: db}}", leavesAtOnce},
		{"apps", "StatefulSet", "patient", "selector: {matchLabels: {app: patient}}", ""},
		{"apps", "ReplicaSet", "tolerant", "selector: {matchLabels: {app: tolerant}}", "tolerations: [{operator: Exists, effect: NoExecute}]"},
		{"apps", "ReplicaSet", "web", "selector: {matchLabels: {app: web}}", leavesAtOnce},
		{"batch", "Job", "plain", "backoffLimit: 6", ofJob},
		{"batch", "Job", "training", "podFailurePolicy: {rules: [{action: Ignore, onPodConditions: [{type: DisruptionTarget, status: 'True'}]}]}", ofJob},
	} {
		c.apply(t, fmt.Sprintf(`{apiVersion: %s/v1, kind: %s, metadata: {namespace: default, name: %s}, spec: {%s,
  template: {metadata: {labels: {app: %[3]s}}, spec: {nodeSelector: {pool: dead}, containers: [{name: c, image: i}], %[5]s}}}}`, w.group, w.kind, w.name, w.spec, w.pod))
	}
	const all = "db patient plain tolerant training web"
	awaitPods := func(node, want string) {
		t.Helper()
		await.For(t, "the pods on the node '"+node+"' are "+want, func(ctx context.Context) error {
			pods, err := c.Kube.CoreV1().Pods(corev1.NamespaceDefault).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
			if err != nil {
				return err
			}
			var apps []string
			for _, pod := range pods.Items {
				apps = append(apps, pod.Labels["app"])
			}
			if strings.Join(apps, " ") != want {
				return fmt.Errorf("got %q", apps)
			}
			return nil
		})
	}
	awaitPods("dead", all)
	c.report(t, "dead", "Ready", "Unknown")
	awaitPods("", "plain web") // no other node fits the replacements

	for role, kubeconfig := range c.users {
		var why why.Explanation
		must.NoError(t, yaml.Unmarshal([]byte(finish(t, command(t, kubeconfig, "why", "dead", "-o", "json")).Stdout), &why))
		var named []string
		for _, link := range why.Chain {
			if app, _, _ := strings.Cut(link.Name, "-"); link.Kind == "cannot move" {
				named = append(named, app)
			}
		}
		if !slices.Equal(named, []string{"default/db", "default/patient", "default/tolerant", "default/training"}) {
			t.Errorf("%s gets %v", role, why.Chain)
		}
	}
	page := browser.Open(t, startUI(t, c.users["fettle-viewer"]).String()+"&node=dead")
	page.AwaitText("#node", "Cannot move", "default/db-0", "out-of-service=nodeshutdown:NoExecute")

	why := c.run(t, "why", "dead")
	c.sh(t, commandIn(t, why, "kubectl taint"))
	c.sh(t, commandIn(t, why, "kubectl delete pod"))
	awaitPods("dead", "")
	awaitPods("", all)

	c.report(t, "dead", "Ready", "True")
	c.sh(t, commandIn(t, c.run(t, "why", "dead"), "kubectl taint"))
	c.awaitGet(t, "node/dead", "{.spec.taints}", "")
}
