package agent

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// setHardware calls Engine.SetHardware. It returns immediately and may be called from any goroutine.
func (d *healthLoop) setHardware(h *fettlev1alpha1.HostHardware) {
	d.scheduler.Do(func() {
		d.afterUpdate(d.engine.SetHardware(h, time.Now()))
		d.rerunSilenced()
	})
}

// release calls Engine.Release, and lets the checks forget the parts. It must run in the health loop.
func (p *components) release(selected func(fettlev1alpha1.HostFault) bool) []fettlev1alpha1.HostFault {
	ended := p.health.engine.Release(selected, time.Now())
	for _, f := range ended {
		p.o.Log.Info("remembered fault was released", "check", f.Check, "reason", f.Reason, "part", f.Part)
		p.env.Replacements.Add(probes.ReleasedPart(f.Part))
		p.health.scheduler.Trigger(f.Check)
	}
	return ended
}

// releaseFaults ends the remembered faults that the node's Host lists as released. It does not block.
func (p *components) releaseFaults(host *fettlev1alpha1.Host) {
	if !slices.ContainsFunc(host.Status.Faults, host.Releases) {
		return
	}
	p.health.scheduler.Do(func() {
		p.release(host.Releases)
		p.health.afterUpdate(true)
	})
}

// clearFaults ends the remembered faults of the named checks, or of all. A named check also forgets the parts that it no
// longer finds, because they may have been removed for good.
func (p *components) clearFaults(ctx context.Context, names []string) (api.ClearedFaults, error) {
	isNamed := func(check string) bool { return len(names) == 0 || slices.Contains(names, check) }
	var result api.ClearedFaults
	var rejection error
	if err := p.health.update(ctx, func() {
		if i := slices.IndexFunc(names, func(name string) bool { return p.health.conditionOf(name) == "" }); i >= 0 {
			rejection = fmt.Errorf("unknown check %q", names[i])
			return
		}
		result.Ended = p.release(func(f fettlev1alpha1.HostFault) bool { return isNamed(f.Check) })
		result.Remaining = slices.DeleteFunc(p.health.engine.Report().Faults, func(f fettlev1alpha1.HostFault) bool { return !f.Remembered || !isNamed(f.Check) })
		for _, name := range names {
			p.env.Replacements.Add(probes.Released(name))
			p.health.scheduler.Trigger(name)
		}
	}); err != nil {
		return api.ClearedFaults{}, err
	}
	return result, rejection
}

// Remembered returns the remembered faults and the silences of this host's agent, with the present boot. It has none if the
// state cannot be read.
func Remembered(stateDir string, host *hostfs.Root) health.Snapshot {
	if stateDir == "" {
		return health.Snapshot{}
	}
	now := statedir.ReadOwner(host)
	if copied, owner := statedir.IsCopied(stateDir, now); copied {
		return health.Snapshot{Faults: faultsOfMovedParts(stateDir, owner, now)}
	}
	saved := readRemembered(stateDir)
	saved.BootID, _ = readBootID(host) // without it, they count as those of another boot
	return saved
}

// faultsOfMovedParts returns the remembered faults of another host that can apply to this one: after a new mainboard, those of
// parts with a serial number. They end if this host proves to have other parts.
func faultsOfMovedParts(stateDir string, owner, now statedir.Owner) []health.Fault {
	if owner.MachineID != now.MachineID {
		return nil
	}
	return slices.DeleteFunc(readRemembered(stateDir).Faults, func(f health.Fault) bool { return f.Serial == "" })
}

func readRemembered(stateDir string) health.Snapshot {
	var saved health.Snapshot
	if statefile.Read(filepath.Join(stateDir, healthFile), healthStoreFormat, &saved) != nil {
		return health.Snapshot{}
	}
	saved.Checks = nil
	saved.Faults = slices.DeleteFunc(saved.Faults, func(f health.Fault) bool { return !f.Remembered && f.Occurrence == "" })
	return saved
}
