package network

import (
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/barekernel"
	"github.com/fettle-dev/fettle/test/must"
)

func TestMain(m *testing.M) { barekernel.Main(m) }

// A bond with two members carries a VLAN that has the default route. Its members fail and recover.
func TestBondMemberFailure(t *testing.T) {
	if !barekernel.Inside() {
		barekernel.Run(t, "bonding", "veth", "8021q")
		return
	}
	s := newTestNamespace(t)
	s.up("lo")
	s.addVethPair("eth0", "far0")
	s.addVethPair("eth1", "far1")
	bond := netlink.NewLinkBond(netlink.LinkAttrs{Name: "bond0"})
	bond.Mode, bond.Miimon = netlink.BOND_MODE_ACTIVE_BACKUP, 50
	must.NoError(s, netlink.LinkAdd(bond))
	for _, name := range []string{"eth0", "eth1"} {
		s.down(name) // a member must be down to be added
		must.NoError(s, netlink.LinkSetMaster(s.link(name), s.link("bond0")))
	}
	s.up("bond0")
	must.NoError(s, netlink.LinkAdd(&netlink.Vlan{Name: "vlan7", ParentIndex: s.link("bond0").Attrs().Index, VlanId: 7, VlanProtocol: netlink.VLAN_PROTOCOL_8021Q}))
	s.up("vlan7")
	s.addAddress("vlan7", "10.9.0.2/24")
	f := s.follow(s.interfaces(defaultOptions))
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback")
	s.addDefault("vlan7", "10.9.0.1")
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback, vlan7")

	s.down("far1")
	f.awaitTriggeredResult(health.Degraded, BondDegraded, "bond0: member eth1 is down", "eth1")
	s.up("far1")
	f.awaitTriggeredResult(health.OK, health.ReasonOK, "interfaces are up: loopback, vlan7")
	s.down("far0")
	f.awaitTriggeredResult(health.Degraded, BondDegraded, "bond0: member eth0 is down", "eth0")
	s.down("far1")
	f.awaitTriggeredResult(health.Fatal, InterfaceNoCarrier, "vlan7 has no carrier: lower layer is down; bond0: member eth0 is down; bond0: member eth1 is down", "vlan7")
	if members := f.probe.Run(t.Context()).Hidden; members == nil || members.Reason != BondDegraded || members.Subjects != health.NewSubjects("eth0", "eth1") {
		t.Errorf("got the hidden fault %+v, want %s for both members", members, BondDegraded)
	}
}
