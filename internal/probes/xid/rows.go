package xid

import (
	"context"
	"slices"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

// gpu-memory reports the remapping of memory rows. NVML has no rows under MIG, so these codes are then the only sign of it.
const (
	codeRemapPending = 63
	codeRemapFailed  = 64
)

// rowsBaseline holds actionSampler.hidesRows.
const rowsBaseline = "gpu-xid/rows"

// countingRemaps returns a built-in policy that also counts pending remappings. It needs reviseRemaps.
func (p policy) countingRemaps() policy {
	p = slices.Clone(p)
	for i := range p {
		if slices.Equal(p[i].Codes, []int{codeRemapPending}) {
			p[i].Severity = degraded
		}
	}
	return p
}

// noteRows records which GPUs of a sample hide their rows. A GPU with an Xid 64 may no longer respond.
func (s *actionSampler) noteRows(sample *protocol.Sample) {
	if sample == nil {
		return
	}
	for _, d := range sample.Devices {
		if hides, known := gpu.HidesRows(d); known {
			s.hidesRows[d.PCI] = hides
		}
	}
	s.env.Baselines.Save(rowsBaseline, s.hidesRows)
}

// reviseRemaps gives the remappings of a GPU that hides its rows the weight that gpu-memory would, and drops the pending ones of
// other GPUs.
func (s *actionSampler) reviseRemaps(ctx context.Context, findings []finding) (revised []finding) {
	s.noteRows(s.env.NVIDIA.LastSample())
	if slices.ContainsFunc(findings, s.awaitsRows) {
		s.sample(ctx)
	}
	for _, f := range findings {
		switch hides := s.hidesRows[f.Object]; {
		case f.remap == codeRemapFailed && hides:
			f.reason = Fatal
		case f.remap == codeRemapPending && hides:
			f.reason = gpu.RowRemapPending
		case f.remap == codeRemapPending:
			continue
		}
		revised = append(revised, f)
	}
	return revised
}

// awaitsRows reports whether a finding is a remapping on a GPU that was never sampled.
func (s *actionSampler) awaitsRows(f finding) bool {
	_, known := s.hidesRows[f.Object]
	return f.remap != 0 && !known
}
