// Package repair holds the RepairPolicy that the chart installs.
package repair

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
	"github.com/fettle-dev/fettle/internal/reasons"
)

func shippedPolicy(t *testing.T) *fettlev1alpha1.RepairPolicy {
	t.Helper()
	manifest, err := os.ReadFile("repairpolicy.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var policy fettlev1alpha1.RepairPolicy
	if err := yaml.UnmarshalStrict(manifest, &policy); err != nil {
		t.Fatal(err)
	}
	return &policy
}

func TestPolicyIsInDryRunAndNamesBuiltInReasons(t *testing.T) {
	policy := shippedPolicy(t)
	if policy.Spec.Mode != fettlev1alpha1.RepairDryRun || len(policy.Spec.Rules) == 0 {
		t.Errorf("the policy has the mode %q and %d rules", policy.Spec.Mode, len(policy.Spec.Rules))
	}
	if errs, warnings := repair.Validate(&policy.Spec), repair.Review(&policy.Spec, nil); len(errs)+len(warnings) > 0 {
		t.Errorf("errors %v, warnings %v", errs, warnings)
	}
}

// Users' JSON patches address the rules by index.
func TestRulesKeepTheirPositions(t *testing.T) {
	rules := shippedPolicy(t).Spec.Rules
	for i, want := range []string{"gpu-broken", "gpu-reboot", "gpu-driver", "runtime", "service-part", "gpu-row-remap", "service-reboot", "service-host", "service-disk", "gpu-device-plugin",
		"service-filesystem", "service-kernel"} {
		if rules[i].Name != want {
			t.Errorf("rule %d is %s, want %s; add new rules at the end", i, rules[i].Name, want)
		}
	}
}

// repairOf returns the urgency and the first step of the repair for a fault of some age, or "".
func repairOf(policy *fettlev1alpha1.RepairPolicy, check fettlev1alpha1.HostCheck, age time.Duration) string {
	now := time.Now()
	check.Since = metav1.NewTime(now.Add(-age))
	node := &corev1.Node{Name: "gpu-1", Labels: map[string]string{corev1.LabelOSStable: "linux"}}
	health := faults.Health{Node: node, Reporting: true, Checks: []fettlev1alpha1.HostCheck{check}}
	repairs := repair.Evaluate(policy, repair.Fleet{Now: now, Nodes: []repair.Node{{Health: health}}}).Repairs
	if len(repairs) == 0 {
		return ""
	}
	return string(repairs[0].Spec.Urgency) + " " + string(repairs[0].Spec.Steps[0].Action())
}

func TestEveryFatalReasonIsRepairedOrExplained(t *testing.T) {
	policy := shippedPolicy(t)
	guide, err := os.ReadFile("../../docs/guides/repair.md")
	if err != nil {
		t.Fatal(err)
	}
	lists := func(header, reason string) bool {
		_, rest, _ := strings.Cut(string(guide), header)
		table, _, _ := strings.Cut(rest, "\n\n")
		return strings.Contains(table, "`"+reason+"`")
	}
	for _, kind := range catalogue.Kinds() {
		ofGPUs := kind.Condition == gpu.PCI.Condition || kind.Name == gpu.InfiniBand.Name
		ofRuntime := kind.Condition == runtime.ContainerRuntime.Condition || kind.Name == runtime.RuntimeNetwork.Name || kind.Name == runtime.Images.Name
		for _, reason := range kind.Reasons {
			if reason.Severity != reasons.Fatal || !ofGPUs && !ofRuntime {
				continue
			}
			repaired := repairOf(policy, fettlev1alpha1.HostCheck{Check: kind.Name, Status: "fatal", Reason: reason.Name}, 24*time.Hour) != ""
			if repaired != lists("| Rule | Reasons |", reason.Name) || repaired == lists("| Not repaired |", reason.Name) {
				t.Errorf("%s of %s (repaired: %t) needs a rule in the chart or a reason against one, and a row in the matching table of the guide on repair", reason.Name, kind.Name, repaired)
			}
		}
	}
}

func TestExactlyTheReasonsThatNeedServiceLetJobsFinish(t *testing.T) {
	var ruled, classed []string
	for _, rule := range shippedPolicy(t).Spec.Rules {
		for _, when := range rule.When {
			letsJobsFinish := rule.FinishJobs && !rule.WhenIdle || rule.Name == "service-host" // its quarantine waits because of the class
			if letsJobsFinish && rule.Name != "service-kernel" {                               // its reasons are not hardware
				ruled = append(ruled, when.Reasons...)
			}
		}
	}
	for _, kind := range catalogue.Kinds() {
		classed = append(classed, kind.Reasons.OfClass(reasons.NeedsService)...)
	}
	slices.Sort(ruled)
	slices.Sort(classed)
	if classed = slices.Compact(classed); !slices.Equal(ruled, classed) {
		t.Errorf("the rules with finishJobs have\n%v\nbut these need service:\n%v", ruled, classed)
	}
}

func TestBrokenStorageIsQuarantined(t *testing.T) {
	policy := shippedPolicy(t)
	for _, kind := range catalogue.Kinds() {
		if kind.Condition != fettlev1alpha1.ConditionStorageReady {
			continue
		}
		for _, reason := range kind.Reasons.OfClass(reasons.Broken) {
			check := fettlev1alpha1.HostCheck{Check: kind.Name, Status: "fatal", Reason: reason}
			if got := repairOf(policy, check, 5*time.Minute); got != "Urgent quarantine" {
				t.Errorf("%s: got %q, want a quarantine", reason, got)
			}
		}
	}
}

func TestPolicyDecides(t *testing.T) {
	policy := shippedPolicy(t)
	const reboot = "Urgent reboot"
	for _, tc := range []struct {
		reason, status string
		age            time.Duration
		want           string
	}{
		{gpu.NVLinkDown, "fatal", 10 * time.Minute, reboot},
		{gpu.GPUUnknownError, "fatal", 5 * time.Minute, reboot},
		{gpu.GPUCallFailing, "degraded", 24 * time.Hour, ""},
		{gpu.GPUMissing, "fatal", 10 * time.Minute, reboot},
		{gpu.DriverLibraryMismatch, "fatal", 30 * time.Minute, reboot},
		{"CUDAFailed", "fatal", 30 * time.Minute, reboot},
		{"CUDANeverStarted", "degraded", 24 * time.Hour, ""},
		{gputest.ReasonFailed, "fatal", 0, "Urgent quarantine"},
		{gputest.ReasonSlow, "degraded", 0, "Urgent quarantine"},
		{gputest.ReasonUnlikeOthers, "degraded", 24 * time.Hour, ""},
		{gpu.GPUsNeverTested, "fatal", 24 * time.Hour, ""},
		{gpu.RowRemapPending, "degraded", 0, reboot},
		// These end an hour after their last event.
		{gpu.InfiniBandPortErrors, "degraded", 30 * time.Minute, "Urgent quarantine"},
		{gpu.NVLinkRecovering, "degraded", 30 * time.Minute, "Urgent quarantine"},
		{gpu.InfiniBandDriverMissing, "degraded", 30 * time.Minute, reboot},
		{"KernelOops", "fatal", 0, reboot},
		{"DataFilesystemFailed", "fatal", 2 * time.Minute, reboot},
		{"SystemFilesystemFailed", "fatal", 2 * time.Minute, reboot},
		{"SystemDiskFailed", "fatal", 5 * time.Minute, "Urgent quarantine"},
		// These only close the node.
		{"SystemFilesystemFull", "fatal", 24 * time.Hour, ""},
		{"SpaceExhausted", "fatal", 24 * time.Hour, ""},
		{"ProcessIDsExhausted", "fatal", 24 * time.Hour, ""},
		{runtime.PodsCannotStart, "fatal", 24 * time.Hour, ""},
		// The operator has lowered the severity.
		{gpu.NVLinkDown, "degraded", 24 * time.Hour, ""},
		{"RuntimeFailing", "degraded", 24 * time.Hour, ""},
		// A switch is restarting.
		{gpu.InfiniBandPortLost, "fatal", 5 * time.Minute, ""},
		// A driver is being installed.
		{gpu.DriverLibraryMismatch, "fatal", 25 * time.Minute, ""},
		{"CUDAFailed", "fatal", 25 * time.Minute, ""},
		{gpu.NVMLFailed, "fatal", 25 * time.Minute, ""},
		{gpu.FabricNotReady, "fatal", 25 * time.Minute, ""},
		{gpu.DriverNotLoaded, "fatal", 24 * time.Hour, ""},
		{gpu.NVMLLibraryMissing, "fatal", 24 * time.Hour, ""},
	} {
		if got := repairOf(policy, fettlev1alpha1.HostCheck{Check: "gpu", Status: tc.status, Reason: tc.reason}, tc.age); got != tc.want {
			t.Errorf("%s after %s: got %q, want %q", tc.reason, tc.age, got, tc.want)
		}
	}
}
