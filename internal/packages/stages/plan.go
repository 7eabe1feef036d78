package stages

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/Masterminds/semver/v3"
)

// Stage is a phase in the lifecycle of a package on a host.
type Stage string

// The stages. Their values are shown to users.
const (
	Apply              Stage = "apply"
	Upgrade            Stage = "upgrade"
	Config             Stage = "config"
	Interrupt          Stage = "interrupt"
	PostInterrupt      Stage = "post-interrupt"
	Uninstall          Stage = "uninstall"
	UninstallInterrupt Stage = "uninstall-interrupt"
)

// Plan is the desired state of one NodeWright on one host.
type Plan struct {
	Packages []Package
	// Serial runs one package at a time.
	Serial bool
	// Hold pauses the plan: nothing new starts, but running tasks finish.
	Hold bool
	// Admitted must be true for any work to start.
	Admitted bool
	// Drained is true if the pods have left the host. Work that ends in an interrupt starts only then.
	Drained bool
	// Rebooted is true if the host has already rebooted under the current admission. Another reboot needs a new
	// admission.
	Rebooted bool
	Limits   Limits
}

// Package is one package of a plan.
type Package struct {
	// Name is the package's key in the plan.
	Name string
	// Version is a semantic version, parsed leniently. A version above the installed one is an upgrade. A lower one is
	// installed from scratch.
	Version string
	// DependsOn maps the name of each package that must be complete first to its version.
	DependsOn map[string]string
	// Interrupt runs after the package is applied or uninstalled. It may be nil.
	Interrupt *Disruption
	// InterruptOnly means that the package has no image and no stage other than its Interrupt.
	InterruptOnly bool
	// NeedsDrain makes every stage wait for the drain, even if no interrupt follows.
	NeedsDrain bool
	// ConfigInterrupts run when a configuration key changes. The map's keys may contain the wildcard *.
	ConfigInterrupts map[string]Disruption
	// Config maps each configuration key to a hash of its value.
	Config map[string]string
	// Uninstall requests that the package be uninstalled.
	Uninstall bool
	// Rerun is a one-time request to run a stage and all following stages again.
	Rerun Rerun
	// Timeout limits one attempt at a stage, and all attempts at an interrupt together. Zero means no limit.
	Timeout time.Duration
	// Reopen is an opaque token. When it changes, a failed stage runs again with its failure count reset.
	Reopen string
}

// Rerun is a request to run a stage again. The zero value means no request.
type Rerun struct {
	// ID distinguishes one request from the next.
	ID string
	// Stage is Apply, Config, Interrupt or PostInterrupt.
	Stage Stage
}

// DisruptionType is the kind of action that an interrupt takes.
type DisruptionType string

// The interrupt types, from strongest to weakest.
const (
	Reboot             DisruptionType = "reboot"
	RestartAllServices DisruptionType = "restartAllServices"
	Service            DisruptionType = "service"
	Noop               DisruptionType = "noop"
)

var strength = []DisruptionType{Noop, Service, RestartAllServices, Reboot}

// Disruption is the action that an interrupt takes on the host.
type Disruption struct {
	Type DisruptionType
	// Services lists the systemd units to restart, in order, if Type is Service.
	Services []string
}

// Merge combines interrupts, which must be ordered by package name, into one of the strongest type. Service restarts
// are joined without duplicates. winner is the index of the first interrupt of the strongest type.
func Merge(all []Disruption) (merged Disruption, winner int) {
	rank := func(d Disruption) int { return slices.Index(strength, d.Type) }
	for i, d := range all {
		if rank(d) > rank(all[winner]) {
			winner = i
		}
	}
	merged.Type = all[winner].Type
	if merged.Type != Service {
		return merged, winner
	}
	for _, d := range all {
		for _, service := range d.Services {
			if d.Type == Service && !slices.Contains(merged.Services, service) {
				merged.Services = append(merged.Services, service)
			}
		}
	}
	return merged, winner
}

// interruptsForKeys returns the interrupts that the changed keys trigger, ordered by pattern.
func (p Package) interruptsForKeys(changed []string) []Disruption {
	var out []Disruption
	for _, pattern := range sortedKeys(p.ConfigInterrupts) {
		if slices.ContainsFunc(changed, func(key string) bool { return MatchKey(pattern, key) }) {
			out = append(out, p.ConfigInterrupts[pattern])
		}
	}
	return out
}

// MatchKey reports whether a configuration key matches a pattern, in which * matches zero or more characters.
func MatchKey(pattern, key string) bool {
	first, rest, wild := strings.Cut(pattern, "*")
	if !wild {
		return pattern == key
	}
	key, ok := strings.CutPrefix(key, first)
	if !ok {
		return false
	}
	for {
		part, more, wild := strings.Cut(rest, "*")
		if !wild {
			return strings.HasSuffix(key, part)
		}
		pos := strings.Index(key, part)
		if pos < 0 {
			return false
		}
		key, rest = key[pos+len(part):], more
	}
}

// Limits control the retries of failed stages.
type Limits struct {
	// Retries is how many times a failed stage is retried before it fails permanently.
	Retries int
	// FailedTTL is how long after a permanent failure the stage runs again. Zero means never.
	FailedTTL time.Duration
}

// Bounds are the limits of a stage or interrupt, copied from the plan when it started. An edit of the plan applies from
// the next stage on.
type Bounds struct {
	Limits
	// Timeout is a copy of Package.Timeout.
	Timeout time.Duration
}

// limitsOr returns the limits in b, or the plan's limits if b is nil. Stored state may lack them.
func (b *Bounds) limitsOr(limits Limits) Limits {
	if b == nil {
		return limits
	}
	return b.Limits
}

// timeout returns the timeout in b, or the package's timeout if b is nil.
func (b *Bounds) timeout(p Package) time.Duration {
	if b == nil {
		return p.Timeout
	}
	return b.Timeout
}

// boundsFor returns the Bounds for a stage of the package that is about to start.
func (p Plan) boundsFor(pkg Package) *Bounds { return &Bounds{Limits: p.Limits, Timeout: pkg.Timeout} }

// CompareVersions compares two versions. Versions that are not semantic sort first, in lexical order.
func CompareVersions(a, b string) int {
	va, errA := semver.NewVersion(a)
	vb, errB := semver.NewVersion(b)
	switch {
	case errA == nil && errB == nil:
		return va.Compare(vb)
	case errA == nil:
		return 1
	case errB == nil:
		return -1
	}
	return cmp.Compare(a, b)
}
