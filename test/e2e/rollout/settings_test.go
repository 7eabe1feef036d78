package rollout

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/configmap"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestAgentAppliesHelmValues changes agent.config while a stage runs. The test delivers the ConfigMap as a kubelet does.
func TestAgentAppliesHelmValues(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	const node = "settings"
	ctx := t.Context()
	volume := configmap.New(t, "nodeagent.yaml")
	f := newFleet(t, stack.Options{
		Nodes: []string{node}, HelmFlags: []string{"--set=exampleRules.enabled=true"},
		Binds: []machines.Bind{{Source: filepath.Dir(volume.File()), Target: "/mnt"}},
	})
	deliver := func() {
		config, err := f.Kube.CoreV1().ConfigMaps(fettlev1alpha1.InstallNamespace).Get(ctx, "nodeagent-config", metav1.GetOptions{})
		must.NoError(t, err)
		volume.Publish(config.Data["nodeagent.yaml"])
	}
	set := func(config string) {
		must.NoError(t, f.Helm.Install(ctx, "--set=exampleRules.enabled=true", "--set-json=agent.config="+config))
		deliver()
	}
	const status, journal = "nodeagent status", "journalctl --output=cat --unit=" + stack.AgentUnit
	starts := func(n int) check {
		return await.All(f.prints(node, journal+" | grep -c '^agent starting'", fmt.Sprintln(n)), f.prints(node, status+" --output=json", `"current": true`))
	}
	await.For(t, "a healthy node", f.Says(node, fettlev1alpha1.ConditionHealthy, "True", ""), f.Says(node, fettlev1alpha1.ConditionAgentReady, "True", "OK"),
		f.Tainted(node, networkTaint, false), f.Tainted(node, "readiness.k8s.io/storage", false), f.Tainted(node, corev1.TaintNodeNotReady, false))
	const unitState = "systemctl show --property=MainPID,NRestarts,ActiveState " + stack.AgentUnit
	unit := f.run(t, node, unitState)
	assertSteady := f.watchSteady(t, node)

	t.Log("new variables select the ConfigMap and another state directory")
	deliver()
	f.run(t, node, "printf 'FETTLE_%s\\n' CONFIG=/mnt/nodeagent.yaml STATE_DIR=/var/lib/other NODE_NAME="+node+" KUBECONFIG="+stack.KubeconfigPath+" >> /etc/fettle/nodeagent.env")
	await.For(t, "a restart", starts(2), f.prints(node, status, "/mnt/nodeagent.yaml"))
	f.run(t, node, "cmp /var/lib/fettle/sealing.key /var/lib/other/sealing.key")

	t.Log("a restart with a busy port keeps the agent and the stage running")
	f.rollPackage(t, "slow", nil, map[string]string{"apply.sh": blockStep})
	await.For(t, "the stage", f.hasRun(node, steps[:1], 0))
	busy, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	must.NoError(t, err)
	defer busy.Close()
	set(fmt.Sprintf(`{"endpoints":{"metricsAddress":%q},"work":{"logRoot":"/var/log/other","stepFolder":"/opt/step"}}`, busy.Addr()))
	await.For(t, "a restart", starts(3), f.prints(node, journal, "address already in use"))
	assertSteady()

	t.Log("work stops although another key prevents the restart")
	set(`{"work":{"disabled":true,"stateFolder":"/var/lib/empty"}}`)
	await.For(t, "the report", f.prints(node, status, "work.disabled is set"), f.prints(node, status, "move the directory to /var/lib/empty"),
		f.Says(node, fettlev1alpha1.ConditionAgentReady, "True", "ConfigurationNeedsRestart"))
	f.run(t, node, "touch "+unblocked+"apply")
	must.NoError(t, stack.Holds(ctx, 4*time.Second, f.hasRun(node, steps[:1], 0)))

	t.Log("work continues where it stopped")
	set(`{"work":{"disabled":false}}`)
	await.For(t, "the rollout", f.complete("slow"), f.hasRun(node, steps[:4], 0), starts(4), f.Says(node, fettlev1alpha1.ConditionAgentReady, "True", "OK"))
	if now := f.run(t, node, unitState); now != unit {
		t.Errorf("the unit changed from %q to %q", unit, now)
	}
}

// prints checks that the output of a script contains text, whatever its exit status.
func (f *fleet) prints(node, script, text string) check {
	return func(ctx context.Context) error {
		if out, _ := f.Node(node).Machine.Exec(ctx, "sh", "-c", script); !strings.Contains(out, text) {
			return fmt.Errorf("%s does not print %q:\n%s", script, text, out)
		}
		return nil
	}
}

// watchSteady returns a function that fails the test if the node's taints or the agent's conditions have changed since.
func (f *fleet) watchSteady(t *testing.T, name string) (assert func()) {
	t.Helper()
	describe := func(node *corev1.Node) string {
		conditions := map[corev1.NodeConditionType]string{}
		for _, c := range node.Status.Conditions {
			if strings.HasPrefix(string(c.Type), fettlev1alpha1.ConditionPrefix) {
				conditions[c.Type] = string(c.Status)
			}
		}
		conditions[fettlev1alpha1.ConditionAgentReady] += stack.FindCondition(node, fettlev1alpha1.ConditionAgentReady).Reason
		return fmt.Sprint(node.Spec.Taints, conditions)
	}
	first, err := f.GetNode(t.Context(), name)
	must.NoError(t, err)
	return func() {
		t.Helper()
		options := metav1.SingleObject(first.ObjectMeta)
		options.TimeoutSeconds = new(int64(2))
		versions, err := f.Kube.CoreV1().Nodes().Watch(t.Context(), options)
		must.NoError(t, err)
		defer versions.Stop()
		for event := range versions.ResultChan() {
			node, ok := event.Object.(*corev1.Node)
			if !ok {
				t.Fatalf("the watch failed: %v", event.Object)
			}
			if describe(node) != describe(first) {
				t.Errorf("the node changed from %s to %s", describe(first), describe(node))
			}
		}
	}
}
