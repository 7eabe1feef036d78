package chart

import (
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	replicas = "app.kubernetes.io/name=controller,app.kubernetes.io/part-of=fettle"
	standby  = "app.kubernetes.io/component=standby"
	hostsCRD = "crd/hosts.fettle.dev"
	columns  = "{.spec.versions[0].additionalPrinterColumns[*].name}"
)

// TestLifecycle installs an earlier version of the chart on a strict cluster, upgrades it and uninstalls it.
func TestLifecycle(t *testing.T) {
	onEachVersion(t, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		c.addNode(t, "broken", "", "taints: [{key: readiness.k8s.io/network, effect: NoSchedule}, {key: node.kubernetes.io/not-ready, effect: NoSchedule}]")
		c.addNode(t, "cordoned", "", "unschedulable: true")
		c.addNode(t, "gpu", "cloud.google.com/gke-accelerator: nvidia-h100-80gb", "taints: [{key: nvidia.com/gpu, effect: NoSchedule}]")
		earlier := editedChart(t, c, "charts/crds/crds/fettle.dev_hosts.yaml", "name: Age", "name: OldAge")
		_, err := c.helm.Run(ctx, "install", "fettle", earlier)
		must.NoError(t, err)
		c.createSilence(t)

		t.Run("the defaults are safe", func(t *testing.T) {
			c.expect(t, "fleetpolicy/default", "{.spec.disruption.maxUnavailable} {.spec.healthGate.timeout}", "10% 10m")
			c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}", "true true true true")
			c.expect(t, "validatingwebhookconfiguration/nodewrights.fettle.dev", "{.webhooks[0].failurePolicy}", "Fail")
			if bound := strings.Fields(c.get(t, "clusterrolebindings,rolebindings", "{.items[*].roleRef.name}")); slices.ContainsFunc(bound, func(role string) bool {
				return slices.Contains([]string{"fettle-viewer", "fettle-technician", "fettle-on-call", "fettle-operator", "fettle-repair-author"}, role)
			}) {
				t.Errorf("a role for users is bound: %v", bound)
			}
		})
		t.Run("each node gets one agent, privileged only with GPUs", func(t *testing.T) {
			if got := c.nodesOf(t, "app.kubernetes.io/name=nodeagent", 2) + ", " + c.nodesOf(t, "app.kubernetes.io/name=nodeagent-gpu", 1); got != "broken cordoned, gpu" {
				t.Errorf("the agents run on %s", got)
			}
			c.expect(t, "daemonsets", "{.items[*].status.desiredNumberScheduled}", "2 1")
			const privileges = "{.spec.template.spec.containers[0].securityContext.privileged} {.spec.template.spec.hostPID}"
			c.expect(t, "daemonset/nodeagent", privileges, "false")
			c.expect(t, "daemonset/nodeagent-gpu", privileges, "true true")
		})
		t.Run("the standby starts when every node is tainted", func(t *testing.T) {
			c.nodesOf(t, standby, 1)
			c.expect(t, "deployment/controller-standby", "{.spec.template.spec.hostNetwork}", "true")
		})
		t.Run("the replicas go to a healthy node", func(t *testing.T) {
			c.addNode(t, "healthy", "", "")
			if got := c.nodesOf(t, replicas, 2); got != "healthy healthy" {
				t.Errorf("the replicas run on %s", got)
			}
		})

		t.Run("an upgrade replaces the CRDs and recreates nothing", func(t *testing.T) {
			if got := c.get(t, hostsCRD, columns); !strings.Contains(got, "OldAge") {
				t.Fatalf("the older CRD has the columns %s", got)
			}
			c.kubectl(t, "patch", "validatingwebhookconfiguration", "nodewrights.fettle.dev", "--field-manager=fettle-controller",
				`--patch={"webhooks":[{"name":"nodewrights.fettle.dev","clientConfig":{"caBundle":"Y2E="}}]}`)
			rules := c.get(t, "nodereadinessrules", "{.items[*].metadata.uid}")
			if c.helm.V3 {
				c.helm.RunJobDuring(t, "crds", func() error { return c.helm.Install(ctx) })
			} else {
				must.NoError(t, c.helm.Install(ctx))
			}
			if got := c.get(t, hostsCRD, columns); strings.Contains(got, "OldAge") {
				t.Errorf("the CRD still has the columns %s", got)
			}
			c.expect(t, "validatingwebhookconfiguration/nodewrights.fettle.dev", "{.webhooks[0].clientConfig.caBundle}", "Y2E=")
			c.expect(t, "nodereadinessrules", "{.items[*].metadata.uid}", rules)
		})
		t.Run("an upgrade applies values", func(t *testing.T) {
			must.NoError(t, c.helm.Install(ctx, "--values="+write(t, `
image: {registry: registry.example.com:5000/team, tag: "1.2", pullSecrets: [pull]}
agent:
  config: {work: {images: {maxEntries: 2000000}}}
  conditionPrefixes: [example.com/]
  nodeSelector: {pool: a}
  env: [{name: HTTPS_PROXY, value: "http://proxy:3128"}]
packages: {imagePullSecret: packages}
newNodes: {enabled: true}
webhook: {enabled: false}
repairPolicy: {spec: {mode: Approve}}
`)))
			c.expect(t, "nodereadinessrules", "{..matchLabels.pool}, {.items[*].spec.taintNewNodes}", "a a a a, true true")
			c.expect(t, "configmap/nodeagent-config", `{.data.nodeagent\.yaml}`, "work:\n  images:\n    maxEntries: 2000000")
			c.expect(t, "daemonset/nodeagent", "{..imagePullSecrets[0].name} {..containers[0].image} {..containers[0].env[-1].name}",
				"pull registry.example.com:5000/team/nodeagent:1.2 HTTPS_PROXY")
			c.expect(t, "deployment/controller-standby", "{..containers[0].args[-1]}", "--image-pull-secret=packages")
			c.expect(t, "validatingadmissionpolicy/nodeagent-nodes.fettle.dev", "{.spec.variables[0].expression}", "['fettle.dev/', 'example.com/']")
			newNodes := "mutatingadmissionpolicy/new-nodes.fettle.dev"
			if !c.IsNewest() {
				newNodes = "mutatingwebhookconfiguration/new-nodes.fettle.dev"
			}
			for _, what := range []string{newNodes, "role/controller-secrets"} {
				if !c.exists(t, what) {
					t.Errorf("%s is missing", what)
				}
			}
		})
		t.Run("a rollback returns the example rules to dry run", func(t *testing.T) {
			tier.Full(t)
			must.NoError(t, c.helm.Install(ctx, "--reuse-values", "--set=exampleRules.enabled=true"))
			c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}", "false false false false")
			_, err := c.helm.Run(ctx, "rollback", "fettle")
			must.NoError(t, err)
			c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}", "true true true true")
		})

		t.Run("an uninstall keeps only the CRDs and the user's objects", func(t *testing.T) {
			c.create(t, "{apiVersion: v1, kind: Secret, metadata: {name: packages, namespace: fettle-system}}")
			c.startRepair(t)
			c.expectRepairCleanedUp(t, c.helm.UninstallWithoutKubelet(t))
			for _, what := range []string{hostsCRD, fanSilence, "fleetpolicy/default", "repairpolicy/default", "nodereadinessrule/network-ready", "secret/packages"} {
				if !c.exists(t, what) {
					t.Errorf("%s was deleted", what)
				}
			}
			const kinds = "validatingwebhookconfigurations,mutatingwebhookconfigurations,validatingadmissionpolicies,clusterroles,clusterrolebindings,flowschemas"
			for name := range strings.Lines(c.kubectl(t, "get", kinds, "--output=name")) {
				if strings.Contains(name, "fettle") {
					t.Errorf("%s was not deleted", strings.TrimSpace(name))
				}
			}
			c.expect(t, "deployments,daemonsets,serviceaccounts", "{.items[*].metadata.name}", "default")
		})
		t.Run("it can be installed again, with the release in another namespace", func(t *testing.T) {
			c.upgradeAsAdvised(t, "--namespace=default", "--take-ownership", setBudget+"3")
			c.expectBudgetAndMode(t, "3 DryRun")
		})
	})
}
