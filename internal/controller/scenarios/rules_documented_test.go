package scenarios

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// documentedBehaviour has a test for each rule in docs/guides/readiness-rules.md and deploy/examples, by rule name. selected holds
// labels that match the rule's selector.
var documentedBehaviour = map[string]func(t *testing.T, f *fixture, selected map[string]string){
	"network-ready": func(t *testing.T, f *fixture, selected map[string]string) {
		f.createLabelledNode(t, "network", selected)
		f.waitForTaints(t, "network", "readiness.k8s.io/network=pending:NoSchedule")
		f.setCondition(t, "network", "fettle.dev/NetworkReady", "True")
		f.waitForTaints(t, "network")
		f.setCondition(t, "network", "fettle.dev/NetworkReady", "Unknown")
		f.waitForTaints(t, "network", "readiness.k8s.io/network=pending:NoSchedule")

		// The rule is at its limit, which applies to a node only after it has passed.
		time.Sleep(time.Second) // timestamps have whole seconds, and a node from the rule's second is not new
		f.createLabelledNode(t, "new", selected)
		f.waitForTaints(t, "new", "readiness.k8s.io/network=pending:NoSchedule")
		f.setCondition(t, "new", "fettle.dev/NetworkReady", "True")
		f.waitForTaints(t, "new")
		f.setCondition(t, "new", "fettle.dev/NetworkReady", "False")
		f.waitForRuleCondition(t, "network-ready", readiness.ConditionAtBound, "")
		f.waitForTaints(t, "new")
	},
	"gpu-hardware": func(t *testing.T, f *fixture, selected map[string]string) {
		f.createLabelledNode(t, "hardware", selected)
		f.setCondition(t, "hardware", "fettle.dev/GPUReady", "False")
		f.settle()
		f.waitForTaints(t, "hardware")
		f.setCondition(t, "hardware", "fettle.dev/GPUHardwareHealthy", "False")
		f.waitForTaints(t, "hardware", "readiness.k8s.io/gpu-hardware=pending:NoSchedule")
	},
	"hardware-service": func(t *testing.T, f *fixture, selected map[string]string) {
		f.createLabelledNode(t, "service", selected)
		f.settle()
		f.waitForTaints(t, "service")
		f.setCondition(t, "service", "fettle.dev/NoServiceNeeded", "False")
		f.waitForTaints(t, "service", "readiness.k8s.io/hardware-service=pending:NoSchedule")
		f.setCondition(t, "service", "fettle.dev/NoServiceNeeded", "True")
		f.waitForTaints(t, "service")
	},
	"maintenance-planned": func(t *testing.T, f *fixture, selected map[string]string) {
		n := f.createLabelledNode(t, "planned", selected)
		f.waitForRuleStatus(t, "maintenance-planned", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1})
		f.waitForTaints(t, "planned")
		f.setCondition(t, "planned", "MaintenancePlanned", "True")
		f.waitForTaints(t, "planned", "readiness.k8s.io/maintenance-planned:PreferNoSchedule")
		f.patch(t, n, `{"status":{"conditions":null}}`, "status")
		f.waitForTaints(t, "planned")
	},
	"storage-bootstrap": func(t *testing.T, f *fixture, selected map[string]string) {
		f.createLabelledNode(t, "storage", selected)
		f.waitForTaints(t, "storage", "readiness.k8s.io/storage=pending:NoSchedule")
		f.setCondition(t, "storage", "fettle.dev/StorageReady", "True")
		f.waitForTaints(t, "storage")
		f.setCondition(t, "storage", "fettle.dev/StorageReady", "False")
		f.settle()
		f.waitForTaints(t, "storage")
	},
	"gpu-ready": func(t *testing.T, f *fixture, selected map[string]string) {
		const taint = "readiness.k8s.io/gpu=pending:NoSchedule"
		f.createLabelledNode(t, "gpu", selected)
		f.waitForTaints(t, "gpu", taint)
		f.setCondition(t, "gpu", "gpu.example.com/DriverReady", "True")
		f.setCondition(t, "gpu", "gpu.example.com/PartitionsReady", "True")
		f.waitForTaints(t, "gpu")
		f.setCondition(t, "gpu", "gpu.example.com/DriverReady", "False")
		f.waitForTaints(t, "gpu", taint)
		f.waitForRuleCondition(t, "gpu-ready", readiness.ConditionReady, "")
		p := f.objects(t)

		p.patch("rule/gpu-ready", "{suspend: true}")
		p.awaitState("the suspension", p.shows("rule/gpu-ready", readyReason, "Suspended"))
		f.setCondition(t, "gpu", "gpu.example.com/DriverReady", "True")
		f.settle()
		f.waitForTaints(t, "gpu", taint)
		p.patch("rule/gpu-ready", "{suspend: false}")
		f.waitForTaints(t, "gpu")

		p.patch("rule/gpu-ready", "{dryRun: true}")
		f.waitForRuleObserved(t, "gpu-ready") // conditions and rules arrive through separate watches
		f.setCondition(t, "gpu", "gpu.example.com/DriverReady", "False")
		f.waitForDryRun(t, "gpu-ready", readinessv1alpha1.DryRunResults{AffectedNodes: 1, TaintsToAdd: 1, NodesToTaint: []string{"gpu"}, Summary: "would taint 1: gpu"})
		f.waitForTaints(t, "gpu")
	},
	"any-uplink": func(t *testing.T, f *fixture, selected map[string]string) {
		f.createLabelledNode(t, "uplink", selected)
		f.waitForRuleStatus(t, "any-uplink", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1})
		f.setCondition(t, "uplink", "example.com/UplinkA", "False")
		f.setCondition(t, "uplink", "example.com/UplinkB", "False")
		f.waitForTaints(t, "uplink", "readiness.k8s.io/uplink:NoSchedule")
		f.setCondition(t, "uplink", "example.com/UplinkB", "True")
		f.waitForTaints(t, "uplink")
	},
	"kernel-sound": func(t *testing.T, f *fixture, selected map[string]string) {
		const taint = "readiness.k8s.io/kernel:NoSchedule"
		f.createLabelledNode(t, "kernel", selected)
		f.waitForTaints(t, "kernel", taint) // the node is new and does not have the condition yet
		heartbeat := func(at time.Time) {
			n := &corev1.Node{Name: "kernel"}
			f.patch(t, n, fmt.Sprintf(`{"status":{"conditions":[{"type":"KernelDeadlock","status":"False","reason":"Test","message":"test","lastHeartbeatTime":%q}]}}`,
				at.UTC().Format(time.RFC3339)), "status")
		}
		f.waiter().Observed(t, "a live reporter releases the node", func() (bool, string) {
			heartbeat(time.Now())
			got := taintsOf(f.node(t, "kernel"))
			return got == "", got
		})
		f.waitForTaints(t, "kernel", taint) // the reporter has stopped
		f.waiter().Observed(t, "the condition is stale", func() (bool, string) {
			list := f.getRule(t, "kernel-sound").Status.NodeEvaluations
			return len(list) == 1 && list[0].ConditionResults[0].Stale, fmt.Sprint(list)
		})
	},
	"images-pulled": func(t *testing.T, f *fixture, selected map[string]string) {
		const taint = "readiness.k8s.io/images:NoSchedule"
		n := f.createLabelledNode(t, "images", selected)
		boot := func(id string) {
			f.patch(t, n, fmt.Sprintf(`{"status":{"nodeInfo":{"bootID":%q}}}`, id), "status")
		}
		boot("11111111-0000-4000-8000-000000000000")
		f.waitForTaints(t, "images", taint)
		f.setCondition(t, "images", "fettle.dev/ImagesPulled", "True")
		f.waitForTaints(t, "images")
		f.setCondition(t, "images", "fettle.dev/ImagesPulled", "False")
		f.settle()
		f.waitForTaints(t, "images")
		boot("22222222-0000-4000-8000-000000000000")
		f.waitForTaints(t, "images", taint)
		f.setCondition(t, "images", "fettle.dev/ImagesPulled", "True")
		f.waitForTaints(t, "images")
	},
	"csi-ready": func(t *testing.T, f *fixture, selected map[string]string) {
		f.createLabelledNode(t, "csi", selected)
		f.waitForTaints(t, "csi", "readiness.k8s.io/csi:NoSchedule", "startup-taint.cluster-autoscaler.kubernetes.io/csi:NoSchedule")
		f.setCondition(t, "csi", "example.com/CSIReady", "True")
		f.waitForTaints(t, "csi")
	},
	"disks-failing": func(t *testing.T, f *fixture, selected map[string]string) {
		const nodes = 3
		for i := range nodes {
			f.createLabelledNode(t, fmt.Sprintf("disks-%d", i), selected)
			f.setCondition(t, fmt.Sprintf("disks-%d", i), "example.com/DisksHealthy", "True")
		}
		f.waitForRuleStatus(t, "disks-failing", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: nodes, Ready: nodes})
		for i := range nodes {
			f.setCondition(t, fmt.Sprintf("disks-%d", i), "example.com/DisksHealthy", "False")
		}
		f.waitForRuleStatus(t, "disks-failing", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: nodes, Held: 1, Spared: nodes - 1})
		held := 0
		for i := range nodes {
			if taintsOf(f.node(t, fmt.Sprintf("disks-%d", i))) == "readiness.k8s.io/disks:NoExecute" {
				held++
			}
		}
		if held != 1 {
			t.Errorf("%d nodes are held, want 1", held)
		}
		f.waitForRuleCondition(t, "disks-failing", readiness.ConditionAtBound, "maxTainted is 10%")
	},
}

// TestDocumentedRules applies every rule in docs/guides/readiness-rules.md and deploy/examples and checks the documented behaviour.
func TestDocumentedRules(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	documented := documentedRules(t)
	if got, want := slices.Sorted(maps.Keys(documented)), slices.Sorted(maps.Keys(documentedBehaviour)); !slices.Equal(got, want) {
		t.Fatalf("rules %v are documented, but %v have a test", got, want)
	}
	for name, manifest := range documented {
		withController(t, name, func(t *testing.T, f *fixture) {
			f.objects(t).apply("%s", manifest)
			r := f.getRule(t, name)
			selected := map[string]string{}
			for key, value := range r.Spec.NodeSelector.MatchLabels {
				selected[key] = string(value)
			}
			for _, e := range r.Spec.NodeSelector.MatchExpressions {
				if e.Operator == "Exists" {
					selected[e.Key] = ""
				}
			}
			documentedBehaviour[name](t, f, selected)
		})
	}
}

// documentedRules returns the documented manifests by rule name.
func documentedRules(t *testing.T) map[string]string {
	page, err := os.ReadFile(repoRoot + "docs/guides/readiness-rules.md")
	must.NoError(t, err)
	var manifests []string
	for _, block := range regexp.MustCompile("(?ms)^```yaml\n(.*?)^```").FindAllStringSubmatch(string(page), -1) {
		manifests = append(manifests, block[1])
	}
	files, err := filepath.Glob(repoRoot + "deploy/examples/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("list the examples: got %v, error %v", files, err)
	}
	for _, file := range files {
		manifest, err := os.ReadFile(file)
		must.NoError(t, err)
		manifests = append(manifests, string(manifest))
	}
	rules := map[string]string{}
	for _, manifest := range manifests {
		var r rule
		if err := yaml.UnmarshalStrict([]byte(manifest), &r); err != nil {
			t.Fatalf("%v in:\n%s", err, manifest)
		}
		if _, twice := rules[r.Name]; twice || r.Name == "" || strings.Contains(manifest, "\t") {
			t.Fatalf("rule %q is documented twice or has no name", r.Name)
		}
		rules[r.Name] = manifest
	}
	return rules
}
