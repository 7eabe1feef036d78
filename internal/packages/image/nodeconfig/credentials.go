package nodeconfig

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"

	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/text"
)

// Credentials returns what the kubelet would try for a repository: the entries of Docker's config.json, then those of its
// credential provider plugins. Those of the runtime follow.
// A source that fails does not hide the others; its error is returned with them.
func (n Node) Credentials(ctx context.Context, repository name.Repository) ([]authn.Authenticator, error) {
	if n.TrustOnly {
		return nil, nil
	}
	kubelet := hostlayout.ReadKubelet(n.Host)
	fromFiles, filesErr := n.dockerCredentials(kubelet.RootDir)
	fromPlugins, pluginsErr := n.pluginCredentials(ctx, kubelet, repository)
	fromCRIO, crioErr := n.crioCredentials()
	fromContainerd, containerdErr := n.containerdCredentials(repository.RegistryStr())
	var found []authn.Authenticator
	for _, credentials := range slices.Concat(fromFiles, fromPlugins, fromCRIO) {
		matches, _ := credentials.Lookup(repository) // never fails
		found = append(found, matches...)
	}
	return append(found, fromContainerd...), errors.Join(filesErr, pluginsErr, crioErr, containerdErr)
}

func (n Node) crioCredentials() ([]image.Credentials, error) {
	file := hostlayout.FindCRIORegistries(n.Host).AuthFile
	if file == "" {
		return nil, nil
	}
	content, err := n.Host.ReadFile(file)
	if err != nil {
		return nil, err
	}
	credentials, err := image.ReadCredentials(text.ToUTF8(content))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return []image.Credentials{credentials}, nil
}

func (n Node) dockerCredentials(kubeletRoot string) (all []image.Credentials, errs error) {
	for _, dir := range []string{kubeletRoot, "/root/.docker", "/.docker"} {
		file := path.Join(dir, "config.json")
		content, err := n.Host.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) { // the older format is the value of "auths" alone
			file = path.Join(strings.TrimSuffix(dir, ".docker"), ".dockercfg")
			content, err = n.Host.ReadFile(file)
			content = fmt.Appendf(nil, `{"auths": %s}`, text.ToUTF8(content))
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			errs = errors.Join(errs, err)
			continue
		}
		credentials, err := image.ReadCredentials(text.ToUTF8(content))
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("%s: %w", file, err))
			continue
		}
		all = append(all, credentials)
	}
	return all, errs
}
