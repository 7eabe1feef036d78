package maintenance

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

const testedAddress, failedReason = "0000:10:00.0", "GPUTestFailed"

// testingGPUs returns a planned request whose load test has run for a minute on a healthy node.
func testingGPUs() Input {
	in := with(repairing(fettlev1alpha1.MaintenanceStep{TestGPUs: &fettlev1alpha1.GPUTest{}}), asRequest, withoutFault, afterAction)
	m := in.Maintenance
	m.Spec.Urgency = fettlev1alpha1.UrgencyPlanned
	m.Spec.Verify = &fettlev1alpha1.Verification{Soak: &metav1.Duration{}}
	m.Status.Trigger = nil
	m.Status.Evidence = nil
	Current(m).ActionTime = ago(time.Minute)
	in.Health.Host.Status.GPUTest = &fettlev1alpha1.HostGPUTest{}
	return in
}

// reportsTest makes the agent complete the attempt. With "", it reports no result.
func reportsTest(result fettlev1alpha1.GPUTestOutcome) change {
	return func(in *Input) {
		id := in.Maintenance.Status.Admission.ID
		in.Progress = &fettlev1alpha1.WorkProgress{UID: types.UID(id), AdmissionID: id, Status: nodewrightv1alpha1.StatusComplete}
		if result != "" {
			in.Progress.GPUTest = &fettlev1alpha1.GPUTestResult{
				Result: result, Message: "a message", GPUs: []fettlev1alpha1.TestedGPU{{Address: testedAddress, Result: result, Reason: failedReason}},
			}
		}
	}
}

func hostHasFailure(silenced bool) change {
	return func(in *Input) {
		in.Health.Host.Status.Faults = []fettlev1alpha1.HostFault{{Reason: failedReason, Part: testedAddress, Silenced: silenced}}
	}
}

func TestResultOfAGPUTest(t *testing.T) {
	failed := reportsTest(fettlev1alpha1.GPUTestFailed)
	for name, tc := range map[string]struct {
		changes []change
		// want is the phase, the reason and the result of the attempt.
		want string
	}{
		"it runs":                         {nil, "Working//"},
		"all GPUs pass":                   {[]change{reportsTest(fettlev1alpha1.GPUTestPassed)}, "Succeeded/Verified/Succeeded"},
		"a GPU is not tested":             {[]change{reportsTest(fettlev1alpha1.GPUNotTested)}, "Cancelled/NotTested/NotTested"},
		"an older agent has no result":    {[]change{reportsTest("")}, "Cancelled/NotTested/NotTested"},
		"a GPU fails":                     {[]change{failed, hostHasFailure(false)}, "Quarantined/StepsFailed/Failed"},
		"the Host lacks the fault so far": {[]change{failed}, "Verifying//"},
		"the fault is silenced":           {[]change{failed, hostHasFailure(true)}, "Cancelled/FaultPersists/Succeeded"},
	} {
		s := Next(with(testingGPUs(), tc.changes...)).Status
		if got := fmt.Sprintf("%s/%s/%s", s.Phase, s.Reason, s.Attempts[0].Result); got != tc.want {
			t.Errorf("%s: got %s (%s), want %s", name, got, s.Message, tc.want)
		}
	}
}

func TestGPUTestThatTimesOutIsStopped(t *testing.T) {
	in := testingGPUs()
	Current(in.Maintenance).ActionTime = ago(18 * time.Minute)
	running := Plan(in.Maintenance, in.Health, true)
	in.Maintenance.Status = Next(in).Status
	if next := Plan(in.Maintenance, in.Health, false); running.Maintenance.TestGPUs == nil || next.UID == running.UID || next.Maintenance.TestGPUs != nil {
		t.Errorf("the entry %s becomes %s with the test %v, want another entry without a test", running.UID, next.UID, next.Maintenance.TestGPUs)
	}
	if s := Next(with(in, reportsTest(""))).Status; s.Reason != NotTested {
		t.Errorf("after its checks, it is %s (%s), want the reason NotTested", s.Phase, s.Reason)
	}
}

func TestWhoIsTooUntestableToStart(t *testing.T) {
	unavailable := func(in *Input) { in.Health.Host.Status.GPUTest.Unavailable = "MIG mode is on" }
	for name, tc := range map[string]struct {
		changes []change
		want    bool
	}{
		"the agent can test":       {nil, false},
		"the agent names a reason": {[]change{unavailable}, true},
		"an older agent or no GPU": {[]change{func(in *Input) { in.Health.Host.Status.GPUTest = nil }}, true},
		"a silent agent":           {[]change{unavailable, func(in *Input) { in.Health.Reporting = false }}, false},
		"another step":             {[]change{unavailable, func(in *Input) { in.Maintenance.Spec.Steps[0] = rebootStep }}, false},
		"an urgent repair": {[]change{unavailable, func(in *Input) {
			in.Maintenance.Spec.Urgency = fettlev1alpha1.UrgencyUrgent
			in.Maintenance.Spec.Repair = &fettlev1alpha1.Repair{}
		}}, false},
	} {
		if in := with(testingGPUs(), tc.changes...); isUntestable(in.Maintenance, in.Health) != tc.want {
			t.Errorf("%s: want %t", name, tc.want)
		}
	}
}

func TestOrderOfActiveTests(t *testing.T) {
	gpus, pkg := &fettlev1alpha1.GPUTest{}, &fettlev1alpha1.MaintenancePackage{}
	both := fettlev1alpha1.Verification{TestGPUs: gpus, Package: pkg}
	testStep := fettlev1alpha1.MaintenanceStep{TestGPUs: gpus}
	for name, tc := range map[string]struct {
		step        fettlev1alpha1.MaintenanceStep
		verify      fettlev1alpha1.Verification
		after, want fettlev1alpha1.StepAction
	}{
		"the load test is first":           {rebootStep, both, fettlev1alpha1.StepReboot, fettlev1alpha1.StepVerifyGPUs},
		"the package follows it":           {rebootStep, both, fettlev1alpha1.StepVerifyGPUs, fettlev1alpha1.StepVerifyPackage},
		"nothing follows the package":      {rebootStep, both, fettlev1alpha1.StepVerifyPackage, ""},
		"the step is not repeated":         {testStep, fettlev1alpha1.Verification{TestGPUs: gpus}, fettlev1alpha1.StepTestGPUs, ""},
		"the release of a step repeats it": {testStep, fettlev1alpha1.Verification{}, fettlev1alpha1.StepVerify, fettlev1alpha1.StepVerifyGPUs},
	} {
		m := repairing(tc.step).Maintenance
		m.Spec.Verify = &tc.verify
		if got := nextTest(m, &fettlev1alpha1.Attempt{Action: tc.after}); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestOnlyAPlannedTestFindsAFaultThatNeedsNoBudget(t *testing.T) {
	for name, tc := range map[string]struct {
		change change
		want   bool
	}{
		"a planned test":         {func(*Input) {}, true},
		"no halt stops this one": {func(in *Input) { in.Maintenance.Spec.Urgency = fettlev1alpha1.UrgencyUrgent }, false},
		"a test after a reboot":  {func(in *Input) { in.Maintenance.Spec.Steps[0] = rebootStep }, false},
		"no GPU has failed":      {func(in *Input) { in.Maintenance.Status.GPUTest.Result = fettlev1alpha1.GPUNotTested }, false},
	} {
		in := testingGPUs()
		in.Maintenance.Status.GPUTest = &fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUTestFailed}
		if got := FoundFaultyGPU(with(in, tc.change).Maintenance); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
