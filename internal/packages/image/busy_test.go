package image_test

import (
	"errors"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/fettle-dev/fettle/internal/packages/image"
)

// busyRegistry serves a multi-arch image. It responds with status to the first GET requests whose path ends in a given text.
type busyRegistry struct {
	ref image.Reference
	// requests maps a name for each request of a pull to the end of its path.
	requests map[string]string

	suffix    atomic.Value
	remaining atomic.Int64
}

func newBusyRegistry(t *testing.T, status int, header http.Header) *busyRegistry {
	t.Helper()
	b := &busyRegistry{}
	host := startRegistry(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if suffix, ok := b.suffix.Load().(string); !ok || !strings.HasSuffix(r.URL.Path, suffix) || b.remaining.Add(-1) < 0 {
				next.ServeHTTP(w, r)
				return
			}
			maps.Copy(w.Header(), header)
			w.WriteHeader(status)
		})
	})
	content := build(t, archive(t, entry{name: "a", content: "1"}))
	b.ref = pushImage(t, host, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: content, Platform: &image.Platform}))
	digest, digestErr := content.Digest()
	manifest, err := content.Manifest()
	if err := errors.Join(digestErr, err); err != nil {
		t.Fatal(err)
	}
	b.requests = map[string]string{
		"ping": "/v2/", "index": "/manifests/1.0.0", "manifest": digest.String(),
		"config": manifest.Config.Digest.String(), "layer": manifest.Layers[0].Digest.String(),
	}
	return b
}

func (b *busyRegistry) fail(request string, times int64) {
	b.remaining.Store(times)
	b.suffix.Store(b.requests[request])
}

func pull(t *testing.T, r image.Registry, ref image.Reference) (*image.Unpacked, error) {
	t.Helper()
	found, err := r.Find(t.Context(), ref)
	if err != nil {
		return nil, err
	}
	return newStore(t, largeLimits).Unpack(t.Context(), found, image.Hooks{})
}

// wantRetry fails the test unless err is one that the runner retries without spending the stage's retries.
func wantRetry(t *testing.T, err error, after time.Duration) {
	t.Helper()
	f, ok := errors.AsType[*image.Failure](err)
	if !ok || f.CausedByImage() || f.Reason != image.Unreachable || f.RetryAfter != after {
		t.Errorf("error %#v (%v), want %s with RetryAfter %s", f, err, image.Unreachable, after)
	}
}

func TestBusyRegistryIsNotAnImageError(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusInsufficientStorage} {
		b := newBusyRegistry(t, status, http.Header{"Retry-After": {"120"}})
		for request := range b.requests {
			t.Run(http.StatusText(status)+" for the "+request, func(t *testing.T) {
				b.fail(request, 100)
				_, err := pull(t, image.Registry{}, b.ref)
				wantRetry(t, err, 2*time.Minute)
				if sent := 100 - b.remaining.Load(); sent != 1 {
					t.Errorf("the request was sent %d times despite Retry-After", sent)
				}
			})
		}
	}
}

func TestPullWaitsForShortRetryAfter(t *testing.T) {
	t.Parallel()
	b := newBusyRegistry(t, http.StatusTooManyRequests, http.Header{"Retry-After": {"2"}})
	b.fail("manifest", 1)
	start := time.Now()
	if _, err := pull(t, image.Registry{}, b.ref); err != nil || time.Since(start) < 2*time.Second {
		t.Errorf("error %v after %s, want success after at least 2s", err, time.Since(start))
	}
}

func TestRetryAfterFormats(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		header http.Header
		want   time.Duration
	}{
		"a date counts from the server's clock": {http.Header{"Date": {"Mon, 01 Jan 2001 00:00:00 GMT"}, "Retry-After": {"Mon, 01 Jan 2001 00:05:00 GMT"}}, 5 * time.Minute},
		"a long delay is limited":               {http.Header{"Retry-After": {"4000000000"}}, time.Hour},
		"an invalid value is ignored":           {http.Header{"Retry-After": {"-5"}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBusyRegistry(t, http.StatusBadGateway, tc.header)
			b.fail("index", 100)
			_, err := pull(t, image.Registry{}, b.ref)
			wantRetry(t, err, tc.want)
		})
	}
}

func TestBusyMirrorOverridesNotFound(t *testing.T) {
	b := newBusyRegistry(t, http.StatusTooManyRequests, http.Header{"Retry-After": {"60"}})
	b.fail("index", 100)
	mirror, _, _ := strings.Cut(b.ref.Repository, "/")
	_, err := pull(t, image.Registry{Mirrors: []image.Mirror{{Endpoint: mirror}}}, image.Reference{Repository: startRegistry(t, nil) + "/org/package", Version: "1.0.0"})
	wantRetry(t, err, time.Minute)
}

func TestMirrorWithoutLayersIsSkipped(t *testing.T) {
	content := build(t, archive(t, entry{name: "a"}))
	for _, status := range []int{http.StatusNotFound, http.StatusForbidden, http.StatusServiceUnavailable} {
		mirror := startRegistry(t, func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
					w.Header().Set("Retry-After", "60")
					w.WriteHeader(status)
					return
				}
				next.ServeHTTP(w, r)
			})
		})
		pushImage(t, mirror, content)
		if _, err := pull(t, image.Registry{Mirrors: []image.Mirror{{Endpoint: mirror}}}, pushImage(t, startRegistry(t, nil), content)); err != nil {
			t.Errorf("the mirror responds %d for blobs: %v", status, err)
		}
	}
}

func TestUnreachableMirrorOverridesNotFound(t *testing.T) {
	_, err := pull(t, image.Registry{Mirrors: []image.Mirror{{Endpoint: "127.0.0.1:1"}}}, image.Reference{Repository: startRegistry(t, nil) + "/org/package", Version: "1.0.0"})
	if got := reasonOf(t, err); got != image.Unreachable {
		t.Errorf("the reason is %s, want %s: %v", got, image.Unreachable, err)
	}
}
