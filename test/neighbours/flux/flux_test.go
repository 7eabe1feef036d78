package flux

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/helm"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	fleetPolicy = "fleetpolicy/default"
	networkRule = "nodereadinessrule/network-ready"
	budget      = "{.spec.disruption.maxUnavailable}"
	budgetInGit = "values: {fleetPolicy: {spec: {disruption: {maxUnavailable: 30%}}}}"
	wideBudget  = "disruption: {maxUnavailable: 100%}"
)

func TestGitStaysTheDesiredState(t *testing.T) {
	for name, serverSide := range map[string]string{"server-side apply": "true", "client-side apply": "false"} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.editSpec(release, budgetInGit+", install: {serverSideApply: "+serverSide+"}")
			c.publish(c.currentChart())
			c.reconcile("1")
			c.editSpec(fleetPolicy, wideBudget+", pause: {reason: incident}")
			c.editSpec("repairpolicy/default", "paused: true")
			c.reconcile("1")
			c.awaitField(fleetPolicy, budget, "30%")

			t.Log("an upgrade happens during an edit")
			c.editSpec(fleetPolicy, wideBudget)
			c.editSpec(release, "values: {exampleRules: {enabled: true}}")
			c.reconcile("2")
			c.awaitField(networkRule, "{.spec.dryRun}", "false")
			c.editSpec(networkRule, "dryRun: true")
			c.reconcile("2")
			c.awaitField(fleetPolicy, budget, "30%")
			c.awaitField(networkRule, "{.spec.dryRun}", "false")

			c.uninstall()
			c.awaitField("fleetpolicies,repairpolicies", "{..spec.pause.reason} {..spec.paused}", "incident true")
		})
	}
}

func TestUpgradeStopsForRemovedSettings(t *testing.T) {
	c := newCluster(t)
	c.editSpec(release, budgetInGit)
	c.editSpec(release, "values: {repairPolicy: {spec: {limits: {maxActive: 3, haltAfterFailures: 2}}}}")
	c.publish(c.helm.ChartAt(t, "c6275df4"))
	c.reconcile("1")
	uid := c.get(fleetPolicy, "{.metadata.uid}")

	c.publish(c.currentChart())
	var advice helm.Advice
	await.That(t, "the HelmRelease has the values that accept the change", func() bool {
		advice = helm.AdviceIn(c.get(release, "{.status.conditions[?(@.type=='Ready')].message}"))
		return strings.Contains(advice.Values, "haltAfterFailures")
	})
	values, err := yaml.YAMLToJSON([]byte(advice.Values))
	must.NoError(c.t, err)
	c.editSpec(release, "values: "+string(values))
	c.reconcile("2")
	c.awaitField("repairpolicy/default", "{.spec.limits}", `{"maxActive":3}`)

	c.uninstall()
	c.awaitField(fleetPolicy, "{.metadata.uid} "+budget, uid+" 30%")
}

func TestGPUFleetValues(t *testing.T) {
	for name, upgrades := range map[string]bool{"first install": false, "upgrade of a default install": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			file := c.helm.Chart + "/values-gpu-fleet.yaml"
			values, err := yaml.YAMLToJSON([]byte(c.read(file)))
			must.NoError(c.t, err)
			if upgrades {
				c.publish(c.currentChart())
				c.reconcile("1")
				c.editSpec(release, "values: "+string(values))
				c.reconcile("2")
			} else {
				c.editSpec(release, "values: "+string(values))
				c.publish(c.currentChart())
				c.reconcile("1")
			}
			c.helm.ExpectSpecsOfTemplate(t, "--values="+file)
		})
	}
}

func (c *cluster) uninstall() {
	c.t.Helper()
	c.helm.RunJobDuring(c.t, "cleanup", func() error {
		_, err := c.plane.Kubectl(c.t.Context(), "delete", release, "--namespace=flux-system", "--timeout=4m")
		return err
	})
}
