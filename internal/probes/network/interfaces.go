package network

import (
	"context"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the interfaces check.
const (
	LoopbackDown            = "LoopbackDown"
	InterfaceMissing        = "InterfaceMissing"
	InterfaceDown           = "InterfaceDown"
	InterfaceNoCarrier      = "InterfaceNoCarrier"
	NetworkCardLost         = "NetworkCardLost"
	InterfaceNoAddress      = "InterfaceNoAddress"
	InterfaceRedundancyLost = "InterfaceRedundancyLost"
	BondDegraded            = "BondDegraded"
	InterfacesUnreadable    = "InterfacesUnreadable"
)

const interfacesName = "interfaces"

// interfacesReasons is part of the public API.
var interfacesReasons = reasons.Table{
	{Name: LoopbackDown, Severity: reasons.Fatal, Class: reasons.NotHardware, Description: "the loopback interface is missing, is down or does not have 127.0.0.1", Action: "run ip link set lo up; the kernel adds the address"},
	{Name: InterfaceMissing, Severity: reasons.Fatal, Class: reasons.NotHardware, Description: "a required network interface does not exist", Action: "check that its driver is loaded, that an update has not renamed it, and that the card is still present (lspci)"},
	{Name: InterfaceDown, Severity: reasons.Fatal, Class: reasons.NotHardware, Description: "a required network interface is administratively down or dormant", Action: "run ip link set NAME up; a dormant interface is waiting for 802.1X authentication"},
	{Name: InterfaceNoCarrier, Severity: reasons.Fatal, Class: reasons.Broken, Description: "a required network interface has no carrier", Action: "check the cable, the transceiver and the switch port"},
	{Name: NetworkCardLost, Severity: reasons.Fatal, Class: reasons.Broken, Description: "the card of a required network interface has left the bus", Diagnosis: "check whether the card is detected (lspci)", Remedy: reasons.Reboot("power-cycle the host"), Action: "reseat or replace the card"},
	{Name: InterfaceNoAddress, Severity: reasons.Fatal, Class: reasons.NotHardware, Description: "a required network interface has no address", Action: "check the DHCP client or the network configuration"},
	{Name: InterfaceRedundancyLost, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "some, but not all, of the interfaces with a default route have failed", Action: "see the message for the interface and the cause"},
	{Name: BondDegraded, Severity: reasons.Degraded, Class: reasons.NeedsVisit, Description: "a member of a bond is down, or its card has left the bus", Action: "check /proc/net/bonding, and the cable, transceiver and switch port of the member named in the message"},
	{Name: InterfacesUnreadable, Severity: reasons.Unknown, Description: "the host's network interfaces could not be listed", Action: "see the message; the agent needs netlink sockets and the host's network namespace"},
}

// InterfacesOptions configures the interfaces check.
type InterfacesOptions struct {
	Interfaces   []string `key:"interfaces" doc:"names of required interfaces, or patterns such as ens[0-9]f?; each entry must match at least one interface"`
	DefaultRoute bool     `key:"defaultRoute" doc:"also require the interfaces that have a default route"`
	Addresses    bool     `key:"addresses" doc:"require an address that is not link-local on each required interface, except on members of a bond or bridge"`
}

// Validate reports empty and malformed patterns.
func (o InterfacesOptions) Validate(report func(what, allowed string, keys ...string)) {
	for i, pattern := range o.Interfaces {
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" {
			report(fmt.Sprintf("%q is not a valid pattern", pattern), "a name, or a pattern with *, ? and [ ]", fmt.Sprintf("interfaces[%d]", i))
		}
	}
}

// Interfaces is the "interfaces" check. It verifies that the host's required network interfaces are operational.
//
// It reads links and addresses over rtnetlink. The agent must run in the host's network namespace (hostNetwork). It
// checks the loopback, the configured interfaces and the interfaces that have a default route. The latter are
// remembered between runs, because the kernel removes the routes of an interface that goes down. Pod interfaces (veth,
// bridges) are ignored unless they are configured.
//
// If several interfaces have a default route and at least one works, a failure of the others is only Degraded.
//
// An interface needs no address if the loopback or a dummy interface has one, or if its default route has a source
// address. This is common on hosts that use BGP over unnumbered links.
var Interfaces = probes.Define(probes.Kind{
	Name:           interfacesName,
	Condition:      "fettle.dev/NetworkReady",
	Description:    "Checks that the loopback, the interfaces with a default route and the configured interfaces are up and have a carrier and an address; changes are detected immediately, and count after ten seconds.",
	Reads:          "links, addresses and routes over rtnetlink",
	Needs:          "the host's network namespace",
	Costs:          "netlink dumps that grow with the number of pods, and one subscription",
	Reasons:        interfacesReasons,
	Interval:       60 * time.Second,
	Timeout:        5 * time.Second,
	Thresholds:     health.Thresholds{Failure: blipRuns, Success: 2},
	FailureSpacing: blipSpacing,
}, func() InterfacesOptions {
	return InterfacesOptions{DefaultRoute: true, Addresses: true}
}, func(env probes.Env, o InterfacesOptions) probes.Probe { return newInterfacesProbe(env, o) })

func newInterfacesProbe(env probes.Env, o InterfacesOptions) *interfacesProbe {
	p := &interfacesProbe{host: env.Host, baselines: env.Baselines, replacements: env.Replacements, InterfacesOptions: o}
	p.members = loadMembers(p.baselines)
	var saved savedCards
	p.baselines.Load(cardsBaseline, &saved)
	p.cards = saved.Cards
	if o.DefaultRoute {
		p.uplinks = saved.Uplinks
	}
	return p
}

// A link that renegotiates is down for a few seconds. A fault must last for three runs within ten seconds, so that two such
// blips do not count as one.
const (
	blipRuns    = 3
	blipSpacing = 5 * time.Second
)

type interfacesProbe struct {
	host         *hostfs.Root
	baselines    *baselines.Store
	replacements *probes.Replacements
	InterfacesOptions
	uplinks []string
	cards   []card
	members bondMembers
	filter  atomic.Pointer[eventFilter] // read by Watch
}

func (p *interfacesProbe) Run(context.Context) health.Result {
	var routes []defaultRoute
	var err error
	if p.DefaultRoute {
		if routes, err = readDefaultRoutes(); err != nil {
			return probes.ResultFor(interfacesReasons, InterfacesUnreadable, "%v", err)
		}
	}
	links, err := readLinks(func(index int, name string) bool {
		return slices.ContainsFunc(routes, func(r defaultRoute) bool { return r.link == index }) || p.isRequired(name, p.uplinks)
	})
	if err != nil {
		return probes.ResultFor(interfacesReasons, InterfacesUnreadable, "%v", err)
	}
	for i := range links {
		links[i].borrowsAddress = slices.ContainsFunc(routes, func(r defaultRoute) bool { return r.link == links[i].index && r.hasSource })
	}
	p.uplinks = uplinks(p.uplinks, links, routes)
	p.filter.Store(p.newFilter(links, p.uplinks))
	p.cards = p.followCards(links)
	p.baselines.Save(cardsBaseline, savedCards{Uplinks: p.uplinks, Cards: p.cards})
	if slices.Contains(p.replacements.Take(membersBaseline), probes.Released(interfacesName)) {
		p.members = nil
	}
	p.members = p.members.update(links, p.isRequiredNow)
	p.baselines.Save(membersBaseline, p.members)
	return p.evaluate(links, p.uplinks, p.members, p.cards...)
}

// Watch triggers a run when a checked interface or a default route changes.
func (p *interfacesProbe) Watch(ctx context.Context, trigger func()) {
	watch(ctx, subscribe, p.filter.Load, trigger)
}

// uplinks returns the sorted names of the interfaces that have a default route. If there are none, it returns before,
// the names from the previous run.
func uplinks(before []string, links []link, routes []defaultRoute) []string {
	var names []string
	for _, r := range routes {
		if at := slices.IndexFunc(links, func(l link) bool { return l.index == r.link }); at >= 0 {
			names = append(names, links[at].name)
		}
	}
	if len(names) == 0 {
		return before
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isRequired reports whether the named interface is an uplink or matches a configured pattern.
func (o InterfacesOptions) isRequired(name string, uplinks []string) bool {
	return slices.Contains(uplinks, name) || slices.ContainsFunc(o.Interfaces, func(pattern string) bool { return matches(pattern, name) })
}

func matches(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // Validate has rejected malformed patterns
	return ok
}

func (o InterfacesOptions) newFilter(links []link, uplinks []string) *eventFilter {
	in := &eventFilter{matchesName: func(name string) bool { return o.isRequired(name, uplinks) }}
	for _, l := range links {
		if l.loopback || o.isRequired(l.name, uplinks) {
			in.links = append(in.links, l.index)
			for _, lower := range lowerLinks(links, l) {
				in.links = append(in.links, lower.index)
			}
		}
	}
	slices.Sort(in.links)
	return in
}

// lowerLinks returns the interfaces that top depends on, recursively: a VLAN's parent, a bond's members, and so on.
func lowerLinks(links []link, top link) []link {
	found, seen := []link{}, []int{top.index}
	for todo := []link{top}; len(todo) > 0; {
		upper := todo[0]
		todo = todo[1:]
		for _, l := range links {
			// Skip ordinary bridge ports. Most belong to pods, and may be down on purpose.
			member := l.master == upper.index && (upper.kind == "bond" || l.kind == "bond" || l.parent != 0)
			if (member || l.index == upper.parent) && !slices.Contains(seen, l.index) {
				found, seen, todo = append(found, l), append(seen, l.index), append(todo, l)
			}
		}
	}
	return found
}

// fault is one problem with an interface.
type fault struct{ reason, subject, detail string }

// evaluate returns the result for the host's interfaces. uplinks names those that have a default route.
func (o InterfacesOptions) evaluate(links []link, uplinks []string, members bondMembers, cards ...card) health.Result {
	faults := slices.Concat(o.checkLoopback(links), o.checkConfigured(links), o.checkUplinks(links, uplinks), o.checkBonds(links, uplinks))
	faults = members.addMissing(explainByCards(faults, cards), links)
	if len(faults) == 0 {
		checked := slices.Concat([]string{"loopback"}, uplinks, o.Interfaces)
		return probes.OK("interfaces are up: %s", strings.Join(unique(checked), ", "))
	}
	slices.SortStableFunc(faults, func(a, b fault) int { return severity(b) - severity(a) })
	return members.grade(resultOf(faults))
}

// resultOf returns the result for faults that are sorted by severity. Its message describes all, and its subjects have the first reason.
func resultOf(faults []fault) health.Result {
	if len(faults) == 0 {
		return health.Result{}
	}
	var details, subjects []string
	var others []fault
	for _, f := range faults {
		details = append(details, f.detail)
		if f.reason == faults[0].reason {
			subjects = append(subjects, f.subject)
		} else {
			others = append(others, f)
		}
	}
	first := probes.ResultFor(interfacesReasons, faults[0].reason, "%s", strings.Join(unique(details), "; ")).About(subjects...)
	return health.First(first, resultOf(others))
}

func severity(f fault) int {
	if interfacesReasons.Find(f.reason).Severity == reasons.Fatal {
		return 1
	}
	return 0
}

// unique removes duplicates and keeps the order.
func unique(texts []string) []string {
	var kept []string
	for _, t := range texts {
		if !slices.Contains(kept, t) {
			kept = append(kept, t)
		}
	}
	return kept
}

var localhost = netip.MustParseAddr("127.0.0.1")

func (InterfacesOptions) checkLoopback(links []link) []fault {
	at := slices.IndexFunc(links, func(l link) bool { return l.loopback })
	switch {
	case at < 0:
		return []fault{{LoopbackDown, "", "no loopback interface"}}
	case !links[at].up:
		return []fault{{LoopbackDown, links[at].name, links[at].name + " is down"}}
	case !slices.ContainsFunc(links[at].addresses, func(p netip.Prefix) bool { return p.Addr() == localhost || p.Contains(localhost) }):
		return []fault{{LoopbackDown, links[at].name, links[at].name + " has no 127.0.0.1"}}
	}
	return nil
}

// checkConfigured requires every configured interface to exist and be operational.
func (o InterfacesOptions) checkConfigured(links []link) (faults []fault) {
	for _, pattern := range o.Interfaces {
		found := false
		for _, l := range links {
			if matches(pattern, l.name) {
				found = true
				faults = append(faults, o.checkLink(links, l)...)
			}
		}
		if !found {
			faults = append(faults, fault{InterfaceMissing, pattern, "no interface matches " + pattern})
		}
	}
	return faults
}

// checkUplinks requires at least one interface with a default route to be operational.
func (o InterfacesOptions) checkUplinks(links []link, uplinks []string) (faults []fault) {
	bad := 0
	for _, name := range uplinks {
		linkFaults := []fault{{InterfaceMissing, name, "interface " + name + ", which had a default route, no longer exists"}}
		if at := slices.IndexFunc(links, func(l link) bool { return l.name == name }); at >= 0 {
			linkFaults = o.checkLink(links, links[at])
		}
		if len(linkFaults) > 0 {
			bad++
		}
		faults = append(faults, linkFaults...)
	}
	if bad < len(uplinks) {
		for i := range faults {
			faults[i].reason = InterfaceRedundancyLost
		}
	}
	return faults
}

func (o InterfacesOptions) checkLink(links []link, l link) []fault {
	if reason, detail := l.problem(); reason != "" {
		return []fault{{reason, l.name, detail}}
	}
	addressed := l.hasGlobalAddress() || l.borrowsAddress || (len(l.addresses) > 0 && unnumbered(links))
	if o.Addresses && l.master == 0 && !l.loopback && !addressed {
		return []fault{{InterfaceNoAddress, l.name, l.name + " has no address"}}
	}
	return nil
}

// unnumbered reports whether the loopback or a dummy interface has an address that unnumbered interfaces can use.
func unnumbered(links []link) bool {
	return slices.ContainsFunc(links, func(l link) bool { return (l.loopback || l.kind == "dummy" && l.up) && l.hasGlobalAddress() })
}

// checkBonds reports members that are down in required bonds, including bonds below a required VLAN or bridge.
func (o InterfacesOptions) checkBonds(links []link, uplinks []string) (faults []fault) {
	for _, l := range links {
		if !o.isRequired(l.name, uplinks) {
			continue
		}
		for _, lower := range lowerLinks(links, l) {
			if lower.memberDown {
				faults = append(faults, fault{BondDegraded, lower.name, fmt.Sprintf("%s: member %s is down", nameOf(links, lower.master), lower.name)})
			}
		}
	}
	return faults
}

func nameOf(links []link, index int) string {
	if at := slices.IndexFunc(links, func(l link) bool { return l.index == index }); at >= 0 {
		return links[at].name
	}
	return "a bond"
}
