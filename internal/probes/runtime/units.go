package runtime

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/profile"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the systemd-units check.
const (
	UnitFailed       = "UnitFailed"
	UnitNotActive    = "UnitNotActive"
	UnitNotFound     = "UnitNotFound"
	UnitRestarting   = "UnitRestarting"
	UnitStuck        = "UnitStuck"
	OptionalUnitDown = "OptionalUnitDown"
	OtherUnitsFailed = "OtherUnitsFailed"
	UnitsNotAsked    = "UnitsNotAsked"
)

// maxNamed is the maximum number of units listed in a message.
const maxNamed = 5

// unitReasons is part of the public API.
var unitReasons = reasons.Table{
	{Name: UnitFailed, Severity: reasons.Fatal, StaysOpen: "pods may not need the unit, and other checks cover the kubelet and the runtime", Description: "a required unit has failed", Action: "check systemctl status and the journal of the unit named in the message"},
	{Name: UnitNotActive, Severity: reasons.Fatal, StaysOpen: "pods may not need the unit, and other checks cover the kubelet and the runtime", Description: "a required unit is not running: it is stopped, or has exited and is waiting for systemd to restart it", Diagnosis: "check systemctl status of the unit named in the message", Remedy: reasons.Restart("start the unit")},
	{Name: UnitNotFound, Severity: reasons.Fatal, StaysOpen: "pods may not need the unit, and other checks cover the kubelet and the runtime", Description: "a required unit cannot be loaded: it is not installed, is masked, or has an invalid unit file", Action: "install or unmask the unit named in the message, or remove it from the agent's configuration"},
	{Name: UnitRestarting, Severity: reasons.Degraded, Description: "systemd has restarted a unit at least restartsDegraded times within restartsWindow", Action: "find out in the unit's journal why it exits; the reason clears once the unit has run long enough"},
	{Name: UnitStuck, Severity: reasons.Degraded, Description: "a unit has been starting or stopping for longer than stuckAfter", Action: "check systemctl status and systemctl list-jobs; the unit may be waiting for another unit"},
	{Name: OptionalUnitDown, Severity: reasons.Degraded, Description: "an optional unit has failed, is not running, or cannot be loaded", Action: "check systemctl status of the unit named in the message"},
	{Name: OtherUnitsFailed, Severity: reasons.Degraded, Description: "other units on the host have failed", Action: "run systemctl --failed; clear failures that do not matter with systemctl reset-failed"},
	{Name: UnitsNotAsked, Severity: reasons.Unknown, Description: "the state of the units could not be queried from systemd", Action: "see the message, and check that D-Bus and systemd respond (systemctl status)"},
}

// UnitsOptions configures the systemd-units check.
type UnitsOptions struct {
	Units            []string      `key:"units" doc:"units that must be installed and running, e.g. kubelet.service"`
	InstalledUnits   []string      `key:"installedUnits" doc:"units that must be running if they are installed and enabled"`
	OptionalUnits    []string      `key:"optionalUnits" doc:"units that should be running; their failure makes the check degraded at most"`
	RestartsDegraded int           `key:"restartsDegraded" doc:"number of automatic restarts of a unit within restartsWindow at which the check is degraded; 0 disables it" min:"0" max:"1000"`
	RestartsWindow   time.Duration `key:"restartsWindow" doc:"period in which restarts are counted" min:"1m" max:"24h"`
	StuckAfter       time.Duration `key:"stuckAfter" doc:"how long a unit may be starting or stopping before the check is degraded" min:"1s" max:"24h"`
	FailedUnits      bool          `key:"failedUnits" doc:"make the check degraded if any other unit has failed, as listed by systemctl --failed"`
}

// maxUnitName is the maximum length of a unit name in bytes; see systemd.unit(5).
const maxUnitName = 255

// unitName matches a valid unit name, including its type suffix.
var unitName = regexp.MustCompile(`^[a-zA-Z0-9:_.\\@-]+\.(service|socket|target|device|mount|automount|swap|timer|path|slice|scope)$`)

// Validate reports invalid and duplicate unit names.
func (o UnitsOptions) Validate(report func(what, allowed string, keys ...string)) {
	type position struct{ list, item string }
	positions := map[string]position{}
	for _, list := range []struct {
		key   string
		names []string
	}{{"units", o.Units}, {"installedUnits", o.InstalledUnits}, {"optionalUnits", o.OptionalUnits}} {
		for i, name := range list.names {
			at := position{list: list.key, item: fmt.Sprintf("%s[%d]", list.key, i)}
			if !unitName.MatchString(name) || len(name) > maxUnitName || strings.Contains(name, "@.") {
				report(fmt.Sprintf("%q is not a valid unit name", name), "a name with its type, e.g. kubelet.service or getty@tty1.service", at.item)
			}
			// A unit in installedUnits, which has defaults, may also be in another list. The other list takes
			// precedence.
			if before := positions[name]; before.list == at.list || before.list == "units" && at.list == "optionalUnits" {
				report(fmt.Sprintf("%s is also in %s", name, before.list), "each unit once", at.item, before.item)
			}
			positions[name] = at
		}
	}
}

// Units is the "systemd-units" check. It verifies that the host's required units are running.
//
// A run makes one call for the states of all units and one per service for its restart count. It reads further
// properties only for units that are not running. The check subscribes to changes, so a unit that fails triggers a run
// immediately.
//
// A running unit that exits and that systemd restarts within 20 seconds is not reported, unless that happens twice in a
// minute.
//
// A unit with a queued job, for example during a restart, is in transition and is reported only after stuckAfter. A
// oneshot service that succeeded counts as running while systemd keeps it loaded. That is the case if a target wants
// it; otherwise it needs RemainAfterExit. Units in installedUnits are skipped if they are not installed, are masked, or
// are neither enabled nor started.
//
// Restarts are counted from the first run and expire as they leave the window. A crash-looping unit is therefore
// reported even if it happens to be up during a run.
var Units = probes.Define(probes.Kind{
	Name:        "systemd-units",
	Condition:   "fettle.dev/RuntimeReady",
	Description: "Checks that the required systemd units are running and are not restarting repeatedly.",
	Reads:       "unit states and restart counts over D-Bus",
	Needs:       "root and the system bus",
	Costs:       "one call, one more per service, and a subscription",
	Reasons:     unitReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 2},
	Profiles: map[string]string{
		profile.Storage:   "{installedUnits: [kubelet.service, containerd.service, crio.service, multipathd.service, iscsid.service]}",
		profile.BareMetal: "{failedUnits: true}",
	},
}, func() UnitsOptions {
	return UnitsOptions{
		InstalledUnits:   []string{"kubelet.service", "containerd.service", "crio.service"},
		RestartsDegraded: 5, RestartsWindow: 20 * time.Minute,
		StuckAfter: 90 * time.Second,
	}
}, func(env probes.Env, o UnitsOptions) probes.Probe {
	return &unitsProbe{host: env.Host, bus: env.Systemd, evaluator: newUnitsEvaluator(o)}
})

type unitsProbe struct {
	host      *hostfs.Root
	bus       *systemd.Bus
	evaluator *unitsEvaluator
}

// Watch triggers a run when a unit changes.
func (p *unitsProbe) Watch(ctx context.Context, trigger func()) {
	if p.bus == nil {
		<-ctx.Done()
		return
	}
	p.bus.Follow(ctx, p.evaluator.names(), trigger)
}

func (p *unitsProbe) Run(ctx context.Context) health.Result {
	if p.bus == nil {
		return probes.NotApplicable("this host has no systemd")
	}
	snapshot, err := p.read(ctx)
	if len(p.evaluator.Units) == 0 && systemd.IsOutOfReach(p.host, err) {
		return probes.NotApplicable("D-Bus is not installed or denies access, so systemd cannot be queried")
	}
	if err != nil {
		return probes.ResultFor(unitReasons, UnitsNotAsked, "%v", err)
	}
	return p.evaluator.evaluate(snapshot, time.Now())
}

// unitsSnapshot is the state of the units in one run.
type unitsSnapshot struct {
	units  []unitState
	failed []string // all failed units; read only if FailedUnits is set
}

// unitState is the state of one unit. Fields that are not read for the unit's current state are zero.
type unitState struct {
	systemd.Unit
	// restarts is the NRestarts property of a loaded service.
	restarts uint32
	// enabled is the UnitFileState property of an inactive unit, e.g. enabled, disabled or static.
	enabled string
	// succeeded is true for an inactive oneshot service that ran in this boot and whose last run succeeded.
	succeeded bool
	// skipped is set for an inactive unit that systemd did not start because one of its conditions was false.
	skipped bool
	// result is the Result property of a failed service, e.g. exit-code, signal, timeout or oom-kill.
	result string
}

func (p *unitsProbe) read(ctx context.Context) (unitsSnapshot, error) {
	var snapshot unitsSnapshot
	if names := p.evaluator.names(); len(names) > 0 {
		units, err := p.bus.Units(ctx, names...)
		if err != nil {
			return unitsSnapshot{}, err
		}
		for _, u := range units {
			state, err := p.readDetails(ctx, u)
			if err != nil {
				return unitsSnapshot{}, err
			}
			snapshot.units = append(snapshot.units, state)
		}
	}
	if p.evaluator.FailedUnits {
		failed, err := p.bus.FailedUnits(ctx)
		if err != nil {
			return unitsSnapshot{}, err
		}
		for _, u := range failed {
			snapshot.failed = append(snapshot.failed, u.Name)
		}
		slices.Sort(snapshot.failed)
	}
	return snapshot, nil
}

// readDetails reads the properties that are relevant to the unit's current state.
func (p *unitsProbe) readDetails(ctx context.Context, u systemd.Unit) (unitState, error) {
	state := unitState{Unit: u}
	if u.Load != "loaded" {
		return state, nil
	}
	properties := propertyReader{ctx: ctx, bus: p.bus, unit: u.Name}
	isService := strings.HasSuffix(u.Name, ".service")
	if isService {
		state.restarts = readProperty[uint32](&properties, systemd.ServiceInterface, "NRestarts")
	}
	switch u.Active {
	case "failed":
		if isService {
			state.result = readProperty[string](&properties, systemd.ServiceInterface, "Result")
		}
	case "inactive":
		state.enabled = readProperty[string](&properties, systemd.UnitInterface, "UnitFileState")
		state.skipped = !readProperty[bool](&properties, systemd.UnitInterface, "ConditionResult") && readProperty[uint64](&properties, systemd.UnitInterface, "ConditionTimestamp") > 0
		if isService && readProperty[string](&properties, systemd.ServiceInterface, "Type") == "oneshot" {
			state.succeeded = readProperty[string](&properties, systemd.ServiceInterface, "Result") == "success" &&
				readProperty[uint64](&properties, systemd.ServiceInterface, "ExecMainExitTimestamp") > 0
		}
	}
	return state, properties.err
}

// propertyReader reads unit properties and stops at the first error.
type propertyReader struct {
	ctx  context.Context //nolint:containedctx // it lives for one run
	bus  *systemd.Bus
	unit string
	err  error
}

func readProperty[T any](r *propertyReader, iface, property string) (value T) {
	if r.err != nil {
		return value
	}
	got, err := r.bus.Property(r.ctx, r.unit, iface, property)
	if err != nil {
		r.err = err
		return value
	}
	value, ok := got.(T)
	if !ok {
		r.err = fmt.Errorf("property %s of %s has type %T, expected %T", property, r.unit, got, value)
	}
	return value
}
