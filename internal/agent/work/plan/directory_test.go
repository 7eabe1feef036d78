package plan_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

func TestEditedDirectoryRunsAgain(t *testing.T) {
	var store plan.Store
	for _, step := range []struct {
		name, version, file string
		rerun               bool
	}{
		{"first apply", "1.0.0", "/a.dir.tar", false},
		{"same content", "1.0.0", "/a.dir.tar", false},
		{"edit", "1.0.0", "/b.dir.tar", true},
		{"same edit", "1.0.0", "/b.dir.tar", false},
		{"upgrade", "2.0.0", "/a.dir.tar", false},
		{"the earlier edit once more", "2.0.0", "/b.dir.tar", true},
		{"archive", "2.0.0", "/c.tar", false},
		{"directory after an archive", "2.0.0", "/b.dir.tar", true},
	} {
		nw := object("gpu", step.version)
		nw.Annotations = map[string]string{nodewright.ImageFileAnnotation + "tuning": step.file}
		before := store["gpu"]
		beforeID := before.Requests["tuning"].Rerun.ID
		var errs []plan.ManifestError
		store, errs = store.Update([]plan.Source{file("gpu.yaml", nw)}, nil)
		after := store["gpu"]
		request := after.Requests["tuning"].Rerun
		if len(errs) > 0 || (request.ID != beforeID) != step.rerun || step.rerun && (request.Stage != stages.Apply || after.Generation != before.Generation+1) {
			t.Errorf("%s: request %+v, generation %d after %d, errors %v", step.name, request, after.Generation, before.Generation, errs)
		}
	}
}
