package xid

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

func TestRemappingOfAGPUThatHidesItsRows(t *testing.T) {
	const mig, rows = "0.mig 1", "0.remap.correctable 0\n0.remap.uncorrectable 0\n0.remap.pending 0\n0.remap.failed 0"
	for name, tc := range map[string]struct {
		code       int
		nvml, want string
	}{
		"a failure under MIG":            {64, mig, Fatal},
		"a pending one under MIG":        {63, mig, gpu.RowRemapPending},
		"a failure that NVML reports":    {64, rows, ResetRequired},
		"a pending one that NVML does":   {63, rows, health.ReasonOK},
		"a GPU that retires pages":       {63, "0.retired.pending 1", health.ReasonOK},
		"the call for the rows fails":    {63, "0.nvmlDeviceGetRemappedRows 999", health.ReasonOK},
		"a failure while NVML is broken": {64, "nvmlInit_v2 999", ResetRequired},
	} {
		t.Run(name, func(t *testing.T) {
			h := newNVMLHost(t)
			h.Add(tc.nvml)
			h.expect(t.Context(), tc.want, xid(tc.code, "x"))
		})
	}
}

func TestFailedRemappingUnderMIGCountsAfterTheGPUIsLost(t *testing.T) {
	h := newNVMLHost(t)
	h.env.Baselines = baselines.Open(filepath.Join(t.TempDir(), "baselines.json"), "boot", slog.New(slog.DiscardHandler))
	defer h.env.Baselines.Close()
	h.Add("0.mig 1")
	h.env.NVIDIA.Sample(t.Context(), 0)
	h.expect(t.Context(), health.ReasonOK)
	h.Add("0.nvmlDeviceGetUUID 15")
	h.env.NVIDIA.Sample(t.Context(), 0)
	if got := h.expect(t.Context(), Fatal, xid(64, "x")); !xidReasons.Find(got.Reason).OutlivesReboot || got.Occurrences == "" {
		t.Errorf("a reboot would end %+v", got)
	}
}
