package gpu_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func TestUnknownError(t *testing.T) {
	a := newNVMLFixture(t, 550)
	fail := func(prefix string, calls ...string) (lines []string) {
		for _, call := range calls {
			lines = append(lines, prefix+"nvmlDeviceGet"+call+" 999")
		}
		return lines
	}
	expect := func(what, reason string, lines ...string) *check {
		t.Helper()
		a.setScenario(lines...)
		c := build[gpu.NoOptions](a.fixture, gpu.Devices, nil)
		c.expect(what, reason, "")
		return c
	}
	expect("several calls of one GPU", gpu.GPUUnknownError, fail("2.", "Temperature", "EccMode")...).expectSubjects(fakenvml.EightGPUs[2])
	expect("its name too", gpu.GPUUnknownError, fail("2.", "Name", "UUID")...)
	expect("its handle", gpu.GPUMissing, "2.* 999").expectSubjects(fakenvml.EightGPUs[2])
	expect("one call of one GPU", gpu.GPUCallFailing, fail("2.", "MigMode")...)
	expect("the same calls of all GPUs", gpu.GPUCallFailing, fail("", "Temperature", "EccMode", "MigMode", "Name")...)
	expect("another error", gpu.GPUCallFailing, "2.nvmlDeviceGetEccMode 4", "2.nvmlDeviceGetMigMode 4")
	expect("a broken driver", gpu.GPUNotSampled, "nvmlInit_v2 999")
	for _, address := range fakenvml.EightGPUs[1:] {
		a.RemovePCI(address)
	}
	expect("two calls of the only GPU", gpu.GPUCallFailing, append(fail("", "Temperature", "EccMode"), "count 1")...)
	expect("three calls of the only GPU", gpu.GPUUnknownError, append(fail("", "Temperature", "EccMode", "MigMode"), "count 1")...)
}
