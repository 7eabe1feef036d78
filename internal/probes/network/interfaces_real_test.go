package network

import (
	"net"
	"net/netip"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/must"
)

func (s testNamespace) interfaces(o InterfacesOptions) probes.Watcher {
	return Interfaces.Build(probes.Env{Host: s.hostRoot(false)}, &o).(probes.Watcher)
}

var defaultOptions = *Interfaces.NewOptions().(*InterfacesOptions)

func TestEmptyNamespace(t *testing.T) {
	s := newTestNamespace(t)
	f := s.follow(s.interfaces(defaultOptions))
	f.awaitTriggeredResult(health.Fatal, LoopbackDown, "lo is down", "lo")
	s.up("lo")
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback")
	s.delAddress("lo", "127.0.0.1/8")
	f.awaitTriggeredResult(health.Fatal, LoopbackDown, "lo has no 127.0.0.1", "lo")
	s.addAddress("lo", "127.0.0.1/8")
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback")
}

// Every failure and recovery is detected through netlink events alone.
func TestInterfaceWithTheDefaultRoute(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("up0", "far0")
	s.addAddress("up0", "10.9.0.2/24")
	f := s.follow(s.interfaces(defaultOptions))
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback")
	s.addDefault("up0", "10.9.0.1")
	healthy := func() {
		t.Helper()
		f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback, up0")
	}
	healthy()

	s.down("far0")
	f.awaitTriggeredResult(health.Fatal, InterfaceNoCarrier, "up0 has no carrier: lower layer is down", "up0")
	s.up("far0")
	healthy()

	s.delAddress("up0", "10.9.0.2/24") // also removes the route
	f.awaitTriggeredResult(health.Fatal, InterfaceNoAddress, "up0 has no address", "up0")
	s.addAddress("up0", "10.9.0.2/24")
	healthy()

	s.addDefault("up0", "10.9.0.1")
	s.down("up0") // also removes the route
	f.awaitTriggeredResult(health.Fatal, InterfaceDown, "up0 is administratively down", "up0")
	s.up("up0")
	healthy()

	must.NoError(s, netlink.LinkDel(s.link("up0")))
	f.awaitTriggeredResult(health.Fatal, InterfaceMissing, "interface up0, which had a default route, no longer exists", "up0")
	s.addVethPair("up0", "far0")
	s.addAddress("up0", "10.9.0.2/24")
	healthy()
}

func TestRedundantUplinks(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	for _, end := range []struct{ name, far, address, gateway string }{{"up0", "far0", "10.9.0.2/24", "10.9.0.1"}, {"up1", "far1", "fd00:9::2/64", "fd00:9::1"}} {
		s.addVethPair(end.name, end.far)
		s.addAddress(end.name, end.address)
		s.addDefault(end.name, end.gateway)
	}
	f := s.follow(s.interfaces(defaultOptions))
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback, up0, up1")
	s.down("far0")
	f.awaitTriggeredResult(health.Degraded, InterfaceRedundancyLost, "up0 has no carrier: lower layer is down", "up0")
	s.down("far1")
	f.awaitTriggeredResult(health.Fatal, InterfaceNoCarrier, "up0 has no carrier: lower layer is down; up1 has no carrier: lower layer is down", "up0", "up1")
	s.up("far0", "far1")
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback, up0, up1")
}

func TestConfiguredInterfaces(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	o := defaultOptions
	o.Interfaces = []string{"rdma[0-9]", "tun7"}
	f := s.follow(s.interfaces(o))
	f.awaitTriggeredResult(health.Fatal, InterfaceMissing, "no interface matches rdma[0-9]; no interface matches tun7", "rdma[0-9]", "tun7")
	s.addVethPair("rdma0", "far0")
	f.awaitTriggeredResult(health.Fatal, InterfaceNoAddress, "rdma0 has no address; no interface matches tun7", "rdma0")
	s.addAddress("rdma0", "10.9.1.2/24")
	f.awaitTriggeredResult(health.Fatal, InterfaceMissing, "no interface matches tun7", "tun7")

	// A driver that does not track the operational state reports "unknown". The carrier then decides.
	must.NoError(s, netlink.LinkAdd(&netlink.Tuntap{Name: "tun7", Mode: netlink.TUNTAP_MODE_TUN, NonPersist: false}))
	s.addAddress("tun7", "10.9.2.2/32")
	s.up("tun7")
	f.awaitTriggeredResult(health.Fatal, InterfaceNoCarrier, "tun7 has no carrier", "tun7")
	must.NoError(s, netlink.LinkDel(s.link("tun7")))
	must.NoError(s, netlink.LinkAdd(&netlink.Ifb{Name: "tun7"}))
	s.addAddress("tun7", "10.9.2.2/32")
	s.up("tun7")
	if got := s.link("tun7").Attrs().OperState; got != netlink.OperUnknown {
		t.Fatalf("got operational state %s, want unknown", got)
	}
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback, rdma[0-9], tun7")
}

// A host that uses BGP over unnumbered links has its address on the loopback.
func TestUnnumberedInterface(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	o := defaultOptions
	o.Interfaces = []string{"up0"}
	s.addVethPair("up0", "far0")
	f := s.follow(s.interfaces(o))
	f.awaitTriggeredResult(health.Fatal, InterfaceNoAddress, "up0 has no address", "up0")
	s.addAddress("up0", "fe80::9/64")
	s.addAddress("lo", "10.99.0.1/32")
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback, up0")
}

func TestUplinkMayUseRouteSourceAddress(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("up0", "far0")
	s.addVethPair("node0", "far1")
	s.addAddress("node0", "10.99.0.1/32")
	route := &netlink.Route{LinkIndex: s.link("up0").Attrs().Index, Dst: &net.IPNet{IP: net.IPv4zero, Mask: net.CIDRMask(0, 32)}}
	must.NoError(s, netlink.RouteAdd(route))
	f := s.follow(s.interfaces(defaultOptions))
	f.awaitTriggeredResult(health.Fatal, InterfaceNoAddress, "up0 has no address", "up0")
	route.Src = net.IPv4(10, 99, 0, 1)
	must.NoError(s, netlink.RouteReplace(route))
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback, up0")
}

func TestNodeAddressMayBeOnDummyInterface(t *testing.T) {
	uplink := link{name: "up0", up: true, carrier: true, addresses: []netip.Prefix{netip.MustParsePrefix("fe80::2/64")}}
	for up, wantFaults := range map[bool]int{true: 0, false: 1} { // kube-ipvs0 is down and holds Service addresses, so it must not count
		dummy := link{name: "dummy0", kind: "dummy", up: up, addresses: []netip.Prefix{netip.MustParsePrefix("10.0.0.7/32")}}
		if faults := defaultOptions.checkLink([]link{uplink, dummy}, uplink); len(faults) != wantFaults {
			t.Errorf("dummy up: %t, faults %v", up, faults)
		}
	}
}
