package hostlayout

import (
	"cmp"
	"slices"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// Dirs are the directories to which the kubelet and the container runtime write. Some of them may not exist.
type Dirs struct {
	Kubelet, PodLogs string
	// Images hold images and the writable layers of containers. If the runtime's directories are not known, it is empty, and
	// GuessedImages lists the candidates.
	Images, GuessedImages []string
	// State holds the state of containers, which a reboot discards.
	State []string
}

// ReadDirs returns the directories of a host, or the zero value if no kubelet has run on it.
func ReadDirs(host *hostfs.Root) Dirs {
	if !mayExist(host, defaultKubeletRoot) {
		return Dirs{}
	}
	r := ReadRuntime(host)
	d := Dirs{Kubelet: ReadKubelet(host).RootDir, PodLogs: PodLogDir(host), State: absolute([]string{"/run", r.StateDir})}
	if r.Certainty != Guessed && len(r.ImageDirs) > 0 {
		d.Images = r.ImageDirs
		return d
	}
	d.GuessedImages = slices.Concat(r.ImageDirs, []string{containerdRoot, crioRoot, dockerRoot})
	for _, config := range containerdConfigs(host) {
		if config.root != "" {
			d.GuessedImages = append(d.GuessedImages, config.root)
		}
	}
	return d
}

// All returns the root and every directory that the node may need to run pods.
func (d Dirs) All() []string {
	return absolute(slices.Concat([]string{"/", d.Kubelet, d.PodLogs}, d.Images, d.GuessedImages, d.State))
}

// Data returns the directories that hold the data of the kubelet, logs and images.
func (d Dirs) Data() (known, guessed []string) {
	return absolute(append([]string{d.Kubelet, d.PodLogs}, d.Images...)), d.GuessedImages
}

// Watched returns the directories for whose file systems the kubelet evicts pods when they fill up.
func (d Dirs) Watched() []string {
	return absolute(slices.Concat([]string{d.Kubelet}, d.Images, d.GuessedImages))
}

// PodLogDir returns the directory in which the kubelet keeps a directory for the logs of each pod.
func PodLogDir(host *hostfs.Root) string {
	config, _ := ReadKubeletConfig(host) // the default applies to nearly every kubelet
	return cmp.Or(cleanAbsolute(config.PodLogsDir), podLogDir)
}
