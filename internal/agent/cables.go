package agent

import (
	"context"
	"slices"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

// clearFlapping also clears the past flaps and errors of RDMA ports, because the host cannot detect a new cable.
func (p *components) clearFlapping(ctx context.Context, names []string) ([]string, error) {
	check := gpu.InfiniBand.Name
	cleared, err := p.health.clearFlapping(ctx, names)
	if err != nil || len(names) > 0 && !slices.Contains(names, check) {
		return cleared, err
	}
	p.env.Replacements.Add(probes.Cables)
	var hadBadCable bool
	if err := p.health.update(ctx, func() {
		hadBadCable = slices.ContainsFunc(p.health.last.Checks, func(s health.CheckState) bool {
			return s.Reason == gpu.InfiniBandFlapping || s.Reason == gpu.InfiniBandPortErrors
		})
		p.health.scheduler.Trigger(check)
	}); err != nil {
		return nil, err
	}
	if hadBadCable && !slices.Contains(cleared, check) {
		cleared = append(cleared, check)
	}
	return cleared, nil
}
