package maintenance

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/text"
)

// A load test of the GPUs is a step, or a part of a verification. Only a GPU that fails it fails the attempt. If anything else goes
// wrong, the GPUs are not tested, and the health gate alone decides whether the node returns.

// maxGPUTestMessage is the limit of the CRD.
const maxGPUTestMessage = 512

// OnlyTestsGPUs reports whether the step of a Maintenance is the load test. It then has no other step.
func OnlyTestsGPUs(m *fettlev1alpha1.Maintenance) bool {
	return actionAt(m, 0) == fettlev1alpha1.StepTestGPUs
}

// FoundFaultyGPU reports whether a planned load test has failed a GPU. The fault is the node's own, and a halt limits such tests.
func FoundFaultyGPU(m *fettlev1alpha1.Maintenance) bool {
	result := m.Status.GPUTest
	return OnlyTestsGPUs(m) && !IsUrgent(m) && result != nil && result.Result == fettlev1alpha1.GPUTestFailed
}

// IsRequestedGPUTest reports whether a person has requested a load test. A new part starts the verification of its quarantine, as it does
// with a policy's autoRelease.
func IsRequestedGPUTest(m *fettlev1alpha1.Maintenance) bool {
	return OnlyTestsGPUs(m) && m.Spec.Repair == nil
}

// gpuTestOf returns the load test of a Maintenance, or nil. One that is its step also verifies the release of its quarantine.
func gpuTestOf(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.GPUTest {
	if OnlyTestsGPUs(m) {
		return m.Spec.Steps[0].TestGPUs
	}
	return cmp.Or(m.Spec.Verify, &fettlev1alpha1.Verification{}).TestGPUs
}

// gpuTestTimeout is far above the agent's own limits, which include the repetition for a slow GPU.
func gpuTestTimeout(m *fettlev1alpha1.Maintenance) time.Duration {
	return 2*cmp.Or(gpuTestOf(m), &fettlev1alpha1.GPUTest{}).Load() + 15*time.Minute
}

// CannotTestGPUs returns why the agent of a host can test no GPU, or "". host may be nil.
func CannotTestGPUs(host *fettlev1alpha1.Host) string {
	switch {
	case host != nil && host.Status.GPUTest != nil:
		return host.Status.GPUTest.Unavailable
	case host == nil, host.Status.Agent == nil:
		return "the node has no agent"
	}
	return "the node has no NVIDIA GPU, or its agent is older than 0.8.0"
}

// isUntestable reports whether a waiting Maintenance only tests GPUs, and its node's agent reports that it cannot. An urgent repair
// starts all the same, because its node is faulty.
func isUntestable(m *fettlev1alpha1.Maintenance, h faults.Health) bool {
	return OnlyTestsGPUs(m) && !IsUrgentRepair(m) && h.Reporting && CannotTestGPUs(h.Host) != ""
}

// recordNotTested stores why the GPUs were not tested, and returns the message of that result.
func (v *view) recordNotTested(why string) string {
	message := text.Truncate("the GPUs were not tested: "+why, maxGPUTestMessage)
	v.m.Status.GPUTest = &fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUNotTested, Time: v.now, Message: message}
	return message
}

// skipGPUTest continues with the health gate if an attempt is a load test that has no result yet.
func (v *view) skipGPUTest(a *fettlev1alpha1.Attempt, why string) (skipped bool) {
	if !testsGPUs(a) || attemptStateOf(a) == verifying {
		return false
	}
	v.recordNotTested(why)
	a.VerifyTime = &v.now
	if hasActed(a) { // a new entry stops the test, and makes the agent run its checks
		v.m.Status.Admission.ID += "-checks"
	}
	return true
}

// endAction starts the verification of an attempt whose action has finished. p is the agent's report, or nil.
func (v *view) endAction(a *fettlev1alpha1.Attempt, p *fettlev1alpha1.WorkProgress) bool {
	switch {
	case !testsGPUs(a):
	case p.GPUTest != nil:
		v.m.Status.GPUTest = p.GPUTest.DeepCopy()
	case isStopping(v.m):
		v.recordNotTested("the test was cancelled")
	default:
		v.recordNotTested("the agent has reported no result; one that is older than 0.8.0 has no test")
	}
	a.VerifyTime = &v.now
	return true
}

// gpuTestFailure describes the failure of an attempt's load test, or returns "" if there is none or all of it is silenced. isOnHost is
// true once the Host has the fault, which the evidence of the quarantine needs.
func (v *view) gpuTestFailure(a *fettlev1alpha1.Attempt) (failure string, isOnHost bool) {
	result := v.m.Status.GPUTest
	if !testsGPUs(a) || result == nil || result.Result != fettlev1alpha1.GPUTestFailed {
		return "", false
	}
	if len(result.GPUs) == 0 { // after a restore
		return result.Message, false
	}
	known := cmp.Or(v.Health.Host, &fettlev1alpha1.Host{}).Status.Faults
	for _, gpu := range result.GPUs {
		at := slices.IndexFunc(known, func(f fettlev1alpha1.HostFault) bool {
			return f.IsOpen() && f.Reason == gpu.Reason && f.Part == gpu.Address
		})
		isSilenced := at >= 0 && known[at].Silenced
		if gpu.Result == fettlev1alpha1.GPUTestFailed && !isSilenced {
			failure = result.Message
			isOnHost = isOnHost || at >= 0
		}
	}
	return failure, isOnHost
}

// gpuOutcome returns the outcome of the Maintenance's load test, or "" if it has had none.
func (v *view) gpuOutcome() fettlev1alpha1.GPUTestOutcome {
	if gpuTestOf(v.m) == nil || v.m.Status.GPUTest == nil {
		return ""
	}
	return v.m.Status.GPUTest.Result
}

// isFailedTest reports whether an attempt that has not passed counts as a failed active test. A load test has its own result, and the
// node may only have failed the health gate after it.
func (v *view) isFailedTest(a *fettlev1alpha1.Attempt) bool {
	onlyGateFailed := testsGPUs(a) && a.Result == fettlev1alpha1.AttemptNotVerified && v.gpuOutcome() != fettlev1alpha1.GPUTestFailed
	return isTest(a) && !onlyGateFailed
}

// endsUntested reports whether the only step of a Maintenance was the load test, and did not test every GPU.
func (v *view) endsUntested() bool {
	return OnlyTestsGPUs(v.m) && v.gpuOutcome() == fettlev1alpha1.GPUNotTested
}

// describeGPUTest returns the result of the load test of a node that has passed its verification, or "" if it has had none.
func (v *view) describeGPUTest() string {
	switch v.gpuOutcome() {
	case "":
		return ""
	case fettlev1alpha1.GPUTestFailed:
		return v.m.Status.GPUTest.Message + "; that fault is silenced"
	}
	return v.m.Status.GPUTest.Message
}

// passedResult returns the result and the message of an attempt whose node has passed the health gate.
func (v *view) passedResult(a *fettlev1alpha1.Attempt) (result, message string) {
	switch {
	case !testsGPUs(a):
		return fettlev1alpha1.AttemptSucceeded, ""
	case v.gpuOutcome() == fettlev1alpha1.GPUNotTested:
		return fettlev1alpha1.AttemptNotTested, v.describeGPUTest()
	}
	return fettlev1alpha1.AttemptSucceeded, v.describeGPUTest()
}

// concludeGPUTest ends a Maintenance whose only step is the load test, and whose node has passed the health gate.
func (v *view) concludeGPUTest() bool {
	switch v.gpuOutcome() {
	case fettlev1alpha1.GPUTestPassed:
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, Verified, v.describeGPUTest())
	case fettlev1alpha1.GPUTestFailed:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, FaultPersists, v.describeGPUTest())
	}
	return v.finish(fettlev1alpha1.MaintenanceCancelled, NotTested, cmp.Or(v.describeGPUTest(), "the GPUs were not tested"))
}
