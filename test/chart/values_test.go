package chart

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	releasedValues = "--values=testdata/values-05541c18.yaml"
	openShift      = "--api-versions=security.openshift.io/v1"
)

func expectTexts(t *testing.T, out string, want bool, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(out, text) != want {
			t.Errorf("the output has %q: %t, want %t", text, !want, want)
		}
	}
}

func TestRenderedValues(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	for name, tc := range map[string]struct{ flags, with, without []string }{
		"the values of 05541c18": {flags: []string{releasedValues}, with: []string{
			"old.example.com:5000/team/nodeagent:1.2", "old.example.com:5000/team/controller:1.2", "imagePullPolicy: Always", "old-pull",
			"level: debug", "example.com/*", "OLD_AGENT", "SYS_CHROOT]", "old-agents", "200Mi", "super_t", "example.com/gpu", "replicas: 3",
			"--concurrency=7", "OLD_CONTROLLER", "old-system", "old-taint", "600Mi", "targetPort: 10260", ":10261", "7%", "old-packages",
			"old=wait:NoSchedule", "old-allowed", "old-denied", "kind: MutatingWebhookConfiguration", "name: skyhooks.skyhook.nvidia.com",
			"keep-crds.fettle.dev", "old-prometheus", "45s", ":10262", "old_metric", ":10263", "old-team", "for: 7h", "example.com/old#",
			"old-grafana", "old-folder", "activeDeadlineSeconds: 240",
		}},
		"quarantines drain and end by default": {with: []string{"quarantine:\n    autoRelease: true\n    drain: true\n"}},
		"false and null turn that off": {
			flags: []string{"--set=repairPolicy.spec.quarantine.drain=false,repairPolicy.spec.quarantine.autoRelease=null"}, with: []string{"quarantine:\n    drain: false\n"},
		},
		"no CRDs":                   {flags: []string{"--set=crds.enabled=false,crds.skyhook=true", "--include-crds"}, without: []string{"kind: CustomResourceDefinition"}},
		"OpenShift":                 {flags: []string{openShift}, with: []string{"address=:9439", "targetPort: 9439", "containerPort: 9439"}, without: []string{"9443"}},
		"another port on OpenShift": {flags: []string{openShift, "--set=controller.webhookPort=9500"}, with: []string{"targetPort: 9500"}, without: []string{"9439"}},
		"no webhook": {
			flags: []string{"--set=webhook.enabled=false,controller.hostNetwork=true"}, without: []string{"9443", "name: controller-webhook", "name: fettle-controller-webhook"},
		},
		"only the webhook for new nodes": {
			flags: []string{"--set=webhook.enabled=false,newNodes.enabled=true,newNodes.method=webhook"}, with: []string{"address=:9443", "name: fettle-controller-webhook"},
		},
		"a budget of zero": {
			flags: []string{"--set=controller.podDisruptionBudget.enabled=true,controller.podDisruptionBudget.maxUnavailable=0"}, with: []string{"spec:\n  maxUnavailable: 0"},
		},
		"overrides that change nothing": {flags: []string{"--set=namespaceOverride=fettle-system,nameOverride=,crds.keep=true"}, with: []string{"kind: DaemonSet"}},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := render(t, tc.flags...)
			if err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			expectTexts(t, out, true, tc.with...)
			expectTexts(t, out, false, tc.without...)
		})
	}
}

func TestExplainsUnsupportedValues(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	cases := map[string]string{
		"enabled=false":                                        "condition: fettle.enabled",
		"crds.keep=false":                                      "always kept",
		"image.repository=a":                                   "agent.image.repository and controller.image.repository",
		"image.digest=a":                                       "agent.image.digest",
		"agent.image.repository=example.com/a:v1":              "repository",
		`commonLabels.app\.kubernetes\.io/part-of=a`:           "selectors",
		"agent.updateStrategy.rollingUpdate.maxSurge=1":        "two agents",
		"agent.tolerations[0].key=a,exampleRules.enabled=true": "without an agent",
		"controller.podDisruptionBudget.enabled=true,controller.podDisruptionBudget.minAvailable=1,controller.podDisruptionBudget.maxUnavailable=1": "either",
	}
	schema := decode[struct{ PatternProperties object }](t, read(t, "../../deploy/chart/values.schema.json"))
	for pattern := range schema.PatternProperties {
		for _, key := range regexp.MustCompile(`\w+`).FindAllString(pattern, -1) {
			cases[key+"=a"] = "): " + key + ": "
		}
	}
	for value, want := range cases {
		if out, err := render(t, "--set="+value); err == nil || !strings.Contains(out, want) {
			t.Errorf("--set %s: error %v, want one with %q:\n%.500s", value, err, want, out)
		}
	}
}

func TestObjectMetadata(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	rendered, err := render(t, releasedValues, openShift, "--set=commonLabels.team=a,controller.podDisruptionBudget.enabled=true,monitoring.operator=true")
	must.NoError(t, err)
	plain, err := filepath.Glob("../../deploy/*/*_*.yaml")
	must.NoError(t, err)
	expectKept := func(o metav1.PartialObjectMetadata) {
		got := o.Annotations["argocd.argoproj.io/sync-options"] + " " + o.Annotations["kustomize.toolkit.fluxcd.io/prune"]
		if got != "Prune=false,Delete=false disabled" {
			t.Errorf("%s %s can be pruned: %v", o.Kind, o.Name, o.Annotations)
		}
	}
	for _, path := range plain {
		expectKept(decode[metav1.PartialObjectMetadata](t, read(t, path)))
	}
	for document := range strings.SplitSeq(rendered, "\n---\n") {
		o := decode[metav1.PartialObjectMetadata](t, document)
		switch o.Kind {
		case "CustomResourceDefinition", "FleetPolicy", "RepairPolicy", "NodeReadinessRule":
			expectKept(o)
		}
		if _, found := o.Annotations["helm.sh/hook-output-log-policy"]; found {
			t.Errorf("%s %s would crash Flux's helm-controller", o.Kind, o.Name)
		}
		if o.Kind != "" && o.Labels["team"] != "a" {
			t.Errorf("%s %s lacks the common label", o.Kind, o.Name)
		}
	}
}

func TestConditionalDependency(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	parent := t.TempDir()
	must.NoError(t, os.CopyFS(filepath.Join(parent, "charts", "fettle"), os.DirFS("../../deploy/chart")))
	must.NoError(t, os.WriteFile(filepath.Join(parent, "Chart.yaml"),
		[]byte("{apiVersion: v2, name: platform, version: 1.0.0, dependencies: [{name: fettle, version: '>=0.0.0-0', condition: fettle.enabled}]}"), 0o600))
	global := write(t, `global:
  domain: example.com
  commonLabels: {cost: 7, app.kubernetes.io/part-of: platform}
  imageRegistry: mirror.example.com
  imagePullSecrets: [{name: shared}]
  priorityClassName: high
`)
	for flag, enabled := range map[string]bool{"--set=fettle.enabled=true": true, "--set=fettle.enabled=false": false} {
		out, err := exec.CommandContext(t.Context(), programs.Path(t, "tools/helm"), "template", parent, "--values="+global, flag).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		expectTexts(t, string(out), enabled, "kind:", `cost: "7"`, "image: mirror.example.com/nodeagent:dev", `name: "shared"`, "priorityClassName: high")
		expectTexts(t, string(out), false, "part-of: platform", `part-of": "platform"`)
	}
}
