package cni_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/cni"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// fakeHost is a host root file system in a temporary directory.
type fakeHost struct {
	t    *testing.T
	root string
}

// newFakeHost creates a host with a kubelet directory, the CNI configuration from testdata/fixture, and the given
// binaries in /opt/cni/bin.
func newFakeHost(t *testing.T, fixture string, requiredBinaries ...string) fakeHost {
	t.Helper()
	m := fakeHost{t: t, root: t.TempDir()}
	must.NoError(m.t, os.Chmod(m.root, 0o755))
	m.mkdir("/var/lib/kubelet")
	if fixture != "" {
		must.NoError(m.t, os.CopyFS(filepath.Join(m.root, "etc/cni/net.d"), os.DirFS(filepath.Join("testdata", fixture))))
	}
	m.mkdir("/opt/cni/bin")
	for _, b := range requiredBinaries {
		m.write("/opt/cni/bin/"+b, "\x7fELF", 0o755)
	}
	return m
}

func (m fakeHost) mkdir(path string) {
	must.NoError(m.t, os.MkdirAll(filepath.Join(m.root, path), 0o755))
}

func (m fakeHost) write(path, content string, mode os.FileMode) {
	path = filepath.Join(m.root, path)
	must.NoError(m.t, os.MkdirAll(filepath.Dir(path), 0o755))
	must.NoError(m.t, os.WriteFile(path, []byte(content), mode))
	must.NoError(m.t, os.Chmod(path, mode))
}

func (m fakeHost) conf(name, content string) { m.write("/etc/cni/net.d/"+name, content, 0o600) }

func (m fakeHost) link(path, target string) {
	must.NoError(m.t, os.MkdirAll(filepath.Dir(filepath.Join(m.root, path)), 0o755))
	must.NoError(m.t, os.Symlink(target, filepath.Join(m.root, path)))
}

func (m fakeHost) remove(path string) { must.NoError(m.t, os.RemoveAll(filepath.Join(m.root, path))) }

func (m fakeHost) chmod(path string, mode os.FileMode) {
	must.NoError(m.t, os.Chmod(filepath.Join(m.root, path), mode))
}

func (m fakeHost) runConfigCheck(change ...func(*cni.ConfigOptions)) health.Result {
	m.t.Helper()
	host, err := hostfs.Open(m.root)
	must.NoError(m.t, err)
	defer host.Close()
	options := cni.Config.NewOptions().(*cni.ConfigOptions)
	for _, c := range change {
		c(options)
	}
	return cni.Config.Build(probes.Env{Host: host}, options).Run(context.Background())
}

// flannelNeeds lists the binaries that the flannel fixture needs, including flannel's delegates.
var flannelNeeds = []string{"flannel", "portmap", "bridge", "host-local"}

func TestRealConfigurations(t *testing.T) {
	for _, tc := range []struct {
		fixture, network string
		needs            []string
	}{
		{fixture: "flannel-0.26", network: `"cbr0" in /etc/cni/net.d/10-flannel.conflist`, needs: flannelNeeds},
		{fixture: "calico-3.29", network: `"k8s-pod-network" in /etc/cni/net.d/10-calico.conflist`, needs: []string{"calico", "calico-ipam", "portmap", "bandwidth"}},
		{fixture: "cilium-1.16", network: `"cilium" in /etc/cni/net.d/05-cilium.conflist`, needs: []string{"cilium-cni"}},
		{fixture: "bridge-single", network: `"podnet" in /etc/cni/net.d/10-bridge.conf`, needs: []string{"bridge", "host-local"}},
		{fixture: "bridge-spec-1.1", network: `"podnet" in /etc/cni/net.d/10-bridge.conflist`, needs: []string{"bridge", "host-local", "tuning"}},
		{fixture: "kindnet-ptp", network: `"kindnet" in /etc/cni/net.d/10-kindnet.conflist`, needs: []string{"ptp", "host-local", "portmap"}},
		{fixture: "multus-thin-4", network: `"multus-cni-network" in /etc/cni/net.d/00-multus.conf`, needs: []string{"multus", "flannel", "bridge", "host-local"}},
	} {
		t.Run(tc.fixture, func(t *testing.T) {
			want := health.Result{Verdict: health.OK, Reason: health.ReasonOK, Message: "network " + tc.network + " has all its plugins"}
			if got := newFakeHost(t, tc.fixture, tc.needs...).runConfigCheck(); got != want {
				t.Errorf("with all plugins: got %+v, want %+v", got, want)
			}
			for _, removed := range tc.needs {
				m := newFakeHost(t, tc.fixture, tc.needs...)
				m.remove("/opt/cni/bin/" + removed)
				got := m.runConfigCheck()
				if got.Verdict != health.Fatal || got.Reason != cni.PluginMissing || !strings.Contains(got.Message, " needs "+removed+", not found") {
					t.Errorf("without %s: got %+v, want a missing plugin", removed, got)
				}
			}
		})
	}
}

func TestBrokenConfigurations(t *testing.T) {
	const first = "/etc/cni/net.d/10-flannel.conflist"
	for _, tc := range []struct {
		name    string
		mutate  func(fakeHost)
		reason  string
		message string // the full expected message
	}{
		{name: "configuration file is missing", mutate: func(m fakeHost) { m.remove(first) }, reason: cni.ConfigMissing,
			message: "no *.conf, *.conflist or *.json in /etc/cni/net.d"},
		{name: "configuration directory is missing", mutate: func(m fakeHost) { m.remove("/etc/cni") }, reason: cni.ConfigMissing,
			message: "/etc/cni/net.d does not exist, although /var/lib/kubelet does"},
		{name: "only files with other extensions", mutate: func(m fakeHost) { m.remove(first); m.conf("10-flannel.conflist.bak", "{}") }, reason: cni.ConfigMissing,
			message: "no *.conf, *.conflist or *.json in /etc/cni/net.d"},
		{name: "directory with a .conf suffix is ignored", mutate: func(m fakeHost) { m.remove(first); m.mkdir("/etc/cni/net.d/a.conf") }, reason: cni.ConfigMissing,
			message: "no *.conf, *.conflist or *.json in /etc/cni/net.d"},
		{name: "an empty file", mutate: func(m fakeHost) { m.conf("10-flannel.conflist", " \n") }, reason: cni.ConfigInvalid,
			message: first + ": the file is empty"},
		{name: "truncated file", mutate: func(m fakeHost) { m.conf("10-flannel.conflist", `{"name": "cbr0", "plug`) }, reason: cni.ConfigInvalid,
			message: first + ": error parsing configuration list: unexpected end of JSON input"},
		{name: "a list without plugins", mutate: func(m fakeHost) { m.conf("10-flannel.conflist", `{"name": "cbr0", "plugins": []}`) }, reason: cni.ConfigInvalid,
			message: first + ": error parsing configuration list: no plugins in list"},
		{name: "list without a plugins key", mutate: func(m fakeHost) { m.conf("10-flannel.conflist", `{"name": "cbr0"}`) }, reason: cni.ConfigInvalid,
			message: first + ": no plugins"},
		{name: "loadOnlyInlinedPlugins without plugins", mutate: func(m fakeHost) {
			m.conf("10-flannel.conflist", `{"name": "cbr0", "loadOnlyInlinedPlugins": true}`)
		}, reason: cni.ConfigInvalid,
			message: first + ": error parsing configuration list: `loadOnlyInlinedPlugins` is true, and no 'plugins' key"},
		{name: "a plugin without a type", mutate: func(m fakeHost) { m.conf("10-flannel.conflist", `{"name": "cbr0", "plugins": [{}]}`) }, reason: cni.ConfigInvalid,
			message: first + ": failed to parse plugin config 0: error parsing configuration: missing 'type'"},
		{name: "list in a single-plugin file", mutate: func(m fakeHost) { m.conf("00-list.conf", `{"name": "cbr0", "plugins": [{"type": "bridge"}]}`) }, reason: cni.ConfigInvalid,
			message: "/etc/cni/net.d/00-list.conf: error parsing configuration: missing 'type'"},
		{name: "invalid network name", mutate: func(m fakeHost) { m.conf("10-flannel.conflist", `{"name": "a b", "plugins": [{"type": "bridge"}]}`) }, reason: cni.ConfigInvalid,
			message: first + `: invalid network name "a b"`},
		{name: "plugin type is a path", mutate: func(m fakeHost) {
			m.conf("10-flannel.conflist", `{"name": "a", "plugins": [{"type": "../../bin/sh"}]}`)
		}, reason: cni.ConfigInvalid,
			message: first + `: plugin type "../../bin/sh" is not a valid file name`},
		{name: "invalid first file fails despite a valid second file, as in containerd", mutate: func(m fakeHost) { m.conf("00-broken.json", "{") }, reason: cni.ConfigInvalid,
			message: "/etc/cni/net.d/00-broken.json: error parsing configuration: unexpected end of JSON input"},
		{name: "dangling symlink", mutate: func(m fakeHost) { m.link("/etc/cni/net.d/00-gone.conf", "/etc/kubernetes/cni.conf") }, reason: cni.ConfigInvalid,
			message: "/etc/cni/net.d/00-gone.conf is a dangling symlink"},
		{name: "symlink to a directory", mutate: func(m fakeHost) { m.link("/etc/cni/net.d/00-dir.conf", "/opt") }, reason: cni.ConfigInvalid,
			message: "read /etc/cni/net.d/00-dir.conf: not a regular file"},
		{name: "symlink loop", mutate: func(m fakeHost) { m.link("/etc/cni/net.d/00-a.conf", "00-a.conf") }, reason: cni.ConfigInvalid,
			message: "open /etc/cni/net.d/00-a.conf: too many levels of symbolic links"},
		{name: "a pipe", mutate: func(m fakeHost) {
			must.NoError(m.t, unix.Mkfifo(filepath.Join(m.root, "etc/cni/net.d/00-pipe.conf"), 0o600))
		}, reason: cni.ConfigInvalid,
			message: "read /etc/cni/net.d/00-pipe.conf: not a regular file"},
		{name: "invalid file in the network's directory", mutate: func(m fakeHost) { m.conf("cbr0/10-extra.conf", "{}") }, reason: cni.ConfigInvalid,
			message: "/etc/cni/net.d/cbr0/10-extra.conf: error parsing configuration: missing 'type'"},
		{name: "all missing binaries are listed in sorted order", mutate: func(m fakeHost) { m.remove("/opt/cni/bin/portmap"); m.remove("/opt/cni/bin/bridge") }, reason: cni.PluginMissing,
			message: first + " needs bridge, portmap, not found in /opt/cni/bin, /usr/lib/cni"},
		{name: "no binary at all", mutate: func(m fakeHost) { m.remove("/opt/cni") }, reason: cni.PluginMissing,
			message: first + " needs bridge, flannel, host-local, portmap, not found in /opt/cni/bin, /usr/lib/cni"},
		{name: "directory instead of a binary", mutate: func(m fakeHost) { m.remove("/opt/cni/bin/bridge"); m.mkdir("/opt/cni/bin/bridge") }, reason: cni.PluginMissing,
			message: first + " needs bridge, not found in /opt/cni/bin, /usr/lib/cni"},
		{name: "binary is a dangling symlink", mutate: func(m fakeHost) { m.remove("/opt/cni/bin/bridge"); m.link("/opt/cni/bin/bridge", "/usr/bin/bridge") }, reason: cni.PluginMissing,
			message: first + " needs bridge, not found in /opt/cni/bin, /usr/lib/cni"},
		{name: "binaries without execute permission", mutate: func(m fakeHost) { m.chmod("/opt/cni/bin/bridge", 0o644); m.chmod("/opt/cni/bin/portmap", 0o600) }, reason: cni.PluginNotExecutable,
			message: first + " needs /opt/cni/bin/bridge (not executable), /opt/cni/bin/portmap (not executable)"},
		{name: "empty binary", mutate: func(m fakeHost) { m.write("/opt/cni/bin/bridge", "", 0o755) }, reason: cni.PluginNotExecutable,
			message: first + " needs /opt/cni/bin/bridge (empty file)"},
		{name: "broken binary shadows a valid one in a later directory", mutate: func(m fakeHost) {
			m.chmod("/opt/cni/bin/bridge", 0o644)
			m.write("/usr/lib/cni/bridge", "\x7fELF", 0o755)
		}, reason: cni.PluginNotExecutable,
			message: first + " needs /opt/cni/bin/bridge (not executable)"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m := newFakeHost(t, "flannel-0.26", flannelNeeds...)
			tc.mutate(m)
			got := m.runConfigCheck()
			if got.Verdict != health.Fatal || got.Reason != tc.reason || got.Message != tc.message {
				t.Errorf("got  %s %s: %s\nwant fatal %s: %s", got.Verdict, got.Reason, got.Message, tc.reason, tc.message)
			}
			if again := m.runConfigCheck(); again != got {
				t.Errorf("second run returned a different result: %+v", again)
			}
		})
	}
}

func TestValidConfigurations(t *testing.T) {
	for _, tc := range []struct {
		name  string
		setup func(fakeHost)
	}{
		{name: "invalid second file is ignored", setup: func(m fakeHost) { m.conf("99-broken.conf", "{") }},
		{name: "binary in the second directory", setup: func(m fakeHost) {
			m.remove("/opt/cni/bin/bridge")
			m.write("/usr/lib/cni/bridge", "\x7fELF", 0o755)
		}},
		{name: "directory named like a binary does not shadow the binary", setup: func(m fakeHost) {
			m.remove("/opt/cni/bin/bridge")
			m.mkdir("/opt/cni/bin/bridge")
			m.write("/usr/lib/cni/bridge", "\x7fELF", 0o755)
		}},
		{name: "a binary behind absolute links, as on image-based systems", setup: func(m fakeHost) {
			m.remove("/opt/cni/bin/bridge")
			m.write("/var/opt/plugins/bridge-1.6", "\x7fELF", 0o755)
			m.link("/opt/cni/bin/bridge", "/var/opt/plugins/bridge-1.6")
		}},
		{name: "a configuration behind an absolute link", setup: func(m fakeHost) {
			must.NoError(m.t, os.Rename(filepath.Join(m.root, "etc/cni/net.d"), filepath.Join(m.root, "var/net.d")))
			m.link("/etc/cni/net.d", "/var/net.d")
		}},
		{name: "directory of another network is ignored", setup: func(m fakeHost) { m.conf("other/10-extra.conf", "{}") }},
		{name: "network's directory is ignored with loadOnlyInlinedPlugins", setup: func(m fakeHost) {
			m.conf("10-flannel.conflist", `{"name": "cbr0", "loadOnlyInlinedPlugins": true, "plugins": [{"type": "bridge"}]}`)
			m.conf("cbr0/10-extra.conf", "{}")
		}},
		{name: "delegate overrides flannel's default", setup: func(m fakeHost) {
			m.conf("10-flannel.conflist", `{"name": "cbr0", "plugins": [{"type": "flannel", "delegate": {"type": "macvlan"}, "ipam": {"type": "dhcp"}}]}`)
			m.write("/opt/cni/bin/macvlan", "\x7fELF", 0o755)
			m.write("/opt/cni/bin/dhcp", "\x7fELF", 0o755)
			m.remove("/opt/cni/bin/bridge")
			m.remove("/opt/cni/bin/host-local")
		}},
		{name: "delegate in a plugin-specific format", setup: func(m fakeHost) {
			m.conf("10-flannel.conflist", `{"name": "cbr0", "plugins": [{"type": "bridge", "delegate": ["x"]}]}`)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m := newFakeHost(t, "flannel-0.26", flannelNeeds...)
			tc.setup(m)
			if got := m.runConfigCheck(); got.Verdict != health.OK {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestApplicability(t *testing.T) {
	m := newFakeHost(t, "")
	m.remove("/var")
	m.remove("/opt")
	if got := m.runConfigCheck(); got.Verdict != health.NotApplicable {
		t.Errorf("host without container software: got %+v, want NotApplicable", got)
	}
	required := func(o *cni.ConfigOptions) { o.Required = true }
	if got := m.runConfigCheck(required); got.Reason != cni.ConfigMissing {
		t.Errorf("host without container software, CNI required: got %+v, want a missing configuration", got)
	}
	m.mkdir("/opt/cni/bin")
	m.mkdir("/usr/lib/cni")
	if got := m.runConfigCheck(); got.Verdict != health.NotApplicable {
		t.Errorf("host with plugins but no kubelet: got %+v, want NotApplicable", got)
	}
	m.conf("cni.lock", "")
	if got := m.runConfigCheck(); got.Verdict != health.NotApplicable {
		t.Errorf("directory left by Podman: got %+v, want NotApplicable", got)
	}
	if got := m.runConfigCheck(required); got.Reason != cni.ConfigMissing {
		t.Errorf("empty directory, CNI required: got %+v, want a missing configuration", got)
	}
	for _, dir := range []string{"/var/lib/kubelet", "/etc/kubernetes"} {
		m := newFakeHost(t, "")
		m.remove("/var")
		m.remove("/opt")
		m.mkdir("/etc/cni/net.d")
		m.mkdir(dir)
		if got := m.runConfigCheck(); got.Reason != cni.ConfigMissing {
			t.Errorf("host with %s: got %+v, want a missing configuration", dir, got)
		}
	}
}

func TestCustomDirectories(t *testing.T) {
	m := newFakeHost(t, "")
	m.write("/etc/k3s/net.d/10-net.conflist", `{"name": "n", "plugins": [{"type": "bridge"}]}`, 0o600)
	m.write("/usr/libexec/k3s/bridge", "\x7fELF", 0o755)
	got := m.runConfigCheck(func(o *cni.ConfigOptions) { o.ConfigDir, o.BinDirs = "/etc/k3s/net.d", []string{"/usr/libexec/k3s"} })
	if got.Verdict != health.OK {
		t.Errorf("%+v", got)
	}
}

func TestPermissionDeniedIsUnknown(t *testing.T) {
	tier.Root(t)
	for _, tc := range []struct {
		name             string
		deny             func(fakeHost)
		reason, contains string
	}{
		{name: "configuration file", deny: func(m fakeHost) { m.chmod("/etc/cni/net.d/10-flannel.conflist", 0o600) }, reason: cni.ConfigUnreadable, contains: "open /etc/cni/net.d/10-flannel.conflist: permission denied"},
		{name: "configuration directory", deny: func(m fakeHost) { m.chmod("/etc/cni/net.d", 0o700) }, reason: cni.ConfigUnreadable, contains: "open /etc/cni/net.d: permission denied"},
		{name: "network's directory", deny: func(m fakeHost) { m.conf("cbr0/x.conf", "{}"); m.chmod("/etc/cni/net.d/cbr0", 0o700) }, reason: cni.ConfigUnreadable, contains: "open /etc/cni/net.d/cbr0: permission denied"},
		{name: "plugin directory", deny: func(m fakeHost) { m.chmod("/opt/cni", 0o700) }, reason: cni.PluginUnreadable, contains: "/opt/cni/bin/bridge: permission denied"},
		{name: "kubelet directory", deny: func(m fakeHost) { m.remove("/etc"); m.chmod("/var/lib", 0o700) }, reason: cni.ConfigUnreadable, contains: "/var/lib/kubelet: permission denied"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m := newFakeHost(t, "flannel-0.26", flannelNeeds...)
			if _, err := os.Stat(filepath.Join(m.root, "etc/cni/net.d/10-flannel.conflist")); err != nil {
				t.Fatal(err)
			}
			m.chmod("/etc/cni/net.d/10-flannel.conflist", 0o644)
			must.NoError(m.t, os.Chmod(filepath.Dir(m.root), 0o755))
			tc.deny(m)
			var got health.Result
			asUnprivilegedUser(t, func() { got = m.runConfigCheck() })
			if got.Verdict != health.Unknown || got.Reason != tc.reason || !strings.Contains(got.Message, tc.contains) {
				t.Errorf("got %+v, want %s containing %q", got, tc.reason, tc.contains)
			}
		})
	}
}

// asUnprivilegedUser runs f with the file permissions of UID 65534. The fsuid is per thread, and the locked thread
// exits with the goroutine.
func asUnprivilegedUser(t *testing.T, f func()) {
	t.Helper()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		if err := unix.Setfsuid(65534); err != nil {
			done <- fmt.Errorf("setfsuid: %w", err)
			return
		}
		f()
		done <- nil
	}()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

func FuzzConfiguration(f *testing.F) {
	fixtures, err := filepath.Glob("testdata/*-*/*.conf*")
	if err != nil || len(fixtures) < 5 {
		f.Fatal(fixtures, err)
	}
	for _, path := range fixtures {
		content, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content, strings.HasSuffix(path, "list"))
	}
	f.Fuzz(func(t *testing.T, content []byte, list bool) {
		m := fakeHost{t: t, root: t.TempDir()}
		name := "10-fuzz.conf"
		if list {
			name += "list"
		}
		m.conf(name, string(content))
		m.mkdir("/opt/cni/bin")
		if got := m.runConfigCheck(); got.Verdict != health.Fatal {
			t.Errorf("no plugins installed: got %+v, want Fatal", got)
		}
	})
}
