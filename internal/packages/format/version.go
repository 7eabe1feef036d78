package format

import (
	"fmt"

	"github.com/Masterminds/semver/v3"
)

// VersionWarning returns a warning if the version in a NodeWright differs from the package's own, and otherwise "".
// Different spellings of one version, such as v1.2 and 1.2.0, do not count.
func (p *Package) VersionWarning(planned string) string {
	own, ownErr := semver.NewVersion(p.Version)
	if other, err := semver.NewVersion(planned); p.Version == planned || ownErr == nil && err == nil && own.Equal(other) {
		return ""
	}
	return fmt.Sprintf("the NodeWright has version %s, but the image's %s has %s, which flags, history and logs use; correct package_version or the tag",
		planned, ConfigFile, p.Version)
}
