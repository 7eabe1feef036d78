package network

import (
	"net"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/test/must"
)

// The test uses real VXLAN interfaces and changes the MTU of the underlying interface.
func TestTunnels(t *testing.T) {
	s := newTestNamespace(t)
	p := Tunnels.Build(probes.Env{}, Tunnels.NewOptions())
	expectRun := func(verdict health.Verdict, reason, message string) {
		t.Helper()
		if got := p.Run(t.Context()); got != (health.Result{Verdict: verdict, Reason: reason, Message: message}) {
			t.Errorf("got  %+v\nwant %s %s", got, reason, message)
		}
	}
	const none, healthy = "the host has no VXLAN tunnel that is bound to an interface", "tunnel MTUs fit the underlying interfaces"
	expectRun(health.NotApplicable, health.ReasonNotApplicable, none)
	s.addVethPair("up0", "far0")
	must.NoError(s, netlink.LinkAdd(&netlink.Vxlan{Name: "free.1", VxlanId: 9, Port: 8473, FlowBased: true}))
	expectRun(health.NotApplicable, health.ReasonNotApplicable, none)
	must.NoError(s, netlink.LinkAdd(&netlink.Vxlan{
		Name: "flannel.1", MTU: 1450, VxlanId: 1, Port: 8472, VtepDevIndex: s.link("up0").Attrs().Index, SrcAddr: net.IPv4(10, 9, 0, 2),
	}))
	expectRun(health.OK, health.ReasonOK, healthy)
	must.NoError(s, netlink.LinkSetMTU(s.link("up0"), 1400))
	must.NoError(s, netlink.LinkSetMTU(s.link("far0"), 1400))
	expectRun(health.Degraded, TunnelMTU, "flannel.1 has MTU 1450, but up0 allows at most 1350")
	must.NoError(s, netlink.LinkSetMTU(s.link("flannel.1"), 1350))
	expectRun(health.OK, health.ReasonOK, healthy)
	must.NoError(s, netlink.LinkDel(s.link("flannel.1")))
	expectRun(health.NotApplicable, health.ReasonNotApplicable, none)
}

func TestVXLANOverheadPerFamily(t *testing.T) {
	underlays := map[int]underlay{1: {"eth0", 1500}, 2: {"eth1", 9000}}
	for _, tc := range []struct {
		tunnel tunnel
		reason string
	}{
		{tunnel{"a", 1, 1450, vxlanOverhead4}, health.ReasonOK},
		{tunnel{"a", 1, 1451, vxlanOverhead4}, TunnelMTU},
		{tunnel{"a", 1, 1430, vxlanOverhead6}, health.ReasonOK},
		{tunnel{"a", 1, 1431, vxlanOverhead6}, TunnelMTU},
		{tunnel{"a", 2, 8950, vxlanOverhead4}, health.ReasonOK},
		{tunnel{"a", 3, 8950, vxlanOverhead4}, health.ReasonOK}, // the underlying interface was removed
	} {
		if got := evaluateTunnels([]tunnel{tc.tunnel}, underlays); got.Reason != tc.reason {
			t.Errorf("%+v: %+v", tc.tunnel, got)
		}
	}
}
