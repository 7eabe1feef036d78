package command

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
)

// docs/guides/gpus.md has valid examples.
func TestPageOnGPUs(t *testing.T) {
	content, err := os.ReadFile("../../../docs/guides/gpus.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(content)
	shown := regexp.MustCompile(`(?m)(?:^    .*\n)+`).FindAllString(page, -1)
	files, rules, disabled := 0, 0, 0
	var published []string // by the latest configuration on the page
	for _, block := range shown {
		text := regexp.MustCompile(`(?m)^    `).ReplaceAllString(block, "")
		switch {
		case strings.HasPrefix(text, "# /etc/fettle/nodeagent.yaml"):
			files++
			c, err := config.Parse("nodeagent.yaml", []byte(text), catalogue.Kinds())
			if err != nil {
				t.Error(err)
			}
			published = c.ConditionTypes()
			disabled = max(disabled, needNVML(c, true))
		case strings.HasPrefix(text, "apiVersion:"):
			rules++
			var rule readinessv1alpha1.NodeReadinessRule
			if err := yaml.UnmarshalStrict([]byte(text), &rule); err != nil || !slices.Contains(published, rule.Spec.Conditions[0].Type) {
				t.Errorf("%v: %+v", err, rule.Spec)
			}
			if blocksDriverPod(t, &rule) {
				t.Errorf("rule %s keeps the GPU Operator's driver pod off the node that waits for it", rule.Name)
			}
		}
	}
	if files != 3 || rules != 1 {
		t.Errorf("got %d configurations, %d rules", files, rules)
	}
	if all := needNVML(config.Default(catalogue.Kinds()), false); disabled != all {
		t.Errorf("the page switches off %d of %d checks that need NVML", disabled, all)
	}
}

// blocksDriverPod reports whether a rule puts a blocking taint on a node with the GPU Operator's labels.
func blocksDriverPod(t *testing.T, rule *readinessv1alpha1.NodeReadinessRule) bool {
	t.Helper()
	text, err := yaml.Marshal(rule.Spec.NodeSelector)
	var parsed metav1.LabelSelector
	if err := errors.Join(err, yaml.UnmarshalStrict(text, &parsed)); err != nil {
		t.Fatal(err)
	}
	selector, err := metav1.LabelSelectorAsSelector(&parsed)
	if err != nil {
		t.Fatal(err)
	}
	return selector.Matches(labels.Set{"nvidia.com/gpu.present": "true", "nvidia.com/gpu.deploy.driver": "true"}) && rule.Spec.Taint.Effect != "PreferNoSchedule"
}

// needNVML counts the checks that need NVML and whose Disabled setting equals disabled.
func needNVML(c config.Config, disabled bool) (n int) {
	for _, check := range c.Checks {
		needs := check.Kind.Name == "gpu-nvml" || check.Kind.OffWith == "gpu-nvml" || slices.Contains(check.Kind.DependsOn, "gpu-nvml")
		if needs && check.Settings.Disabled == disabled {
			n++
		}
	}
	return n
}
