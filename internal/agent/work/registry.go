package work

import (
	"fmt"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/image/nodeconfig"
)

// newRegistry builds the image registry settings from the configuration. Credentials from the cluster take precedence.
func newRegistry(c config.Images, host *hostfs.Root, bus *systemd.Bus, version string, cache *specCache) image.Registry {
	node := nodeconfig.Node{
		Host: host, Systemd: bus, CAFile: c.CAFile, TrustOnly: c.IgnoreNode,
		Namespace: fettlev1alpha1.InstallNamespace, IgnoreSignatures: c.IgnoreSignatures,
	}
	r := image.Registry{UserAgent: "fettle-nodeagent/" + version, Node: node}
	for _, m := range c.Mirrors {
		r.Mirrors = append(r.Mirrors, image.Mirror{Registry: m.Registry, Endpoint: m.Endpoint})
	}
	var all keyrings
	if cache != nil {
		all = append(all, cache)
	}
	if c.CredentialsFile != "" {
		all = append(all, pullSecret{file: c.CredentialsFile, host: host})
	}
	if len(all) > 0 {
		r.Credentials = all
	}
	return r
}

// keyrings combines several sources into one image.Keyring.
type keyrings []image.Keyring

// Lookup returns the credentials of the first source that has any.
func (all keyrings) Lookup(repository name.Repository) ([]authn.Authenticator, error) {
	for _, k := range all {
		if found, err := k.Lookup(repository); err != nil || len(found) > 0 {
			return found, err
		}
	}
	return nil, nil
}

// pullSecret reads credentials from a file on every lookup.
type pullSecret struct {
	file string
	host *hostfs.Root
}

// Lookup implements image.Keyring.
func (p pullSecret) Lookup(repository name.Repository) ([]authn.Authenticator, error) {
	content, err := p.host.ReadFile(p.file)
	if err != nil {
		return nil, fmt.Errorf("read pull credentials: %w", err)
	}
	credentials, err := image.ReadCredentials(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.file, err)
	}
	return credentials.Lookup(repository)
}
