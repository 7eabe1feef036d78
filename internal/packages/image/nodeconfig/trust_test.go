package nodeconfig_test

import (
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/fettle-dev/fettle/test/must"
)

func TestRegistryWithPrivateCA(t *testing.T) {
	s := newServer(t, serverOptions{tls: true})
	t.Run("is rejected by default", func(t *testing.T) {
		wantError(t, newNode(t).pull(s.address, ""), "unknown authority")
	})
	for name, file := range map[string]string{
		"Debian's trust store":         "/etc/ssl/certs/ca-certificates.crt",
		"Red Hat's trust store":        "/etc/pki/tls/certs/ca-bundle.crt",
		"older Talos's trust store":    "/etc/ssl/certs/ca-certificates",
		"containerd's certs.d":         "/etc/containerd/certs.d/" + s.address + "/ca.crt",
		"certs.d with an escaped port": "/etc/containerd/certs.d/" + strings.Replace(s.address, ":", "_", 1) + "_/ca.crt",
		"Docker's certs.d":             "/etc/docker/certs.d/" + s.address + "/ca.crt",
	} {
		t.Run("is trusted through "+name, func(t *testing.T) {
			n := newNode(t)
			n.write(file, s.ca())
			must.NoError(t, n.pull(s.address, ""))
		})
	}
	t.Run("is trusted through an absolute link on the host", func(t *testing.T) {
		n := newNode(t)
		n.write("/srv/bundle.pem", s.ca())
		n.write("/etc/ssl/README", "")
		must.NoError(t, os.Symlink("/srv/bundle.pem", n.Host.Path("/etc/ssl/cert.pem")))
		must.NoError(t, n.pull(s.address, ""))
	})
	t.Run("is trusted through caFile, which is read at every pull", func(t *testing.T) {
		n := newNode(t)
		n.CAFile = "/etc/corp.pem"
		wantError(t, n.pull(s.address, ""), "work.images.caFile", "/etc/corp.pem")
		n.write(n.CAFile, "not a certificate")
		wantError(t, n.pull(s.address, ""), "/etc/corp.pem has no PEM certificate")
		n.write(n.CAFile, "\uFEFF"+strings.ReplaceAll(s.ca(), "\n", "\r\n"))
		must.NoError(t, n.pull(s.address, ""))
		n.write(n.CAFile, "\xff\xfe"+strings.Join(strings.Split(s.ca(), ""), "\x00")+"\x00") // UTF-16
		must.NoError(t, n.pull(s.address, ""))
	})
}

func TestBundledRootsAreOnlyAFallback(t *testing.T) {
	var public *x509.Certificate
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			var err error
			public, err = x509.ParseCertificate(root.Certificate)
			must.NoError(t, err)
			break
		}
	}
	n := newNode(t)
	trusted := func() bool {
		roots, err := n.Roots()
		must.NoError(t, err)
		_, err = public.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: public.NotBefore})
		return err == nil
	}
	if !trusted() {
		t.Errorf("%s is not trusted on a host without a trust store", public.Subject)
	}
	n.write("/etc/ssl/certs/ca-certificates.crt", newServer(t, serverOptions{tls: true}).ca())
	if trusted() {
		t.Errorf("%s is trusted although the host's trust store lacks it", public.Subject)
	}
}

func TestPullThroughAProxy(t *testing.T) {
	s := newServer(t, serverOptions{tls: true})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Host != "registry.invalid:443" {
			http.Error(w, "unexpected request", http.StatusBadRequest)
			return
		}
		target, err := net.Dial("tcp", s.address)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer target.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(target, client)
		io.Copy(client, target)
	}))
	defer proxy.Close()
	t.Setenv("HTTPS_PROXY", proxy.URL)
	n := newNode(t)
	n.write("/etc/containerd/certs.d/registry.invalid/hosts.toml", "skip_verify = true") // the certificate is for another name
	must.NoError(t, n.pull("registry.invalid", ""))
}

func TestCertificatesOfCRIO(t *testing.T) {
	s, n := newServer(t, serverOptions{tls: true}), newNode(t)
	n.write("/etc/containers/certs.d/"+s.address+"/ca.crt", s.ca())
	must.NoError(t, n.pull(s.address, ""))
}
