package imagebuild

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Config holds the settings of a Linux container image.
type Config struct {
	// Architecture is a value of GOARCH.
	Architecture string
	// Entrypoint is empty for an image that is only unpacked.
	Entrypoint []string
	// User is the numeric user[:group] of the entrypoint. Empty means root.
	User string
}

// Image returns a container image with one layer. It has Docker's media types, because a Docker archive stores no
// manifest: readers derive one with these types, and so arrive at the same digest for a compressed layer.
func Image(layer *Layer, c Config) (v1.Image, error) {
	if layer.whiteout != "" {
		return nil, fmt.Errorf("%s cannot be part of an image, in which a name that starts with .wh. deletes a file; rename it", layer.whiteout)
	}
	config, err := json.Marshal(v1.ConfigFile{
		OS: "linux", Architecture: c.Architecture, Created: v1.Time{Time: epoch},
		RootFS: v1.RootFS{Type: "layers", DiffIDs: []v1.Hash{layer.diffID}},
		Config: v1.Config{Entrypoint: c.Entrypoint, User: c.User, Env: []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}},
	})
	if err != nil {
		return nil, fmt.Errorf("encode image configuration: %w", err)
	}
	return assemble(v1.Manifest{MediaType: types.DockerManifestSchema2}, types.DockerConfigJSON, config, layer)
}

// Artifact returns an OCI artifact with a configuration and one layer.
func Artifact(layer *Layer, artifactType string, configType types.MediaType, config []byte) (v1.Image, error) {
	return assemble(v1.Manifest{MediaType: types.OCIManifestSchema1, ArtifactType: artifactType}, configType, config, layer)
}

func assemble(m v1.Manifest, configType types.MediaType, config []byte, layer *Layer) (v1.Image, error) {
	sum := sha256.New()
	sum.Write(config)
	m.SchemaVersion = 2
	m.Config = v1.Descriptor{MediaType: configType, Size: int64(len(config)), Digest: hashOf(sum)}
	m.Layers = []v1.Descriptor{{MediaType: layer.mediaType, Size: layer.size, Digest: layer.digest}}
	manifest, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode manifest: %w", err)
	}
	return partial.CompressedToImage(&assembled{mediaType: m.MediaType, manifest: manifest, config: config, layer: layer})
}

// assembled implements partial.CompressedImageCore.
type assembled struct {
	mediaType        types.MediaType
	manifest, config []byte
	layer            *Layer
}

func (a *assembled) MediaType() (types.MediaType, error) { return a.mediaType, nil }
func (a *assembled) RawManifest() ([]byte, error)        { return a.manifest, nil }
func (a *assembled) RawConfigFile() ([]byte, error)      { return a.config, nil }

func (a *assembled) LayerByDigest(digest v1.Hash) (partial.CompressedLayer, error) {
	if digest != a.layer.digest {
		return nil, fmt.Errorf("the image has no layer %s", digest)
	}
	return a.layer, nil
}
