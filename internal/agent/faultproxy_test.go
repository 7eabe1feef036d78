package agent

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
)

// faultProxy injects faults into the requests between one agent and the API server.
type faultProxy struct {
	mu       sync.Mutex
	inject   func(*http.Request) *fault
	injected int
}

// fault describes how to fail or delay a request.
type fault struct {
	// status is returned instead of the API server's response. If it is 0, the request is forwarded.
	status     int
	retryAfter int // seconds
	// delay is the wait before the response.
	delay time.Duration
}

// set installs the function that chooses the fault for each request. If it is nil, all requests pass.
func (g *faultProxy) set(inject func(*http.Request) *fault) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inject, g.injected = inject, 0
}

func (g *faultProxy) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.injected
}

func (g *faultProxy) fault(request *http.Request) *fault {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inject == nil {
		return nil
	}
	f := g.inject(request)
	if f != nil {
		g.injected++
	}
	return f
}

// newFaultProxy starts a proxy and returns it with a kubeconfig that uses it.
func (r *fixture) newFaultProxy(t *testing.T) (*faultProxy, string) {
	t.Helper()
	config, err := clientcmd.LoadFromFile(r.agentKubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	server, err := url.Parse(config.Clusters["fettle"].Server)
	if err != nil {
		t.Fatal(err)
	}
	authority, err := os.ReadFile(r.CAFile())
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	proxy := httputil.NewSingleHostReverseProxy(server)
	proxy.FlushInterval = -1 // flush immediately, for watches
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	g := &faultProxy{}
	closed := make(chan struct{})
	front := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		f := g.fault(request)
		if f == nil {
			proxy.ServeHTTP(w, request)
			return
		}
		select {
		case <-closed:
			return
		case <-request.Context().Done():
			return
		case <-time.After(f.delay):
		}
		if f.status == 0 {
			proxy.ServeHTTP(w, request)
			return
		}
		writeFault(w, *f)
	}))
	t.Cleanup(func() { close(closed); front.CloseClientConnections(); front.Close() })
	config.Clusters["fettle"].Server = front.URL
	config.Clusters["fettle"].CertificateAuthority = ""
	config.Clusters["fettle"].CertificateAuthorityData = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*config, kubeconfig); err != nil {
		t.Fatal(err)
	}
	return g, kubeconfig
}

// writeFault writes an error response like the API server's, which uses plain text for throttling.
func writeFault(w http.ResponseWriter, f fault) {
	if f.retryAfter > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(f.retryAfter))
		http.Error(w, "Too many requests, please try again later.", f.status)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(f.status)
	_ = json.NewEncoder(w).Encode(metav1.Status{
		APIVersion: "v1", Kind: "Status", Status: metav1.StatusFailure,
		Reason: metav1.StatusReasonForbidden, Code: int32(f.status), Message: "injected by the test",
	})
}

func isLeaseRequest(request *http.Request) bool { return strings.Contains(request.URL.Path, "/leases") }

func isStatusRequest(request *http.Request) bool {
	return strings.HasSuffix(request.URL.Path, "/status")
}

// injectWhen injects f into every matching request.
func injectWhen(match func(*http.Request) bool, f fault) func(*http.Request) *fault {
	return func(request *http.Request) *fault {
		if match(request) {
			return &f
		}
		return nil
	}
}
