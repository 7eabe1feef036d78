package cni

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the cni-config check.
const (
	ConfigMissing       = "CNIConfigMissing"
	ConfigInvalid       = "CNIConfigInvalid"
	ConfigUnreadable    = "CNIConfigUnreadable"
	PluginMissing       = "CNIPluginMissing"
	PluginNotExecutable = "CNIPluginNotExecutable"
	PluginUnreadable    = "CNIPluginUnreadable"
)

// configReasons are part of the public API.
var configReasons = reasons.Table{
	{Name: ConfigMissing, Severity: reasons.Fatal, Description: "there is no CNI configuration, so pod networking cannot be set up", Action: "check that the network plugin's DaemonSet runs on this node; it usually writes the file"},
	{Name: ConfigInvalid, Severity: reasons.Fatal, Description: "the CNI configuration file that the runtime uses is invalid", Action: "fix or remove the file named in the message"},
	{Name: ConfigUnreadable, Severity: reasons.Unknown, Description: "the CNI configuration could not be read", Action: "see the message; give the agent permission to read the file, or check for I/O errors"},
	{Name: PluginMissing, Severity: reasons.Fatal, Description: "a plugin binary required by the CNI configuration is missing", Action: "install the binary named in the message; the network plugin's DaemonSet usually does this"},
	{Name: PluginNotExecutable, Severity: reasons.Fatal, Description: "a plugin binary required by the CNI configuration is not executable", Action: "reinstall the binary named in the message; the copy may be incomplete"},
	{Name: PluginUnreadable, Severity: reasons.Unknown, Description: "the agent could not determine whether a plugin binary exists", Action: "see the message; give the agent permission to search the directory, or check for I/O errors"},
}

// kubeletDir exists on any host where a kubelet has run.
const kubeletDir = "/var/lib/kubelet"

// ConfigOptions configures the cni-config check.
type ConfigOptions struct {
	ConfigDir string   `key:"configDir" doc:"CNI configuration directory (the container runtime's conf_dir)" is:"abspath"`
	BinDirs   []string `key:"binDirs" doc:"CNI plugin directories (the container runtime's bin_dir), in search order" is:"abspath"`
	Required  bool     `key:"required" doc:"fail on a host without any CNI setup; if false, the check does not apply to such a host"`
}

// Validate rejects an empty binDirs list.
func (o ConfigOptions) Validate(report func(what, allowed string, keys ...string)) {
	if len(o.BinDirs) == 0 {
		report("must not be empty", "at least one directory", "binDirs")
	}
}

// Config is the "cni-config" check. It verifies that the CNI configuration parses and that its plugins are installed.
//
// It follows containerd, which uses only the first *.conf, *.conflist or *.json file in configDir, sorted by name
// (go-cni 1.1, loadFromConfDir). If that file is invalid, containerd has no network regardless of later files, so the
// verdict is Fatal. CRI-O skips a file that is invalid or lacks a plugin (cri-o/ocicni, loadNetworks). A list without
// loadOnlyInlinedPlugins also includes the *.conf files in the directory named after the network (libcni 1.3,
// NetworkConfFromFile).
//
// A change in configDir or binDirs triggers a run. A file that is open for writing, or that changes again within two
// seconds, is not judged for up to 30 seconds.
//
// The networks that Multus delegates to need their plugins too.
//
// Plugins are located as in libcni: the first regular file with that name in binDirs. A permission or I/O error makes
// the verdict Unknown, because it does not show that the network is broken.
//
// Directories in the configuration of containerd or CRI-O replace the default ones. If the directories are only a guess
// and the runtime reports its network as ready, the check does not apply.
var Config = probes.Define(probes.Kind{
	Name:        "cni-config",
	Condition:   "fettle.dev/NetworkReady",
	Description: "Parses the CNI configuration that the container runtime uses and checks that its plugin binaries are installed.",
	Reads:       "the runtime's command line and configuration, the file in configDir that it uses, the file modes of its plugins in binDirs and, after a failure, the runtime's Status",
	Needs:       "root, if only root can read these files",
	Costs:       "a directory listing and a few small file reads",
	Reasons:     configReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	// Installers remove the file, or write it in pieces.
	FailureSpacing: quietPeriod,
}, defaultConfigOptions, newConfigProbe)

type configChecker struct {
	host *hostfs.Root
	ConfigOptions
	// skipsUnusable and network are those of hostlayout.CNIDirs.
	skipsUnusable bool
	network       string
	// hasPassed is true if an earlier run found a working configuration.
	hasPassed bool
}

// evaluate returns the result and, if the configuration is valid, the possible locations of its plugins.
func (c configChecker) evaluate() (_ health.Result, binaries []string) {
	files, err := c.configFiles()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return about(c.missingDirResult(), c.ConfigDir), nil
	case err != nil:
		return probes.ResultFor(configReasons, ConfigUnreadable, "%v", err).About(c.ConfigDir), nil
	case len(files) == 0 && !c.expectsKubelet():
		return probes.NotApplicable("%s has no configuration, and no kubelet is installed", c.ConfigDir), nil
	case len(files) == 0:
		return probes.ResultFor(configReasons, ConfigMissing, "no *.conf, *.conflist or *.json in %s", c.ConfigDir).About(c.ConfigDir), nil
	}
	network, failure := c.load(files[0])
	if failure != nil {
		return about(*failure, files[0]), nil
	}
	for _, dir := range slices.Concat(c.BinDirs, network.binDirs) {
		for _, name := range network.plugins {
			binaries = append(binaries, path.Join(dir, name))
		}
	}
	if failure := c.findPlugins(network); failure != nil {
		return *failure, binaries
	}
	return probes.OK("network %q in %s has all its plugins", network.name, network.file), binaries
}

// about gives a failure a subject, unless it has one.
func about(r health.Result, subject string) health.Result {
	if r.Subjects != "" || r.Verdict == health.NotApplicable {
		return r
	}
	return r.About(subject)
}

// missingDirResult returns the result for a missing configuration directory. Only a kubelet needs a CNI configuration,
// so the check does not apply to a host without one. Installed plugins are no evidence of a kubelet, because standalone
// container tools also ship them.
func (c configChecker) missingDirResult() health.Result {
	if c.Required {
		return probes.ResultFor(configReasons, ConfigMissing, "%s does not exist", c.ConfigDir)
	}
	switch _, err := c.host.Stat(kubeletDir); {
	case err == nil:
		return probes.ResultFor(configReasons, ConfigMissing, "%s does not exist, although %s does", c.ConfigDir, kubeletDir)
	case !isNotExist(err):
		return probes.ResultFor(configReasons, ConfigUnreadable, "%v", err)
	}
	return probes.NotApplicable("neither %s nor %s exists", c.ConfigDir, kubeletDir)
}

// kubernetesPaths show that a host is a node, or is about to join a cluster.
var kubernetesPaths = []string{
	kubeletDir, "/etc/kubernetes", "/var/lib/rancher", "/var/lib/k0s", "/usr/bin/kubelet", "/usr/local/bin/kubelet", "/opt/bin/kubelet",
}

// expectsKubelet reports whether an empty configuration directory is a fault. Podman and containerd also create the default one
// on hosts without Kubernetes. A node must not pass just because its kubelet has not started yet.
func (c configChecker) expectsKubelet() bool {
	if c.Required || c.hasPassed || c.ConfigDir != defaultConfigOptions().ConfigDir {
		return true
	}
	installed := slices.ContainsFunc(kubernetesPaths, func(name string) bool {
		_, err := c.host.Stat(name)
		return !isNotExist(err)
	})
	return installed || hostlayout.KubeletFlags(c.host) != nil
}

// configFiles returns the configuration files in the runtime's order, starting with the one that it uses.
func (c configChecker) configFiles() ([]string, error) {
	entries, err := c.host.ReadDir(c.ConfigDir)
	if err != nil {
		return nil, err
	}
	var files []string
	for _, e := range entries {
		if !e.IsDir() && slices.Contains([]string{".conf", ".conflist", ".json"}, path.Ext(e.Name())) {
			files = append(files, path.Join(c.ConfigDir, e.Name()))
		}
	}
	if c.skipsUnusable && len(files) > 1 {
		files = files[max(0, slices.IndexFunc(files, c.isUsable)):]
	}
	return files, nil
}

// isUsable reports whether CRI-O accepts a file. It verifies the listed plugins, but not those that they call.
func (c configChecker) isUsable(file string) bool {
	content, failure := c.read(file)
	if failure != nil {
		return failure.Reason == ConfigUnreadable // only for the agent
	}
	list, err := parse(file, content)
	if err != nil || c.network != "" && list.Name != c.network {
		return false
	}
	var listed network
	for _, p := range list.Plugins {
		listed.plugins = append(listed.plugins, p.Network.Type)
	}
	failure = c.findPlugins(listed)
	return len(listed.plugins) > 0 && (failure == nil || failure.Reason == PluginUnreadable)
}

// read returns the content of a file, or a failing result. The result is Fatal if the runtime could not read the file
// either.
func (c configChecker) read(file string) ([]byte, *health.Result) {
	content, err := c.host.ReadFile(file)
	switch {
	case err == nil:
		return content, nil
	case isNotExist(err):
		return nil, new(failureResult(ConfigInvalid, "%s is a dangling symlink", file).About(file))
	case errors.Is(err, hostfs.ErrNotRegular), errors.Is(err, hostfs.ErrTooLarge), errors.Is(err, syscall.ELOOP), errors.Is(err, syscall.ENXIO):
		return nil, new(failureResult(ConfigInvalid, "%v", err).About(file))
	default:
		return nil, new(failureResult(ConfigUnreadable, "%v", err).About(file))
	}
}

func isNotExist(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

func failureResult(reason, format string, args ...any) *health.Result {
	r := probes.ResultFor(configReasons, reason, "%s", fmt.Sprintf(format, args...))
	return &r
}
