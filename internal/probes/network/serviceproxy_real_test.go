package network

import (
	"net"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/must"
)

func TestServiceNetworkRoute(t *testing.T) {
	for address, cidr := range map[string]string{"10.96.0.1:443": "10.96.0.1/12", "[fd00:96::1]:443": "fd00:96::1/108"} {
		t.Run(address, func(t *testing.T) {
			s := newTestNamespace(t)
			s.up("lo")
			p := ServiceProxy.Build(probes.Env{Getenv: func(string) string { return "" }}, &ServiceProxyOptions{Address: address})
			expectRun := func(when, reason string) {
				t.Helper()
				if got := p.Run(t.Context()); got.Reason != reason {
					t.Errorf("%s: got %+v, want %s", when, got, reason)
				}
			}
			expectRun("without a route", ServiceRouteMissing)
			_, services, err := net.ParseCIDR(cidr)
			must.NoError(s, err)
			for name, kind := range map[string]int{"unreachable": unix.RTN_UNREACHABLE, "prohibit": unix.RTN_PROHIBIT, "blackhole": unix.RTN_BLACKHOLE} {
				route := &netlink.Route{Dst: services, Type: kind}
				must.NoError(s, netlink.RouteAdd(route))
				expectRun(name, ServiceRouteMissing)
				must.NoError(s, netlink.RouteDel(route))
			}
			s.addAddress("lo", cidr)
			// The kernel adds the local route of an IPv6 address asynchronously, so add it here.
			must.NoError(s, netlink.RouteReplace(&netlink.Route{Dst: services, Type: unix.RTN_LOCAL, Table: unix.RT_TABLE_LOCAL, Scope: unix.RT_SCOPE_HOST, LinkIndex: s.link("lo").Attrs().Index}))
			expectRun("with a route but no server", ServiceAddressUnreachable)
			l, err := net.Listen("tcp", address)
			must.NoError(s, err)
			defer l.Close()
			expectRun("with a route and a server", health.ReasonOK)
		})
	}
}
