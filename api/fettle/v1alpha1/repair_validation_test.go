package v1alpha1_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

// schemaCase is a merge patch in YAML for the spec of a valid object, and a part of the error. That is empty for a valid result.
type schemaCase struct{ patch, wantErr string }

func objectOf(t *testing.T, kind, spec string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal(fmt.Appendf(nil, "{apiVersion: fettle.dev/v1alpha1, kind: %s, metadata: {name: default}, spec: {%s}}", kind, spec), object); err != nil {
		t.Fatal(err)
	}
	return object
}

func (tc schemaCase) check(t *testing.T, err error) {
	t.Helper()
	if tc.wantErr == "" && err != nil || tc.wantErr != "" && !errorContains(err, tc.wantErr) {
		t.Errorf("%.200s: got error %v, want %q", tc.patch, err, tc.wantErr)
	}
}

// checkCreates tries to create an object for each case. A case replaces or removes whole fields of the spec.
func checkCreates(t *testing.T, c client.Client, kind, spec string, cases []schemaCase) {
	t.Helper()
	for _, tc := range cases {
		object := objectOf(t, kind, spec)
		maps.Copy(object.Object["spec"].(map[string]any), objectOf(t, kind, tc.patch).Object["spec"].(map[string]any))
		tc.check(t, c.Create(t.Context(), object, client.DryRunAll))
	}
}

func TestRepairSchemas(t *testing.T) {
	c := newClient(t)
	t.Run("Maintenance", func(t *testing.T) { testMaintenanceSchema(t, c) })
	t.Run("changes to a Maintenance", func(t *testing.T) { testMaintenanceChanges(t, c) })
	t.Run("RepairPolicy", func(t *testing.T) { testRepairPolicySchema(t, c) })
	t.Run("windows, freezes and opt-out labels", func(t *testing.T) { testCalendarSchema(t, c) })
	t.Run("Resume", func(t *testing.T) {
		checkCreates(t, c, "Operation", "action: Resume, repairPolicy: p", []schemaCase{
			{"", ""},
			{"repairPolicy: null", "repairPolicy is required for Resume"},
			{"nodeWright: w", "nodeWright is forbidden for Resume"},
			{"nodes: [a]", "Resume applies to all nodes"},
			{"action: Reset, repairPolicy: null", "required for other actions"},
		})
	})
}

const validMaintenance = "nodeName: gpu-17, reason: test, steps: [{reboot: {}}]"

func testMaintenanceSchema(t *testing.T, c client.Client) {
	checkCreates(t, c, "Maintenance", validMaintenance, []schemaCase{
		{"steps: [{restartUnits: {units: [containerd, 'getty@tty1.service']}}, {runPackage: {image: a, version: 1.0.0}, timeout: 2h}, {hold: {}}, {quarantine: {}}]", ""},
		{"steps: [{external: {template: {apiVersion: a/v1, kind: FenceTemplate, name: a}}}]", ""},
		{"nodeName: GPU 17", "spec.nodeName"},
		{"reason: null", "spec.reason: Required"},
		{"steps: []", "spec.steps"},
		{"steps: [" + strings.Repeat("{reboot: {}},", 9) + "]", "at most 8"},
		{"steps: [{reboot: null}]", "write reboot: {}"},
		{"steps: [{reboot: {}, hold: {}}]", "exactly one of"},
		{"steps: [{hold: {}, timeout: 1h}]", "cannot have a timeout"},
		{"steps: [{reboot: {}, timeout: 169h}]", "only a provider step"},
		{"steps: [{provider: {label: a, value: b}, timeout: 2161h}]", "to 2160h"},
		{"steps: [{provider: {label: a=b, value: b}}]", "provider.label"},
		{"steps: [{provider: {label: a, value: ''}}]", "provider.value"},
		{"steps: [{reboot: {}, timeout: 0s}]", "timeout must be from 1s to 168h"},
		{"steps: [{reboot: {}, timeout: 1d}]", "timeout must be from 1s to 168h"},
		{"steps: [{testGPUs: {}}]", ""},
		{"steps: [{testGPUs: {duration: 1s}}], verify: {testGPUs: {duration: 4h}}", ""},
		{"steps: [{testGPUs: {duration: 999ms}}]", "duration must be from 1s to 4h"},
		{"steps: [{testGPUs: {duration: 4h1s}}]", "duration must be from 1s to 4h"},
		{"steps: [{testGPUs: {duration: 1d}}]", "duration must be from 1s to 4h"},
		{"verify: {testGPUs: {duration: 0s}}", "duration must be from 1s to 4h"},
		{"steps: [{reboot: {}}, {testGPUs: {}}]", "testGPUs must be the only step"},
		{"steps: [{testGPUs: {}, reboot: {}}]", "exactly one of"},
		{"steps: [{restartUnits: {units: [--force]}}]", "units[0]"},
		{"steps: [{restartUnits: {units: ['a b']}}]", "units[0]"},
		{"steps: [{runPackage: {image: a, version: latest}}]", "runPackage.version"},
		{"steps: [{external: {template: {apiVersion: v1, kind: Pod, name: a}}}]", "must end in Template"},
		{"notBefore: '2036-01-02T10:00:00Z', evictAfter: '2036-01-02T11:00:00+01:00', expires: '2036-01-02T10:00:01Z'", ""},
		{"notBefore: '2036-01-02T10:00:00Z', expires: '2036-01-02T10:30:00+01:00'", "can never start"},
		{"notBefore: '2036-01-02T10:00:00Z', evictAfter: '2036-01-01T10:00:00Z'", "evictAfter must not be earlier"},
		{"notBefore: Thursday", "spec.notBefore"},
		{"evictAfter: '2036-01-02T10:00:00Z', repair: {policy: p, rule: r, when: [{check: c}]}", "a repair cannot have"},
		{"urgency: Now", "spec.urgency"},
		{"verify: {soak: 25h}", "soak must be from 0s to 24h"},
	})
}

func testMaintenanceChanges(t *testing.T, c client.Client) {
	object := objectOf(t, "Maintenance", validMaintenance)
	if err := c.Create(t.Context(), object); err != nil {
		t.Fatal(err)
	}
	if urgency, _, _ := unstructured.NestedString(object.Object, "spec", "urgency"); urgency != "Planned" {
		t.Errorf("the default urgency is %q", urgency)
	}
	for _, tc := range []schemaCase{
		{"urgency: Urgent, reason: other, approved: true, drainConfig: {timeout: 1m}", ""},
		{"notBefore: '2036-01-02T10:00:00Z', evictAfter: '2036-01-03T10:00:00Z'", ""},
		{"notBefore: '2036-01-01T10:00:00Z', evictAfter: null", ""},
		{"nodeName: gpu-18", "nodeName and steps cannot be changed"},
		{"steps: [{reboot: {}}, {runPackage: {image: a, version: 1.0.0}}]", "nodeName and steps cannot be changed"},
		{"verify: {package: {image: a, version: 1.0.0}}", "verify cannot be changed"},
		{"repair: {policy: p, rule: r, when: [{check: c}]}", "repair cannot be changed"},
		{"released: true, cancelled: true", ""},
		{"released: false", "a release cannot be undone"},
		{"cancelled: null", "a cancellation cannot be undone"},
	} {
		patch, err := yaml.YAMLToJSON([]byte("spec: {" + tc.patch + "}"))
		if err != nil {
			t.Fatal(err)
		}
		tc.check(t, c.Patch(t.Context(), object, client.RawPatch(types.MergePatchType, patch)))
	}
}

func testRepairPolicySchema(t *testing.T, c client.Client) {
	const rule = "{name: a, when: [{check: c}], steps: [{reboot: {}}]}"
	const valid = "nodeSelector: {}, rules: [" + rule + "]"
	when := func(match string) string { return "rules: [{name: a, when: [" + match + "], steps: [{reboot: {}}]}]" }
	var largest []string
	for i := range 16 {
		largest = append(largest, fmt.Sprintf("{name: r%d, when: [%s], steps: [%s]}", i,
			strings.Repeat("{check: c, reasons: [A], for: 1m},", 16), strings.Repeat("{external: {template: {apiVersion: a/v1, kind: ATemplate, name: a}}, timeout: 1h},", 8)))
	}
	checkCreates(t, c, "RepairPolicy", valid, []schemaCase{
		{"rules: [{name: a, when: [{check: c}], steps: [{testGPUs: {}}]}], verify: {testGPUs: {duration: 5m}}", ""},
		{"rules: [{name: a, when: [{check: c}], steps: [{testGPUs: {}}, {quarantine: {}}]}]", "testGPUs must be the only step"},
		{"rules: [" + strings.Join(largest, ",") + "]", ""},
		{"nodeSelector: null", "spec.nodeSelector: Required"},
		{"mode: On", "spec.mode"},
		{"rules: []", "spec.rules"},
		{"rules: [" + rule + "," + rule + "]", "Duplicate value"},
		{when("{condition: KernelDeadlock, status: 'True', for: 1m}, {check: c, status: Unknown}, {reasons: [A]}"), ""},
		{when("{}"), "set either condition, or check and reasons"},
		{when("{condition: A, status: 'True', reasons: [B]}"), "set either condition, or check and reasons"},
		{when("{condition: A}"), "a condition needs a status"},
		{when("{check: c, status: 'False'}"), "can only be Unknown"},
		{when("{check: c, for: -1s}"), "for must not be negative"},
		{"limits: {maxActive: 2%, maxPerHour: 10}", ""},
		{"limits: {maxActive: 101%}", "maxActive must be a number, or a percentage"},
		{"limits: {maxPerHour: '3'}", "maxPerHour must be a number, or a percentage"},
		{"limits: {perNode: {within: 721h}}", "within must be from 0s to 720h"},
		{"verify: {probation: 721h}", "probation must be from 0s to 720h"},
	})
	object := objectOf(t, "RepairPolicy", valid)
	if err := c.Create(t.Context(), object, client.DryRunAll); err != nil {
		t.Fatal(err)
	}
	if spec := fmt.Sprint(object.Object["spec"]); !strings.Contains(spec, "mode:DryRun") || !strings.Contains(spec, "urgency:Urgent") {
		t.Errorf("unexpected defaults: %s", spec)
	}
}

func testCalendarSchema(t *testing.T, c client.Client) {
	window := func(fields string) string { return "windows: [{name: w, " + fields + "}]" }
	checkCreates(t, c, "FleetPolicy", "", []schemaCase{
		{window("days: [Sat, Sun], weeksOfMonth: [2], start: '22:00', duration: 6h, timeZone: America/Argentina/Buenos_Aires"), ""},
		{window("start: '24:00', duration: 1h"), "windows[0].start"},
		{window("start: 2am, duration: 1h"), `such as "02:00"`},
		{window("start: '2:00', duration: 1d"), "such as 90m or 6h"},
		{window("start: '2:00', duration: 169h"), "duration must be from 1s to 168h"},
		{window("start: '2:00', duration: 1h, days: [Saturday]"), "days[0]"},
		{window("start: '2:00', duration: 1h, timeZone: Local"), "such as Europe/Berlin"},
		{"freezes: [{name: f, from: '2026-12-23T00:00:00Z', until: '2027-01-04T00:00:00Z'}]", ""},
		{"freezes: [{name: f, from: '2026-12-23T00:00:00Z', until: '2026-12-23T00:30:00+01:00'}]", "until must be after from"},
		{"optOutLabels: {k8saas.nvidia.com/ManagedByNVSentinel: 'false'}", ""},
		{"protectedPods: [{matchLabels: {a: b}}, {matchExpressions: [{key: c, operator: Exists}]}]", ""},
		{"protectedPods: [{matchLabels: {a: b}}, {}]", "set matchLabels or matchExpressions"},
		{"protectedPods: [{matchLabels: {}, matchExpressions: []}]", "set matchLabels or matchExpressions"},
		{"optOutLabels: {'not a key': a}", "must be label keys"},
		{"optOutLabels: {nodewright.nvidia.com/ignore: 'true'}", "cannot be opt-out labels"},
	})
}
