package image_test

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/fettle-dev/fettle/internal/packages/image"
)

// alter changes the digest of the selected blob in a layout. It appends a space, so the JSON stays equivalent.
func alter(t *testing.T, dir string, which func(content []byte) bool) {
	t.Helper()
	blobs, err := filepath.Glob(filepath.Join(dir, "blobs/sha256/*"))
	if err != nil {
		t.Fatal(err)
	}
	changed := 0
	for _, blob := range blobs {
		content, err := os.ReadFile(blob)
		if err != nil {
			t.Fatal(err)
		}
		if !which(content) {
			continue
		}
		changed++
		if err := os.WriteFile(blob, append(content, ' '), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if changed != 1 {
		t.Fatalf("%d blobs matched, want 1", changed)
	}
}

// digestRef returns a reference by digest, so that an archive stores no tag for the image.
func digestRef(t *testing.T, digest v1.Hash) name.Reference {
	t.Helper()
	ref, err := name.NewDigest("registry.invalid/org/package@" + digest.String())
	if err != nil {
		t.Fatal(err)
	}
	return ref
}

func TestFromFile(t *testing.T) {
	one, two := build(t, archive(t, entry{name: "one"})), build(t, archive(t, entry{name: "two"}))
	digest, err := two.Digest()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	writeLayout := func(name string, images map[string]v1.Image) string {
		path, err := layout.Write(filepath.Join(dir, name), empty.Index)
		if err != nil {
			t.Fatal(err)
		}
		for named, content := range images {
			var options []layout.Option
			if named != "" {
				options = append(options, layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": named}))
			}
			if err := path.AppendImage(content, options...); err != nil {
				t.Fatal(err)
			}
		}
		return string(path)
	}
	writeArchive := func(file string, images map[string]v1.Image) string {
		tagged := map[name.Tag]v1.Image{}
		for ref, content := range images {
			tag, err := name.NewTag(ref)
			if err != nil {
				t.Fatal(err)
			}
			tagged[tag] = content
		}
		at := filepath.Join(dir, file)
		if err := tarball.MultiWriteToFile(at, tagged); err != nil {
			t.Fatal(err)
		}
		return at
	}
	ref := image.Reference{Repository: "registry.invalid/org/package", Version: "2"}
	pinned := ref
	pinned.Digest = digest.String()
	both := writeLayout("both", map[string]v1.Image{"1": one, "2": two})
	broken := writeLayout("broken", map[string]v1.Image{"2": two})
	blobs, err := filepath.Glob(filepath.Join(broken, "blobs/sha256/*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, blob := range blobs {
		if content, err := os.ReadFile(blob); err == nil && content[0] == 0x1f { // the layer
			content[len(content)-1] ^= 1
			if err := os.WriteFile(blob, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	altered := writeLayout("altered", map[string]v1.Image{"2": two})
	alter(t, altered, func(b []byte) bool { return bytes.Contains(b, []byte(`"layers"`)) })
	writeMultiPlatform := func(t *testing.T, which func(content []byte) bool) string {
		t.Helper()
		path, err := layout.Write(t.TempDir(), empty.Index)
		if err != nil {
			t.Fatal(err)
		}
		inner := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: two, Platform: &image.Platform})
		if err := path.AppendIndex(inner); err != nil {
			t.Fatal(err)
		}
		if which != nil {
			alter(t, string(path), which)
		}
		return string(path)
	}
	unnamed := filepath.Join(dir, "unnamed.tar")
	if err := tarball.WriteToFile(unnamed, digestRef(t, digest), two); err != nil {
		t.Fatal(err)
	}
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		name   string
		path   string
		ref    image.Reference
		reason string
	}{
		{name: "layout with one image", path: writeLayout("single", map[string]v1.Image{"": two}), ref: ref},
		{name: "layout with two images, by version", path: both, ref: ref},
		{name: "layout with two images, by digest", path: both, ref: pinned},
		{name: "layout without the image", path: both, ref: image.Reference{Repository: "x.invalid/y", Version: "3"}, reason: image.NotFound},
		{name: "layout with an altered layer", path: broken, ref: ref, reason: image.WrongDigest},
		{name: "layout with an altered manifest", path: altered, ref: ref, reason: image.WrongDigest},
		{name: "layout with an altered manifest, by digest", path: altered, ref: pinned, reason: image.WrongDigest},
		{name: "multi-platform layout", path: writeMultiPlatform(t, nil), ref: ref},
		{name: "layout with an altered inner index", path: writeMultiPlatform(t, func(b []byte) bool { return bytes.Contains(b, []byte(`"manifests"`)) }), ref: ref, reason: image.WrongDigest},
		{name: "layout with an altered inner manifest", path: writeMultiPlatform(t, func(b []byte) bool { return bytes.Contains(b, []byte(`"layers"`)) }), ref: ref, reason: image.WrongDigest},
		{name: "archive with one image", path: writeArchive("one.tar", map[string]v1.Image{"registry.invalid/org/package:2": two}), ref: ref},
		{name: "archive with one image from a mirror", path: writeArchive("mirrored.tar", map[string]v1.Image{"x.invalid/y:2": two}), ref: ref},
		{name: "archive with another version", path: writeArchive("other.tar", map[string]v1.Image{"registry.invalid/org/package:1": one}), ref: ref, reason: image.NotFound},
		{name: "archive with one unnamed image", path: unnamed, ref: ref},
		{name: "archive with two images", path: writeArchive("two.tar", map[string]v1.Image{"registry.invalid/org/package:2": two, "registry.invalid/org/package:1": one}), ref: ref},
		{name: "archive without the image", path: filepath.Join(dir, "two.tar"), ref: image.Reference{Repository: "x.invalid/y", Version: "3"}, reason: image.NotFound},
		{name: "nothing", path: filepath.Join(dir, "nothing"), ref: ref, reason: image.NotFound},
		{name: "empty directory", path: t.TempDir(), ref: ref, reason: image.Malformed},
		{name: "pipe without a writer", path: pipe, ref: ref, reason: image.Malformed},
		{name: "file that is not an archive", path: filepath.Join(broken, "index.json"), ref: ref, reason: image.Malformed},
	} {
		t.Run(tc.name, func(t *testing.T) {
			found, err := image.FromFile(tc.path, tc.ref)
			var got *image.Unpacked
			if err == nil {
				got, err = newStore(t, largeLimits).Unpack(t.Context(), found, image.Hooks{})
			}
			switch {
			case tc.reason != "":
				if reasonOf(t, err) != tc.reason {
					t.Errorf("%v", err)
				}
			case err != nil:
				t.Error(err)
			default:
				if _, ok := readTree(t, got.Root)["two"]; !ok {
					t.Errorf("got the wrong image: %v", readTree(t, got.Root))
				}
			}
		})
	}
}

// An unnamed image could be any version, so it must not match.
func TestNamedInFile(t *testing.T) {
	content := build(t, archive(t, entry{name: "a"}))
	digest, err := content.Digest()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	tag, err := name.NewTag("registry.invalid/org/package:2")
	if err != nil {
		t.Fatal(err)
	}
	for file, ref := range map[string]name.Reference{"named.tar": tag, "unnamed.tar": digestRef(t, digest)} {
		if err := tarball.WriteToFile(filepath.Join(dir, file), ref, content); err != nil {
			t.Fatal(err)
		}
	}
	for subdir, options := range map[string][]layout.Option{"named": {layout.WithAnnotations(map[string]string{"org.opencontainers.image.ref.name": "2"})}, "unnamed": nil} {
		path, err := layout.Write(filepath.Join(dir, subdir), empty.Index)
		if err != nil {
			t.Fatal(err)
		}
		if err := path.AppendImage(content, options...); err != nil {
			t.Fatal(err)
		}
	}
	for _, tc := range []struct {
		path, version string
		found         bool
	}{{"named.tar", "2", true}, {"named.tar", "1", false}, {"unnamed.tar", "2", false}, {"named", "2", true}, {"named", "1", false}, {"unnamed", "2", false}} {
		_, err := image.NamedInFile(filepath.Join(dir, tc.path), image.Reference{Repository: "registry.invalid/org/package", Version: tc.version})
		if tc.found != (err == nil) || err != nil && reasonOf(t, err) != image.NotFound {
			t.Errorf("%s, version %s: %v", tc.path, tc.version, err)
		}
	}
}
