package gpu

import (
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/rdma"
)

// functionsBaseline is the baseline key for the ports of SR-IOV functions.
const functionsBaseline = "infiniband/functions"

// virtualFunction is the SR-IOV function of a port.
type virtualFunction struct {
	// Address is its PCI address, or "" if that is unknown.
	Address string `json:"address"`
	// Guest is true if the host is a virtual machine that has only the function, and not its card.
	Guest bool `json:"guest"`
}

// guestFunctions are the PCI IDs of the virtual functions of ConnectX-4 and newer cards.
var guestFunctions = []string{"0x15b3:0x1014", "0x15b3:0x1016", "0x15b3:0x1018", "0x15b3:0x101a", "0x15b3:0x101c", "0x15b3:0x101e"}

// withoutRedundantFunctions removes the ports of SR-IOV functions, which go down and up as pods come and go. The
// physical ports show the state of the links. The functions stay if a configured number of ports may include them.
func (i *infinibandProbe) withoutRedundantFunctions(ports []rdma.Port) (kept []rdma.Port) {
	if i.Ports > 0 || !slices.ContainsFunc(ports, func(p rdma.Port) bool { return !p.Virtual }) {
		return ports
	}
	for _, p := range ports {
		if p.Virtual {
			delete(i.states, p.Name)
		} else {
			kept = append(kept, p)
		}
	}
	return kept
}

// withFunctionsInPods adds the ports of the SR-IOV functions that have left the host's network namespace, as active.
func (i *infinibandProbe) withFunctionsInPods(ports []rdma.Port) []rdma.Port {
	names := map[string]bool{}
	cards := map[string]bool{}
	for _, p := range ports {
		names[p.Name] = true
		cards[p.Address] = true
		if p.Virtual || slices.ContainsFunc(guestFunctions, func(id string) bool { return strings.HasPrefix(p.Model, id) }) {
			i.functions[p.Name] = virtualFunction{Address: p.Address, Guest: !p.Virtual}
		}
	}
	for name, f := range i.functions {
		switch state := i.states[name]; {
		case names[name]:
		case state == nil, f.Address != "" && cards[f.Address]: // it was never active, or has returned with another name
			delete(i.functions, name)
			delete(i.states, name)
		case i.mayBeInAPod(f):
			p := state.lastSeen(name)
			p.Active = true
			p.Rate = state.Rate
			p.Virtual = !f.Guest
			p.Off = true
			ports = append(ports, p)
		}
	}
	i.baselines.Save(functionsBaseline, i.functions)
	return ports
}

// mayBeInAPod reports whether a function may be missing from /sys/class/infiniband without a fault. A guest has no
// physical port that would show a fault, so its function must still have a driver, and RDMA must be in exclusive mode.
func (i *infinibandProbe) mayBeInAPod(f virtualFunction) bool {
	if !f.Guest {
		return true
	}
	_, err := i.host.Stat(path.Join("/sys/bus/pci/devices", f.Address, "driver"))
	return err == nil && i.reader.IsExclusive()
}
