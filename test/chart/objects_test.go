package chart

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	fleetPolicy  = "fleetpolicy/default"
	repairPolicy = "repairpolicy/default"
	networkRule  = "nodereadinessrule/network-ready"
	agentConfig  = "configmap/nodeagent-config"
	configFile   = `{.data.nodeagent\.yaml}`
	bothPolicies = "fleetpolicies,repairpolicies"

	setMode   = "--set=repairPolicy.spec.mode="
	setBudget = "--set=fleetPolicy.spec.disruption.maxUnavailable="
)

func (c *cluster) runHelm(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.helm.Run(t.Context(), args...)
	must.NoError(t, err)
	return out
}

// upgrade adds flags to the values of the release.
func (c *cluster) upgrade(t *testing.T, flags ...string) {
	t.Helper()
	must.NoError(t, c.helm.Install(t.Context(), append(flags, "--reset-then-reuse-values")...))
}

// failedUpgrade checks that an upgrade fails with a message that contains want, and returns the message.
func (c *cluster) failedUpgrade(t *testing.T, want string, flags ...string) string {
	t.Helper()
	out, err := c.helm.Run(t.Context(), append([]string{"upgrade", "fettle", c.helm.Chart, "--reset-then-reuse-values"}, flags...)...)
	if err == nil || !strings.Contains(out, want) {
		t.Fatalf("upgrade with %v: want an error with %q, got:\n%s", flags, want, out)
	}
	return out
}

// upgradeAsAdvised upgrades, follows the chart's advice if there is any, and returns it.
func (c *cluster) upgradeAsAdvised(t *testing.T, flags ...string) helm.Advice {
	t.Helper()
	advice, err := c.helm.InstallAsAdvised(t.Context(), append(flags, "--reset-then-reuse-values")...)
	must.NoError(t, err)
	return advice
}

// forcing adds the flag with which Helm 4 overwrites an edit.
func (c *cluster) forcing(flags ...string) []string {
	if c.helm.V3 {
		return flags
	}
	return append(flags, "--force-conflicts")
}

func (c *cluster) editConfig(t *testing.T, file, text string) {
	t.Helper()
	c.kubectl(t, "patch", agentConfig, "--namespace=fettle-system", "--patch="+encode(t, object{"data": object{file: text}}))
}

func (c *cluster) editSpec(t *testing.T, what, spec string) {
	t.Helper()
	c.kubectl(t, "patch", what, "--type=merge", "--patch=spec: {"+spec+"}")
}

func (c *cluster) expectBudgetAndMode(t *testing.T, want string) {
	t.Helper()
	c.expect(t, bothPolicies, "{..disruption.maxUnavailable} {.items[*].spec.mode}", want)
}

func (c *cluster) startDefaultController(t *testing.T) {
	t.Helper()
	c.startController(t, corev1.Pod{
		Namespace: "fettle-system",
		Spec:      corev1.PodSpec{ServiceAccountName: "controller", Containers: []corev1.Container{{}}},
	})
}

// taintBrokenNode runs the controller until the rule network-ready has tainted a new node. The result waits until the current
// rule owns the taint, and checks that every version of the node in between had it.
func (c *cluster) taintBrokenNode(t *testing.T) (expectStillTainted func(*testing.T)) {
	t.Helper()
	c.addNode(t, "broken", "pool: a", "")
	c.startDefaultController(t)
	awaitOwner := func(t *testing.T) (version string) {
		uid := c.get(t, networkRule, "{.metadata.uid}")
		await.That(t, "the rule owns a taint", func() bool {
			return strings.Contains(c.get(t, "node/broken", `{.metadata.annotations.fettle\.dev/taints}`), uid)
		})
		return c.get(t, "node/broken", "{.metadata.resourceVersion}")
	}
	seen := awaitOwner(t)
	clients, err := kubernetes.NewForConfig(c.Config())
	must.NoError(t, err)
	versions, err := clients.CoreV1().Nodes().Watch(t.Context(), metav1.ListOptions{FieldSelector: "metadata.name=broken", ResourceVersion: seen})
	must.NoError(t, err)
	return func(t *testing.T) {
		t.Helper()
		for last := awaitOwner(t); seen != last; {
			node, ok := (<-versions.ResultChan()).Object.(*corev1.Node)
			if !ok {
				t.Fatal("the watch of the node ended")
			}
			for _, key := range []string{"readiness.k8s.io/network", "readiness.k8s.io/storage"} {
				if !slices.ContainsFunc(node.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == key }) {
					t.Errorf("version %s of the node lacks the taint %s", node.ResourceVersion, key)
				}
			}
			seen = node.ResourceVersion
		}
	}
}

func TestChangedValuesTakeEffect(t *testing.T) {
	tier.BeyondCI(t)
	onEachVersion(t, func(t *testing.T, c *cluster) {
		c.runHelm(t, "install", "fettle", c.helm.Chart, "--dry-run=server")
		c.upgrade(t, "--set=exampleRules.enabled=true,repairPolicy.spec.paused=false")
		expectTexts(t, c.runHelm(t, "get", "manifest", "fettle"), true, "\nkind: FleetPolicy", "\nkind: RepairPolicy")
		expectStillTainted := c.taintBrokenNode(t)
		uid := c.get(t, fleetPolicy, "{.metadata.uid}")
		c.editSpec(t, repairPolicy, "paused: true")
		c.editSpec(t, fleetPolicy, "pause: {reason: incident}")

		t.Run("in the first upgrade", func(t *testing.T) {
			c.upgrade(t, setMode+"Automatic", setBudget+"50%", "--set=agent.nodeSelector.pool=a,commonLabels.team=a")
			c.expectBudgetAndMode(t, "50% Automatic")
			c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels.pool}", "a")
			c.expect(t, bothPolicies+",nodereadinessrules", "{.items[*].metadata.labels.team}", "a a a a a a")
		})
		t.Run("in a later upgrade and its rollback", func(t *testing.T) {
			tier.Full(t)
			c.editSpec(t, networkRule, "regateOnReboot: true")
			c.upgrade(t, setMode+"DryRun", setBudget+"5%", "--set=agent.nodeSelector.pool=null")
			c.expectBudgetAndMode(t, "5% DryRun")
			c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels} {.spec.regateOnReboot}", "true")
			c.runHelm(t, "rollback", "fettle")
			c.expectBudgetAndMode(t, "50% Automatic")
			c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels.pool} {.spec.regateOnReboot}", "a true")
		})
		t.Run("in a rollback to the first revision", func(t *testing.T) {
			c.runHelm(t, "rollback", "fettle", "1")
			c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels}", "")
			c.expectBudgetAndMode(t, "10% DryRun")
			c.expect(t, fleetPolicy, "{.metadata.uid}", uid)
		})
		t.Run("without ending a pause", func(t *testing.T) {
			c.expect(t, bothPolicies, "{..spec.pause.reason} {..spec.paused}", "incident true")
		})
		t.Run("without lifting a taint", expectStillTainted)
		t.Run("rules that are switched off release their nodes", func(t *testing.T) {
			c.upgrade(t, "--set=exampleRules.enabled=false")
			await.That(t, "the node has no taints", func() bool { return c.get(t, "node/broken", "{.spec.taints}") == "" })
		})
		t.Run("an edit never enters the release", func(t *testing.T) { testEdits(t, c) })
	})
}

func testEdits(t *testing.T, c *cluster) {
	before := c.runHelm(t, "get", "manifest", "fettle")
	c.editSpec(t, fleetPolicy, "disruption: {maxUnavailable: 100%}")
	c.editSpec(t, networkRule, "maxTainted: 7")
	c.editConfig(t, "nodeagent.yaml", "log: {level: debug}")
	want := "100% DryRun" // Helm 3 sends only the difference between two manifests of a custom resource
	if !c.helm.V3 {
		c.failedUpgrade(t, "conflict")
		want = "10% DryRun"
	}
	c.upgrade(t, c.forcing()...)
	if c.runHelm(t, "get", "manifest", "fettle") != before {
		t.Error("the edits changed the manifest")
	}
	c.expectBudgetAndMode(t, want)
	expectTexts(t, c.get(t, agentConfig, configFile), false, "debug")
	c.upgrade(t, setBudget+"30%")
	c.expectBudgetAndMode(t, "30% DryRun")
}
