package xid

import (
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

const (
	// actionsBaseline is the baseline that holds the sampledActions.
	actionsBaseline = "gpu-xid/actions"
	// maxSampleAge lets runs without a new error share the sample of gpu-nvml.
	maxSampleAge = 40 * time.Second
)

// actionSampler reads the recovery actions of GPUs from NVML.
type actionSampler struct {
	env     probes.Env
	actions sampledActions
	// latest is the time of the latest error on the kernel's clock, and noticedAt is when a run first saw that error.
	latest    time.Duration
	noticedAt time.Time
	// hostRequests is the result of gpu.HostRequestsReboot for the last sample.
	hostRequests bool
	// hidesRows has the result of gpu.HidesRows by PCI address.
	hidesRows map[string]bool
}

func newActionSampler(env probes.Env) *actionSampler {
	s := &actionSampler{env: env, actions: sampledActions{}, hidesRows: map[string]bool{}}
	s.env.Baselines.Load(rowsBaseline, &s.hidesRows)
	s.env.Baselines.Load(actionsBaseline, &s.actions)
	return s
}

// revise returns the findings with the reasons that NVML's rows and recovery actions imply.
func (s *actionSampler) revise(ctx context.Context, findings []finding) []finding {
	findings = s.reviseRemaps(ctx, findings)
	for _, f := range findings {
		if f.followsDriver && f.Last > s.latest {
			s.latest = f.Last
			s.noticedAt = time.Now()
		}
	}
	if needsSample(s.actions.apply(findings)) {
		s.sample(ctx)
	}
	findings = s.actions.apply(findings)
	for i := range findings {
		findings[i].hostRequests = s.hostRequests
	}
	return findings
}

func (s *actionSampler) sample(ctx context.Context) {
	if loaded, _ := s.env.NVIDIA.DriverInitialized(); !loaded {
		return // NVML would try to load it
	}
	if deadline, limited := ctx.Deadline(); limited { // the check must report the log's errors even if NVML hangs
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	s.env.NVIDIA.ExpectReset(checkName, true) // this sample must not keep the GPUs open
	reading := s.env.NVIDIA.SampleAfter(ctx, s.noticedAt, maxSampleAge)
	s.noteRows(&reading.Sample)
	if s.hostRequests = gpu.HostRequestsReboot(reading.Sample, s.env); s.hostRequests {
		return // it would make a fault of every error that the GPUs had recovered from
	}
	s.actions.record(reading.Sample, s.latest)
	s.env.Baselines.Save(actionsBaseline, s.actions)
}
