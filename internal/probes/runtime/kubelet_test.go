package runtime_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/runtime"
	"github.com/fettle-dev/fettle/test/must"
)

// serveHealth serves HTTP on a loopback address and returns the bound address. Port 0 selects a free port.
func serveHealth(t *testing.T, address string, handle http.HandlerFunc) string {
	t.Helper()
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handle} //nolint:gosec // test server
	done := make(chan error, 1)
	go func() { done <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Close()
		<-done
	})
	return l.Addr().String()
}

func kubelet(h host, address string) probes.Probe {
	return build(h, runtime.Kubelet, func(o *runtime.KubeletOptions) { o.Address = address })
}

func TestKubeletResponses(t *testing.T) {
	for _, tc := range []struct {
		name string
		code int
		body string
		want health.Result
	}{
		{name: "ok", code: 200, body: "ok", want: probes.OK("the kubelet is healthy")},
		{
			name: "names the failed check", code: 500,
			body: "[+]ping ok\n[+]log ok\n[-]syncloop failed: reason withheld\nhealthz check failed\n",
			want: health.Result{Verdict: health.Fatal, Reason: runtime.KubeletUnhealthy, Message: "the kubelet returned 500: [-]syncloop failed: reason withheld"},
		},
		{
			name: "plain text error", code: 500, body: "\n  internal server error: sync Loop took longer than expected\nmore\n",
			want: health.Result{Verdict: health.Fatal, Reason: runtime.KubeletUnhealthy, Message: "the kubelet returned 500: internal server error: sync Loop took longer than expected"},
		},
		{name: "empty body", code: 503, want: health.Result{Verdict: health.Fatal, Reason: runtime.KubeletUnhealthy, Message: "the kubelet returned 503: service unavailable"}},
		{
			name: "a redirect is not followed", code: 302, body: "elsewhere",
			want: health.Result{Verdict: health.Fatal, Reason: runtime.KubeletUnhealthy, Message: "the kubelet returned 302: elsewhere"},
		},
		{
			name: "oversized body is truncated", code: 500, body: strings.Repeat("x", 1<<20),
			want: health.Result{Verdict: health.Fatal, Reason: runtime.KubeletUnhealthy, Message: "the kubelet returned 500: " + strings.Repeat("x", 16<<10)},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			address := serveHealth(t, "127.0.0.1:0", func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/healthz" || r.Method != http.MethodGet || r.Header.Get("Authorization") != "" {
					t.Errorf("%s %s", r.Method, r.URL)
				}
				w.Header().Set("Location", "/elsewhere")
				w.WriteHeader(tc.code)
				fmt.Fprint(w, tc.body)
			})
			if got := runProbe(t, kubelet(newHost(t), address), longTimeout); got != tc.want {
				t.Errorf("got  %+v\nwant %+v", got, tc.want)
			}
		})
	}
}

func TestUnreachableKubelet(t *testing.T) {
	hang := make(chan struct{})
	t.Cleanup(func() { close(hang) })
	hangs := serveHealth(t, "127.0.0.1:0", func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-hang:
		}
	})
	expectSlow(t, kubelet(newHost(t), hangs))

	stopped, err := net.Listen("tcp", "127.0.0.1:0") // like a stopped process: only the kernel completes the handshake
	if err != nil {
		t.Fatal(err)
	}
	address := stopped.Addr().String()
	expectSlow(t, kubelet(newHost(t), address))
	stopped.Close()
	expect(t, runProbe(t, kubelet(newHost(t), address), longTimeout), health.Fatal, runtime.KubeletUnreachable, "cannot connect to "+address+": connection refused")

	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { other.Close() })
	go func() {
		for {
			c, err := other.Accept()
			if err != nil {
				return
			}
			fmt.Fprint(c, "SSH-2.0-OpenSSH_9.2\r\n")
			_, _ = c.Read(make([]byte, 1<<10))
			c.Close()
		}
	}()
	expect(t, runProbe(t, kubelet(newHost(t), other.Addr().String()), longTimeout), health.Fatal, runtime.KubeletUnreachable, "the server on "+other.Addr().String()+" does not return a valid HTTP response")
}

func TestKubeletAddressDiscovery(t *testing.T) {
	healthy := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ok") }
	v4, v6 := serveHealth(t, "127.0.0.1:0", healthy), serveHealth(t, "[::1]:0", healthy)
	_, port4, _ := net.SplitHostPort(v4)
	_, port6, _ := net.SplitHostPort(v6)
	for _, tc := range []struct {
		name  string
		files map[string]string
		want  string // reason
	}{
		{"no kubelet has run here", nil, health.ReasonNotApplicable},
		{"custom address and port", map[string]string{"/var/lib/kubelet/config.yaml": "healthzBindAddress: \"::1\"\nhealthzPort: " + port6 + "\n"}, health.ReasonOK},
		{"IPv4 wildcard address", map[string]string{"/var/lib/kubelet/config.yaml": "healthzBindAddress: 0.0.0.0\nhealthzPort: " + port4 + "\n"}, health.ReasonOK},
		{"IPv6 wildcard address", map[string]string{"/var/lib/kubelet/config.yaml": "healthzBindAddress: \"::\"\nhealthzPort: " + port6 + "\n"}, health.ReasonOK},
		{
			"flags override the configuration",
			map[string]string{
				"/var/lib/kubelet/config.yaml":       "healthzBindAddress: \"::1\"\nhealthzPort: 1\n",
				"/var/lib/kubelet/kubeadm-flags.env": "KUBELET_KUBEADM_ARGS=\"--healthz-port=" + port4 + " --healthz-bind-address 127.0.0.1\"\n",
			},
			health.ReasonOK,
		},
		{"healthz is disabled", map[string]string{"/var/lib/kubelet/config.yaml": "healthzPort: 0\n"}, health.ReasonNotApplicable},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := newHost(t)
			for file, text := range tc.files {
				h.write(file, text)
			}
			if got := runProbe(t, kubelet(h, ""), longTimeout); got.Reason != tc.want {
				t.Errorf("got %+v, want %s", got, tc.want)
			}
		})
	}
}

func TestKubeletCertificateExpiresAndIsRenewed(t *testing.T) {
	h := newHost(t)
	h.write("/proc/800/comm", "kubelet\n")
	h.write("/proc/800/cmdline", "/usr/bin/kubelet\x00--kubeconfig=/etc/kubernetes/kubelet.conf\x00")
	h.write("/etc/kubernetes/kubelet.conf", "{current-context: c, contexts: [{name: c, context: {user: u}}], users: [{name: u, user: {client-certificate: current.pem}}]}")
	issue := func(end time.Time) {
		public, private, err := ed25519.GenerateKey(nil)
		must.NoError(t, err)
		template := &x509.Certificate{NotAfter: end}
		certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
		must.NoError(t, err)
		key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
		h.write("/etc/kubernetes/current.pem", string(key)+string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})))
	}
	p := kubelet(h, serveHealth(t, "127.0.0.1:0", func(http.ResponseWriter, *http.Request) {}))
	issue(time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC))
	expect(t, runProbe(t, p, longTimeout), health.Degraded, runtime.KubeletCertificateExpired, "the certificate in /etc/kubernetes/current.pem expired at 2025-01-01T00:00:00Z")
	issue(time.Now().AddDate(1, 0, 0))
	expect(t, runProbe(t, p, longTimeout), health.OK, health.ReasonOK, "the kubelet is healthy")
}
