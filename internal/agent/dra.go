package agent

import (
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

// draInterval is about as long as the kubelet takes to report a stopped device plugin.
const draInterval = 15 * time.Second

// watchDRA keeps Report.DRA current until ctx is canceled. It is no check, because it must also work without NVML.
func (p *components) watchDRA(ctx context.Context) {
	drivers := gpu.NewDRA(p.env)
	var reported health.DRA
	for running := true; running; running = backoff.SleepAligned(ctx, draInterval) {
		if h := p.hardware.Current(); h != nil && len(h.GPUs) == 0 && reported == (health.DRA{}) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, draInterval)
		offer := drivers.Offer(limited)
		cancel()
		if offer != reported && ctx.Err() == nil {
			reported = offer
			_ = p.health.update(ctx, func() { p.health.dra = offer }) // it fails only if the agent stops
		}
	}
}
