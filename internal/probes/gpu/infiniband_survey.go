package gpu

import (
	"maps"
	"path"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/rdma"
)

// portStartTime is how long ports may take to come up after a boot or a load of their driver. A subnet manager can need minutes.
const portStartTime = 4 * time.Minute

// survey is what one run has found.
type survey struct {
	now   time.Time
	ports ports
	// bare has the network functions without an RDMA device.
	bare []rdma.Function
	// driverless has the GPUs' cards while they lack their RDMA driver.
	driverless ports
	// starting is true within portStartTime.
	starting bool
}

// survey reads the ports and updates their history.
func (i *infinibandProbe) survey(now time.Time) (survey, error) {
	s := survey{now: now}
	found, err := i.reader.Ports(i.ignores)
	if err != nil {
		return s, err
	}
	found = i.withFunctionsInPods(i.withoutRedundantFunctions(found))
	followRenames(i.states, found)
	for _, p := range found {
		if !i.ignores(p.Name) {
			s.ports = append(s.ports, &port{Port: p, up: p.Active && p.Rate >= i.MinRate})
		}
	}
	s.starting = i.isStarting(s.ports, now)
	hasRDMA := len(found)+len(i.states) > 0 || i.reader.HasMLX5Driver()
	if !hasRDMA && i.withoutGPUs {
		return s, nil
	}
	s.bare = slices.DeleteFunc(i.reader.FunctionsWithoutPorts(found), func(f rdma.Function) bool { return i.ignores(f.Address) })
	s.ports = append(s.ports, s.vanishedPorts(i.states, i.reader.IsExclusive())...)
	s.ports = append(s.ports, s.portsOfFailedCards()...)
	i.readLayout()
	for _, p := range s.ports {
		i.updateState(p, s)
	}
	i.readActivePorts(s)
	i.layout.assignRoles(s.ports)
	s.driverless = i.layout.portsWithoutDriver(s)
	return s, nil
}

// followRenames moves the history of a port whose device has a new name.
func followRenames(states map[string]*portState, found []rdma.Port) {
	moved := map[string]*portState{}
	for name, state := range states {
		isSame := func(p rdma.Port) bool { return p.Device == state.Device && path.Base(p.Name) == path.Base(name) }
		keepsName := slices.ContainsFunc(found, func(p rdma.Port) bool { return p.Name == name && isSame(p) })
		if at := slices.IndexFunc(found, isSame); at >= 0 && state.Address != "" && !keepsName {
			moved[found[at].Name] = state
			delete(states, name)
		}
	}
	maps.Copy(states, moved)
}

func (i *infinibandProbe) isStarting(present ports, now time.Time) bool {
	kinds := map[portKind]bool{}
	for _, p := range present.where(isPhysical) {
		kinds[kindOf(p)] = true
		if i.kinds != nil && !i.kinds[kindOf(p)] {
			i.driverLoaded = now
		}
	}
	i.kinds = kinds
	grace := max(portStartTime, i.DropAfter)
	return hostlayout.KernelUptime(i.host) < grace || now.Sub(i.driverLoaded) < grace
}

// vanishedPorts returns the ports whose device has disappeared. They are Off if the host's configuration explains that.
func (s survey) vanishedPorts(states map[string]*portState, exclusive bool) (vanished ports) {
	present := s.ports.names()
	for _, name := range slices.Sorted(maps.Keys(states)) {
		if slices.Contains(present, name) {
			continue
		}
		p := &port{Port: states[name].lastSeen(name), absent: true}
		driverUnloaded := len(s.ports.like(p)) == 0
		p.Off = driverUnloaded && p.Address == ""
		if at := slices.IndexFunc(s.bare, func(f rdma.Function) bool { return f.Address == p.Address }); at >= 0 {
			f := s.bare[at]
			unbound := f.Driver == "" || nvidia.PCIDevice{Driver: f.Driver}.PassedThrough()
			bonded := slices.ContainsFunc(s.ports, func(other *port) bool { return other.card() == p.card() })
			p.tornDown = f.TornDown
			p.Off = driverUnloaded || unbound
			if !f.TornDown {
				p.Off = p.Off || exclusive || bonded
			}
		}
		vanished = append(vanished, p)
	}
	return vanished
}

// portsOfFailedCards returns a port, named by its address, for each function that failed before its ports were seen. It has the
// most frequent kind of its model.
func (s survey) portsOfFailedCards() (failed ports) {
	for _, f := range s.bare {
		kinds := groupBy(s.ports.where(func(p *port) bool { return p.Model == f.Model && !p.Auxiliary && !p.absent }), kindOf)
		notStarted := f.Driver == "" && len(kinds) > 0
		if !f.TornDown && !notStarted || slices.Contains(s.ports.addresses(), f.Address) {
			continue
		}
		p := absentPortOf(f)
		if len(kinds) > 0 {
			sibling := slices.MaxFunc(kinds, func(a, b ports) int { return len(a) - len(b) })[0]
			p.Board = sibling.Board
			p.Ethernet = sibling.Ethernet
		}
		failed = append(failed, p)
	}
	return failed
}

func absentPortOf(f rdma.Function) *port {
	return &port{Name: f.Address, Device: f.Device, absent: true, tornDown: f.TornDown}
}

// readLayout keeps what it has found, because GPUs and routes can disappear together with a port.
func (i *infinibandProbe) readLayout() {
	i.layout.knownGPUPorts = i.inventory.Names(i.inventoryKey(gpuPortsKind))
	if len(i.layout.gpuRoots) == 0 {
		found, err := i.machine.Inventory() // gpu-pci reports the error
		i.withoutGPUs = err == nil && len(found.GPUs)+len(found.AMD) == 0
		for _, d := range slices.Concat(found.GPUs, found.AMD) {
			if !d.PassedThrough() {
				i.layout.gpuRoots = append(i.layout.gpuRoots, i.reader.RootPort(d.Address))
			}
		}
	}
	if len(i.layout.defaultInterfaces) == 0 {
		i.layout.defaultInterfaces = i.reader.DefaultInterfaces()
	}
}

// untilDropped returns the time until the next port has been down for dropAfter, or 0.
func (s survey) untilDropped(dropAfter time.Duration) (shortest time.Duration) {
	for _, p := range s.ports.where(hasBeenUp).without(isUp) {
		if wait := dropAfter - s.now.Sub(p.state.DownSince); wait > 0 && (shortest == 0 || wait < shortest) {
			shortest = wait
		}
	}
	return shortest
}
