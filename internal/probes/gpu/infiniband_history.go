package gpu

import (
	"math"
	"path"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/host/rdma"
	"github.com/fettle-dev/fettle/internal/probes"
)

// portState is the history of a port in this boot.
type portState struct {
	// DownSince is when the port became inactive. It is zero while the port is active.
	DownSince        time.Time     `json:"down"`
	Rate             int           `json:"rate"` // highest rate observed
	RecentRecoveries counterWindow `json:"back"`
	Recoveries       uint64        `json:"came"` // number of times that the port came back up

	// Device and Ethernet describe the port after it has vanished.
	rdma.Device
	Ethernet bool `json:"ethernet,omitempty"`
	// DefaultRoute is true if the host's default route has used the port.
	DefaultRoute bool `json:"defaultRoute,omitempty"`
	// Member is true if its interface has belonged to a bond or a bridge.
	Member bool `json:"member,omitempty"`
	// TurnedOff is true if the port is or was last down for a reason other than its link.
	TurnedOff bool `json:"turnedOff,omitempty"`
	// Pods is what happened while pods had its interface.
	Pods podHistory `json:"pods,omitzero"`
	// FirstGID is the first one of the best family that the port has had.
	FirstGID rdma.GID `json:"gid,omitzero"`
	// Errors is the last counter that exceeded its limit, at ErrorsAt.
	Errors   string    `json:"errors,omitempty"`
	ErrorsAt time.Time `json:"errorsAt,omitzero"`

	// wasDropped is true if the port was dropped in the last run.
	wasDropped bool
	// lastOff is the last run in which the port was Off.
	lastOff time.Time
	// gid is the latest one, and addressChanged is when the port last lost an address or came up.
	gid            rdma.GID
	addressChanged time.Time
	// The counters start again whenever the port comes up. They are not stored, because an increase over an unknown time has no
	// rate.
	linkLosses  counterWindow
	errorCounts map[string]*counterWindow
}

func (s *portState) lastSeen(name string) rdma.Port {
	return rdma.Port{Name: name, Device: s.Device, Ethernet: s.Ethernet}
}

// outcomeBaseline is the baseline key for portsOutcome.
const outcomeBaseline = "infiniband/outcome"

// portsOutcome outlasts a reboot.
type portsOutcome struct {
	// Reason is that of the last run in which the ports had had time to start.
	Reason string `json:"reason,omitempty"`
	// Acceptance is the last one of the inventory.
	Acceptance string `json:"acceptance,omitempty"`
}

func (i *infinibandProbe) recordOutcome(s survey, reason string) {
	if !s.starting && slices.ContainsFunc(s.ports, isPresent) {
		i.outcome.Reason = reason
	}
	if len(s.ports) > 0 || i.outcome.Reason != "" {
		i.baselines.Save(outcomeBaseline, i.outcome)
	}
}

// isTooEarlyFor reports whether the ports may still be starting. That does not excuse a fault that they had before.
func (i *infinibandProbe) isTooEarlyFor(reason string, s survey) bool {
	return s.starting && i.outcome.Reason != reason
}

// forgetAcceptedFaults clears past flaps and errors after nodeagent inventory accept.
func (i *infinibandProbe) forgetAcceptedFaults() {
	if len(i.states) == 0 {
		return
	}
	if latest := i.inventory.Acceptance(); latest != i.outcome.Acceptance {
		i.outcome.Acceptance = latest
		for _, state := range i.states {
			state.forgetFaults()
		}
	}
}

// forgetReplacedParts clears past flaps and errors. A port that was lost must still come up.
func (i *infinibandProbe) forgetReplacedParts() {
	for _, part := range i.replacements.Take(infinibandCheck) {
		for _, state := range i.states {
			if part == probes.Cables || part == state.Address {
				state.forgetFaults()
			}
		}
	}
}

func (s *portState) forgetFaults() {
	s.RecentRecoveries = counterWindow{}
	s.Errors = ""
	s.ErrorsAt = time.Time{}
	s.errorCounts = nil
}

// updateState records whether a port is up, and sets its state and dropped.
func (i *infinibandProbe) updateState(p *port, s survey) {
	if p.up && i.states[p.Name] == nil {
		i.states[p.Name] = &portState{}
	}
	if p.state = i.states[p.Name]; p.state == nil {
		return
	}
	if isUnreadable(p) { // that neither starts nor ends an outage
		p.dropped = p.state.wasDropped
		p.state.errorCounts = nil
		return
	}
	p.state.observe(p, s.now, s.starting)
	p.state.DefaultRoute = p.state.DefaultRoute || slices.Contains(i.layout.defaultInterfaces, p.Interface)
	p.dropped = !p.up && s.now.Sub(p.state.DownSince) >= i.DropAfter
	p.state.wasDropped = p.dropped
	p.state.Pods.observe(p)
}

func (s *portState) observe(p *port, now time.Time, starting bool) {
	s.Device = p.Device
	s.Ethernet = p.Ethernet
	s.Member = s.Member || p.Member
	s.Rate = max(s.Rate, p.Rate)
	switch {
	case !p.up && s.DownSince.IsZero():
		s.DownSince = now
	case p.up && !s.DownSince.IsZero():
		if !s.wasDownOnPurpose() && !starting {
			s.Recoveries++
		}
		s.DownSince = time.Time{}
		s.addressChanged = now
	}
	if p.Off {
		s.lastOff = now
		s.FirstGID = rdma.GID{}
	}
	s.TurnedOff = p.Off || s.TurnedOff && !p.up
	if !hasCounters(p) || starting {
		s.linkLosses = counterWindow{}
		s.errorCounts = nil
	}
}

// wasDownOnPurpose reports whether something other than the link explains the outage that has just ended.
func (s *portState) wasDownOnPurpose() bool {
	mayHaveMoved := s.Pods.Used && !s.wasDropped
	return (s.TurnedOff || mayHaveMoved) && !s.Pods.Lost
}

// errorLimit is an increase of a counter that shows a bad link.
type errorLimit struct {
	file   string
	count  int
	within time.Duration
}

// errorLimits has no counters of congestion, such as port_xmit_wait and port_xmit_discards.
var errorLimits = []errorLimit{
	{"counters/symbol_error", 121, time.Hour},
	{"counters/link_error_recovery", 6, time.Minute},
	{"counters/port_rcv_errors", 601, time.Minute},
	// The card counts these only after a series of errors.
	{"counters/local_link_integrity_errors", 1, time.Minute},
	{"counters/excessive_buffer_overrun_errors", 1, time.Minute},
}

// errorsHold is how long a port is reported after a counter last rose above its limit.
const errorsHold = time.Hour

// hasCounters reports whether the counters of a port are those of a cable that the host or a pod uses.
func hasCounters(p *port) bool {
	hasCable := !p.Virtual && !p.Auxiliary
	inUse := !p.Off || p.InPod
	return hasCable && p.up && inUse
}

// hasHostGIDs reports whether the GIDs of a port are the host's addresses.
func hasHostGIDs(p *port) bool { return hasCounters(p) && p.Ethernet && !p.InPod }

// readActivePorts adds the counters and GIDs to the history. It does not read carrier_down_count, which also rises whenever
// an interface is reconfigured or moved.
func (i *infinibandProbe) readActivePorts(s survey) {
	for _, p := range s.ports.where(hasCounters) {
		losses := p.state.linkLosses.increase(i.reader.Counter(p.Port, "counters/link_downed"))
		if !p.state.Pods.mayBeMoving {
			p.state.Recoveries += losses
		}
		if losses > 0 || p.state.errorCounts == nil { // a link counts errors while it goes down
			p.state.errorCounts = map[string]*counterWindow{}
		}
		for _, limit := range errorLimits {
			if count, known := i.reader.Counter(p.Port, limit.file); known {
				p.state.observeErrors(limit, count, s.now)
			}
		}
		if hasHostGIDs(p) {
			p.state.observeGID(i.reader.RoutableGID(p.Port), s.now, s.starting)
		}
	}
}

func (s *portState) observeErrors(limit errorLimit, count uint64, now time.Time) {
	name := path.Base(limit.file)
	before := s.errorCounts[name]
	rose := before != nil && count > before.Last
	saturated := count == math.MaxUint16 && s.Errors == name // such a counter stops
	if reachedThreshold(s.errorCounts, name, count, now, limit.within, limit.count) && rose || saturated {
		s.Errors = name
		s.ErrorsAt = now
	}
}

func (s *portState) observeGID(gid rdma.GID, now time.Time, starting bool) {
	if gid.Family < s.gid.Family {
		s.addressChanged = now
	}
	s.gid = gid
	if gid.Family > s.FirstGID.Family || starting {
		s.FirstGID = gid
	}
}
