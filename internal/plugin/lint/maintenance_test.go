package lint

import (
	"slices"
	"strings"
	"testing"
)

const repairFiles = `apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: p}
spec:
  nodeSelector: {}
  rules:
  - name: r
    when: [{reasons: [RebootRequired], for: 1m}]
    steps: [{runPackage: {image: example.com/p, version: 1.0.0}}, {reboot: {}, timeout: 30m}]
  verify: {soak: 2m, probation: 24h}
  limits: {maxActive: 2%, maxPerHour: 3}
---
apiVersion: fettle.dev/v1alpha1
kind: Maintenance
metadata: {generateName: gpu-17-}
spec:
  nodeName: gpu-17
  reason: test
  expires: 2027-01-10T04:00:00Z
  steps: [{hold: {}}]
---
apiVersion: fettle.dev/v1alpha1
kind: FleetPolicy
metadata: {name: default}
spec:
  windows:
  - {name: w, days: [Sat], start: "22:00", duration: 6h, timeZone: Europe/Berlin}
  freezes: [{name: f, from: "2026-12-23T00:00:00Z", until: "2027-01-04T00:00:00Z"}]
`

func TestRepairKinds(t *testing.T) {
	second := strings.Split(repairFiles, "---\n")[1]
	if r := check(t, repairFiles, second); len(r.Errors)+len(r.Warnings) > 0 || r.Objects() != 4 || r.RepairPolicies[0].Spec.Mode != "DryRun" || r.Maintenances[0].GenerateName != "gpu-17-" {
		t.Fatalf("got %+v", r)
	}
	for _, tc := range []struct{ name, old, new, want string }{
		{"unknown step", "{reboot: {},", "{rebot: {},", `a:9: spec.rules[0].steps[1].rebot: unknown key`},
		{"step without a value", "{hold: {}}", "{hold: }", "a:20: spec.steps[0]: Invalid value: a step must have exactly one"},
		{"tag in an image", "example.com/p", "example.com/p:1", "a:9: spec.rules[0].steps[0].runPackage.image"},
		{"package of a Maintenance", "{hold: {}}", "{runPackage: {image: 'p:1', version: 1.0.0}}", "a:20: spec.steps[0].runPackage.image"},
		{"selector", "nodeSelector: {}", "nodeSelector: {matchLabels: {'a b': c}}", "a:5: spec.nodeSelector"},
		{"start after the expiry", "  reason: test\n", "  reason: test\n  notBefore: 2027-01-11T00:00:00Z\n", "a:17: spec: Invalid value: expires must be later than notBefore"},
		{"test after another step", "{hold: {}}", "{reboot: {}}, {testGPUs: {}}", "a:20: spec.steps: Invalid value: testGPUs must be the only step"},
		{"duration of a test", "soak: 2m", "testGPUs: {duration: 5h}", "a:10: spec.verify.testGPUs.duration"},
		{"no reason", "  reason: test\n", "", "a:17: spec.reason: Required value"},
		{"no name", "{generateName: gpu-17-}", "{}", "a:15: metadata.name: Required value"},
		{"generated name of a policy", "{name: p}", "{generateName: p}", "a:3: metadata.name: Required value"},
		{"invalid job selector", "  windows:", "  protectedPods: [{matchLabels: {a: b}}, {matchLabels: {'a b': c}}]\n  windows:", "a:26: spec.protectedPods[1]"},
		{"empty job selector", "  windows:", "  protectedPods: [{}]\n  windows:", "a:26: spec.protectedPods[0]"},
		{"protected pods", "  windows:", "  podNonInterruptLabels: {matchLabels: {'a b': c}}\n  windows:", "a:26: spec.podNonInterruptLabels"},
		{"time zone", "Berlin", "Berlni", `a:27: spec.windows[0]: Invalid value: unknown timeZone`},
		{"misspelled reason", "RebootRequired", "RebootRequird", `a:8: spec.rules[0].when[0] of rule r: "RebootRequird" is not a built-in reason`},
	} {
		r := check(t, strings.Replace(repairFiles, tc.old, tc.new, 1))
		if findings := slices.Concat(r.Errors, r.Warnings); len(findings) != 1 || !strings.HasPrefix(findings[0], tc.want) {
			t.Errorf("%s: got %q, want one finding that starts with %q", tc.name, findings, tc.want)
		}
	}
}

func TestFinishJobsNeedsProtectedPods(t *testing.T) {
	for selector, want := range map[string]int{"": 0, "podNonInterruptLabels: {matchLabels: {a: b}},": 0, "podNonInterruptLabels: {},": 1} {
		r := check(t, `{apiVersion: fettle.dev/v1alpha1, kind: RepairPolicy, metadata: {name: p}, spec: {nodeSelector: {}, `+selector+`
  quarantine: {drain: true, autoRelease: true}, rules: [{name: r, finishJobs: true, when: [{reasons: [ECCErrors]}], steps: [{reboot: {}}]}]}}`)
		if len(r.Errors) > 0 || len(r.Warnings) != want {
			t.Errorf("%q: got the errors %q and the warnings %q", selector, r.Errors, r.Warnings)
		}
	}
}
