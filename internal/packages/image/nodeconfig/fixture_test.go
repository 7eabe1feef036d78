package nodeconfig_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/image/nodeconfig"
	"github.com/fettle-dev/fettle/test/must"
)

func TestMain(m *testing.M) {
	// Like the shipped image, this process has no CA certificates and no proxy of its own.
	os.Setenv("SSL_CERT_FILE", os.DevNull)
	os.Setenv("SSL_CERT_DIR", os.DevNull)
	for _, variable := range []string{"HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY"} {
		os.Unsetenv(variable)
		os.Unsetenv(strings.ToLower(variable))
	}
	os.Exit(m.Run())
}

// node is a host tree in a temporary directory, as a pod sees one.
type node struct {
	nodeconfig.Node
	t testing.TB
}

func newNode(t testing.TB) *node {
	t.Helper()
	host, err := hostfs.Open(t.TempDir())
	must.NoError(t, err)
	t.Cleanup(func() { host.Close() })
	return &node{Host: host, t: t}
}

func (n *node) write(file, content string) {
	n.t.Helper()
	must.NoError(n.t, os.MkdirAll(filepath.Dir(n.Host.Path(file)), 0o755))
	must.NoError(n.t, os.WriteFile(n.Host.Path(file), []byte(content), 0o755))
}

// pull pulls org/package:1.0.0, or a digest, from a registry and unpacks it.
func (n *node) pull(registry, digest string) error {
	n.t.Helper()
	found, err := image.Registry{Node: n.Node}.Find(n.t.Context(), image.Reference{Repository: registry + "/org/package", Version: "1.0.0", Digest: digest})
	if err != nil {
		return err
	}
	store, err := image.Open(n.t.TempDir(), image.Limits{Bytes: 1 << 20, Entries: 10})
	must.NoError(n.t, err)
	_, err = store.Unpack(n.t.Context(), found, image.Hooks{})
	return err
}

// wantError fails the test unless err contains all the texts.
func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("error %v, want one with %q", err, text)
		}
	}
}

// server is a registry on loopback that has one image.
type server struct {
	*httptest.Server
	address, digest string

	mu       sync.Mutex
	requests []*http.Request
}

type serverOptions struct {
	tls bool
	// clientCAs, if set, makes a TLS server require a client certificate.
	clientCAs *x509.CertPool
	// repository defaults to org/package.
	repository string
	// around wraps the registry's handler.
	around func(http.Handler) http.Handler
}

func newServer(t *testing.T, o serverOptions) *server {
	t.Helper()
	quiet := log.New(io.Discard, "", 0)
	handler := registry.New(registry.Logger(quiet))
	if o.repository == "" {
		o.repository = "org/package"
	}
	// The layer is an empty archive, which any user can unpack.
	content, err := mutate.AppendLayers(empty.Image, static.NewLayer(make([]byte, 1024), types.DockerUncompressedLayer))
	must.NoError(t, err)
	digest, err := content.Digest()
	must.NoError(t, err)
	open := httptest.NewServer(handler)
	defer open.Close()
	tag, err := name.NewTag(open.Listener.Addr().String() + "/" + o.repository + ":1.0.0")
	must.NoError(t, err)
	must.NoError(t, remote.Write(tag, content))

	if o.around != nil {
		handler = o.around(handler)
	}
	s := &server{digest: digest.String()}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		s.requests = append(s.requests, r.Clone(r.Context()))
		s.mu.Unlock()
		handler.ServeHTTP(w, r)
	}))
	s.Config.ErrorLog, s.address = quiet, s.Listener.Addr().String()
	if o.clientCAs != nil {
		s.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: o.clientCAs, MinVersion: tls.VersionTLS12}
	}
	if o.tls {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	return s
}

func (s *server) ca() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

// lastRequest returns nil if the server has had none.
func (s *server) lastRequest() *http.Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.requests) == 0 {
		return nil
	}
	return s.requests[len(s.requests)-1]
}
