package gpu

import (
	"cmp"
	"slices"

	"github.com/fettle-dev/fettle/internal/host/rdma"
)

// portRole determines what a fault of a port means.
type portRole int

const (
	// otherPort is a front-end, storage or management port. Its faults are for information.
	otherPort portRole = iota
	// sparePort is of the same kind as the GPUs' ports, which are complete without it.
	sparePort
	// gpuPort carries the traffic between the GPUs of different hosts.
	gpuPort
	// jobPort is on a host without GPUs, and not on the card with the default route.
	jobPort
)

func servesGPUs(p *port) bool { return p.role == gpuPort }
func servesJobs(p *port) bool { return p.role == gpuPort || p.role == jobPort }

// hostLayout is what the roles depend on besides the ports.
type hostLayout struct {
	// gpuRoots has the PCIe root port of each GPU.
	gpuRoots          []string
	defaultInterfaces []string
	// knownGPUPorts has the address of each port that has served the GPUs, in this boot or an earlier one.
	knownGPUPorts []string
}

const (
	// maxGPUsPerCard is the highest number of GPUs that share an InfiniBand card, unless the host has no other network for them.
	maxGPUsPerCard = 4
	// Most Ethernet cards offer RoCE whether it is used or not, so a network for GPUs needs more evidence: a rate in Gb/s, and
	// more cards than a front end has.
	minRoCERate      = 100
	maxFrontEndCards = 2
	// minLoneRoCERate applies to fewer cards, if there is no front end to compare them with.
	minLoneRoCERate = 200
)

// assignRoles takes the most numerous kind of card to be that of the GPUs, whether its ports are up or not.
func (l hostLayout) assignRoles(all ports) {
	all.assign(otherPort)
	cabled := all.without(func(p *port) bool { return p.Virtual || p.Auxiliary })
	isFrontEnd := func(p *port) bool {
		return slices.ContainsFunc(cabled, func(other *port) bool {
			return other.card() == p.card() && other.state != nil && other.state.DefaultRoute
		})
	}
	if len(l.gpuRoots) == 0 {
		cabled.without(isFrontEnd).assign(jobPort)
		return
	}
	kinds := groupBy(cabled, kindOf)
	for at, kind := range kinds {
		if onePerGPU := kind.cards() == l.gpus() && kind.cards() > maxFrontEndCards; !onePerGPU {
			kinds[at] = kind.without(isFrontEnd)
		}
	}
	candidates := slices.DeleteFunc(slices.Clone(kinds), func(kind ports) bool { return !l.canServeGPUs(kind) })
	if len(candidates) == 0 {
		frontEnd := cabled.where(isFrontEnd)
		candidates = slices.DeleteFunc(slices.Clone(kinds), func(kind ports) bool { return !l.isSmallGPUNetwork(kind, frontEnd) })
	}
	if len(candidates) == 0 {
		return
	}
	set := l.withReplacements(slices.MaxFunc(candidates, compareKinds), kinds)
	set.assign(sparePort)
	l.withoutSurplus(inUsualSockets(set)).assign(gpuPort)
}

func (all ports) assign(role portRole) {
	for _, p := range all {
		p.role = role
	}
}

// gpus returns the number of GPUs that the host is built for. An odd one is probably missing.
func (l hostLayout) gpus() int {
	n := len(l.gpuRoots)
	if n > 1 {
		n += n % 2
	}
	return n
}

func (l hostLayout) canServeGPUs(kind ports) bool {
	switch rate := kind.bestRate(); {
	case !slices.ContainsFunc(kind, func(p *port) bool { return isPresent(p) || hasBeenUp(p) }):
		return false
	case !kind[0].Ethernet:
		return kind.cards()*maxGPUsPerCard >= l.gpus()
	case rate > 0 && rate < minRoCERate:
		return false
	}
	return kind.cards() > maxFrontEndCards || len(kind.where(l.isNextToGPU)) >= l.gpus()
}

// isSmallGPUNetwork reports whether one or two cards serve the GPUs of a host that has never had a larger network. They must
// have been used, and be separate from the front end.
func (l hostLayout) isSmallGPUNetwork(kind, frontEnd ports) bool {
	isMember := func(p *port) bool { return p.Member || hasBeenUp(p) && p.state.Member }
	switch {
	case len(kind) == 0, len(frontEnd.like(kind[0])) > 0, slices.ContainsFunc(kind, isMember):
		return false
	case slices.ContainsFunc(kind.where(isPresent), l.hasServedGPUs):
		return true
	case len(l.knownGPUPorts) > len(kind), !slices.ContainsFunc(kind, hasBeenUp):
		return false
	case !kind[0].Ethernet:
		return true
	}
	minRate := minLoneRoCERate
	if len(frontEnd) > 0 {
		minRate = max(minRoCERate, frontEnd.bestRate())
	}
	gpusPerCard := 2
	if len(l.defaultInterfaces) == 0 { // any card may be the front end
		gpusPerCard = 1
	}
	return kind.bestRate() >= minRate && kind.cards()*gpusPerCard >= l.gpus()
}

func (l hostLayout) hasServedGPUs(p *port) bool { return slices.Contains(l.knownGPUPorts, p.Address) }

// compareKinds orders kinds by how likely they are to serve the GPUs.
func compareKinds(a, b ports) int {
	infiniBand := func(kind ports) int { return len(kind.without(func(p *port) bool { return p.Ethernet })) }
	return cmp.Or(a.cards()-b.cards(), infiniBand(a)-infiniBand(b), a.bestRate()-b.bestRate())
}

// withReplacements adds the cards of another board that complete a set with one for each GPU.
func (l hostLayout) withReplacements(set ports, kinds []ports) ports {
	for _, other := range kinds {
		if len(other) == 0 || set.has(other[0]) || len(set)+len(other) != l.gpus() {
			continue
		}
		sameRate := other.bestRate() == set.bestRate() || len(other) == 1 && other.bestRate() == 0
		if sameRate && other[0].Ethernet == set[0].Ethernet && other.cards() == len(other) {
			return slices.Concat(set, other)
		}
	}
	return set
}

func (l hostLayout) isNextToGPU(p *port) bool {
	return p.Root != "" && slices.Contains(l.gpuRoots, p.Root)
}

// localPorts returns the ports that share a PCIe switch with a GPU, or none if the other GPUs probably use further ports.
func (l hostLayout) localPorts(set ports) ports {
	local := set.where(l.isNextToGPU)
	switches := len(groupBy(local, func(p *port) string { return p.Root }))
	gpuSwitches := len(slices.Compact(slices.Sorted(slices.Values(l.gpuRoots))))
	if len(local) < l.gpus() && switches < min(gpuSwitches, l.gpus()/2) {
		return nil
	}
	return local
}

// inUsualSockets removes the sockets that few of the cards use. Cards with several ports often have fewer cables.
func inUsualSockets(set ports) ports {
	cables := map[string]int{}
	most := 0
	for _, p := range set {
		if hasBeenUp(p) || p.AwaitsSubnetManager() {
			cables[p.socket()]++
			most = max(most, cables[p.socket()])
		}
	}
	return set.where(func(p *port) bool { return 2*cables[p.socket()] >= most || p.tornDown })
}

// withoutSurplus removes ports from a set that has more than the GPUs need, if something distinguishes them.
func (l hostLayout) withoutSurplus(set ports) ports {
	fits := func(some ports) bool { return len(some) > 0 && (len(some)%l.gpus() == 0 || 2*len(some) == l.gpus()) }
	best := set.bestRate()
	for _, subset := range []ports{
		set,
		l.localPorts(set),
		set.where(func(p *port) bool { return bestRate(p) == best }),
		set.where(isConfigured),
		set.where(hasBeenUp),
		set.where(func(p *port) bool { return bestRate(p) == best || !hasBeenUp(p) && !p.Off }),
	} {
		if fits(subset) {
			return subset
		}
	}
	if used := set.where(hasBeenUp); len(used) >= l.gpus() {
		return used
	}
	return set
}

// isConfigured reports whether a RoCE port has had an address on the host, or has been given to a pod.
func isConfigured(p *port) bool {
	return hasBeenUp(p) && (p.state.FirstGID.Family != rdma.NoAddress || p.state.Pods.Used)
}
