package plandir_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
)

// A stored plan can hold a script without the newline that kubectl adds at the end of a file. Adding it would run the
// config stage again.
func TestFileWithoutFinalNewlineKeepsItsStoredReading(t *testing.T) {
	const start = "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\nmetadata: {name: a}\nspec:\n  packages:\n    tuning:\n" +
		"      image: x\n      version: 1.0.0\n      configMap:\n        a.sh: "
	dir := t.TempDir()
	read := func(script string, stored plan.Store) (string, plan.Store) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, "a.yaml"), []byte(start+script), 0o600); err != nil {
			t.Fatal(err)
		}
		sources, _, err := plandir.ReadFor(dir, stored)
		if err != nil || sources[0].Err != nil {
			t.Fatal(err, sources)
		}
		next, _ := stored.Update(sources, nil)
		return next["a"].Object.Spec.Packages["tuning"].ConfigMap["a.sh"], next
	}
	_, stored := read("one\n", nil)
	if got, next := read("|\n          one", stored); got != "one" || next["a"].Generation != 1 {
		t.Errorf("the stored script became %q in generation %d", got, next["a"].Generation)
	}
	if got, _ := read("|\n          two", stored); got != "two\n" {
		t.Errorf("a changed script is %q", got)
	}
}
