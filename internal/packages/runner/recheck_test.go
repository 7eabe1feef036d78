package runner_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
)

// The logs of what was done to the host stay, however often the host is looked at again; what a look prints is in the journal.
func TestRechecksPushOutNoLogs(t *testing.T) {
	t.Parallel()
	c := conforming{newHost(t), "looked-at"}
	file := packageOf{name: "tuning", modes: all()}.offered(t, c.host)
	r, stop := c.start(t, single(c.name, file, 1, stages.Package{Name: "tuning"}, runner.Package{ConfigMap: map[string]string{"config_check.sh": "echo looked"}}))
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
		return strings.Count(out, "looked")
	}
	before, was := logs(), printed()
	const looks = format.KeepLogs + 1
	for range looks {
		var got runner.Recheck
		var err error
		await.That(t, "nothing else is under way", func() bool {
			got, err = r.Recheck(t.Context(), c.name, "tuning")
			return !errors.Is(err, runner.ErrNotDone)
		})
		if err != nil || !got.AsLeft() {
			t.Fatalf("%+v %v", got, err)
		}
	}
	equal(t, "the logs", logs(), before)
	if left, err := filepath.Glob(filepath.Join(c.state, "steps", "*")); err != nil || len(left) > 0 {
		t.Errorf("%d orders and verdicts are left: %v", len(left), err)
	}
	if now := printed(); now != was+looks {
		t.Errorf("the journal has the output of %d of %d looks", now-was, looks)
	}
}
