package chart

import (
	"testing"

	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	release050 = "44fdc58c"
	release060 = "c6275df4"
	release070 = "d2062c16"

	resetThenReuse = "--reset-then-reuse-values"
)

// supportedReleases are those from which the chart upgrades in one step.
var supportedReleases = map[string]string{"0.5.0": release050, "0.6.0": release060, "0.7.0": release070}

func (c *cluster) installRelease(t *testing.T, commit string, flags ...string) {
	t.Helper()
	c.runHelm(t, append([]string{"install", "fettle", c.helm.ChartAt(t, commit)}, flags...)...)
}

// copiesOf returns the flags that pass a user's copies of values files of a release.
func copiesOf(t *testing.T, commit string, files ...string) (flags []string) {
	t.Helper()
	for _, file := range files {
		flags = append(flags, "--values="+write(t, helm.FileAt(t, commit, file)))
	}
	return flags
}

// upgradeWithCRDs upgrades from a release. Helm 3 has installed its CRDs outside the release, so a Job upgrades them.
func (c *cluster) upgradeWithCRDs(t *testing.T, flags ...string) {
	t.Helper()
	upgrade := func() error { return c.helm.Install(t.Context(), flags...) }
	if c.helm.V3 {
		c.helm.RunJobDuring(t, "crds", upgrade)
		return
	}
	must.NoError(t, upgrade())
}

// applyCRDsOf applies the CRDs of the group fettle.dev that a chart has.
func (c *cluster) applyCRDsOf(t *testing.T, chart string) {
	t.Helper()
	c.kubectl(t, "apply", "--server-side", "--force-conflicts", "--filename="+write(t, c.runHelm(t, "show", "crds", chart)))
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

func TestUpgradeOfGPUFleetNeedsNoEdit(t *testing.T) {
	tier.BeyondCI(t)
	t.Parallel()
	for version, commit := range supportedReleases {
		t.Run(version, func(t *testing.T) {
			onEachHelm(t, func(t *testing.T, c *cluster) {
				c.installRelease(t, commit, copiesOf(t, commit, "values-gpu-fleet.yaml")...)
				uids := c.fieldsOfObjects(t, "metadata.uid")
				c.upgradeWithCRDs(t, resetThenReuse)
				c.expectGPUFleet(t)

				c.applyCRDsOf(t, c.helm.ChartAt(t, commit)) // the current ones lack fields that the rollback restores
				c.runHelm(t, "rollback", "fettle", "--no-hooks")
				if hasSwitches := commit == release050 || commit == release060; hasSwitches {
					c.expect(t, bothPolicies, "{..spec.disruption.soundNodesOnly} {..spec.urgencyByClass}", "true true")
				}
				c.upgradeWithCRDs(t, c.forcing(fleetValues)...) // this file lacks hardwareService
				c.expectGPUFleet(t)
				c.expectFieldsOfObjects(t, "metadata.uid", uids)
			})
		})
	}
}

func TestOlderReleaseUpgradesInTwoSteps(t *testing.T) {
	t.Parallel()
	for version, tc := range map[string]struct {
		commit string
		tier   func(testing.TB)
	}{"0.2.0": {"05541c18", tier.Full}, "0.3.0": {"85d8112f", tier.Full}, "0.4.0": {"704b3b14", tier.BeyondCI}} {
		t.Run(version, func(t *testing.T) {
			tc.tier(t)
			onEachHelm(t, func(t *testing.T, c *cluster) { testUpgradeInTwoSteps(t, c, tc.commit) })
		})
	}
}

func testUpgradeInTwoSteps(t *testing.T, c *cluster, commit string) {
	c.installRelease(t, commit, "--set=exampleRules.enabled=true")
	c.editSpec(t, networkRule, "maxTainted: 7")
	c.editSpec(t, fleetPolicy, "healthGate: {soak: 7m}")
	uids := c.fieldsOfObjects(t, "metadata.uid")
	const order = "Upgrade to the chart of 0.6.0 first"
	expectTexts(t, c.failedUpgrade(t, order), true, "CustomResourceDefinition")
	expectTexts(t, c.failedUpgrade(t, order, "--set=crds.enabled=false"), true, "ClusterRole")

	between := *c.helm
	between.Chart = c.helm.ChartAt(t, release060)
	if c.helm.V3 { // the Job would run this checkout's controller, which has other CRDs
		c.applyCRDsOf(t, between.Chart)
	}
	_, err := between.InstallAsAdvised(t.Context(), resetThenReuse)
	must.NoError(t, err)

	c.kubectl(t, "apply", "--server-side", "--force-conflicts", "--filename=../../deploy/crds")
	c.upgradeAsAdvised(t)
	c.expect(t, networkRule, "{.spec.maxTainted}", "7")
	c.expect(t, fleetPolicy, "{.spec.healthGate.soak}", "7m")
	c.expectFieldsOfObjects(t, "metadata.uid", uids)
}
