package cni

import (
	"path"
	"slices"
	"strings"
)

func usualFolders() ConfigOptions {
	return ConfigOptions{ConfigDir: "/etc/cni/net.d", BinDirs: []string{"/opt/cni/bin", "/usr/lib/cni"}}
}

// Sockets of runtimes.
const (
	containerdSocket = "/run/containerd/containerd.sock"
	rancherSocket    = "/run/k3s/containerd/containerd.sock"
	crioSocket       = "/run/crio/crio.sock"
	dockerSocket     = "/run/cri-dockerd.sock"
)

// containerdConfigs : the first that there is counts. k3s and RKE2 run a containerd of their own, also beside another.
var containerdConfigs = []struct{ file, socket string }{
	{"/var/lib/rancher/k3s/agent/etc/containerd/config.toml", rancherSocket},
	{"/var/lib/rancher/rke2/agent/etc/containerd/config.toml", rancherSocket},
	{"/etc/containerd/config.toml", containerdSocket},
}

// asContainerd is the look with the folders that containerd's configuration names, in place of those that are the usual ones.
func (l look) asContainerd() look {
	usual := usualFolders()
	for _, config := range containerdConfigs {
		content, err := l.host.ReadFile(config.file)
		if err != nil || l.runsAnotherThan(config.socket) {
			continue
		}
		text := string(content)
		if dirs := foldersOf(text, "conf_dir"); len(dirs) > 0 && l.ConfigDir == usual.ConfigDir {
			l.ConfigDir = dirs[0]
		}
		if dirs := foldersOf(text, "bin_dir", "bin_dirs"); len(dirs) > 0 && slices.Equal(l.BinDirs, usual.BinDirs) {
			l.BinDirs = dirs
		}
		break
	}
	return l
}

// runsAnotherThan says whether pods are run by another runtime than that of a socket, whose configuration is then left over.
// The machine's own containerd comes last: it runs beside any other, for Docker.
func (l look) runsAnotherThan(own string) bool {
	for _, socket := range []string{rancherSocket, crioSocket, dockerSocket, containerdSocket} {
		if _, err := l.host.Stat(socket); err == nil {
			return socket != own
		}
	}
	return false
}

// foldersOf are the paths that these keys have in TOML, but for tables other than that of CNI: verifiers of images have a bin_dir too.
func foldersOf(content string, keys ...string) (dirs []string) {
	inList, ofCNI := false, true
	for line := range strings.Lines(content) {
		value, _, _ := strings.Cut(line, "#")
		if !inList {
			if strings.HasPrefix(strings.TrimSpace(value), "[") {
				ofCNI = strings.Contains(value, "cni")
			}
			var key string
			if key, value, _ = strings.Cut(value, "="); !ofCNI || !slices.Contains(keys, strings.TrimSpace(key)) {
				continue
			}
		}
		inList = (inList || strings.Contains(value, "[")) && !strings.Contains(value, "]")
		for text := range strings.FieldsFuncSeq(value, func(r rune) bool { return r == '"' || r == '\'' }) {
			if path.IsAbs(text) {
				dirs = append(dirs, path.Clean(text))
			}
		}
	}
	return dirs
}
