package gpu

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/rdma"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the infiniband check.
const (
	InfiniBandDevicesMissing  = "InfiniBandDevicesMissing"
	InfiniBandDriverMissing   = "InfiniBandDriverMissing"
	InfiniBandPortsMissing    = "InfiniBandPortsMissing"
	InfiniBandPortLost        = "InfiniBandPortLost"
	InfiniBandPortDown        = "InfiniBandPortDown"
	InfiniBandPortsFewer      = "InfiniBandPortsFewer"
	InfiniBandPortSlow        = "InfiniBandPortSlow"
	InfiniBandFlapping        = "InfiniBandFlapping"
	InfiniBandPortErrors      = "InfiniBandPortErrors"
	InfiniBandOtherPortFaulty = "InfiniBandOtherPortFaulty"
	InfiniBandUnreadable      = "InfiniBandUnreadable"
	RoCEGIDMissing            = "RoCEGIDMissing"
	RoCEGIDMoved              = "RoCEGIDMoved"
	PCIeLinkSlow              = "PCIeLinkSlow"
)

const (
	portDiagnosis = "run ibstat, and search dmesg for mlx5"
	cableAction   = "check the port's cable, transceiver and switch port"
)

var (
	afterNewCable = reasons.Agent.Run("after a new cable without a reboot", "clear-flapping "+reasons.CheckArg)
	newCableHint  = afterNewCable.For(infinibandCheck).Clause()
)

// infinibandReasons are part of the public API. The check reports the first that applies.
var infinibandReasons = reasons.Table{
	{Name: InfiniBandDevicesMissing, Severity: reasons.Fatal, Class: reasons.NotHardware, Driver: reasons.DriverAbsent, Description: "a number of ports is configured, but the host or the GPUs' network cards have no RDMA device", Action: "load the RDMA driver, such as mlx5_ib, and search dmesg for its errors"},
	{Name: InfiniBandPortsMissing, Severity: reasons.Fatal, Class: reasons.NeedsService, HangsJobs: true, Description: "fewer InfiniBand or RoCE ports than configured are active at the required rate; a port that was active still counts until it has been down for dropAfter", Diagnosis: portDiagnosis, Action: cableAction},
	{Name: InfiniBandPortLost, Severity: reasons.Fatal, Class: reasons.NeedsService, HangsJobs: true, Description: "a port that serves the GPUs has no link, has not been activated by a subnet manager, or has lost its card", Diagnosis: portDiagnosis + "; for INIT, check the subnet manager", Action: cableAction, Command: inventory.AcceptCommand},
	{Name: InfiniBandFlapping, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a port went down and recovered at least flaps times within flapWindow", Diagnosis: "check the error counters of the switch port", Action: "replace the cable or transceiver", Command: afterNewCable},
	{Name: InfiniBandPortSlow, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "an active port runs at a lower rate than before, or than most ports of its kind", Diagnosis: "run ibstat; a lane may have failed, or the link may have retrained at a lower speed", Action: cableAction, Command: inventory.AcceptCommand},
	{Name: InfiniBandPortErrors, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a counter of a port's physical errors rose too fast within the last hour", Diagnosis: "read the error rate with mlxlink -d DEVICE -c", Action: "clean or replace the cable or transceiver", Command: afterNewCable},
	{Name: RoCEGIDMissing, Severity: reasons.Degraded, Class: reasons.NeedsService, HangsJobs: true, Description: "an active RoCE port lacks the routable GID that it had before, or that most ports of its kind have", Action: "restore the IP address of the port's interface", Command: inventory.AcceptCommand},
	pcieLinkNarrow,
	{Name: PCIeLinkSlow, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "the PCIe link of a network card, or of a PCIe switch above it, is slower than both of its ends support", Action: pcieLinkNarrow.Action, Command: inventory.AcceptCommand},
	{Name: InfiniBandUnreadable, Severity: reasons.Unknown, Description: "the list of RDMA devices, or a port that jobs use, could not be read", Action: "see the message, and search dmesg for errors of the card; the agent needs the host's /sys"},
	{Name: InfiniBandDriverMissing, Severity: reasons.Degraded, Class: reasons.NotHardware, Grace: 30 * time.Minute, Driver: reasons.DriverAbsent, Description: "the GPUs' network cards are on the PCI bus, but none has an RDMA device", Action: "load the RDMA driver, such as mlx5_ib, or check the pod that provides it", Command: inventory.AcceptCommand},
	{Name: InfiniBandPortDown, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a previously active port has been down for longer than dropAfter, but it does not serve GPUs, was turned off, or has no driver", Diagnosis: portDiagnosis, Action: cableAction},
	{Name: InfiniBandPortsFewer, Severity: reasons.Degraded, Class: reasons.ForInformation, Shortage: true, Description: "a port that does not serve GPUs has not been active since boot although it should be, or fewer ports are active than in an earlier boot", Diagnosis: portDiagnosis, Action: cableAction, Command: inventory.AcceptCommand},
	{Name: RoCEGIDMoved, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the routable GID of a RoCE port has another index than on the other ports, which fails jobs that set NCCL_IB_GID_INDEX", Action: "use NCCL 2.21 or newer without NCCL_IB_GID_INDEX, or take the interface down and up while no job runs"},
	{Name: InfiniBandOtherPortFaulty, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a front-end, storage or management port flaps, is slow, counts errors, cannot be read, or has a slow or narrow PCIe link", Action: "see the message, and check the card, cable and switch port"},
}

// InfiniBandOptions configures the infiniband check.
type InfiniBandOptions struct {
	Ports      int           `key:"ports" doc:"number of ports that must be active; 0: infer it from the GPUs, identical cards and earlier boots" min:"0" max:"128"`
	MinRate    int           `key:"minRate" doc:"minimum rate in Gb/s for a port to count as active; 0: any rate" min:"0"`
	Ignore     []string      `key:"ignore" doc:"glob patterns of the names or PCI addresses of devices or ports to ignore, e.g. mlx5_bond_*, mlx5_2/1 or 0000:29:00.*"`
	DropAfter  time.Duration `key:"dropAfter" doc:"how long a port must be down before it is reported" min:"0s" max:"24h"`
	Flaps      int           `key:"flaps" doc:"report degraded if a port recovers this many times within flapWindow; 0: off" min:"0"`
	FlapWindow time.Duration `key:"flapWindow" doc:"time window over which flaps are counted" min:"1m" max:"168h"`
}

// Validate reports invalid glob patterns.
func (o InfiniBandOptions) Validate(report func(what, allowed string, keys ...string)) {
	for i, pattern := range o.Ignore {
		if _, err := path.Match(pattern, ""); err != nil {
			report(fmt.Sprintf("%q is not a valid pattern", pattern), "a glob pattern with * and ?, e.g. mlx5_bond_*", fmt.Sprintf("ignore[%d]", i))
		}
	}
}

// InfiniBand is the "infiniband" check. It verifies that the InfiniBand and RoCE ports work.
//
// It infers from the host alone which ports serve its GPUs; see assignRoles. Port history is kept until reboot, also across
// agent restarts. An SR-IOV function that a pod has taken is not a fault.
var InfiniBand = probes.Define(probes.Kind{
	Name:        infinibandCheck,
	Condition:   "fettle.dev/NetworkReady",
	Description: "Checks that the InfiniBand and RoCE ports are active, keep their rate and address, and do not flap or count errors.",
	Reads:       "the state, rate, error counters and GIDs of each port under /sys/class/infiniband, the PCIe link of its card, and the default route",
	Needs:       "the host's /sys and /proc",
	Costs:       "directory listings and about 30 small file reads per port",
	Reasons:     infinibandReasons,
	Interval:    30 * time.Second,
	NeverSkip:   true, // the interval and dropAfter must add up to less than a minute
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() InfiniBandOptions {
	return InfiniBandOptions{DropAfter: 25 * time.Second, Flaps: 3, FlapWindow: 12 * time.Hour}
}, newInfiniBandProbe)

const (
	infinibandCheck = "infiniband"
	// infinibandBaseline is the baseline key for the port history.
	infinibandBaseline = "infiniband"
)

type infinibandProbe struct {
	InfiniBandOptions
	host         *hostfs.Root
	reader       *rdma.Reader
	machine      *nvidia.System
	baselines    *baselines.Store
	inventory    *inventory.Store
	lanes        laneChecker
	replacements *probes.Replacements
	// states has the history of each port that has been active, and functions the SR-IOV function of each port that has one.
	// Both are keyed by the port's name.
	states    map[string]*portState
	functions map[string]virtualFunction
	layout    hostLayout
	// usedIgnores are the entries of Ignore that have matched.
	usedIgnores []string
	// withoutGPUs saves a host that also has no RDMA driver from further scans of its bus.
	withoutGPUs bool
	// kinds has the kinds of ports of the last run, and driverLoaded is when one last appeared.
	kinds        map[portKind]bool
	driverLoaded time.Time
	outcome      portsOutcome
	// recheck fires when a port has been down for DropAfter.
	recheck *time.Timer
}

func newInfiniBandProbe(env probes.Env, o InfiniBandOptions) probes.Probe {
	i := &infinibandProbe{
		InfiniBandOptions: o, host: env.Host, reader: rdma.NewReader(env.Host), machine: env.NVIDIA, baselines: env.Baselines, inventory: env.Inventory,
		lanes: newLaneChecker(env), functions: map[string]virtualFunction{}, states: map[string]*portState{}, recheck: time.NewTimer(time.Hour),
	}
	i.recheck.Stop()
	i.replacements = env.Replacements
	i.baselines.Load(infinibandBaseline, &i.states)
	i.outcome.Acceptance = i.inventory.Acceptance()
	i.baselines.LoadPreviousBoot(outcomeBaseline, &i.outcome)
	i.baselines.Load(outcomeBaseline, &i.outcome)
	i.baselines.Load(functionsBaseline, &i.functions)
	maps.DeleteFunc(i.states, func(name string, m *portState) bool {
		return m == nil || i.ignores(name) || i.ignores(path.Dir(name)) || i.ignores(m.Address)
	})
	return i
}

// ignores reports whether the name of a port, or the name or address of a device, matches an ignore pattern.
func (i *infinibandProbe) ignores(device string) (ignored bool) {
	for _, pattern := range i.Ignore {
		matches, _ := path.Match(pattern, device) // Validate has checked the pattern
		if matches && !slices.Contains(i.usedIgnores, pattern) {
			i.usedIgnores = append(i.usedIgnores, pattern)
		}
		ignored = ignored || matches
	}
	return ignored
}

// Watch requests a run as soon as a port counts as down, which saves up to one interval.
func (i *infinibandProbe) Watch(ctx context.Context, trigger func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-i.recheck.C:
			trigger()
		}
	}
}

func (i *infinibandProbe) Run(context.Context) health.Result {
	s, err := i.survey(time.Now())
	if err != nil {
		return probes.ResultFor(infinibandReasons, InfiniBandUnreadable, "%v", err)
	}
	defer i.baselines.Save(infinibandBaseline, i.states)
	if wait := s.untilDropped(i.DropAfter); wait > 0 {
		i.recheck.Reset(wait)
	}
	i.forgetAcceptedFaults()
	i.forgetReplacedParts()
	fault, found := firstFault(infinibandReasons, slices.Concat(i.missingPorts(s), i.impairedPorts(s)))
	i.recordOutcome(s, fault.Reason)
	if found {
		fault.Message += probes.UnusedIgnores(i.Ignore, func(pattern string) bool { return slices.Contains(i.usedIgnores, pattern) })
		return fault
	}
	switch serving := s.ports.where(servesGPUs).where(hasBeenUp); {
	case len(s.ports) == 0:
		return probes.NotApplicable("this host has no InfiniBand devices")
	case len(i.states) == 0:
		return probes.NotApplicable("no InfiniBand port has been active")
	case slices.ContainsFunc(s.ports, (*port).IsEFA):
		return probes.OK("EFA links are not checked, because the driver always reports them as active; present: %s", s.ports.where(isPresent).describe(nil))
	case len(serving) > 0:
		return probes.OK("no port is faulty; these serve the GPUs: %s", serving.describe(nil))
	}
	return probes.OK("all previously active InfiniBand ports are active")
}

// portFault returns a result about some ports, or none if there are none. format has one verb, for their descriptions.
func portFault(reason, format string, faulty ports, detail func(*port) string) []health.Result {
	if len(faulty) == 0 {
		return nil
	}
	return []health.Result{probes.ResultFor(infinibandReasons, reason, format, faulty.describe(detail)).About(faulty.names()...)}
}
