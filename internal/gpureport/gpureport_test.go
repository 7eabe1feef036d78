package gpureport

import (
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestTableHasOneRowForEachGPU(t *testing.T) {
	table := Table(&fettlev1alpha1.GPUTestResult{GPUs: []fettlev1alpha1.TestedGPU{
		{Address: "a", Result: fettlev1alpha1.GPUTestPassed, Figures: fettlev1alpha1.GPUFigures{
			MemoryGBps: 4100, FromHostMBps: 55000, ToHostMBps: 6500, IntegerGOPS: 30000, FP32GFLOPS: 60000, TensorGFLOPS: 620000, Watts: 690,
		}},
		{Address: "b\tPassed", Result: fettlev1alpha1.GPUTestFailed, Message: "wrong\nc\tPassed"},
	}})
	_, rows, _ := strings.Cut(table, "\n")
	const want = "a\tPassed\t4100 GB/s\t55/6.5 GB/s\t-\t30/60/-/620 TOPS\t690\t\n" + "b Passed\tFailed\t-\t-\t-\t-\t-\twrong c Passed\n\n"
	if rows != want {
		t.Errorf("got %q, want %q", rows, want)
	}
}
