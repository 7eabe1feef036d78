package runner

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// idleUnits is a fake systemd that runs nothing. It implements only the methods that the tests need.
type idleUnits struct{ unimplementedUnits }

// unimplementedUnits is a nil interface, so calling one of its methods panics.
type unimplementedUnits interface{ execute.Units }

func (idleUnits) UnitsLike(context.Context, string) ([]systemd.Unit, error)     { return nil, nil }
func (idleUnits) ShutdownBlockers(context.Context) ([]systemd.Inhibitor, error) { return nil, nil }
func (idleUnits) ShuttingDown(context.Context) (bool, error)                    { return false, nil }
func (idleUnits) Follow(_ context.Context, _ []string, changed func())          { changed() }
func (idleUnits) FollowShutdown(ctx context.Context, _ func(bool))              { <-ctx.Done() }

// fakeRegistry is an http.RoundTripper that responds like a registry.
type fakeRegistry func(*http.Request) (status int, body string, err error)

func (a fakeRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	status, body, err := a(r)
	if err != nil {
		return nil, err
	}
	return &http.Response{
		StatusCode: status, Status: http.StatusText(status), Body: io.NopCloser(strings.NewReader(body)), ContentLength: int64(len(body)), Request: r,
		Header: http.Header{"Content-Type": {"application/vnd.oci.image.manifest.v1+json"}},
	}, nil
}

// newIdleRunner returns a runner that needs no test machine.
func newIdleRunner(t *testing.T, units execute.Units, registry http.RoundTripper) *Runner {
	t.Helper()
	dir := t.TempDir()
	host, err := hostfs.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Close() })
	images, err := image.Open(filepath.Join(dir, "images"), image.DefaultLimits)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(dir, "state"), 0o700); err != nil {
		t.Fatal(err)
	}
	startTime := time.Now()
	r, err := New(Options{
		Host: host, Units: units, StateDir: filepath.Join(dir, "state"), Root: format.DefaultRoot, Logs: format.DefaultLogs, Boot: "boot",
		Registry: image.Registry{Transport: registry, IdleTimeout: 24 * time.Hour}, Images: images, Uptime: func() time.Duration { return time.Since(startTime) }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A bad image fails permanently after its retries. An unavailable registry is retried forever.
func TestOnlyImageErrorsExhaustRetries(t *testing.T) {
	manifest := `{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": {"mediaType": "application/vnd.oci.image.config.v1+json", "size": 2, "digest": "sha256:` +
		strings.Repeat("0", 64) + `"}, "layers": []}`
	of := func(status int, body string) fakeRegistry {
		return func(r *http.Request) (int, string, error) {
			if r.URL.Path == "/v2/" {
				return http.StatusOK, "", nil
			}
			if strings.Contains(r.URL.Path, "/blobs/") {
				return http.StatusOK, "{}", nil
			}
			return status, body, nil
		}
	}
	for _, tc := range []struct {
		name      string
		registry  fakeRegistry
		digest    string
		reason    string
		permanent bool
	}{
		{name: "no such manifest", registry: of(http.StatusNotFound, `{"errors": [{"code": "MANIFEST_UNKNOWN"}]}`), reason: image.NotFound, permanent: true},
		{name: "wrong digest", registry: of(http.StatusOK, manifest), digest: "sha256:" + strings.Repeat("1", 64), reason: image.WrongDigest, permanent: true},
		{name: "config blob does not match the manifest", registry: of(http.StatusOK, manifest), reason: image.WrongDigest, permanent: true},
		{name: "malformed manifest", registry: of(http.StatusOK, "{"), reason: image.Malformed, permanent: true},
		{name: "registry unreachable", registry: func(*http.Request) (int, string, error) { return 0, "", errors.New("no route to host") }, reason: image.Unreachable},
		{name: "registry returns 500", registry: of(http.StatusInternalServerError, ""), reason: image.Unreachable},
		{name: "registry returns 403", registry: of(http.StatusForbidden, ""), reason: image.Unauthorized},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newIdleRunner(t, idleUnits{}, tc.registry)
				r.SetWork(execute.Work{
					NodeWright: "gpu", UID: "uid", Generation: 1, Admission: "first",
					Plan: stages.Plan{Admitted: true, Packages: []stages.Package{{Name: "tuning", Version: "1.0.0"}}, Limits: stages.Limits{Retries: 3}},
					Packages: map[string]execute.Package{"tuning": {
						Image: image.Reference{Repository: "registry.test/tuning", Version: "1.0.0", Digest: tc.digest},
					}},
				})
				ctx, cancel := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				go func() { ended <- r.Start(ctx) }()
				time.Sleep(time.Hour) // fake time
				p := r.Progress("gpu")
				cancel()
				if err := <-ended; err != nil {
					t.Error(err)
				}
				if n := p.Notes["tuning"]; n.Reason != tc.reason || len(p.Host.Records) != 1 {
					t.Fatalf("%+v %+v", p.Notes, p.Host)
				}
				record := p.Host.Records[0]
				if failed := record.State == stages.Erroring; failed != tc.permanent || failed && record.Failures != 4 || !failed && record.Failures != 0 {
					t.Errorf("%+v: %s", record, p.Notes["tuning"].Message)
				}
			})
		})
	}
}

// throttlingRegistry responds to every request with 429 and a Retry-After of 20 minutes.
type throttlingRegistry struct {
	mu       sync.Mutex
	requests []time.Time
}

func (r *throttlingRegistry) RoundTrip(request *http.Request) (*http.Response, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests = append(r.requests, time.Now())
	return &http.Response{StatusCode: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"1200"}}, Body: http.NoBody, Request: request}, nil
}

func TestLongRetryAfterIsAwaitedWithoutSpendingRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := &throttlingRegistry{}
		r := newIdleRunner(t, idleUnits{}, registry)
		r.SetWork(execute.Work{
			NodeWright: "gpu", UID: "uid", Generation: 1, Admission: "first",
			Plan:     stages.Plan{Admitted: true, Packages: []stages.Package{{Name: "tuning", Version: "1.0.0"}}, Limits: stages.Limits{Retries: 1}},
			Packages: map[string]execute.Package{"tuning": {Image: image.Reference{Repository: "registry.test/tuning", Version: "1.0.0"}}},
		})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- r.Start(ctx) }()
		time.Sleep(90 * time.Minute)
		p := r.Progress("gpu")
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if len(registry.requests) != 5 {
			t.Errorf("%d requests in 90 minutes, want 5", len(registry.requests))
		}
		for i := 1; i < len(registry.requests); i++ {
			if gap := registry.requests[i].Sub(registry.requests[i-1]); gap < 20*time.Minute {
				t.Errorf("request %d came %s after the one before", i, gap)
			}
		}
		if len(p.Host.Records) != 1 || p.Host.Records[0].Failures != 0 || p.Host.Records[0].State == stages.Erroring || p.Notes["tuning"].Reason != image.Unreachable {
			t.Errorf("records %+v, notes %+v", p.Host.Records, p.Notes)
		}
	})
}
