package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/lines"
)

var noon = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

// fakeSource is a Source whose values the test sets.
type fakeSource struct {
	mu         sync.Mutex
	stalled    string
	config     api.Configuration
	cluster    *api.Cluster
	credential *api.Credential
	counters   Counters
}

func (t *fakeSource) change(mutate func(*fakeSource)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	mutate(t)
}

func readLocked[T any](t *fakeSource, what func(*fakeSource) T) T {
	t.mu.Lock()
	defer t.mu.Unlock()
	return what(t)
}

func (t *fakeSource) Stalled() string {
	return readLocked(t, func(t *fakeSource) string { return t.stalled })
}
func (t *fakeSource) Configuration() api.Configuration {
	return readLocked(t, func(t *fakeSource) api.Configuration { return t.config })
}
func (t *fakeSource) Cluster() *api.Cluster {
	return readLocked(t, func(t *fakeSource) *api.Cluster { return t.cluster })
}
func (t *fakeSource) Credential() *api.Credential {
	return readLocked(t, func(t *fakeSource) *api.Credential { return t.credential })
}
func (t *fakeSource) Counters() Counters {
	return readLocked(t, func(t *fakeSource) Counters { return t.counters })
}

// newFixture returns the fully populated state of an agent in a cluster.
func newFixture() (api.Agent, *HealthStore, *fakeSource) {
	b := NewHealthStore()
	b.SetChecks([]health.Check{
		{Name: "cni-config", Condition: "fettle.dev/NetworkReady"},
		{Name: "root-filesystem", Condition: "fettle.dev/StorageReady"},
	})
	b.RecordRun("cni-config", health.Result{Verdict: health.Fatal}, noon.Add(time.Second), 3*time.Millisecond)
	b.RecordRun("root-filesystem", health.Result{Verdict: health.OK}, noon, 250*time.Millisecond)
	b.SetReport(brokenNetwork())
	agent := api.Agent{Version: "v1.2.3", ID: "gpu-17_a", Node: "gpu-17", Mode: "Service", PID: 42, StartedAt: noon.Add(-time.Hour), BootID: "b"}
	return agent, b, &fakeSource{
		config: api.Configuration{Path: "/etc/fettle/nodeagent.yaml", Hash: "c0ffee", Generation: 2, LoadedAt: noon.Add(-time.Minute)},
		cluster: &api.Cluster{
			Joined: true, Server: "https://10.0.0.1:6443", Origin: "/etc/fettle/kubeconfig",
			Lease:      api.Lease{Held: true, State: "Holding", RenewedAt: noon.Add(3 * time.Second)},
			Publishing: api.Publishing{Current: true, Detail: "published"}, LastApplied: noon.Add(2 * time.Second),
		},
		credential: &api.Credential{ExpiresAt: noon.Add(24 * time.Hour), Renews: true, RenewAt: noon.Add(19 * time.Hour)},
		counters: Counters{
			LeaseRenewals: 7, LeaseFailures: 1, EventsSent: 2, EventsDropped: 3,
			Calls: []Calls{{Purpose: "report", Answered: 4, Refused: 5}},
		},
	}
}

func brokenNetwork() health.Report {
	return health.Report{
		Decided: true,
		Conditions: []health.Condition{
			{Type: "fettle.dev/NetworkReady", Status: health.StatusFalse, Reason: "CNIConfigMissing", Message: "no file"},
			{Type: "fettle.dev/StorageReady", Status: health.StatusTrue, Reason: "OK"},
		},
		Checks: []health.CheckState{
			{Name: "cni-config", Verdict: health.Fatal, Reason: "CNIConfigMissing", Message: "no file", Since: noon.Add(time.Second)},
			{Name: "root-filesystem", Verdict: health.OK, Reason: "OK", Since: noon, DryRun: true},
		},
		Counts:  health.Counts{OK: 1, Fatal: 1},
		Summary: health.Summary{Verdict: health.Fatal, Reason: "CNIConfigMissing", Since: noon.Add(time.Second)},
	}
}

// startServer runs a server until the test ends.
func startServer(t *testing.T, o Options) *Server {
	t.Helper()
	agent, store, source := newFixture()
	if o.Source == nil {
		o.Source = source
	}
	if o.Store == nil {
		o.Store = store
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.Agent = agent
	s := New(o)
	ctx, stop := context.WithCancel(t.Context())
	var run sync.WaitGroup
	run.Go(func() { s.Run(ctx) })
	t.Cleanup(func() { stop(); run.Wait() })
	return s
}

// socketPath returns a temporary path that is short enough for a socket.
func socketPath(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "s")
	if len(path) > 90 {
		t.Fatalf("%s is too long", path)
	}
	return path
}

func socketClient(path string) *http.Client {
	return &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		},
	}}
}

// httpGet retries a GET request until it gets a response, and returns the status code and body.
func httpGet(t *testing.T, client *http.Client, url string) (int, string) {
	t.Helper()
	var (
		code int
		body string
	)
	await.That(t, url+" responds", func() bool {
		response, err := client.Get(url)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		content, err := io.ReadAll(response.Body)
		code, body = response.StatusCode, string(content)
		return err == nil
	})
	return code, body
}

// tmpfs mounts a tmpfs of the given size for the test.
func tmpfs(t *testing.T, size string) string {
	t.Helper()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatalf("mount a tmpfs (this test needs root): %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil && !errors.Is(err, syscall.EINVAL) {
			t.Error(err)
		}
	})
	return dir
}

// logRecorder records log output.
type logRecorder struct{ lines.Log }

func (h *logRecorder) count(what string) int { return h.Count(what) }

func (h *logRecorder) logger() *slog.Logger { return slog.New(slog.NewTextHandler(h, nil)) }
