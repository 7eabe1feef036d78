package nodeconfig_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/test/must"
)

func private(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "u" || password != "s3cret" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func auths(key, password string) string {
	return fmt.Sprintf(`{%q: {"username": "u", "password": %q}}`, key, password)
}

const plugin = "/opt/providers/cloud"

// runKubelet gives the node a kubelet with one plugin for a registry. The plugin is a shell script.
func (n *node) runKubelet(registry, script string) {
	n.t.Helper()
	n.write("/proc/812/comm", "kubelet\n")
	n.write("/proc/812/status", "Name:\tkubelet\nUid:\t0\t0\t0\t0\nNSpid:\t812\n")
	n.write("/proc/812/cmdline", "/usr/bin/kubelet\x00--root-dir=/data/kubelet\x00--image-credential-provider-config\x00/etc/providers.yaml\x00--image-credential-provider-bin-dir=/opt/providers\x00")
	n.write("/etc/providers.yaml", fmt.Sprintf(`apiVersion: kubelet.config.k8s.io/v1
kind: CredentialProviderConfig
providers:
- {name: not-installed, apiVersion: credentialprovider.kubelet.k8s.io/v1, matchImages: ["*.other.invalid"]}
- {name: only-for-pods, apiVersion: credentialprovider.kubelet.k8s.io/v1, matchImages: [%[1]q], tokenAttributes: {requireServiceAccount: true}}
- name: cloud
  apiVersion: credentialprovider.kubelet.k8s.io/v1
  matchImages: [%[1]q]
  defaultCacheDuration: 12h
  args: [/etc/cloud.json, --also=/etc/cloud.json]
  env: [{name: PROFILE, value: gpu}]
`, registry))
	n.write(plugin, "#!/bin/sh -e\n"+script)
}

func respond(key, password string) string {
	return `echo '{"kind": "CredentialProviderResponse", "cacheKeyType": "Registry", "auth": ` + auths(key, password) + `}'`
}

func TestDockerConfigOfTheNode(t *testing.T) {
	s := newServer(t, serverOptions{around: private})
	for _, file := range []string{"/var/lib/kubelet/config.json", "/root/.docker/config.json", "/.docker/config.json"} {
		n := newNode(t)
		wantError(t, n.pull(s.address, ""), "401")
		n.write(file, `{"auths": `+auths(s.address, "s3cret")+`}`)
		must.NoError(t, n.pull(s.address, ""))
		n.TrustOnly = true
		wantError(t, n.pull(s.address, ""), "401")
	}
	t.Run("follows the kubelet's --root-dir", func(t *testing.T) {
		n := newNode(t)
		n.runKubelet("other.invalid", "")
		n.write("/data/kubelet/config.json", `{"auths": `+auths(s.address, "s3cret")+`}`)
		must.NoError(t, n.pull(s.address, ""))
	})
}

func TestCredentialProviderPlugin(t *testing.T) {
	s := newServer(t, serverOptions{around: private})
	wildcard := strings.Replace(s.address, "127.", "*.", 1)

	t.Run("gets the request, its arguments and its environment", func(t *testing.T) {
		n := newNode(t)
		n.write("/etc/pki/tls/certs/ca-bundle.crt", "trust store")
		n.runKubelet(wildcard, `set -x
[ "$(cat)" = '{"apiVersion":"credentialprovider.kubelet.k8s.io/v1","image":"`+s.address+`/org/package","kind":"CredentialProviderRequest"}' ]
[ "$PROFILE, $*, $(cat "$SSL_CERT_FILE")" = "gpu, /etc/cloud.json --also=/etc/cloud.json, trust store" ]
`+respond(wildcard, "s3cret"))
		must.NoError(t, n.pull(s.address, ""))
	})
	t.Run("gets the environment only of the host's own kubelet", func(t *testing.T) {
		for _, tc := range []struct {
			mode                os.FileMode
			root, environ, want string
		}{
			{0o755, "/", "REGION=eu\x00PROFILE=other\x00", "eu,gpu,"},
			{0o755, "/", "\x00\x00", ",gpu,/root"},
			{0o755 | os.ModeSetuid, "/", "REGION=eu\x00", ",gpu,/root"},
			{0o755, "/opt", "REGION=eu\x00", ",gpu,/root"},
		} {
			n := newNode(t)
			n.runKubelet(s.address, `echo "<$REGION,$PROFILE,$HOME>" >&2; exit 1`)
			n.write("/proc/812/environ", tc.environ)
			n.write("/proc/812/exe", "")
			must.NoError(t, os.Chmod(n.Host.Path("/proc/812/exe"), tc.mode))
			must.NoError(t, os.Symlink(n.Host.Path(tc.root), n.Host.Path("/proc/812/root")))
			wantError(t, n.pull(s.address, ""), "<"+tc.want+">")
		}
	})
	t.Run("runs as a child if systemd is unreachable", func(t *testing.T) {
		n := newNode(t)
		n.Systemd = systemd.NewBus(n.Host.Path("/missing"))
		n.runKubelet(s.address, "exit 1")
		wantError(t, n.pull(s.address, ""), plugin, "run it on the host")
		n.runKubelet(s.address, respond(s.address, "s3cret"))
		must.NoError(t, n.pull(s.address, ""))
	})
	t.Run("is tried after expired and invalid Docker credentials", func(t *testing.T) {
		n := newNode(t)
		n.write("/root/.docker/config.json", `{"auths": `+auths(s.address, "expired")+`}`)
		n.write("/.docker/config.json", "{")
		n.runKubelet(s.address, respond(s.address, "s3cret"))
		must.NoError(t, n.pull(s.address, ""))
	})
	t.Run("is not run for a public image", func(t *testing.T) {
		n, public := newNode(t), newServer(t, serverOptions{})
		n.runKubelet(public.address, "touch "+n.Host.Path("/ran"))
		must.NoError(t, n.pull(public.address, ""))
		if _, err := n.Host.Stat("/ran"); err == nil {
			t.Error("the plugin ran")
		}
	})
	for name, tc := range map[string]struct {
		script string
		mode   os.FileMode
		want   string
	}{
		"fails":                   {"echo no instance role >&2; exit 3", 0o755, `exit status 3: "no instance role"`},
		"prints no response":      {"echo s3cret", 0o755, "not a CredentialProviderResponse"},
		"is not executable":       {respond(s.address, "s3cret"), 0o644, "permission denied"},
		"is writable by any user": {respond(s.address, "s3cret"), 0o777, "chmod o-w " + plugin},
	} {
		t.Run("is named when it "+name, func(t *testing.T) {
			n := newNode(t)
			n.runKubelet(s.address, tc.script)
			must.NoError(t, os.Chmod(n.Host.Path(plugin), tc.mode))
			err := n.pull(s.address, "")
			wantError(t, err, plugin, tc.want)
			if f, ok := errors.AsType[*image.Failure](err); !ok || f.Reason != image.Unauthorized || strings.Contains(err.Error(), "s3cret") || strings.Contains(err.Error(), "only-for-pods") {
				t.Errorf("error %v, want %s for this plugin only and without the password", err, image.Unauthorized)
			}
		})
	}
}

func TestEveryMatchingKeyIsTried(t *testing.T) {
	s := newServer(t, serverOptions{around: private})
	keys := fmt.Sprintf(`{%q: {"username": "u", "password": "stale"}, %q: {"username": "u", "password": "s3cret"}}`, s.address+"/org", s.address)
	for file, content := range map[string]string{
		"/var/lib/kubelet/config.json": `{"auths": ` + keys + `}`, "/var/lib/kubelet/.dockercfg": keys, "/root/.dockercfg": keys,
	} {
		n := newNode(t)
		n.write(file, content)
		must.NoError(t, n.pull(s.address, ""))
	}
	secret, err := image.ReadCredentials([]byte(`{"auths": ` + keys + `}`))
	must.NoError(t, err)
	_, err = image.Registry{Credentials: secret}.Find(t.Context(), image.Reference{Repository: s.address + "/org/package", Version: "1.0.0"})
	must.NoError(t, err)
}
