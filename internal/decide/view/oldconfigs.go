package view

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// These annotations identify the package whose config a ConfigMap holds.
const (
	ConfigNodeWrightAnnotation = nodewrightv1alpha1.Prefix + "name"
	ConfigPackageAnnotation    = nodewrightv1alpha1.Prefix + "Package.Name"
	ConfigVersionAnnotation    = nodewrightv1alpha1.Prefix + "Package.Version"
)

// UnusedConfigs returns the ConfigMaps of the package versions that are in no NodeWright, and in no HostWork's spec. An agent
// reads no others: it uninstalls an earlier version from its own copy. Those of missing NodeWrights stay, for a restore.
func (s *Snapshot) UnusedConfigs(configs []corev1.ConfigMap, hostWorks []fettlev1alpha1.HostWork) []corev1.ConfigMap {
	type packageVersion struct{ nodeWright, name, version string }
	versions := map[packageVersion]bool{}
	for name, w := range s.ByName {
		for pkg, p := range w.Object.Spec.Packages {
			versions[packageVersion{name, pkg, p.Version}] = true
		}
	}
	for i := range hostWorks {
		for _, planned := range hostWorks[i].Spec.Work {
			for _, p := range planned.Packages {
				versions[packageVersion{planned.NodeWright, p.Name, p.Spec.Version}] = true
			}
		}
	}
	used := map[string]bool{} // by name, because two packages can map to the same one
	for v := range versions {
		used[ConfigName(v.nodeWright, v.name, v.version)] = true
	}
	return slices.DeleteFunc(slices.Clone(configs), func(c corev1.ConfigMap) bool {
		nodeWright := c.Annotations[ConfigNodeWrightAnnotation]
		ofPackage := c.Name == ConfigName(nodeWright, c.Annotations[ConfigPackageAnnotation], c.Annotations[ConfigVersionAnnotation])
		return !ofPackage || s.ByName[nodeWright] == nil || used[c.Name]
	})
}
