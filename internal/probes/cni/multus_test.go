package cni_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/cni"
)

func TestMultusNeedsItsDelegates(t *testing.T) {
	for keys, want := range map[string]string{
		`"delegates": [{"type": "ptp"}]`:                                               health.ReasonOK,
		`"delegates": [{"type": "gone"}]`:                                              cni.PluginMissing,
		`"delegates": [{"name": "a", "plugins": [{"type": "ptp"}, {"type": "gone"}]}]`: cni.PluginMissing,
		`"delegates": [{"type": "own"}], "binDir": "/opt/multus"`:                      health.ReasonOK,
		`"delegates": []`:     cni.ConfigInvalid,
		`"logLevel": "debug"`: cni.ConfigInvalid,
		`"delegates": [{}]`:   cni.ConfigInvalid,
		`"clusterNetwork": "/host/etc/cni/net.d/10-good.conf"`:         health.ReasonOK,
		`"clusterNetwork": "/hostroot/etc/cni/net.d/10-bad.conf"`:      cni.PluginMissing,
		`"clusterNetwork": "/host/etc/cni/net.d/10-removed.conflist"`:  cni.ConfigMissing,
		`"clusterNetwork": "/only/in/the/container/10-other.conflist"`: health.ReasonOK,
		`"clusterNetwork": "a-network-in-the-cluster"`:                 health.ReasonOK,
	} {
		m := fakeHost{t: t, root: t.TempDir()}
		for _, binary := range []string{"/opt/cni/bin/multus", "/opt/cni/bin/ptp", "/opt/multus/own"} {
			m.write(binary, "x", 0o755)
		}
		m.conf("00-multus.conf", `{"cniVersion": "1.0.0", "name": "multus", "type": "multus", `+keys+`}`)
		m.conf("10-good.conf", `{"cniVersion": "1.0.0", "name": "good", "type": "ptp"}`)
		m.conf("10-bad.conf", `{"cniVersion": "1.0.0", "name": "bad", "type": "gone"}`)
		if got := m.runConfigCheck(); got.Reason != want {
			t.Errorf("%s: got %+v, want %s", keys, got, want)
		}
	}
}

func TestIPAMUsesTheRangeThatPodsGet(t *testing.T) {
	const ipam = `"ipam": {"type": "host-local", "subnet": "10.1.0.0/24"}`
	m := fakeHost{t: t, root: t.TempDir()}
	m.conf("10-aws.conflist", `{"cniVersion": "1.0.0", "name": "aws", "plugins": [{"type": "aws-cni"}, {"type": "egress-cni", `+ipam+`}]}`)
	m.expect(cni.IPAM, cni.IPAM.NewOptions(), health.NotApplicable, health.ReasonNotApplicable, "no CNI configuration uses the host-local plugin")
	m.conf("00-multus.conf", `{"cniVersion": "1.0.0", "name": "multus", "type": "multus", "delegates": [{"name": "net", "type": "ptp", `+ipam+`}]}`)
	m.expect(cni.IPAM, cni.IPAM.NewOptions(), health.OK, health.ReasonOK, "network net has free pod addresses")
}
