package image

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// layoutIndexFile is the entry point of an OCI layout.
const layoutIndexFile = "index.json"

// layoutFiles opens a file of an OCI layout by its relative path. The library reads only layouts in directories, and
// neither limits nor verifies their manifests.
type layoutFiles func(name string) (io.ReadCloser, error)

func inDirectory(dir string) layoutFiles {
	return func(name string) (io.ReadCloser, error) {
		name = filepath.Join(dir, name)
		if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // reading a pipe may block forever
			return nil, fmt.Errorf("%s is not a regular file", name)
		}
		return os.Open(name)
	}
}

func inArchive(file string) layoutFiles {
	return func(name string) (io.ReadCloser, error) {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		for archive := tar.NewReader(f); ; {
			h, err := archive.Next()
			if err == nil && h.Typeflag == tar.TypeReg && path.Clean(h.Name) == name {
				return struct {
					io.Reader
					io.Closer
				}{archive, f}, nil
			}
			if errors.Is(err, io.EOF) {
				err = &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
			}
			if err != nil {
				f.Close()
				return nil, err
			}
		}
	}
}

func (open layoutFiles) has(name string) bool {
	f, err := open(name)
	if err == nil {
		f.Close()
	}
	return err == nil
}

// read returns the content of a file of at most limit bytes.
func (open layoutFiles) read(name string, limit int64) ([]byte, error) {
	f, err := open(name)
	if err != nil {
		return nil, reasonError{Malformed, err}
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil {
		return nil, reasonErrorf(Malformed, "read %s: %w", name, err)
	}
	if int64(len(content)) > limit {
		return nil, reasonErrorf(TooLarge, "%s exceeds the limit of %d bytes", name, limit)
	}
	return content, nil
}

func blobPath(digest v1.Hash) string { return path.Join("blobs", digest.Algorithm, digest.Hex) }

// index returns the layout's top-level index.
func (open layoutFiles) index() (*layoutManifest, error) {
	raw, err := open.read(layoutIndexFile, maxManifest)
	if err != nil {
		return nil, fmt.Errorf("not an OCI layout: %w", err)
	}
	return &layoutManifest{files: open, mediaType: types.OCIImageIndex, raw: raw}, nil
}

// layoutManifest is a manifest or an index in a layout. It implements partial.CompressedImageCore and v1.ImageIndex.
type layoutManifest struct {
	files     layoutFiles
	mediaType types.MediaType
	raw       []byte
}

func (m *layoutManifest) MediaType() (types.MediaType, error) { return m.mediaType, nil }
func (m *layoutManifest) RawManifest() ([]byte, error)        { return m.raw, nil }
func (m *layoutManifest) Digest() (v1.Hash, error)            { return partial.Digest(m) }
func (m *layoutManifest) Size() (int64, error)                { return int64(len(m.raw)), nil }

func (m *layoutManifest) IndexManifest() (*v1.IndexManifest, error) {
	var index v1.IndexManifest
	if err := json.Unmarshal(m.raw, &index); err != nil {
		return nil, reasonErrorf(Malformed, "read index: %w", err)
	}
	return &index, nil
}

// child reads a manifest that this index lists, and verifies its digest.
func (m *layoutManifest) child(digest v1.Hash) (*layoutManifest, error) {
	index, err := m.IndexManifest()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(index.Manifests, func(d v1.Descriptor) bool { return d.Digest == digest })
	if i < 0 {
		return nil, reasonErrorf(Malformed, "the index has no manifest %s", digest)
	}
	raw, err := m.files.read(blobPath(digest), maxManifest)
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	if got := digestOf(raw); got != digest.String() {
		return nil, reasonErrorf(WrongDigest, "manifest has digest %s, expected %s", got, digest)
	}
	return &layoutManifest{files: m.files, mediaType: index.Manifests[i].MediaType, raw: raw}, nil
}

func (m *layoutManifest) Image(digest v1.Hash) (v1.Image, error) {
	child, err := m.child(digest)
	if err != nil {
		return nil, err
	}
	return partial.CompressedToImage(child)
}

func (m *layoutManifest) ImageIndex(digest v1.Hash) (v1.ImageIndex, error) {
	child, err := m.child(digest)
	if err != nil {
		return nil, err
	}
	return child, nil
}

func (m *layoutManifest) RawConfigFile() ([]byte, error) {
	manifest, err := partial.Manifest(m)
	if err != nil {
		return nil, reasonErrorf(Malformed, "read manifest: %w", err)
	}
	return m.files.read(blobPath(manifest.Config.Digest), maxImageConfig)
}

func (m *layoutManifest) LayerByDigest(digest v1.Hash) (partial.CompressedLayer, error) {
	manifest, err := partial.Manifest(m)
	if err != nil {
		return nil, reasonErrorf(Malformed, "read manifest: %w", err)
	}
	for _, d := range append(manifest.Layers, manifest.Config) {
		if d.Digest == digest {
			return layoutBlob{m.files, d}, nil
		}
	}
	return nil, reasonErrorf(Malformed, "the manifest has no layer %s", digest)
}

// layoutBlob implements partial.CompressedLayer.
type layoutBlob struct {
	files      layoutFiles
	descriptor v1.Descriptor
}

func (b layoutBlob) Digest() (v1.Hash, error)            { return b.descriptor.Digest, nil }
func (b layoutBlob) Size() (int64, error)                { return b.descriptor.Size, nil }
func (b layoutBlob) MediaType() (types.MediaType, error) { return b.descriptor.MediaType, nil }

func (b layoutBlob) Compressed() (io.ReadCloser, error) {
	f, err := b.files(blobPath(b.descriptor.Digest))
	if err != nil {
		return nil, reasonError{Malformed, err}
	}
	return f, nil
}
