package image

import (
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// maxLayers is more than any container runtime can stack.
const maxLayers = 256

// maxImageConfig is the maximum size of an image configuration, in bytes. The configuration is read into memory.
const maxImageConfig = 8 << 20

// layer is an image layer with the expected digest of its uncompressed content.
type layer struct {
	v1.Layer
	want v1.Hash
}

// layers returns the image's layers and environment. It validates the configuration against its digest and the
// manifest.
func (i *Image) layers() (all []layer, env []string, err error) {
	manifest, err := i.content.Manifest()
	if err != nil {
		return nil, nil, reasonErrorf(Malformed, "read manifest: %w", err)
	}
	if manifest.Config.Size > maxImageConfig {
		return nil, nil, reasonErrorf(TooLarge, "configuration is %d bytes, the limit is %d", manifest.Config.Size, maxImageConfig)
	}
	raw, err := i.content.RawConfigFile()
	if err != nil {
		return nil, nil, err
	}
	if got := digestOf(raw); got != manifest.Config.Digest.String() {
		return nil, nil, reasonErrorf(WrongDigest, "configuration has digest %s, expected %s", got, manifest.Config.Digest)
	}
	config, err := i.content.ConfigFile()
	if err != nil {
		return nil, nil, reasonErrorf(Malformed, "read configuration: %w", err)
	}
	layers, err := i.content.Layers()
	if err != nil {
		return nil, nil, reasonErrorf(Malformed, "list layers: %w", err)
	}
	if len(layers) > maxLayers {
		return nil, nil, reasonErrorf(TooLarge, "%d layers exceed the limit of %d", len(layers), maxLayers)
	}
	if len(layers) != len(config.RootFS.DiffIDs) {
		return nil, nil, reasonErrorf(Malformed, "the manifest has %d layers, but the configuration has %d", len(layers), len(config.RootFS.DiffIDs))
	}
	for n, l := range layers {
		want := config.RootFS.DiffIDs[n]
		if want.Algorithm != "sha256" {
			return nil, nil, reasonErrorf(Malformed, "layer %d: unsupported digest %s; only sha256 is supported", n+1, want)
		}
		all = append(all, layer{l, want})
	}
	return all, config.Config.Env, nil
}

func digestOf(content []byte) string {
	sum := sha256.Sum256(content)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// layerReader reads the uncompressed content of a layer. The caller must call verify, which compares the content with
// the digest in the configuration. That way the image digest covers every byte.
type layerReader struct {
	io.Reader
	sum  hash.Hash
	want v1.Hash
}

func newLayerReader(stream io.Reader, want v1.Hash) *layerReader {
	sum := sha256.New()
	return &layerReader{Reader: io.TeeReader(stream, sum), sum: sum, want: want}
}

// verify reads the data after the end of the archive and compares the digests.
func (c *layerReader) verify() error {
	if _, err := io.Copy(io.Discard, c.Reader); err != nil {
		return err
	}
	if got := hex.EncodeToString(c.sum.Sum(nil)); got != c.want.Hex {
		return reasonErrorf(WrongDigest, "uncompressed content has digest sha256:%s, expected %s", got, c.want)
	}
	return nil
}
