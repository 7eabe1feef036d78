package agent

import (
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

// draInterval is about as long as the kubelet takes to report a stopped device plugin.
const draInterval = 15 * time.Second

// watchDRA keeps Report.DRADriver current until ctx is canceled. It is no check, because it must also work without NVML.
func (p *components) watchDRA(ctx context.Context) {
	var reported string
	for running := true; running; running = backoff.SleepAligned(ctx, draInterval) {
		if h := p.hardware.Current(); h != nil && len(h.GPUs) == 0 && reported == "" {
			continue
		}
		if driver := gpu.RunningDRADriver(ctx, p.env.Host); driver != reported && ctx.Err() == nil {
			reported = driver
			_ = p.health.update(ctx, func() { p.health.draDriver = driver }) // it fails only if the agent stops
		}
	}
}
