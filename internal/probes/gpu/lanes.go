package gpu

import (
	"fmt"
	"strings"
	"sync"

	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// laneChecker compares the PCIe lanes of cards with those that they should have.
type laneChecker struct {
	machine   *nvidia.System
	inventory *inventory.Store
	// hidesSlots reports whether the host may not show how many lanes its slots have.
	hidesSlots func() bool
}

func newLaneChecker(env probes.Env) laneChecker {
	return laneChecker{machine: env.NVIDIA, inventory: env.Inventory, hidesSlots: sync.OnceValue(func() bool { return identity.IsVirtualOrCloud(env.Host) })}
}

// pcieLink is the link of one card.
type pcieLink struct {
	address, model string
	nvidia.Link
}

// describe formats a link that falls short of want. It starts with the address of the part to inspect, which is not the
// card if the link is that of a separate switch.
func (l pcieLink) describe(unit string, want int) string {
	shortfall := fmt.Sprintf("%s%d of %s%d", unit, l.Current, unit, want)
	switch {
	case l.Switch == "":
		return fmt.Sprintf("%s (%s)", l.address, shortfall)
	case l.OnCard:
		return fmt.Sprintf("%s (%s between its switch %s and port %s)", l.address, shortfall, l.Switch, l.Port)
	}
	return fmt.Sprintf("uplink from switch %s to port %s (%s, limits %s)", l.Switch, l.Port, shortfall, l.address)
}

// links returns the links of those cards that measure knows.
func (c laneChecker) links(cards []string, measure func(address string) nvidia.Link) (links []pcieLink) {
	for _, address := range cards {
		if link := measure(address); link.Current > 0 {
			links = append(links, pcieLink{address: address, model: c.machine.Model(address), Link: link})
		}
	}
	return links
}

// slowLinks describes the network cards whose PCIe link is slower than expected. Firmware settings and hypervisors limit
// all cards alike, so a card is compared with the fastest of its model.
func (c laneChecker) slowLinks(cards []string) (slow []string) {
	links := c.links(cards, c.machine.LinkGeneration)
	for _, l := range links {
		fastest := 0
		for _, other := range links {
			if other.model == l.model && cardOf(other.address) != cardOf(l.address) {
				fastest = max(fastest, other.Current)
			}
		}
		if fastest == 0 && !c.hidesSlots() {
			fastest = l.Possible
		}
		want := min(l.Possible, c.inventory.Expect("PCIe generation of network card "+l.address, l.Current, min(l.Possible, fastest)))
		if l.Current < want {
			slow = append(slow, l.describe("Gen", want))
		}
	}
	return slow
}

// cardOf returns a PCI address without the number of the function.
func cardOf(address string) string {
	card, _, _ := strings.Cut(address, ".")
	return card
}

// narrowLinks describes the cards that have fewer PCIe lanes than expected.
func (c laneChecker) narrowLinks(kind string, cards []string) (narrow []string) {
	links := c.links(cards, c.machine.LinkWidth)
	for _, l := range links {
		byDesign := l.Possible
		if l.mayBeHalvedByDesign(links) && c.hidesSlots() {
			byDesign = l.Current
		}
		if want := c.inventory.Expect("PCIe lanes of "+kind+" "+l.address, l.Current, byDesign); l.Current < want {
			narrow = append(narrow, l.describe("x", want))
		}
	}
	return narrow
}

// mayBeHalvedByDesign reports whether a card has half of its lanes, as on the AWS instance types g4dn and g6, and is not
// an outlier among the cards of its model.
func (l pcieLink) mayBeHalvedByDesign(all []pcieLink) bool {
	var alike, wider int
	for _, other := range all {
		switch {
		case other.model != l.model:
		case other.Current > l.Current:
			wider++
		default:
			alike++
		}
	}
	isOutlier := wider > alike || wider > 0 && alike == 1
	return 2*l.Current == l.Possible && !isOutlier
}
