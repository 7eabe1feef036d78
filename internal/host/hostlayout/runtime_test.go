package hostlayout_test

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

// nodeWith returns a host on which a kubelet has run, with files and with a process for each command line.
func nodeWith(t *testing.T, files map[string]string, commands ...string) *hostfs.Root {
	t.Helper()
	tree := map[string]string{"/var/lib/kubelet/state": ""}
	maps.Copy(tree, files)
	for i, command := range commands {
		dir, args := "/proc/"+strconv.Itoa(100+i), strings.Fields(command)
		tree[dir+"/comm"], tree[dir+"/cmdline"] = args[0]+"\n", strings.Join(args, "\x00")+"\x00"
	}
	return hostWith(t, tree)
}

func TestRuntimeDiscovery(t *testing.T) {
	const (
		containerd, crio = "/run/containerd/containerd.sock", "/run/crio/crio.sock"
		k3s, k3sDocker   = "/run/k3s/containerd/containerd.sock", "/run/k3s/cri-dockerd/cri-dockerd.sock"
		right, wrong     = "[plugins.cri.cni]\nconf_dir = '/right'", "[plugins.cri.cni]\nconf_dir = '/wrong'"
		config           = "/etc/containerd/config.toml"
	)
	type files = map[string]string
	for _, tc := range []struct {
		name                      string
		files                     files
		commands                  []string
		socket, configDir, images string
		certainty                 hostlayout.Certainty
	}{
		{
			"containerd with defaults", files{containerd: ""}, []string{"containerd"},
			containerd, "", "/var/lib/containerd", hostlayout.Confirmed,
		},
		{
			"a configuration in UTF-16",
			files{containerd: "", config: "\xff\xfe" + strings.Join(strings.Split(right, ""), "\x00") + "\x00"}, []string{"containerd"},
			containerd, "/right", "/var/lib/containerd", hostlayout.Confirmed,
		},
		{
			"containerd's flags, beside a second containerd",
			files{containerd: "", config: wrong, "/other.toml": "grpc.address = '/run/other.sock'\n" + wrong, "/own.toml": right},
			[]string{"containerd --config /other.toml", "containerd -c /own.toml --root=/images"},
			containerd, "/right", "/images", hostlayout.Confirmed,
		},
		{
			"the kubelet names containerd and a CRI-O socket exists", files{containerd: "", crio: "", config: right},
			[]string{"kubelet --container-runtime-endpoint=unix:///var" + containerd},
			"/var" + containerd, "/right", "/var/lib/containerd", hostlayout.Likely,
		},
		{
			"the kubelet's last drop-in file names the endpoint",
			files{
				"/k.yaml": "containerRuntimeEndpoint: /a.sock", "/k.d/10.conf": "containerRuntimeEndpoint: /b.sock",
				"/k.d/20/1.conf": "containerRuntimeEndpoint: unix:///c.sock", "/k.d/30.conf": "healthzPort: 1",
				"/k.d/40.bak": "containerRuntimeEndpoint: /d.sock",
			},
			[]string{"kubelet --config=/k.yaml --config-dir=/k.d"},
			"/c.sock", "", "/var/lib/containerd", hostlayout.Guessed,
		},
		{
			"k3s with defaults", files{k3s: "", "/var/lib/rancher/k3s/agent/etc/containerd/config.toml": right}, nil,
			k3s, "/right", "/var/lib/rancher/k3s/agent/containerd", hostlayout.Likely,
		},
		{
			"RKE2 with data-dir in a drop-in file",
			files{k3s: "", "/etc/rancher/rke2/config.yaml.d/1.yaml": "data-dir: /data", "/data/agent/etc/containerd/config.toml": right}, nil,
			k3s, "/right", "/data/agent/containerd", hostlayout.Likely,
		},
		{
			"k3s with --data-dir in its unit",
			files{
				k3s: "", "/data/agent/etc/containerd/config.toml": right,
				"/etc/systemd/system/k3s.service": "ExecStart=/usr/local/bin/k3s \\\n    server \\\n\t'--data-dir' \\\n\t'/data' \\\n\n",
			}, nil,
			k3s, "/right", "/data/agent/containerd", hostlayout.Likely,
		},
		{
			"k3s with an unknown data directory", files{k3s: "", config: wrong}, nil,
			k3s, "", "/var/lib/containerd", hostlayout.Guessed,
		},
		{
			"k3s --docker",
			files{k3s: "", containerd: "", "/var/lib/rancher/k3s/agent/etc/cni/net.d/a": "", "/etc/docker/daemon.json": `{"data-root": "/images"}`},
			[]string{"k3s-server --docker"},
			k3sDocker, "/var/lib/rancher/k3s/agent/etc/cni/net.d", "/images", hostlayout.Likely,
		},
		{
			"k3s with an external runtime", files{k3s: "", config: right, "/etc/rancher/k3s/config.yaml": "container-runtime-endpoint: " + containerd},
			[]string{"k3s-agent"},
			containerd, "/right", "/var/lib/containerd", hostlayout.Likely,
		},
		{
			"cri-dockerd's flags", files{"/run/cri-dockerd.sock": "", config: wrong}, []string{"cri-dockerd --cni-conf-dir=/right"},
			"/run/cri-dockerd.sock", "/right", "/var/lib/docker", hostlayout.Confirmed,
		},
		{
			"CRI-O with graphroot", files{crio: "", "/etc/containers/storage.conf": "[storage]\ngraphroot = '/images'"}, nil,
			crio, "", "/images", hostlayout.Likely,
		},
		{
			"CRI-O's flags", files{"/c.d/1": "[crio]\nroot = '/images'\nnetwork.network_dir = '/right'"},
			[]string{"kubelet --container-runtime-endpoint=/c.sock", "crio -d /c.d --listen /c.sock"},
			"/c.sock", "/right", "/images", hostlayout.Confirmed,
		},
		{
			"containerd's configuration cannot be read", files{containerd: "", config + "/is-a-directory": ""}, []string{"containerd"},
			containerd, "", "/var/lib/containerd", hostlayout.Guessed,
		},
		{
			"CRI-O's configuration is invalid", files{crio: "", "/etc/crio/crio.conf.d/1": "["}, []string{"crio"},
			crio, "", "/var/lib/containers/storage", hostlayout.Guessed,
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			host := nodeWith(t, tc.files, tc.commands...)
			if got := hostlayout.ReadRuntime(host); got.Socket != tc.socket || got.CNI.ConfigDir != tc.configDir || got.Certainty != tc.certainty {
				t.Errorf("got %+v, want socket %s, directory %q and certainty %d", got, tc.socket, tc.configDir, tc.certainty)
			}
			dirs, guessed := hostlayout.ReadDirs(host).Data()
			if tc.certainty == hostlayout.Guessed {
				dirs = guessed
			}
			if !slices.Contains(dirs, tc.images) {
				t.Errorf("%s is not in %q", tc.images, dirs)
			}
		})
	}
}

func TestCRIODropInReplacesPluginDirs(t *testing.T) {
	got := hostlayout.ReadRuntime(nodeWith(t, map[string]string{
		"/run/crio/crio.sock":     "",
		"/etc/crio/crio.conf":     "[crio.network]\nplugin_dirs = ['/a', '/b']",
		"/etc/crio/crio.conf.d/1": "[crio.network]\nplugin_dirs = ['/c']",
		"/etc/crio/crio.conf.d/2": "[crio.network]\nnetwork_dir = '/d'",
	}))
	if !slices.Equal(got.CNI.BinDirs, []string{"/c"}) {
		t.Errorf("got %+v", got)
	}
}

func TestDataDirsUseK3sKubeletSettings(t *testing.T) {
	known, _ := hostlayout.ReadDirs(nodeWith(t, map[string]string{
		"/etc/rancher/k3s/config.yaml": "kubelet-arg: [root-dir=/data/kubelet, config=/k.yaml]",
		"/k.yaml":                      "podLogsDir: /data/logs",
	}, "k3s-server")).Data()
	if want := []string{"/data/kubelet", "/data/logs"}; !slices.Equal(known, want) {
		t.Errorf("got %q, want %q", known, want)
	}
}
