package image

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/fettle-dev/fettle/internal/packages/artifact"
)

// Registry holds the settings for pulling images from registries.
type Registry struct {
	Mirrors []Mirror
	// Credentials are tried before those of the node. It may be nil.
	Credentials Keyring
	// Node provides the node's trust store, mirrors and credentials. Nil uses only the trust store of this process.
	Node Node
	// Transport sends the requests. Nil selects the default transport.
	Transport http.RoundTripper
	// IdleTimeout is how long a registry may send no data before the request fails. Zero means DefaultIdleTimeout.
	IdleTimeout time.Duration
	// UserAgent is the User-Agent of the requests.
	UserAgent string
}

// Image is a resolved image that is ready to unpack.
type Image struct {
	// Name is the requested reference.
	Name string
	// Pinned is the digest that identifies this image on all platforms. It is the digest of the index, if there is one.
	Pinned string
	// Digest is the digest of the image for this platform.
	Digest v1.Hash

	// platforms has the digests of all images of the index, if there is one.
	platforms []string
	content   v1.Image
	// artifact is the manifest of a package artifact. It is nil for a container image.
	artifact *v1.Manifest
	// isRemote is true for an image in a registry.
	isRemote bool
	// fallback finds the same image at the endpoints that were not tried yet. It is nil if there are none.
	fallback func(context.Context) (*Image, error)
}

// Platform is the platform to select from a multi-platform image.
var Platform = v1.Platform{OS: "linux", Architecture: runtime.GOARCH}

// Find reads the manifest of an image from the first mirror or registry that has it.
func (r Registry) Find(ctx context.Context, ref Reference) (*Image, error) {
	endpoints, err := r.endpoints(ref)
	if err != nil {
		return nil, newFailure(ref.String(), err)
	}
	found, err := r.findFirst(ctx, ref.String(), endpoints, "")
	if err != nil {
		return nil, newFailure(ref.String(), err)
	}
	return found, nil
}

// findFirst tries the endpoints in order. A digest, if given, replaces their reference.
func (r Registry) findFirst(ctx context.Context, imageName string, endpoints []endpoint, digest string) (*Image, error) {
	var tried []error
	for i, e := range endpoints {
		if digest != "" {
			e.ref = e.ref.Context().Digest(digest)
		}
		found, err := r.findAt(ctx, e)
		if err == nil {
			found.Name, found.isRemote = imageName, true
			if rest := endpoints[i+1:]; len(rest) > 0 {
				found.fallback = func(ctx context.Context) (*Image, error) { return r.findFirst(ctx, imageName, rest, found.Pinned) }
			}
			return found, nil
		}
		if len(endpoints) > 1 || digest != "" {
			err = fmt.Errorf("at %s: %w", e.ref.Context().RegistryStr(), err)
		}
		tried = append(tried, err)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, combine(tried)
}

// combine returns an error with the text of all attempts. The last attempt decides the reason, unless it found no image and
// another server was unreachable, or any server was busy: that server may have the image, so the image is not at fault.
func combine(attempts []error) error {
	deciding := attempts[len(attempts)-1]
	for _, err := range attempts {
		_, busy := errors.AsType[*busyError](err)
		_, down := errors.AsType[net.Error](err)
		if busy || down && reasonOf(deciding) == NotFound {
			deciding = err
		}
	}
	return &combinedError{text: errors.Join(attempts...).Error(), deciding: deciding}
}

type combinedError struct {
	text     string
	deciding error
}

func (c *combinedError) Error() string { return c.text }
func (c *combinedError) Unwrap() error { return c.deciding }

// findAt tries the configured credentials, or none, and then those of the node. So a public image needs no plugin, and expired
// credentials on the node do not block it.
func (r Registry) findAt(ctx context.Context, e endpoint) (*Image, error) {
	roundTripper, err := r.transport(e)
	if err != nil {
		return nil, err
	}
	var configured []authn.Authenticator
	if r.Credentials != nil {
		if configured, err = r.Credentials.Lookup(e.ref.Context()); err != nil {
			return nil, err
		}
	}
	if len(configured) == 0 {
		configured = append(configured, authn.Anonymous)
	}
	var found *Image
	tryAll := func(all []authn.Authenticator) (done bool) {
		return slices.ContainsFunc(all, func(auth authn.Authenticator) bool {
			found, err = r.get(ctx, e.ref, roundTripper, auth)
			return !credentialsMayHelp(err)
		})
	}
	if tryAll(configured) || r.Node == nil {
		return found, err
	}
	others, lookupErr := r.Node.Credentials(ctx, e.ref.Context())
	if tryAll(others) {
		return found, err
	}
	if lookupErr != nil {
		return nil, combine([]error{lookupErr, err})
	}
	return nil, err
}

// credentialsMayHelp reports whether a request might succeed with other credentials. Some registries hide private images
// behind 404, and some limit the rate of anonymous requests.
func credentialsMayHelp(err error) bool {
	if busy, ok := errors.AsType[*busyError](err); ok {
		return busy.code == http.StatusTooManyRequests
	}
	response, ok := errors.AsType[*transport.Error](err)
	return ok && slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound}, response.StatusCode)
}

func (r Registry) get(ctx context.Context, ref name.Reference, roundTripper http.RoundTripper, auth authn.Authenticator) (*Image, error) {
	options := []remote.Option{remote.WithContext(ctx), remote.WithPlatform(Platform), remote.WithTransport(roundTripper), remote.WithAuth(auth)}
	if r.UserAgent != "" {
		options = append(options, remote.WithUserAgent(r.UserAgent))
	}
	found, err := remote.Get(ref, options...)
	if err != nil {
		return nil, err
	}
	if found.MediaType.IsIndex() {
		if _, err := classify(found.Manifest, found.MediaType); err != nil {
			return nil, err
		}
	}
	content, err := found.Image() // for an index, this requests the manifest for Platform
	if err != nil {
		if strings.HasPrefix(err.Error(), "no child with platform") || errors.Is(err, remote.ErrSchema1) { // the library has no type for the first
			return nil, reasonErrorf(NotFound, "no image for %s: %w", Platform, err)
		}
		if _, invalid := errors.AsType[*json.SyntaxError](err); invalid {
			return nil, reasonErrorf(Malformed, "read index: %w", err)
		}
		return nil, err
	}
	resolved, err := newImage(found.Digest, content)
	if err != nil || !found.MediaType.IsIndex() {
		return resolved, err
	}
	index, err := v1.ParseIndexManifest(bytes.NewReader(found.Manifest))
	if err != nil {
		return nil, reasonErrorf(Malformed, "read index: %w", err)
	}
	for _, m := range index.Manifests {
		resolved.platforms = append(resolved.platforms, m.Digest.String())
	}
	return resolved, nil
}

// Confirm returns a *Failure unless a digest that another node reported is empty, or is that of this image on some platform.
func (i *Image) Confirm(reported string) error {
	if reported == "" || reported == i.Pinned || slices.Contains(i.platforms, reported) {
		return nil
	}
	return newFailure(i.Name, reasonErrorf(TagMoved, "set the package's containerSHA to the digest that you want: the tag is %s, but another node reported %s", i.Pinned, reported))
}

func newImage(pinned v1.Hash, content v1.Image) (*Image, error) {
	digest, err := content.Digest()
	if err != nil {
		return nil, reasonErrorf(Malformed, "read manifest: %w", err)
	}
	raw, rawErr := content.RawManifest()
	mediaType, typeErr := content.MediaType()
	if err := errors.Join(rawErr, typeErr); err != nil {
		return nil, reasonErrorf(Malformed, "read manifest: %w", err)
	}
	found := &Image{Pinned: pinned.String(), Digest: digest, content: content}
	if found.artifact, err = classify(raw, mediaType); err != nil {
		return nil, err
	}
	if found.artifact != nil && pinned != digest {
		return nil, rejectArtifact(artifact.ErrIndex)
	}
	return found, nil
}
