package image

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/fettle-dev/fettle/internal/packages/artifact"
	"github.com/fettle-dev/fettle/internal/packages/format"
)

// maxManifest is the maximum size of a manifest or an index, in bytes.
const maxManifest = 4 << 20

func rejectArtifact(err error) error {
	return reasonErrorf(ArtifactRejected, "invalid package artifact: %w", err)
}

// classify checks a manifest or an index. It returns the parsed manifest of a package artifact, and nil for anything else.
func classify(raw []byte, mediaType types.MediaType) (*v1.Manifest, error) {
	if len(raw) > maxManifest {
		return nil, reasonErrorf(TooLarge, "manifest is %d bytes, the limit is %d", len(raw), maxManifest)
	}
	withoutParameters, _, _ := strings.Cut(string(mediaType), ";")
	m, err := artifact.ParseManifest(raw, types.MediaType(withoutParameters))
	if err != nil {
		return nil, rejectArtifact(err)
	}
	return m, nil
}

// unpackArtifact unpacks the payload to where an image has its package, so that callers need not distinguish the two.
func (s *Store) unpackArtifact(ctx context.Context, image source, root string) (imageMetadata, error) {
	metadata, err := image.artifactMetadata(ctx)
	if err != nil {
		return imageMetadata{}, err
	}
	payload := image.artifact.Layers
	if len(payload) > maxLayers {
		return imageMetadata{}, reasonErrorf(TooLarge, "%d layers exceed the limit of %d", len(payload), maxLayers)
	}
	var size int64
	for _, d := range payload {
		size += min(d.Size, 1<<50) // the sum must not overflow
	}
	if err := s.checkCompressedSize(size, image.hooks); err != nil {
		return imageMetadata{}, err
	}
	if err := os.Mkdir(root, 0o755); err != nil {
		return imageMetadata{}, reasonError{NotStored, err}
	}
	u, err := newUnpacker(filepath.Join(root, format.ImageDir), s.limits, image)
	if err != nil {
		return imageMetadata{}, err
	}
	defer u.close()
	if err := u.root.Chmod(".", 0o755); err != nil { // regardless of the umask
		return imageMetadata{}, wrapWriteError(err)
	}
	for i, d := range payload {
		if err := u.unpackPayload(ctx, d); err != nil {
			return imageMetadata{}, fmt.Errorf("layer %d of %d: %w", i+1, len(payload), err)
		}
	}
	if err := image.room.result(nil); err != nil { // there is no config.json to compare
		return imageMetadata{}, err
	}
	return imageMetadata{NoUninstall: metadata.Uninstall == artifact.Unsupported}, u.matchConfig(metadata)
}

// artifactMetadata fetches, verifies and parses the metadata.
func (i source) artifactMetadata(ctx context.Context) (artifact.Metadata, error) {
	in, err := i.openBlob(ctx, i.artifact.Config)
	if err != nil {
		return artifact.Metadata{}, fmt.Errorf("metadata: %w", err)
	}
	defer in.closer.Close()
	raw, _ := io.ReadAll(in) // verify reports the error
	if err := in.verify(); err != nil {
		return artifact.Metadata{}, fmt.Errorf("metadata: %w", err)
	}
	metadata, err := artifact.ParseMetadata(raw)
	if err != nil {
		return artifact.Metadata{}, rejectArtifact(err)
	}
	return metadata, nil
}

// unpackPayload unpacks one layer of an artifact on top of the previous ones.
func (u *unpacker) unpackPayload(ctx context.Context, d v1.Descriptor) error {
	in, err := u.from.openBlob(ctx, d)
	if err != nil {
		return err
	}
	defer in.closer.Close()
	err = u.unpackPayloadEntries(ctx, in)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil && slices.Contains([]string{TooLarge, NoSpace, NotStored}, reasonOf(err)) {
		return err
	}
	// A transfer that broke or was altered also looks like an invalid archive.
	if err := in.verify(); err != nil {
		return err
	}
	if err != nil {
		return rejectArtifact(err)
	}
	return nil
}

func (u *unpacker) unpackPayloadEntries(ctx context.Context, in io.Reader) error {
	plain, err := gzip.NewReader(in)
	if err != nil {
		return fmt.Errorf("not compressed with gzip: %w", err)
	}
	return u.forEachEntry(ctx, plain, u.unpackPayloadEntry)
}

// unpackPayloadEntry is stricter than unpackEntry: it never follows a link, and knows neither whiteouts nor owners.
func (u *unpacker) unpackPayloadEntry(ctx context.Context, h *tar.Header, content io.Reader) error {
	name, err := cleanName(h.Name)
	switch {
	case err != nil:
		return err
	case h.Name == "" || path.IsAbs(h.Name):
		return errors.New("name must be a relative path")
	case h.Typeflag == tar.TypeLink:
		return errors.New("hard links are not allowed; replace it with a copy")
	case h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeDir && h.Typeflag != tar.TypeSymlink:
		return fmt.Errorf("type %q is not a regular file, a directory or a symbolic link", h.Typeflag)
	case h.Typeflag == tar.TypeSymlink && (h.Linkname == "" || len(h.Linkname) >= maxNameLength):
		return fmt.Errorf("the target of a link must have 1 to %d bytes", maxNameLength-1)
	case name == "." && h.Typeflag != tar.TypeDir:
		return errors.New("the root must be a directory")
	case name == ".":
		return nil
	}
	if err := u.ensureRealDir(path.Dir(name)); err != nil {
		return err
	}
	const keepOwner = -1
	plain := tar.Header{Typeflag: h.Typeflag, Linkname: h.Linkname, Size: h.Size, Mode: h.Mode & 0o777, Uid: keepOwner, Gid: keepOwner, ModTime: time.Now()}
	return u.write(ctx, &plain, name, content)
}

// ensureRealDir creates a directory and its parents. It fails if one of them is a link or a file.
func (u *unpacker) ensureRealDir(dir string) error {
	if dir == "." || dir == u.parent {
		return nil
	}
	if err := u.ensureRealDir(path.Dir(dir)); err != nil {
		return err
	}
	info, err := u.root.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		if err = u.root.Mkdir(dir, 0o755); err == nil {
			err = u.root.Chmod(dir, 0o755) // regardless of the umask
		}
	} else if err == nil && !info.IsDir() {
		return fmt.Errorf("the path passes through %.200q, which is a link or a file", dir)
	}
	if err == nil {
		u.parent = dir
	}
	return wrapWriteError(err)
}

// matchConfig returns an error unless the unpacked config.json equals the copy in the metadata.
func (u *unpacker) matchConfig(metadata artifact.Metadata) error {
	info, err := u.root.Lstat(format.ConfigFile)
	switch {
	case err != nil || !info.Mode().IsRegular():
		return rejectArtifact(fmt.Errorf("the payload has no regular file %s at its root", format.ConfigFile))
	case info.Size() > format.MaxConfig:
		return rejectArtifact(fmt.Errorf("%s is %d bytes, the limit is %d", format.ConfigFile, info.Size(), format.MaxConfig))
	}
	config, err := u.root.ReadFile(format.ConfigFile)
	if err != nil {
		return reasonError{NotStored, err}
	}
	if !metadata.Matches(config) {
		return rejectArtifact(fmt.Errorf("config in the metadata differs from %s in the payload", format.ConfigFile))
	}
	return nil
}

// blobReader reads a blob as it is stored. The caller must call verify.
type blobReader struct {
	in     io.Reader
	closer io.Closer
	want   v1.Descriptor
	sum    hash.Hash
	size   int64
	// err is the first error of in, including io.EOF.
	err error
}

func (i source) openBlob(ctx context.Context, d v1.Descriptor) (*blobReader, error) {
	sum, err := v1.Hasher(d.Digest.Algorithm)
	if err != nil {
		return nil, rejectArtifact(err)
	}
	blob, err := i.content.LayerByDigest(d.Digest)
	if err != nil {
		return nil, err
	}
	in, err := i.openLayer(ctx, blob, v1.Layer.Compressed, i.hooks)
	if err != nil {
		return nil, err
	}
	return &blobReader{in: io.LimitReader(in, d.Size+1), closer: in, want: d, sum: sum}, nil
}

func (b *blobReader) Read(p []byte) (n int, err error) {
	if b.err == nil {
		n, b.err = b.in.Read(p)
		b.sum.Write(p[:n])
		b.size += int64(n)
	}
	return n, b.err
}

// verify reads the rest of the blob, and compares its size and digest with the descriptor.
func (b *blobReader) verify() error {
	if _, err := io.Copy(io.Discard, b); err != nil {
		return err
	}
	if got := hex.EncodeToString(b.sum.Sum(nil)); got != b.want.Digest.Hex || b.size != b.want.Size {
		return reasonErrorf(WrongDigest, "content does not match the size %d and the digest %s in the manifest", b.want.Size, b.want.Digest)
	}
	return nil
}
