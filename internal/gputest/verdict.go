package gputest

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/text"
)

// Reasons of a TestedGPU, which the check gpu-load-test reports.
const (
	ReasonFailed       = "GPUTestFailed"
	ReasonSlow         = "GPUSlow"
	ReasonUnlikeOthers = "GPUUnlikeOthers"
)

// Limits of the CRD.
const maxGPUMessage, maxMessage, maxGPUs = 200, 512, 32

func (g *gpu) set(result fettlev1alpha1.GPUTestOutcome, reason, message string) {
	g.Result = result
	g.Reason = reason
	g.Message = text.Truncate(message, maxGPUMessage)
}

func (g *gpu) skip(why string) { g.set(fettlev1alpha1.GPUNotTested, "", why) }

func (g *gpu) fail(reason, cause, message string) {
	g.set(fettlev1alpha1.GPUTestFailed, reason, message)
	g.cause = cause
}

// record takes the report of a GPU's own load.
func (g *gpu) record(report protocol.CUDAReport) {
	g.Figures = fettlev1alpha1.GPUFigures(report.Figures)
	g.checksums = report.Checksums
	switch f := report.Failure; {
	case f == nil:
	case blamesGPU(f):
		g.fail(ReasonFailed, fmt.Sprint(f.Kind, f.Phase, f.Code), f.String())
	default:
		g.skip(f.String())
	}
}

// blamesGPU reports whether a failure is the GPU's. A hang or an unknown error during the set-up can also be the driver's or the test's.
func blamesGPU(f *protocol.CUDAFailure) bool {
	if f.Kind == protocol.CUDAWrongData || f.Code.IsOfGPU() {
		return true
	}
	return f.Phase != "" && (f.Kind == protocol.CUDAHang || f.Code == protocol.CUDAUnknown)
}

// addNewFaults fails the GPUs on which another check has found a fault of the hardware during the test, such as an Xid.
func addNewFaults(gpus []*gpu, before, after []fettlev1alpha1.HostFault) {
	for _, f := range after {
		isOld := slices.ContainsFunc(before, func(old fettlev1alpha1.HostFault) bool { return old.Reason == f.Reason && old.Part == f.Part })
		if isOld || !f.Class.OfHardware() {
			continue
		}
		for _, g := range gpus {
			isAffected := f.Part == g.Address || f.Part == "" && strings.HasPrefix(f.Check, "gpu-")
			if isAffected && g.Result != fettlev1alpha1.GPUTestFailed {
				g.fail(f.Reason, f.Reason, "the check "+f.Check+" has found "+f.Describe()+" during the test")
			}
		}
	}
}

// excuseCommonFailure blames no GPU if all of several have failed in the same way. The driver, the host or the test is then the cause.
func excuseCommonFailure(gpus []*gpu) {
	differs := func(g *gpu) bool { return g.Result != fettlev1alpha1.GPUTestFailed || g.cause != gpus[0].cause }
	if len(gpus) < 2 || slices.ContainsFunc(gpus, differs) {
		return
	}
	why := "all GPUs have failed in the same way: " + gpus[0].Message
	for _, g := range gpus {
		g.skip(why)
	}
}

// summarize returns the result of a test. err is why it could not start, or nil.
func summarize(gpus []*gpu, err error, now metav1.Time) fettlev1alpha1.GPUTestResult {
	result := fettlev1alpha1.GPUTestResult{Result: fettlev1alpha1.GPUNotTested, Time: now}
	if err != nil {
		cause, _, _ := strings.Cut(err.Error(), "\n")
		result.Message = text.Truncate("the GPUs were not tested: "+cause, maxMessage)
		return result
	}
	byResult := map[fettlev1alpha1.GPUTestOutcome][]*gpu{}
	for _, g := range gpus {
		byResult[g.Result] = append(byResult[g.Result], g)
	}
	for _, g := range gpus[:min(len(gpus), maxGPUs)] {
		result.GPUs = append(result.GPUs, g.TestedGPU)
	}
	verb := "not tested"
	switch {
	case len(byResult[fettlev1alpha1.GPUTestFailed]) > 0:
		result.Result = fettlev1alpha1.GPUTestFailed
		verb = "failed the load test"
	case len(byResult[fettlev1alpha1.GPUNotTested]) == 0:
		result.Result = fettlev1alpha1.GPUTestPassed
		verb = "passed the load test"
	}
	message := fmt.Sprintf("%d of %s %s", len(byResult[result.Result]), countGPUs(len(gpus)), verb)
	if result.Result != fettlev1alpha1.GPUTestPassed {
		message += text.Prefixed(": ", describe(byResult[result.Result]))
	}
	result.Message = text.Truncate(message+text.Prefixed("; unlike the other GPUs: ", describe(byResult[fettlev1alpha1.GPUTestPassed])), maxMessage)
	return result
}

// describe lists the messages of GPUs, each once.
func describe(gpus []*gpu) string {
	var messages []string
	addresses := map[string][]string{}
	for _, g := range gpus {
		if g.Message != "" && addresses[g.Message] == nil {
			messages = append(messages, g.Message)
		}
		addresses[g.Message] = append(addresses[g.Message], g.Address)
	}
	for i, message := range messages {
		if len(gpus) == 1 || len(addresses[message]) < len(gpus) {
			messages[i] = strings.Join(addresses[message], ", ") + " (" + message + ")"
		}
	}
	return strings.Join(messages, "; ")
}

func countGPUs(n int) string {
	if n == 1 {
		return "1 GPU"
	}
	return fmt.Sprintf("%d GPUs", n)
}
