package agent

import (
	"context"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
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
