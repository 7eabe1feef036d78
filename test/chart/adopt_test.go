package chart

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// takeOwnership returns the flags with which helm adopts existing objects.
func (c *cluster) takeOwnership(more ...string) []string {
	return c.forcing(append(more, "--take-ownership")...)
}

func TestAdoptsReleasedManifests(t *testing.T) {
	tier.Full(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		must.NoError(t, c.Apply(t.Context(), "../../deploy/crds", "../../deploy/nodewright"))
		must.NoError(t, c.Apply(t.Context(), "testdata/fb65a5d.yaml", "../../deploy/examples"))
		c.create(t, "{apiVersion: fettle.dev/v1alpha1, kind: FleetPolicy, metadata: {name: default}, spec: {disruption: {maxUnavailable: 2}}}")
		c.editConfig(t, "nodeagent.yaml", "log: {level: debug} # mine\r\nwork: {images: {maxEntries: 2000000}}\r\n")
		c.editConfig(t, "monitor.json", "{}\n")
		const objects = "daemonset/nodeagent deployment/controller serviceaccount/nodeagent nodereadinessrule/network-ready"
		uids := func() string {
			return c.kubectl(t, append([]string{"get", "--namespace=fettle-system", "--output=jsonpath={.items[*].metadata.uid}"}, strings.Fields(objects)...)...)
		}
		before := uids()

		c.upgradeAsAdvised(t, c.takeOwnership("--set=image.tag=new")...)
		c.upgrade(t, "--set=image.tag=newer")

		if after := uids(); after != before {
			t.Errorf("of %s some were recreated: UIDs %s, now %s", objects, before, after)
		}
		c.expect(t, "daemonset/nodeagent", "{..containers[0].image} {..volumes[?(@.name=='dbus')].hostPath.type}", "fettle.dev/nodeagent:newer DirectoryOrCreate")
		c.expect(t, "deployment/controller", "{..tolerations[*].key}",
			"node.kubernetes.io/not-ready node.kubernetes.io/unreachable node-role.kubernetes.io/control-plane CriticalAddonsOnly")
		c.expect(t, "deployment/controller", "{..tolerations[*].operator}", "Exists Exists Exists Exists")
		c.expect(t, agentConfig, configFile+` {.data.monitor\.json}`, "log:\n  level: debug\nwork:\n  images:\n    maxEntries: 2000000 {}")
		c.expect(t, "fleetpolicy/default", "{.spec.disruption.maxUnavailable}{.spec.healthGate}", "2")
		c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}", "false false false false false")
		c.expect(t, rulesCRD, `{.metadata.annotations.meta\.helm\.sh/release-name}`, "fettle")
	})
}

const rulesCRD = "crd/nodereadinessrules.readiness.node.x-k8s.io"

// foreignCRD takes the plural, the group, the kind, and "true" or "null" for whether the spec accepts any field.
const foreignCRD = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.%[2]s}
spec:
  group: %[2]s
  scope: Cluster
  names: {plural: %[1]s, kind: %[3]s}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: %[4]s}}}}
`

// TestTakesOverForeignCRDs installs the chart into its own namespace, beside a release that has the same CRDs.
func TestTakesOverForeignCRDs(t *testing.T) {
	tier.BeyondCI(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		other := t.TempDir()
		must.NoError(t, os.Mkdir(filepath.Join(other, "templates"), 0o755))
		must.NoError(t, os.WriteFile(filepath.Join(other, "Chart.yaml"), []byte("{apiVersion: v2, name: other, version: 1.0.0}"), 0o600))
		must.NoError(t, os.WriteFile(filepath.Join(other, "templates/all.yaml"), []byte(
			"{apiVersion: v1, kind: ConfigMap, metadata: {name: other}}\n"+
				fmt.Sprintf(foreignCRD, "nodewrights", "nodewright.nvidia.com", "NodeWright", "true")+
				fmt.Sprintf(foreignCRD, "skyhooks", "skyhook.nvidia.com", "Skyhook", "true")+
				fmt.Sprintf(foreignCRD, "nodereadinessrules", "readiness.node.x-k8s.io", "NodeReadinessRule", "null")), 0o600))
		_, err := c.helm.Run(ctx, "install", "other", other, "--wait")
		must.NoError(t, err)
		c.kubectl(t, "create", "--filename=../../examples/hello/nodewright.yaml")
		const crd, categories = "crd/nodewrights.nodewright.nvidia.com", "{.spec.names.categories[*]}"
		install := func(flags ...string) error {
			return c.helm.Install(ctx, append(flags, "--namespace=fettle-system", "--create-namespace")...)
		}

		versions := func() string {
			return c.kubectl(t, "get", crd, rulesCRD, "--output=jsonpath={..metadata.resourceVersion}")
		}
		before := versions()

		t.Run("not without the value", func(t *testing.T) {
			if err := install(c.takeOwnership()...); err == nil || !strings.Contains(err.Error(), "crds.takeOver=true") {
				t.Errorf("got %v, want an error that names the value", err)
			}
		})
		t.Run("they can be left alone", func(t *testing.T) {
			must.NoError(t, install("--set=crds.nodewright=false,crds.readiness=false"))
			c.expect(t, crd, categories, "")
			if err := install(c.takeOwnership("--reuse-values", "--set=crds.skyhook=true")...); err == nil || !strings.Contains(err.Error(), "crds.skyhook=false") {
				t.Errorf("with the Skyhook CRDs: got %v, want an error that names the value", err)
			}
			if after := versions(); after != before {
				t.Errorf("the CRDs changed from versions %s to %s", before, after)
			}
		})
		t.Run("a rule with the name of an example is not adopted", func(t *testing.T) {
			c.create(t, "{apiVersion: readiness.node.x-k8s.io/v1alpha1, kind: NodeReadinessRule, metadata: {name: network-ready}}")
			c.failedUpgrade(t, "network-ready is your own", c.takeOwnership("--namespace=fettle-system", "--set=crds.takeOver=true,crds.readiness=true")...)
			c.kubectl(t, "delete", networkRule)
		})
		t.Run("the old release cannot delete them afterwards", func(t *testing.T) {
			must.NoError(t, install(c.takeOwnership("--reset-values", "--set=crds.takeOver=true,crds.skyhook=true")...))
			c.expect(t, crd, categories, "fettle")
			c.expect(t, networkRule, ruleLimits, "/true")
			c.expect(t, crd, "{.spec.versions[0].schema.openAPIV3Schema.properties.spec.properties.packages.type}", "object")
			must.NoError(t, install("--reset-values"))
			await.That(t, "the CRDs are protected", func() bool {
				_, err := c.Kubectl(ctx, "delete", crd, "--dry-run=server")
				return err != nil
			})
			// Helm reports that it could not delete the CRDs. From version 4.3, it skips what another release owns.
			if out, err := c.helm.Run(ctx, "uninstall", "other", "--no-hooks"); err != nil && !strings.Contains(out, "failed to delete release") {
				t.Error(err)
			}
			c.expect(t, crd, "{.metadata.deletionTimestamp}", "")
			c.expect(t, rulesCRD, "{.metadata.deletionTimestamp}", "")
			c.expect(t, "crd/skyhooks.skyhook.nvidia.com", "{.metadata.deletionTimestamp}", "")
			c.expect(t, "nodewrights", "{.items[*].metadata.name}", "hello")
			if c.kubectl(t, "get", "configmap", "other", "--namespace=kube-system", "--ignore-not-found") != "" {
				t.Error("the rest of the old release was not deleted")
			}
		})
	})
}

func TestCRDsCanComeLater(t *testing.T) {
	tier.Full(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.upgrade(t, "--skip-crds", "--set=crds.readiness=false")
		if c.exists(t, rulesCRD) {
			t.Error("the chart installed the CRD of the rules")
		}
		c.upgradeAsAdvised(t, "--set=crds.readiness=true", setBudget+"5%")
		c.expectBudgetAndMode(t, "5% DryRun")
		c.expect(t, networkRule, "{.spec.dryRun}", "true")
		c.editSpec(t, networkRule, "suspend: true")
		c.upgradeAsAdvised(t, "--set=exampleRules.enabled=true")
		c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}, {..spec.suspend}", "false false false false, true")
		c.runHelm(t, "rollback", "fettle")
		c.expect(t, networkRule, "{.spec.dryRun}", "true")
	})
}

func TestAdoptsWhatItCreatesAgain(t *testing.T) {
	tier.Full(t)
	onEachHelm(t, func(t *testing.T, c *cluster) {
		c.upgrade(t)
		c.upgrade(t, "--set=fleetPolicy.create=false,repairPolicy.create=false,exampleRules.create=false", "--values=../../examples/jobs/values.yaml")
		expectTexts(t, c.runHelm(t, "get", "notes", "fettle"), true, "have no effect: protectedPods")
		c.upgradeAsAdvised(t, "--set=repairPolicy.create=true,exampleRules.create=true", enforceAll)
		c.expectBudgetAndMode(t, "10% Automatic")
		c.expect(t, networkRule, "{.spec.dryRun}", "false")

		c.editSpec(t, fleetPolicy, "disruption: {maxUnavailable: 2}")
		if c.helm.V3 {
			c.upgradeAsAdvised(t, "--set=fleetPolicy.create=true")
		} else {
			c.failedUpgrade(t, "conflict", "--set=fleetPolicy.create=true")
		}
		c.expectBudgetAndMode(t, "2 Automatic")

		const ownRules = `--set-json=repairPolicy.spec.rules=[{"name":"mine","when":[{"reasons":["FanFailed"]}],"steps":[{"reboot":{}}]}]`
		expectTexts(t, c.runHelm(t, "get", "notes", "fettle"), false, "no rule with finishJobs")
		c.upgrade(t, ownRules, "--set=fleetPolicy.create=false")
		expectTexts(t, c.runHelm(t, "get", "notes", "fettle"), true, "no rule with finishJobs")
	})
}
