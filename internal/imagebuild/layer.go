package imagebuild

import (
	"bufio"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Layer is a layer in a temporary file. It implements partial.CompressedLayer.
type Layer struct {
	file           *os.File
	mediaType      types.MediaType
	digest, diffID v1.Hash
	size           int64
	// whiteout is the source of an entry whose name means a deletion in an image, or "".
	whiteout string
}

// NewLayer reads the entries once and stores them in an unnamed file in scratchDir. The layer is compressed if the media
// type ends in gzip. The caller must Close it.
func NewLayer(ctx context.Context, entries []Entry, mediaType types.MediaType, scratchDir string) (*Layer, error) {
	file, err := os.CreateTemp(scratchDir, ".layer-*")
	if err != nil {
		return nil, fmt.Errorf("create temporary file: %w", err)
	}
	l := &Layer{file: file, mediaType: mediaType}
	if err = os.Remove(file.Name()); err == nil {
		err = l.fill(ctx, entries)
	}
	if err != nil {
		l.Close()
		return nil, err
	}
	for _, e := range entries {
		if strings.Contains(e.Path, "/.wh.") {
			l.whiteout = e.Source
		}
	}
	return l, nil
}

func (l *Layer) fill(ctx context.Context, entries []Entry) (err error) {
	stored, plain := sha256.New(), sha256.New()
	out := bufio.NewWriter(io.MultiWriter(l.file, stored))
	if strings.HasSuffix(string(l.mediaType), "gzip") {
		zip, _ := gzip.NewWriterLevel(out, gzip.BestSpeed) // fails only for an invalid level
		if err = WriteTar(ctx, io.MultiWriter(zip, plain), entries); err == nil {
			err = zip.Close()
		}
	} else {
		plain, err = stored, WriteTar(ctx, out, entries)
	}
	if err != nil {
		return err
	}
	flushErr := out.Flush()
	l.digest, l.diffID = hashOf(stored), hashOf(plain)
	l.size, err = l.file.Seek(0, io.SeekCurrent)
	return errors.Join(flushErr, err)
}

func hashOf(sum hash.Hash) v1.Hash {
	return v1.Hash{Algorithm: "sha256", Hex: hex.EncodeToString(sum.Sum(nil))}
}

// Close frees the temporary file. Images with this layer cannot be read afterwards.
func (l *Layer) Close() { l.file.Close() }

// Digest returns the digest of the stored bytes.
func (l *Layer) Digest() (v1.Hash, error) { return l.digest, nil }

// DiffID returns the digest of the uncompressed archive, which does not depend on the version of the compressor.
func (l *Layer) DiffID() (v1.Hash, error) { return l.diffID, nil }

// Size returns the number of stored bytes.
func (l *Layer) Size() (int64, error) { return l.size, nil }

// MediaType returns the media type that NewLayer was given.
func (l *Layer) MediaType() (types.MediaType, error) { return l.mediaType, nil }

// Compressed returns the stored bytes.
func (l *Layer) Compressed() (io.ReadCloser, error) {
	return io.NopCloser(io.NewSectionReader(l.file, 0, l.size)), nil
}
