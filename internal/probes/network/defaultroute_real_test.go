package network

import (
	"net"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/must"
)

func (s testNamespace) defaultRoute(withKubelet bool, o DefaultRouteOptions) probes.Watcher {
	return DefaultRoute.Build(probes.Env{Host: s.hostRoot(withKubelet)}, &o).(probes.Watcher)
}

func TestDefaultRouteAddedAndRemoved(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("up0", "far0")
	s.addAddress("up0", "10.9.0.2/24")
	f := s.follow(s.defaultRoute(true, DefaultRouteOptions{Families: "any"}))
	missing := func() {
		t.Helper()
		f.awaitTriggeredResult(health.Fatal, DefaultRouteMissing, "no default route for IPv4 or IPv6")
	}
	healthy := func() {
		t.Helper()
		f.awaitTriggeredResult(health.OK, health.ReasonOK, "default routes: IPv4 through up0")
	}
	missing()
	s.addDefault("up0", "10.9.0.1")
	healthy()
	s.delDefault("up0", "10.9.0.1")
	missing()

	s.addDefault("up0", "10.9.0.1")
	healthy()
	s.down("far0")
	f.awaitTriggeredResult(health.Fatal, DefaultRouteDown, "no usable default route for IPv4 or IPv6: up0 has no carrier: lower layer is down")
	s.up("far0")
	healthy()

	s.delAddress("up0", "10.9.0.2/24") // also removes the route, without a route event
	missing()
	s.addAddress("up0", "10.9.0.2/24")
	s.addDefault("up0", "10.9.0.1")
	healthy()
	must.NoError(s, netlink.LinkDel(s.link("up0")))
	missing()
}

func TestRouteThatTheRouterWithdrew(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("up0", "far0")
	s.addAddress("up0", "10.9.0.2/24")
	route := &netlink.Route{LinkIndex: s.link("up0").Attrs().Index, Gw: net.ParseIP("10.9.0.1"), Protocol: unix.RTPROT_BGP}
	must.NoError(s, netlink.RouteAdd(route))
	f := s.follow(s.defaultRoute(true, DefaultRouteOptions{Families: "any"}))
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "default routes: IPv4 through up0")
	must.NoError(s, netlink.RouteDel(route))
	f.awaitTriggeredResult(health.Degraded, GatewayUnreachable, "no default route for IPv4 or IPv6: the router no longer advertises it")
	s.down("far0")
	f.awaitTriggeredResult(health.Fatal, DefaultRouteMissing, "no default route for IPv4 or IPv6")
}

func TestIPv6OnlyHost(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("up0", "far0")
	s.addAddress("up0", "fd00:9::2/64")
	s.addDefault("up0", "fd00:9::1")
	anyFamily := s.follow(s.defaultRoute(true, DefaultRouteOptions{Families: "any"}))
	anyFamily.awaitTriggeredResult(health.OK, health.ReasonOK, "default routes: IPv6 through up0")
	six := s.follow(s.defaultRoute(true, DefaultRouteOptions{Families: "ipv6"}))
	six.awaitTriggeredResult(health.OK, health.ReasonOK, "default routes: IPv6 through up0")
	four := s.follow(s.defaultRoute(true, DefaultRouteOptions{Families: "ipv4"}))
	four.awaitTriggeredResult(health.Fatal, DefaultRouteMissing, "no default route for IPv4")
	both := s.follow(s.defaultRoute(true, DefaultRouteOptions{Families: "both"}))
	both.awaitTriggeredResult(health.Fatal, DefaultRouteMissing, "no default route for IPv4")

	s.addAddress("up0", "10.9.0.2/24")
	s.addDefault("up0", "10.9.0.1")
	both.awaitTriggeredResult(health.OK, health.ReasonOK, "default routes: IPv4 through up0, IPv6 through up0")
	s.delDefault("up0", "fd00:9::1")
	both.awaitTriggeredResult(health.Fatal, DefaultRouteMissing, "no default route for IPv6")
	anyFamily.awaitTriggeredResult(health.OK, health.ReasonOK, "default routes: IPv4 through up0")
}

func TestUnusableRoutesAreIgnored(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("up0", "far0")
	s.addAddress("up0", "10.9.0.2/24")
	_, everything, err := net.ParseCIDR("0.0.0.0/0")
	must.NoError(s, err)
	must.NoError(s, netlink.RouteAdd(&netlink.Route{Dst: everything, Type: 7})) // RTN_UNREACHABLE
	_, half, err := net.ParseCIDR("0.0.0.0/1")
	must.NoError(s, err)
	must.NoError(s, netlink.RouteAdd(&netlink.Route{Dst: half, Gw: net.ParseIP("10.9.0.1")}))
	must.NoError(s, netlink.RouteAdd(&netlink.Route{Gw: net.ParseIP("10.9.0.1"), Table: 100}))
	f := s.follow(s.defaultRoute(true, DefaultRouteOptions{Families: "any"}))
	f.awaitTriggeredResult(health.Fatal, DefaultRouteMissing, "no default route for IPv4 or IPv6")
}

// A multipath route uses two interfaces, which lose their carrier one after the other.
func TestRouteWithTwoHops(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("up0", "far0")
	s.addVethPair("up1", "far1")
	s.addAddress("up0", "10.9.0.2/24")
	s.addAddress("up1", "10.9.1.2/24")
	_, everything, err := net.ParseCIDR("0.0.0.0/0")
	must.NoError(s, err)
	must.NoError(s, netlink.RouteAdd(&netlink.Route{Dst: everything, MultiPath: []*netlink.NexthopInfo{
		{LinkIndex: s.link("up0").Attrs().Index, Gw: net.ParseIP("10.9.0.1")},
		{LinkIndex: s.link("up1").Attrs().Index, Gw: net.ParseIP("10.9.1.1")},
	}}))
	f := s.follow(s.defaultRoute(true, DefaultRouteOptions{Families: "any"}))
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "default routes: IPv4 through up0, IPv4 through up1")
	s.down("far1")
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "default routes: IPv4 through up0")
	s.down("far0")
	f.awaitTriggeredResult(health.Fatal, DefaultRouteDown, "no usable default route for IPv4 or IPv6: up0 has no carrier: lower layer is down; up1 has no carrier: lower layer is down")
}

// The gateway does not exist. The kernel notices when a packet is sent, and the check reads the failed neighbour entry.
func TestUnreachableGateway(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("up0", "far0")
	s.addAddress("up0", "10.9.0.2/24")
	s.addDefault("up0", "10.9.0.1")
	p := s.defaultRoute(true, DefaultRouteOptions{Families: "any"})
	expectResult(t, p.Run(t.Context()), health.OK, health.ReasonOK, "default routes: IPv4 through up0")
	want := health.Result{Verdict: health.Degraded, Reason: GatewayUnreachable, Message: "gateway 10.9.0.1 on up0 does not respond"}
	conn, err := net.Dial("udp", "192.0.2.1:9")
	must.NoError(s, err)
	defer conn.Close()
	for deadline := time.Now().Add(waitTimeout); p.Run(t.Context()) != want; time.Sleep(50 * time.Millisecond) {
		_, _ = conn.Write([]byte("x")) // fails with "no route to host" once ARP has failed
		if time.Now().After(deadline) {
			t.Fatalf("timed out, got %+v", p.Run(t.Context()))
		}
	}
	// Simulate an ARP reply by marking the entry as reachable.
	hardware, err := net.ParseMAC("02:00:00:00:00:01")
	must.NoError(s, err)
	must.NoError(s, netlink.NeighSet(&netlink.Neigh{LinkIndex: s.link("up0").Attrs().Index, Family: netlink.FAMILY_V4, State: netlink.NUD_REACHABLE, IP: net.ParseIP("10.9.0.1"), HardwareAddr: hardware}))
	expectResult(t, p.Run(t.Context()), health.OK, health.ReasonOK, "default routes: IPv4 through up0")
}

func TestHostThatNeverHadDefaultRoute(t *testing.T) {
	s := newTestNamespace(t)
	s.up("lo")
	bare := s.defaultRoute(false, DefaultRouteOptions{Families: "any"})
	expectResult(t, bare.Run(t.Context()), health.NotApplicable, health.ReasonNotApplicable, "there is no default route, and /var/lib/kubelet does not exist")
	required := s.defaultRoute(false, DefaultRouteOptions{Families: "any", Required: true})
	expectResult(t, required.Run(t.Context()), health.Fatal, DefaultRouteMissing, "no default route for IPv4 or IPv6")

	// Once the host has had a default route, it is required.
	s.addVethPair("up0", "far0")
	s.addAddress("up0", "10.9.0.2/24")
	s.addDefault("up0", "10.9.0.1")
	expectResult(t, bare.Run(t.Context()), health.OK, health.ReasonOK, "default routes: IPv4 through up0")
	s.delDefault("up0", "10.9.0.1")
	expectResult(t, bare.Run(t.Context()), health.Fatal, DefaultRouteMissing, "no default route for IPv4 or IPv6")
}

func expectResult(t *testing.T, got health.Result, verdict health.Verdict, reason, message string) {
	t.Helper()
	if want := (health.Result{Verdict: verdict, Reason: reason, Message: message}); got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
