package executor

import (
	"encoding/json"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// A patch changes only the edited fields, and fails if another client has changed the plans.
func TestBuildPatch(t *testing.T) {
	previous := &fettlev1alpha1.HostWork{Name: "n", UID: "u", Generation: 3}
	previous.Spec.Work = []fettlev1alpha1.PlannedWork{{NodeWright: "a", Revision: "1"}, {NodeWright: "b", Revision: "1"}}
	apply := func(to *fettlev1alpha1.HostWork, edits ...planEdit) (*fettlev1alpha1.HostWork, error) {
		text, err := buildPatch(previous, edits)
		if err != nil {
			t.Fatal(err)
		}
		patch, err := jsonpatch.DecodePatch(text)
		if err != nil {
			t.Fatal(err)
		}
		after, err := patch.Apply(view.MustMarshal(to))
		if err != nil {
			return nil, err
		}
		out := &fettlev1alpha1.HostWork{}
		return out, json.Unmarshal(after, out)
	}
	got, err := apply(previous, planEdit{nodeWright: "c", put: &fettlev1alpha1.PlannedWork{NodeWright: "c"}, index: 1}, planEdit{nodeWright: "a", drop: true},
		planEdit{nodeWright: "b", hold: new("Paused"), admission: &fettlev1alpha1.Admission{ID: "x"}})
	if err != nil {
		t.Fatal(err)
	}
	if names := strings.Join(planNames(got), " "); names != "c b" || got.Spec.Work[1].Hold != "Paused" || got.Spec.Work[1].Admission.ID != "x" || got.Spec.Work[1].Revision != "1" {
		t.Errorf("%s: %+v", names, got.Spec.Work)
	}
	other := previous.DeepCopy()
	other.Generation++
	if _, err := apply(other, planEdit{nodeWright: "b", hold: new("Paused")}); err == nil {
		t.Error("the patch overwrote plans that another client changed")
	}
}
