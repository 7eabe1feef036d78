package format

import (
	"fmt"
	"path"
	"strings"
)

// Names of the parts of a package, in its image and in its directory on a host.
const (
	// ImageDir is the package's directory in the image.
	ImageDir = "/skyhook-package"
	// ConfigFile is the package's configuration file in ImageDir.
	ConfigFile = "config.json"
	// StepDir contains the steps.
	StepDir = "skyhook_dir"
	// RootDir is optional. It is copied over the host's root before every mode except the uninstall modes.
	RootDir = "root_dir"
	// ConfigMapDir contains the plan's configMap, one file per key. Steps may write to it.
	ConfigMapDir = "configmaps"
	// MetadataDir contains the node's metadata: annotations.json, labels.json, taints.json and packages.json.
	MetadataDir = "node-metadata"
)

// ValidateFiles checks that the files of the package's steps exist. exists is called with paths relative to the
// package's directory. Problems prevent the package from running; warnings do not.
func (p *Package) ValidateFiles(exists func(path string) bool) (problems, warnings []string) {
	for _, mode := range Modes {
		for _, m := range []Mode{mode, mode.Check()} {
			for i, s := range p.Steps[m] {
				if !exists(path.Join(StepDir, s.Path)) {
					problems = append(problems, fmt.Sprintf("modes.%s[%d].path: the package has no file %s", m, i, path.Join(StepDir, s.Path)))
				}
				if check := checkPath(s.Path); !m.IsCheck() && !exists(path.Join(StepDir, check)) {
					warnings = append(warnings, fmt.Sprintf("modes.%s[%d].path: the package has no file %s to check %s", m, i, path.Join(StepDir, check), s.Path))
				}
			}
		}
	}
	return problems, warnings
}

// checkPath returns the conventional path of a step's check.
func checkPath(p string) string {
	ext := path.Ext(p)
	return strings.TrimSuffix(p, ext) + "_check" + ext
}

// MissingConfig returns the expected configuration files that are missing from the plan's configMap. The uninstall
// modes need none.
func (p *Package) MissingConfig(mode Mode, has func(key string) bool) []string {
	if mode == Uninstall || mode == Uninstall.Check() {
		return nil
	}
	var missing []string
	for _, name := range p.ExpectedConfigFiles {
		if !has(name) {
			missing = append(missing, name)
		}
	}
	return missing
}
