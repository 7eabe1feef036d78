package image_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/fettle-dev/fettle/internal/packages/artifact"
	"github.com/fettle-dev/fettle/internal/packages/image"
)

// rawArtifact is written by hand, so that it can break every rule.
type rawArtifact struct {
	// top is the descriptor that the tag refers to.
	top   v1.Descriptor
	blobs map[string][]byte
}

func (a *rawArtifact) add(mediaType types.MediaType, content []byte) v1.Descriptor {
	digest, size, _ := v1.SHA256(bytes.NewReader(content))
	a.blobs[digest.Hex] = content
	return v1.Descriptor{MediaType: mediaType, Digest: digest, Size: size}
}

func (a *rawArtifact) tag(mediaType types.MediaType, manifest any) {
	raw, _ := json.Marshal(manifest)
	a.top = a.add(mediaType, raw)
}

func gzipped(content []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(content)
	w.Close()
	return b.Bytes()
}

const supported = `{"uninstall": "supported", "config": {"a": 1}}`

var configEntry = entry{name: "./config.json", content: `{ "a":1.0 }`}

func newArtifact(metadata string, layers ...[]byte) (*rawArtifact, v1.Manifest) {
	a := &rawArtifact{blobs: map[string][]byte{}}
	m := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: a.add(artifact.MetadataType, []byte(metadata))}
	for _, l := range layers {
		m.Layers = append(m.Layers, a.add(artifact.PayloadType, l))
	}
	a.tag(m.MediaType, m)
	return a, m
}

func (a *rawArtifact) layoutEntries() []entry {
	index, _ := json.Marshal(v1.IndexManifest{SchemaVersion: 2, Manifests: []v1.Descriptor{a.top}})
	entries := []entry{{name: "./index.json", content: string(index)}}
	for hex, content := range a.blobs {
		entries = append(entries, entry{name: "blobs/sha256/" + hex, content: string(content)})
	}
	return entries
}

// fromEverySource unpacks the artifact from a registry, a layout and an archive.
func (a *rawArtifact) fromEverySource(t *testing.T, limits image.Limits, check func(*testing.T, *image.Unpacked, error)) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, hex, byDigest := strings.Cut(r.URL.Path, "sha256:")
		w.Header().Set("Content-Type", string(types.OCIManifestSchema1))
		if !byDigest {
			hex = a.top.Digest.Hex
			w.Header().Set("Content-Type", string(a.top.MediaType))
		}
		w.Write(a.blobs[hex])
	}))
	defer server.Close()
	dir := t.TempDir()
	for _, e := range append(a.layoutEntries(), entry{name: "archive.tar", content: string(archive(t, a.layoutEntries()...))}) {
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, filepath.Dir(e.name)), 0o700), os.WriteFile(filepath.Join(dir, e.name), []byte(e.content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	ref := image.Reference{Repository: server.Listener.Addr().String() + "/org/package", Version: "1.0.0"}
	for source, find := range map[string]func() (*image.Image, error){
		"registry": func() (*image.Image, error) { return image.Registry{}.Find(t.Context(), ref) },
		"layout":   func() (*image.Image, error) { return image.FromFile(dir, ref) },
		"archive":  func() (*image.Image, error) { return image.FromFile(dir+"/archive.tar", ref) },
	} {
		t.Run(source, func(t *testing.T) {
			var unpacked *image.Unpacked
			found, err := find()
			if err == nil {
				unpacked, err = newStore(t, limits).Unpack(t.Context(), found, image.Hooks{})
			}
			check(t, unpacked, err)
		})
	}
}

func TestArtifactIsUnpackedAsAPackage(t *testing.T) {
	a, _ := newArtifact(strings.Replace(supported, "supported", "unsupported", 1),
		gzipped(archive(t, entry{name: "./", mode: 0o700, kind: tar.TypeDir}, entry{name: "config.json", content: "old"}, entry{name: "dir/old"}, entry{name: "kept/a"},
			entry{name: "link", link: "kept/a"}, entry{name: "host", link: "/etc/passwd"}, entry{name: "empty/"}, entry{name: "su", mode: 0o4750})),
		gzipped(archive(t, configEntry, entry{name: "dir", content: "file"}, entry{name: "kept/", mode: 0o710, kind: tar.TypeDir}, entry{name: "kept/.wh.a"},
			entry{name: "link", content: "replaced", mode: 0o600})))
	a.fromEverySource(t, largeLimits, func(t *testing.T, got *image.Unpacked, err error) {
		if err != nil {
			t.Fatal(err)
		}
		if !got.NoUninstall || got.Digest != a.top.Digest.String() {
			t.Errorf("got %+v", got)
		}
		dir := filepath.Join(got.Root, "skyhook-package")
		want := map[string]string{"config.json": configEntry.content, "dir": "file", "kept/": "", "kept/a": "", "kept/.wh.a": "", "link": "replaced", "host": "-> /etc/passwd", "empty/": "", "su": ""}
		if tree := readTree(t, dir); !maps.Equal(tree, want) {
			t.Errorf("got files %q", tree)
		}
		for name, mode := range map[string]fs.FileMode{".": fs.ModeDir | 0o755, "kept": fs.ModeDir | 0o710, "su": 0o750, "link": 0o600} {
			if info, err := os.Lstat(filepath.Join(dir, name)); err != nil || info.Mode() != mode {
				t.Errorf("%s: got %v, %v; want mode %v", name, info, err, mode)
			}
		}
	})
}

func TestInvalidArtifactIsRejected(t *testing.T) {
	payload := func(entries ...entry) []byte { return gzipped(archive(t, append([]entry{configEntry}, entries...)...)) }
	for _, tc := range []struct {
		name, metadata string
		layers         [][]byte
		change         func(*rawArtifact, v1.Manifest)
		reason, want   string
	}{
		{name: "hard link", layers: [][]byte{payload(entry{name: "a", hard: "config.json"})}, want: "hard links"},
		{name: "device", layers: [][]byte{payload(entry{name: "a", kind: tar.TypeChar})}, want: `entry "a": type`},
		{name: "pipe", layers: [][]byte{payload(entry{name: "a", kind: tar.TypeFifo})}, want: `entry "a": type`},
		{name: "absolute name", layers: [][]byte{payload(entry{name: "/a"})}, want: "relative path"},
		{name: "parent directory", layers: [][]byte{payload(entry{name: "a/../b"})}, want: "parent directory"},
		{name: "long name", layers: [][]byte{payload(entry{name: strings.Repeat("a", 256)})}, want: "too long"},
		{name: "link without a target", layers: [][]byte{payload(entry{name: "a", kind: tar.TypeSymlink})}, want: "target of a link"},
		{name: "root is a file", layers: [][]byte{payload(entry{name: "."})}, want: "root must be a directory"},
		{name: "through a link of a lower layer", layers: [][]byte{payload(entry{name: "d/"}, entry{name: "l", link: "d"}), payload(entry{name: "l/x/y"})}, want: `passes through "l"`},
		{name: "through a directory that became a link", layers: [][]byte{payload(entry{name: "d/a"}, entry{name: "d", link: "."}, entry{name: "d/b"})}, want: `passes through "d"`},
		{name: "through a file", layers: [][]byte{payload(entry{name: "config.json/a"})}, want: "passes through"},
		{name: "not compressed", layers: [][]byte{archive(t, configEntry)}, want: "gzip"},
		{name: "truncated before it was pushed", layers: [][]byte{payload()[:30]}, want: "EOF"},
		{name: "no config.json", layers: [][]byte{gzipped(archive(t, entry{name: "skyhook-package/config.json"}))}, want: "no regular file config.json"},
		{name: "config.json is a link", layers: [][]byte{payload(entry{name: "a", content: configEntry.content}, entry{name: "config.json", link: "a"})}, want: "no regular file config.json"},
		{name: "config.json differs", layers: [][]byte{payload(entry{name: "config.json", content: `{"a": 2}`})}, want: "differs from config.json"},
		{name: "interrupt", metadata: `{"uninstall": "supported", "config": {}, "interrupt": {}}`, want: "declares an interrupt"},
		{name: "host files", want: "host files", change: func(a *rawArtifact, m v1.Manifest) {
			m.Layers = append(m.Layers, a.add(artifact.HostFilesType, payload()))
			a.tag(m.MediaType, m)
		}},
		{name: "in an index", want: "cannot be an index", change: func(a *rawArtifact, _ v1.Manifest) {
			a.top.Platform = &image.Platform
			a.tag(types.OCIImageIndex, v1.IndexManifest{SchemaVersion: 2, Manifests: []v1.Descriptor{a.top}})
		}},
		{name: "as an index", want: "cannot be an index", change: func(a *rawArtifact, _ v1.Manifest) {
			a.tag(types.OCIImageIndex, v1.IndexManifest{SchemaVersion: 2, ArtifactType: artifact.Type})
		}},
		{name: "large manifest", reason: image.TooLarge, want: "4194304", change: func(a *rawArtifact, m v1.Manifest) {
			m.Annotations = map[string]string{"padding": strings.Repeat("x", 4<<20)}
			a.tag(m.MediaType, m)
		}},
		{name: "too many entries", layers: [][]byte{payload(slices.Repeat([]entry{{name: "a"}}, 10)...)}, reason: image.TooLarge, want: "entries"},
		{name: "too many bytes", layers: [][]byte{payload(entry{name: "a", content: strings.Repeat("x", 20_000)})}, reason: image.TooLarge, want: "bytes"},
		{name: "altered layer", reason: image.WrongDigest, change: func(a *rawArtifact, m v1.Manifest) { a.blobs[m.Layers[0].Digest.Hex][0] ^= 1 }},
		{name: "altered metadata", reason: image.WrongDigest, change: func(a *rawArtifact, m v1.Manifest) { a.blobs[m.Config.Digest.Hex][0] ^= 1 }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.metadata == "" {
				tc.metadata = supported
			}
			if tc.layers == nil {
				tc.layers = [][]byte{payload()}
			}
			if tc.reason == "" {
				tc.reason = image.ArtifactRejected
			}
			a, m := newArtifact(tc.metadata, tc.layers...)
			if tc.change != nil {
				tc.change(a, m)
			}
			a.fromEverySource(t, image.Limits{Bytes: 10_000, Entries: 10}, func(t *testing.T, _ *image.Unpacked, err error) {
				if reasonOf(t, err) != tc.reason || !strings.Contains(err.Error(), tc.want) {
					t.Errorf("got %s: %v; want %s: %s", reasonOf(t, err), err, tc.reason, tc.want)
				}
			})
		})
	}
}
