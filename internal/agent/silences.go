package agent

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// obeyHost applies what the node's Host asks of the checks. It does not block.
func (p *components) obeyHost(host *fettlev1alpha1.Host) {
	p.releaseFaults(host)
	p.health.scheduler.Do(func() { p.health.setSilences(host.Spec.Silences) })
}

func (d *healthLoop) setSilences(silences []fettlev1alpha1.SilencedFault) {
	if !d.engine.SetSilences(silences, time.Now()) {
		return
	}
	d.opts.log.Info("silences changed", "count", len(silences))
	d.afterUpdate(true)
	d.rerunSilenced()
}

// rerunSilenced runs the checks with silenced faults, whose silences may have ended or whose parts may have changed.
func (d *healthLoop) rerunSilenced() {
	for _, f := range d.last.Faults {
		if f.Silenced && f.IsOpen() {
			d.scheduler.Trigger(f.Check)
		}
	}
}
