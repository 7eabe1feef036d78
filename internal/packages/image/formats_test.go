package image_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/compression"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/fettle-dev/fettle/internal/packages/image"
)

// singleHostTransport prevents a test from reaching any other host.
type singleHostTransport string

func (host singleHostTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != string(host) {
		return nil, errors.New("the test does not serve " + r.URL.Host)
	}
	return http.DefaultTransport.RoundTrip(r)
}

func TestShortNamesWorkWithDigestsAndMirrors(t *testing.T) {
	mirror, content := startRegistry(t, nil), build(t, archive(t, entry{name: "a"}))
	pushImage(t, mirror, content)
	digest, err := content.Digest()
	if err != nil {
		t.Fatal(err)
	}
	for _, registry := range []string{"", "docker.io", "index.docker.io"} {
		for _, repository := range []string{"org/package", "docker.io/org/package"} {
			for _, pinned := range []string{"", digest.String()} {
				r := image.Registry{Mirrors: []image.Mirror{{Registry: registry, Endpoint: mirror}}, Transport: singleHostTransport(mirror)}
				ref := image.Reference{Repository: repository, Version: "1.0.0", Digest: pinned}
				if found, err := r.Find(t.Context(), ref); err != nil || found.Digest != digest {
					t.Errorf("%s with a mirror of %q: %v", ref, registry, err)
				}
			}
		}
	}
}

func TestZstdLayers(t *testing.T) {
	for name, text := range map[string]string{"small": "a", "of several blocks": strings.Repeat("zstd ", 200_000)} {
		t.Run(name, func(t *testing.T) {
			content := archive(t, entry{name: "a", content: text})
			layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil },
				tarball.WithCompression(compression.ZStd), tarball.WithMediaType(types.OCILayerZStd))
			if err != nil {
				t.Fatal(err)
			}
			built, err := mutate.AppendLayers(mutate.MediaType(build(t), types.OCIManifestSchema1), layer)
			if err != nil {
				t.Fatal(err)
			}
			got, err := pull(t, image.Registry{}, pushImage(t, startRegistry(t, nil), built))
			if err != nil {
				t.Fatal(err)
			}
			if readTree(t, got.Root)["a"] != text {
				t.Error("the unpacked file has the wrong content")
			}
		})
	}
}

func TestIndexWithoutHostPlatformIsNotFound(t *testing.T) {
	other := mutate.IndexAddendum{Add: build(t), Platform: &v1.Platform{OS: "linux", Architecture: "none"}}
	_, err := pull(t, image.Registry{}, pushImage(t, startRegistry(t, nil), mutate.AppendManifests(empty.Index, other)))
	if got := reasonOf(t, err); got != image.NotFound {
		t.Errorf("got reason %s, want ImageNotFound: %v", got, err)
	}
}
