package network

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

func TestReadDefaultRoutesListsEveryNextHopOfTheMainTable(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	for i, name := range []string{"up0", "up1"} {
		s.addVethPair(name, "far"+name[2:])
		s.addAddress(name, fmt.Sprintf("10.9.%d.2/24", i))
		s.addAddress(name, fmt.Sprintf("fd00:%d::2/64", i+9))
	}
	up0, up1 := s.link("up0").Attrs().Index, s.link("up1").Attrs().Index
	_, everything, err := net.ParseCIDR("0.0.0.0/0")
	must.NoError(s, err)
	_, pods, err := net.ParseCIDR("10.20.0.0/16")
	must.NoError(s, err)
	for metric, r := range []netlink.Route{
		{Gw: net.ParseIP("10.9.0.1")},
		{Gw: net.ParseIP("fd00:9::1")},
		{Dst: everything, LinkIndex: up1, Scope: netlink.SCOPE_LINK},
		{Dst: everything, LinkIndex: up0, Flags: int(netlink.FLAG_ONLINK), Via: &netlink.Via{AddrFamily: unix.AF_INET6, Addr: net.ParseIP("fd00:9::1")}},
		{Dst: everything, MultiPath: []*netlink.NexthopInfo{{LinkIndex: up0, Gw: net.ParseIP("10.9.0.7")}, {LinkIndex: up1, Gw: net.ParseIP("10.9.1.7")}}},
		{Dst: pods, Gw: net.ParseIP("10.9.0.1")},
		{Dst: everything, Gw: net.ParseIP("10.9.0.1"), Table: 1000},
		{Dst: everything, Type: unix.RTN_BLACKHOLE},
	} {
		r.Priority = metric + 1
		must.NoError(s, netlink.RouteAdd(&r))
	}
	s.down("far1")
	for _, f := range []family{ipv4, ipv6} { // the kernel updates the route flags asynchronously
		await.That(t, "a route over up1 is dead", func() bool {
			routes, err := netlink.RouteList(nil, int(f))
			must.NoError(s, err)
			return slices.ContainsFunc(routes, func(r netlink.Route) bool { return r.LinkIndex == up1 && r.Flags&unusable != 0 })
		})
	}
	ip := netip.MustParseAddr
	want := []defaultRoute{
		{family: ipv4, link: up0, gateway: ip("10.9.0.1")},
		{family: ipv4, link: up1, dead: true},
		{family: ipv4, link: up0, gateway: ip("fd00:9::1")},
		{family: ipv4, link: up0, gateway: ip("10.9.0.7")},
		{family: ipv4, link: up1, gateway: ip("10.9.1.7"), dead: true},
		{family: ipv6, link: up0, gateway: ip("fd00:9::1")},
	}
	got, err := readDefaultRoutes()
	must.NoError(s, err)
	if !slices.Equal(got, want) {
		t.Errorf("got\n%+v, want\n%+v", got, want)
	}
}
