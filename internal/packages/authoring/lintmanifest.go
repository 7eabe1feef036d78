package authoring

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright/manifest"
	"github.com/fettle-dev/fettle/internal/packages/format"
)

// reference is a package in a NodeWright.
type reference struct {
	file, nodeWright, name string
	spec                   v1alpha1.Package
}

// checkManifests validates the manifests, and compares the package with the entries that refer to it.
func (l *linter) checkManifests() {
	var all []reference
	valid := true
	for _, m := range l.Manifests {
		// A manifest needs to suit only one of a standalone host and a cluster.
		read, err := manifest.Decode(m.File, m.Content)
		if err != nil {
			var clusterErr error
			if read, clusterErr = manifest.DecodeForCluster(m.File, m.Content); clusterErr != nil || len(read.Objects) == 0 {
				l.addInvalid(fails, ManifestInvalid, m.File, err)
				valid = false
			}
		}
		for _, nw := range read.Objects {
			for name, spec := range nw.Spec.Packages {
				all = append(all, reference{m.File, nw.Name, name, spec})
			}
		}
	}
	if len(l.Manifests) == 0 || l.config.Name == "" {
		return
	}
	if len(all) > 1 { // a single package needs no matching name
		own := strings.ReplaceAll(l.config.Name, "_", "-")
		all = slices.DeleteFunc(all, func(r reference) bool {
			return r.name != own && strings.ReplaceAll(path.Base(r.spec.Image), "_", "-") != own
		})
	}
	if len(all) == 0 && valid {
		l.add(warns, NotInManifest, l.Manifests[0].File, 0, fmt.Sprintf("has no package or image named %s", l.config.Name),
			"pass the manifest that uses the package with --filename")
	}
	for _, r := range all {
		l.checkReference(r)
	}
}

func (l *linter) checkReference(r reference) {
	subject := fmt.Sprintf("package %s of NodeWright %s", r.name, r.nodeWright)
	if l.config.Version != "" && r.spec.Version != l.config.Version {
		l.add(warns, VersionMismatch, r.file, 0, fmt.Sprintf("%s has version %s, but %s has package_version %s", subject, r.spec.Version, l.configFile(), l.config.Version),
			"make the two equal")
	}
	for _, key := range l.config.Expected {
		_, shipped := l.entries[path.Join("/", format.ConfigMapDir, key)]
		if _, configured := r.spec.ConfigMap[key]; !configured && !shipped {
			l.add(fails, ConfigMapMissing, r.file, 0, fmt.Sprintf("%s has no configMap key %q, which %s expects", subject, key, l.configFile()),
				"add the key, or remove it from expected_config_files")
		}
	}
	if u := r.spec.Uninstall; u != nil && u.Enabled && len(l.config.Modes[string(format.Uninstall)]) == 0 {
		l.add(warns, NoUninstallSteps, r.file, 0, fmt.Sprintf("%s has uninstall.enabled, but %s has no uninstall steps", subject, l.configFile()),
			"add the modes uninstall and uninstall-check, or remove uninstall.enabled")
	}
}
