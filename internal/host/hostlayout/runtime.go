package hostlayout

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// RuntimeSocket returns the socket of the container runtime that runs the host's pods: the kubelet's endpoint, or else the
// first of KnownSockets. It returns "" if there is neither.
func RuntimeSocket(host *hostfs.Root) string {
	socket, _ := runtimeSocket(host)
	return socket
}

func runtimeSocket(host *hostfs.Root) (socket string, guessed bool) {
	config, _ := ReadKubeletConfig(host) // without the kubelet's settings, the socket is a guess
	if socket := cleanAbsolute(strings.TrimPrefix(config.ContainerRuntimeEndpoint, "unix://")); socket != "" {
		return socket, false
	}
	if sockets := KnownSockets(host); len(sockets) > 0 {
		return sockets[0], true
	}
	return "", true
}

// KnownSockets returns the runtime sockets that exist at known paths, the most likely first. If it finds none but cannot
// examine some paths, it returns the last of those, because connecting gives the better error.
func KnownSockets(host *hostfs.Root) []string {
	var found, unexamined []string
	for _, socket := range runtimeSockets {
		if _, err := host.Stat(socket); err == nil {
			found = append(found, socket)
		} else if !errors.Is(err, fs.ErrNotExist) {
			unexamined = []string{socket}
		}
	}
	if len(found) == 0 {
		return unexamined
	}
	return found
}

// canonical returns the path by which sockets are compared: that in runtimeSockets if the socket is one of them, and otherwise
// the path without links. It returns "" for a path that is not absolute.
func canonical(host *hostfs.Root, socket string) string {
	socket = cleanAbsolute(strings.TrimPrefix(socket, "unix://"))
	if rest, ok := strings.CutPrefix(socket, "/var/run/"); ok {
		socket = "/run/" + rest
	}
	if socket == "" || slices.Contains(runtimeSockets, socket) {
		return socket
	}
	resolved, err := host.Resolve(socket)
	if err != nil {
		return socket
	}
	for _, known := range runtimeSockets {
		if target, err := host.Resolve(known); err == nil && target == resolved {
			return known
		}
	}
	return resolved
}

// Certainty is the strength of the evidence that the runtime uses the directories that were found for it.
type Certainty int

const (
	// Guessed means that the runtime's configuration was not found or could not be read.
	Guessed Certainty = iota
	// Likely means that the configuration is the one at the runtime's usual path, but that its process was not examined.
	Likely
	// Confirmed means that the configuration is the one that the running runtime's command line selects.
	Confirmed
)

// Runtime describes the container runtime that runs the host's pods.
type Runtime struct {
	// Socket is the result of RuntimeSocket. SocketGuessed is set unless the kubelet's settings name it.
	Socket        string
	SocketGuessed bool
	CNI           CNIDirs
	// ImageDirs hold images and the writable layers of containers. It is empty if they are unknown.
	ImageDirs []string
	// StateDir holds the state of containers. It is empty unless the configuration sets it.
	StateDir string
	// Certainty applies to CNI and ImageDirs, including the defaults of fields that are empty.
	Certainty Certainty
	// Err is set if a configuration file could not be read or parsed. Certainty is then Guessed.
	Err error
}

// ReadRuntime reads the command line and the configuration of the runtime that runs the host's pods.
func ReadRuntime(host *hostfs.Root) Runtime {
	socket, guessed := runtimeSocket(host)
	r := readRuntimeAt(host, canonical(host, socket))
	r.Socket, r.SocketGuessed = socket, guessed
	if r.Err != nil {
		r.Certainty = Guessed
	}
	return r
}

func readRuntimeAt(host *hostfs.Root, socket string) Runtime {
	switch socket {
	case crioSocket:
		r, _ := readCRIO(host)
		return r
	case dockerSocket, rancherDockerSocket:
		return readDocker(host, socket)
	}
	c := findContainerd(host, socket)
	if c.certainty == Guessed && !slices.Contains(runtimeSockets, socket) {
		if r, crio := readCRIO(host); canonical(host, crio.socket) == socket {
			return r
		}
	}
	r := Runtime{CNI: c.CNI, StateDir: c.state, Certainty: c.certainty, Err: c.err}
	if c.Root != "" || socket != "" && c.certainty != Guessed {
		root := cmp.Or(c.Root, containerdRoot)
		r.ImageDirs = []string{root, root + "/io.containerd.content.v1.content", root + "/io.containerd.snapshotter.v1.overlayfs"}
	}
	return r
}

// crioPaths holds the settings of CRI-O that Runtime lacks.
type crioPaths struct {
	socket, authFile  string
	policy, policyDir crioSetting
}

// listensAt reports whether a canonical socket is CRI-O's.
func (c crioPaths) listensAt(host *hostfs.Root, socket string) bool {
	return socket == crioSocket || socket != "" && socket == canonical(host, c.socket)
}

// readCRIO reads the flags of CRI-O, its configuration with the drop-in files, and storage.conf.
func readCRIO(host *hostfs.Root) (r Runtime, paths crioPaths) {
	p, running := findProcess(host, []string{"crio"}, nil)
	r.Certainty = Likely
	if running {
		r.Certainty = Confirmed
	}
	var config struct { // each file replaces only the keys that it sets
		Storage struct{ GraphRoot, RunRoot, ImageStore string }
		CRIO    struct {
			Root, RunRoot, ImageStore string
			API                       struct{ Listen string }
			Image                     struct {
				AuthFile  string `toml:"global_auth_file"`
				Policy    string `toml:"signature_policy"`
				PolicyDir string `toml:"signature_policy_dir"`
			}
			Network struct {
				NetworkDir string   `toml:"network_dir"`
				PluginDirs []string `toml:"plugin_dirs"`
				Default    string   `toml:"cni_default_network"`
			}
		}
	}
	storage := storageConfig
	if !mayExist(host, storage) {
		storage = vendorStorageConfig
	}
	var dropIns []string
	dropIns, r.Err = filesBelow(host, cmp.Or(p.value("config-dir", "d"), crioDropIns), "")
	for _, file := range append([]string{storage, cmp.Or(p.value("config", "c"), crioConfig)}, dropIns...) {
		r.Err = cmp.Or(r.Err, readTOML(host, file, &config))
	}
	r.CNI.override(config.CRIO.Network.NetworkDir, config.CRIO.Network.PluginDirs)
	r.CNI.override(p.value("cni-config-dir"), p.values("cni-plugin-dir"))
	r.CNI.SkipsUnusable = true
	r.CNI.Network = cmp.Or(p.value("cni-default-network"), config.CRIO.Network.Default)
	r.ImageDirs = absolute([]string{
		cmp.Or(p.value("root", "r"), config.CRIO.Root, config.Storage.GraphRoot, crioRoot),
		cmp.Or(p.value("imagestore"), config.CRIO.ImageStore, config.Storage.ImageStore),
	})
	r.StateDir = cleanAbsolute(cmp.Or(p.value("runroot"), config.CRIO.RunRoot, config.Storage.RunRoot))
	paths.socket = cmp.Or(p.value("listen"), config.CRIO.API.Listen, crioSocket)
	paths.authFile = cleanAbsolute(cmp.Or(p.value("global-auth-file"), config.CRIO.Image.AuthFile))
	paths.policy = crioSetting{flag: p.value("signature-policy"), config: config.CRIO.Image.Policy}
	paths.policyDir = crioSetting{flag: p.value("signature-policy-dir"), config: config.CRIO.Image.PolicyDir}
	return r, paths
}

// readDocker reads the settings of Docker and of cri-dockerd, which k3s embeds.
func readDocker(host *hostfs.Root, socket string) Runtime {
	r := Runtime{Certainty: Likely}
	if socket == rancherDockerSocket {
		// k3s uses its own directories only with its own flannel.
		if data := readRancher(host, "k3s", process{}).dataDir; mayExist(host, data+rancherCNIConfigDir) {
			r.CNI = CNIDirs{ConfigDir: data + rancherCNIConfigDir, BinDirs: []string{data + "/data/cni", data + "/data/current/bin"}}
		} else {
			r.Certainty = Guessed
		}
	} else if p, found := findProcess(host, []string{"cri-dockerd"}, nil); found {
		r.CNI.override(p.value("cni-conf-dir"), strings.Split(p.value("cni-bin-dir"), ","))
		r.Certainty = Confirmed
	}
	var config struct {
		DataRoot string `json:"data-root"`
	}
	dockerd, _ := findProcess(host, []string{"dockerd"}, nil)
	content, err := host.ReadFile(cmp.Or(dockerd.value("config-file"), dockerConfig))
	if errors.Is(err, fs.ErrNotExist) || err == nil && (len(content) == 0 || json.Unmarshal(content, &config) == nil) {
		r.ImageDirs = absolute([]string{cmp.Or(dockerd.value("data-root"), config.DataRoot, dockerRoot)})
	}
	return r
}

// CNIDirs holds the CNI directories in a runtime's configuration. A field is empty if the configuration does not set it.
type CNIDirs struct {
	ConfigDir string
	BinDirs   []string
	// SkipsUnusable is true for CRI-O, which uses the first file that it can. Network is the name that this file must have, or "".
	SkipsUnusable bool
	Network       string
}

// override replaces the directories with those of the arguments that are absolute paths.
func (d *CNIDirs) override(configDir string, binDirs []string) {
	if path.IsAbs(configDir) {
		d.ConfigDir = path.Clean(configDir)
	}
	if dirs := absolute(binDirs); len(dirs) > 0 {
		d.BinDirs = dirs
	}
}

// HasDBus reports whether the system bus is installed on a host with systemd. It is not on the nodes of kind.
func HasDBus(host *hostfs.Root) bool {
	return slices.ContainsFunc(dbusFiles, func(file string) bool { return mayExist(host, file) })
}

// IsHostRoot reports whether a directory can be the root of a host: it has /etc, or files in /proc, /sys or /dev.
func IsHostRoot(host *hostfs.Root) bool {
	return host.IsProcessRoot() || mayExist(host, "/etc") || slices.ContainsFunc([]string{"/proc", "/sys", "/dev"}, func(dir string) bool {
		entries, err := host.ReadDir(dir)
		return len(entries) > 0 || ignoreMissing(err) != nil
	})
}
