package imagebuild_test

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/fettle-dev/fettle/internal/imagebuild"
	"github.com/fettle-dev/fettle/test/must"
)

func build(ctx context.Context, t *testing.T, dir string) (v1.Image, error) {
	t.Helper()
	layer, err := imagebuild.NewLayer(ctx, must.Value(imagebuild.Tree(dir, "/p")), types.DockerLayer, t.TempDir())
	if err != nil {
		return nil, err
	}
	t.Cleanup(layer.Close)
	return imagebuild.Image(layer, imagebuild.Config{Architecture: "amd64"})
}

func TestTreeIsWrittenAsItIs(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	at := func(name string) string { return filepath.Join(dir, name) }
	long := strings.Repeat("n", 200)
	if err := errors.Join(
		os.Mkdir(at("tmp"), 0o700), os.Chmod(at("tmp"), 0o777|fs.ModeSticky), os.WriteFile(at("su"), nil, 0o600), os.Chmod(at("su"), 0o750|fs.ModeSetuid),
		os.WriteFile(at(long), nil, 0o400), os.WriteFile(at("\xff"), nil, 0o600), os.Link(at("\xff"), at("hard")),
		os.Symlink("/absent", at("dangling")), os.Symlink(".", at("loop")), os.MkdirAll(at("skip/below"), 0o700), os.Symlink(dir, link),
	); err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	if err := imagebuild.WriteTar(t.Context(), &archive, must.Value(imagebuild.Tree(link, "/a/b", "skip"))); err != nil {
		t.Fatal(err)
	}
	var got []string
	for r := tar.NewReader(&archive); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		got = append(got, fmt.Sprintf("%s %c%o%s", must.Value(h, err).Name, h.Typeflag, h.Mode, h.Linkname))
	}
	want := []string{"a/ 5755", "a/b/ 5755", "a/b/dangling 2777/absent", "a/b/hard 0600", "a/b/loop 2777.", "a/b/" + long + " 0400", "a/b/su 04750", "a/b/tmp/ 51777", "a/b/\xff 0600"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWhatAnImageCannotHoldIsRejected(t *testing.T) {
	for want, create := range map[string]func(dir string) error{
		"not a regular file": func(dir string) error { return syscall.Mkfifo(dir+"/pipe", 0o600) },
		"starts with .wh.":   func(dir string) error { return os.WriteFile(dir+"/.wh.a", nil, 0o600) },
	} {
		dir := t.TempDir()
		if err := create(dir); err != nil {
			t.Fatal(err)
		}
		if _, err := build(t.Context(), t, dir); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), dir) {
			t.Errorf("got %v, want %q and the file", err, want)
		}
	}
}

func TestContentIsStreamed(t *testing.T) {
	const size = 32 << 20
	dir := t.TempDir()
	if err := errors.Join(os.WriteFile(dir+"/driver", nil, 0o600), os.Truncate(dir+"/driver", size)); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	must.Value(imagebuild.NewLayer(t.Context(), must.Value(imagebuild.Tree(dir, "/p")), types.DockerUncompressedLayer, t.TempDir())).Close()
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > size/4 {
		t.Errorf("allocated %d bytes for a file of %d", allocated, size)
	}
}

func TestCancellationLeavesNoFile(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	dir := t.TempDir()
	_, buildErr := imagebuild.NewLayer(ctx, must.Value(imagebuild.Tree(dir, "/p")), types.DockerLayer, dir)
	writeErr := imagebuild.WriteFile(ctx, dir+"/out.tar", func(w io.Writer) error {
		_, err := io.WriteString(w, "x")
		return err
	})
	if left := must.Value(os.ReadDir(dir)); !errors.Is(buildErr, context.Canceled) || !errors.Is(writeErr, context.Canceled) || len(left) > 0 {
		t.Errorf("errors %v and %v, files %v", buildErr, writeErr, left)
	}
}

// plainRegistry is a registry without TLS that is served in this process, so no request reaches a network.
type plainRegistry struct{ http.Handler }

func (p plainRegistry) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "https" {
		return nil, http.ErrSchemeMismatch
	}
	served := r.Clone(r.Context())
	if served.Body == nil {
		served.Body = http.NoBody
	}
	w := httptest.NewRecorder()
	p.ServeHTTP(w, served)
	response := w.Result()
	response.Request = r
	return response, nil
}

func TestPlainHTTPNeedsLoopbackOrConsent(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	image := must.Value(build(t.Context(), t, t.TempDir()))
	if err := validate.Image(image); err != nil {
		t.Error(err)
	}
	for _, tc := range []struct {
		host            string
		consent, pushed bool
	}{
		{"127.0.0.1:5000", false, true}, {"localhost:5000", false, true},
		{"10.0.0.1:5000", false, false}, {"10.0.0.1:5000", true, true}, {"registry.test", false, false}, {"registry.test", true, true},
	} {
		transport := plainRegistry{registry.New(registry.Logger(log.New(io.Discard, "", 0)))}
		err := imagebuild.Push(t.Context(), must.Value(name.NewTag(tc.host+"/team/a:1")), image, imagebuild.PushOptions{Transport: transport, PlainHTTP: tc.consent})
		if (err == nil) != tc.pushed || err != nil && !errors.Is(err, http.ErrSchemeMismatch) {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}
