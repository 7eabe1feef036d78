package repair

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func policyWhen(t *testing.T, entry string) *fettlev1alpha1.RepairPolicy {
	t.Helper()
	policy := &fettlev1alpha1.RepairPolicy{}
	if err := yaml.UnmarshalStrict([]byte("{mode: Automatic, rules: [{name: r, steps: [{reboot: {}}], when: [{"+entry+"}]}]}"), &policy.Spec); err != nil {
		t.Fatal(err)
	}
	return policy
}

func TestReviewNamesWhatWasMeant(t *testing.T) {
	for _, tc := range []struct{ entry, reason, text string }{
		{`condition: fettle.dev/NetworkReady, status: "True"`, MatchesHealthy, `status: "False"`},
		{`condition: GPUReady, status: "False"`, UnknownName, "mean fettle.dev/GPUReady?"},
		{`condition: fettle.io/RuntimeReady, status: "False"`, UnknownName, "mean fettle.dev/RuntimeReady?"},
		{`condition: fettle.dev/GpuRedy, status: "False"`, UnknownName, "mean fettle.dev/GPUReady?"},
		{`condition: ReadOnlyFilesystem, status: "True"`, UnknownName, "mean ReadonlyFilesystem?"},
		{`condition: NotReady, status: "True"`, UnknownName, "mean Ready?"},
		{`condition: GPULost, status: "True"`, UnknownName, "mean reasons: [GPULost]?"},
		{`check: container-runtime, reasons: [GPULost]`, NeverMatches, "never reports GPULost; did you mean check: gpu-"},
		{`check: container-runtime, reasons: [Down]`, NeverMatches, "RuntimeUnreachable"},
		{`check: container-runtme`, UnknownName, "mean container-runtime?"},
		{`check: containerd, reasons: [RuntimeNotReady]`, UnknownName, "mean container-runtime"},
		{`check: exec`, NeverMatches, "a kind of check"},
		{`check: My Check`, NeverMatches, "cannot be the name"},
		{`check: reboot-required`, NeverMatches, "add reasons: [RebootRequired"},
		{`reasons: [RuntimeUnreachible]`, UnknownName, "mean RuntimeUnreachable?"},
		{`reasons: [KernelDeadlock]`, UnknownName, "mean condition: KernelDeadlock?"},
		{`reasons: ["Xid*"]`, NeverMatches, "cannot be a reason"},
		{`reasons: [CoolantLow]`, UnknownName, "add check: NAME"},
		{`reasons: [GPULost], status: Unknown`, NeverMatches, "without status"},
		{`reasons: [HostRootInvalid]`, NeverMatches, "with status: Unknown"},
		{`check: coolant, reasons: [CoolantLow]`, "", "your own check"},
		{`check: cpu-temperature`, "", "your own check"},
		{`condition: example.com/GPUReady, status: "True"`, "", "your own condition"},
		{`condition: fettle.dev/TPUReady, status: "False"`, "", "your own condition"},
	} {
		if got := Review(&policyWhen(t, tc.entry).Spec, nil); len(got) != 1 || got[0].Reason != tc.reason || !strings.Contains(got[0].Message, tc.text) {
			t.Errorf("%s: got %+v, want %q with %q", tc.entry, got, tc.reason, tc.text)
		}
	}
}

func nodeWith(condition, status string, checks ...fettlev1alpha1.HostCheck) []Node {
	node := &corev1.Node{}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeConditionType(condition), Status: corev1.ConditionStatus(status)}}
	host := &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{ConditionTypes: []string{"example.com/Raid"}}}
	return []Node{{Node: node, Host: host, Reporting: true, Checks: checks}}
}

func TestReviewAcceptsWhatNodesReport(t *testing.T) {
	nodes := nodeWith("KernelReady", "True", fettlev1alpha1.HostCheck{Check: "container-runtimes", Status: "fatal", Reason: "GPULoss"})
	for _, entry := range []string{`condition: KernelReady, status: "False"`, "check: container-runtimes", "reasons: [GPULoss]"} {
		if got := Review(&policyWhen(t, entry).Spec, nodes); len(got) > 0 {
			t.Errorf("%s: got %+v", entry, got)
		}
	}
}

func TestHealthyStatusIsNeverRepaired(t *testing.T) {
	for condition, healthy := range map[string]string{
		"fettle.dev/NetworkReady": "True", "fettle.dev/Own": "True", "example.com/Raid": "True", "Ready": "True", "DiskPressure": "False", "KernelDeadlock": "False",
	} {
		evaluate := func(status string, checks ...fettlev1alpha1.HostCheck) *Result {
			policy := policyWhen(t, "condition: "+condition+", status: '"+status+"'")
			policy.Spec.Rules = append(policy.Spec.Rules, newRule("GPULost", reboot))
			return Evaluate(policy, Fleet{Now: time.Now(), Nodes: nodeWith(condition, status, checks...)})
		}
		warning := func(r *Result) string {
			if c := apimeta.FindStatusCondition(r.Status.Conditions, fettlev1alpha1.RepairPolicySpecWarning); c != nil {
				return c.Reason
			}
			return ""
		}
		if r := evaluate(healthy); len(r.Repairs) > 0 || warning(r) != MatchesHealthy {
			t.Errorf("%s is healthy: got %d repairs and the warning %q", condition, len(r.Repairs), warning(r))
		}
		if r := evaluate(oppositeStatus[healthy]); len(r.Repairs) != 1 || warning(r) != "" {
			t.Errorf("%s is faulty: got %d repairs and the warning %q", condition, len(r.Repairs), warning(r))
		}
		if r := evaluate(healthy, fettlev1alpha1.HostCheck{Check: "gpu", Status: "fatal", Reason: "GPULost"}); len(r.Repairs) != 1 || r.Repairs[0].Spec.Repair.Rule == "r" {
			t.Errorf("%s: the other rule must repair its fault, got %+v", condition, r.Repairs)
		}
	}
}

func TestStoredRepairOfAHealthyStatusDoesNothing(t *testing.T) {
	w := newWorld(t, 3, policyWhen(t, `condition: Ready, status: "True"`).Spec.Rules...)
	w.request(0, reboot).Spec.Repair = specOf(w.policy, &w.policy.Spec.Rules[0]).Repair
	w.run(time.Hour)
	w.expect(0, false, nil, "SelfHealed FaultGone")
}
