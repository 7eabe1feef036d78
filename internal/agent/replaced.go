package agent

import (
	"context"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

// forgetReplaced keeps new parts from inheriting the faults of old ones.
func (p *components) forgetReplaced(ctx context.Context, old []fettlev1alpha1.HostDevice) {
	for _, d := range old {
		p.o.Log.Info("part was replaced, discarding its history", "address", d.Address)
		p.env.Replacements.Add(d.Address)
	}
	isReplaced := func(subject string) bool {
		return slices.ContainsFunc(old, func(d fettlev1alpha1.HostDevice) bool { return parts.IsNamed(d, subject) })
	}
	_ = p.health.update(ctx, func() { // it fails only if the agent stops
		p.health.engine.ForgetReplaced(isReplaced, time.Now())
		for _, s := range p.health.last.Failing() {
			p.health.scheduler.Trigger(s.Name)
		}
	})
}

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
