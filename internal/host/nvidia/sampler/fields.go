//go:build cgo

package sampler

import (
	"encoding/binary"
	"math"

	"github.com/NVIDIA/go-nvml/pkg/nvml"

	wire "github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// readFields reads the values that have a field ID and no dedicated function. The links' counters have a call of their own,
// because NVML can reject a whole call for a mix of fields, as on GB200.
func (r *deviceReader) readFields() {
	r.queryFields([]nvml.FieldValue{
		{FieldId: nvml.FI_DEV_GET_GPU_RECOVERY_ACTION},
		{FieldId: nvml.FI_DEV_RETIRED_SBE},
		{FieldId: nvml.FI_DEV_RETIRED_DBE},
		{FieldId: nvml.FI_DEV_MEMORY_TEMP},
		{FieldId: nvml.FI_DEV_TEMPERATURE_SLOWDOWN_TLIMIT},
	})
	r.LinkErrors = sumLinkErrors(r.queryFields(linkFields(len(r.Links))))
}

// queryFields returns the fields with their values, or nil if the call fails.
func (r *deviceReader) queryFields(queried []nvml.FieldValue) []nvml.FieldValue {
	if !r.try(func() nvml.Return { return r.handle.GetFieldValues(queried) }, "nvmlDeviceGetFieldValues") {
		return nil
	}
	for _, f := range queried {
		switch code := wire.Code(f.NvmlReturn); code {
		case wire.Success:
			r.setField(f.FieldId, valueOf(f))
		case wire.GPUIsLost, wire.ResetRequired:
			r.fail("nvmlDeviceGetFieldValues", code)
		case wire.Timeout, wire.Unknown:
			if f.FieldId == nvml.FI_DEV_GET_GPU_RECOVERY_ACTION { // otherwise the GPU would appear to need no recovery
				r.fail("nvmlDeviceGetFieldValues", code)
			}
		}
	}
	return queried
}

func (r *deviceReader) setField(field uint32, value int64) {
	switch field {
	case nvml.FI_DEV_GET_GPU_RECOVERY_ACTION:
		r.RecoveryAction = new(wire.Recovery(value))
	case nvml.FI_DEV_MEMORY_TEMP:
		r.temperature().Memory = new(int(value))
	case nvml.FI_DEV_TEMPERATURE_SLOWDOWN_TLIMIT:
		r.temperature().SlowdownMargin = new(int(value))
	case nvml.FI_DEV_RETIRED_SBE, nvml.FI_DEV_RETIRED_DBE:
		r.RetiredPages += int(value)
	}
}

// linkFields returns the error counters of a GPU's links. GPUs up to Ampere count errors for all links together, Hopper
// counts them per link, and later GPUs count only recoveries.
func linkFields(links int) []nvml.FieldValue {
	fields := []nvml.FieldValue{
		{FieldId: nvml.FI_DEV_NVLINK_CRC_FLIT_ERROR_COUNT_TOTAL},
		{FieldId: nvml.FI_DEV_NVLINK_CRC_DATA_ERROR_COUNT_TOTAL},
		{FieldId: nvml.FI_DEV_NVLINK_REPLAY_ERROR_COUNT_TOTAL},
		{FieldId: nvml.FI_DEV_NVLINK_RECOVERY_ERROR_COUNT_TOTAL},
	}
	for link := range links {
		for _, id := range []uint32{nvml.FI_DEV_NVLINK_ERROR_DL_CRC, nvml.FI_DEV_NVLINK_ERROR_DL_REPLAY, nvml.FI_DEV_NVLINK_ERROR_DL_RECOVERY, nvml.FI_DEV_NVLINK_COUNT_LINK_RECOVERY_EVENTS} {
			fields = append(fields, nvml.FieldValue{FieldId: id, ScopeId: uint32(link)})
		}
	}
	return fields
}

// sumLinkErrors adds up the values of linkFields. An error that a driver reports in several ways counts once. It
// returns nil if a counter could not be read this time, because the next complete sum would look like an increase.
func sumLinkErrors(fields []nvml.FieldValue) *wire.LinkErrors {
	sums := map[uint32]uint64{}
	for _, f := range fields {
		switch wire.Code(f.NvmlReturn) {
		case wire.Success:
			sums[f.FieldId] += uint64(valueOf(f))
		case wire.NotSupported, wire.InvalidArgument, wire.NotFound, wire.NoPermission:
		default:
			return nil
		}
	}
	if len(sums) == 0 {
		return nil
	}
	return &wire.LinkErrors{
		CRC:      max(sums[nvml.FI_DEV_NVLINK_CRC_FLIT_ERROR_COUNT_TOTAL]+sums[nvml.FI_DEV_NVLINK_CRC_DATA_ERROR_COUNT_TOTAL], sums[nvml.FI_DEV_NVLINK_ERROR_DL_CRC]),
		Replay:   max(sums[nvml.FI_DEV_NVLINK_REPLAY_ERROR_COUNT_TOTAL], sums[nvml.FI_DEV_NVLINK_ERROR_DL_REPLAY]),
		Recovery: max(sums[nvml.FI_DEV_NVLINK_RECOVERY_ERROR_COUNT_TOTAL], sums[nvml.FI_DEV_NVLINK_ERROR_DL_RECOVERY], sums[nvml.FI_DEV_NVLINK_COUNT_LINK_RECOVERY_EVENTS]),
	}
}

// valueOf reads the member of the nvmlValue_t union that ValueType selects.
func valueOf(f nvml.FieldValue) int64 {
	bits := binary.NativeEndian.Uint64(f.Value[:])
	switch nvml.ValueType(f.ValueType) {
	case nvml.VALUE_TYPE_DOUBLE:
		return int64(math.Float64frombits(bits))
	case nvml.VALUE_TYPE_UNSIGNED_INT:
		return int64(binary.NativeEndian.Uint32(f.Value[:]))
	case nvml.VALUE_TYPE_SIGNED_INT:
		return int64(int32(binary.NativeEndian.Uint32(f.Value[:])))
	case nvml.VALUE_TYPE_UNSIGNED_SHORT:
		return int64(binary.NativeEndian.Uint16(f.Value[:]))
	default:
		return int64(bits)
	}
}
