package hostwork

import (
	"fmt"

	"github.com/google/go-containerregistry/pkg/authn"

	"github.com/fettle-dev/fettle/internal/config"
	"github.com/fettle-dev/fettle/internal/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/image/nodeconfig"
)

// registry is where the configuration says that images come from. Credentials that a cluster hands over come first.
func registry(c config.Images, host *hostfs.Root, version string, ordered *orders) image.Registry {
	r := image.Registry{Agent: "fettle-nodeagent/" + version, Node: nodeconfig.Node{Host: host, CAFile: c.CAFile, TrustOnly: c.IgnoreNode}}
	for _, m := range c.Mirrors {
		r.Mirrors = append(r.Mirrors, image.Mirror{Registry: m.Registry, Endpoint: m.Endpoint})
	}
	var all []authn.Keychain
	if ordered != nil {
		all = append(all, ordered)
	}
	if c.CredentialsFile != "" {
		all = append(all, pullSecret{file: c.CredentialsFile, host: host})
	}
	if len(all) > 0 {
		r.Credentials = authn.NewMultiKeychain(all...)
	}
	return r
}

// pullSecret has the credentials of a file, as it is when they are asked for.
type pullSecret struct {
	file string
	host *hostfs.Root
}

// Resolve makes it an authn.Keychain.
func (p pullSecret) Resolve(target authn.Resource) (authn.Authenticator, error) {
	content, err := p.host.ReadFile(p.file)
	if err != nil {
		return nil, fmt.Errorf("read pull credentials: %w", err)
	}
	credentials, err := image.ReadCredentials(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.file, err)
	}
	return credentials.Resolve(target)
}
