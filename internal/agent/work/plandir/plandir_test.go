package plandir_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/lines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// fixture has a plan directory, a state directory, and the progress of the work.
type fixture struct {
	t            *testing.T
	dir, state   string
	rejectReason string

	mu       sync.Mutex
	progress map[string]plan.Progress
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	return &fixture{t: t, dir: filepath.Join(t.TempDir(), "plan.d"), state: t.TempDir(), progress: map[string]plan.Progress{}}
}

func (r *fixture) options() plandir.Options {
	return plandir.Options{Dir: r.dir, StateDir: r.state, RejectReason: r.rejectReason, Log: slog.New(slog.DiscardHandler), Progress: func(name string) plan.Progress {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.progress[name]
	}}
}

// markStarted records that a package of the NodeWright has started on the host.
func (r *fixture) markStarted(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress[name] = plan.Progress{Host: stages.Host{Records: []stages.Record{{Name: "tuning", Version: "1.0.0", Stage: stages.Apply, State: stages.InProgress}}}}
}

func (r *fixture) put(name, content string) {
	r.t.Helper()
	must.NoError(r.t, os.MkdirAll(r.dir, 0o755))
	must.NoError(r.t, os.WriteFile(filepath.Join(r.dir, name), []byte(content), 0o600))
}

// open opens the directory as a restarted agent would.
func (r *fixture) open() *plandir.Directory {
	r.t.Helper()
	f, err := plandir.Open(r.options())
	must.NoError(r.t, err)
	return f
}

// openAndReload opens the directory and reloads it once.
func (r *fixture) openAndReload() *plandir.Directory {
	r.t.Helper()
	f := r.open()
	if _, err := f.Reload(); err != nil {
		r.t.Fatal(err)
	}
	return f
}

// describePlan formats each NodeWright as "name version generation State".
func describePlan(t *testing.T, f *plandir.Directory) string {
	t.Helper()
	p, err := f.Plan(plan.Facts{}, plan.DefaultOptions())
	must.NoError(t, err)
	var all []string
	for _, n := range p.NodeWrights {
		all = append(all, fmt.Sprintf("%s %s %d %s", n.Name, n.Work.Plan.Packages[0].Version, n.Work.Generation, n.State))
	}
	return strings.Join(all, ", ")
}

func faults(f *plandir.Directory) string {
	var all []string
	for _, f := range f.Faults() {
		all = append(all, fmt.Sprintf("%s: %v %v", filepath.Base(f.File), f.Err, f.Kept))
	}
	return strings.Join(all, "\n")
}

func manifest(name, version string) string {
	return fmt.Sprintf("apiVersion: nodewright.nvidia.com/v1alpha1\nkind: NodeWright\nmetadata: {name: %s}\nspec: {packages: {tuning: {version: %s, image: registry.example/tuning}}}\n", name, version)
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestMissingDirectoryIsEmpty(t *testing.T) {
	expect(t, describePlan(t, newFixture(t).openAndReload()), "")
}

func TestOnlyManifestFilesAreRead(t *testing.T) {
	r := newFixture(t)
	for name, object := range map[string]string{"a.yaml": "a", "b.yml": "b", "c.json": "c", ".d.yaml": "d", "e.yaml~": "e", "f.txt": "f", "g.yaml.new": "g"} {
		content := manifest(object, "1.0.0")
		if filepath.Ext(name) == ".json" {
			content = fmt.Sprintf(`{"apiVersion": "nodewright.nvidia.com/v1alpha1", "kind": "NodeWright", "metadata": {"name": %q}, "spec": {"packages": {"tuning": {"version": "1.0.0", "image": "x"}}}}`, object)
		}
		r.put(name, content)
	}
	must.NoError(t, os.Mkdir(filepath.Join(r.dir, "h.yaml"), 0o755))
	f := r.openAndReload()
	expect(t, describePlan(t, f), "a 1.0.0 1 Active, b 1.0.0 1 Waiting, c 1.0.0 1 Waiting")
	expect(t, faults(f), "")
}

// The plan also survives a restart, because it is stored in the state directory.
func TestInvalidFileKeepsLastValidPlan(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", manifest("a", "1.0.0"))
	r.put("b.yaml", manifest("b", "1.0.0"))
	f := r.openAndReload()
	r.put("a.yaml", "specs: {}\n")
	r.put("b.yaml", manifest("b", "2.0.0"))
	for range 2 {
		if _, err := f.Reload(); err != nil {
			t.Fatal(err)
		}
		expect(t, describePlan(t, f), "a 1.0.0 1 Active, b 2.0.0 2 Waiting")
		if got := faults(f); !strings.HasPrefix(got, "a.yaml: ") || !strings.Contains(got, "has no apiVersion and no kind") || !strings.HasSuffix(got, "[a]") {
			t.Error(got)
		}
		f = r.open()
	}
}

func TestRemovedFileUninstallsNothing(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", manifest("a", "1.0.0"))
	r.put("b.yaml", manifest("b", "1.0.0"))
	f := r.openAndReload()
	r.markStarted("a")
	must.NoError(t, os.Remove(filepath.Join(r.dir, "a.yaml")))
	if changed, err := f.Reload(); err != nil || !changed {
		t.Fatal(changed, err)
	}
	expect(t, describePlan(t, f), "a 1.0.0 1 Gone, b 1.0.0 1 Active")
	p, err := f.Plan(plan.Facts{}, plan.DefaultOptions())
	must.NoError(t, err)
	if w := p.Works()[0]; w.NodeWright != "a" || !w.Plan.Hold || w.Plan.Packages[0].Uninstall {
		t.Errorf("got %+v", w)
	}
	r.put("a.yaml", manifest("a", "1.1.0"))
	expect(t, describePlan(t, r.openAndReload()), "a 1.1.0 2 Active, b 1.0.0 1 Waiting")
}

func TestUnsafeDirectoryKeepsPlan(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", manifest("a", "1.0.0"))
	f := r.openAndReload()
	must.NoError(t, os.Chmod(r.dir, 0o777))
	if changed, err := f.Reload(); err == nil || changed || !strings.Contains(err.Error(), "is writable by other users (mode 0777), who could use it to run commands as root; fix with: chmod go-w "+r.dir) {
		t.Errorf("got %t, %v", changed, err)
	}
	expect(t, describePlan(t, f), "a 1.0.0 1 Active")
	if got := faults(f); !strings.HasPrefix(got, "plan.d: ") || !strings.HasSuffix(got, "[a]") {
		t.Error(got)
	}
	must.NoError(t, os.Chmod(r.dir, 0o755))
	if _, err := f.Reload(); err != nil || faults(f) != "" {
		t.Error(err, faults(f))
	}
}

// A user who can write a manifest can run commands as root.
func TestUntrustedFilesAreRejected(t *testing.T) {
	tier.Root(t)
	r := newFixture(t)
	for _, name := range []string{"a", "b", "c", "d"} {
		r.put(name+".yaml", manifest(name, "1.0.0"))
	}
	must.NoError(t, os.Chmod(filepath.Join(r.dir, "a.yaml"), 0o620))
	must.NoError(t, os.Chown(filepath.Join(r.dir, "b.yaml"), 12345, 0))
	must.NoError(t, os.Remove(filepath.Join(r.dir, "c.yaml")))
	must.NoError(t, syscall.Mkfifo(filepath.Join(r.dir, "c.yaml"), 0o600))
	f := r.openAndReload()
	expect(t, describePlan(t, f), "d 1.0.0 1 Active")
	got := faults(f)
	for _, want := range []string{"a.yaml is writable by other users (mode 0620)", "b.yaml is owned by user 12345", "c.yaml is not a regular file (mode p"} {
		if !strings.Contains(got, want) {
			t.Errorf("missing %q in:\n%s", want, got)
		}
	}
}

func TestJoinedHostRejectsManifests(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", manifest("a", "1.0.0"))
	r.openAndReload()
	r.markStarted("a") // before the host joined
	r.put("a.yaml", manifest("a", "2.0.0"))
	r.put("b.yaml", manifest("b", "1.0.0"))
	r.rejectReason = plandir.JoinedToCluster
	f := r.openAndReload()
	p, err := f.Plan(plan.Facts{}, plan.DefaultOptions())
	must.NoError(t, err)
	if len(p.NodeWrights) != 1 || !p.NodeWrights[0].Work.Plan.Hold || p.NodeWrights[0].Message != plandir.JoinedToCluster || p.NodeWrights[0].Work.Plan.Packages[0].Version != "1.0.0" {
		t.Errorf("got %+v", p)
	}
	if got := faults(f); strings.Count(got, "this host is joined to a cluster") != 2 {
		t.Error(got)
	}
}

// The admission is stored before any work runs under it.
func TestAdmissionsSurviveRestart(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", manifest("a", "1.0.0"))
	admission := func(f *plandir.Directory) string {
		p, err := f.Plan(plan.Facts{}, plan.DefaultOptions())
		must.NoError(t, err)
		return p.NodeWrights[0].Work.Admission
	}
	first := admission(r.openAndReload())
	if again := admission(r.openAndReload()); first == "" || again != first {
		t.Errorf("got %q, then %q", first, again)
	}
	r.put("a.yaml", manifest("a", "2.0.0"))
	if next := admission(r.openAndReload()); next == "" || next == first {
		t.Errorf("got %q, then %q", first, next)
	}
}

func TestRequestsSurviveRestart(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", manifest("a", "1.0.0"))
	f := r.openAndReload()
	must.NoError(t, f.Rerun(plandir.Target{NodeWright: "a", Package: "tuning"}, stages.Config))
	must.NoError(t, f.Retry(plandir.Target{NodeWright: "a", Package: "tuning"}))
	p, err := r.open().Plan(plan.Facts{}, plan.DefaultOptions())
	must.NoError(t, err)
	if got := p.NodeWrights[0].Work.Plan.Packages[0]; got.Rerun.ID == "" || got.Rerun.Stage != stages.Config || got.Reopen == "" {
		t.Errorf("got %+v", got)
	}
	if err := f.Retry(plandir.Target{NodeWright: "a", Package: "tunning"}); err == nil {
		t.Error("Retry accepted an unknown package")
	}
}

func TestDamagedStoreIsMovedAside(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", manifest("a", "1.0.0"))
	r.openAndReload()
	must.NoError(t, os.WriteFile(filepath.Join(r.state, "plan.json"), []byte("{"), 0o600))
	f, err := plandir.Open(r.options())
	if err == nil || !strings.Contains(err.Error(), "stored plan is unreadable and was moved to "+filepath.Join(r.state, "plan.json.damaged")) {
		t.Fatal(err)
	}
	if _, err := f.Reload(); err != nil {
		t.Fatal(err)
	}
	expect(t, describePlan(t, f), "a 1.0.0 1 Active")
}

func TestUnwritableStateDirKeepsPlan(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", manifest("a", "1.0.0"))
	f := r.openAndReload()
	r.put("a.yaml", manifest("a", "2.0.0"))
	must.NoError(t, os.RemoveAll(r.state))
	if changed, err := f.Reload(); err == nil || changed || !strings.Contains(err.Error(), "write stored plan") {
		t.Errorf("got %t, %v", changed, err)
	}
	must.NoError(t, os.Mkdir(r.state, 0o700))
	if changed, err := f.Reload(); err != nil || !changed {
		t.Errorf("got %t, %v", changed, err)
	}
	expect(t, describePlan(t, f), "a 2.0.0 2 Active")
}

// Each problem is logged once, regardless of the number of reloads.
func TestFaultsAreLoggedOnce(t *testing.T) {
	r := newFixture(t)
	r.put("a.yaml", "kind: x\n")
	r.put("p.yaml", "apiVersion: nodewright.nvidia.com/v1alpha1\nkind: DeploymentPolicy\n")
	var log lines.Log
	o := r.options()
	o.Log = slog.New(slog.NewTextHandler(&log, nil))
	f, err := plandir.Open(o)
	must.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	reloaded := make(chan struct{}, 100)
	var ended sync.WaitGroup
	ended.Go(func() { f.Run(ctx, func() { reloaded <- struct{}{} }) })
	defer func() { cancel(); ended.Wait() }()
	for i := range 3 {
		select {
		case <-reloaded:
		case <-time.After(time.Minute):
			t.Fatal("timed out waiting for a reload")
		}
		r.put("b.yaml", manifest("b", fmt.Sprintf("1.%d.0", i)))
	}
	for _, message := range []string{"manifest rejected", "part of a manifest is ignored"} {
		if n := strings.Count(log.String(), message); n != 1 {
			t.Errorf("%s: logged %d times, want 1", message, n)
		}
	}
}

func TestDirectoryIsWatched(t *testing.T) {
	r := newFixture(t)
	f := r.open()
	ctx, cancel := context.WithCancel(t.Context())
	reloaded := make(chan struct{}, 100)
	var ended sync.WaitGroup
	ended.Go(func() { f.Run(ctx, func() { reloaded <- struct{}{} }) })
	defer func() { cancel(); ended.Wait() }()
	awaitPlan := func(want string) {
		t.Helper()
		limit := time.After(time.Minute)
		for describePlan(t, f) != want {
			select {
			case <-reloaded:
			case <-limit:
				t.Fatalf("got  %s\nwant %s", describePlan(t, f), want)
			}
		}
	}
	r.put("a.yaml", manifest("a", "1.0.0"))
	awaitPlan("a 1.0.0 1 Active")
	r.put("a.yaml", manifest("a", "2.0.0"))
	awaitPlan("a 2.0.0 2 Active")
	must.NoError(t, os.Remove(filepath.Join(r.dir, "a.yaml")))
	awaitPlan("")
}
