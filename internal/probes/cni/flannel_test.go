package cni

import (
	"os"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/must"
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

func TestFlanneldThatStaysGoneIsDown(t *testing.T) {
	simulate(t, `{"type": "flannel"}`, func(n *node) {
		defer func() { n.env.Baselines.Close() }()
		n.restartAgent("first")
		n.write("/run/flannel/subnet.env", "FLANNEL_SUBNET=10.244.1.1/24\n")
		n.process(900, "/opt/bin/flanneld --ip-masq")
		n.expect(health.ReasonOK)

		n.remove("/proc/900") // a rolling update
		n.expectFor(defaultRestartGrace, health.ReasonOK)
		n.process(901, "/opt/bin/flanneld --ip-masq")
		n.expectFor(5*time.Minute, health.ReasonOK)

		n.remove("/proc/901")
		n.expectFor(defaultRestartGrace, health.ReasonOK)
		n.expect(DaemonDown)
		n.restartAgent("first")
		n.expect(DaemonDown)
		n.process(902, "/opt/bin/flanneld --ip-masq")
		n.expect(health.ReasonOK)
	})
}

func TestEmbeddedFlannelNeedsNoProcess(t *testing.T) {
	simulate(t, `{"type": "flannel"}`, func(n *node) {
		n.write("/run/flannel/subnet.env", "FLANNEL_SUBNET=10.244.1.1/24\n")
		n.write("/proc/1/net/dev", "")
		n.process(900, "/opt/bin/flanneld") // in a tenant's pod
		n.write("/proc/900/net/dev", "")
		n.expect(health.ReasonOK)
		n.remove("/proc/900")
		n.expectFor(10*time.Minute, health.ReasonOK)
	})
}

func TestFlanneldThatExitsAtOnceIsDown(t *testing.T) {
	for dir, want := range map[string]string{"/run/containerd": DaemonDown, "/run/k3s": health.ReasonOK} {
		simulate(t, `{"type": "flannel"}`, func(n *node) {
			n.write(dir+"/x", "")
			n.write("/proc/1/comm", "systemd")
			for range 3 {
				n.write("/run/flannel/subnet.env", "FLANNEL_SUBNET=10.244.1.1/24\n")
				must.NoError(t, os.Chtimes(n.env.Host.Path("/run/flannel/subnet.env"), time.Now(), time.Now()))
				n.expectFor(defaultRestartGrace, health.ReasonOK)
			}
			n.expect(want)
		})
	}
}
