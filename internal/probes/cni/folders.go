package cni

import (
	"path"
	"slices"
	"strings"
)

func usualFolders() ConfigOptions {
	return ConfigOptions{ConfigDir: "/etc/cni/net.d", BinDirs: []string{"/opt/cni/bin", "/usr/lib/cni"}}
}

// containerdConfigs : the first that there is counts. k3s and RKE2 run a containerd of their own, also beside another.
var containerdConfigs = []string{
	"/var/lib/rancher/k3s/agent/etc/containerd/config.toml",
	"/var/lib/rancher/rke2/agent/etc/containerd/config.toml",
	"/etc/containerd/config.toml",
}

// asContainerd is the look with the folders that containerd's configuration names, in place of those that are the usual ones.
func (l look) asContainerd() (there look, differs bool) {
	usual := usualFolders()
	for _, file := range containerdConfigs {
		content, err := l.host.ReadFile(file)
		if err != nil {
			continue
		}
		if dirs := foldersOf(string(content), "conf_dir"); len(dirs) > 0 && l.ConfigDir == usual.ConfigDir {
			l.ConfigDir, differs = dirs[0], dirs[0] != usual.ConfigDir
		}
		dirs := foldersOf(string(content), "bin_dir", "bin_dirs")
		if slices.Equal(l.BinDirs, usual.BinDirs) && slices.ContainsFunc(dirs, func(dir string) bool { return !slices.Contains(usual.BinDirs, dir) }) {
			l.BinDirs, differs = dirs, true
		}
		break
	}
	return l, differs
}

// foldersOf are the paths that stand on the lines of these keys in TOML; only containerd's section of CNI has such keys.
func foldersOf(content string, keys ...string) (dirs []string) {
	for line := range strings.Lines(content) {
		line, _, _ = strings.Cut(line, "#")
		key, value, _ := strings.Cut(line, "=")
		if !slices.Contains(keys, strings.TrimSpace(key)) {
			continue
		}
		for text := range strings.FieldsFuncSeq(value, func(r rune) bool { return r == '"' || r == '\'' }) {
			if path.IsAbs(text) {
				dirs = append(dirs, path.Clean(text))
			}
		}
	}
	return dirs
}
