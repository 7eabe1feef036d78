package runner_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// Rechecks write only to the journal, so the logs of real runs are kept however often they run.
func TestRechecksDoNotRotateLogs(t *testing.T) {
	t.Parallel()
	c := fixture{newHost(t), "rechecked"}
	file := testPackage{name: "tuning", modes: all()}.build(t, c.host)
	r, stop := c.start(t, singlePackageWork(c.name, file, 1, stages.Package{Name: "tuning"}, execute.Package{ConfigMap: map[string]string{"config_check.sh": "echo verified"}}))
	defer stop()
	await.That(t, "the work is complete", func() bool { return r.Progress(c.name).Complete })
	logs := func() []string {
		found, err := filepath.Glob(filepath.Join(c.dir, format.DefaultLogs, c.name, "tuning/1.0.0/*.log*"))
		if err != nil || len(found) == 0 {
			t.Fatalf("logs: %q %v", found, err)
		}
		return found
	}
	printed := func() int {
		out, err := c.Exec(t.Context(), "journalctl", "--output=cat", "FETTLE_PACKAGE=tuning", "FETTLE_NODEWRIGHT="+c.name)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(out, "verified")
	}
	before, prev := logs(), printed()
	const rechecks = format.KeepLogs + 1
	for range rechecks {
		var got execute.Recheck
		var err error
		await.That(t, "no other work is running", func() bool {
			got, err = r.Recheck(t.Context(), c.name, "tuning")
			return !errors.Is(err, execute.ErrNotDone)
		})
		if err != nil || !got.Passed() {
			t.Fatalf("%+v %v", got, err)
		}
	}
	assertEqual(t, "the logs", logs(), before)
	if left, err := filepath.Glob(filepath.Join(c.state, "steps", "*")); err != nil || len(left) > 0 {
		t.Errorf("%d step files left behind: %v", len(left), err)
	}
	if now := printed(); now != prev+rechecks {
		t.Errorf("the journal has the output of %d of %d rechecks", now-prev, rechecks)
	}
}

// A NodeWright can return after its image has expired. A check that lacks the image would report drift.
func TestRecheckPullsTheImageThatItsStepsRunIn(t *testing.T) {
	t.Parallel()
	c := fixture{newHost(t), "returned"}
	teller := filepath.Join(t.TempDir(), "teller")
	must.NoError(t, programs.Go(t.Context(), "", "build", "-o", teller, "./testdata/teller"))
	inImage := []testStep{{path: "teller", args: []string{"image"}, image: true}}
	file := testPackage{name: "rooted", modes: map[string][]testStep{"apply": inImage, "apply-check": inImage}, files: map[string]string{
		"skyhook_dir/teller": string(must.Value(os.ReadFile(teller))),
	}}.build(t, c.host)
	w := singlePackageWork(c.name, file, 1, stages.Package{Name: "rooted"}, execute.Package{})
	c.runToEnd(t, w)
	must.NoError(t, os.RemoveAll(c.images))
	r, stop := c.start(t, w)
	defer stop()
	if got, err := r.Recheck(t.Context(), c.name, "rooted"); err != nil || !got.Passed() {
		t.Errorf("%+v %v", got, err)
	}
}
