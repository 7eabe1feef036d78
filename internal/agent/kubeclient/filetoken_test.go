package kubeclient

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"k8s.io/client-go/rest"
)

// server accepts one token at a time and records the tokens that it receives.
type server struct {
	*httptest.Server
	mu       sync.Mutex
	accepted string
	received []string
}

func newServer(t *testing.T) *server {
	t.Helper()
	s := &server{accepted: "first"}
	s.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		s.received = append(s.received, token)
		if token != s.accepted {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

// accept changes the token that the server accepts.
func (s *server) accept(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accepted = token
}

// The file is reread periodically, and immediately after a rejection. If it is missing or endless, the working token
// stays in use.
func TestTokenFileIsReread(t *testing.T) {
	s := newServer(t)
	path := filepath.Join(t.TempDir(), "token")
	next := s.Client().Transport
	f := &fileTokenTransport{path: path, next: next}
	send := func(want int) {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		response, err := f.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		if err := response.Body.Close(); err != nil {
			t.Error(err)
		}
		if response.StatusCode != want || request.Header.Get("Authorization") != "" {
			t.Errorf("got status %d, want %d; the caller's headers are %v", response.StatusCode, want, request.Header)
		}
	}
	aMinuteLater := func() { f.readAt = f.readAt.Add(-tokenRereadInterval) }

	write(t, path, "first\n")
	send(http.StatusOK)
	write(t, path, "second")
	send(http.StatusOK) // still uses the first token
	aMinuteLater()
	s.accept("second")
	send(http.StatusOK)

	s.accept("third")
	write(t, path, "third")
	send(http.StatusUnauthorized)
	send(http.StatusOK)

	for _, put := range specialFiles {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		aMinuteLater()
		send(http.StatusOK)
		if err := put(path); err != nil {
			t.Fatal(err)
		}
		aMinuteLater()
		send(http.StatusOK)
	}
	if got := strings.Join(s.received[:5], " "); got != "first first second second third" {
		t.Errorf("server received tokens %s", got)
	}
}

// A named pipe causes an error that includes its path, and no request is sent.
func TestTokenFileIsNamedPipe(t *testing.T) {
	s := newServer(t)
	path := filepath.Join(t.TempDir(), "token")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	config := withFileToken(&rest.Config{Host: s.URL, BearerTokenFile: path, Insecure: true})
	client, err := New(config, Settings{UserAgent: "test", CallTimeout: probeTimeout, CallsPerSecond: 5, Burst: 5})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Node(t.Context(), "n"); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v", err)
	}
	if len(s.received) > 0 {
		t.Errorf("server received tokens %q, want none", s.received)
	}
}
