package hostlayout

import (
	"cmp"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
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
	flags := KubeletFlags(host)
	k := Kubelet{
		RootDir:        cmp.Or(cleanAbsolute(flags["root-dir"]), defaultKubeletRoot),
		ProviderConfig: cleanAbsolute(flags["image-credential-provider-config"]),
		ProviderDir:    cleanAbsolute(flags["image-credential-provider-bin-dir"]),
	}
	if k.ProviderConfig != "" && k.ProviderDir != "" {
		return k
	}
	if _, err := host.Stat(rancherProviderConfig); err == nil {
		return Kubelet{RootDir: k.RootDir, ProviderConfig: rancherProviderConfig, ProviderDir: rancherProviderDir}
	}
	return Kubelet{RootDir: k.RootDir}
}

// KubeletPath returns the path of a file below the kubelet's root directory. It does not list processes on a host where no
// kubelet has run.
func KubeletPath(host *hostfs.Root, name string) string {
	if _, err := host.Stat(defaultKubeletRoot); err != nil {
		return path.Join(defaultKubeletRoot, name)
	}
	return path.Join(ReadKubelet(host).RootDir, name)
}

// podVolume matches the mount points of volumes below any root directory of the kubelet.
var podVolume = regexp.MustCompile(`/pods/[^/]+/(volumes|volume-subpaths|volumeDevices)/|/plugins/kubernetes\.io/`)

// IsPodVolume reports whether a mount point is one at which the kubelet or a CSI driver mounts a pod's volume.
func IsPodVolume(mountpoint string) bool { return podVolume.MatchString(mountpoint) }

// KubeletFlags returns the flags of the running kubelet, by their names without dashes. It returns nil if no kubelet is running.
func KubeletFlags(host *hostfs.Root) map[string]string {
	p, found := findProcess(host, kubeletProcesses, nil)
	switch {
	case !found:
		return nil
	case p.name == "kubelet":
		return ParseFlags(p.args)
	case p.name == "kubelite":
		return readArgsFile(host, p.value("kubelet-args-file"))
	}
	return readRancher(host, "k3s", p).kubeletFlags()
}

// KubeletEnvironment returns the environment and the working directory of the running kubelet. It needs CAP_SYS_PTRACE, and
// returns nothing if they are unknown.
func KubeletEnvironment(host *hostfs.Root) (env []string, dir string) {
	p, found := findProcess(host, kubeletProcesses, func(p process) bool { return p.hasTrustedEnvironment(host) })
	if !found {
		return nil, ""
	}
	// Both calls fail if the kubelet has just exited.
	content, _ := host.ReadFile(p.dir + "/environ")
	dir, _ = os.Readlink(host.Path(p.dir + "/cwd"))
	// A process that changes its title may overwrite this memory.
	return slices.DeleteFunc(strings.Split(string(content), "\x00"), func(entry string) bool { return !strings.Contains(entry, "=") }), dir
}

// hasTrustedEnvironment excludes setuid binaries and containers. They run as root with variables that another user chose.
func (p process) hasTrustedEnvironment(host *hostfs.Root) bool {
	binary, binaryErr := os.Stat(host.Path(p.dir + "/exe"))
	root, rootErr := os.Stat(host.Path(p.dir + "/root"))
	hostRoot, hostErr := os.Stat(host.Path("/"))
	return cmp.Or(binaryErr, rootErr, hostErr) == nil && binary.Mode()&os.ModeSetuid == 0 && os.SameFile(root, hostRoot)
}

// readArgsFile returns the kubelet's flags from the file that MicroK8s passes to kubelite, or nil if there is no such file. It
// omits a flag that uses a variable other than the snap's two directories.
func readArgsFile(host *hostfs.Root, file string) map[string]string {
	if !path.IsAbs(file) {
		return nil
	}
	content, err := host.ReadFile(file)
	if err != nil {
		return nil
	}
	expand := strings.NewReplacer("${SNAP_DATA}", microK8sData, "$SNAP_DATA", microK8sData, "${SNAP_COMMON}", microK8sCommon, "$SNAP_COMMON", microK8sCommon)
	var args []string
	for line := range strings.Lines(string(content)) {
		if line = expand.Replace(strings.TrimSpace(line)); !strings.HasPrefix(line, "#") && !strings.Contains(line, "$") {
			args = append(args, strings.Fields(line)...)
		}
	}
	return ParseFlags(args)
}

// ParseFlags returns the values of --name=value and --name value in a command line. The last value of a flag counts.
func ParseFlags(args []string) map[string]string {
	flags := map[string]string{}
	for i, arg := range args {
		name, isFlag := strings.CutPrefix(arg, "--")
		if !isFlag {
			continue
		}
		name, value, joined := strings.Cut(name, "=")
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		flags[name] = strings.Trim(value, `"'`)
	}
	return flags
}

// cleanAbsolute returns "" for a path that is not absolute.
func cleanAbsolute(p string) string {
	if !path.IsAbs(p) {
		return ""
	}
	return path.Clean(p)
}

// podCgroup matches the cgroups that the kubelet creates. From inside a pod, the path of another can lack their common start.
var podCgroup = regexp.MustCompile(`kubepods|/pod[0-9a-f-]{32,36}\b`)

// RunsInPod reports whether a process is known to be in the cgroup of a pod.
func RunsInPod(host *hostfs.Root, pid string) bool {
	cgroups, _ := host.ReadFile("/proc/" + pid + "/cgroup")
	return podCgroup.Match(cgroups)
}

// podUID matches the UID in the name of a pod's cgroup. The systemd driver writes it with underscores.
var podUID = regexp.MustCompile(`[/-]pod([0-9a-f_-]{32,36})\b`)

// PodUID returns the UID of the pod in whose cgroup a process runs, or "".
func PodUID(host *hostfs.Root, pid string) string {
	cgroups, _ := host.ReadFile("/proc/" + pid + "/cgroup")
	match := podUID.FindSubmatch(cgroups)
	if match == nil {
		return ""
	}
	return strings.ReplaceAll(string(match[1]), "_", "-")
}
