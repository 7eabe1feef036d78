package gpu

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the infiniband check.
const (
	InfiniBandPortsMissing = "InfiniBandPortsMissing"
	InfiniBandPortDown     = "InfiniBandPortDown"
	InfiniBandPortsFewer   = "InfiniBandPortsFewer"
	InfiniBandPortSlow     = "InfiniBandPortSlow"
	InfiniBandFlapping     = "InfiniBandFlapping"
	InfiniBandUnreadable   = "InfiniBandUnreadable"
)

// infinibandReasons are part of the public API.
var infinibandReasons = reasons.Table{
	{Name: InfiniBandPortsMissing, Severity: reasons.Fatal, Class: reasons.NeedsService, Description: "fewer InfiniBand or RoCE ports than configured are active at the required rate; a port that was active still counts until it has been down for dropAfter", Action: "run ibstat, search dmesg for mlx5, and check the cable, transceiver and switch port of each port in the message"},
	{Name: InfiniBandPortDown, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a previously active InfiniBand or RoCE port has been down for longer than dropAfter", Action: "run ibstat, search dmesg for mlx5, and check the cable, transceiver and switch port"},
	{Name: InfiniBandPortsFewer, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a port has been down since boot although most ports of its kind are active, or fewer ports are active than in an earlier boot", Action: "run ibstat, and check the cable, transceiver and switch port; " + inventory.AcceptHint},
	{Name: InfiniBandPortSlow, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "an active port runs at a lower rate than before, or than most ports of its kind", Action: "run ibstat and check the switch port; a lane may have failed, or the link may have retrained at a lower speed"},
	{Name: InfiniBandFlapping, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a port went down and recovered at least flaps times within flapWindow", Action: "replace the cable or transceiver, and check the error counters of the switch port"},
	pcieLinkNarrow,
	{Name: InfiniBandUnreadable, Severity: reasons.Unknown, Description: "the host's InfiniBand devices could not be read", Action: "see the message; the agent needs the host's /sys"},
}

// InfiniBandOptions configures the infiniband check.
type InfiniBandOptions struct {
	Ports      int           `key:"ports" doc:"number of ports that must be active; 0: report degraded if any port that has been active since boot is down" min:"0" max:"128"`
	MinRate    int           `key:"minRate" doc:"minimum rate in Gb/s for a port to count as active; 0: any rate" min:"0"`
	Ignore     []string      `key:"ignore" doc:"glob patterns of devices to ignore, e.g. mlx5_bond_*"`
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

// infinibandClass is the sysfs directory of InfiniBand devices.
const infinibandClass = "/sys/class/infiniband"

// InfiniBand is the "infiniband" check. It verifies that the InfiniBand and RoCE ports are active.
//
// It reads state, phys_state and rate of each port under /sys/class/infiniband. It reads no counters, because reading
// some of them makes drivers write to the kernel log. Unless the number of ports is configured, a port that has been
// down since boot is reported only if it waits for a link while most ports of its kind are active, or if an earlier boot
// had more active ports. A port that goes down and recovers between two runs is not
// detected. Port history is kept until reboot, also across agent restarts, so a decommissioned port must be listed in
// ignore until then. An SR-IOV function that a pod has taken is not a fault.
var InfiniBand = probes.Define(probes.Kind{
	Name:        infinibandCheck,
	Condition:   "fettle.dev/NetworkReady",
	Description: "Checks that the InfiniBand and RoCE ports are active, keep their rate and do not flap.",
	Reads:       "state, phys_state and rate of each port under /sys/class/infiniband, and the PCIe link width of its card",
	Needs:       "the host's /sys",
	Costs:       "directory listings and a few small file reads per port",
	Reasons:     infinibandReasons,
	Interval:    30 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() InfiniBandOptions {
	return InfiniBandOptions{DropAfter: 4 * time.Minute, Flaps: 3, FlapWindow: 12 * time.Hour}
}, func(env probes.Env, o InfiniBandOptions) probes.Probe {
	l := &infinibandProbe{host: env.Host, machine: env.NVIDIA, baselines: env.Baselines, inventory: env.Inventory, lanes: newLaneChecker(env), functions: map[string]virtualFunction{}, portsEvaluator: portsEvaluator{InfiniBandOptions: o, states: map[string]*portState{}}}
	l.baselines.Load(infinibandBaseline, &l.states)
	l.baselines.Load(functionsBaseline, &l.functions)
	maps.DeleteFunc(l.states, func(name string, m *portState) bool { return m == nil || l.ignores(path.Dir(name)) })
	return l
})

const infinibandCheck = "infiniband"

// infinibandBaseline is the baseline key for the port history.
const infinibandBaseline = "infiniband"

type infinibandProbe struct {
	host      *hostfs.Root
	machine   *nvidia.System
	baselines *baselines.Store
	inventory *inventory.Store
	lanes     laneChecker
	// functions holds the SR-IOV function of each port that has one, keyed by the port's name.
	functions map[string]virtualFunction
	portsEvaluator
}

// ignores reports whether a device matches an ignore pattern.
func (i *infinibandProbe) ignores(device string) bool {
	return slices.ContainsFunc(i.Ignore, func(pattern string) bool { ok, err := path.Match(pattern, device); return err == nil && ok })
}

func (i *infinibandProbe) Run(context.Context) health.Result {
	ports, err := i.read()
	switch {
	case errors.Is(err, fs.ErrNotExist) && i.Ports == 0 && len(i.states) == 0:
		return i.withInferredFault(probes.NotApplicable("this host has no InfiniBand devices"), nil)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return probes.ResultFor(infinibandReasons, InfiniBandUnreadable, "%v", err)
	}
	defer func() { i.baselines.Save(infinibandBaseline, i.states) }()
	ports = i.withFunctionsInPods(i.withoutRedundantFunctions(ports))
	return i.withInferredFault(i.evaluate(ports, time.Now()), ports)
}

// port is the state of one port in sysfs.
type port struct {
	name   string // mlx5_0/1
	active bool
	// physical is the physical link state, e.g. "LinkUp", "Polling" or "Disabled".
	physical string
	rate     int // Gb/s; 0 if the port is not active
	// kind is the card's model and the link layer. virtual is true for an SR-IOV function.
	kind    string
	virtual bool
}

func (i *infinibandProbe) read() ([]port, error) {
	devices, err := i.host.ReadDir(infinibandClass)
	if err != nil {
		return nil, err
	}
	var ports []port
	for _, d := range devices {
		if i.ignores(d.Name()) {
			continue
		}
		devicePorts, err := i.readDevice(d.Name())
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENODEV): // the device was removed while it was being read
		case err != nil:
			return nil, err
		}
		ports = append(ports, devicePorts...)
	}
	return ports, nil
}

func (i *infinibandProbe) readDevice(device string) ([]port, error) {
	dir := path.Join(infinibandClass, device, "ports")
	numbers, err := i.host.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var ports []port
	for _, n := range numbers {
		p, err := i.readPort(path.Join(dir, n.Name()))
		if err != nil {
			return nil, err
		}
		p.name = device + "/" + n.Name()
		p.kind, p.virtual = i.kindOf(device, n.Name())
		ports = append(ports, p)
	}
	return ports, nil
}

func (i *infinibandProbe) readPort(dir string) (port, error) {
	var p port
	state, err := i.host.ReadFile(dir + "/state")
	if err != nil {
		return p, err
	}
	physical, err := i.host.ReadFile(dir + "/phys_state")
	if err != nil {
		return p, err
	}
	if stateName(state) == "" {
		return p, fmt.Errorf("%s/state: %q is not a port state", dir, strings.TrimSpace(string(state)))
	}
	p.active = stateName(state) == "ACTIVE"
	p.physical = stateName(physical)
	if !p.active {
		return p, nil // without a link, reading the rate may fail with EINVAL
	}
	rate, err := i.host.ReadFile(dir + "/rate")
	if err != nil {
		return p, err
	}
	p.rate, err = parseGigabits(string(rate))
	if err != nil {
		return p, fmt.Errorf("%s/rate: %w", dir, err)
	}
	return p, nil
}

// stateName returns the name from a sysfs state such as "4: ACTIVE".
func stateName(content []byte) string {
	_, word, _ := strings.Cut(strings.TrimSpace(string(content)), ": ")
	return word
}

// parseGigabits parses a rate such as "400 Gb/sec (4X NDR)" or "2.5 Gb/sec (1X SDR)".
func parseGigabits(text string) (int, error) {
	number, _, found := strings.Cut(strings.TrimSpace(text), " Gb/sec")
	rate, err := strconv.ParseFloat(number, 64)
	if !found || err != nil || rate < 0 || rate > 1e6 {
		return 0, fmt.Errorf("%q is not a valid rate", strings.TrimSpace(text))
	}
	return int(rate), nil
}

// portsEvaluator keeps the history of each port that has been active, keyed by name.
type portsEvaluator struct {
	InfiniBandOptions
	states map[string]*portState
}

type portState struct {
	// DownSince is when the port became inactive. It is zero while the port is active.
	DownSince        time.Time     `json:"down"`
	Rate             int           `json:"rate"` // highest rate observed
	RecentRecoveries counterWindow `json:"back"`
	Recoveries       uint64        `json:"came"` // number of times that the port came back up
}

func (e *portsEvaluator) evaluate(ports []port, now time.Time) health.Result {
	active, slow, flapping, inactive := 0, []string{}, []string{}, []string{}
	present := map[string]bool{}
	for _, p := range ports {
		present[p.name] = true
		counts := p.active && p.rate >= e.MinRate
		if !counts {
			inactive = append(inactive, p.describe())
		} else {
			active++
		}
		m := e.updateState(p, counts, now)
		if m == nil {
			continue
		}
		if counts && p.rate < m.Rate {
			slow = append(slow, fmt.Sprintf("%s (%d of %d Gb/s)", p.name, p.rate, m.Rate))
		}
		if recoveries := m.RecentRecoveries.observe(m.Recoveries, now, e.FlapWindow); e.Flaps > 0 && recoveries >= uint64(e.Flaps) {
			flapping = append(flapping, p.name)
		}
	}
	down := e.downPorts(present, now)
	if len(e.states)-len(down) < e.Ports { // a port counts once it has been active, until it is down for dropAfter
		return probes.ResultFor(infinibandReasons, InfiniBandPortsMissing, "%d of %d ports are active; down or too slow: %s", active, e.Ports, orNone(joinSorted(inactive))).About(portsIn(inactive)...)
	}
	switch {
	case len(down) > 0:
		return probes.ResultFor(infinibandReasons, InfiniBandPortDown, "not active for %s or longer: %s", e.DropAfter, joinSorted(down)).About(down...)
	case len(flapping) > 0:
		return probes.ResultFor(infinibandReasons, InfiniBandFlapping, "flapped %d times or more within %s: %s", e.Flaps, e.FlapWindow, joinSorted(flapping)).About(flapping...)
	case len(slow) > 0:
		return probes.ResultFor(infinibandReasons, InfiniBandPortSlow, "slower than before: %s", joinSorted(slow)).About(portsIn(slow)...)
	case len(e.states) == 0:
		return probes.NotApplicable("no InfiniBand port has been active")
	}
	return probes.OK("all previously active InfiniBand ports are active")
}

func (p port) describe() string { return p.name + " (" + p.physical + ")" }

// updateState records a port's current state. It returns nil for a port that has never been active.
func (e *portsEvaluator) updateState(p port, counts bool, now time.Time) *portState {
	m := e.states[p.name]
	switch {
	case m == nil && !counts:
		return nil
	case m == nil:
		m = &portState{}
		e.states[p.name] = m
	case !counts && m.DownSince.IsZero():
		m.DownSince = now
	case counts && !m.DownSince.IsZero():
		m.DownSince = time.Time{}
		m.Recoveries++
	}
	m.Rate = max(m.Rate, p.rate)
	return m
}

// downPorts returns the previously active ports that have been down for at least DropAfter, including those whose
// device has disappeared.
func (e *portsEvaluator) downPorts(present map[string]bool, now time.Time) []string {
	var down []string
	for name, m := range e.states {
		if !present[name] && m.DownSince.IsZero() {
			m.DownSince = now
		}
		if !m.DownSince.IsZero() && now.Sub(m.DownSince) >= e.DropAfter {
			down = append(down, name)
		}
	}
	return down
}
