package cni

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
)

func TestFlannelNeedsItsSubnetFile(t *testing.T) {
	const usual = "/run/flannel/subnet.env"
	for name, c := range map[string]struct{ plugins, file, content string }{
		"the defaults": {`{"type": "flannel"}`, usual, "FLANNEL_SUBNET=10.244.1.1/24\n"},
		"only IPv6":    {`{"type": "flannel"}`, usual, "FLANNEL_IPV6_SUBNET=fd00::1/64\n"},
		"another file": {`{"type": "flannel", "subnetFile": "/srv/subnet.env"}`, "/srv/subnet.env", "FLANNEL_SUBNET=10.244.1.1/24\n"},
		"below Multus": {`{"type": "multus", "delegates": [{"name": "net", "type": "flannel"}]}`, usual, "FLANNEL_SUBNET=10.244.1.1/24\n"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, c.plugins, func(n *node) {
				n.expect(DaemonDown)
				n.write(c.file, "")
				n.expect(DaemonDown)
				n.write(c.file, c.content)
				n.expect(health.ReasonOK)
				if r := IPAM.Build(n.env, IPAM.NewOptions()).Run(n.Context()); r.Verdict != health.OK {
					n.Errorf("got %+v, want the addresses of that subnet to be checked", r)
				}
				n.remove(c.file)
				n.expectFor(defaultRestartGrace, health.ReasonOK)
				n.expect(DaemonDown)
			})
		})
	}
}
