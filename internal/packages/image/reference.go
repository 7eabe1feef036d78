package image

import (
	"github.com/google/go-containerregistry/pkg/name"
)

// Reference names an image as plans do.
type Reference struct {
	// Repository without a tag or digest, e.g. ghcr.io/org/package.
	Repository string
	// Version is the tag.
	Version string
	// Digest, e.g. sha256:…, takes the place of the tag where it is given.
	Digest string
}

func (r Reference) String() string {
	if r.Digest != "" {
		return r.Repository + "@" + r.Digest
	}
	return r.Repository + ":" + r.Version
}

func (r Reference) parse() (name.Reference, error) {
	ref, err := name.ParseReference(r.String()) // a name without a registry is one of Docker Hub
	if err != nil {
		return nil, faultf(NotFound, "not the name of an image: %w", err)
	}
	return ref, nil
}

// Mirror stands in for a registry.
type Mirror struct {
	// Registry that it mirrors, e.g. ghcr.io; empty for all.
	Registry string
	// Endpoint takes the registry's place in names, e.g. mirror.example.com:5000 or mirror.example.com/ghcr.
	Endpoint string
}
