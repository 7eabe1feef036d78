package nodeconfig_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	configTOML     = "/etc/containerd/config.toml"
	registriesConf = "/etc/containers/registries.conf"
	login          = "username = 'u'\npassword = 's3cret'\n"
)

// fill replaces the placeholders in a configuration file.
func fill(text string, origin, mirror *server) string {
	return strings.NewReplacer("ORIGIN", origin.address, "MIRROR", mirror.address, "URL", mirror.URL, "CRI", "plugins.'io.containerd.grpc.v1.cri'.registry").Replace(text)
}

func TestMirrorsOfTheRuntimes(t *testing.T) {
	const inline = "[CRI.mirrors.'ORIGIN']\nendpoint = ['URL']\n"
	const hostsTOML = "/etc/containerd/certs.d/_default/hosts.toml"
	moved := serverOptions{repository: "cache/package"}
	for _, tc := range []struct {
		name       string
		mirror     serverOptions
		file, text string
	}{
		{"registry.mirrors", serverOptions{}, configTOML, inline},
		{"a BOM and CRLF", serverOptions{}, configTOML, "\uFEFF" + strings.ReplaceAll(inline, "\n", "\r\n")},
		{"version 1, a wildcard and no scheme", serverOptions{}, configTOML, "[plugins.cri.registry.mirrors.'*']\nendpoint = ['MIRROR']"},
		{"version 3 and a path", serverOptions{repository: "p/org/package"}, configTOML, "[plugins.'io.containerd.cri.v1.images'.registry.mirrors.'ORIGIN']\nendpoint = ['URL/v2/p']"},
		{"a password", serverOptions{around: private}, configTOML, inline + "[CRI.configs.'MIRROR'.auth]\n" + login},
		{"an encoded password", serverOptions{around: private}, configTOML, inline + "[CRI.configs.'MIRROR'.auth]\nauth = 'dTpzM2NyZXQ='"},
		{"registry.auths", serverOptions{around: private}, configTOML, inline + "[CRI.auths.'URL']\n" + login},
		{"ca_file", serverOptions{tls: true}, configTOML, inline + "[CRI.configs.'MIRROR'.tls]\nca_file = '/ca.pem'"},
		{"insecure_skip_verify", serverOptions{tls: true}, configTOML, inline + "[CRI.configs.'MIRROR'.tls]\ninsecure_skip_verify = true"},
		{"rewrite in config.toml", moved, configTOML, inline + "[CRI.mirrors.'ORIGIN'.rewrite]\n'^org/(.*)' = 'cache/$1'"},
		{"rewrite in hosts.toml", moved, hostsTOML, "[host.'URL/v2']\n[host.'URL/v2'.rewrite]\n'^a/' = 'b/'\n'^org/(.*)' = 'cache/$1'"},
		{"rewrite for the server", moved, hostsTOML, "server = 'URL'\n[rewrite]\n'^org/' = 'cache/'"},
		{"a mirror of CRI-O", moved, registriesConf, "\uFEFF[[registry]]\r\nlocation = 'ORIGIN/org'\r\n[[registry.mirror]]\r\nlocation = 'MIRROR/cache'"},
		{"an insecure location", serverOptions{tls: true}, registriesConf + ".d/a.conf", "[[registry]]\nprefix = 'ORIGIN'\nlocation = 'MIRROR'\ninsecure = true"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n, origin, mirror := newNode(t), newServer(t, serverOptions{}), newServer(t, tc.mirror)
			n.write(tc.file, fill(tc.text, origin, mirror))
			if tc.mirror.tls {
				n.write("/ca.pem", mirror.ca())
			}
			must.NoError(t, n.pull(origin.address, ""))
			must.NoError(t, n.pull(origin.address, mirror.digest))
			if origin.lastRequest() != nil {
				t.Fatal("the image came from the registry, not from the mirror")
			}
			n.TrustOnly = true
			must.NoError(t, n.pull(origin.address, ""))
			if origin.lastRequest() == nil {
				t.Error("the mirror was used although the node's settings are ignored")
			}
		})
	}
}

func TestCredentialsReachOnlyTheirServer(t *testing.T) {
	for runtime, files := range map[string]map[string]string{
		"containerd": {
			configTOML:                  "imports = ['auth.toml']\n[CRI.mirrors.'*']\nendpoint = ['URL']",
			"/etc/containerd/auth.toml": "[CRI.configs.'OWNER'.auth]\n" + login,
		},
		"RKE2": {
			"/var/lib/rancher/rke2/agent/etc/containerd/config.toml": "[CRI]\nconfig_path = '/certs.d'\n[CRI.configs.'OWNER'.auth]\n" + login,
			"/certs.d/_default/hosts.toml":                           "[host.'URL'.rewrite]\n'^org/' = 'cache/'",
		},
		"CRI-O": {
			registriesConf:        "[[registry]]\nlocation = 'ORIGIN'\nmirror = [{location = 'MIRROR'}]",
			"/etc/crio/crio.conf": "[crio.image]\nglobal_auth_file = '/auth.json'",
			"/auth.json":          `{"auths": ` + auths("OWNER", "s3cret") + "}",
		},
	} {
		for _, owner := range []string{"ORIGIN", "MIRROR"} {
			t.Run(runtime+"/"+owner, func(t *testing.T) {
				n, origin, mirror := newNode(t), newServer(t, serverOptions{around: private}), newServer(t, serverOptions{around: private, repository: "other"})
				for file, text := range files {
					n.write(file, fill(strings.ReplaceAll(text, "OWNER", owner), origin, mirror))
				}
				if err := n.pull(origin.address, ""); (err == nil) != (owner == "ORIGIN") {
					t.Errorf("got the error %v", err)
				}
				for role, s := range map[string]*server{"ORIGIN": origin, "MIRROR": mirror} {
					s.Close()
					sent := slices.ContainsFunc(s.requests, func(r *http.Request) bool { return r.Header.Get("Authorization") != "" })
					if len(s.requests) == 0 || sent != (role == owner) {
						t.Errorf("%s got %d requests, with credentials: %t", role, len(s.requests), sent)
					}
				}
			})
		}
	}
}

func TestSettingsThatTheRuntimeIgnores(t *testing.T) {
	n, origin, mirror := newNode(t), newServer(t, serverOptions{}), newServer(t, serverOptions{})
	n.write("/run/containerd/containerd.sock", "")
	n.write(configTOML, fill("[CRI]\nconfig_path = '/certs.d'\n[CRI.mirrors.'*']\nendpoint = ['URL']", origin, mirror))
	n.write(registriesConf, fill("[[registry]]\nprefix = 'ORIGIN'\nlocation = 'MIRROR'", origin, mirror))
	must.NoError(t, n.pull(origin.address, ""))
	if mirror.lastRequest() != nil {
		t.Error("the mirror was used")
	}
}

func TestLocationsOfRegistriesConf(t *testing.T) {
	n := newNode(t)
	n.write("/run/crio/crio.sock", "")
	n.write(registriesConf, `registry = [
{location = "a.test", mirror = [{location = "all.test/a"}, {location = "digest.test", pull-from-mirror = "digest-only"}, {location = "tag.test", pull-from-mirror = "tag-only"}]},
{prefix = "a.test/team", location = "team.test"},
{prefix = "a.test/app:old", location = "a.test/app:new"},
{prefix = "*.b.test", mirror = [{location = "all.test/b"}]},
{prefix = "docker.io/library", location = "hub.test"},
{location = "c.test", blocked = true, mirror-by-digest-only = true, mirror = [{location = "digest.test"}]},
{location = "d.test", blocked = true},
]`)
	n.write(registriesConf+".d/1.conf", "[[registry]]\nprefix = 'd.test'\nlocation = 'later.test'")
	n.write(registriesConf+".d/2.conf.bak", "invalid")
	withDigest := strings.NewReplacer("@", "@sha256:"+strings.Repeat("0", 64)).Replace
	for imageName, want := range map[string]string{
		"a.test/app:1":      "all.test/a/app:1 tag.test/app:1 a.test/app:1",
		"a.test/app@":       "all.test/a/app@ digest.test/app@ a.test/app@",
		"a.test/team/app:1": "team.test/app:1",
		"a.test/team2:1":    "all.test/a/team2:1 tag.test/team2:1 a.test/team2:1",
		"a.test/app:old":    "a.test/app:new",
		"a.test:5000/app:1": "",
		"x.y.b.test/app:1":  "all.test/b/app:1 x.y.b.test/app:1",
		"b.test/app:1":      "",
		"app:1":             "hub.test/app:1",
		"c.test/app@":       "digest.test/app@",
		"d.test/app:1":      "later.test/app:1",
	} {
		ref, err := name.ParseReference(withDigest(imageName))
		must.NoError(t, err)
		locations, err := n.Locations(ref)
		var got []string
		for _, l := range locations {
			got = append(got, l.Ref.Name())
		}
		if err != nil || strings.Join(got, " ") != withDigest(want) {
			t.Errorf("%s: got %v, %v; want %s", imageName, got, err, want)
		}
	}
	_, err := n.Locations(name.MustParseReference("c.test/app:1"))
	wantError(t, err, "blocked", registriesConf, "containerSHA")
}

func TestBlockedRegistryIsNeverContacted(t *testing.T) {
	n, origin, mirror := newNode(t), newServer(t, serverOptions{}), newServer(t, serverOptions{})
	n.write(registriesConf, fmt.Sprintf("[registries.block]\nregistries = [%q]", origin.address))
	wantError(t, n.pull(origin.address, ""), "blocked")
	registry := image.Registry{Node: n.Node, Mirrors: []image.Mirror{{Endpoint: mirror.address}}}
	_, err := registry.Find(t.Context(), image.Reference{Repository: origin.address + "/org/package", Version: "1.0.0"})
	if err != nil || origin.lastRequest() != nil {
		t.Errorf("error %v, request %v", err, origin.lastRequest())
	}
}

func TestInvalidRuntimeSettingsAreNamed(t *testing.T) {
	s := newServer(t, serverOptions{around: private})
	for _, tc := range []struct{ file, text, want string }{
		{registriesConf, "\n[[registry", "line 2"},
		{registriesConf, "[[registry]]\nlocation = 'URL'", "without a scheme"},
		{registriesConf, "[[registry]]\nlocation = 'ORIGIN'\n[[registry.mirror]]", "each mirror needs"},
		{registriesConf, "[[registry]]\nlocation = 'ORIGIN'\nmirror = [{location = 'MIRROR', pull-from-mirror = 'x'}]", "digest-only"},
		{configTOML, "[CRI.mirrors.'*']\nendpoint = ['ftp://MIRROR']", "must be a URL"},
		{configTOML, "[CRI.mirrors.'*']\nendpoint = ['URL']\nrewrite = {'(' = ''}", "rewrite"},
		{configTOML, "[CRI.configs.'ORIGIN'.auth]\npassword = s3cret", "parse"},
	} {
		n := newNode(t)
		n.write(tc.file, fill(tc.text, s, s))
		err := n.pull(s.address, "")
		wantError(t, err, path.Base(tc.file), tc.want)
		if strings.Contains(fmt.Sprint(err), "s3cret") {
			t.Errorf("the error has the password: %v", err)
		}
	}
}

func FuzzRegistriesConf(f *testing.F) {
	f.Add("[[registry]]\nprefix = '*.test'\nblocked = true\n[[registry.mirror]]\nlocation = 'b.invalid/c'")
	f.Fuzz(func(t *testing.T, content string) {
		n := newNode(t)
		n.write(registriesConf, content)
		if _, err := n.Locations(name.MustParseReference("a.test/app:1")); err != nil {
			wantError(t, err, registriesConf)
		}
	})
}
