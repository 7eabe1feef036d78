package image_test

import (
	"errors"
	"io"
	"log"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	ociregistry "github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/fettle-dev/fettle/internal/packages/image"
)

func TestTagConfirmsTheDigestsOfAllItsPlatforms(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(ociregistry.New(ociregistry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	var index v1.ImageIndex = empty.Index
	var digests []string
	for _, platform := range []v1.Platform{image.Platform, {OS: "linux", Architecture: "mips"}} {
		content, err := random.Image(16, 1)
		check(err)
		digest, err := content.Digest()
		check(err)
		digests = append(digests, digest.String())
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: content, Platform: &platform})
	}
	ref := image.Reference{Repository: server.Listener.Addr().String() + "/tuning", Version: "1.0.0"}
	tag, err := name.NewTag(ref.String())
	check(err)
	check(remote.WriteIndex(tag, index))
	found, err := image.Registry{}.Find(t.Context(), ref)
	check(err)
	for _, digest := range append(digests, "", found.Pinned) {
		check(found.Confirm(digest))
	}
	failure, ok := errors.AsType[*image.Failure](found.Confirm("sha256:" + strings.Repeat("0", 64)))
	if !ok || failure.Reason != image.TagMoved || failure.CausedByImage() {
		t.Errorf("another digest: got %v, want a wait with the reason %s", failure, image.TagMoved)
	}
}
