package gpu

import (
	"context"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
)

// The times that links may take to become active.
const (
	trainingAfterBoot = 5 * time.Minute
	// trainingAfterDriver starts at the last run without a driver or a fabric, so it includes one interval of the check.
	trainingAfterDriver = 2 * time.Minute
)

// allowForTraining replaces a result about inactive links while they may still be training. The new result is Unknown,
// so that a reboot does not count as a successful repair before the links are active.
func (p *nvlinkProbe) allowForTraining(r health.Result, devices []protocol.Device, now time.Time) health.Result {
	switch {
	case r.Reason == FabricNotReady:
		p.notReadyAt = now
	case reportsInactiveLinks(r) && p.mayBeTraining(devices, now):
		r = probes.ResultFor(nvlinkReasons, NVLinkTraining, "the links may still be training; %s", r.Message)
	default:
		return r
	}
	for _, d := range devices {
		p.forgetCounters(d.PCI)
	}
	return r
}

func (p *nvlinkProbe) mayBeTraining(devices []protocol.Device, now time.Time) bool {
	if now.Sub(p.notReadyAt) < trainingAfterDriver {
		return true
	}
	hasLostLink := slices.ContainsFunc(devices, func(d protocol.Device) bool { return showsLinks(d) && activeLinks(d) < p.MaxActive[d.PCI] })
	return !hasLostLink && hostlayout.KernelUptime(p.host) < trainingAfterBoot
}

// forgetCounters makes a GPU's next counts its baseline, so that errors during training do not count.
func (s nvlinkState) forgetCounters(address string) {
	delete(s.RecentRecoveries, address)
	delete(s.RecentErrors, address)
}

// awaitsTraining reports whether a missing or starting fabric manager explains a GPU's inactive links.
func awaitsTraining(d protocol.Device, all []protocol.Device, switched bool) bool {
	if isOnFabric(d) {
		if reason, _ := fabricFault(*d.Fabric); reason != FabricFailed {
			return reason == FabricNotReady
		}
	}
	// Older GPUs and drivers report no fabric state. An active link shows that the fabric manager has run.
	return switched && !slices.ContainsFunc(all, func(other protocol.Device) bool { return activeLinks(other) > 0 })
}

// isManagerPending reports whether the host's fabric manager is stopped or starting, for GPUs without a fabric state.
func (p *nvlinkProbe) isManagerPending(ctx context.Context, devices []protocol.Device) bool {
	if p.systemd == nil || slices.ContainsFunc(devices, isOnFabric) {
		return false
	}
	units, _ := p.systemd.Units(ctx, fabricManagerUnit) // gpu-fabric reports an error
	unit := findUnit(units, fabricManagerUnit)
	return unit != nil && unit.Load != unitNotFound && unit.Active != "active"
}
