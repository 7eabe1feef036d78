package preview_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/internal/agent/work/preview"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
)

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// fixture is a host with a plan directory and a state directory.
type fixture struct {
	t    *testing.T
	root string
	preview.Options
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	root := t.TempDir()
	r := &fixture{t: t, root: root}
	host, err := hostfs.Open(root)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, host.Close()) })
	r.Options = preview.Options{PlanDir: filepath.Join(root, "plan.d"), StateDir: filepath.Join(root, "state"), Host: host,
		PackageRoot: "/var/lib/skyhook", LogRoot: "/var/log/skyhook", Plan: plan.DefaultOptions(), Now: start}
	for _, dir := range []string{r.PlanDir, r.StateDir} {
		must.NoError(t, os.Mkdir(dir, 0o755))
	}
	return r
}

func (r *fixture) put(name, content string) {
	r.t.Helper()
	at := filepath.Join(r.root, name)
	must.NoError(r.t, os.MkdirAll(filepath.Dir(at), 0o755))
	must.NoError(r.t, os.WriteFile(at, []byte(content), 0o644))
}

// writeState writes the progress of a NodeWright in the runner's format.
func (r *fixture) writeState(name string, records ...stages.Record) {
	r.t.Helper()
	kept := map[string]any{name: map[string]any{"uid": nodewright.UIDOf(name), "host": stages.Host{Records: records}}}
	must.NoError(r.t, statefile.Write(filepath.Join(r.StateDir, runner.StateFile), 1, kept))
}

func (r *fixture) compute() preview.Preview {
	r.t.Helper()
	before := r.tree()
	p, err := preview.Compute(r.Options)
	must.NoError(r.t, err)
	if after := r.tree(); !slices.Equal(before, after) {
		r.t.Errorf("files changed from %q to %q", before, after)
	}
	return p
}

// tree lists all files with their modification times and sizes.
func (r *fixture) tree() []string {
	r.t.Helper()
	var all []string
	must.NoError(r.t, filepath.WalkDir(r.root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		all = append(all, fmt.Sprint(path, info.ModTime(), info.Size()))
		return err
	}))
	return all
}

func steps(p preview.Preview) string {
	var all []string
	for _, s := range p.Schedule.Steps {
		all = append(all, fmt.Sprintf("%s %s %s", s.NodeWright, s.Task.Stage, s.Task.Version))
	}
	return strings.Join(all, ", ")
}

func manifest(name, version string) string {
	return fmt.Sprintf("apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\nmetadata: {name: %s}\nspec: {packages: {tuning: {version: %s, image: x}}}\n", name, version)
}

func TestCompletedStagesAreNotScheduled(t *testing.T) {
	r := newFixture(t)
	r.put("plan.d/a.yaml", manifest("a", "1.0.0"))
	if got := steps(r.compute()); got != "a apply 1.0.0, a config 1.0.0" {
		t.Error(got)
	}
	r.writeState("a", stages.Record{Name: "tuning", Version: "1.0.0", Stage: stages.Apply, State: stages.Complete})
	if got := steps(r.compute()); got != "a config 1.0.0" {
		t.Error(got)
	}
	r.writeState("a", stages.Record{Name: "tuning", Version: "1.0.0", Stage: stages.Config, State: stages.Complete, Configured: true})
	if p := r.compute(); steps(p) != "" || p.Plan.NodeWrights[0].State != plan.Complete {
		t.Errorf("got %+v", p)
	}
}

func TestExtraManifestsOverrideDirectory(t *testing.T) {
	r := newFixture(t)
	r.put("plan.d/a.yaml", manifest("a", "1.0.0")+"---\n"+manifest("b", "1.0.0"))
	r.writeState("a", stages.Record{Name: "tuning", Version: "1.0.0", Stage: stages.Config, State: stages.Complete, Configured: true})
	r.Extra = []plan.Source{{File: "new.yaml", Objects: []*v1alpha1.NodeWright{{Name: "a",
		Spec: v1alpha1.NodeWrightSpec{Packages: map[string]v1alpha1.Package{"tuning": {Version: "2.0.0", Image: "x"}}}}}}}
	p := r.compute()
	if got := steps(p); got != "a upgrade 2.0.0, a config 2.0.0, b apply 1.0.0, b config 1.0.0" || len(p.Faults) > 0 {
		t.Error(got, p.Faults)
	}
	r.Extra = []plan.Source{{File: "new.yaml", Err: errors.New("it is broken")}}
	if p := r.compute(); len(p.Faults) != 1 || steps(p) != "b apply 1.0.0, b config 1.0.0" {
		t.Errorf("got %+v", p)
	}
}

// The host was previously managed by NodeWright's agents.
func TestExistingWorkIsAdopted(t *testing.T) {
	r := newFixture(t)
	r.put("plan.d/a.yaml", manifest("a", "1.0.0"))
	r.put("plan.d/b.yaml", manifest("b", "1.0.0"))
	const copied = "var/lib/skyhook/a/tuning-1.0.0-5f1c0c1e-0000-4000-8000-000000000000-3/"
	r.put(copied+"config.json", `{"schema_version": "v1", "package_name": "tuning", "package_version": "1.0.0", "expected_config_files": [], "modes": {
		"apply": [{"name": "s", "path": "s.sh", "arguments": [], "returncodes": [0], "on_host": true, "idempotence": true, "upgrade_step": false}],
		"apply-check": [{"name": "c", "path": "c.sh", "arguments": [], "returncodes": [0], "on_host": true, "idempotence": true, "upgrade_step": false}]}}`)
	r.put("var/lib/skyhook/a/history/tuning.json", `{"current-version": "1.0.0", "history": [{"version": "1.0.0", "time": "2029-01-01T00:00:00"}]}`)
	r.put("var/lib/skyhook/a/flags/apply-check_ALL_CHECKED", "")
	p := r.compute()
	if found := p.Adopted["a"]; len(found) != 1 || found[0].Package != "tuning" || found[0].Why == "" {
		t.Errorf("got %+v", p.Adopted)
	}
	if _, adopted := p.Adopted["b"]; adopted {
		t.Errorf("got %+v", p.Adopted)
	}
	if found := p.Adopted["a"][0]; !found.Adopted || strings.Contains(steps(p), "a apply") {
		t.Errorf("%s, and then %s", found, steps(p))
	}
	r.writeState("a", stages.Record{Name: "tuning", Version: "1.0.0", Stage: stages.Apply, State: stages.InProgress})
	if p := r.compute(); len(p.Adopted) > 0 {
		t.Errorf("got %+v", p.Adopted)
	}
}

func TestJoinedHostHasEmptyPlan(t *testing.T) {
	r := newFixture(t)
	r.put("plan.d/a.yaml", manifest("a", "1.0.0"))
	r.Plan.RejectReason = plandir.JoinedToCluster
	if p := r.compute(); len(p.Faults) != 1 || len(p.Schedule.Steps) > 0 || !strings.Contains(p.Faults[0].Err.Error(), "joined to a cluster") {
		t.Errorf("got %+v", p)
	}
}

func TestDamagedStateIsAnError(t *testing.T) {
	r := newFixture(t)
	r.put("plan.d/a.yaml", manifest("a", "1.0.0"))
	for file, want := range map[string]string{plandir.StoreFile: "read stored plan", runner.StateFile: "read package state of this host"} {
		r.put("state/"+file, "{")
		if _, err := preview.Compute(r.Options); !errors.Is(err, statefile.ErrDamaged) || !strings.Contains(err.Error(), want) {
			t.Error(err)
		}
		must.NoError(t, os.Remove(filepath.Join(r.StateDir, file)))
	}
}
