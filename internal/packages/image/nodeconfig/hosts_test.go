package nodeconfig_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

func TestHostsTOML(t *testing.T) {
	strip := func(prefix string) func(http.Handler) http.Handler {
		return func(next http.Handler) http.Handler { return http.StripPrefix(prefix, next) }
	}
	for _, tc := range []struct {
		name   string
		mirror serverOptions
		// toml has the mirror's URL in place of %s.
		toml string
	}{
		{"a plain HTTP mirror", serverOptions{}, "[host.%q]\ncapabilities = ['pull', 'resolve']"},
		{"a mirror with its own CA", serverOptions{tls: true}, "[host.%q]\nca = 'mirror.pem'"},
		{"a list of CAs", serverOptions{tls: true}, "[host.%q]\nca = ['mirror.pem']"},
		{"skip_verify", serverOptions{tls: true}, "[host.%q]\nskip_verify = true"},
		{"the mirror as the server", serverOptions{}, "server = %q"},
		{"a path before /v2", serverOptions{around: strip("/cache")}, "[host.'%s/cache']"},
		{"override_path with a project", serverOptions{repository: "project/org/package"}, "[host.'%s/v2/project']\noverride_path = true"},
		{"a mirror that is down comes first", serverOptions{}, "[host.'http://127.0.0.1:1']\n[host.%q]"},
		{"a BOM and CRLF", serverOptions{}, "\uFEFF# mirror\r\n[host.%q]\r\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n, origin, mirror := newNode(t), newServer(t, serverOptions{}), newServer(t, tc.mirror)
			dir := "/etc/containerd/certs.d/" + origin.address
			n.write(dir+"/hosts.toml", fmt.Sprintf(tc.toml, mirror.URL))
			if tc.mirror.tls {
				n.write(dir+"/mirror.pem", mirror.ca())
			}
			must.NoError(t, n.pull(origin.address, ""))
			if origin.lastRequest() != nil {
				t.Fatal("the image came from the registry, not from the mirror")
			}
			if ns := mirror.lastRequest().URL.Query().Get("ns"); ns != origin.address {
				t.Errorf("ns=%q, want %q", ns, origin.address)
			}
		})
	}
}

func TestHostsKeepFileOrder(t *testing.T) {
	n := newNode(t)
	n.write("/etc/containerd/certs.d/docker.io/hosts.toml",
		"server = 'https://registry-1.docker.io'\n[host.'c.invalid']\n[host.'c.invalid'.header]\nx = 'y'\n[host.'a.invalid']\n[host.'push.invalid']\ncapabilities = ['push']\n[host.'http://b.invalid/v2/']\n")
	hosts, err := n.Hosts("docker.io")
	must.NoError(t, err)
	var got []string
	for _, host := range hosts {
		got = append(got, host.URL.String())
	}
	if want := "https://c.invalid/v2 https://a.invalid/v2 http://b.invalid/v2 https://registry-1.docker.io/v2"; strings.Join(got, " ") != want {
		t.Errorf("hosts %v, want %s", got, want)
	}
}

func TestMirrorWithoutResolveServesOnlyDigests(t *testing.T) {
	n, origin, mirror := newNode(t), newServer(t, serverOptions{}), newServer(t, serverOptions{})
	n.write("/etc/containerd/certs.d/_default/hosts.toml", fmt.Sprintf("[host.%[1]q]\ncapabilities = ['pull']\n[host.%[1]q.header]\nx-team = 'gpu'", mirror.URL))
	must.NoError(t, n.pull(origin.address, ""))
	if mirror.lastRequest() != nil {
		t.Error("the mirror received a request to resolve a tag")
	}
	if origin.lastRequest().Header.Get("X-Team") != "" {
		t.Error("the mirror's header was sent to the registry")
	}
	must.NoError(t, n.pull(origin.address, mirror.digest))
	if got := mirror.lastRequest().Header.Get("X-Team"); got != "gpu" {
		t.Errorf("header X-Team: %q, want gpu", got)
	}
}

func TestHTTPSMirrorNeverFallsBackToHTTP(t *testing.T) {
	n, mirror := newNode(t), newServer(t, serverOptions{})
	n.write("/etc/containerd/certs.d/_default/hosts.toml", "server = 'https://"+mirror.address+"'")
	if err := n.pull("127.0.0.1:1", ""); err == nil || mirror.lastRequest() != nil {
		t.Errorf("error %v, request %v", err, mirror.lastRequest())
	}
}

func TestConfigPathSelectsTheDirectory(t *testing.T) {
	n, mirror := newNode(t), newServer(t, serverOptions{})
	n.write("/var/lib/rancher/k3s/agent/etc/containerd/config.toml", "[plugins.'io.containerd.cri.v1.images'.registry]\nconfig_path = '/missing:/srv/certs.d'")
	n.write("/srv/certs.d/_default/hosts.toml", fmt.Sprintf("[host.%q]", mirror.URL))
	must.NoError(t, n.pull("127.0.0.1:1", ""))
	n.TrustOnly = true
	wantError(t, n.pull("127.0.0.1:1", ""), "connection refused")
}

func TestInvalidHostsTOMLErrorNamesFile(t *testing.T) {
	const file = "/etc/containerd/certs.d/_default/hosts.toml"
	for content, want := range map[string]string{
		"server = 'a'\n[host":     "line 2",
		"server = 'ftp://a'":      "must be a URL",
		"ca = 'missing.pem'":      "_default/missing.pem",
		"client = 'missing.pem'":  "_default/missing.pem",
		"capabilities = ['push']": `no host has the capability "pull"`,
	} {
		n := newNode(t)
		n.write(file, content)
		wantError(t, n.pull("127.0.0.1:1", ""), file, want)
	}
}

func FuzzHostsTOML(f *testing.F) {
	f.Add("server = 'a'\nclient = [['a', ''], 'b']\n[host.'http://b']\nca = ['c']\n[host.'http://b'.header]\nx = [1]")
	f.Fuzz(func(t *testing.T, content string) {
		n := newNode(t)
		n.write("/etc/containerd/certs.d/_default/hosts.toml", content)
		if hosts, err := n.Hosts("registry.invalid"); (err == nil) == (len(hosts) == 0) {
			t.Errorf("%d hosts with error %v, want either hosts or an error", len(hosts), err)
		}
	})
}
