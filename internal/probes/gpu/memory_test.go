package gpu_test

import (
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

func TestSRAMThreshold(t *testing.T) {
	a := newNVMLFixture(t, 550)
	file := filepath.Join(t.TempDir(), "baselines.json")
	for _, step := range []struct{ name, line, want string }{
		{"the call is not permitted", "nvmlDeviceGetSramEccErrorStatus 4", health.ReasonOK},
		{"the driver has another version of the call", "nvmlDeviceGetSramEccErrorStatus 25", health.ReasonOK},
		{"the call fails", "nvmlDeviceGetSramEccErrorStatus 999", gpu.GPUNotSampled},
		{"exceeded", "3.sram.exceeded 1", gpu.SRAMThresholdExceeded},
		{"that GPU stops responding", "3.* 15", gpu.SRAMThresholdExceeded},
		{"not exceeded", "3.sram.exceeded 0", health.ReasonOK},
	} {
		a.restartAgent(file, "one")
		a.setScenario(step.line)
		build[gpu.MemoryOptions](a.fixture, gpu.Memory, nil).expect(step.name, step.want, "")
	}
	a.env.Baselines.Close()
}

func TestMemoryCounts(t *testing.T) {
	a := newNVMLFixture(t, 550)
	for _, tc := range []struct {
		name  string
		lines []string
		want  string
	}{
		{"double-bit errors before the agent started", []string{"3.ecc.volatile 2"}, gpu.ECCErrors},
		{"double-bit errors before the last reset", []string{"3.ecc.aggregate 2", "3.remap.uncorrectable 1"}, health.ReasonOK},
		{"rows at the limit", []string{"3.remap.uncorrectable 512"}, gpu.TooManyRowsRemapped},
		{"rows below the limit", []string{"3.remap.uncorrectable 511", "3.remap.correctable 600"}, health.ReasonOK},
		{"pages at the limit", []string{"3.field.29 60", "3.field.30 3"}, gpu.TooManyRowsRemapped},
		{"pages below the limit", []string{"3.field.29 60", "3.field.30 2"}, health.ReasonOK},
		{"a storm of corrected errors", []string{"3.field.3 8589934592"}, gpu.CorrectedECCStorm},
		{"some corrected errors, and a storm long ago", []string{"3.field.3 5000", "3.field.5 8589934592"}, health.ReasonOK},
	} {
		a.setScenario(tc.lines...)
		c := build[gpu.MemoryOptions](a.fixture, gpu.Memory, nil)
		c.expect(tc.name, tc.want, "")
		if tc.want != health.ReasonOK {
			c.expectSubjects("0000:61:00.0")
		}
	}
}

func TestNewGPUInheritsNoErrors(t *testing.T) {
	a := newNVMLFixture(t, 550)
	a.env.Replacements = &probes.Replacements{}
	memory := build[gpu.MemoryOptions](a.fixture, gpu.Memory, nil)
	links := build[gpu.NVLinkOptions](a.fixture, gpu.NVLink, nil)
	a.setScenario()
	links.expect("at first", health.ReasonOK, "")
	for _, scenario := range [][]string{{"3.sram.exceeded 1", "3.field.162 9"}, nil} {
		a.setScenario(scenario...)
		links.expect("the old GPU", gpu.NVLinkRecovering, "")
		memory.expect("the old GPU", gpu.SRAMThresholdExceeded, "")
	}
	a.env.Replacements.Add("0000:61:00.0")
	links.expect("the new GPU", health.ReasonOK, "")
	memory.expect("the new GPU", health.ReasonOK, "")
}

func TestRepairsWithSpares(t *testing.T) {
	a := newNVMLFixture(t, 570)
	file := filepath.Join(t.TempDir(), "baselines.json")
	for _, step := range []struct{ name, line, want string }{
		{"the call fails", "nvmlDeviceGetRepairStatus 999", health.ReasonOK},
		{"a memory channel waits", "3.repair.channel 1", gpu.GPURepairPending},
		{"a processing unit waits", "3.repair.tpc 1", gpu.GPURepairPending},
		{"no spare is left", "3.unrepairable 1", gpu.GPUMemoryUnrepairable},
		{"that GPU stops responding", "3.* 15", gpu.GPUMemoryUnrepairable},
		{"sound memory", "3.unrepairable 0", health.ReasonOK},
	} {
		a.restartAgent(file, "one")
		a.setScenario("3.repair.channel 0", "3.repair.tpc 0", step.line)
		build[gpu.MemoryOptions](a.fixture, gpu.Memory, nil).expect(step.name, step.want, "")
	}
	a.env.Baselines.Close()
}
