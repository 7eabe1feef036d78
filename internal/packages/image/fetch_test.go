package image_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/fettle-dev/fettle/internal/packages/image"
)

func TestImageIsPulledOncePerDigest(t *testing.T) {
	var blobs atomic.Int64
	host := startRegistry(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
				blobs.Add(1)
			}
			next.ServeHTTP(w, r)
		})
	})
	ref := pushImage(t, host, build(t, archive(t, entry{name: "a", content: "1"})))
	s := newStore(t, largeLimits)
	for range 3 {
		found, err := image.Registry{}.Find(t.Context(), ref)
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.Unpack(t.Context(), found, image.Hooks{})
		if err != nil {
			t.Fatal(err)
		}
		if got.Pinned != found.Pinned || readTree(t, got.Root)["a"] != "1" {
			t.Errorf("%+v", got)
		}
	}
	if n := blobs.Load(); n != 2 { // configuration and layer
		t.Errorf("got %d blob requests, want 2", n)
	}
}

func TestIndexIsPinnedByIndexDigest(t *testing.T) {
	ours := build(t, archive(t, entry{name: "ours"}))
	other := build(t, archive(t, entry{name: "other"}))
	index := mutate.AppendManifests(empty.Index,
		mutate.IndexAddendum{Add: other, Platform: &v1.Platform{OS: "linux", Architecture: "none"}},
		mutate.IndexAddendum{Add: ours, Platform: &image.Platform})
	ref := pushImage(t, startRegistry(t, nil), index)
	want, err := index.Digest()
	if err != nil {
		t.Fatal(err)
	}
	s := newStore(t, largeLimits)
	for _, digest := range []string{"", want.String()} {
		ref.Digest = digest
		found, err := image.Registry{}.Find(t.Context(), ref)
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.Unpack(t.Context(), found, image.Hooks{})
		if err != nil {
			t.Fatal(err)
		}
		if _, ok := readTree(t, got.Root)["ours"]; !ok || got.Pinned != want.String() {
			t.Errorf("%+v", got)
		}
	}
}

func TestDigestTakesPrecedenceOverTag(t *testing.T) {
	host := startRegistry(t, nil)
	first := build(t, archive(t, entry{name: "first"}))
	ref := pushImage(t, host, first)
	digest, err := first.Digest()
	if err != nil {
		t.Fatal(err)
	}
	pushImage(t, host, build(t, archive(t, entry{name: "second"}))) // moves the tag
	ref.Digest = digest.String()
	found, err := image.Registry{}.Find(t.Context(), ref)
	if err != nil || found.Digest != digest {
		t.Errorf("got %v, error %v", found, err)
	}
}

func reasonOf(t *testing.T, err error) string {
	t.Helper()
	f, ok := errors.AsType[*image.Failure](err)
	if !ok {
		t.Fatalf("%v", err)
	}
	if !image.Reasons.Has(f.Reason) {
		t.Errorf("reason %s is not in image.Reasons", f.Reason)
	}
	return f.Reason
}

func TestRegistryFailureReasons(t *testing.T) {
	content := build(t, archive(t, entry{name: "a", content: strings.Repeat("abc", 1000)}))
	digest, err := content.Digest()
	if err != nil {
		t.Fatal(err)
	}
	withStatus := func(status int) func(http.Handler) http.Handler {
		return func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/manifests/") {
					w.WriteHeader(status)
					return
				}
				next.ServeHTTP(w, r)
			})
		}
	}
	// alter modifies the responses to blob requests.
	alter := func(change func([]byte) []byte) func(http.Handler) http.Handler {
		return func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method != http.MethodGet || !strings.Contains(r.URL.Path, "/blobs/") {
					next.ServeHTTP(w, r)
					return
				}
				response := httptest.NewRecorder()
				next.ServeHTTP(response, r)
				if b := change(response.Body.Bytes()); len(b) > 0 {
					_, _ = w.Write(b)
				}
			})
		}
	}
	for _, tc := range []struct {
		name   string
		around func(http.Handler) http.Handler
		ref    func(*image.Reference)
		reason string
	}{
		{name: "no such version", ref: func(r *image.Reference) { r.Version = "2.0.0" }, reason: image.NotFound},
		{name: "no such digest", ref: func(r *image.Reference) { r.Digest = "sha256:" + strings.Repeat("0", 64) }, reason: image.NotFound},
		{name: "invalid name", ref: func(r *image.Reference) { r.Repository = "A B" }, reason: image.NotFound},
		{name: "unauthorized", around: withStatus(http.StatusUnauthorized), reason: image.Unauthorized},
		{name: "forbidden", around: withStatus(http.StatusForbidden), reason: image.Unauthorized},
		{name: "broken", around: withStatus(http.StatusTeapot), reason: image.Unreachable},
		{name: "unreachable", ref: func(r *image.Reference) { r.Repository = "127.0.0.1:1/org/package" }, reason: image.Unreachable},
		{name: "manifest does not match the digest", ref: func(r *image.Reference) { r.Digest = digest.String() }, around: func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/manifests/sha256:") {
					w.Header().Set("Content-Type", "application/vnd.docker.distribution.manifest.v2+json")
					_, _ = io.WriteString(w, "{}")
					return
				}
				next.ServeHTTP(w, r)
			})
		}, reason: image.WrongDigest},
		{name: "altered blobs", around: alter(func(b []byte) []byte { b = bytes.Clone(b); b[len(b)/2] ^= 1; return b }), reason: image.WrongDigest},
		{name: "other blobs of the same length", around: alter(func(b []byte) []byte { return make([]byte, len(b)) }), reason: image.WrongDigest},
		{name: "truncated blobs", around: alter(func(b []byte) []byte { return b[:len(b)/2] }), reason: image.WrongDigest},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var live atomic.Bool // the middleware must not affect the push
			host := startRegistry(t, func(next http.Handler) http.Handler {
				middleware := next
				if tc.around != nil {
					middleware = tc.around(next)
				}
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if live.Load() {
						middleware.ServeHTTP(w, r)
					} else {
						next.ServeHTTP(w, r)
					}
				})
			})
			ref := pushImage(t, host, content)
			if tc.ref != nil {
				tc.ref(&ref)
			}
			live.Store(true)
			found, err := image.Registry{}.Find(t.Context(), ref)
			if err == nil {
				_, err = newStore(t, largeLimits).Unpack(t.Context(), found, image.Hooks{})
			}
			if got := reasonOf(t, err); got != tc.reason {
				t.Errorf("%s: %v", got, err)
			}
		})
	}
}

func TestFindStopsWhenContextIsDone(t *testing.T) {
	stop := make(chan struct{})
	host := startRegistry(t, func(http.Handler) http.Handler {
		return http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-stop })
	})
	t.Cleanup(func() { close(stop) })
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := image.Registry{}.Find(ctx, image.Reference{Repository: host + "/a", Version: "1.0.0"})
	if reasonOf(t, err) != image.Unreachable {
		t.Errorf("%v", err)
	}
	if _, err := (image.Registry{}).Find(canceledContext(t), image.Reference{Repository: host + "/a", Version: "1.0.0"}); !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
}

// A slow response succeeds as long as data arrives. A stalled one fails, even if the context has no deadline.
func TestStalledRegistryTimesOut(t *testing.T) {
	content := build(t, archive(t, entry{name: "a", content: strings.Repeat("abc", 1000)}))
	for _, tc := range []struct {
		name string
		// respond writes the response for a blob, and calls stall where it stops sending.
		respond func(w http.ResponseWriter, blob []byte, stall func())
		wantErr string
	}{
		{name: "stall before the response", respond: func(_ http.ResponseWriter, _ []byte, stall func()) { stall() }, wantErr: "sent nothing for"},
		{name: "stall in the middle of the body", respond: func(w http.ResponseWriter, blob []byte, stall func()) {
			w.Header().Set("Content-Length", strconv.Itoa(len(blob)))
			_, _ = w.Write(blob[:len(blob)/2])
			w.(http.Flusher).Flush()
			stall()
		}, wantErr: "sent nothing for"},
		{name: "byte by byte", respond: func(w http.ResponseWriter, blob []byte, _ func()) {
			w.Header().Set("Content-Length", strconv.Itoa(len(blob)))
			for i := range blob {
				_, _ = w.Write(blob[i : i+1])
				w.(http.Flusher).Flush()
			}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			end := make(chan struct{})
			host := startRegistry(t, func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Method != http.MethodGet || !strings.Contains(r.URL.Path, "/blobs/") {
						next.ServeHTTP(w, r)
						return
					}
					response := httptest.NewRecorder()
					next.ServeHTTP(response, r)
					tc.respond(w, response.Body.Bytes(), func() { <-end })
				})
			})
			t.Cleanup(func() { close(end) })
			found, err := image.Registry{IdleTimeout: 2 * time.Second}.Find(t.Context(), pushImage(t, host, content))
			if err != nil {
				t.Fatal(err)
			}
			_, err = newStore(t, largeLimits).Unpack(t.Context(), found, image.Hooks{})
			switch {
			case tc.wantErr == "" && err != nil:
				t.Error(err)
			case tc.wantErr != "" && (reasonOf(t, err) != image.Unreachable || !strings.Contains(err.Error(), tc.wantErr)):
				t.Errorf("%v", err)
			}
		})
	}
}

func TestMirrorsAreTriedFirst(t *testing.T) {
	content := build(t, archive(t, entry{name: "a"}))
	good, own := startRegistry(t, nil), startRegistry(t, nil)
	pushImage(t, own, content)
	at, err := name.ParseReference(good + "/copy/org/package:1.0.0")
	if err != nil {
		t.Fatal(err)
	}
	if err := remoteWrite(at, content); err != nil {
		t.Fatal(err)
	}
	ref := image.Reference{Repository: "registry.invalid/org/package", Version: "1.0.0"}
	for _, tc := range []struct {
		name    string
		ref     image.Reference
		mirrors []image.Mirror
		wantErr string
	}{
		{name: "registry unreachable", ref: ref, mirrors: []image.Mirror{{Endpoint: good + "/copy/"}}},
		{name: "first mirror unreachable", ref: ref, mirrors: []image.Mirror{{Endpoint: "127.0.0.1:1"}, {Registry: "registry.invalid", Endpoint: good + "/copy"}}},
		{name: "only mirror unreachable", ref: image.Reference{Repository: own + "/org/package", Version: "1.0.0"}, mirrors: []image.Mirror{{Endpoint: "127.0.0.1:1"}}},
		{name: "mirror for another registry", ref: ref, mirrors: []image.Mirror{{Registry: "other.invalid", Endpoint: good + "/copy"}}, wantErr: "registry.invalid"},
		{name: "all unreachable", ref: ref, mirrors: []image.Mirror{{Endpoint: "127.0.0.1:1"}}, wantErr: "at 127.0.0.1:1"},
	} {
		_, err := image.Registry{Mirrors: tc.mirrors}.Find(t.Context(), tc.ref)
		switch {
		case tc.wantErr == "" && err != nil:
			t.Errorf("%s: %v", tc.name, err)
		case tc.wantErr != "" && (err == nil || !strings.Contains(err.Error(), tc.wantErr)):
			t.Errorf("%s: %v", tc.name, err)
		}
	}
}

func TestPullCredentials(t *testing.T) {
	guard := func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if user, password, _ := r.BasicAuth(); user != "u" || password != "secret" {
				w.Header().Set("WWW-Authenticate", `Basic realm="x"`)
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
	var guarded atomic.Bool
	host := startRegistry(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if guarded.Load() {
				guard(next).ServeHTTP(w, r)
				return
			}
			next.ServeHTTP(w, r)
		})
	})
	ref := pushImage(t, host, build(t, archive(t, entry{name: "a"})))
	guarded.Store(true)
	for at, works := range map[string]bool{
		host: true, "http://" + host + "/v2/": true, host + "/org": true, host + "/org/package": true, host + "/o": false, "other.invalid": false,
	} {
		c, err := image.ReadCredentials([]byte(`{"auths": {"` + at + `": {"auth": "dTpzZWNyZXQ="}, "x.invalid": {"username": "a", "password": "b"}}}`))
		if err != nil {
			t.Fatal(err)
		}
		_, err = image.Registry{Credentials: c}.Find(t.Context(), ref)
		if works != (err == nil) || err != nil && reasonOf(t, err) != image.Unauthorized {
			t.Errorf("%s: %v", at, err)
		}
	}
	for _, broken := range []string{"", "[]", `{"auths": {"x": "secret"}}`, `{"auths": {"x": {"auth": "c2VjcmV0"}}}`} {
		if _, err := image.ReadCredentials([]byte(broken)); err == nil || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "c2VjcmV0") {
			t.Errorf("%q: %v", broken, err)
		}
	}
}

// untrustedTLS fails every HTTPS request, and counts the others. It opens no connection.
type untrustedTLS struct{ plain atomic.Int32 }

func (u *untrustedTLS) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Scheme == "http" {
		u.plain.Add(1)
	}
	return nil, errors.New("the certificate is not trusted")
}

func TestNoFallbackToPlainHTTP(t *testing.T) {
	for host, allowed := range map[string]bool{"10.1.2.3:5000": false, "192.168.0.9": false, "registry.local": false, "127.0.0.1:5000": true} {
		var server untrustedTLS
		_, err := image.Registry{Transport: &server}.Find(t.Context(), image.Reference{Repository: host + "/package", Version: "1.0.0"})
		if err == nil || (server.plain.Load() > 0) != allowed {
			t.Errorf("%s: got %d plain requests, and the error %v", host, server.plain.Load(), err)
		} else if !allowed && host != "registry.local" && !strings.Contains(err.Error(), "hosts.toml") {
			t.Errorf("%s: the error does not name the setting: %v", host, err)
		}
	}
}
