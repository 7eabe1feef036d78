package cni

import (
	"slices"

	"github.com/fettle-dev/fettle/internal/hostlayout"
)

func usualFolders() ConfigOptions {
	return ConfigOptions{ConfigDir: "/etc/cni/net.d", BinDirs: []string{"/opt/cni/bin", "/usr/lib/cni"}}
}

// withRuntimeDirs replaces the default directories with those in the runtime's configuration. It keeps directories that the user set.
func (l look) withRuntimeDirs() look {
	usual, configured := usualFolders(), hostlayout.ReadCNIDirs(l.host)
	if configured.ConfigDir != "" && l.ConfigDir == usual.ConfigDir {
		l.ConfigDir = configured.ConfigDir
	}
	if len(configured.BinDirs) > 0 && slices.Equal(l.BinDirs, usual.BinDirs) {
		l.BinDirs = configured.BinDirs
	}
	return l
}
