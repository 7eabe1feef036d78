// Package bmc is the check of the fans and power supplies. It evaluates the sensors that package ipmi reads, and does no
// I/O of its own.
package bmc

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the bmc check.
const (
	FanFailed           = "FanFailed"
	SupplyFailed        = "PowerSupplyFailed"
	InputLost           = "PowerInputLost"
	PartRemoved         = "FanOrPowerSupplyRemoved"
	FailurePredicted    = "PowerSupplyFailurePredicted"
	FanRedundancyLost   = "FanRedundancyLost"
	PowerRedundancyLost = "PowerRedundancyLost"
	Unreadable          = "BMCUnreadable"
)

// table is part of the public API. The check reports the first reason that applies, and any information last.
var table = reasons.Table{
	{Name: FanFailed, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a fan has failed or is critically slow, and there is no reserve", Diagnosis: "read the fan's sensor with ipmitool sdr elist", Action: "replace the fan"},
	{Name: SupplyFailed, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a power supply has failed, and there is no reserve", Diagnosis: "check the supply's cable", Action: "replace the power supply"},
	{Name: InputLost, Severity: reasons.Degraded, Class: reasons.NeedsVisit, Description: "the input of a power supply is lost or out of range", Action: "check the supply's cable and the rack's power feed"},
	{Name: PartRemoved, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a fan or power supply that was present in this boot is gone", Action: "install or reseat the part; after a reboot, its slot counts as empty"},
	{Name: FanRedundancyLost, Severity: reasons.Degraded, Class: reasons.NeedsVisit, Description: "one fan has failed, or the fans are not fully redundant", Diagnosis: "read the fans' sensors with ipmitool sdr elist", Action: "replace the fan"},
	{Name: PowerRedundancyLost, Severity: reasons.Degraded, Class: reasons.NeedsVisit, Description: "one power supply has failed, or the supplies are not fully redundant", Diagnosis: "check the supply's cable, and read the sensors with ipmitool sdr elist", Action: "replace the power supply"},
	{Name: FailurePredicted, Severity: reasons.Degraded, Class: reasons.NeedsVisit, Description: "a power supply predicts its failure", Action: "replace the power supply"},
	// A degraded verdict would fail the health gate of a host whose BMC is slow after a reboot.
	{Name: Unreadable, Severity: reasons.Info, Description: "the BMC does not respond, cannot be opened or has no readings, and no fault is known; the verdict is ok", Action: "see the message; reset a BMC that stays silent"},
}

const (
	checkName = "bmc"
	// scheduledWait is how long a run of the agent waits for the BMC. Its conditions are pending until the first run ends.
	scheduledWait = 250 * time.Millisecond
)

// Options configures the bmc check.
type Options struct {
	Ignore []string `key:"ignore" doc:"names of sensors to ignore, as the check's message shows them, without the notes in square brackets"`
}

// Check is the "bmc" check. No result is fatal or unknown.
var Check = probes.Define(probes.Kind{
	Name:        checkName,
	Condition:   "fettle.dev/KernelReady",
	Description: "Reads the state of the fans and power supplies from the BMC.",
	Reads:       "the BMC's sensors, through " + ipmi.DevicePath,
	Needs:       "root and the kernel's IPMI drivers; in a container that is not privileged, also the host's systemd",
	Costs:       "one request per fan and power sensor, one at a time; the list of sensors is cached",
	Reasons:     table,
	Interval:    30 * time.Second,
	Timeout:     25 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	Replaceable: true,
}, func() Options { return Options{} }, func(env probes.Env, o Options) probes.Probe {
	carryOver(env.Baselines)
	return &probe{env: env, Options: o, failure: ipmi.ErrPending}
})

type probe struct {
	env probes.Env
	Options
	// history is nil before the first run.
	history *history
	// last is the last scan that succeeded.
	last scan
	// failure is the error of the last scan that finished.
	failure error
}

var errNoSensors = errors.New("the BMC has no sensors for fans or power supplies")

func (p *probe) Run(ctx context.Context) health.Result {
	if p.history == nil {
		p.history = &history{}
		p.env.Baselines.Load(checkName, p.history)
	}
	sensors, err := p.read(ctx)
	if err == nil {
		p.last = sensors
		*p.history = p.history.update(sensors, time.Now())
	}
	// A release waits for the scan, or a slow BMC would hide a part that still fails.
	if !errors.Is(err, ipmi.ErrPending) && slices.Contains(p.env.Replacements.Take(checkName), probes.Released(checkName)) {
		*p.history = p.history.release(sensors, time.Now())
	}
	if err == nil {
		p.history.grade(sensors, p.Ignore, time.Now())
	}
	if !errors.Is(err, ipmi.ErrPending) || errors.Is(p.failure, ipmi.ErrNoBMC) {
		p.failure = err
	}
	if p.history.Parts != nil {
		p.env.Baselines.Save(checkName, p.history)
	}
	return p.result()
}

// Watch delivers the result of a scan that outlasted its run.
func (p *probe) Watch(ctx context.Context, trigger func()) {
	for p.env.BMC != nil {
		select {
		case <-p.env.BMC.Finished():
			trigger()
		case <-ctx.Done():
			return
		}
	}
}

// carryOver saves the history of the previous boot for this one. That cannot wait for the first run, which the agent may not reach.
func carryOver(store *baselines.Store) {
	var h history
	if store.Load(checkName, &h); h.Parts != nil {
		return
	}
	if store.LoadPreviousBoot(checkName, &h); h.Parts != nil {
		store.Save(checkName, history{Parts: h.Parts})
	}
}

func (p *probe) read(ctx context.Context) ([]ipmi.Sensor, error) {
	if p.env.BMC == nil {
		return nil, ipmi.ErrNoBMC
	}
	if p.env.Scheduled {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, scheduledWait)
		defer cancel()
	}
	sensors, err := p.env.BMC.Sensors(ctx)
	if err != nil {
		return nil, err
	}
	if len(sensors) == 0 {
		return nil, errNoSensors
	}
	return sensors, nil
}

func (p *probe) result() health.Result {
	nothingToRead := errors.Is(p.failure, ipmi.ErrNoBMC) || errors.Is(p.failure, errNoSensors)
	fault, found := p.describeFaults()
	switch {
	case nothingToRead && !p.history.Scanned && !p.history.hasFailedPart():
		return probes.NotApplicable("%v", p.failure)
	case found && p.failure != nil:
		fault.Message += "; this is the last known state, because the BMC has no current readings"
		return fault
	case found:
		fault.Message += probes.UnusedIgnores(p.Ignore, func(name string) bool {
			return p.last == nil || slices.ContainsFunc(p.last, func(s ipmi.Sensor) bool { return s.Name == name })
		})
		return fault
	case p.failure != nil:
		return probes.ResultFor(table, Unreadable, "fans and power supplies are not checked: %v", p.failure)
	}
	fans, supplies := p.last.countEvaluated()
	if fans+supplies == 0 {
		return probes.ResultFor(table, Unreadable, "fans and power supplies are not checked: none of their sensors has a standard reading")
	}
	return probes.OK("the BMC reports no fault; sensors evaluated: %d of fans, %d of power supplies", fans, supplies)
}

// describeFaults lists all faults in the message. The subjects are the sensors of the reported reason.
func (p *probe) describeFaults() (r health.Result, found bool) {
	var urgent, information []health.Result
	for _, reason := range table {
		for _, forInformation := range []bool{false, true} {
			switch names := p.sensorsWith(reason.Name, forInformation); {
			case len(names) == 0:
			case forInformation:
				information = append(information, p.describeFault(reason, names, true))
			default:
				urgent = append(urgent, p.describeFault(reason, names, false))
			}
		}
	}
	all := slices.Concat(urgent, information)
	var clauses []string
	for _, one := range all {
		namesPart := func(other health.Result) bool { return other.Reason == one.Reason && other.Codes == "" }
		if isExplained := one.Codes != "" && slices.ContainsFunc(urgent, namesPart); !isExplained {
			clauses = append(clauses, one.Message)
		}
	}
	r = health.First(all...)
	r.Message = strings.Join(clauses, "; ")
	return r, len(clauses) > 0
}

// sensorsWith returns the sorted names of the sensors that are reported with a reason.
func (p *probe) sensorsWith(reason string, forInformation bool) (names []string) {
	for name, sensor := range p.history.Parts {
		if sensor.reason() == reason && sensor.isInformation() == forInformation && !slices.Contains(p.Ignore, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (p *probe) describeFault(reason reasons.Reason, names []string, forInformation bool) health.Result {
	var described []string
	codes := map[string]fettlev1alpha1.FaultCodes{}
	for _, name := range names {
		described = append(described, p.last.describe(name))
		if isLostRedundancy(p.history.Parts[name].Fault) {
			codes[name] = fettlev1alpha1.FaultCodes{fettlev1alpha1.CodeNotRedundant}
		}
	}
	r := probes.ResultFor(table, reason.Name, "%s: %s", reason.Description, strings.Join(described, ", ")).About(names...)
	r.Codes = health.NewCodes(codes)
	r.NoVisit = forInformation
	return r
}
