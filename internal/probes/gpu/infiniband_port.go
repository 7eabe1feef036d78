package gpu

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/rdma"
	"github.com/fettle-dev/fettle/internal/text"
)

// port is a port that the host has, had earlier in this boot, or should have.
type port struct {
	rdma.Port
	// up is true if it is active at the required rate, and dropped if it has been up, but not within dropAfter.
	up, dropped bool
	// absent is true if it has no RDMA device. tornDown is true if the driver has removed that.
	absent, tornDown bool
	// state is nil unless the port has been up in this boot.
	state *portState
	role  portRole
}

// portKind is what ports with the same purpose have in common.
type portKind struct {
	board, model        string
	ethernet, auxiliary bool
}

func kindOf(p *port) portKind {
	return portKind{board: p.Board, model: p.Model, ethernet: p.Ethernet, auxiliary: p.Auxiliary}
}

// card identifies the card of a port.
func (p *port) card() string { return cmp.Or(cardOf(p.Address), path.Dir(p.Name)) }

// socket identifies the position of a port on its card.
func (p *port) socket() string {
	_, number, _ := strings.Cut(p.Name, "/")
	return path.Ext(p.Address) + "/" + cmp.Or(number, "1")
}

func isUp(p *port) bool         { return p.up }
func hasBeenUp(p *port) bool    { return p.state != nil }
func isDropped(p *port) bool    { return p.dropped }
func isPresent(p *port) bool    { return !p.absent }
func isPhysical(p *port) bool   { return !p.Virtual }
func isUnreadable(p *port) bool { return p.Err != nil }

// isOn reports whether a port is known to be turned on.
func isOn(p *port) bool { return !p.Off && !isUnreadable(p) }

// bestRate returns the highest rate of a port in this boot.
func bestRate(p *port) int {
	if p.state == nil {
		return 0
	}
	return p.state.Rate
}

// whyDown describes the state of a port that is not up.
func whyDown(p *port) string {
	switch {
	case isUnreadable(p):
		return p.Err.Error()
	case p.tornDown:
		return "torn down by its driver"
	case p.absent:
		return "no RDMA device"
	case wasLostInPod(p) && p.InPod:
		return "link lost in a pod"
	case wasLostInPod(p) && p.Off:
		return "link lost in a pod; to test it, run: ip link set " + text.ShellWord(p.Interface) + " up"
	case p.Off:
		return "interface turned off or in a pod"
	case p.AwaitsSubnetManager():
		return p.State
	}
	return p.Physical
}

type ports []*port

func (all ports) where(keep func(*port) bool) ports {
	return all.without(func(p *port) bool { return !keep(p) })
}

func (all ports) without(drop func(*port) bool) ports {
	return slices.DeleteFunc(slices.Clone(all), drop)
}

func (all ports) has(p *port) bool { return slices.Contains(all, p) }

// like returns the ports of the kind of p. The GPUs' ports count as one kind.
func (all ports) like(p *port) ports {
	return all.where(func(other *port) bool { return kindOf(other) == kindOf(p) || servesGPUs(other) && servesGPUs(p) })
}

// groupBy keeps the order of the ports.
func groupBy[K comparable](all ports, key func(*port) K) (groups []ports) {
	index := map[K]int{}
	for _, p := range all {
		at, known := index[key(p)]
		if !known {
			at = len(groups)
			index[key(p)] = at
			groups = append(groups, nil)
		}
		groups[at] = append(groups[at], p)
	}
	return groups
}

func (all ports) cards() int { return len(groupBy(all, (*port).card)) }

func (all ports) bestRate() (best int) {
	for _, p := range all {
		best = max(best, bestRate(p))
	}
	return best
}

func (all ports) names() (names []string) {
	for _, p := range all {
		names = append(names, p.Name)
	}
	return names
}

// addresses returns the PCI address of each port that has one.
func (all ports) addresses() (list []string) {
	for _, p := range all {
		if p.Address != "" {
			list = append(list, p.Address)
		}
	}
	return list
}

// describe lists the ports for a message. detail may be nil.
func (all ports) describe(detail func(*port) string) string {
	var items []string
	for _, p := range all {
		item := p.Name
		if p.Address != "" && p.Address != p.Name {
			item += " at " + p.Address
		}
		if detail != nil {
			item += " (" + detail(p) + ")"
		}
		items = append(items, item)
	}
	return joinSorted(items)
}
