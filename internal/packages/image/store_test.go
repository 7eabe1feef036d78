package image_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/test/tier"
)

func remoteWrite(at name.Reference, content v1.Image) error { return remote.Write(at, content) }

func find(t testing.TB, content v1.Image) *image.Image {
	t.Helper()
	found, err := image.Registry{}.Find(t.Context(), pushImage(t, startRegistry(t, nil), content))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestOpenCleansUpAfterCrash(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	s, err := image.Open(dir, largeLimits)
	if err != nil {
		t.Fatal(err)
	}
	found := find(t, build(t, archive(t, entry{name: "a", content: "1"})))
	got, err := s.Unpack(t.Context(), found, image.Hooks{})
	if err != nil {
		t.Fatal(err)
	}
	// Simulate a crash while one image was being unpacked and another removed.
	if err := os.MkdirAll(filepath.Join(dir, "new", "x", "root", "a"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(filepath.Dir(got.Root), "about.json")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(got.Root, "a"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	if s, err = image.Open(dir, largeLimits); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(filepath.Join(dir, "new")); err != nil || len(left) > 0 {
		t.Errorf("got %v, error %v", left, err)
	}
	if _, exists := s.Get(found.Digest.String()); exists {
		t.Error("Get returned a partly removed image")
	}
	if got, err = s.Unpack(t.Context(), found, image.Hooks{}); err != nil || readTree(t, got.Root)["a"] != "1" {
		t.Errorf("got %+v, error %v", got, err)
	}
}

func TestFailedUnpackLeavesNoFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	s, err := image.Open(dir, image.Limits{Bytes: 100, Entries: 3})
	if err != nil {
		t.Fatal(err)
	}
	found := find(t, build(t, archive(t, entry{name: "a"}, entry{name: "b"}, entry{name: "c"}, entry{name: "d"})))
	if _, err := s.Unpack(t.Context(), found, image.Hooks{}); err == nil {
		t.Fatal("unpacked")
	}
	if _, err := s.Unpack(canceledContext(t), find(t, build(t, archive(t, entry{name: "a"}))), image.Hooks{}); !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
	for _, subdir := range []string{"new", "images"} {
		if left, err := os.ReadDir(filepath.Join(dir, subdir)); err != nil || len(left) > 0 {
			t.Errorf("got %v, error %v", left, err)
		}
	}
}

func TestCollect(t *testing.T) {
	s := newStore(t, largeLimits)
	var digests []string
	for _, content := range []string{"1", "2", "3"} {
		got, err := s.Unpack(t.Context(), find(t, build(t, archive(t, entry{name: "a", content: content}))), image.Hooks{})
		if err != nil {
			t.Fatal(err)
		}
		digests = append(digests, got.Digest)
	}
	removed, err := s.Collect(func(digest string) bool { return digest == digests[1] })
	if err != nil || len(removed) != 2 {
		t.Errorf("got %v, error %v", removed, err)
	}
	for i, digest := range digests {
		if _, exists := s.Get(digest); exists != (i == 1) {
			t.Errorf("image %d: exists = %v", i, exists)
		}
	}
	if removed, err = s.Collect(func(string) bool { return true }); err != nil || len(removed) > 0 {
		t.Errorf("got %v, error %v", removed, err)
	}
}

func TestGetRejectsPaths(t *testing.T) {
	s := newStore(t, largeLimits)
	for _, digest := range []string{"", "..", "sha256:../../etc", "sha256-00"} {
		if _, exists := s.Get(digest); exists {
			t.Errorf("Get(%q) found an image", digest)
		}
	}
}

// If the disk fills up, existing images stay and the new one leaves no files. The unpack succeeds once there is space.
func TestDiskFullDuringUnpack(t *testing.T) {
	tier.Root(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=8m"); err != nil {
		t.Fatalf("mount tmpfs (requires root): %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	s, err := image.Open(filepath.Join(dir, "store"), image.Limits{Bytes: 1 << 30, Entries: 100})
	if err != nil {
		t.Fatal(err)
	}
	first, err := s.Unpack(t.Context(), find(t, build(t, archive(t, entry{name: "a", content: "1"}))), image.Hooks{})
	if err != nil {
		t.Fatal(err)
	}
	large := find(t, build(t, archive(t, entry{name: "a", content: strings.Repeat("x", 4<<20)}))) // small when compressed
	if err := os.WriteFile(filepath.Join(dir, "other"), make([]byte, 5<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err = s.Unpack(t.Context(), large, image.Hooks{}); reasonOf(t, err) != image.NoSpace {
		t.Errorf("%v", err)
	}
	if left, err := os.ReadDir(filepath.Join(dir, "store", "new")); err != nil || len(left) > 0 {
		t.Errorf("got %v, error %v", left, err)
	}
	if readTree(t, first.Root)["a"] != "1" {
		t.Error("the existing image was removed")
	}
	if err := os.Remove(filepath.Join(dir, "other")); err != nil {
		t.Fatal(err)
	}
	if _, err = s.Unpack(t.Context(), large, image.Hooks{}); err != nil {
		t.Errorf("%v", err)
	}
}

// Concurrent callers wait for the first unpack, and all get the complete image.
func TestConcurrentUnpackOfSameImage(t *testing.T) {
	s := newStore(t, largeLimits)
	found := find(t, build(t, archive(t, entry{name: "a", content: strings.Repeat("x", 1<<20)})))
	roots := make(chan string)
	for range 8 {
		go func() {
			got, err := s.Unpack(t.Context(), found, image.Hooks{})
			if err != nil {
				roots <- err.Error()
				return
			}
			content, err := os.ReadFile(filepath.Join(got.Root, "a"))
			roots <- fmt.Sprint(len(content), err)
		}()
	}
	for range 8 {
		if got := <-roots; got != fmt.Sprint(1<<20, error(nil)) {
			t.Error(got)
		}
	}
}

// An image that Get returns must be intact, even if a concurrent Collect has already decided to remove it.
func TestCollectConcurrentWithGet(t *testing.T) {
	s := newStore(t, largeLimits)
	found := find(t, build(t, archive(t, entry{name: "a", content: "1"})))
	for range 20 {
		if _, err := s.Unpack(t.Context(), found, image.Hooks{}); err != nil {
			t.Fatal(err)
		}
		keepCalled, collected := make(chan struct{}), make(chan error, 1)
		go func() {
			_, err := s.Collect(func(string) bool { // the image is still unused
				close(keepCalled)
				for range 1000 { // let Get run
					runtime.Gosched()
				}
				return false
			})
			collected <- err
		}()
		<-keepCalled
		got, exists := s.Get(found.Digest.String())
		if err := <-collected; err != nil {
			t.Fatal(err)
		}
		if !exists {
			continue // the caller would unpack it again
		}
		if content, err := os.ReadFile(filepath.Join(got.Root, "a")); err != nil || string(content) != "1" {
			t.Fatalf("got content %q, error %v", content, err)
		}
	}
}
