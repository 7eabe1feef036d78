package cni

import (
	"slices"

	"github.com/fettle-dev/fettle/internal/hostlayout"
)

func usualFolders() ConfigOptions {
	return ConfigOptions{ConfigDir: "/etc/cni/net.d", BinDirs: []string{"/opt/cni/bin", "/usr/lib/cni"}}
}

// asContainerd replaces the default directories with those in containerd's configuration. It keeps directories that the user set.
func (l look) asContainerd() look {
	usual, containerd := usualFolders(), hostlayout.ReadContainerd(l.host)
	if containerd.CNIConfigDir != "" && l.ConfigDir == usual.ConfigDir {
		l.ConfigDir = containerd.CNIConfigDir
	}
	if len(containerd.CNIBinDirs) > 0 && slices.Equal(l.BinDirs, usual.BinDirs) {
		l.BinDirs = containerd.CNIBinDirs
	}
	return l
}
