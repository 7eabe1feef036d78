package fleet

import (
	"fmt"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// LastGPUTest returns the result of the latest load test of a host, or nil. host may be nil.
func LastGPUTest(host *fettlev1alpha1.Host) *fettlev1alpha1.GPUTestResult {
	if host == nil || host.Status.GPUTest == nil {
		return nil
	}
	return host.Status.GPUTest.Last
}

// DescribeGPUTest returns the outcome, the time and the message of a result, or "" for nil.
func DescribeGPUTest(r *fettlev1alpha1.GPUTestResult) string {
	if r == nil {
		return ""
	}
	return fmt.Sprintf("%s at %s%s", r.Result, Timestamp(r.Time.Time), Detail(r.Message))
}

// testsGPUs reports whether an attempt is the load test, as a step or in a verification.
func testsGPUs(a *fettlev1alpha1.Attempt) bool {
	return a.Action == fettlev1alpha1.StepTestGPUs || a.Action == fettlev1alpha1.StepVerifyGPUs
}
