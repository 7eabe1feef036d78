package imagebuild

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// WriteFile creates or replaces the file output, but only if write succeeds.
func WriteFile(ctx context.Context, output string, write func(io.Writer) error) error {
	if info, err := os.Stat(output); err == nil && !info.Mode().IsRegular() { // the rename would replace a device
		return fmt.Errorf("write %s: it exists and is not a regular file", output)
	}
	temporary, err := os.CreateTemp(filepath.Dir(output), "."+filepath.Base(output)+"-*")
	if err != nil {
		return fmt.Errorf("write %s: %w", output, err)
	}
	defer func() { _ = os.Remove(temporary.Name()) }() // already renamed on success
	err = errors.Join(write(cancelableWriter{ctx, temporary}), temporary.Chmod(0o644), temporary.Close())
	if err == nil {
		err = os.Rename(temporary.Name(), output)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", output, err)
	}
	return nil
}

// WriteOCIArchive writes a tar archive of an OCI image layout whose only entry is content: a v1.Image or a v1.ImageIndex.
func WriteOCIArchive(w io.Writer, tag name.Tag, content partial.Describable) error {
	descriptor, err := partial.Descriptor(content)
	if err != nil {
		return err
	}
	descriptor.Annotations = map[string]string{"io.containerd.image.name": tag.String(), "org.opencontainers.image.ref.name": tag.TagStr()}
	index, err := json.Marshal(v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex, Manifests: []v1.Descriptor{*descriptor}})
	if err != nil {
		return err
	}
	out := layoutWriter{tar.NewWriter(w), map[string]bool{}}
	if err := errors.Join(out.addBytes("oci-layout", []byte(`{"imageLayoutVersion":"1.0.0"}`)), out.addBytes("index.json", index)); err != nil {
		return err
	}
	if err := out.addContent(content); err != nil {
		return err
	}
	return out.Close()
}

// layoutWriter writes each file of a layout once.
type layoutWriter struct {
	*tar.Writer
	written map[string]bool
}

func blobPath(digest v1.Hash) string { return path.Join("blobs", digest.Algorithm, digest.Hex) }

func (w layoutWriter) add(name string, size int64, content io.Reader) error {
	if w.written[name] {
		return nil
	}
	w.written[name] = true
	if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Size: size, Mode: 0o644, ModTime: epoch}); err != nil {
		return err
	}
	_, err := io.Copy(w.Writer, content)
	return err
}

func (w layoutWriter) addBytes(name string, content []byte) error {
	return w.add(name, int64(len(content)), bytes.NewReader(content))
}

// addDocument adds the manifest or configuration that read returns.
func (w layoutWriter) addDocument(read func() ([]byte, error)) error {
	content, err := read()
	if err != nil {
		return err
	}
	digest, _, err := v1.SHA256(bytes.NewReader(content))
	if err != nil {
		return err
	}
	return w.addBytes(blobPath(digest), content)
}

func (w layoutWriter) addContent(content partial.Describable) error {
	switch content := content.(type) {
	case v1.Image:
		return w.addImage(content)
	case v1.ImageIndex:
		children, err := partial.Manifests(content)
		if err != nil {
			return err
		}
		for _, child := range children {
			if err := w.addContent(child); err != nil {
				return err
			}
		}
		return w.addDocument(content.RawManifest)
	}
	return fmt.Errorf("%T is neither an image nor an index", content)
}

func (w layoutWriter) addImage(image v1.Image) error {
	manifest, err := image.Manifest()
	if err != nil {
		return err
	}
	for _, d := range manifest.Layers {
		layer, err := image.LayerByDigest(d.Digest)
		if err != nil {
			return err
		}
		content, err := layer.Compressed()
		if err != nil {
			return err
		}
		if err := errors.Join(w.add(blobPath(d.Digest), d.Size, content), content.Close()); err != nil {
			return err
		}
	}
	return errors.Join(w.addDocument(image.RawConfigFile), w.addDocument(image.RawManifest))
}
