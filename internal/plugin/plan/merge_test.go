package plan

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/forecast"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
)

// mergedKinds has, for each kind, fields of the spec that both files have, that only the first has, and that a patch sets.
var mergedKinds = []struct{ group, kind, both, first, patch string }{
	{"fettle.dev", "RepairPolicy", "nodeSelector: {}, rules: [{name: r, when: [{reasons: [GPULost], for: 2m}], steps: [{reboot: {}}]}]", "mode: Automatic", "paused: true"},
	{"fettle.dev", "FleetPolicy", "healthGate: {soak: 1m}", "disruption: {maxUnavailable: 1}", "pause: {reason: incident}"},
	{"fettle.dev", "Maintenance", "nodeName: a, reason: test, steps: [{hold: {}}]", "expires: 2100-01-01T00:00:00Z", "approved: true"},
	{"nodewright.nvidia.com", "NodeWright", "packages: {tuning: {image: example.com/tuning, version: 1.0.0}}", "priority: 5", "interruptionBudget: {count: 2}"},
	{"nodewright.nvidia.com", "DeploymentPolicy", "default: {budget: {count: 1}, strategy: {fixed: {}}}", "compartments: [{name: a, selector: {}, budget: {count: 1}}]", "resetBatchStateOnCompletion: false"},
	{"readiness.node.x-k8s.io", "NodeReadinessRule", `nodeSelector: {matchLabels: {a: b}}, conditions: [{type: Net, requiredStatus: "True"}], ` +
		"taint: {key: example.com/net, effect: NoSchedule}, enforcementMode: continuous", "maxTainted: 3", "dryRun: true"},
}

func TestPlanMergesAsKubectlApply(t *testing.T) {
	ctx := t.Context()
	cp := controlplane.ForTest(t, controlplane.Options{})
	must.NoError(t, cp.Apply(ctx, "../../../deploy/crds", "../../../deploy/nodewright"))
	kubectl := func(args ...string) {
		t.Helper()
		_, err := cp.Kubectl(ctx, args...)
		must.NoError(t, err)
	}
	var output strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(""), &output, &output)
	s.UseConfig(cp.Config())
	write := func(metadata string, more func(first, patch string) string) string {
		var content string
		for _, k := range mergedKinds {
			content += fmt.Sprintf("---\napiVersion: %s/v1alpha1\nkind: %s\nmetadata: {name: default, %s}\nspec: {%s, %s}\n", k.group, k.kind, metadata, k.both, more(k.first, k.patch))
		}
		file := filepath.Join(t.TempDir(), "in.yaml")
		must.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		return file
	}
	planFor := func(file string) (forecast.Change, error) {
		output.Reset()
		change, documents, err := readChange(ctx, s, cli.Files{}, []string{file})
		must.NoError(t, err)
		p, err := makeMerged(ctx, s, change, documents)
		p.Print(s)
		return change, err
	}
	compare := func(file string, texts ...string) {
		t.Helper()
		planned, err := planFor(file)
		must.NoError(t, err)
		for _, text := range texts {
			if !strings.Contains(output.String(), text) {
				t.Errorf("no %q in:\n%s", text, &output)
			}
		}
		kubectl("apply", "-f", file)
		c, _, err := load(ctx, s, true, true)
		must.NoError(t, err)
		delete(c.NodeWrights[0].Annotations, corev1.LastAppliedConfigAnnotation)
		if spec := &planned.Policies[0].Spec; spec.ResetBatchStateOnCompletion == nil {
			spec.ResetBatchStateOnCompletion = new(true) // the planner applies the defaults of this kind
		}
		want := []any{c.RepairPolicies[0].Spec, c.FleetPolicy.Spec, c.Maintenances[0].Spec, c.Policies[0].Spec, c.Rules[0].Spec, c.NodeWrights[0].Annotations}
		got := []any{planned.RepairPolicies[0].Spec, planned.FleetPolicy.Spec, planned.Maintenances[0].Spec, planned.Policies[0].Spec, planned.Rules[0].Spec, planned.NodeWrights[0].Annotations}
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%q (-kubectl +plan):\n%s", texts, diff)
		}
		if diff := forecast.DiffNodeWrights(c.NodeWrights[0].Spec, planned.NodeWrights[0].Spec); len(diff) > 0 {
			t.Errorf("%q: the NodeWright differs: %v", texts, diff)
		}
	}
	first := write(`annotations: {nodewright.nvidia.com/pause: "true"}`, func(first, _ string) string { return first })
	second := write("", func(_, _ string) string { return "" })
	kubectl("create", "-f", first)
	kubectl("annotate", "nodewright", "default", "example.com/owner=other")
	for _, k := range mergedKinds {
		kubectl("patch", k.kind, "default", "--type=merge", "-p", "spec: {"+k.patch+"}")
	}
	compare(second, "RepairPolicy default has fields that the file does not set: mode, paused")
	compare(first, "RepairPolicy default: unchanged", "FleetPolicy default: unchanged", "The fleet is paused: incident")
	compare(second, "mode: Automatic -> DryRun", "disruption: removed", "nodewright.nvidia.com/pause: removed")

	conflicting := write("", func(_, patch string) string { return strings.Replace(patch, "count", "percent", 1) })
	if _, err := planFor(conflicting); err == nil || !strings.Contains(err.Error(), "NodeWright default would be invalid") {
		t.Errorf("a percent beside a patched count: got %v", err)
	}
	compare(write("", func(_, patch string) string { return strings.Fields(patch)[0] + " null" }), "paused: removed", "the file ends the fleet-wide pause")
}
