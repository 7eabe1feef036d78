//go:build cgo

package sampler_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/NVIDIA/go-nvml/pkg/nvml"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/dgxa100"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/dgxb200"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/dgxh100"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/dgxh200"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/server"

	wire "github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/host/nvidia/sampler"
)

// completeMock makes the calls that the mock lacks return "not supported", and gives each GPU a PCI address.
func completeMock(s *server.Server) *server.Server {
	// The versioned fabric call cannot be mocked, because it calls the real library.
	s.LookupSymbolFunc = func(symbol string) error {
		if symbol == "nvmlDeviceGetGpuFabricInfoV" {
			return errors.New("undefined")
		}
		return nil
	}
	for i, device := range s.Devices {
		d := device.(*server.Device)
		const no = nvml.ERROR_NOT_SUPPORTED
		d.GetPciInfoFunc = func() (nvml.PciInfo, nvml.Return) {
			return nvml.PciInfo{Domain: 1, Bus: uint32(0x10 + i)}, nvml.SUCCESS
		}
		d.GetPersistenceModeFunc = func() (nvml.EnableState, nvml.Return) { return nvml.FEATURE_ENABLED, nvml.SUCCESS }
		d.GetEccModeFunc = func() (nvml.EnableState, nvml.EnableState, nvml.Return) { return 0, 0, no }
		d.GetRemappedRowsFunc = func() (int, int, bool, bool, nvml.Return) { return 0, 0, false, false, no }
		d.GetRetiredPagesPendingStatusFunc = func() (nvml.EnableState, nvml.Return) { return 0, no }
		d.GetSramEccErrorStatusFunc = func() (nvml.EccSramErrorStatus, nvml.Return) { return nvml.EccSramErrorStatus{}, no }
		d.GetRepairStatusFunc = func() (nvml.RepairStatus, nvml.Return) { return nvml.RepairStatus{}, no }
		d.GetUnrepairableMemoryFlag_v1Func = func() (nvml.UnrepairableMemoryStatus_v1, nvml.Return) { return nvml.UnrepairableMemoryStatus_v1{}, no }
		d.GetSerialFunc = func() (string, nvml.Return) { return "", no }
		d.GetPlatformInfoFunc = func() (nvml.PlatformInfo, nvml.Return) { return nvml.PlatformInfo{}, no }
		d.GetGridLicensableFeaturesFunc = func() (nvml.GridLicensableFeatures, nvml.Return) { return nvml.GridLicensableFeatures{}, no }
		d.GetModuleIdFunc = func() (int, nvml.Return) { return 0, no }
		d.GetVbiosVersionFunc = func() (string, nvml.Return) { return "", no }
		d.GetNvLinkStateFunc = func(int) (nvml.EnableState, nvml.Return) { return 0, no }
		d.GetFieldValuesFunc = func([]nvml.FieldValue) nvml.Return { return no }
		d.GetCurrentClocksEventReasonsFunc = func() (uint64, nvml.Return) { return 0, no }
		d.GetGpuFabricInfoFunc = func() (nvml.GpuFabricInfo, nvml.Return) { return nvml.GpuFabricInfo{}, no }
		d.GetTemperatureFunc = func(nvml.TemperatureSensors) (uint32, nvml.Return) { return 0, no }
		d.GetTemperatureThresholdFunc = func(nvml.TemperatureThresholds) (uint32, nvml.Return) { return 0, no }
		d.GetMarginTemperatureFunc = func() (nvml.MarginTemperature, nvml.Return) { return nvml.MarginTemperature{}, no }
		d.GetComputeRunningProcessesFunc = func() ([]nvml.ProcessInfo, nvml.Return) { return nil, no }
	}
	return s
}

func sampleOf(s *server.Server) (wire.Sample, []string) {
	var steps []string
	return sampler.New(s, func() error { return nil }, func(step string) { steps = append(steps, step) }).Sample(), steps
}

func TestSampleDGXModels(t *testing.T) {
	for name, made := range map[string]*server.Server{"A100": dgxa100.New(), "H100": dgxh100.New(), "H200": dgxh200.New(), "B200": dgxb200.New()} {
		sample, steps := sampleOf(completeMock(made))
		if sample.Failed != nil || len(sample.Devices) != 8 || sample.Driver != made.DriverVersion {
			t.Errorf("%s: %+v", name, sample)
			continue
		}
		for i, d := range sample.Devices {
			if len(d.Failures) > 0 || d.PCI != fmt.Sprintf("0001:%02x:00.0", 0x10+i) || !strings.Contains(d.Name, name) || d.UUID == "" || d.MIG == nil || d.MIG.Enabled ||
				d.ECC != nil || d.RemappedRows != nil || d.Links != nil || d.Temperature != nil || d.RecoveryAction != nil {
				t.Errorf("%s: %+v", name, d)
			}
		}
		if steps[0] != "dlopen" || steps[1] != "nvmlInit_v2" || !slices.Contains(steps, "nvmlDeviceGetMigMode of 0001:13:00.0") {
			t.Errorf("%s: steps %q", name, steps)
		}
	}
}

func TestEveryCallMayFail(t *testing.T) {
	for _, code := range []nvml.Return{nvml.ERROR_UNKNOWN, nvml.ERROR_GPU_IS_LOST, nvml.ERROR_RESET_REQUIRED, nvml.ERROR_NO_PERMISSION} {
		var d *server.Device
		for name, fail := range map[string]func(){
			"nvmlDeviceGetUUID":            func() { d.GetUUIDFunc = func() (string, nvml.Return) { return "", code } },
			"nvmlDeviceGetPersistenceMode": func() { d.GetPersistenceModeFunc = func() (nvml.EnableState, nvml.Return) { return 0, code } },
			"nvmlDeviceGetEccMode": func() {
				d.GetEccModeFunc = func() (nvml.EnableState, nvml.EnableState, nvml.Return) { return 0, 0, code }
			},
			"nvmlDeviceGetRemappedRows": func() {
				d.GetRemappedRowsFunc = func() (int, int, bool, bool, nvml.Return) { return 0, 0, true, true, code }
			},
			"nvmlDeviceGetRetiredPagesPendingStatus": func() { d.GetRetiredPagesPendingStatusFunc = func() (nvml.EnableState, nvml.Return) { return 1, code } },
			"nvmlDeviceGetNvLinkState":               func() { d.GetNvLinkStateFunc = func(int) (nvml.EnableState, nvml.Return) { return 0, code } },
			"nvmlDeviceGetFieldValues":               func() { d.GetFieldValuesFunc = func([]nvml.FieldValue) nvml.Return { return code } },
			"nvmlDeviceGetCurrentClocksEventReasons": func() { d.GetCurrentClocksEventReasonsFunc = func() (uint64, nvml.Return) { return 8, code } },
			"nvmlDeviceGetTemperature":               func() { d.GetTemperatureFunc = func(nvml.TemperatureSensors) (uint32, nvml.Return) { return 99, code } },
			"nvmlDeviceGetComputeRunningProcesses_v3": func() {
				d.GetComputeRunningProcessesFunc = func() ([]nvml.ProcessInfo, nvml.Return) { return nil, code }
			},
			"nvmlDeviceGetMarginTemperature": func() {
				d.GetMarginTemperatureFunc = func() (nvml.MarginTemperature, nvml.Return) { return nvml.MarginTemperature{}, code }
			},
			"nvmlDeviceGetMigMode": func() { d.GetMigModeFunc = func() (int, int, nvml.Return) { return 1, 1, code } },
		} {
			s := completeMock(dgxh100.New())
			d = s.Devices[3].(*server.Device)
			fail()
			sample, _ := sampleOf(s)
			got := sample.Devices[3]
			if !slices.Equal(got.Failures, []wire.Failure{{Call: name, Code: wire.Code(code)}}) {
				t.Errorf("%s fails with %d: %+v", name, code, got.Failures)
			}
			if got.RemappedRows != nil || got.RetirementPending != nil || got.ClockReasons != nil || got.Temperature != nil {
				t.Errorf("%s fails with %d: %+v", name, code, got)
			}
			for _, other := range slices.Delete(slices.Clone(sample.Devices), 3, 4) {
				if len(other.Failures) > 0 {
					t.Errorf("%s fails with %d: another GPU has %+v", name, code, other.Failures)
				}
			}
		}
	}
}

func TestSerialAndModuleIDAreOptional(t *testing.T) {
	s := completeMock(dgxh100.New())
	for i, code := range []nvml.Return{nvml.SUCCESS, nvml.ERROR_UNKNOWN} {
		d := s.Devices[i].(*server.Device)
		d.GetSerialFunc = func() (string, nvml.Return) { return "1650000000007", code }
		d.GetModuleIdFunc = func() (int, nvml.Return) { return 7, code }
	}
	sample, _ := sampleOf(s)
	if d := sample.Devices[0]; d.Serial != "1650000000007" || d.ModuleID != 7 {
		t.Errorf("after successful calls: %+v", d)
	}
	if d := sample.Devices[1]; d.Serial != "" || d.ModuleID != 0 || len(d.Failures) > 0 {
		t.Errorf("after failed calls: %+v", d)
	}
}

func TestUnreadableRecoveryActionIsFailure(t *testing.T) {
	s := completeMock(dgxh100.New())
	s.Devices[0].(*server.Device).GetFieldValuesFunc = func(queried []nvml.FieldValue) nvml.Return {
		for i := range queried {
			queried[i].NvmlReturn = uint32(nvml.ERROR_TIMEOUT)
		}
		return nvml.SUCCESS
	}
	if sample, _ := sampleOf(s); !slices.Equal(sample.Devices[0].Failures, []wire.Failure{{Call: "nvmlDeviceGetFieldValues", Code: wire.Timeout}}) {
		t.Errorf("%+v", sample.Devices[0].Failures)
	}
}

func TestIncompleteLinkCountersAreOmitted(t *testing.T) {
	s := completeMock(dgxh100.New())
	for i, code := range []nvml.Return{nvml.ERROR_NOT_SUPPORTED, nvml.ERROR_TIMEOUT} {
		s.Devices[i].(*server.Device).GetFieldValuesFunc = func(queried []nvml.FieldValue) nvml.Return {
			queried[len(queried)-1].NvmlReturn = uint32(code)
			return nvml.SUCCESS
		}
	}
	if sample, _ := sampleOf(s); sample.Devices[0].LinkErrors == nil || sample.Devices[1].LinkErrors != nil {
		t.Errorf("got %+v with an unsupported counter, and %+v after a timeout", sample.Devices[0].LinkErrors, sample.Devices[1].LinkErrors)
	}
}

func TestUnsupportedLinkDoesNotHideLaterLinks(t *testing.T) {
	s := completeMock(dgxh100.New())
	s.Devices[0].(*server.Device).GetNvLinkStateFunc = func(link int) (nvml.EnableState, nvml.Return) {
		if link == 1 || link == 3 {
			return nvml.FEATURE_ENABLED, nvml.SUCCESS
		}
		return 0, nvml.ERROR_NOT_SUPPORTED
	}
	sample, _ := sampleOf(s)
	if d := sample.Devices[0]; !slices.Equal(d.Links, []bool{false, true, false, true}) || d.LinksUnsupported != 2 {
		t.Errorf("got links %v with %d unsupported", d.Links, d.LinksUnsupported)
	}
}

func TestInitIsRetriedAfterFailure(t *testing.T) {
	s := completeMock(dgxh100.New())
	inits := 0
	s.InitFunc = func() nvml.Return {
		if inits++; inits == 1 {
			return nvml.ERROR_DRIVER_NOT_LOADED
		}
		return nvml.SUCCESS
	}
	shutdowns := 0
	s.ShutdownFunc = func() nvml.Return { shutdowns++; return nvml.SUCCESS }
	one := sampler.New(s, func() error { return nil }, func(string) {})
	if sample := one.Sample(); sample.Failed == nil || sample.Failed.Code != wire.DriverNotLoaded {
		t.Errorf("%+v", sample.Failed)
	}
	one.Close()
	if shutdowns != 0 {
		t.Error("Shutdown was called without a successful Init")
	}
	for range 2 {
		if sample := one.Sample(); sample.Failed != nil {
			t.Errorf("%+v", sample.Failed)
		}
	}
	one.Close()
	if inits != 2 || shutdowns != 1 {
		t.Errorf("got %d Init and %d Shutdown calls, want 2 and 1", inits, shutdowns)
	}
}
