package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
)

const networkTaint = "readiness.k8s.io/network"

// TestReadme follows the README from the install to the uninstall. It changes only the values that the manual tells a user
// to change, and no timeout. It includes the first part of TestGPUFleet.
func TestReadme(t *testing.T) {
	c := newCluster(t, realnodes.Options{GPUNodes: 2, CPUNodes: 1})
	c.part("the images are pushed and the chart is installed", cluster.install)
	t.Run("a clean install reports no error and no warning", func(t *testing.T) { cleanInstall(cluster{c.Cluster, t}) })
	c.part("a broken CNI configuration taints the node until it is fixed", faultAndTaint)
	c.part("a rollout reboots each node once and obeys a PodDisruptionBudget", rebootRollout)
	c.part("a stopped runtime is repaired", runtimeRepair)
	c.part("a reboot cures a lost GPU", func(c cluster) {
		c.run("kubectl delete maintenances --all")
		reviewAndTurnOn(c)
		rebootCuresLostGPU(c)
	})
	c.part("the uninstall leaves the nodes clean", uninstall)
}

func cleanInstall(c cluster) {
	ctx := c.t.Context()
	c.logAndAwait("healthy nodes", c.inService, c.needsNoPerson)
	if hosts := c.run("kubectl get hosts --no-headers"); strings.Count(hosts, "Healthy")+strings.Count(hosts, "Degraded") != len(c.Nodes) {
		c.t.Errorf("kubectl get hosts printed:\n%s", hosts)
	}
	// The agent's pod has the host's systemd start CUDA.
	for _, n := range c.Nodes {
		if n.GPUs != nil {
			c.expect(c.startsCUDA(n))
		}
	}
	// The preflight starts a unit on the node from inside the pod, and exits with an error if anything is missing.
	c.run("kubectl exec --namespace=" + namespace + " daemonset/nodeagent -- /usr/bin/nodeagent preflight")

	pods, err := c.pods(ctx, namespace, nil)
	must.NoError(c.t, err)
	for _, pod := range pods {
		for line := range strings.Lines(c.run("kubectl logs --namespace=" + namespace + " " + pod.Name)) {
			var record struct{ Level string }
			if err := json.Unmarshal([]byte(line), &record); err != nil || strings.EqualFold(record.Level, "error") {
				c.t.Errorf("pod %s logged: %s", pod.Name, line)
			}
		}
		if restarts := pod.Status.ContainerStatuses[0].RestartCount; restarts > 0 {
			c.t.Errorf("pod %s restarted %d times", pod.Name, restarts)
		}
	}
	warnings := c.run("kubectl get events --all-namespaces --field-selector=type=Warning,involvedObject.kind=NodeReadinessRule --no-headers")
	warnings += c.run("kubectl get nodereadinessrules --output=jsonpath={..unseenConditionTypes[*]}")
	if warnings != "" {
		c.t.Errorf("the example rules have warnings:\n%s", warnings)
	}
}

func faultAndTaint(c cluster) {
	c.upgrade("--set exampleRules.enabled=true")
	broken := c.Nodes[0]
	c.on(broken, "cp "+realnodes.CNIConfigPath+" /root/cni; printf '{' > "+realnodes.CNIConfigPath)
	c.logAndAwait("the taint",
		c.Says(broken.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIConfigInvalid"),
		c.Tainted(broken.Name, networkTaint, true))
	for _, n := range c.Nodes[1:] {
		must.NoError(c.t, c.Tainted(n.Name, networkTaint, false)(c.t.Context()))
	}
	why, _ := c.try(c.t.Context(), "kubectl fettle why "+broken.Name) // the exit status reports the problem
	if !strings.Contains(why, realnodes.CNIConfigPath) {
		c.t.Errorf("why does not name the file:\n%s", why)
	}
	c.on(broken, "cp /root/cni "+realnodes.CNIConfigPath)
	c.logAndAwait("the taint to be removed", c.inService)
}

func runtimeRepair(c cluster) {
	c.upgrade("--set repairPolicy.spec.mode=Automatic")
	pod, broken := c.someWebPod()
	boots := c.boots(broken)
	c.on(broken, "systemctl stop containerd")
	c.logAndAwait("the fault", c.Says(broken.Name, stack.ConditionRuntimeReady, corev1.ConditionFalse, ""))
	must.NoError(c.t, responds(pod)(c.t.Context())) // containers outlive the runtime
	c.logAndAwait("the repair", c.maintenanceIs(broken, fettlev1alpha1.MaintenanceSucceeded), c.inService, c.webServes(webReplicas))
	c.on(broken, "systemctl is-active containerd")
	if got := c.boots(broken); got != boots {
		c.t.Errorf("the node rebooted %d times, but a restart of the runtime is enough", got-boots)
	}
}

func (c cluster) maintenanceIs(n *realnodes.Node, phase fettlev1alpha1.MaintenancePhase) check {
	return func(ctx context.Context) error {
		m, err := c.maintenanceOf(ctx, n)
		if err == nil && m.Status.Phase != phase {
			err = fmt.Errorf("the Maintenance is not %s: %+v", phase, m.Status)
		}
		return err
	}
}

func uninstall(c cluster) {
	ctx := c.t.Context()
	// Without the cleanup, this taint would stay for good.
	tainted := c.Nodes[0]
	c.on(tainted, "mv /usr/lib/cni/portmap /root")
	c.logAndAwait("the taint", c.Tainted(tainted.Name, networkTaint, true))

	c.run("helm uninstall fettle --namespace kube-system")
	if out := c.run("kubectl logs job/fettle-cleanup --namespace fettle-system"); !strings.Contains(out, "Nodes cleaned up: 3") {
		c.t.Errorf("the log lacks the report of the cleanup:\n%s", out)
	}
	c.on(tainted, "mv /root/portmap /usr/lib/cni")
	c.logAndAwait("Fettle's pods to end", func(ctx context.Context) error {
		pods, err := c.pods(ctx, namespace, nil)
		for _, pod := range pods {
			if pod.Status.Phase != corev1.PodSucceeded {
				return fmt.Errorf("pod %s is %s", pod.Name, pod.Status.Phase)
			}
		}
		return err
	})
	for _, n := range c.Nodes {
		node, err := c.GetNode(ctx, n.Name)
		must.NoError(c.t, err)
		if len(node.Spec.Taints) > 0 || node.Spec.Unschedulable {
			c.t.Errorf("node %s has the spec %+v", n.Name, node.Spec)
		}
		for _, condition := range node.Status.Conditions {
			if strings.Contains(string(condition.Type), "/") {
				c.t.Errorf("node %s still has the condition %s", n.Name, condition.Type)
			}
		}
		c.on(n, "test -s "+messagePath) // packages stay installed
	}
	if left := c.run("kubectl get hosts,validatingwebhookconfigurations,leases --namespace=" + fettlev1alpha1.LeaseNamespace + " --output=name"); left != "" {
		c.t.Errorf("not deleted:\n%s", left)
	}
	if finalizers := c.run("kubectl get nodewright hello --output=jsonpath={.metadata.finalizers}"); finalizers != "" {
		c.t.Errorf("the NodeWright has the finalizers %s", finalizers)
	}
	must.NoError(c.t, c.webServes(webReplicas)(ctx))
}
