package chart

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func renderRepairPolicy(t *testing.T, flags ...string) *fettlev1alpha1.RepairPolicy {
	t.Helper()
	out, err := render(t, append(flags, "--show-only=templates/optional/repairpolicy.yaml")...)
	must.NoError(t, err)
	policy := &fettlev1alpha1.RepairPolicy{}
	must.NoError(t, yaml.UnmarshalStrict([]byte(out), policy))
	return policy
}

// The scenarios and the benchmark use SetPolicyTestsGPUs in place of Helm.
func TestValueAddsTheGPUTestToItsRules(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	for _, tests := range []bool{true, false} {
		want := renderRepairPolicy(t, fmt.Sprint("--set=repairPolicy.testGPUs=", !tests))
		fleet.SetPolicyTestsGPUs(want, tests)
		if got := renderRepairPolicy(t, fmt.Sprint("--set=repairPolicy.testGPUs=", tests)); !equality.Semantic.DeepEqual(got.Spec, want.Spec) {
			t.Errorf("with %t, got %+v, want %+v", tests, got.Spec.Rules, want.Spec.Rules)
		}
	}
}

func TestValueKeepsTheVerificationOfARule(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	policy := renderRepairPolicy(t, "--set=repairPolicy.testGPUs=true", `--set-json=repairPolicy.ruleOverrides={"gpu-broken": {"verify": {"soak": "5m", "testGPUs": {"duration": "10m"}}}}`)
	if own := policy.Spec.Rules[0].Verify; own.Soak == nil || own.TestGPUs.Load().Minutes() != 10 {
		t.Errorf("got %+v, want the soak and the duration of the override", own)
	}
	policy = renderRepairPolicy(t, "--set=repairPolicy.spec.verify.testGPUs.duration=10m")
	if own := policy.Spec.Rules[0].Verify; own != nil {
		t.Errorf("got %+v, which hides the duration of the policy", own)
	}
}

func TestValuesOfTheGPUTestRecipes(t *testing.T) {
	t.Parallel()
	tier.Integration(t) // it builds helm
	for _, recipe := range []string{"weekly", "new-nodes"} {
		out, err := render(t, "--values=../../deploy/chart/values-gpu-fleet.yaml", "--values=../../examples/load-test/"+recipe+"-values.yaml")
		if err != nil || !strings.Contains(out, "kind: gpu-test-schedule") {
			t.Errorf("%s: error %v, or the output lacks the check:\n%.500s", recipe, err, out)
		}
	}
}
