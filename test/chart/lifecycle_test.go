package chart

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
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
		earlier := editedChart(t, c, "files/crds/fettle.dev_hosts.yaml", "name: Age", "name: OldAge")
		for _, file := range []string{"files/crds/fettle.dev_maintenances.yaml", "files/crds/fettle.dev_repairpolicies.yaml", "templates/optional/repairpolicy.yaml"} {
			must(t, os.Remove(filepath.Join(earlier, file)))
		}
		_, err := c.helm.Run(ctx, "install", "fettle", earlier)
		must(t, err)

		t.Run("the defaults are safe", func(t *testing.T) {
			c.expect(t, "fleetpolicy/default", "{.spec.disruption.maxUnavailable} {.spec.healthGate.timeout}", "10% 10m")
			c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}", "true true true true")
			c.expect(t, "validatingwebhookconfiguration/nodewrights.fettle.dev", "{.webhooks[0].failurePolicy}", "Fail")
			if bound := strings.Fields(c.get(t, "clusterrolebindings,rolebindings", "{.items[*].roleRef.name}")); slices.ContainsFunc(bound, func(role string) bool {
				return slices.Contains([]string{"fettle-viewer", "fettle-on-call", "fettle-operator", "fettle-repair-author"}, role)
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

		t.Run("an upgrade replaces the CRDs and keeps the user's edits", func(t *testing.T) {
			if got := c.get(t, hostsCRD, columns); !strings.Contains(got, "OldAge") {
				t.Fatalf("the older CRD has the columns %s", got)
			}
			c.kubectl(t, "patch", "fleetpolicy", "default", "--type=merge", `--patch={"spec":{"disruption":{"maxUnavailable":3}}}`)
			c.kubectl(t, "patch", "configmap", "nodeagent-config", "--namespace=fettle-system", `--patch={"data":{"nodeagent.yaml":"log: {level: debug} # <mine>\r\n"}}`)
			c.kubectl(t, "patch", "validatingwebhookconfiguration", "nodewrights.fettle.dev", "--field-manager=fettle-controller",
				`--patch={"webhooks":[{"name":"nodewrights.fettle.dev","clientConfig":{"caBundle":"Y2E="}}]}`)
			c.kubectl(t, "patch", "nodereadinessrule", "network-ready", "--type=merge", `--patch={"spec":{"dryRun":false}}`)
			rules := c.get(t, "nodereadinessrules", "{.items[*].metadata.uid}")
			must(t, c.helm.Install(ctx))
			if got := c.get(t, hostsCRD, columns); strings.Contains(got, "OldAge") {
				t.Errorf("the CRD still has the columns %s", got)
			}
			c.expect(t, "fleetpolicy/default", "{.spec.disruption.maxUnavailable}", "3")
			c.expect(t, "configmap/nodeagent-config", `{.data.nodeagent\.yaml}`, "log: {level: debug} # <mine>")
			c.expect(t, "validatingwebhookconfiguration/nodewrights.fettle.dev", "{.webhooks[0].clientConfig.caBundle}", "Y2E=")
			c.expect(t, "nodereadinessrules", "{.items[*].metadata.uid}", rules)
		})
		t.Run("the upgrade has added a RepairPolicy in dry run, and values change the policies", func(t *testing.T) {
			c.expect(t, "repairpolicy/default", "{.spec.mode}", "DryRun")
			c.upgradeAdvisedIf(t, c.helm.V3, "repairPolicy.spec.mode", "--values="+write(t, `
repairPolicy: {spec: {mode: Approve}}
fleetPolicy: {spec: {windows: [{name: "it's late", start: "22:00", duration: 6h}]}}
`))
			c.expect(t, "repairpolicy/default", "{.spec.mode}", "Approve")
			c.expect(t, "fleetpolicy/default", "{.spec.windows[*].name} {.spec.disruption.maxUnavailable}", "it's late 3")
		})
		t.Run("an upgrade applies values", func(t *testing.T) {
			var flags []string
			if !c.helm.V3 {
				flags = append(flags, "--force-conflicts") // the ConfigMap was edited by hand
			}
			must(t, c.helm.Install(ctx, append(flags, "--values="+write(t, `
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
`))...))
			c.expect(t, "nodereadinessrules", "{..matchLabels.pool}, {.items[*].spec.taintNewNodes}", "a a a a, true true")
			c.expect(t, "configmap/nodeagent-config", `{.data.nodeagent\.yaml}`, "log:\n  level: debug\nwork:\n  images:\n    maxEntries: 2000000")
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
			must(t, c.helm.Install(ctx, "--reuse-values", "--set=exampleRules.enabled=true"))
			c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}", "false false false false")
			_, err := c.helm.Run(ctx, "rollback", "fettle")
			must(t, err)
			c.expect(t, "nodereadinessrules", "{.items[*].spec.dryRun}", "true true false true") // network-ready was edited
		})

		t.Run("an uninstall keeps only the CRDs and the user's objects", func(t *testing.T) {
			c.create(t, "{apiVersion: v1, kind: Secret, metadata: {name: packages, namespace: fettle-system}}")
			c.startRepair(t)
			c.expectRepairCleanedUp(t, c.helm.UninstallWithoutKubelet(t))
			for _, what := range []string{hostsCRD, "fleetpolicy/default", "repairpolicy/default", "nodereadinessrule/network-ready", "secret/packages"} {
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
			must(t, c.helm.Install(ctx, "--namespace=default", "--take-ownership", setMode+"Approve"))
			c.expect(t, "fleetpolicy/default", "{.spec.disruption.maxUnavailable}", "3")
			c.expect(t, "repairpolicy/default", "{.spec.mode}", "Approve")
		})
	})
}
