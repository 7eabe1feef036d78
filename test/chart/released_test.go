package chart

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/tier"
)

// releasedChart is a state from which users upgrade. The objects of 85d8112f are hooks until its second revision.
type releasedChart struct {
	commit   string
	upgraded bool
}

// fromEachRelease runs a test on clusters that have a released chart with enforced rules. edit runs after the first revision.
func fromEachRelease(t *testing.T, edit func(*testing.T, *cluster), test func(*testing.T, *cluster, releasedChart)) {
	t.Parallel()
	for name, from := range map[string]releasedChart{"05541c18": {"05541c18", false}, "85d8112f": {"85d8112f", false}, "85d8112f upgraded": {"85d8112f", true}} {
		t.Run(name, func(t *testing.T) {
			onEachHelm(t, func(t *testing.T, c *cluster) {
				chart := c.installRelease(t, from.commit)
				edit(t, c)
				if from.upgraded {
					c.runHelm(t, "upgrade", "fettle", chart)
				}
				test(t, c, from)
			})
		})
	}
}

func (c *cluster) installRelease(t *testing.T, commit string) (chart string) {
	t.Helper()
	chart = c.helm.ChartAt(t, commit)
	c.runHelm(t, "install", "fettle", chart, "--set=exampleRules.enabled=true,agent.config.log.format=json", setBudget+"30%")
	return chart
}

func (c *cluster) fieldsOfObjects(t *testing.T, path string) string {
	t.Helper()
	return c.kubectl(t, "get", fleetPolicy, repairPolicy, networkRule, agentConfig, "--namespace=fettle-system", "--output=jsonpath={.items[*]."+path+"}")
}

func (c *cluster) expectFieldsOfObjects(t *testing.T, path, want string) {
	t.Helper()
	if got := c.fieldsOfObjects(t, path); got != want {
		t.Errorf("%s changed from\n%s\nto\n%s", path, want, got)
	}
}

func TestUpgradeOfEditedRelease(t *testing.T) {
	tier.BeyondCI(t)
	fromEachRelease(t, func(t *testing.T, c *cluster) {
		c.editSpec(t, fleetPolicy, `disruption: {maxUnavailable: 2}, healthGate: null, pause: {reason: incident}, windows: [{name: "it's late", start: "22:00", duration: 6h}]`)
		c.editSpec(t, repairPolicy, "mode: Approve, paused: true, nodeSelector: {matchLabels: {kubernetes.io/os: null, pool: b}}")
		c.editConfig(t, "nodeagent.yaml", "log: {level: debug} # mine\r\nwork: {images: {maxEntries: 2000000}}\r\n")
		c.editConfig(t, "monitor.json", "{}\n")
	}, func(t *testing.T, c *cluster, _ releasedChart) {
		uids := c.fieldsOfObjects(t, "metadata.uid")
		versions := c.fieldsOfObjects(t, "metadata.resourceVersion")
		fleet := c.get(t, fleetPolicy, "{.spec}")
		c.failedUpgrade(t, "fleetpolicy default differs", c.takeOwnership()...)
		c.expectFieldsOfObjects(t, "metadata.resourceVersion", versions)

		advice := c.upgradeAsAdvised(t)
		expectTexts(t, advice.Values, false, "pause", "windows", "exampleRules")
		c.expectFieldsOfObjects(t, "metadata.uid", uids)
		if got := strings.Replace(c.get(t, fleetPolicy, "{.spec}"), `,"soundNodesOnly":true`, "", 1); got != fleet {
			t.Errorf("the FleetPolicy has changed from\n%s\nto\n%s", fleet, got)
		}
		c.expect(t, repairPolicy, "{.spec.mode} {.spec.paused} {.spec.nodeSelector.matchLabels}", `Approve true {"pool":"b"}`)
		c.expect(t, agentConfig, configFile+` {.data.monitor\.json}`, "log:\n  level: debug\nwork:\n  images:\n    maxEntries: 2000000 {}")

		c.editSpec(t, fleetPolicy, "disruption: {maxUnavailable: 9}") // the check does not run again
		c.upgrade(t, c.forcing("--reuse-values", setBudget+"5%", setMode+"DryRun", "--set=exampleRules.enabled=false")...)
		c.expectBudgetAndMode(t, "5% DryRun")
		c.expect(t, networkRule, "{.spec.dryRun} "+ruleLimits, "true /true")
		c.expectFieldsOfObjects(t, "metadata.uid", uids)
	})
}

func TestUpgradeOfUneditedRelease(t *testing.T) {
	tier.Full(t)
	fromEachRelease(t, func(*testing.T, *cluster) {}, func(t *testing.T, c *cluster, from releasedChart) {
		uids := c.fieldsOfObjects(t, "metadata.uid")
		expectStillTainted := c.taintBrokenNode(t)
		flags := []string{"--set=agent.nodeSelector.pool=a,agent.config.log.format=text"}
		want := "30% DryRun"
		if from.commit == "05541c18" { // it ignored such values, so they may be stale
			c.failedUpgrade(t, "mode: DryRun", setMode+"Automatic")
		} else {
			flags = append(flags, setBudget+"5%")
			want = "5% DryRun"
		}
		const newField = "--values=../../examples/jobs/values.yaml"
		skipsWrites := c.helm.V3 && !from.upgraded
		if skipsWrites {
			c.failedUpgrade(t, "new field protectedPods", newField)
			c.failedUpgrade(t, "new field", setService+"true")
		} else {
			flags = append(flags, newField)
		}

		advice := c.upgradeAsAdvised(t, flags...)
		expectTexts(t, c.get(t, fleetPolicy, "{.spec}"), !skipsWrites, "volcano.sh/job-name")
		needsCommands := from.commit == "05541c18" || skipsWrites
		if advice.Values != "" || needsCommands != (len(advice.Commands) > 0) {
			t.Errorf("advice %+v, want no values, and commands: %t", advice, needsCommands)
		}
		c.expectBudgetAndMode(t, want)
		c.expect(t, networkRule, "{.spec.nodeSelector.matchLabels.pool}", "a")
		c.expectLimitAfterAdoption(t)
		expectTexts(t, c.get(t, repairPolicy, "{.spec.rules}"), true, "GPUUnknownError")
		c.expectFieldsOfObjects(t, "metadata.uid", uids)
		expectStillTainted(t)

		policies := c.get(t, bothPolicies, "{.items[*].metadata.uid}")
		c.runHelm(t, "rollback", "fettle", "--no-hooks")
		c.expect(t, bothPolicies, "{.items[*].metadata.uid}", policies)
		c.upgradeAsAdvised(t)
		c.expectFieldsOfObjects(t, "metadata.uid", uids)
		expectStillTainted(t)
	})
}

func TestUpgradeLeavesTheUsersObjects(t *testing.T) {
	tier.Full(t)
	fromEachRelease(t, func(t *testing.T, c *cluster) { c.editSpec(t, networkRule, "dryRun: true") }, func(t *testing.T, c *cluster, from releasedChart) {
		c.kubectl(t, "delete", fleetPolicy)
		c.create(t, "{apiVersion: fettle.dev/v1alpha1, kind: FleetPolicy, metadata: {name: default}, spec: {disruption: {maxUnavailable: 2}}}")
		if from.commit != "05541c18" {
			c.editSpec(t, "nodereadinessrule/gpu-hardware", "maxTainted: 7")
			c.failedUpgrade(t, "gpu-hardware differs from the values in maxTainted")
		}
		uids := c.fieldsOfObjects(t, "metadata.uid")
		c.upgradeAsAdvised(t, c.takeOwnership()...)
		c.upgrade(t)
		c.expectFieldsOfObjects(t, "metadata.uid", uids)
		c.expect(t, fleetPolicy, "{.spec}{.metadata.labels}", `{"disruption":{"maxUnavailable":2}}`)
		c.expect(t, networkRule, "{.spec.dryRun}", "true")
	})
}

// upgradeWithCRDs upgrades from 704b3b14 or later. Helm 3 has installed its CRDs outside the release, so a Job upgrades them.
func (c *cluster) upgradeWithCRDs(t *testing.T, flags ...string) {
	t.Helper()
	if !c.helm.V3 {
		c.upgrade(t, flags...)
		return
	}
	c.helm.RunJobDuring(t, "crds", func() error { return c.helm.Install(t.Context(), append(flags, "--reset-then-reuse-values")...) })
}

// Since 704b3b14 the values own the objects, so an upgrade needs no advice.
func TestUpgradeOfReleaseThatOwnsItsObjects(t *testing.T) {
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.installRelease(t, "704b3b14")
		uids := c.fieldsOfObjects(t, "metadata.uid")
		expectStillTainted := c.taintBrokenNode(t)

		c.upgradeWithCRDs(t, setMode+"Approve")
		c.createSilence(t) // the upgrade has added its CRD
		c.expectBudgetAndMode(t, "30% Approve")
		c.expectLimitAfterAdoption(t)
		c.expect(t, bothPolicies, newDefaults, "true/true")
		c.expectFieldsOfObjects(t, "metadata.uid", uids)
		expectStillTainted(t)

		c.runHelm(t, "rollback", "fettle", "--no-hooks")
		c.expectBudgetAndMode(t, "30% DryRun")
		c.expectFieldsOfObjects(t, "metadata.uid", uids)
		expectStillTainted(t)

		c.upgrade(t)
		c.expect(t, fanSilence, "{.spec.reason}", "FanFailed")
	})
}

func TestUpgradeOfLastReleaseAddsTheRulesForHosts(t *testing.T) {
	tier.BeyondCI(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.installRelease(t, "44fdc58c")
		uids := c.fieldsOfObjects(t, "metadata.uid")
		expectStillTainted := c.taintBrokenNode(t)

		c.upgradeWithCRDs(t)
		expectTexts(t, c.get(t, repairPolicy, "{.spec.rules}"), true, "service-filesystem", "service-kernel", "DataDiskFailed")
		c.expectBudgetAndMode(t, "30% DryRun")
		c.expectFieldsOfObjects(t, "metadata.uid", uids)
		expectStillTainted(t)
	})
}
