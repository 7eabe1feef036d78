package chart

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestWorkloadValues upgrades a release that has only the values of 05541c18, so all newer defaults are absent.
func TestWorkloadValues(t *testing.T) {
	onEachVersion(t, func(t *testing.T, c *cluster) {
		earlier := t.TempDir()
		must.NoError(t, os.CopyFS(earlier, os.DirFS(c.helm.Chart)))
		must.NoError(t, os.WriteFile(filepath.Join(earlier, "values.yaml"), []byte(read(t, "testdata/defaults-05541c18.yaml")), 0o600))
		_, err := c.helm.Run(t.Context(), "install", "fettle", earlier, "--set=agent.config.log.level=warn,agent.config.log.format=json,agent.config.work.disabled=true")
		must.NoError(t, err)
		c.upgrade(t, "--reuse-values", "--values=testdata/workload-values.yaml", "--set=webhook.enabled=false")

		t.Run("the pods have the values", func(t *testing.T) { testPodValues(t, c) })
		t.Run("the controller needs no webhook permissions", func(t *testing.T) { testWithoutWebhook(t, c) })
		t.Run("the values replace the agent's configuration", func(t *testing.T) {
			must.NoError(t, c.helm.Install(t.Context(), "--set=agent.config.work.disabled=false,agent.serviceAccount.keep=true"))
			c.expect(t, agentConfig, configFile, "work:\n  disabled: false")
		})
		t.Run("a kept ServiceAccount works after a reinstall", func(t *testing.T) {
			tier.Full(t)
			testKeptAccount(t, c)
		})
	})
}

func testPodValues(t *testing.T, c *cluster) {
	const pod = "{..template.metadata.labels['team','tier']} {..annotations.note} {..priorityClassName} {..imagePullSecrets[*].name} " +
		"{..volumes[-1].name} {..volumeMounts[-1].mountPath} {..imagePullPolicy} {..image}"
	for _, name := range []string{"daemonset/nodeagent", "daemonset/nodeagent-gpu"} {
		c.expect(t, name, "{.spec.updateStrategy.type} "+pod,
			"OnDelete 1 agent all system-cluster-critical pull checks /checks IfNotPresent example.com:5000/a:dev@sha256:"+strings.Repeat("a", 64))
	}
	for _, name := range []string{"deployment/controller", "deployment/controller-standby"} {
		c.expect(t, name, pod+" {..env[?(@.name=='FETTLE_MEMORY_LIMIT')]..resource} {..nodeSelectorTerms..values[0]}",
			"1 all controller system-node-critical pull trust /trust Always example.com/c:v2 limits.memory b")
	}
	c.expect(t, "deployment/controller", "{.spec.strategy.type} {..topologyKey}", "Recreate zone")
	c.expect(t, "deployment/controller-standby", "{..podAntiAffinity..topologyKey}", "rack")
	c.expect(t, "serviceaccounts", "{..annotations.role}", "controller agent")
	await.That(t, "the budget covers only the replicas", func() bool {
		return c.get(t, "poddisruptionbudget/controller", "{.spec.minAvailable} {.status.expectedPods}") == "50% 2"
	})

	c.addNode(t, "b", "pool: b", "")
	c.addNode(t, "other-gpu", "nvidia.com/gpu.present: 'true'", "")
	c.addNode(t, "reserved", "pool: a", "taints: [{key: reserved, effect: NoSchedule}]")
	c.addNode(t, "new", "pool: a", "taints: [{key: nodewright.nvidia.com, effect: NoSchedule}, {key: node.kubernetes.io/not-ready, effect: NoSchedule}]")
	c.addNode(t, "gpu", "nvidia.com/gpu.present: 'true'", "taints: [{key: nvidia.com/gpu, effect: NoSchedule}]")
	if got := c.nodesOf(t, "app.kubernetes.io/name=nodeagent", 1) + ", " + c.nodesOf(t, "app.kubernetes.io/name=nodeagent-gpu", 1); got != "new, gpu" {
		t.Errorf("the agents run on %s", got)
	}
}

// testWithoutWebhook runs the controller with the arguments and the ServiceAccount of its pod.
func testWithoutWebhook(t *testing.T, c *cluster) {
	if c.exists(t, "role/controller-webhook") || c.exists(t, "clusterrole/fettle-controller-webhook") {
		t.Error("the upgrade kept the webhook's permissions")
	}
	kubeconfig, err := c.ServiceAccountKubeconfig(t.Context(), "fettle-system", "controller", nil)
	must.NoError(t, err)
	health, err := port.Reserve(port.ReuseAddress)
	must.NoError(t, err)
	t.Cleanup(health.Release)
	address := "127.0.0.1:" + health.String()
	args := append(strings.Fields(c.get(t, "deployment/controller", "{..args[*]}")),
		"--kubeconfig="+kubeconfig, "--metrics-bind-address=0", "--health-probe-bind-address="+address)
	controller, err := process.Start(process.Spec{Command: append([]string{programs.Path(t, "controller")}, args...)})
	must.NoError(t, err)
	t.Cleanup(controller.Kill)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/readyz", nil)
	must.NoError(t, err)
	await.That(t, "the controller is ready and creates Hosts", func() bool {
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK && c.exists(t, "host/gpu")
	})
}

func testKeptAccount(t *testing.T, c *cluster) {
	node := decode[corev1.Node](t, c.kubectl(t, "get", "node/gpu", "--output=json"))
	kubeconfig, err := c.ServiceAccountKubeconfig(t.Context(), "fettle-system", "nodeagent", &node)
	must.NoError(t, err)
	account := c.get(t, "serviceaccount/nodeagent", "{.metadata.uid}")
	const policies = "validatingadmissionpolicies,validatingadmissionpolicybindings"
	restrictions := c.kubectl(t, "get", policies, "--selector=app.kubernetes.io/name=nodeagent", "--output=name")

	c.helm.UninstallWithoutKubelet(t)
	subjects := c.kubectl(t, "get", "rolebindings,clusterrolebindings", "--all-namespaces", "--output=jsonpath={..subjects[*].name}")
	if slices.Contains(strings.Fields(subjects), "nodeagent") {
		t.Error("the ServiceAccount is still bound to a role")
	}
	if got := c.kubectl(t, "get", policies, "--output=name"); got != restrictions {
		t.Errorf("the uninstall kept\n%s\nwant\n%s", got, restrictions)
	}

	c.upgradeAsAdvised(t, releasedValues, "--set=agent.serviceAccount.keep=true")
	c.expect(t, fleetPolicy, "{.spec.disruption.maxUnavailable}", "7%")
	c.expect(t, "serviceaccount/nodeagent", "{.metadata.uid}", account)
	c.kubectl(t, "get", "node/gpu", "--kubeconfig="+kubeconfig)
}

// installAndWait runs helm, and meanwhile reports the pods on the given nodes as ready. Helm 4 also waits for the
// status of the policies, so a first install starts the controller.
func (c *cluster) installAndWait(t *testing.T, nodes []string, flags ...string) {
	t.Helper()
	const last = "deployment/controller-standby"
	installed := c.exists(t, last)
	done := make(chan error, 1)
	go func() { done <- c.helm.Install(t.Context(), flags...) }()
	if !installed {
		await.That(t, "helm creates the Deployments", func() bool { return c.exists(t, last) })
		c.startDefaultController(t)
	}
	await.That(t, "helm returns", func() bool {
		for _, pod := range decode[corev1.PodList](t, c.kubectl(t, "get", "pods", "--namespace=fettle-system", "--output=json")).Items {
			// The pod can be gone by now, and the next round repeats a request that failed.
			switch {
			case !slices.Contains(nodes, pod.Spec.NodeName):
			case pod.DeletionTimestamp != nil:
				_, _ = c.Kubectl(t.Context(), "delete", "pod", pod.Name, "--namespace=fettle-system", "--force")
			case pod.Status.Phase == corev1.PodPending:
				_, _ = c.Kubectl(t.Context(), "patch", "pod", pod.Name, "--namespace=fettle-system", "--subresource=status",
					`--patch={"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`)
			}
		}
		return len(done) > 0
	})
	must.NoError(t, <-done)
}

// TestUnhealthyNodes uses the real scheduler and workload controllers. The test stands in for the kubelets.
func TestUnhealthyNodes(t *testing.T) {
	tier.BeyondCI(t)
	onEachVersion(t, func(t *testing.T, c *cluster) {
		const excluded = "node.kubernetes.io/exclude-from-external-load-balancers"
		live := []string{"healthy", "no-network"}
		c.addNode(t, "healthy", "eks.amazonaws.com/nodegroup: a", "")
		c.addNode(t, "no-network", "eks.amazonaws.com/nodegroup: a",
			"taints: [{key: readiness.k8s.io/network, effect: NoSchedule}, {key: node.kubernetes.io/not-ready, effect: NoSchedule}]")
		c.installAndWait(t, live, "--wait")
		evict := func(t *testing.T, selector string) {
			c.kubectl(t, "delete", "pods", "--namespace=fettle-system", "--selector="+selector, "--force")
		}

		t.Run("the standby avoids the old nodes of an EKS upgrade, unless there are no others", func(t *testing.T) {
			c.kubectl(t, "cordon", "healthy", "no-network")
			evict(t, replicas)
			for _, old := range slices.Concat(live, live) {
				c.kubectl(t, "label", "nodes", "--all", excluded+"-")
				c.kubectl(t, "label", "node", old, excluded+"=true")
				evict(t, standby)
				if c.nodesOf(t, standby, 1) == old {
					t.Errorf("the standby runs on the old node %s", old)
				}
			}
			c.kubectl(t, "label", "nodes", "--all", "--overwrite", excluded+"=true")
			evict(t, standby)
			c.nodesOf(t, standby, 1)
			c.kubectl(t, "uncordon", "healthy", "no-network")
		})
		t.Run("the standby does not stay on a node that is not ready", func(t *testing.T) {
			c.expect(t, "deployment/controller-standby", "{..tolerations[0]['key','tolerationSeconds']}", "node.kubernetes.io/not-ready 120")
		})
		t.Run("lists of tolerations skip a dead node and a cordoned one", func(t *testing.T) {
			tier.Full(t)
			c.addNode(t, "dead", "", "taints: [{key: node.kubernetes.io/unreachable, effect: NoSchedule}]")
			c.nodesOf(t, "app.kubernetes.io/name=nodeagent", 3)
			const list = `[{"key":"readiness.k8s.io/network","operator":"Exists"}]`
			// The old pod on the dead node never terminates, and counts against maxUnavailable.
			c.installAndWait(t, live, "--wait", "--set=agent.updateStrategy.rollingUpdate.maxUnavailable=2",
				"--set-json=agent.tolerations="+list, "--set-json=controller.standby.tolerations="+list)
			c.kubectl(t, "cordon", "healthy")
			evict(t, standby)
			await.That(t, "the standby is unschedulable", func() bool {
				return c.kubectl(t, "get", "pods", "--namespace=fettle-system", "--selector="+standby, "--output=jsonpath={..conditions[0].reason}") == "Unschedulable"
			})
		})
	})
}
