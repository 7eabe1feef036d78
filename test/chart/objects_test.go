package chart

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	fleetPolicy  = "fleetpolicy/default"
	repairPolicy = "repairpolicy/default"
	networkRule  = "nodereadinessrule/network-ready"
	bothPolicies = "fleetpolicies,repairpolicies"

	setMode   = "--set=repairPolicy.spec.mode="
	setBudget = "--set=fleetPolicy.spec.disruption.maxUnavailable="
)

func (c *cluster) runHelm(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.helm.Run(t.Context(), args...)
	must(t, err)
	return out
}

// upgrade adds flags to the values of the release.
func (c *cluster) upgrade(t *testing.T, flags ...string) {
	t.Helper()
	must(t, c.helm.Install(t.Context(), append(flags, "--reset-then-reuse-values")...))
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

// upgradeAsAdvised checks that an upgrade fails, runs the commands in its message, and upgrades again.
func (c *cluster) upgradeAsAdvised(t *testing.T, want string, flags ...string) {
	t.Helper()
	out := c.failedUpgrade(t, want, flags...)
	for _, command := range regexp.MustCompile(`(?m)^    kubectl (.*?)(?: --patch='([^']*)')?$`).FindAllStringSubmatch(out, -1) {
		args := strings.Fields(command[1])
		if command[2] != "" {
			args = append(args, "--patch="+command[2])
		}
		c.kubectl(t, args...)
	}
	c.upgrade(t, flags...)
}

// upgradeAdvisedIf is upgradeAsAdvised for a change that only one version of Helm can make itself.
func (c *cluster) upgradeAdvisedIf(t *testing.T, advised bool, want string, flags ...string) {
	t.Helper()
	if advised {
		c.upgradeAsAdvised(t, want, flags...)
	} else {
		c.upgrade(t, flags...)
	}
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
		ObjectMeta: metav1.ObjectMeta{Namespace: "fettle-system"},
		Spec:       corev1.PodSpec{ServiceAccountName: "controller", Containers: []corev1.Container{{}}},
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
	must(t, err)
	versions, err := clients.CoreV1().Nodes().Watch(t.Context(), metav1.ListOptions{FieldSelector: "metadata.name=broken", ResourceVersion: seen})
	must(t, err)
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
	onEachVersion(t, func(t *testing.T, c *cluster) {
		c.upgrade(t, "--set=exampleRules.enabled=true")
		expectStillTainted := c.taintBrokenNode(t)
		uid := c.get(t, fleetPolicy, "{.metadata.uid}")
		c.editSpec(t, repairPolicy, "paused: true")
		c.editSpec(t, fleetPolicy, "pause: {reason: incident}")
		c.editSpec(t, networkRule, "regateOnReboot: true")

		t.Run("in the first upgrade", func(t *testing.T) {
			c.upgradeAdvisedIf(t, c.helm.V3, "repairPolicy.spec.mode", setMode+"Automatic", setBudget+"50%", "--set=agent.nodeSelector.pool=a,commonLabels.team=a")
			c.expectBudgetAndMode(t, "50% Automatic")
			c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels.pool} {.spec.regateOnReboot}", "a true")
			c.expect(t, bothPolicies+",nodereadinessrules", "{.items[*].metadata.labels.team}", "a a a a a a")
		})
		t.Run("in a later upgrade and its rollback", func(t *testing.T) {
			c.upgrade(t, setMode+"DryRun", setBudget+"5%")
			c.expectBudgetAndMode(t, "5% DryRun")
			c.runHelm(t, "rollback", "fettle")
			c.expectBudgetAndMode(t, "50% Automatic")
			c.expect(t, repairPolicy, "{.spec.paused}", "true")
		})
		t.Run("in a rollback to the first revision", func(t *testing.T) {
			c.runHelm(t, "rollback", "fettle", "1")
			c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels}", "")
			if c.helm.V3 {
				c.expectBudgetAndMode(t, "50% DryRun")
				c.upgradeAsAdvised(t, "fleetPolicy.spec.disruption.maxUnavailable")
			} else {
				c.expect(t, repairPolicy, "{.spec.paused}", "true")
			}
			c.expectBudgetAndMode(t, "10% DryRun")
			c.expect(t, fleetPolicy, "{.metadata.uid}", uid)
		})
		t.Run("without changing the pause of the fleet", func(t *testing.T) {
			c.expect(t, fleetPolicy, "{.spec.pause.reason}", "incident")
			if strings.Contains(c.runHelm(t, "get", "all", "fettle", "--revision=3"), "reason: incident") {
				t.Error("a rollback to a revision from during the pause would pause the fleet again")
			}
		})
		t.Run("without lifting a taint", expectStillTainted)
		t.Run("rules that are switched off release their nodes", func(t *testing.T) {
			c.failedUpgrade(t, "would stay enforced", "--set=exampleRules.enabled=false,exampleRules.create=false")
			c.upgrade(t, "--set=exampleRules.enabled=false")
			await.That(t, "the node has no taints", func() bool { return c.get(t, "node/broken", "{.spec.taints}") == "" })
		})
	})
}

func TestChangedValuesMeetEdits(t *testing.T) {
	tier.Full(t)
	onEachVersion(t, func(t *testing.T, c *cluster) {
		c.upgrade(t, "--set=fleetPolicy.spec.optOutLabels.chart=a")
		c.editSpec(t, fleetPolicy, "disruption: {maxUnavailable: 3}, healthGate: null, optOutLabels: {mine: b}")
		c.upgrade(t)

		t.Run("a rollback does not undo an edit", func(t *testing.T) {
			out, err := c.helm.Run(t.Context(), "rollback", "fettle")
			if !c.helm.V3 {
				if err == nil || !strings.Contains(out, ".spec.disruption.maxUnavailable") {
					t.Errorf("want a conflict, got:\n%s", out)
				}
				_, err = c.helm.Run(t.Context(), "rollback", "fettle", "1", "--no-hooks")
			}
			must(t, err)
			c.upgrade(t)
			c.expectBudgetAndMode(t, "3 DryRun")
		})
		t.Run("the notes have the command that undoes an edit", func(t *testing.T) {
			want := `kubectl patch fleetpolicy default --type=json --patch='[{"op":"add","path":"/spec/disruption/maxUnavailable",`
			if notes := c.runHelm(t, "get", "notes", "fettle"); !strings.Contains(notes, want) {
				t.Errorf("want %s in:\n%s", want, notes)
			}
		})
		t.Run("a removed value takes only its own field", func(t *testing.T) {
			must(t, c.helm.Install(t.Context(), "--reset-values"))
			c.upgrade(t)
			c.expect(t, fleetPolicy, "{.spec}", `{"disruption":{"maxUnavailable":3},"optOutLabels":{"mine":"b"}}`)
		})
		t.Run("a changed value replaces an edit", func(t *testing.T) {
			c.editSpec(t, fleetPolicy, "disruption: {maxUnavailable: 9}")
			if c.helm.V3 { // the last manifest has 3 too
				c.upgradeAsAdvised(t, "the cluster has 9", setBudget+"3")
			} else {
				c.failedUpgrade(t, ".spec.disruption.maxUnavailable", setBudget+"3")
				c.upgrade(t, setBudget+"3", "--force-conflicts")
			}
			c.expectBudgetAndMode(t, "3 DryRun")
		})
		t.Run("a removed value removes an edit", func(t *testing.T) {
			c.upgrade(t, "--set=fleetPolicy.spec.optOutLabels.mine=b")
			c.upgradeAdvisedIf(t, !c.helm.V3, "fleetPolicy.spec.optOutLabels.mine", "--reset-values", setBudget+"3")
			c.expect(t, fleetPolicy, "{.spec.optOutLabels}", "")
		})
		t.Run("the values of a failed upgrade do not stay", func(t *testing.T) {
			c.failedUpgrade(t, "maxUnavailable", setMode+"Automatic", setBudget+"many")
			c.upgradeAdvisedIf(t, c.helm.V3, "repairPolicy.spec.mode")
			c.expectBudgetAndMode(t, "3 DryRun")
		})
		t.Run("the user's own policy is not touched", func(t *testing.T) {
			c.kubectl(t, "delete", fleetPolicy)
			c.create(t, "{apiVersion: fettle.dev/v1alpha1, kind: FleetPolicy, metadata: {name: default}, spec: {disruption: {maxUnavailable: 2}}}")
			c.upgradeAsAdvised(t, "Helm would delete it")
			version := c.get(t, fleetPolicy, "{.metadata.resourceVersion}")
			c.failedUpgrade(t, "fleetPolicy.create=false", c.takeOwnership(setBudget+"7")...)
			c.upgrade(t, setBudget+"7", "--set=fleetPolicy.create=false,repairPolicy.create=false")
			c.expect(t, fleetPolicy, "{.metadata.resourceVersion}", version)
			c.expectBudgetAndMode(t, "2 DryRun")
		})
	})
}

func TestUpgradeKeepsObjectsOfReleasedChart(t *testing.T) {
	onEachVersion(t, func(t *testing.T, c *cluster) {
		c.runHelm(t, "install", "fettle", c.helm.ChartAt(t, "05541c18"), "--set=exampleRules.enabled=true")
		c.editSpec(t, fleetPolicy, "healthGate: {timeout: 20m}")
		objects := func() string {
			return c.kubectl(t, "get", fleetPolicy, repairPolicy, networkRule, "--output=jsonpath={.items[*].metadata.uid} {.items[*].spec}")
		}
		before := objects()

		c.failedUpgrade(t, "repairPolicy.spec.mode", setMode+"Automatic")
		c.failedUpgrade(t, "fleetPolicy.spec.disruption.maxUnavailable", setBudget+"50%")
		// If this fails for repairPolicy.spec.rules, add the hash of the new default to fettle.isDefault.
		c.upgrade(t)
		expectStillTainted := c.taintBrokenNode(t)
		c.upgrade(t)
		if after := objects(); after != before {
			t.Errorf("the objects changed from\n%s\nto\n%s", before, after)
		}

		c.upgradeAdvisedIf(t, c.helm.V3, "fleetPolicy.spec.disruption.maxUnavailable", setBudget+"5%", "--set=agent.nodeSelector.pool=a")
		c.expect(t, fleetPolicy, "{.spec.disruption.maxUnavailable} {.spec.healthGate.timeout}", "5% 20m")
		c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels.pool}", "a")

		c.runHelm(t, "rollback", "fettle", "1")
		c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels}", "")
		expectStillTainted(t)
	})
}

func TestFirstUpgradeOfReleasedChartAppliesCautiousValues(t *testing.T) {
	tier.Full(t)
	onEachVersion(t, func(t *testing.T, c *cluster) {
		c.runHelm(t, "install", "fettle", c.helm.ChartAt(t, "05541c18"), setMode+"Automatic", setBudget+"50%")
		c.editSpec(t, networkRule, "dryRun: false")
		uid := c.get(t, networkRule, "{.metadata.uid}")
		c.runHelm(t, "upgrade", "fettle", c.helm.Chart, "--reuse-values", "--dry-run=server")

		c.upgradeAdvisedIf(t, c.helm.V3, "agent.nodeSelector", setMode+"DryRun", setBudget+"5%", "--set=agent.nodeSelector.pool=a")
		c.expectBudgetAndMode(t, "5% DryRun")
		c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels.pool} {.spec.dryRun} {.metadata.uid}", "a false "+uid)

		c.runHelm(t, "rollback", "fettle", "1")
		c.failedUpgrade(t, "repairPolicy.spec.mode")
		c.kubectl(t, "delete", repairPolicy)
		c.failedUpgrade(t, "does not switch on repairs")
	})
}
