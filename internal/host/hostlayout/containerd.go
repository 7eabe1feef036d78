package hostlayout

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/text"
)

// Containerd holds the settings of containerd that Fettle uses. All paths are absolute.
type Containerd struct {
	CNI CNIDirs
	// Root holds the images. It is empty if containerd uses its built-in default.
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
	return findContainerd(host, canonical(host, RuntimeSocket(host))).Containerd
}

// containerdInstance is the configuration of one containerd.
type containerdInstance struct {
	Containerd
	registries ContainerdRegistries
	address    string
	state      string
	certainty  Certainty
	// err names the files that cannot be read or parsed.
	err error
}

// findContainerd reads the configuration of the containerd that listens on a socket, which is canonical or "".
func findContainerd(host *hostfs.Root, socket string) containerdInstance {
	var installed *containerdInstance
	for _, config := range containerdConfigs(host) {
		if (socket == "" || socket == canonical(host, config.socket)) && mayExist(host, config.file) {
			c := readContainerdFiles(host, config.file)
			c.Root = cmp.Or(c.Root, config.root)
			installed = &c
			break
		}
	}
	// The containerd of k3s has no arguments in /proc, so a search would list all processes on every run and find
	// nothing.
	if socket != "" && (socket != rancherSocket || installed == nil) {
		if c, found := runningContainerd(host, socket); found {
			return c
		}
	}
	switch {
	case installed != nil:
		return *installed
	case socket == "" || socket == containerdSocket:
		return readContainerdFiles(host, "")
	}
	c := readContainerdFiles(host, "")
	if !slices.Contains(runtimeSockets, socket) {
		c = readContainerdFiles(host, containerdConfig)
	}
	c.certainty = Guessed
	return c
}

// runningContainerd finds the process that listens on a socket. Docker, Talos and Bottlerocket run a second containerd.
func runningContainerd(host *hostfs.Root, socket string) (c containerdInstance, found bool) {
	_, found = findProcess(host, []string{"containerd"}, func(p process) bool {
		file := p.value("config", "c")
		c = readContainerdFiles(host, cmp.Or(file, containerdConfig))
		c.Root = cmp.Or(cleanAbsolute(p.value("root")), c.Root)
		c.state = cmp.Or(cleanAbsolute(p.value("state")), c.state)
		c.certainty = Confirmed
		if file != "" && (!path.IsAbs(file) || !mayExist(host, file)) {
			c.err = fmt.Errorf("containerd's configuration %s was not found", file)
		}
		return canonical(host, cmp.Or(p.value("address", "a"), c.address, containerdSocket)) == socket
	})
	return c, found
}

// readContainerdFiles reads a configuration file and its imports. It returns the defaults if the path is not absolute.
func readContainerdFiles(host *hostfs.Root, first string) containerdInstance {
	c := containerdInstance{RegistryDirs: slices.Clone(defaultRegistryDirs), registries: newContainerdRegistries(), certainty: Likely}
	files := absolute([]string{first})
	var version int // an import without a version has that of the first file
	for i := 0; i < min(len(files), maxConfigFiles); i++ {
		var file containerdFile
		if err := readTOML(host, files[i], &file); err != nil {
			c.err = cmp.Or(c.err, err)
			continue
		}
		if i == 0 {
			version = file.Version
		}
		file.Version = cmp.Or(file.Version, version)
		file.applyTo(&c)
		c.address = cmp.Or(file.Plugins.V4Server.Address, file.GRPC.Address, c.address)
		files = appendMatches(files, host, path.Dir(files[i]), file.Imports)
		for _, pattern := range absolute(file.Imports) {
			_, err := host.ReadDir(path.Dir(pattern))
			c.err = cmp.Or(c.err, ignoreMissing(err))
		}
	}
	return c
}

// readTOML decodes a file. A missing file sets nothing and is not an error.
func readTOML(host *hostfs.Root, file string, into any) error {
	content, err := host.ReadFile(file)
	if err != nil {
		return ignoreMissing(err)
	}
	if err := toml.Unmarshal(text.ToUTF8(content), into); err != nil {
		return fmt.Errorf("parse %s: %w", file, err)
	}
	return nil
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
	State   string
	Version int
	GRPC    struct{ Address string }
	Plugins struct {
		V1        criPlugin `toml:"cri"`
		V2        criPlugin `toml:"io.containerd.grpc.v1.cri"`
		V3Runtime criPlugin `toml:"io.containerd.cri.v1.runtime"`
		V3Images  criPlugin `toml:"io.containerd.cri.v1.images"`
		// V4Server replaces GRPC since containerd 2.3.
		V4Server struct{ Address string } `toml:"io.containerd.server.v1.grpc"`
	}
}

type criPlugin struct {
	CNI struct {
		ConfDir string   `toml:"conf_dir"`
		BinDir  string   `toml:"bin_dir"`
		BinDirs []string `toml:"bin_dirs"`
	}
	Registry ContainerdRegistries
}

func (f containerdFile) applyTo(c *containerdInstance) {
	c.Root = cmp.Or(cleanAbsolute(f.Root), c.Root)
	c.state = cmp.Or(cleanAbsolute(f.State), c.state)
	plugins := []criPlugin{f.Plugins.V3Runtime, f.Plugins.V3Images}
	if f.Version < 3 { // containerd 2 converts only the older formats, and otherwise ignores their tables
		plugins = append([]criPlugin{f.Plugins.V1, f.Plugins.V2}, plugins...)
	}
	for _, plugin := range plugins {
		c.CNI.override(plugin.CNI.ConfDir, append(plugin.CNI.BinDirs, plugin.CNI.BinDir))
		c.registries.merge(plugin.Registry)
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
