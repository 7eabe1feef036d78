package imagebuild

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/fettle-dev/fettle/internal/requiretls"
)

// ErrPlainHTTP means that a push would have sent a request without TLS, which its options do not allow.
var ErrPlainHTTP = errors.New("plain HTTP is not allowed")

// PushOptions are the settings for the connection to a registry.
type PushOptions struct {
	// Transport sends the requests. Transport returns a suitable one.
	Transport http.RoundTripper
	// PlainHTTP allows a registry without TLS. One on a loopback address is always allowed.
	PlainHTTP bool
}

// Transport returns a transport that trusts the system's CAs and those in caFile, which may be "".
func Transport(caFile string) (http.RoundTripper, error) {
	if caFile == "" {
		return remote.DefaultTransport, nil
	}
	certificates, err := os.ReadFile(caFile)
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("read the system's CAs: %w", err)
	}
	if !roots.AppendCertsFromPEM(certificates) {
		return nil, fmt.Errorf("%s has no certificate in PEM format", caFile)
	}
	own := remote.DefaultTransport.(*http.Transport).Clone()
	own.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	return own, nil
}

// Push uploads an image, an artifact or an index. It uses the credentials of docker login or podman login, including
// credential helpers.
func Push(ctx context.Context, tag name.Tag, content remote.Taggable, o PushOptions) (err error) {
	client := o.Transport
	if o.PlainHTTP {
		if tag.Registry, err = name.NewRegistry(tag.RegistryStr(), name.Insecure); err != nil {
			return err
		}
	} else {
		client = requiretls.Transport{Next: client, Refusal: ErrPlainHTTP}
	}
	err = remote.Push(tag, content, remote.WithContext(ctx), remote.WithTransport(client), remote.WithAuthFromKeychain(authn.DefaultKeychain))
	if response, ok := errors.AsType[*transport.Error](err); ok && (response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden) {
		return fmt.Errorf("push %s: %w\nto log in, run: docker login %s", tag, err, tag.RegistryStr())
	}
	if err != nil {
		return fmt.Errorf("push %s: %w", tag, err)
	}
	return nil
}
