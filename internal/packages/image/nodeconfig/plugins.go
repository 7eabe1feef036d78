package nodeconfig

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"go.yaml.in/yaml/v3"

	"github.com/fettle-dev/fettle/internal/host/hostexec"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// pluginTimeout is the kubelet's limit for one run of a plugin.
	pluginTimeout = time.Minute
	// maxResponse is the largest response of a plugin, in bytes.
	maxResponse = 256 << 10
	// maxStderr is how much of a failed plugin's standard error is reported, in bytes.
	maxStderr = 300
)

// provider is an entry of the kubelet's CredentialProviderConfig. The types of k8s.io/kubelet are not used because they would
// link all of k8s.io/api/core/v1 into the agent.
type provider struct {
	Name        string
	APIVersion  string   `yaml:"apiVersion"`
	MatchImages []string `yaml:"matchImages"`
	Args        []string
	Env         []struct{ Name, Value string }
	// TokenAttributes configures service account tokens, which only pods have.
	TokenAttributes struct {
		RequireServiceAccount bool `yaml:"requireServiceAccount"`
	} `yaml:"tokenAttributes"`
}

// pluginCredentials runs the credential provider plugins that match a repository. Nothing is cached, because pulls are rare.
func (n Node) pluginCredentials(ctx context.Context, kubelet hostlayout.Kubelet, repository name.Repository) (all []image.Credentials, errs error) {
	if kubelet.ProviderConfig == "" {
		return nil, nil
	}
	providers, err := n.readProviders(kubelet.ProviderConfig)
	if err != nil {
		return nil, fmt.Errorf("read the kubelet's credential provider configuration: %w", err)
	}
	full := image.Namespace(repository.RegistryStr()) + "/" + repository.RepositoryStr()
	for _, p := range providers {
		matches := slices.ContainsFunc(p.MatchImages, func(pattern string) bool { return image.Matches(pattern, full) })
		if !matches || p.TokenAttributes.RequireServiceAccount {
			continue
		}
		binary := path.Join(kubelet.ProviderDir, path.Base(p.Name))
		credentials, err := n.runPlugin(ctx, binary, p, full)
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("credential provider %s: %w", binary, err))
			continue
		}
		all = append(all, credentials)
	}
	return all, errs
}

// readProviders reads a configuration file, or all those of a directory.
func (n Node) readProviders(config string) (providers []provider, err error) {
	files := []string{config}
	if entries, err := n.Host.ReadDir(config); err == nil {
		files = nil
		for _, entry := range entries {
			if slices.Contains([]string{".json", ".yaml", ".yml"}, path.Ext(entry.Name())) {
				files = append(files, path.Join(config, entry.Name()))
			}
		}
	}
	for _, file := range files {
		if err := n.requireProtected(file); err != nil {
			return nil, err
		}
		content, err := n.Host.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var parsed struct{ Providers []provider }
		if err := yaml.Unmarshal(content, &parsed); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		providers = append(providers, parsed.Providers...)
	}
	return providers, nil
}

// requireProtected rejects a file that any user can change, or that belongs to another user than root or this process's.
func (n Node) requireProtected(file string) error {
	info, err := n.Host.Stat(file)
	if err != nil {
		return err
	}
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	if owner != 0 && owner != os.Geteuid() || info.Mode().Perm()&0o002 != 0 {
		return fmt.Errorf("users other than root can change %s; run: chown root %[2]s && chmod o-w %[2]s", file, text.ShellWord(file))
	}
	return nil
}

func (n Node) runPlugin(ctx context.Context, binary string, p provider, repository string) (image.Credentials, error) {
	if err := n.requireProtected(binary); err != nil {
		return image.Credentials{}, err
	}
	request, err := json.Marshal(map[string]string{"apiVersion": p.APIVersion, "kind": "CredentialProviderRequest", "image": repository})
	if err != nil {
		return image.Credentials{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, pluginTimeout)
	defer cancel()
	outcome := n.execute(ctx, binary, p, request)
	switch {
	case outcome.Err != nil:
		return image.Credentials{}, outcome.Err
	case outcome.TimedOut || outcome.Hung:
		return image.Credentials{}, fmt.Errorf("no response within %s", pluginTimeout)
	case outcome.Exit != 0:
		stderr := outcome.Stderr[max(0, len(outcome.Stderr)-maxStderr):]
		return image.Credentials{}, fmt.Errorf("exit status %d: %q", outcome.Exit, strings.TrimSpace(string(stderr)))
	}
	var response struct {
		Kind string
		Auth map[string]authn.AuthConfig
	}
	// The error of the decoder is left out, because it could quote a password.
	if json.Unmarshal(outcome.Stdout, &response) != nil || response.Kind != "CredentialProviderResponse" {
		return image.Credentials{}, errors.New("its output is not a CredentialProviderResponse")
	}
	return image.NewCredentials(response.Auth), nil
}

// execute runs a plugin on the host. If that is not possible, it runs it as a child process, which is enough for a static
// binary that needs only the network.
func (n Node) execute(ctx context.Context, binary string, p provider, request []byte) subprocess.Outcome {
	plugin := hostexec.Plugin{Argv: append([]string{binary}, p.Args...), DefaultEnv: defaultPluginEnv(), Stdin: request, Output: maxResponse}
	for _, variable := range p.Env {
		plugin.Env = append(plugin.Env, variable.Name+"="+variable.Value)
	}
	if n.Systemd == nil {
		return n.executeAsChild(ctx, plugin)
	}
	outcome, err := plugin.RunOnHost(ctx, n.Host, n.Systemd)
	if err == nil {
		return outcome
	}
	if outcome = n.executeAsChild(ctx, plugin); outcome.Exit != 0 && ctx.Err() == nil {
		outcome.Err = fmt.Errorf("run it on the host: %w", err)
	}
	return outcome
}

func (n Node) executeAsChild(ctx context.Context, plugin hostexec.Plugin) subprocess.Outcome {
	file, _ := n.trustStore() // the agent's image has none
	if resolved, err := n.Host.Resolve(file); file != "" && err == nil {
		plugin.Env = append([]string{"SSL_CERT_FILE=" + n.Host.Path(resolved)}, plugin.Env...)
	}
	return plugin.RunAsChild(ctx, n.Host)
}

// defaultPluginEnv returns an environment with root's home directory and the agent's proxy settings.
func defaultPluginEnv() []string {
	env := slices.Concat(subprocess.Environment, []string{"HOME=/root"})
	for _, variable := range []string{"HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY", "https_proxy", "http_proxy", "no_proxy"} {
		if value, ok := os.LookupEnv(variable); ok {
			env = append(env, variable+"="+value)
		}
	}
	return env
}
