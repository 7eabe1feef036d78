package cni_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/cni"
)

func TestTheFoldersOfContainerd(t *testing.T) {
	for _, tc := range []struct{ name, file, says, configDir string }{
		{"GKE", "/etc/containerd/config.toml", "  bin_dir = \"/srv/bin\" # \"/old\"\n  conf_dir = \"/etc/cni/net.d\"\n", "/etc/cni/net.d"},
		{"containerd 2.1", "/etc/containerd/config.toml", "cni_conf_dir = '/other'\nbin_dir = ''\nbin_dirs = ['/srv/bin']\n", "/etc/cni/net.d"},
		{"k3s", "/var/lib/rancher/k3s/agent/etc/containerd/config.toml", "bin_dir = \"/srv/bin\"\nconf_dir = \"/srv/net.d\"\n", "/srv/net.d"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m, o, file := newMachine(t, ""), cni.Config.NewOptions().(*cni.ConfigOptions), tc.configDir+"/10-net.conf"
			m.write(tc.file, tc.says, 0o644)
			m.write(file, `{"name": "net", "cniVersion": "1.0.0", "type": "own"}`, 0o644)
			m.sees(cni.Config, o, health.Fatal, cni.PluginMissing, file+" needs own, not found in /srv/bin")
			m.write("/srv/bin/own", "#!/bin/sh", 0o755)
			m.sees(cni.Config, o, health.OK, health.ReasonOK, `network "net" of `+file+" has its plugins")
			o.BinDirs = []string{"/configured"}
			m.sees(cni.Config, o, health.Fatal, cni.PluginMissing, file+" needs own, not found in /configured")
		})
	}
}

func FuzzContainerdConfiguration(f *testing.F) {
	f.Add("conf_dir = '/'\nbin_dirs = [\"/a\", '")
	f.Fuzz(func(t *testing.T, says string) {
		m := newMachine(t, "")
		m.write("/etc/containerd/config.toml", says, 0o644)
		if r := m.run(cni.Config, cni.Config.NewOptions()); r.Verdict == health.OK || r.Reason == probes.ReasonUndeclared {
			t.Errorf("%+v", r)
		}
	})
}
