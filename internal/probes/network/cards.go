package network

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

const cardsBaseline = "interfaces/cards"

// savedCards is stored for one boot.
type savedCards struct {
	Uplinks []string `json:"uplinks,omitempty"`
	Cards   []card   `json:"cards,omitempty"`
}

// card is the hardware under a required interface.
type card struct {
	// Interface is the card's own, and Required is that or one above it, such as a VLAN. Bond has it as a member, or is "".
	Interface string `json:"interface"`
	Required  string `json:"required"`
	Bond      string `json:"bond,omitempty"`
	// Device is its directory in sysfs.
	Device string `json:"device"`
	Lost   bool   `json:"lost,omitempty"`
}

// readCards returns the cards under the required interfaces.
func (p *interfacesProbe) readCards(links []link) (cards []card) {
	for _, top := range links {
		if !p.isRequiredNow(top.name) {
			continue
		}
		for _, l := range append(lowerLinks(links, top), top) {
			device, err := p.host.Resolve(path.Join("/sys/class/net", l.name, "device"))
			if err != nil || l.kind != "device" || !p.isOnBus(device) {
				continue
			}
			c := card{Interface: l.name, Required: top.name, Device: device}
			if l.index != top.index && slices.ContainsFunc(links, func(m link) bool { return m.index == l.master && m.kind == "bond" }) {
				c.Bond = nameOf(links, l.master)
			}
			cards = append(cards, c)
		}
	}
	return cards
}

func (p *interfacesProbe) isRequiredNow(name string) bool { return p.isRequired(name, p.uplinks) }

func (p *interfacesProbe) isOnBus(device string) bool {
	_, err := p.host.Stat(device)
	return !errors.Is(err, fs.ErrNotExist)
}

// followCards returns the present cards, and the known ones whose interface is gone, unless another has replaced them. An
// interface disappears before its card does.
func (p *interfacesProbe) followCards(links []link) []card {
	known := p.cards
	all := p.readCards(links)
	for _, c := range known {
		isPeer := func(other card) bool { return other.Required == c.Required }
		isReplaced := count(all, isPeer) >= count(known, isPeer)
		hasInterface := slices.ContainsFunc(links, func(l link) bool { return l.name == c.Interface })
		if p.isRequiredNow(c.Required) && !isReplaced && !hasInterface {
			c.Lost = !p.isOnBus(c.Device)
			all = append(all, c)
		}
	}
	return all
}

func count(cards []card, match func(card) bool) (n int) {
	for _, c := range cards {
		if match(c) {
			n++
		}
	}
	return n
}

// explainByCards blames the lost cards for the interfaces that are missing, and adds the members that bonds have lost.
func explainByCards(faults []fault, cards []card) []fault {
	for _, c := range cards {
		if !c.Lost {
			continue
		}
		detail := fmt.Sprintf("the card of %s (%s) has left the bus", c.Interface, c.address())
		if c.Bond != "" {
			faults = append(faults, fault{BondDegraded, c.Interface, c.Bond + ": " + detail})
			continue
		}
		for i, f := range faults {
			if f.reason == InterfaceMissing && matches(f.subject, c.Required) {
				faults[i] = fault{NetworkCardLost, c.Interface, detail}
			}
		}
	}
	return faults
}

// address returns the card's name on its bus. The device of a virtio card is below its PCI function.
func (c card) address() string {
	if strings.HasPrefix(path.Base(c.Device), "virtio") {
		return path.Base(path.Dir(c.Device))
	}
	return path.Base(c.Device)
}
