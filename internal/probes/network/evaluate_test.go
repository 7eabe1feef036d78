package network

import (
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/fettle-dev/fettle/internal/health"
)

// lo and wired return healthy interfaces.
func lo() link {
	return link{index: 1, name: "lo", kind: "device", loopback: true, up: true, carrier: true, oper: netlink.OperUnknown, addresses: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8")}}
}

func wired(index int, name string, change ...func(*link)) link {
	l := link{index: index, name: name, kind: "device", up: true, carrier: true, oper: netlink.OperUp, addresses: []netip.Prefix{netip.MustParsePrefix("10.0.0.5/24")}}
	for _, c := range change {
		c(&l)
	}
	return l
}

func noCarrier(l *link) { l.carrier, l.oper = false, netlink.OperDown }

func bare(l *link) { l.addresses = nil }

func memberOf(master int) func(*link) { return func(l *link) { l.master, l.addresses = master, nil } }

func withKind(kind string) func(*link) { return func(l *link) { l.kind = kind } }

func vlanOn(parent int) func(*link) { return func(l *link) { l.kind, l.parent = "vlan", parent } }

func memberIsDown(l *link) { l.memberDown = true }

func withAddresses(addresses ...string) func(*link) {
	return func(l *link) {
		l.addresses = nil
		for _, a := range addresses {
			l.addresses = append(l.addresses, netip.MustParsePrefix(a))
		}
	}
}

func TestEvaluateInterfaces(t *testing.T) {
	state := func(s netlink.LinkOperState) func(*link) { return func(l *link) { l.oper = s } }
	for _, tc := range []struct {
		name       string
		links      []link
		uplinks    string
		configured string
		noAddress  bool
		verdict    health.Verdict
		reason     string
		message    string
	}{
		{name: "healthy", links: []link{lo(), wired(2, "eth0")}, uplinks: "eth0", verdict: health.OK, reason: "OK", message: "interfaces are up: loopback, eth0"},
		{name: "interface named twice is listed once", links: []link{lo(), wired(2, "eth0")}, uplinks: "eth0", configured: "eth0", verdict: health.OK, reason: "OK", message: "interfaces are up: loopback, eth0"},
		{name: "pod interface is ignored", links: []link{lo(), wired(2, "eth0"), wired(3, "veth1", noCarrier, bare)}, uplinks: "eth0", verdict: health.OK, reason: "OK"},
		{name: "no interface at all", verdict: health.Fatal, reason: LoopbackDown, message: "no loopback interface"},
		{name: "a loopback without its address", links: []link{func() link { l := lo(); l.addresses = nil; return l }()}, verdict: health.Fatal, reason: LoopbackDown, message: "lo has no 127.0.0.1"},
		{name: "a loopback with a further address", links: []link{func() link { l := lo(); withAddresses("10.99.0.1/32", "127.0.0.1/32")(&l); return l }()}, verdict: health.OK, reason: "OK"},

		{name: "state unknown with a carrier, like a dummy", links: []link{lo(), wired(2, "d0", state(netlink.OperUnknown))}, uplinks: "d0", verdict: health.OK, reason: "OK"},
		{name: "state unknown without a carrier", links: []link{lo(), wired(2, "d0", state(netlink.OperUnknown), func(l *link) { l.carrier = false })}, uplinks: "d0", verdict: health.Fatal, reason: InterfaceNoCarrier, message: "d0 has no carrier"},
		{name: "dormant", links: []link{lo(), wired(2, "eth0", state(netlink.OperDormant))}, uplinks: "eth0", verdict: health.Fatal, reason: InterfaceDown, message: "eth0 is waiting for network authentication (dormant)"},
		{name: "testing", links: []link{lo(), wired(2, "eth0", state(netlink.OperTesting))}, uplinks: "eth0", verdict: health.Fatal, reason: InterfaceDown, message: "eth0 is not operational (testing)"},
		{name: "not present", links: []link{lo(), wired(2, "eth0", state(netlink.OperNotPresent))}, uplinks: "eth0", verdict: health.Fatal, reason: InterfaceDown, message: "eth0 is not operational (not-present)"},
		{name: "operationally up but administratively down", links: []link{lo(), wired(2, "eth0", func(l *link) { l.up = false })}, uplinks: "eth0", verdict: health.Fatal, reason: InterfaceDown},

		{name: "only link-local addresses", links: []link{lo(), wired(2, "eth0", withAddresses("fe80::1/64", "169.254.3.4/16"))}, uplinks: "eth0", verdict: health.Fatal, reason: InterfaceNoAddress, message: "eth0 has no address"},
		{name: "only IPv6", links: []link{lo(), wired(2, "eth0", withAddresses("fe80::1/64", "fd00::1/64"))}, uplinks: "eth0", verdict: health.OK, reason: "OK"},
		{name: "address check disabled", links: []link{lo(), wired(2, "eth0", bare)}, uplinks: "eth0", noAddress: true, verdict: health.OK, reason: "OK"},
		{name: "bridge member needs no address", links: []link{lo(), wired(2, "eth0", memberOf(3)), wired(3, "br0", withKind("bridge"))}, uplinks: "br0", configured: "eth0", verdict: health.OK, reason: "OK"},

		{name: "one of two uplinks fails", links: []link{lo(), wired(2, "eth0", noCarrier), wired(3, "eth1")}, uplinks: "eth0 eth1", verdict: health.Degraded, reason: InterfaceRedundancyLost, message: "eth0 has no carrier"},
		{name: "both", links: []link{lo(), wired(2, "eth0", noCarrier), wired(3, "eth1", bare)}, uplinks: "eth0 eth1", verdict: health.Fatal, reason: InterfaceNoCarrier, message: "eth0 has no carrier; eth1 has no address"},
		{name: "the failed uplink is also configured", links: []link{lo(), wired(2, "eth0", noCarrier), wired(3, "eth1")}, uplinks: "eth0 eth1", configured: "eth0", verdict: health.Fatal, reason: InterfaceNoCarrier, message: "eth0 has no carrier"},
		{name: "most severe fault comes first", links: []link{lo(), wired(2, "bond0", withKind("bond")), wired(3, "eth0", memberOf(2), memberIsDown), wired(4, "eth1", memberOf(2))}, uplinks: "bond0", configured: "tun*", verdict: health.Fatal, reason: InterfaceMissing, message: "no interface matches tun*; bond0: member eth0 is down"},

		{name: "a bond with all its members", links: []link{lo(), wired(2, "bond0", withKind("bond")), wired(3, "eth0", memberOf(2)), wired(4, "eth1", memberOf(2))}, uplinks: "bond0", verdict: health.OK, reason: "OK"},
		{name: "a bond with a member down", links: []link{lo(), wired(2, "bond0", withKind("bond")), wired(3, "eth0", memberOf(2)), wired(4, "eth1", memberOf(2), memberIsDown)}, uplinks: "bond0", verdict: health.Degraded, reason: BondDegraded, message: "bond0: member eth1 is down"},
		{name: "VLAN on a degraded bond", links: []link{lo(), wired(2, "bond0", withKind("bond"), bare), wired(3, "eth0", memberOf(2), memberIsDown), wired(4, "vlan7", vlanOn(2))}, uplinks: "vlan7", verdict: health.Degraded, reason: BondDegraded, message: "bond0: member eth0 is down"},
		{name: "bridge on a VLAN on a degraded bond", links: []link{lo(), wired(2, "bond0", withKind("bond"), bare), wired(3, "eth0", memberOf(2), memberIsDown), wired(4, "vlan7", vlanOn(2), memberOf(5)), wired(5, "br0", withKind("bridge"))}, uplinks: "br0", verdict: health.Degraded, reason: BondDegraded, message: "bond0: member eth0 is down"},
		{name: "bond that is not required", links: []link{lo(), wired(2, "bond0", withKind("bond")), wired(3, "eth0", memberOf(2), memberIsDown), wired(4, "eth1")}, uplinks: "eth1", verdict: health.OK, reason: "OK"},
		{name: "cycle of parent interfaces", links: []link{lo(), wired(2, "a", vlanOn(3)), wired(3, "b", vlanOn(2))}, uplinks: "a", verdict: health.OK, reason: "OK"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := InterfacesOptions{Interfaces: strings.Fields(tc.configured), Addresses: !tc.noAddress}
			got := o.evaluate(tc.links, strings.Fields(tc.uplinks), nil)
			if got.Verdict != tc.verdict || got.Reason != tc.reason || (tc.message != "" && got.Message != tc.message) || got.Message != health.Normalise(got.Message) {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestUplinksAreRemembered(t *testing.T) {
	links := []link{lo(), wired(2, "eth1"), wired(3, "eth0")}
	through := func(indexes ...int) (routes []defaultRoute) {
		for _, i := range indexes {
			routes = append(routes, defaultRoute{family: ipv4, link: i})
		}
		return routes
	}
	for _, tc := range []struct {
		name   string
		before []string
		routes []defaultRoute
		want   []string
	}{
		{name: "no uplinks yet"},
		{name: "sorted and deduplicated", routes: through(2, 3, 2), want: []string{"eth0", "eth1"}},
		{name: "last uplink lost its route", before: []string{"eth0"}, want: []string{"eth0"}},
		{name: "route moved to another interface", before: []string{"eth0"}, routes: through(2), want: []string{"eth1"}},
		{name: "route's interface was removed", before: []string{"eth0"}, routes: through(9), want: []string{"eth0"}},
	} {
		if got := uplinks(tc.before, links, tc.routes); !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestEvaluateDefaultRoute(t *testing.T) {
	four, six := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("fe80::1")
	route4 := func(l link) routeState {
		return routeState{family: ipv4, link: l.index, gateway: four, iface: l}
	}
	route6 := func(l link) routeState {
		return routeState{family: ipv6, link: l.index, gateway: six, iface: l}
	}
	unreachable := func(w routeState) routeState { w.gatewayFailed = true; return w }
	dead := func(w routeState) routeState { w.dead = true; return w }
	eth0, eth1 := wired(2, "eth0"), wired(3, "eth1")
	for _, tc := range []struct {
		name     string
		families string
		routes   []routeState
		verdict  health.Verdict
		reason   string
		message  string
	}{
		{name: "any: IPv4", families: "any", routes: []routeState{route4(eth0)}, verdict: health.OK, reason: "OK", message: "default routes: IPv4 through eth0"},
		{name: "any: IPv6", families: "any", routes: []routeState{route6(eth0)}, verdict: health.OK, reason: "OK", message: "default routes: IPv6 through eth0"},
		{name: "any: none", families: "any", verdict: health.Fatal, reason: DefaultRouteMissing, message: "no default route for IPv4 or IPv6"},
		{name: "ipv4: IPv6 only", families: "ipv4", routes: []routeState{route6(eth0)}, verdict: health.Fatal, reason: DefaultRouteMissing, message: "no default route for IPv4"},
		{name: "ipv6: IPv4 only", families: "ipv6", routes: []routeState{route4(eth0)}, verdict: health.Fatal, reason: DefaultRouteMissing, message: "no default route for IPv6"},
		{name: "both", families: "both", routes: []routeState{route4(eth0), route6(eth0)}, verdict: health.OK, reason: "OK"},
		{name: "both: IPv4 only", families: "both", routes: []routeState{route4(eth0)}, verdict: health.Fatal, reason: DefaultRouteMissing, message: "no default route for IPv6"},
		{name: "both: one is down", families: "both", routes: []routeState{route4(eth0), dead(route6(eth0))}, verdict: health.Fatal, reason: DefaultRouteDown, message: "no usable default route for IPv6: the kernel does not use the route through eth0"},
		{name: "interface has no carrier", families: "any", routes: []routeState{route4(wired(2, "eth0", noCarrier))}, verdict: health.Fatal, reason: DefaultRouteDown, message: "no usable default route for IPv4 or IPv6: eth0 has no carrier"},
		{name: "any: one family's interface is down", families: "any", routes: []routeState{route4(wired(2, "eth0", noCarrier)), route6(eth1)}, verdict: health.OK, reason: "OK", message: "default routes: IPv6 through eth1"},
		{name: "two routes through one interface are listed once", families: "any", routes: []routeState{route4(eth0), route4(eth0)}, verdict: health.OK, reason: "OK", message: "default routes: IPv4 through eth0"},
		{name: "unreachable gateway", families: "any", routes: []routeState{unreachable(route4(eth0))}, verdict: health.Degraded, reason: GatewayUnreachable, message: "gateway 10.0.0.1 on eth0 does not respond"},
		{name: "one of two gateways is unreachable", families: "any", routes: []routeState{route4(eth0), unreachable(route6(eth1))}, verdict: health.Degraded, reason: GatewayUnreachable, message: "gateway fe80::1 on eth1 does not respond"},
		{name: "gateway of a dead route is ignored", families: "any", routes: []routeState{route4(eth0), unreachable(dead(route4(eth1)))}, verdict: health.OK, reason: "OK"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := DefaultRouteOptions{Families: tc.families}.evaluate(tc.routes)
			if got.Verdict != tc.verdict || got.Reason != tc.reason || (tc.message != "" && got.Message != tc.message) || got.Message != health.Normalise(got.Message) {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestValidatePatterns(t *testing.T) {
	for pattern, want := range map[string]int{"eth0": 0, "ens[0-9]f?": 0, "*": 0, "": 1, "ens[0-9": 1} {
		var faults int
		InterfacesOptions{Interfaces: []string{"lo", pattern}}.Validate(func(_, _ string, keys ...string) {
			faults++
			if !reflect.DeepEqual(keys, []string{"interfaces[1]"}) {
				t.Errorf("%q: keys %q", pattern, keys)
			}
		})
		if faults != want {
			t.Errorf("%q: got %d validation errors", pattern, faults)
		}
	}
}
