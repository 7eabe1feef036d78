package network

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/test/must"
)

// BenchmarkRun measures a run on a host with a default route and 110 pods, each with a veth and a route.
func BenchmarkRun(b *testing.B) {
	runtime.LockOSThread()
	ns, err := netns.New()
	if err != nil {
		b.Fatal(err)
	}
	defer ns.Close()
	add := func(name, cidr string) int {
		must.NoError(b, netlink.LinkAdd(&netlink.Veth{Name: name, PeerName: name + "p"}))
		l, err := netlink.LinkByName(name)
		must.NoError(b, err)
		peer, err := netlink.LinkByName(name + "p")
		must.NoError(b, err)
		a, err := netlink.ParseAddr(cidr)
		must.NoError(b, err)
		must.NoError(b, netlink.AddrAdd(l, a))
		must.NoError(b, netlink.LinkSetUp(peer))
		must.NoError(b, netlink.LinkSetUp(l))
		return l.Attrs().Index
	}
	must.NoError(b, netlink.LinkSetUp(&netlink.Device{Index: 1, Name: "lo"}))
	uplink := add("up0", "10.9.0.2/24")
	for pod := range 110 {
		add(fmt.Sprintf("veth%d", pod), fmt.Sprintf("10.9.%d.1/24", pod+1))
	}
	gateway, err := netlink.ParseAddr("10.9.0.1/24")
	must.NoError(b, err)
	must.NoError(b, netlink.RouteAdd(&netlink.Route{LinkIndex: uplink, Gw: gateway.IP}))
	host, err := hostfs.Open(b.TempDir())
	must.NoError(b, err)
	defer host.Close()

	b.Run("interfaces", func(b *testing.B) {
		p := &interfacesProbe{host: host, InterfacesOptions: defaultOptions}
		runtime.LockOSThread() // a sub-benchmark runs in a separate goroutine
		must.NoError(b, netns.Set(ns))
		b.ReportAllocs()
		for b.Loop() {
			p.Run(b.Context())
		}
	})
	b.Run("default-route", func(b *testing.B) {
		p := &defaultRouteProbe{host: host, Families: "any"}
		runtime.LockOSThread() // a sub-benchmark runs in a separate goroutine
		must.NoError(b, netns.Set(ns))
		b.ReportAllocs()
		for b.Loop() {
			p.Run(b.Context())
		}
	})
}
