package runner_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Packages that do not depend on each other run at once, and share the NodeWright's flags, histories and folders: none of
// them fails for another's sake, and what each writes down is there in the end.
func TestSeveralPackagesAtOnce(t *testing.T) {
	t.Parallel()
	c := conforming{newHost(t), "several"}
	const packages = 8
	p := packageOf{name: "twins", modes: all(), files: map[string]string{"root_dir/etc/twins": "were here"}}
	file := p.offered(t, c.host) // all are from one image, so that they share a history too
	w := runner.Work{
		NodeWright: c.name, UID: uid, Generation: 1, Admission: "first",
		Plan: stages.Plan{Admitted: true, Drained: true, Limits: stages.Limits{Retries: 0}}, Packages: map[string]runner.Package{},
		Metadata: map[string][]byte{"labels.json": []byte("{}")},
	}
	for i := range packages {
		name := fmt.Sprintf("twin-%d-of-it", i) // the name of its folder can be read in two ways
		w.Plan.Packages = append(w.Plan.Packages, stages.Package{Name: name, Version: "1.0.0", Config: map[string]string{"a.conf": name}})
		w.Packages[name] = runner.Package{Image: image.Reference{Repository: "registry.invalid/twins"}, File: "/images/" + filepath.Base(file), ConfigMap: map[string]string{"a.conf": name}}
	}
	p1 := c.done(t, w)
	for _, r := range p1.Host.Records {
		if r.Stage != stages.Config || r.State != stages.Complete || r.Failures != 0 {
			t.Errorf("%+v, note %+v", r, p1.Notes[r.Name])
		}
	}
	ran := map[string]int{}
	for _, line := range c.said("ran") {
		ran[line]++
	}
	if want := map[string]int{"apply": packages, "apply_check": packages, "config": packages, "config_check": packages}; !maps.Equal(ran, want) {
		t.Errorf("ran %v, want %v", ran, want)
	}
	history, err := format.ReadHistory([]byte(c.read(t, "history/twins.json")))
	if err != nil || len(history.Entries) != packages {
		t.Errorf("%d entries in the history, want one of each package: %+v %v", len(history.Entries), history, err)
	}
	left, err := filepath.Glob(filepath.Join(c.at("*"), ".*"))
	deeper, err2 := filepath.Glob(filepath.Join(c.at("*"), "*", ".*"))
	left = slices.DeleteFunc(append(left, deeper...), func(p string) bool { return strings.HasSuffix(p, ".fettle-laid") })
	if err != nil || err2 != nil || len(left) > 0 {
		t.Errorf("left behind: %q %v %v", left, err, err2)
	}
}
