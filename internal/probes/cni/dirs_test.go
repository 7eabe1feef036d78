package cni_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/cni"
)

// The header of the CNI table in each version of containerd's configuration.
const (
	tableV1 = "[plugins.cri.cni]\n"
	tableV2 = "version = 2\n[plugins.\"io.containerd.grpc.v1.cri\".cni]\n"
	tableV3 = "version = 3\n[plugins.'io.containerd.cri.v1.runtime'.cni]\n"
)

func TestDirectoriesFromContainerdConfig(t *testing.T) {
	for _, tc := range []struct{ name, file, content, configDir string }{
		{"GKE", "/etc/containerd/config.toml", tableV2 + "  bin_dir = \"/srv/bin\" # \"/old\"\n  conf_dir = \"/etc/cni/net.d\"\n", "/etc/cni/net.d"},
		{"containerd 2.1", "/etc/containerd/config.toml", tableV3 + "cni_conf_dir = '/other'\nbin_dir = ''\nbin_dirs = ['/srv/bin']\n", "/etc/cni/net.d"},
		{"k3s", "/var/lib/rancher/k3s/agent/etc/containerd/config.toml", tableV1 + "bin_dir = \"/srv/bin\"\nconf_dir = \"/srv/net.d\"\n", "/srv/net.d"},
		{"an inline table", "/etc/containerd/config.toml", "[plugins.cri]\ncni = {bin_dir = '/srv/bin', conf_dir = '/srv/net#d'}\n", "/srv/net#d"},
		{"dotted keys", "/etc/containerd/config.toml", "plugins.'io.containerd.grpc.v1.cri'.cni.bin_dir = '/srv/bin/'\n", "/etc/cni/net.d"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m, o, file := newFakeHost(t, ""), cni.Config.NewOptions().(*cni.ConfigOptions), tc.configDir+"/10-net.conf"
			m.write(tc.file, tc.content, 0o644)
			m.write(file, `{"name": "net", "cniVersion": "1.0.0", "type": "own"}`, 0o644)
			m.expect(cni.Config, o, health.Fatal, cni.PluginMissing, file+" needs own, not found in /srv/bin")
			m.write("/srv/bin/own", "#!/bin/sh", 0o755)
			m.expect(cni.Config, o, health.OK, health.ReasonOK, `network "net" in `+file+" has all its plugins")
			o.BinDirs = []string{"/configured"}
			m.expect(cni.Config, o, health.Fatal, cni.PluginMissing, file+" needs own, not found in /configured")
		})
	}
}

func TestDefaultDirectoriesApplyOnlyIfRuntimeUsesThem(t *testing.T) {
	const (
		containerd, k3s = "/etc/containerd/config.toml", "/var/lib/rancher/k3s/agent/etc/containerd/config.toml"
		debian          = tableV2 + `bin_dir = "/usr/lib/cni"`
		moved           = tableV2 + `conf_dir = "/srv/net.d"`
	)
	for _, tc := range []struct {
		name, file, content string
		sockets             []string
		want                string
	}{
		{name: "plugin is in the other default directory", file: containerd, content: debian, want: cni.PluginMissing},
		{name: "stale file in the default directory", file: containerd, content: moved, sockets: []string{"containerd/containerd.sock"}, want: cni.ConfigMissing},
		{name: "multi-line list", file: containerd, content: tableV3 + "bin_dirs = ['/srv/bin',\n  '/opt/cni/bin',\n]\n", want: health.ReasonOK},
		{name: "key after a list", file: containerd, content: tableV3 + "bin_dirs = [\n  '/srv/bin',\n]\npath = '/opt/cni/bin'\n", want: cni.PluginMissing},
		{name: "bin_dir of another table", file: containerd, content: "[plugins.\"io.containerd.image-verifier.v1.bindir\"]\n  bin_dir = '/srv/bin'\n", want: health.ReasonOK},
		{name: "runtime named cni", file: containerd, content: "[plugins.cri.containerd.runtimes.cni]\nbin_dir = '/srv/bin'\n", want: health.ReasonOK},
		{name: "invalid TOML", file: containerd, content: debian + "\n[", want: health.ReasonOK},
		{name: "CRI-O runs the pods", file: containerd, content: debian, sockets: []string{"crio/crio.sock", "containerd/containerd.sock"}, want: health.ReasonOK},
		{name: "leftover k3s configuration", file: k3s, content: moved, sockets: []string{"containerd/containerd.sock"}, want: health.ReasonOK},
		{name: "k3s runs alongside Docker", file: k3s, content: moved, sockets: []string{"k3s/containerd/containerd.sock", "containerd/containerd.sock"}, want: cni.ConfigMissing},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m := newFakeHost(t, "", "own")
			m.conf("10-net.conf", `{"name": "net", "cniVersion": "1.0.0", "type": "own"}`)
			m.write(tc.file, tc.content, 0o644)
			for _, socket := range tc.sockets {
				m.write("/run/"+socket, "", 0o600)
			}
			if r := m.run(cni.Config, cni.Config.NewOptions()); r.Reason != tc.want {
				t.Errorf("got %+v, want %s", r, tc.want)
			}
		})
	}
}

func TestAllCNIChecksUseContainerdDirectories(t *testing.T) {
	m := newFakeHost(t, "")
	m.write("/etc/containerd/config.toml", tableV2+`conf_dir = "/srv/net.d"`, 0o644)
	m.write("/srv/net.d/10-net.conf", `{"name": "net", "cniVersion": "1.0.0", "type": "bridge", "ipam": {"type": "host-local", "subnet": "10.1.0.0/24"}}`, 0o644)
	m.write("/proc/sys/net/ipv4/ip_forward", "0\n", 0o644)
	m.expect(cni.Forwarding, cni.Forwarding.NewOptions(), health.Degraded, cni.ForwardingOff, "net.ipv4.ip_forward is 0")
	m.expect(cni.IPAM, cni.IPAM.NewOptions(), health.OK, health.ReasonOK, "network net has free pod addresses")
	m.expect(cni.Status, cni.Status.NewOptions(), health.NotApplicable, health.ReasonNotApplicable, `network "net" uses CNI 1.0.0, which does not support STATUS`)
}

func FuzzContainerdConfiguration(f *testing.F) {
	f.Add(tableV3 + "conf_dir = '/'\nbin_dirs = [\"/a\", '']")
	f.Fuzz(func(t *testing.T, content string) {
		m := newFakeHost(t, "")
		m.write("/etc/containerd/config.toml", content, 0o644)
		if r := m.run(cni.Config, cni.Config.NewOptions()); r.Verdict == health.OK || r.Reason == probes.ReasonUndeclared {
			t.Errorf("%+v", r)
		}
	})
}

func TestBuiltInIPAMNeedsNoBinary(t *testing.T) {
	m := newFakeHost(t, "", "azure-vnet", "bridge")
	for plugin, want := range map[string]string{"azure-vnet": health.ReasonOK, "bridge": cni.PluginMissing} {
		m.conf("10-net.conf", `{"name": "net", "cniVersion": "1.0.0", "type": "`+plugin+`", "ipam": {"type": "azure-cns"}}`)
		if r := m.run(cni.Config, cni.Config.NewOptions()); r.Reason != want {
			t.Errorf("%s: got %+v, want %s", plugin, r, want)
		}
	}
}

func TestOnlyCRIOSkipsAnUnusableFile(t *testing.T) {
	const crio, containerd = "/run/crio/crio.sock", "/run/containerd/containerd.sock"
	const leftover = `{"name": "old", "type": "cilium-cni"}`
	for name, tc := range map[string]struct{ socket, first, setting, want string }{
		"containerd":                  {containerd, leftover, "", cni.PluginMissing},
		"a missing plugin":            {crio, leftover, "", health.ReasonOK},
		"an invalid file":             {crio, "{", "", health.ReasonOK},
		"a missing plugin for IPAM":   {crio, `{"name": "old", "type": "ptp", "ipam": {"type": "gone"}}`, "", cni.PluginMissing},
		"the network that is named":   {crio, `{"name": "old", "type": "ptp", "ipam": {"type": "gone"}}`, "pods", health.ReasonOK},
		"the named network is broken": {crio, leftover, "old", cni.PluginMissing},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFakeHost(t, "", "ptp")
			m.write(tc.socket, "", 0o600)
			m.write("/etc/crio/crio.conf", "[crio.network]\ncni_default_network = '"+tc.setting+"'", 0o600)
			m.conf("05-first.conf", tc.first)
			m.conf("10-pods.conf", `{"name": "pods", "type": "ptp"}`)
			if got := m.runConfigCheck(); got.Reason != tc.want {
				t.Errorf("got %+v, want %s", got, tc.want)
			}
		})
	}
}
