package hostlayout

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// ContainerdRegistries holds the registry settings that are in containerd's config.toml itself.
type ContainerdRegistries struct {
	// ConfigPath is empty unless a file sets it. If it is set, containerd uses only the credentials of the other fields.
	ConfigPath string `toml:"config_path"`
	// Mirrors is keyed by registry, or by "*" for all others.
	Mirrors map[string]RegistryMirror
	// Configs is keyed by the address of a server, which may be a mirror.
	Configs map[string]RegistryConfig
	// Auths is the older form of the credentials in Configs, keyed by URL.
	Auths map[string]RegistryAuth
}

// RegistryMirror lists the mirrors of a registry. Only k3s and RKE2 have Rewrite.
type RegistryMirror struct {
	Endpoint []string
	Rewrite  map[string]string
}

// RegistryConfig holds the settings for one server.
type RegistryConfig struct {
	Auth RegistryAuth
	TLS  RegistryTLS
}

// RegistryAuth holds the credentials for one server.
type RegistryAuth struct{ Username, Password, Auth, IdentityToken string }

// RegistryTLS holds the TLS settings for one server.
type RegistryTLS struct {
	CAFile     string `toml:"ca_file"`
	CertFile   string `toml:"cert_file"`
	KeyFile    string `toml:"key_file"`
	SkipVerify bool   `toml:"insecure_skip_verify"`
}

func newContainerdRegistries() ContainerdRegistries {
	return ContainerdRegistries{Mirrors: map[string]RegistryMirror{}, Configs: map[string]RegistryConfig{}, Auths: map[string]RegistryAuth{}}
}

func (r *ContainerdRegistries) merge(later ContainerdRegistries) {
	r.ConfigPath = cmp.Or(later.ConfigPath, r.ConfigPath)
	maps.Copy(r.Mirrors, later.Mirrors)
	maps.Copy(r.Auths, later.Auths)
	for address, config := range later.Configs {
		earlier := r.Configs[address]
		r.Configs[address] = RegistryConfig{Auth: cmp.Or(config.Auth, earlier.Auth), TLS: cmp.Or(config.TLS, earlier.TLS)}
	}
}

// ReadContainerdRegistries reads the same files as ReadContainerd. If one is invalid, it returns the settings of the others
// with the error.
func ReadContainerdRegistries(host *hostfs.Root) (ContainerdRegistries, error) {
	c := findContainerd(host, canonical(host, RuntimeSocket(host)))
	return c.registries, c.err
}

// CRIORegistries names the files with the registry settings of CRI-O. They may not exist.
type CRIORegistries struct {
	// Files are registries.conf and its drop-in files. Later ones take precedence.
	Files []string
	// AuthFile is global_auth_file, or empty.
	AuthFile string
}

func hasContainerd(host *hostfs.Root) bool {
	return slices.ContainsFunc(containerdConfigs(host), func(c containerdLayout) bool { return mayExist(host, c.file) })
}

// FindCRIORegistries returns nothing on a host with another runtime, where registries.conf belongs to Podman.
func FindCRIORegistries(host *hostfs.Root) CRIORegistries {
	socket := canonical(host, RuntimeSocket(host))
	if socket == "" && !hasContainerd(host) {
		socket = crioSocket
	}
	_, crio := readCRIO(host)
	if !crio.listensAt(host, socket) {
		return CRIORegistries{}
	}
	return CRIORegistries{Files: append([]string{registriesConfig}, glob(host, registriesDropIns, "*.conf")...), AuthFile: crio.authFile}
}
