package hostlayout

import (
	"cmp"
	"path"
	"regexp"
	"strings"

	"github.com/fettle-dev/fettle/internal/hostfs"
)

// Kubelet holds the settings of the kubelet that Fettle uses. All paths are absolute.
type Kubelet struct {
	// RootDir is --root-dir, or its default.
	RootDir string
	// ProviderConfig is the file or directory that configures credential provider plugins, and ProviderDir holds their
	// binaries. Both are empty if the kubelet has no plugins.
	ProviderConfig, ProviderDir string
}

// ReadKubelet reads the command line of the running kubelet. It returns the defaults if no kubelet is running.
func ReadKubelet(host *hostfs.Root) Kubelet {
	args := kubeletArgs(host)
	k := Kubelet{
		RootDir:        cmp.Or(pathFlag(args, "root-dir"), defaultKubeletRoot),
		ProviderConfig: pathFlag(args, "image-credential-provider-config"),
		ProviderDir:    pathFlag(args, "image-credential-provider-bin-dir"),
	}
	if k.ProviderConfig != "" && k.ProviderDir != "" {
		return k
	}
	if _, err := host.Stat(rancherProviderConfig); err == nil {
		return Kubelet{RootDir: k.RootDir, ProviderConfig: rancherProviderConfig, ProviderDir: rancherProviderDir}
	}
	return Kubelet{RootDir: k.RootDir}
}

// hostKubelet matches the status file of a process named kubelet that runs as root in the host's PID namespace. Any pod or user
// can give a process that name, and the kubelet's flags select binaries that the agent runs.
var hostKubelet = regexp.MustCompile(`(?ms)\AName:\tkubelet$.*^Uid:\t0\t0\t.*^NSpid:\t\d+$`)

func kubeletArgs(host *hostfs.Root) []string {
	entries, _ := host.ReadDir("/proc") // without /proc there is no kubelet to find
	for _, entry := range entries {
		if entry.Name()[0] < '0' || entry.Name()[0] > '9' {
			continue
		}
		status, err := host.ReadFile(path.Join("/proc", entry.Name(), "status"))
		if err != nil || !hostKubelet.Match(status) {
			continue
		}
		if cmdline, err := host.ReadFile(path.Join("/proc", entry.Name(), "cmdline")); err == nil {
			return strings.Split(string(cmdline), "\x00")
		}
	}
	return nil
}

// pathFlag returns the last value of a flag, or "" if the flag is missing or its value is not an absolute path.
func pathFlag(args []string, flag string) (value string) {
	for i, arg := range args {
		if rest, ok := strings.CutPrefix(arg, "--"+flag+"="); ok {
			value = rest
		} else if arg == "--"+flag && i+1 < len(args) {
			value = args[i+1]
		}
	}
	if !path.IsAbs(value) {
		return ""
	}
	return path.Clean(value)
}
