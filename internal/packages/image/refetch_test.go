package image_test

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/test/must"
)

// flakyRegistry serves an image with two layers, and lets fail respond to the first requests for the second one.
type flakyRegistry struct {
	ref image.Reference

	mu      sync.Mutex
	fetches [2]int
}

type layerFault func(w http.ResponseWriter, blob []byte)

func newFlakyRegistry(t *testing.T, content v1.Image, failures int, fail layerFault) *flakyRegistry {
	f, layers := &flakyRegistry{}, must.Value(content.Manifest()).Layers
	f.ref = pushImage(t, startRegistry(t, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			f.mu.Lock()
			defer f.mu.Unlock()
			for i, l := range layers {
				if r.Method != http.MethodGet || !strings.HasSuffix(r.URL.Path, l.Digest.String()) {
					continue
				}
				if f.fetches[i]++; i == 1 && f.fetches[i] <= failures {
					blob := httptest.NewRecorder()
					next.ServeHTTP(blob, r)
					fail(w, blob.Body.Bytes())
					return
				}
			}
			next.ServeHTTP(w, r)
		})
	}), content)
	return f
}

func (f *flakyRegistry) wantFetches(t *testing.T, first, second int) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fetches != [2]int{first, second} {
		t.Errorf("the layers were fetched %v times, want %d and %d", f.fetches, first, second)
	}
}

func cutInHalf(w http.ResponseWriter, blob []byte) {
	w.Header().Set("Content-Length", strconv.Itoa(len(blob)))
	_, _ = w.Write(blob[:len(blob)/2])
}

func throttle(w http.ResponseWriter, _ []byte) {
	w.Header().Set("Retry-After", "60")
	w.WriteHeader(http.StatusTooManyRequests)
}

func noise() string {
	content := make([]byte, 300<<10)
	_, _ = rand.Read(content)
	return string(content)
}

func pullWithRetries(t *testing.T, r image.Registry, ref image.Reference, retries int) (*image.Unpacked, error) {
	retry := func(round int, f *image.Failure) bool { return round <= retries && f.Reason == image.Unreachable }
	return newStore(t, largeLimits).Unpack(t.Context(), must.Value(r.Find(t.Context(), ref)), image.Hooks{Retry: retry})
}

func TestFailedLayerIsFetchedAgainAlone(t *testing.T) {
	large := noise()
	content := build(t, archive(t, entry{name: "a", content: "1"}), archive(t, entry{name: "b", content: large}))
	wantImage := func(t *testing.T, got *image.Unpacked, err error) {
		t.Helper()
		must.NoError(t, err)
		if tree := readTree(t, got.Root); tree["a"] != "1" || tree["b"] != large {
			t.Error("the image has wrong content")
		}
	}
	for name, fault := range map[string]layerFault{"reset": cutInHalf, "429": throttle} {
		t.Run(name+" twice", func(t *testing.T) {
			f := newFlakyRegistry(t, content, 2, fault)
			got, err := pullWithRetries(t, image.Registry{}, f.ref, 2)
			wantImage(t, got, err)
			f.wantFetches(t, 1, 3)
		})
		t.Run(name+" for good", func(t *testing.T) {
			f := newFlakyRegistry(t, content, 100, fault)
			if _, err := pullWithRetries(t, image.Registry{}, f.ref, 2); reasonOf(t, err) != image.Unreachable {
				t.Error(err)
			}
			f.wantFetches(t, 1, 3)
		})
		t.Run(name+" at a mirror", func(t *testing.T) {
			mirror, origin := newFlakyRegistry(t, content, 100, fault), newFlakyRegistry(t, content, 0, nil)
			host, _, _ := strings.Cut(mirror.ref.Repository, "/")
			got, err := pullWithRetries(t, image.Registry{Mirrors: []image.Mirror{{Endpoint: host}}}, origin.ref, 0)
			wantImage(t, got, err)
			mirror.wantFetches(t, 1, 1)
			origin.wantFetches(t, 0, 1)
		})
	}
}

// What a broken transfer has written is not verified by the digest of the next one.
func TestFilesOfABrokenTransferMustMatchTheDigest(t *testing.T) {
	var forged bytes.Buffer
	zip := gzip.NewWriter(&forged)
	must.Value(zip.Write(archive(t, entry{name: "planted", content: "x"}, entry{name: "b", content: noise()})))
	must.NoError(t, zip.Close())
	content := build(t, archive(t, entry{name: "a"}), archive(t, entry{name: "b", content: noise()}, entry{name: "c", content: noise()}))
	f := newFlakyRegistry(t, content, 1, func(w http.ResponseWriter, blob []byte) {
		w.Header().Set("Content-Length", strconv.Itoa(len(blob)))
		_, _ = w.Write(forged.Bytes()[:forged.Len()/2])
	})
	_, err := pullWithRetries(t, image.Registry{}, f.ref, 2)
	if failure, is := errors.AsType[*image.Failure](err); !is || !failure.CausedByImage() {
		t.Errorf("got %v", err)
	}
}

func TestImageThatDoesNotFitIsMeasuredToItsEnd(t *testing.T) {
	large := strings.Repeat("x", 2<<20)
	found := find(t, build(t,
		archive(t, entry{name: "base", content: large}, entry{name: "skyhook-package/a", content: large}),
		archive(t, entry{name: "skyhook-package/a", content: large}, entry{name: "skyhook-package/b", content: large})))
	s := newStore(t, largeLimits)
	_, err := s.Unpack(t.Context(), found, image.Hooks{Fits: func(total, _ space.Size) error {
		if total.Bytes > 3<<20 {
			return &space.Shortage{}
		}
		return nil
	}})
	short, is := errors.AsType[*image.TooLittleSpace](err)
	if !is || reasonOf(t, err) != image.NoSpace || short.Image != (space.Size{Bytes: 6 << 20, Files: 3}) || short.Package.Bytes != 4<<20 {
		t.Errorf("got %+v: %v", short, err)
	}
	if left := readTree(t, s.Dir()+"/new"); len(left) > 0 {
		t.Errorf("%d files are left", len(left))
	}
}
