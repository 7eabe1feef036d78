package xid

import (
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

const (
	// actionsBaseline is the baseline that holds the sampledActions.
	actionsBaseline = "gpu-xid/actions"
	// maxSampleAge lets runs without a new error share the sample of gpu-nvml.
	maxSampleAge = 40 * time.Second
)

// actionSampler reads the recovery actions of GPUs from NVML.
type actionSampler struct {
	machine   *nvidia.System
	baselines *baselines.Store
	actions   sampledActions
	// latest is the time of the latest error on the kernel's clock, and noticedAt is when a run first saw that error.
	latest    time.Duration
	noticedAt time.Time
}

func newActionSampler(env probes.Env) *actionSampler {
	s := &actionSampler{machine: env.NVIDIA, baselines: env.Baselines, actions: sampledActions{}}
	s.baselines.Load(actionsBaseline, &s.actions)
	return s
}

// revise returns the findings with the reasons that NVML's recovery actions imply.
func (s *actionSampler) revise(ctx context.Context, findings []finding) []finding {
	for _, f := range findings {
		if f.followsDriver && f.Last > s.latest {
			s.latest = f.Last
			s.noticedAt = time.Now()
		}
	}
	if needsSample(s.actions.apply(findings)) {
		s.sample(ctx)
	}
	return s.actions.apply(findings)
}

func (s *actionSampler) sample(ctx context.Context) {
	if loaded, _ := s.machine.DriverInitialized(); !loaded {
		return // NVML would try to load it
	}
	if deadline, limited := ctx.Deadline(); limited { // the check must report the log's errors even if NVML hangs
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	s.machine.ExpectReset(checkName, true) // this sample must not keep the GPUs open
	reading := s.machine.SampleAfter(ctx, s.noticedAt, maxSampleAge)
	s.actions.record(reading.Sample, s.latest)
	s.baselines.Save(actionsBaseline, s.actions)
}
