package network

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons of tunnel-mtu.
const (
	TunnelMTU        = "TunnelMTUTooLarge"
	TunnelUnreadable = "TunnelsUnreadable"
)

// tunnelReasons are API.
var tunnelReasons = reasons.Table{
	{Name: TunnelMTU, Severity: reasons.Degraded, Says: "a tunnel takes larger packets than the interface below it carries with the tunnel's envelope, so that large packets between pods get lost", Do: "lower the MTU in the network plugin's configuration and restart it, or raise that of the interface below"},
	{Name: TunnelUnreadable, Severity: reasons.Unknown, Says: "the machine's tunnels could not be listed", Do: "see the message; the agent needs netlink sockets and the machine's network namespace"},
}

// Tunnels is the check "tunnel-mtu": do the packets of tunnels between machines fit?
//
// It reads over rtnetlink the MTU of each VXLAN interface that rests on another one, as those of flannel and Calico do, and
// that of the other. An envelope is of 50 bytes over IPv4 and of 70 over IPv6. Tunnels that rest on no interface of their
// own, as Cilium's, choose their size for each route, and are left alone.
var Tunnels = probes.Define(probes.Kind{
	Name:        "tunnel-mtu",
	Condition:   "fettle.dev/NetworkReady",
	Description: "Compares the size of packets that VXLAN tunnels take with what the interfaces below them carry.",
	Reads:       "links over rtnetlink",
	Needs:       "the machine's network namespace",
	Costs:       "one list of all interfaces",
	Reasons:     tunnelReasons,
	Interval:    5 * time.Minute,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
}, func() struct{} { return struct{}{} }, func(probes.Env, struct{}) probes.Probe { return probes.Func(lookAtTunnels) })

// Bytes that a VXLAN envelope takes: the inner Ethernet header, VXLAN's and UDP's, and that of IP.
const (
	vxlanEnvelope4 = 14 + 8 + 8 + 20
	vxlanEnvelope6 = 14 + 8 + 8 + 40
)

// tunnel is one that rests on another interface.
type tunnel struct {
	name          string
	parent        int
	mtu, envelope int
}

// carrier is an interface that may carry one.
type carrier struct {
	name string
	mtu  int
}

func lookAtTunnels(context.Context) health.Result {
	tunnels, carriers, err := readTunnels()
	switch {
	case err != nil:
		return probes.Because(tunnelReasons, TunnelUnreadable, "%v", err)
	case len(tunnels) == 0:
		return probes.NotApplicable("the machine has no VXLAN tunnel that rests on an interface")
	}
	return judgeTunnels(tunnels, carriers)
}

func judgeTunnels(tunnels []tunnel, carriers map[int]carrier) health.Result {
	var large []string
	for _, t := range tunnels {
		if c, there := carriers[t.parent]; there && t.mtu+t.envelope > c.mtu {
			large = append(large, fmt.Sprintf("%s takes packets of %d bytes, of which %s carries %d", t.name, t.mtu, c.name, c.mtu-t.envelope))
		}
	}
	if len(large) > 0 {
		slices.Sort(large)
		return probes.Because(tunnelReasons, TunnelMTU, "%s", strings.Join(large, "; "))
	}
	return probes.OK("the packets of tunnels fit")
}

// readTunnels lists tunnels, and what every interface carries, by its index. Of most interfaces it reads name and MTU alone.
func readTunnels() (tunnels []tunnel, carriers map[int]carrier, err error) {
	err = whole(func() error {
		tunnels, carriers = nil, map[int]carrier{}
		return dump(unix.RTM_GETLINK, unix.RTM_NEWLINK, func(message []byte) error {
			index, c, kind := describeLink(message)
			carriers[index] = c
			if kind != "vxlan" {
				return nil
			}
			l, err := netlink.LinkDeserialize(nil, message)
			if err != nil {
				return err
			}
			if v, ok := l.(*netlink.Vxlan); ok && v.VtepDevIndex != 0 {
				t := tunnel{name: c.name, parent: v.VtepDevIndex, mtu: c.mtu, envelope: vxlanEnvelope4}
				if v.SrcAddr.To4() == nil && len(v.SrcAddr) > 0 || v.Group.To4() == nil && len(v.Group) > 0 {
					t.envelope = vxlanEnvelope6
				}
				tunnels = append(tunnels, t)
			}
			return nil
		}, nl.NewIfInfomsg(unix.AF_UNSPEC), nl.NewRtAttr(unix.IFLA_EXT_MASK, nl.Uint32Attr(skipStatistics)))
	})
	if err != nil {
		return nil, nil, fmt.Errorf("list tunnels: %w", err)
	}
	return tunnels, carriers, nil
}

func describeLink(message []byte) (index int, c carrier, kind string) {
	for k, v := range attributes(message[unix.SizeofIfInfomsg:]) {
		switch k {
		case unix.IFLA_IFNAME:
			c.name = unix.ByteSliceToString(v)
		case unix.IFLA_MTU:
			if len(v) == 4 {
				c.mtu = int(binary.NativeEndian.Uint32(v))
			}
		case unix.IFLA_LINKINFO:
			for k, v := range attributes(v) {
				if k == nl.IFLA_INFO_KIND {
					kind = unix.ByteSliceToString(v)
				}
			}
		}
	}
	return int(nl.DeserializeIfInfomsg(message).Index), c, kind
}
