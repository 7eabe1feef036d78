package cni_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/cni"
	"github.com/fettle-dev/fettle/test/must"
)

// run runs a check of the given kind once.
func (m fakeHost) run(kind probes.Kind, options any) health.Result {
	m.t.Helper()
	host, err := hostfs.Open(m.root)
	must.NoError(m.t, err)
	defer host.Close()
	return kind.Build(probes.Env{Host: host}, options).Run(context.Background())
}

func (m fakeHost) expect(kind probes.Kind, options any, verdict health.Verdict, reason, message string) {
	m.t.Helper()
	want := health.Result{Verdict: verdict, Reason: reason, Message: message}
	if got := m.run(kind, options).All()[0].About(); got != want { // subjects have their own tests
		m.t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// allocate writes the files that host-local creates for a range of allocated addresses.
func (m fakeHost) allocate(network, prefix string, from, to int) {
	for i := from; i <= to; i++ {
		m.write(fmt.Sprintf("/var/lib/cni/networks/%s/%s%d", network, prefix, i), "container\r\neth0", 0o600)
	}
}

func TestIPAMFlannel(t *testing.T) {
	m := newFakeHost(t, "flannel-0.26")
	expect := func(verdict health.Verdict, reason, message string) {
		t.Helper()
		m.expect(cni.IPAM, cni.IPAM.NewOptions(), verdict, reason, message)
	}
	const none, healthy = "no CNI configuration uses the host-local plugin", "network cbr0 has free pod addresses"
	expect(health.NotApplicable, health.ReasonNotApplicable, none) // flannel has not started yet
	m.write("/run/flannel/subnet.env", "FLANNEL_NETWORK=10.244.0.0/16\nFLANNEL_SUBNET=10.244.3.1/24\nFLANNEL_MTU=1450\nFLANNEL_IPMASQ=true\n", 0o644)
	expect(health.OK, health.ReasonOK, healthy)
	m.write("/var/lib/cni/networks/cbr0/lock", "", 0o600)
	m.write("/var/lib/cni/networks/cbr0/last_reserved_ip.0", "10.244.3.7", 0o600)
	m.allocate("cbr0", "10.244.3.", 2, 228) // 227 of 253
	expect(health.OK, health.ReasonOK, healthy)
	m.allocate("cbr0", "10.244.3.", 229, 229)
	expect(health.Degraded, cni.AddressesLow, "90% or more of the addresses of cbr0 in 10.244.3.1/24 are allocated")
	m.allocate("cbr0", "10.244.3.", 230, 254)
	expect(health.Fatal, cni.AddressesExhausted, "all addresses of cbr0 in 10.244.3.1/24 are allocated")
	m.remove("/var/lib/cni/networks/cbr0")
	expect(health.OK, health.ReasonOK, healthy)
	m.write("/run/flannel/subnet.env", "FLANNEL_SUBNET=nonsense\n", 0o644)
	expect(health.Unknown, cni.AddressesUnreadable, `network cbr0: "nonsense" is not a subnet`)
}

func TestIPAMDualStack(t *testing.T) {
	m := newFakeHost(t, "")
	m.conf("10-net.conflist", `{"name": "net", "cniVersion": "1.0.0", "plugins": [{"type": "bridge", "ipam": {"type": "host-local", "dataDir": "/run/ipam", "ranges": [
		[{"subnet": "10.1.0.0/24", "rangeStart": "10.1.0.10", "rangeEnd": "10.1.0.12"}], [{"subnet": "fd00::/64"}]]}}]}`)
	o := cni.IPAM.NewOptions()
	m.expect(cni.IPAM, o, health.OK, health.ReasonOK, "network net has free pod addresses")
	for i := 10; i <= 12; i++ {
		m.write(fmt.Sprintf("/run/ipam/net/10.1.0.%d", i), "x", 0o600)
		m.write(fmt.Sprintf("/run/ipam/net/fd00::%d", i), "x", 0o600)
	}
	m.expect(cni.IPAM, o, health.Fatal, cni.AddressesExhausted, "all addresses of net in 10.1.0.0/24 are allocated")
}

func TestIPAMExhaustedTakesPrecedenceOverLow(t *testing.T) {
	m := newFakeHost(t, "")
	m.conf("10-net.conf", `{"name": "net", "cniVersion": "1.0.0", "type": "bridge", "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.1.0.0/28"}], [{"subnet": "fd00::/126"}]]}}`)
	m.allocate("net", "10.1.0.", 2, 13)
	m.allocate("net", "fd00::", 2, 3)
	m.expect(cni.IPAM, cni.IPAM.NewOptions(), health.Fatal, cni.AddressesExhausted, "all addresses of net in fd00::/126 are allocated")
}

func TestIPAMCanal(t *testing.T) {
	for _, ranges := range []string{`"subnet": "usePodCidr"`, `"ranges": [[{"subnet": "usePodCidrIPv6"}]]`} {
		m := newFakeHost(t, "")
		m.conf("10-canal.conflist", `{"name": "net", "cniVersion": "0.3.1", "plugins": [{"type": "calico", "ipam": {"type": "host-local", `+ranges+`}}]}`)
		m.expect(cni.IPAM, cni.IPAM.NewOptions(), health.NotApplicable, health.ReasonNotApplicable, "network net uses the Node's pod CIDR, which cannot be read from the host")
	}
}

func TestIPAMWithoutHostLocal(t *testing.T) {
	for _, fixture := range []string{"calico-3.29", "cilium-1.16", ""} {
		m := newFakeHost(t, fixture)
		m.expect(cni.IPAM, cni.IPAM.NewOptions(), health.NotApplicable, health.ReasonNotApplicable, "no CNI configuration uses the host-local plugin")
	}
	m := newFakeHost(t, "")
	m.conf("10-broken.conflist", "{")
	m.expect(cni.IPAM, cni.IPAM.NewOptions(), health.NotApplicable, health.ReasonNotApplicable, "no CNI configuration uses the host-local plugin")
}

func TestForwarding(t *testing.T) {
	m := newFakeHost(t, "")
	o := cni.Forwarding.NewOptions().(*cni.ForwardingOptions)
	m.expect(cni.Forwarding, o, health.NotApplicable, health.ReasonNotApplicable, "there is no CNI configuration")
	m.conf("10-net.conf", "{}")
	set := func(name, value string) { m.write("/proc/sys/net/"+name, value+"\n", 0o644) }
	set("ipv4/ip_forward", "1")
	m.expect(cni.Forwarding, o, health.OK, health.ReasonOK, "IP forwarding is enabled")
	set("ipv4/ip_forward", "0")
	m.expect(cni.Forwarding, o, health.Degraded, cni.ForwardingOff, "net.ipv4.ip_forward is 0")
	set("ipv4/ip_forward", "")
	m.expect(cni.Forwarding, o, health.Unknown, cni.ForwardingUnreadable, `net.ipv4.ip_forward: "" is not a number`)
	m.remove("/proc/sys/net/ipv4/ip_forward")
	m.mkdir("/proc/sys/net/ipv4/ip_forward")
	m.expect(cni.Forwarding, o, health.Unknown, cni.ForwardingUnreadable, "read /proc/sys/net/ipv4/ip_forward: not a regular file")
	m.remove("/proc/sys/net/ipv4/ip_forward")
	m.remove("/var/lib/kubelet")
	m.expect(cni.Forwarding, o, health.NotApplicable, health.ReasonNotApplicable, "no kubelet has run on this host: /var/lib/kubelet does not exist")
	m.mkdir("/var/lib/kubelet")
	set("ipv4/ip_forward", "1")
	o.IPv6, o.Bridge = true, true
	m.expect(cni.Forwarding, o, health.Degraded, cni.ForwardingOff, "net.ipv6.conf.all.forwarding does not exist")
	set("ipv6/conf/all/forwarding", "1")
	set("bridge/bridge-nf-call-iptables", "0")
	m.expect(cni.Forwarding, o, health.Degraded, cni.BridgeFilterOff, "net.bridge.bridge-nf-call-iptables is 0")
	set("bridge/bridge-nf-call-iptables", "1")
	m.expect(cni.Forwarding, o, health.OK, health.ReasonOK, "IP forwarding is enabled")
}

// The check must return a declared reason for any IPAM configuration and flannel subnet file.
func FuzzAddresses(f *testing.F) {
	f.Add(`{"type": "host-local", "ranges": [[{"subnet": "10.244.1.0/28", "rangeStart": "10.244.1.4", "gateway": "10.244.1.1"}], [{"subnet": "fd00::/64"}]]}`, "")
	f.Add(`{"type": "host-local", "subnet": "10.0.0.0/33", "rangeEnd": "::1"}`, "")
	f.Add("", "FLANNEL_NETWORK=10.244.0.0/16\nFLANNEL_SUBNET=10.244.2.1/30\nFLANNEL_IPV6_SUBNET=fd00::1/126\n")
	f.Fuzz(func(t *testing.T, ipam, flannel string) {
		m := fakeHost{t: t, root: t.TempDir()}
		plugin := `{"type": "flannel"}`
		if ipam != "" {
			plugin = `{"type": "bridge", "ipam": ` + ipam + `}`
		}
		m.conf("10-fuzz.conflist", `{"cniVersion": "1.0.0", "name": "net", "plugins": [`+plugin+`]}`)
		m.write("/run/flannel/subnet.env", flannel, 0o644)
		m.write("/var/lib/cni/networks/net/10.244.1.4", "", 0o644)
		if r := m.run(cni.IPAM, cni.IPAM.NewOptions()); r.Reason == probes.ReasonUndeclared {
			t.Errorf("%+v", r)
		}
	})
}
