// Package artifact defines version 1 of NodeWright's package artifact: a package that is stored in a registry as an OCI
// artifact instead of a container image. It classifies manifests, and reads and writes the metadata.
//
// The package is pure. packages/image fetches and unpacks artifacts.
package artifact

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// family is the prefix of the media types of all versions.
const family = "application/vnd.nvidia.nodewright.package."

// The media types of version 1.
const (
	// Type is the artifactType of the manifest.
	Type = family + "v1"
	// MetadataType is the type of the configuration, which holds the Metadata.
	MetadataType = family + "config.v1+json"
	// PayloadType is the type of a layer that holds what an image has in /skyhook-package.
	PayloadType = family + "payload.v1.tar+gzip"
	// HostFilesType is the type of a layer with files for the host. It is specified, but no reader may accept it yet.
	HostFilesType = family + "hostfiles.v1.tar+gzip"
)

// destinationAnnotation is the host directory of a layer of HostFilesType.
const destinationAnnotation = "com.nvidia.nodewright.package.destination"

// ErrIndex is the error for an artifact in or as an index.
var ErrIndex = errors.New("a package artifact cannot be an index or part of one; push its manifest under the tag")

// typed has the media types of a manifest or an index.
type typed struct {
	MediaType, ArtifactType string
	Config                  struct{ MediaType string }
	Layers, Manifests       []struct{ MediaType, ArtifactType string }
}

// ofFamily returns the media types that belong to a package artifact.
func (t typed) ofFamily() []string {
	all := []string{t.ArtifactType, t.Config.MediaType}
	for _, d := range slices.Concat(t.Layers, t.Manifests) {
		all = append(all, d.MediaType, d.ArtifactType)
	}
	return slices.DeleteFunc(all, func(mediaType string) bool { return !strings.HasPrefix(mediaType, family) })
}

var versionSegment = regexp.MustCompile(`\.(v[0-9]+)([.+]|$)`)

// ParseManifest returns the manifest of a package artifact. It returns nil and no error for anything that has none of an
// artifact's media types, such as a container image. mediaType is the type that the registry or the index reported, or "".
func ParseManifest(raw []byte, mediaType types.MediaType) (*v1.Manifest, error) {
	var t typed
	_ = json.Unmarshal(raw, &t) // the reader of images or the code below reports invalid JSON
	found := t.ofFamily()
	if len(found) == 0 {
		return nil, nil //nolint:nilnil // not an artifact
	}
	if mediaType == "" {
		mediaType = types.MediaType(t.MediaType)
	}
	if mediaType.IsIndex() {
		return nil, ErrIndex
	}
	for _, each := range found {
		if version := versionSegment.FindStringSubmatch(each); version != nil && version[1] != "v1" {
			return nil, fmt.Errorf("media type %.200q is of version %.20s, but this agent reads only v1; upgrade the agent or publish a v1 artifact", each, version[1])
		}
	}
	for _, declared := range []string{string(mediaType), t.MediaType} {
		if mediaType == "" || declared != "" && declared != string(types.OCIManifestSchema1) {
			return nil, fmt.Errorf("the manifest has media type %.200q, but must have %s", declared, types.OCIManifestSchema1)
		}
	}
	var m v1.Manifest
	if err := json.Unmarshal(raw, &m); err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	if err := validate(&m); err != nil {
		return nil, err
	}
	return &m, nil
}

func validate(m *v1.Manifest) error {
	switch {
	case m.Config.MediaType != MetadataType:
		return fmt.Errorf("the configuration has media type %.200q, but must have %s", m.Config.MediaType, MetadataType)
	case m.ArtifactType != "" && m.ArtifactType != Type:
		return fmt.Errorf("artifactType is %.200q, but must be %s or absent", m.ArtifactType, Type)
	case !describesBlob(m.Config):
		return errors.New("the configuration needs a digest and a positive size")
	case m.Config.Size > MaxMetadata:
		return metadataTooLarge(m.Config.Size)
	case len(m.Layers) == 0:
		return fmt.Errorf("it has no layer, but needs at least one of media type %s", PayloadType)
	}
	for i, l := range m.Layers {
		_, hasDestination := l.Annotations[destinationAnnotation]
		switch {
		case l.MediaType == HostFilesType:
			return fmt.Errorf("layer %d has host files, which are not supported; move them to root_dir in the payload", i+1)
		case l.MediaType != PayloadType:
			return fmt.Errorf("layer %d has media type %.200q, but must have %s", i+1, l.MediaType, PayloadType)
		case !describesBlob(l):
			return fmt.Errorf("layer %d needs a digest and a positive size", i+1)
		case hasDestination:
			return fmt.Errorf("layer %d is a payload, so it must not have the annotation %s", i+1, destinationAnnotation)
		}
	}
	return nil
}

func describesBlob(d v1.Descriptor) bool { return d.Digest.Hex != "" && d.Size > 0 }
