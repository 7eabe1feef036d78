package hostlayout

import (
	"path"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/fettle-dev/fettle/internal/hostfs"
)

// Containerd holds the settings of containerd that Fettle uses. All paths are absolute.
type Containerd struct {
	CNI CNIDirs
	// Root holds the images. It is empty if the configuration does not set it.
	Root string
	// RegistryDirs hold a subdirectory with a hosts.toml for each registry.
	RegistryDirs []string
}

// maxConfigFiles limits how many files of one configuration are read, imports included.
const maxConfigFiles = 64

// ReadContainerd reads the configuration of the containerd that runs the host's pods, with its imports. A setting in a later
// file replaces one in an earlier file. It ignores files that are missing or invalid, and those of a containerd that does not
// run the pods.
func ReadContainerd(host *hostfs.Root) Containerd {
	c := Containerd{RegistryDirs: slices.Clone(defaultRegistryDirs)}
	var files []string
	socket := RuntimeSocket(host)
	for _, config := range containerdConfigs {
		if _, err := host.Stat(config.file); err == nil && (socket == "" || socket == config.socket) {
			files = []string{config.file}
			break
		}
	}
	for i := 0; i < min(len(files), maxConfigFiles); i++ {
		var file containerdFile
		content, err := host.ReadFile(files[i])
		if err != nil || toml.Unmarshal(content, &file) != nil {
			continue
		}
		file.applyTo(&c)
		files = appendMatches(files, host, path.Dir(files[i]), file.Imports)
	}
	return c
}

// glob returns the files that match a pattern, sorted. A relative pattern starts at dir. Only its last element may have wildcards.
func glob(host *hostfs.Root, dir, pattern string) (files []string) {
	if !path.IsAbs(pattern) {
		pattern = path.Join(dir, pattern)
	}
	entries, _ := host.ReadDir(path.Dir(pattern)) // a directory that cannot be read has no matches
	for _, entry := range entries {
		if matches, _ := path.Match(path.Base(pattern), entry.Name()); matches {
			files = append(files, path.Join(path.Dir(pattern), entry.Name()))
		}
	}
	return files
}

// containerdFile is one config.toml. The name of the CRI plugin depends on the version of the format.
type containerdFile struct {
	Imports []string
	Root    string
	Plugins struct {
		V1        criPlugin `toml:"cri"`
		V2        criPlugin `toml:"io.containerd.grpc.v1.cri"`
		V3Runtime criPlugin `toml:"io.containerd.cri.v1.runtime"`
		V3Images  criPlugin `toml:"io.containerd.cri.v1.images"`
	}
}

type criPlugin struct {
	CNI struct {
		ConfDir string   `toml:"conf_dir"`
		BinDir  string   `toml:"bin_dir"`
		BinDirs []string `toml:"bin_dirs"`
	}
	Registry struct {
		ConfigPath string `toml:"config_path"`
	}
}

func (f containerdFile) applyTo(c *Containerd) {
	if path.IsAbs(f.Root) {
		c.Root = path.Clean(f.Root)
	}
	for _, plugin := range []criPlugin{f.Plugins.V1, f.Plugins.V2, f.Plugins.V3Runtime, f.Plugins.V3Images} {
		c.CNI.override(plugin.CNI.ConfDir, append(plugin.CNI.BinDirs, plugin.CNI.BinDir))
		if dirs := absolute(strings.Split(plugin.Registry.ConfigPath, ":")); len(dirs) > 0 {
			c.RegistryDirs = dirs
		}
	}
}

// absolute returns the paths that are absolute, cleaned.
func absolute(paths []string) (cleaned []string) {
	for _, p := range paths {
		if path.IsAbs(p) {
			cleaned = append(cleaned, path.Clean(p))
		}
	}
	return cleaned
}
