package evidence

import (
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

const (
	lostGPU, otherGPU, card, lostCard = "0000:1b:00.0", "0000:43:00.0", "0000:73:00.0", "0000:74:00.0"

	gpuLine  = "[9000.000000] NVRM: Xid (PCI:0000:1B:00): 79, GPU has fallen off the bus."
	cardLine = "[9001.000000] mlx5_core 0000:73:00.0: Port module event: module 0, Cable unplugged"
	dmesg    = "[1.000000] pci 0000:1b:00.0: BAR 0 assigned\n" + gpuLine + "\n" + cardLine + "\n" +
		"[9002.000000] NVRM: Xid (PCI:0000:1B:00): 79, GPU has fallen off the bus.\n"
)

func hardware() *fettlev1alpha1.HostHardware {
	type devices = []fettlev1alpha1.HostDevice
	return &fettlev1alpha1.HostHardware{
		GPUs:      []fettlev1alpha1.DeviceGroup{{Devices: devices{{Address: lostGPU, State: fettlev1alpha1.DeviceMissing}, {Address: otherGPU}}}},
		RDMACards: []fettlev1alpha1.DeviceGroup{{Devices: devices{{Address: card, Name: "mlx5_3"}, {Address: lostCard, State: fettlev1alpha1.DeviceMissing}}}},
	}
}

// runOnce starts an agent's probe on a state directory, and has its check return found.
func runOnce(t *testing.T, dir, log string, kind probes.Kind, found health.Result) (got health.Result) {
	synctest.Test(t, func(t *testing.T) {
		saved, err := kmsg.ReadSaved(strings.NewReader(log))
		if err != nil {
			t.Fatal(err)
		}
		quiet := slog.New(slog.DiscardHandler)
		s := Sources{Hardware: hardware, KernelLog: kmsg.Replay(saved, quiet), Baselines: baselines.Open(filepath.Join(dir, "b"), "boot", quiet)}
		defer s.Baselines.Close()
		got = s.Wrap(kind.Name, kind.Reasons, probes.Func(func(context.Context) health.Result { return found })).Run(t.Context())
	})
	return got
}

func TestFaultsGetTheirPartsAndLines(t *testing.T) {
	for name, tc := range map[string]struct {
		kind                                    probes.Kind
		reason, subject, wantSubject, wantLines string
	}{
		"a lost GPU":                {gpu.Devices, gpu.GPULost, lostGPU, lostGPU, gpuLine},
		"a second lost GPU":         {gpu.Devices, gpu.GPULost, otherGPU, otherGPU, ""},
		"a configured count":        {gpu.PCI, gpu.GPUMissing, "", lostGPU, gpuLine},
		"a renumbered bus":          {gpu.PCI, gpu.GPUCountLow, "0000:df:00.0", lostGPU, gpuLine},
		"a port":                    {gpu.InfiniBand, gpu.InfiniBandPortLost, "mlx5_3/1", "mlx5_3/1", cardLine},
		"a count of ports":          {gpu.InfiniBand, gpu.InfiniBandPortsMissing, "", lostCard, ""},
		"a fault that is no loss":   {gpu.NVML, gpu.NVMLHung, "", "", ""},
		"a finding for information": {gpu.Devices, gpu.GPUCallFailing, lostGPU, lostGPU, ""},
	} {
		got := runOnce(t, t.TempDir(), dmesg, tc.kind, probes.ResultFor(tc.kind.Reasons, tc.reason, "").About(tc.subject))
		if string(got.Subjects) != tc.wantSubject || string(got.KernelLog) != tc.wantLines {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestLinesLastAsLongAsTheirFault(t *testing.T) {
	const later = "[9100.000000] NVRM: GPU 0000:1b:00.0: RmInitAdapter failed!"
	dir := t.TempDir()
	lost := probes.ResultFor(gpu.Devices.Reasons, gpu.GPULost, "").About(lostGPU)
	for _, step := range []struct {
		name, log string
		found     health.Result
		want      health.KernelLog
	}{
		{"before the driver logs", cardLine, lost, ""},
		{"afterwards", dmesg, lost, gpuLine},
		{"when the line was overwritten", later, lost, gpuLine},
		{"after the recovery", later, probes.OK(""), ""},
		{"the next fault", later, lost, later},
	} {
		if got := runOnce(t, dir, step.log, gpu.Devices, step.found); got.KernelLog != step.want {
			t.Errorf("%s: got %q, want %q", step.name, got.KernelLog, step.want)
		}
	}
}
