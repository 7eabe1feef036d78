package plan

import (
	"maps"
	"strings"

	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// DirectoryArchiveSuffix ends the name of an image file that was built from a package directory. The rest of the name
// identifies the content.
const DirectoryArchiveSuffix = ".dir.tar"

// rerunEditedDirectories requests a rerun of each package whose directory has changed while its version has not. It starts
// a new generation, so that no file of the previous content is left in the package's directory on the host. As for a
// new version, the configuration is not deferred.
func (e Entry) rerunEditedDirectories(prev Entry) Entry {
	for name, spec := range e.Object.Spec.Packages {
		key := nodewright.ImageFileAnnotation + name
		file := e.Object.Annotations[key]
		if !strings.HasSuffix(file, DirectoryArchiveSuffix) || file == prev.Object.Annotations[key] || spec.Version != prev.Object.Spec.Packages[name].Version {
			continue
		}
		requests := map[string]Request{}
		maps.Copy(requests, e.Requests)
		r := requests[name]
		r.Rerun = stages.Rerun{ID: hash(r.Rerun.ID + file), Stage: stages.Apply}
		requests[name] = r
		e.Requests, e.Generation = requests, prev.Generation+1
		delete(e.Held, name)
	}
	return e
}
