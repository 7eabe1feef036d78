package lint

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/deploy/crds"
)

func TestErrorsShowAValidExample(t *testing.T) {
	const maintenance = "fettle.dev/v1alpha1\nkind: Maintenance"
	for _, tc := range []struct {
		old, example string
		wrong        []string
	}{
		{`"22:00"`, `"02:00"`, []string{"2am", `"24:00"`, "22:00:00", "2200", "22.30", `""`}},
		{"Europe/Berlin", "Europe/Berlin", []string{"CET", "UTC+2", "Europe/Bonn"}},
		{"6h", "30s", []string{"1d", "6", "6 hours", "PT6H", "true", "[6h]"}},
		{`"2026-12-23T00:00:00Z"`, "2026-12-23T00:00:00Z", []string{"2026-12-23", "2026-12-23 08:00"}},
		{`"2026-12-23T00:00:00Z"`, "T00:00:00Z", []string{"23.12.2026", "2026-02-30", "1800000000", "2026-12-23T8:00:00Z", "0026-12-23T00:00:00Z", `""`}},
		{maintenance, "fettle.dev/v1alpha1 and kind Maintenance", []string{
			"fettle.dev/v1alpha1\nkind: Maintenannce", "fettle.io/v1alpha1\nkind: Maintenance", "fetle.dev/v1alpha1\nkind: Maintenance", "nodewright.nvidia.com/v1alpha1\nkind: Maintenance",
		}},
		{maintenance, "Maintenance or Operation", []string{"fettle.dev/v1alpha1\nkind: Reboot"}},
		{maintenance, "kind NodeReadinessRule", []string{"readiness.node.x-k8s.io/v1alpha1\nkind: ReadinessRule"}},
	} {
		for _, wrong := range tc.wrong {
			got := strings.Join(check(t, strings.Replace(repairFiles, tc.old, wrong, 1)).Errors, "\n")
			internal := slices.ContainsFunc([]string{"^", "2006", "time: ", "Go value"}, func(text string) bool { return strings.Contains(got, text) })
			if internal || !strings.Contains(got, tc.example) {
				t.Errorf("%s: got %q, want the example %s", wrong, got, tc.example)
			}
		}
	}
}

func TestExistingKindsAreNotCorrected(t *testing.T) {
	heads := []string{"apiVersion: example.com/v1\nkind: Maintenance", "apiVersion: node.k8s.io/v1\nkind: RuntimeClass"}
	files, _ := fs.Glob(crds.Files, "*.yaml")
	for _, file := range files {
		content, _ := crds.Files.ReadFile(file)
		var crd apiextensionsv1.CustomResourceDefinition
		if err := yaml.Unmarshal(content, &crd); err != nil {
			t.Fatal(err)
		}
		heads = append(heads, "apiVersion: "+crd.Spec.Group+"/"+crd.Spec.Versions[0].Name+"\nkind: "+crd.Spec.Names.Kind)
	}
	if got := strings.Join(check(t, heads...).Errors, "\n"); strings.Contains(got, "has apiVersion") {
		t.Error(got)
	}
}

func TestStepsAreFallbacks(t *testing.T) {
	for steps, want := range map[string]string{
		"{runPackage: {image: example.com/p, version: 1.0.0}}, {reboot: {}}": "a:20: spec.steps[1] is a fallback: reboot runs only if runPackage fails",
		"{reboot: {}}, {hold: {}}":                      "hold runs only if reboot fails",
		"{quarantine: {}}, {reboot: {}}":                "spec.steps[1] never runs",
		"{reboot: {}}, {replace: {}}, {quarantine: {}}": "",
	} {
		r := check(t, strings.Replace(repairFiles, "{hold: {}}", steps, 1))
		if got := strings.Join(r.Warnings, "\n"); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", steps, got, want)
		}
		if len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "spec.rules[0].steps[1] is a fallback") {
			t.Errorf("got the notes %q for the policy", r.Notes)
		}
	}
}

func TestProviderStepNamesItsPermission(t *testing.T) {
	r := check(t, `{apiVersion: fettle.dev/v1alpha1, kind: RepairPolicy, metadata: {name: p}, spec: {nodeSelector: {},
  rules: [{name: r, when: [{reasons: [GPULost]}], steps: [{reboot: {}}, {provider: {label: a, value: b, faultAnnotation: c}, timeout: 600h}]}]}}`)
	if len(r.Errors)+len(r.Warnings) > 0 || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "steps[1] needs a and c in the chart value") {
		t.Errorf("got %q, %q, %q", r.Errors, r.Warnings, r.Notes)
	}
}

func TestDefaultRepairPolicyHasNoFindings(t *testing.T) {
	content, err := os.ReadFile("../../../deploy/repair/repairpolicy.yaml")
	if r := check(t, string(content)); err != nil || len(r.Errors)+len(r.Warnings)+len(r.Notes) > 0 {
		t.Errorf("got %v, %q, %q, %q", err, r.Errors, r.Warnings, r.Notes)
	}
}
