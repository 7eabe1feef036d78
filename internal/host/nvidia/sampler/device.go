//go:build cgo

package sampler

import (
	"fmt"
	"strings"

	"github.com/NVIDIA/go-nvml/pkg/nvml"

	wire "github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// readAll reads all properties of the device.
func (r *deviceReader) readAll() {
	r.readIdentity()
	r.readPartIdentity()
	r.readMemory()
	r.readSRAM()
	r.readRepairs()
	r.readLinks()
	r.readFields()
	r.readFabric()
	r.readClocks()
	r.readLicence()
	r.readTemperatures()
	r.readMIG()
	r.readProcesses()
}

func (r *deviceReader) readIdentity() {
	r.try(func() (ret nvml.Return) { r.UUID, ret = r.handle.GetUUID(); return ret }, "nvmlDeviceGetUUID")
	r.try(func() (ret nvml.Return) { r.Name, ret = r.handle.GetName(); return ret }, "nvmlDeviceGetName")
	r.try(func() (ret nvml.Return) {
		r.VBIOS, ret = r.handle.GetVbiosVersion()
		return unsupportedIfRejected(ret)
	}, "nvmlDeviceGetVbiosVersion")
	var mode nvml.EnableState
	if r.try(func() (ret nvml.Return) { mode, ret = r.handle.GetPersistenceMode(); return ret }, "nvmlDeviceGetPersistenceMode") {
		r.Persistence = new(mode == nvml.FEATURE_ENABLED)
	}
}

// readPartIdentity reads the values that only help to find the part. A failure is not a fault of the GPU.
func (r *deviceReader) readPartIdentity() {
	var serial string
	if r.tryOptional(func() (ret nvml.Return) { serial, ret = r.handle.GetSerial(); return ret }, "nvmlDeviceGetSerial") {
		r.Serial = serial
	}
	var module int
	if r.tryOptional(func() (ret nvml.Return) { module, ret = r.handle.GetModuleId(); return ret }, "nvmlDeviceGetModuleId") {
		r.ModuleID = module
	}
	var platform nvml.PlatformInfo
	if r.tryOptional(func() (ret nvml.Return) { platform, ret = r.handle.GetPlatformInfo(); return ret }, "nvmlDeviceGetPlatformInfo") {
		chassis, _, _ := strings.Cut(string(platform.ChassisSerialNumber[:]), "\x00")
		r.Platform = wire.Platform{Chassis: chassis, Tray: platform.TrayIndex, Slot: platform.SlotNumber}
	}
}

func (r *deviceReader) readMemory() {
	var ecc, nextECC nvml.EnableState
	if r.try(func() (ret nvml.Return) { ecc, nextECC, ret = r.handle.GetEccMode(); return ret }, "nvmlDeviceGetEccMode") {
		r.ECC = &wire.ECC{Enabled: ecc == nvml.FEATURE_ENABLED, ChangePending: ecc != nextECC}
		r.ECC.Volatile = r.readECCErrors(nvml.MEMORY_ERROR_TYPE_UNCORRECTED, nvml.VOLATILE_ECC)
		r.ECC.Aggregate = r.readECCErrors(nvml.MEMORY_ERROR_TYPE_UNCORRECTED, nvml.AGGREGATE_ECC)
		if corrected := r.readECCErrors(nvml.MEMORY_ERROR_TYPE_CORRECTED, nvml.VOLATILE_ECC); corrected != nil {
			r.ECC.Corrected = *corrected
		}
	}
	var rows wire.RemappedRows
	if r.try(func() (ret nvml.Return) {
		rows.Correctable, rows.Uncorrectable, rows.Pending, rows.Failed, ret = r.handle.GetRemappedRows()
		return ret
	}, "nvmlDeviceGetRemappedRows") {
		r.RemappedRows = &rows
	}
	var pending nvml.EnableState
	if r.try(func() (ret nvml.Return) { pending, ret = r.handle.GetRetiredPagesPendingStatus(); return ret }, "nvmlDeviceGetRetiredPagesPendingStatus") {
		r.RetirementPending = new(pending == nvml.FEATURE_ENABLED)
	}
}

func (r *deviceReader) readSRAM() {
	var status nvml.EccSramErrorStatus
	if r.try(func() (ret nvml.Return) {
		status, ret = r.handle.GetSramEccErrorStatus()
		return unsupportedIfRejected(ret)
	}, "nvmlDeviceGetSramEccErrorStatus") {
		r.SRAMThresholdExceeded = new(status.BThresholdExceeded != 0)
	}
}

// readRepairs makes calls that only recent drivers and GPUs support. A failure is not a fault of the GPU.
func (r *deviceReader) readRepairs() {
	var repair nvml.RepairStatus
	if r.tryOptional(func() (ret nvml.Return) { repair, ret = r.handle.GetRepairStatus(); return ret }, "nvmlDeviceGetRepairStatus") {
		r.RepairPending = repair.BChannelRepairPending != 0 || repair.BTpcRepairPending != 0
	}
	var memory nvml.UnrepairableMemoryStatus_v1
	if r.tryOptional(func() (ret nvml.Return) { memory, ret = r.handle.GetUnrepairableMemoryFlag_v1(); return ret }, "nvmlDeviceGetUnrepairableMemoryFlag_v1") {
		r.MemoryUnrepairable = new(memory.BUnrepairableMemory != 0)
	}
}

// unsupportedIfRejected is for calls that need more privileges than the others, or another version of their argument.
// Neither is a fault of the GPU.
func unsupportedIfRejected(ret nvml.Return) nvml.Return {
	switch ret {
	case nvml.ERROR_NO_PERMISSION, nvml.ERROR_ARGUMENT_VERSION_MISMATCH, nvml.ERROR_INVALID_ARGUMENT:
		return nvml.ERROR_NOT_SUPPORTED
	default:
		return ret
	}
}

func (r *deviceReader) readECCErrors(kind nvml.MemoryErrorType, since nvml.EccCounterType) *uint64 {
	var n uint64
	if r.ECC.Enabled && r.try(func() (ret nvml.Return) {
		n, ret = r.handle.GetTotalEccErrors(kind, since)
		return ret
	}, "nvmlDeviceGetTotalEccErrors") {
		return &n
	}
	return nil
}

// readLinks queries the links in order. It continues past a link that is not supported.
func (r *deviceReader) readLinks() {
	for link := range nvml.NVLINK_MAX_LINKS {
		var state nvml.EnableState
		var status nvml.Return
		ok := r.try(func() nvml.Return {
			if state, status = r.handle.GetNvLinkState(link); status == nvml.ERROR_INVALID_ARGUMENT {
				return nvml.ERROR_NOT_SUPPORTED // the link does not exist
			}
			return status
		}, "nvmlDeviceGetNvLinkState")
		switch {
		case ok:
			unsupported := link - len(r.Links)
			r.LinksUnsupported += unsupported
			r.Links = append(append(r.Links, make([]bool, unsupported)...), state == nvml.FEATURE_ENABLED)
		case status != nvml.ERROR_NOT_SUPPORTED:
			return
		}
	}
}

// readFabric reads version 2 of the fabric info. Drivers before 550 have only version 1, which has no health mask.
func (r *deviceReader) readFabric() {
	const symbol = "nvmlDeviceGetGpuFabricInfoV"
	var info nvml.GpuFabricInfo_v2
	if r.try(func() (ret nvml.Return) {
		if info, ret = r.handle.GetGpuFabricInfoV().V2(); ret == nvml.ERROR_ARGUMENT_VERSION_MISMATCH {
			ret = nvml.ERROR_NOT_SUPPORTED
		}
		return ret
	}, symbol) {
		r.Fabric = &wire.Fabric{State: wire.FabricState(info.State), Status: wire.Code(info.Status), Health: wire.FabricHealth(info.HealthMask)}
		r.Fabric.Clique = cliqueName(info.ClusterUuid, info.CliqueId)
	}
	var old nvml.GpuFabricInfo
	if !r.s.has(symbol) && r.try(func() (ret nvml.Return) { old, ret = r.handle.GetGpuFabricInfo(); return ret }, "nvmlDeviceGetGpuFabricInfo") {
		r.Fabric = &wire.Fabric{State: wire.FabricState(old.State), Status: wire.Code(old.Status), Clique: cliqueName(old.ClusterUuid, old.CliqueId)}
	}
}

// cliqueName returns wire.Fabric.Clique.
func cliqueName(cluster [16]byte, id uint32) string {
	if cluster == [16]byte{} {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x.%d", cluster[:4], cluster[4:6], cluster[6:8], cluster[8:10], cluster[10:], id)
}

// readClocks falls back to the function name of drivers before 535 if the current one is missing.
func (r *deviceReader) readClocks() {
	var reasons uint64
	queried := r.try(func() (ret nvml.Return) { reasons, ret = r.handle.GetCurrentClocksEventReasons(); return ret }, "nvmlDeviceGetCurrentClocksEventReasons") ||
		!r.s.has("nvmlDeviceGetCurrentClocksEventReasons") &&
			r.try(func() (ret nvml.Return) { reasons, ret = r.handle.GetCurrentClocksThrottleReasons(); return ret }, "nvmlDeviceGetCurrentClocksThrottleReasons")
	if queried {
		r.ClockReasons = new(wire.ClockReason(reasons))
	}
}

// readLicence reads the state of the vGPU software. A failure is not a fault of the GPU.
func (r *deviceReader) readLicence() {
	var all nvml.GridLicensableFeatures
	if !r.tryOptional(func() (ret nvml.Return) { all, ret = r.handle.GetGridLicensableFeatures(); return ret }, "nvmlDeviceGetGridLicensableFeatures_v4") {
		return
	}
	var enabled, licensed bool
	for _, f := range all.GridLicensableFeatures[:min(int(all.LicensableFeaturesCount), len(all.GridLicensableFeatures))] {
		enabled = enabled || f.FeatureEnabled != 0
		licensed = licensed || f.FeatureState != 0
	}
	r.Unlicensed = all.IsGridLicenseSupported != 0 && enabled && !licensed
}

func (r *deviceReader) readTemperatures() {
	var degrees uint32
	if r.try(func() (ret nvml.Return) { degrees, ret = r.handle.GetTemperature(nvml.TEMPERATURE_GPU); return ret }, "nvmlDeviceGetTemperature") {
		r.temperature().GPU = new(int(degrees))
	}
	for kind, into := range map[nvml.TemperatureThresholds]func(*wire.Temperature) **int{
		nvml.TEMPERATURE_THRESHOLD_SLOWDOWN: func(t *wire.Temperature) **int { return &t.Slowdown },
		nvml.TEMPERATURE_THRESHOLD_SHUTDOWN: func(t *wire.Temperature) **int { return &t.Shutdown },
		nvml.TEMPERATURE_THRESHOLD_MEM_MAX:  func(t *wire.Temperature) **int { return &t.MemoryMax },
	} {
		if r.try(func() (ret nvml.Return) { degrees, ret = r.handle.GetTemperatureThreshold(kind); return ret }, "nvmlDeviceGetTemperatureThreshold") {
			*into(r.temperature()) = new(int(degrees))
		}
	}
	var margin nvml.MarginTemperature
	if r.try(func() (ret nvml.Return) { margin, ret = r.handle.GetMarginTemperature(); return ret }, "nvmlDeviceGetMarginTemperature") {
		r.temperature().Margin = new(int(margin.MarginTemperature))
	}
}

func (r *deviceReader) temperature() *wire.Temperature {
	if r.Temperature == nil {
		r.Temperature = &wire.Temperature{}
	}
	return r.Temperature
}

func (r *deviceReader) readMIG() {
	var current, pending int
	if !r.try(func() (ret nvml.Return) { current, pending, ret = r.handle.GetMigMode(); return ret }, "nvmlDeviceGetMigMode") {
		return
	}
	r.MIG = &wire.MIG{Enabled: current == nvml.DEVICE_MIG_ENABLE, Pending: pending == nvml.DEVICE_MIG_ENABLE}
	most := 0
	if !r.MIG.Enabled || !r.try(func() (ret nvml.Return) { most, ret = r.handle.GetMaxMigDeviceCount(); return ret }, "nvmlDeviceGetMaxMigDeviceCount") {
		return
	}
	for i := range most {
		var part nvml.Device
		if !r.try(func() (ret nvml.Return) { part, ret = r.handle.GetMigDeviceHandleByIndex(i); return ret }, "nvmlDeviceGetMigDeviceHandleByIndex") {
			continue
		}
		var name, uuid string
		if r.try(func() (ret nvml.Return) { name, ret = part.GetName(); return ret }, "nvmlDeviceGetName") {
			r.MIG.Profiles = append(r.MIG.Profiles, profileOf(name))
		}
		if r.tryOptional(func() (ret nvml.Return) { uuid, ret = part.GetUUID(); return ret }, "nvmlDeviceGetUUID") {
			r.MIG.UUIDs = append(r.MIG.UUIDs, uuid)
		}
	}
}

func (r *deviceReader) readProcesses() {
	var running []nvml.ProcessInfo
	if !r.try(func() (ret nvml.Return) { running, ret = r.handle.GetComputeRunningProcesses(); return ret },
		"nvmlDeviceGetComputeRunningProcesses_v3", "nvmlDeviceGetComputeRunningProcesses_v2", "nvmlDeviceGetComputeRunningProcesses") {
		return
	}
	for _, p := range running {
		r.Processes = append(r.Processes, int(p.Pid))
	}
}
