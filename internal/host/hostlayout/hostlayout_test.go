package hostlayout_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

func hostWith(t *testing.T, files map[string]string) *hostfs.Root {
	t.Helper()
	host, err := hostfs.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Close() })
	for file, content := range files {
		if err := os.MkdirAll(filepath.Dir(host.Path(file)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(host.Path(file), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return host
}

func TestContainerdImports(t *testing.T) {
	const cri = "[plugins.'io.containerd.grpc.v1.cri'"
	got := hostlayout.ReadContainerd(hostWith(t, map[string]string{
		"/etc/containerd/config.toml":      "imports = ['/etc/containerd/conf.d/*.toml', 'missing.toml']\n" + cri + ".cni]\nconf_dir = '/main/net.d'\nbin_dir = '/main/bin'",
		"/etc/containerd/conf.d/10.toml":   cri + ".cni]\nbin_dir = '/first/bin'",
		"/etc/containerd/conf.d/20.toml":   "imports = ['../registry.toml', '../config.toml']\n" + cri + ".cni]\nbin_dir = '/second/bin'",
		"/etc/containerd/conf.d/30.toml":   "not TOML",
		"/etc/containerd/conf.d/40.backup": cri + ".cni]\nbin_dir = '/backup/bin'",
		"/etc/containerd/registry.toml":    cri + ".registry]\nconfig_path = '/a:/b/'",
	}))
	want := hostlayout.Containerd{CNI: hostlayout.CNIDirs{ConfigDir: "/main/net.d", BinDirs: []string{"/second/bin"}}, RegistryDirs: []string{"/a", "/b"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestKubeletFlags(t *testing.T) {
	const (
		flags  = "kubelet\x00--root-dir=/old\x00--root-dir\x00/data/\x00--image-credential-provider-config=/c.yaml\x00--image-credential-provider-bin-dir=/bin\x00"
		onHost = "Name:\tkubelet\nUmask:\t0022\nUid:\t0\t0\t0\t0\nNSpid:\t7\nNSpgid:\t7\n"
	)
	defaults := hostlayout.Kubelet{RootDir: "/var/lib/kubelet"}
	for _, tc := range []struct {
		name, status, cmdline string
		want                  hostlayout.Kubelet
	}{
		{"the host's kubelet", onHost, flags, hostlayout.Kubelet{RootDir: "/data", ProviderConfig: "/c.yaml", ProviderDir: "/bin"}},
		{"a relative path and a flag without a value", onHost, "kubelet\x00--root-dir=data\x00--image-credential-provider-config", defaults},
		{"a process in a pod", "Name:\tkubelet\nUid:\t0\t0\t0\t0\nNSpid:\t7\t1\n", flags, defaults},
		{"a process of a user", "Name:\tkubelet\nUid:\t1000\t0\t0\t0\nNSpid:\t7\n", flags, defaults},
		{"another binary", "Name:\tkubelet-wrapper\nUid:\t0\t0\t0\t0\nNSpid:\t7\n", flags, defaults},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := hostlayout.ReadKubelet(hostWith(t, map[string]string{"/proc/7/comm": strings.Fields(tc.status)[1] + "\n", "/proc/7/status": tc.status, "/proc/7/cmdline": tc.cmdline})); got != tc.want {
				t.Errorf("got %+v, want %+v", got, tc.want)
			}
		})
	}
}

func TestK3sHasItsOwnProviderPaths(t *testing.T) {
	const config = "/var/lib/rancher/credentialprovider/config.yaml"
	got := hostlayout.ReadKubelet(hostWith(t, map[string]string{config: ""}))
	if got.ProviderConfig != config || got.ProviderDir != "/var/lib/rancher/credentialprovider/bin" {
		t.Errorf("got %+v", got)
	}
}

func TestCNIDirsComeFromActiveRuntime(t *testing.T) {
	const containerd = "[plugins.cri.cni]\nconf_dir = "
	files := map[string]string{
		"/etc/containerd/config.toml":                     containerd + "'/containerd'",
		"/etc/k0s/containerd.toml":                        containerd + "'/k0s'",
		"/var/snap/microk8s/current/args/containerd.toml": containerd + "'/microk8s'",
		"/etc/crio/crio.conf":                             "[crio.network]\nnetwork_dir = '/old'",
		"/etc/crio/crio.conf.d/00-default":                "[crio.network]\nnetwork_dir = '/crio/'",
		"/run/containerd/containerd.sock":                 "", // belongs to Docker if another socket exists
	}
	for socket, want := range map[string]string{
		"/run/containerd/containerd.sock": "/containerd", "/run/k0s/containerd.sock": "/k0s",
		"/var/snap/microk8s/common/run/containerd.sock": "/microk8s", "/run/crio/crio.sock": "/crio",
	} {
		tree := maps.Clone(files)
		tree[socket] = ""
		host := hostWith(t, tree)
		if got := hostlayout.RuntimeSocket(host); got != socket {
			t.Errorf("socket %s, want %s", got, socket)
		}
		if got := hostlayout.ReadRuntime(host).CNI.ConfigDir; got != want {
			t.Errorf("with %s: directory %q, want %s", socket, got, want)
		}
	}
}

func TestContainerdIgnoresOldTablesInVersion3(t *testing.T) {
	const old = "[plugins.'io.containerd.grpc.v1.cri'.cni]\nconf_dir = '/old'"
	for name, tc := range map[string]struct{ main, imported, want string }{
		"version 2":                   {"version = 2\n" + old, "", "/old"},
		"version 3":                   {"version = 3\n" + old, "", ""},
		"an import without a version": {"version = 3", old, ""},
		"an import in version 2":      {"version = 3", "version = 2\n" + old, "/old"},
	} {
		host := hostWith(t, map[string]string{"/etc/containerd/config.toml": "imports = ['/more.toml']\n" + tc.main, "/more.toml": tc.imported})
		if got := hostlayout.ReadContainerd(host).CNI.ConfigDir; got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestLibraryDirs(t *testing.T) {
	got := hostlayout.LibraryDirs(hostWith(t, map[string]string{
		"/etc/ld.so.conf":          "# /commented\n/first\r\ninclude ld.so.conf.d/*.conf\n",
		"/etc/ld.so.conf.d/a.conf": "/usr/lib/nvidia/tesla/ # driver\nrelative\ninclude /etc/ld.so.conf\n",
		"/etc/ld.so.conf.d/a.bak":  "/backup\n",
	}))
	if diff := cmp.Diff([]string{"/first", "/usr/lib/nvidia/tesla"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The files follow microk8s-resources/default-args in canonical/microk8s.
func TestMicroK8s(t *testing.T) {
	const data, common = "/var/snap/microk8s/current", "/var/snap/microk8s/common"
	host := hostWith(t, map[string]string{
		"/proc/7/comm":    "kubelite\n",
		"/proc/7/cmdline": "/snap/microk8s/7/kubelite\x00--kubelet-args-file=/var/snap/microk8s/7/args/kubelet\x00",
		"/var/snap/microk8s/7/args/kubelet": "--root-dir=${SNAP_COMMON}/var/lib/kubelet\n# --root-dir=/commented\n" +
			"--image-credential-provider-config $SNAP_DATA/args/providers.yaml\n--image-credential-provider-bin-dir=\"/opt/providers\"\n" +
			"--container-runtime-endpoint=${UNKNOWN}/containerd.sock\n",
		common + "/run/containerd.sock": "",
		data + "/args/containerd.toml":  "[plugins.'io.containerd.grpc.v1.cri'.cni]\nconf_dir = '/var/snap/microk8s/7/args/cni-network'",
		"/var/lib/kubelet/state":        "",
	})
	want := hostlayout.Kubelet{RootDir: common + "/var/lib/kubelet", ProviderConfig: data + "/args/providers.yaml", ProviderDir: "/opt/providers"}
	if got := hostlayout.ReadKubelet(host); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if value, ok := hostlayout.KubeletFlags(host)["container-runtime-endpoint"]; ok {
		t.Errorf("a flag with an unknown variable has the value %q", value)
	}
	if got := hostlayout.ReadRuntime(host).CNI.ConfigDir; got != "/var/snap/microk8s/7/args/cni-network" {
		t.Errorf("CNI directory %q", got)
	}
	if dirs, _ := hostlayout.ReadDirs(host).Data(); !slices.Contains(dirs, common+"/var/lib/containerd") {
		t.Errorf("the image directory is not in %q", dirs)
	}
}

// The files follow hack/cri-containerd.toml and pkg/machinery/constants in siderolabs/talos.
func TestTalos(t *testing.T) {
	got := hostlayout.ReadContainerd(hostWith(t, map[string]string{
		"/run/containerd/containerd.sock": "",
		"/etc/containerd/config.toml":     "root = '/system/var/lib/containerd'", // runs Talos's own services
		"/etc/cri/containerd.toml":        "imports = ['/etc/cri/conf.d/cri.toml']",
		"/etc/cri/conf.d/cri.toml":        "[plugins.'io.containerd.cri.v1.images'.registry]\nconfig_path = '/etc/cri/conf.d/hosts'",
	}))
	if diff := cmp.Diff(hostlayout.Containerd{RegistryDirs: []string{"/etc/cri/conf.d/hosts"}}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestContainerdIsFoundByTheAddressInItsConfiguration(t *testing.T) {
	for _, table := range []string{"grpc", "plugins.'io.containerd.server.v1.grpc'"} {
		got := hostlayout.ReadRuntime(hostWith(t, map[string]string{
			"/run/k0s/containerd.sock": "",
			"/proc/7/comm":             "containerd\n",
			"/proc/7/status":           "Uid:\t0\t0\t0\t0\nNSpid:\t7\n",
			"/proc/7/cmdline":          "containerd\x00--config=/srv/config.toml\x00",
			"/srv/config.toml":         "root = '/data'\n[" + table + "]\naddress = '/run/k0s/containerd.sock'",
		}))
		if got.Certainty != hostlayout.Confirmed || !slices.Contains(got.ImageDirs, "/data") {
			t.Errorf("[%s]: got %+v", table, got)
		}
	}
}
