package chart

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

func render(t *testing.T, flags ...string) (string, error) {
	t.Helper()
	args := append([]string{"template", "fettle", "../../deploy/chart"}, flags...)
	out, err := exec.CommandContext(t.Context(), programs.Path(t, "tools/helm"), args...).CombinedOutput()
	return string(out), err
}

func TestRejectsInvalidValues(t *testing.T) {
	tier.Integration(t) // it builds helm
	for value, named := range map[string]string{
		"controller.providerKeys={*}":        "providerKeys",
		"exampleRules.enable=true":           "enable",
		"image.registry=https://example.com": "registry",
		"agent.conditionPrefixes={a'b/}":     "conditionPrefixes",
		"packagePolicy.enabled=true":         "packagePolicy.allow",
		"packagePolicy.allow.a.images={a}":   "subjects",
		"packagePolicy.deny[0].image={a}":    "image",
		"packagePolicy.allow.a.subjects[0].kind=ServiceAccount,packagePolicy.allow.a.subjects[0].name=a": "namespace",
		"packagePolicy.enabled=true,packagePolicy.deny[0].images={a)|(b}":                                "a)|(b",
		"monitoring.enabled=true,monitoring.alerts.overrides.Nope.for=1m":                                "no alert Nope",
		"monitoring.enabled=true,monitoring.agent.port=9443":                                             "controller.webhookPort",
		"monitoring.enabled=true,monitoring.agent.dropMetrics=a(":                                        "a(",
		"exampleRules.ruleOverrides.gpu.maxTainted=3":                                                    "one of gpu-hardware, ",
		"exampleRules.ruleOverrides.gpu-hardware.maxTainted=120%":                                        "maxTainted",
		"exampleRules.ruleOverrides.gpu-hardware.maxTaint=3":                                             "maxTaint",
		"exampleRules.ruleOverrides.gpu-hardware.nodeSelector.pool=a":                                    "pool",
		"monitoring.interval=30":                                                                         "interval",
		"repairPolicy.spec.mode=On":                                                                      "mode",
		"repairPolicy.ruleOverrides.gpu.whenIdle=true":                                                   "ruleOverrides.gpu:",
		`agent.extraFiles.nodeagent\.yaml=a`:                                                             "nodeagent.yaml",
		"newNodes.method=both":                                                                           "method",
		"controller.replicas=two":                                                                        "replicas",
		"packages.runtimeRequiredTaint=a=b":                                                              "runtimeRequiredTaint",
	} {
		if out, err := render(t, "--set="+value); err == nil || !strings.Contains(out, named) {
			t.Errorf("--set %s: error %v, want one that names %s:\n%.500s", value, err, named, out)
		}
	}
}

// TestOtherWaysToInstall applies the kustomization and the output of helm template to an API server.
func TestOtherWaysToInstall(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	c := &cluster{ControlPlane: controlplane.ForTest(t, controlplane.Options{})}
	must.NoError(t, c.Apply(t.Context(), "../../deploy/crds"))
	c.kubectl(t, "apply", "--server-side", "--kustomize=../../deploy")
	c.expect(t, "fleetpolicy/default", "{.spec.disruption.maxUnavailable}", "10%")
	c.expect(t, "repairpolicy/default", "{.spec.mode}", "DryRun")
	c.expect(t, "deployments,daemonsets", "{.items[*].metadata.name}", "controller controller-standby nodeagent")

	// Most objects are the same in every case, and the large CRDs are slow to validate.
	validated := map[string]bool{}
	for name, tc := range map[string]struct{ flag, want string }{
		"GPUs on every node":   {"--set-json=gpu.nodeLabels=[]", "hostPID: true"},
		"commands on the host": {"--set=agent.hostCommands=true", "FSETID, SYS_CHROOT]"},
		"the host network":     {"--set=controller.hostNetwork=true", "maxSurge: 0"},
		"the Skyhook CRDs":     {"--set=crds.skyhook=true", "name: skyhooks.skyhook.nvidia.com"},
		"values that are null": {"--set=packagePolicy=null,repairPolicy=null,controller.medik8sLeases=null", "name: controller-leases.fettle.dev"},
		"token audiences":      {"--set=agent.tokenAudiences={https://a.example}", `"[\"https://a.example\"]"`},
		"no node selector":     {"--set=agent.nodeSelector=null", "kind: DaemonSet"},
		"the DCGM package":     {"--values=../../examples/gpu-test/values.yaml", "registry.example.com/gpu-test"},
		"OpenShift":            {"--api-versions=security.openshift.io/v1", "system:openshift:scc:privileged"},
		"a subset of the pool": {"--set=agent.nodeSelector.pool=gpu", "matchLabels:\n      pool: gpu"},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := render(t, tc.flag)
			if err != nil || !strings.Contains(out, tc.want) {
				t.Fatalf("error %v, or no %q in the output:\n%.500s", err, tc.want, out)
			}
			var changed []string
			for object := range strings.SplitSeq(out, "\n---\n") {
				if !validated[object] && strings.Contains(object, "\nkind: ") {
					validated[object] = true
					changed = append(changed, object)
				}
			}
			if len(changed) > 0 {
				c.kubectl(t, "apply", "--server-side", "--dry-run=server", "--filename="+write(t, strings.Join(changed, "\n---\n")))
			}
		})
	}

	t.Run("the GPU patch has the privileges of the chart's GPU pods", func(t *testing.T) {
		out, err := render(t, "--show-only=templates/agent/daemonset.yaml")
		must.NoError(t, err)
		must.NoError(t, c.Apply(t.Context(), write(t, out)))
		c.kubectl(t, "patch", "daemonset", "nodeagent", "--namespace=fettle-system", "--patch-file=../../deploy/gpus/patch.yaml")
		const privileges = "{..hostPID} {..containers[0].securityContext} {..volumes[?(@.name=='dev')]} {..volumeMounts[?(@.name=='dev')]}"
		c.expect(t, "daemonset/nodeagent", privileges, c.get(t, "daemonset/nodeagent-gpu", privileges))
	})
}

func TestRepairCanBeLeftOut(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	out, err := render(t, "--set=repairPolicy.create=false,controller.medik8sLeases=false")
	must.NoError(t, err)
	for _, text := range []string{"\nkind: RepairPolicy", "medik8s-leases"} {
		if strings.Contains(out, text) {
			t.Errorf("the output has %q", text)
		}
	}
}

func TestDeletingNodesIsOptIn(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	for flag, want := range map[string]bool{"--set=repairPolicy.spec.mode=Automatic": false, "--set=controller.deleteNodes=true": true} {
		out, err := render(t, flag)
		must.NoError(t, err)
		if got := strings.Contains(out, "resources: [nodes]\n    verbs: [delete]"); got != want {
			t.Errorf("%s: the permission is %t, want %t", flag, got, want)
		}
	}
}

func TestMonitoringValues(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	const on, crds = "--set=monitoring.enabled=true", "--api-versions=monitoring.coreos.com/v1/PodMonitor,monitoring.coreos.com/v1/PrometheusRule"
	for name, tc := range map[string]struct{ flags, with, without []string }{
		"off by default":     {flags: []string{crds}, without: []string{"monitoring.coreos.com", "fettle-prometheus", "fettle-dashboards", "9190", "9442"}},
		"null":               {flags: []string{"--set=monitoring=null"}, with: []string{"kind: DaemonSet"}, without: []string{"9190"}},
		"operator forced on": {flags: []string{on, "--set=monitoring.operator=true"}, with: []string{"kind: PodMonitor", "kind: PrometheusRule"}},
		"operator forced off": {
			flags: []string{on, crds, "--set=monitoring.operator=false"}, with: []string{"name: fettle-prometheus"}, without: []string{"monitoring.coreos.com"},
		},
		"only the controller": {
			flags: []string{on, crds, "--set=monitoring.agent.enabled=false,monitoring.alerts.enabled=false,monitoring.dashboards.enabled=false"},
			with:  []string{"kind: PodMonitor"}, without: []string{"9190", "replacement: fettle-agent", "kind: PrometheusRule", "fettle-dashboards"},
		},
		"all metrics": {flags: []string{on, "--set=monitoring.agent.dropMetrics="}, with: []string{"job_name: fettle-agent"}, without: []string{"metric_relabel_configs"}},
		"dashboards elsewhere": {
			flags: []string{on, "--set=monitoring.dashboards.namespace=grafana,monitoring.dashboards.annotations.folder=Nodes"},
			with:  []string{`namespace: "grafana"`, `grafana_dashboard: "1"`, "folder: Nodes"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := render(t, tc.flags...)
			must.NoError(t, err)
			for _, text := range slices.Concat(tc.with, tc.without) {
				if want := slices.Contains(tc.with, text); strings.Contains(out, text) != want {
					t.Errorf("the output has %q: %t, want %t", text, !want, want)
				}
			}
		})
	}

	t.Run("the templates have the defaults of values.yaml", func(t *testing.T) {
		flags := []string{on}
		for key := range decode[struct{ Monitoring object }](t, read(t, "../../deploy/chart/values.yaml")).Monitoring {
			if key != "enabled" {
				flags = append(flags, "--set=monitoring."+key+"=null")
			}
		}
		want, err := render(t, on)
		must.NoError(t, err)
		if got, err := render(t, flags...); err != nil || got != want {
			t.Errorf("error %v, or the output changes with %v", err, flags)
		}
	})
}

func TestControllerPrefersNodesWithoutGPUs(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	const own = `--set-json=controller.affinity={"nodeAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[{"weight":1,"preference":{"matchExpressions":[{"key":"mine","operator":"Exists"}]}}]}}`
	for _, template := range []string{"controller/deployment.yaml", "controller/standby.yaml"} {
		out, err := render(t, own, "--show-only=templates/"+template)
		must.NoError(t, err)
		expectTexts(t, strings.Join(strings.Fields(out), " "), true, "key: nvidia.com/gpu.present operator: DoesNotExist", "key: mine operator: Exists")
	}
}
