package cni

import (
	"path"
	"slices"

	"github.com/pelletier/go-toml/v2"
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
		named := foldersOf(content)
		if named.ConfigDir != "" && l.ConfigDir == usual.ConfigDir {
			l.ConfigDir = named.ConfigDir
		}
		if len(named.BinDirs) > 0 && slices.Equal(l.BinDirs, usual.BinDirs) {
			l.BinDirs = named.BinDirs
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

// cniTable is what containerd's configuration says of CNI (containerd's docs/cri/config.md).
type cniTable struct {
	ConfDir string   `toml:"conf_dir"`
	BinDir  string   `toml:"bin_dir"`
	BinDirs []string `toml:"bin_dirs"`
}

// foldersOf gives the folders that a configuration of containerd names; none where containerd itself would refuse it.
func foldersOf(content []byte) (named ConfigOptions) {
	type plugin struct{ CNI cniTable }
	var config struct {
		Plugins struct { // by the version of the format
			V1 plugin `toml:"cri"`
			V2 plugin `toml:"io.containerd.grpc.v1.cri"`
			V3 plugin `toml:"io.containerd.cri.v1.runtime"`
		}
	}
	if toml.Unmarshal(content, &config) != nil {
		return named
	}
	for _, table := range []cniTable{config.Plugins.V3.CNI, config.Plugins.V2.CNI, config.Plugins.V1.CNI} {
		if named.ConfigDir == "" && path.IsAbs(table.ConfDir) {
			named.ConfigDir = path.Clean(table.ConfDir)
		}
		if len(named.BinDirs) > 0 {
			continue
		}
		for _, dir := range append(table.BinDirs, table.BinDir) {
			if path.IsAbs(dir) {
				named.BinDirs = append(named.BinDirs, path.Clean(dir))
			}
		}
	}
	return named
}
