package image

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"golang.org/x/net/http/httpproxy"

	"github.com/fettle-dev/fettle/internal/requiretls"
)

// Node provides the registry settings of the node. They are read for every pull, so changes need no restart.
type Node interface {
	// Roots returns the CA certificates to trust. The caller may change the pool.
	Roots() (*x509.CertPool, error)
	// Locations returns the names to pull an image by, in the order to try them. None means its own name.
	Locations(ref name.Reference) ([]Location, error)
	// Hosts returns the servers that serve a registry, in the order to try them. None means the registry itself.
	Hosts(registry string) ([]Host, error)
	// Credentials returns the node's credentials for a repository, in the order to try them. It may return some with an error.
	Credentials(ctx context.Context, repository name.Repository) ([]authn.Authenticator, error)
	// CheckPolicy returns an error unless the node may run an image that has these sources.
	CheckPolicy(sources []Source) error
}

// ErrBlocked means that the node's settings forbid every location of an image.
var ErrBlocked = errors.New("the registry is blocked")

var errPlainHTTP = errors.New("plain HTTP is not allowed; if the registry has no TLS, give it an http:// server in containerd's hosts.toml, " +
	"or insecure = true in CRI-O's registries.conf")

// Location is a name of an image, as in CRI-O's registries.conf.
type Location struct {
	Ref name.Reference
	// Insecure allows any certificate, and plain HTTP.
	Insecure bool
}

// Rewrite changes the names of repositories for a host, as in k3s and RKE2.
type Rewrite struct {
	Pattern     *regexp.Regexp
	Replacement string
}

// Host is a server that serves the images of a registry, as in containerd's hosts.toml.
type Host struct {
	// URL is the root of its API, for example https://mirror.example.com/v2. Nil means the registry itself.
	URL *url.URL
	// DigestsOnly means that the server is not trusted to resolve tags.
	DigestsOnly bool
	// CAs are PEM certificates that are trusted in addition to the node's.
	CAs          []byte
	Certificates []tls.Certificate
	SkipVerify   bool
	Header       http.Header
	// Rewrites are tried in order, until one changes the name. They apply only with a URL.
	Rewrites []Rewrite
}

// endpoint is one place to pull an image from.
type endpoint struct {
	Host
	ref name.Reference
	// root is the path that replaces /v2, and namespace is the registry that the host mirrors. Both are set only with a URL.
	root, namespace string
	// plainHTTP is true if the node's settings allow that.
	plainHTTP bool
}

// endpoints returns the endpoints to try, in order: the configured mirrors, then the node's hosts or the registry
// itself.
func (r Registry) endpoints(ref Reference) ([]endpoint, error) {
	own, err := ref.parse()
	if err != nil {
		return nil, err
	}
	registry := Namespace(own.Context().RegistryStr())
	var all []endpoint
	for _, m := range r.Mirrors {
		if m.Registry != "" && Namespace(m.Registry) != registry {
			continue
		}
		mirrored := Reference{Repository: strings.TrimSuffix(m.Endpoint, "/") + "/" + own.Context().RepositoryStr(), Version: ref.Version, Digest: ref.Digest}
		at, err := mirrored.parse()
		if err != nil {
			return nil, fmt.Errorf("mirror %s: %w", m.Endpoint, err)
		}
		if all, err = r.appendLocations(all, at); err != nil {
			return nil, err
		}
	}
	return r.appendLocations(all, own)
}

// appendLocations appends the endpoints of every name that the node has for ref.
func (r Registry) appendLocations(all []endpoint, ref name.Reference) (_ []endpoint, err error) {
	var locations []Location
	if r.Node != nil {
		locations, err = r.Node.Locations(ref)
	}
	switch {
	case errors.Is(err, ErrBlocked) && len(all) > 0: // a configured mirror remains
		return all, nil
	case err != nil:
		return nil, err
	case len(locations) == 0:
		locations = []Location{{Ref: ref}}
	}
	for _, location := range locations {
		if all, err = r.appendHosts(all, location); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// appendHosts appends the endpoints that serve a location according to the node.
func (r Registry) appendHosts(all []endpoint, location Location) (_ []endpoint, err error) {
	ref := location.Ref
	registry := Namespace(ref.Context().RegistryStr())
	var hosts []Host
	if r.Node != nil {
		if hosts, err = r.Node.Hosts(registry); err != nil {
			return nil, err
		}
	}
	if len(hosts) == 0 {
		hosts = []Host{{}}
	}
	_, byDigest := ref.(name.Digest)
	before := len(all)
	for _, host := range hosts {
		if host.DigestsOnly && !byDigest {
			continue
		}
		if host.URL == nil && location.Insecure {
			host.SkipVerify = true
		}
		e, err := host.endpoint(ref)
		if err != nil {
			return nil, err
		}
		e.plainHTTP = host.URL == nil && location.Insecure || host.URL != nil && host.URL.Scheme == "http"
		all = append(all, e)
	}
	if len(all) == before {
		return nil, fmt.Errorf(`no host in the hosts.toml of %s may resolve tags; add the capability "resolve", or set containerSHA`, registry)
	}
	return all, nil
}

func (h Host) endpoint(ref name.Reference) (endpoint, error) {
	if h.URL == nil {
		return endpoint{Host: h, ref: ref}, nil
	}
	var options []name.Option
	if h.URL.Scheme == "http" {
		options = append(options, name.Insecure)
	}
	registry, err := name.NewRegistry(h.URL.Host, options...)
	if err != nil {
		return endpoint{}, fmt.Errorf("host %s: %w", h.URL.Redacted(), err)
	}
	// What follows /v2, such as a project in Harbor, is part of the repository's name, also in the scope of tokens.
	root, prefix, found := strings.Cut(h.URL.Path+"/", "/v2/")
	if found {
		root += "/v2"
	}
	repository := registry.Repo(prefix + h.rewrite(ref.Context().RepositoryStr()))
	e := endpoint{Host: h, ref: repository.Tag(ref.Identifier()), root: strings.TrimSuffix(root, "/"), namespace: Namespace(ref.Context().RegistryStr())}
	if _, byDigest := ref.(name.Digest); byDigest {
		e.ref = repository.Digest(ref.Identifier())
	}
	return e, nil
}

func (h Host) rewrite(repository string) string {
	for _, r := range h.Rewrites {
		if changed := r.Pattern.ReplaceAllString(repository, r.Replacement); changed != repository {
			return changed
		}
	}
	return repository
}

// transport returns the transport for the requests to an endpoint.
func (r Registry) transport(e endpoint) (http.RoundTripper, error) {
	next := r.Transport
	if next == nil {
		config, err := r.tlsConfig(e.Host)
		if err != nil {
			return nil, err
		}
		own := remote.DefaultTransport.(*http.Transport).Clone()
		proxy := httpproxy.FromEnvironment().ProxyFunc()
		own.TLSClientConfig, own.Proxy = config, func(request *http.Request) (*url.URL, error) { return proxy(request.URL) }
		next = own
	}
	if !e.plainHTTP {
		next = requiretls.Transport{Next: next, Refusal: errPlainHTTP}
	}
	idleTimeout := r.IdleTimeout
	if idleTimeout <= 0 {
		idleTimeout = DefaultIdleTimeout
	}
	return retryBusy{idleTimeoutTransport{next: toEndpoint{endpoint: e, next: next}, idleTimeout: idleTimeout}}, nil
}

func (r Registry) tlsConfig(h Host) (_ *tls.Config, err error) {
	config := &tls.Config{InsecureSkipVerify: h.SkipVerify, Certificates: h.Certificates, MinVersion: tls.VersionTLS12}
	if r.Node == nil {
		return config, nil
	}
	if config.RootCAs, err = r.Node.Roots(); err != nil {
		return nil, err
	}
	config.RootCAs.AppendCertsFromPEM(h.CAs)
	return config, nil
}

// toEndpoint is a transport that applies the scheme, the path and the headers of an endpoint to the requests for it. It does
// not change requests to other servers, such as token services and blob stores.
type toEndpoint struct {
	endpoint
	next http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t toEndpoint) RoundTrip(request *http.Request) (*http.Response, error) {
	repository := t.ref.Context()
	if request.URL.Host != repository.RegistryStr() {
		return t.next.RoundTrip(request)
	}
	request = request.Clone(request.Context())
	maps.Copy(request.Header, t.Header)
	ofRepository := strings.HasPrefix(request.URL.Path, "/v2/"+repository.RepositoryStr()+"/")
	isRedirect := request.Response != nil
	if t.URL == nil || isRedirect || !ofRepository && request.URL.Path != "/v2/" {
		return t.next.RoundTrip(request)
	}
	request.URL.Scheme, request.URL.Path = t.URL.Scheme, t.root+strings.TrimPrefix(request.URL.Path, "/v2")
	if ofRepository && Namespace(repository.RegistryStr()) != t.namespace {
		request.URL.RawQuery = url.Values{"ns": {t.namespace}}.Encode()
	}
	return t.next.RoundTrip(request)
}
