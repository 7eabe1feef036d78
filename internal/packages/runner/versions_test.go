package runner_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/await"
)

// blocked is a step that says that it runs, and waits until it may go on.
const blocked = "echo $1 >> $SKYHOOK_ROOT_DIR/begun; while [ ! -e $SKYHOOK_ROOT_DIR/go ]; do sleep 0.05; done"

// held starts work whose config step is held up, and stops the runner when it is.
func (c conforming) held(t *testing.T, w runner.Work) {
	t.Helper()
	_, stop := c.start(t, w)
	await.That(t, "the step runs", func() bool { return len(c.said("begun")) > 0 })
	stop()
}

func (c conforming) letGo(t *testing.T) {
	t.Helper()
	if err := os.WriteFile(c.at("go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

// What the agent remembers while a step runs is read by the next version of it, and by the one before: what that does not
// know it passes over. The step is waited for in either case, and not run again.
func TestAgentsOfOtherVersionsGoOn(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	for name, change := range map[string]func(map[string]any){
		"upgraded": func(map[string]any) {},
		"rolled-back": func(content map[string]any) { // what a newer one may add
			for _, k := range content {
				k.(map[string]any)["ofTheFuture"] = []any{1, "x"}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := conforming{h, name}
			file := packageOf{name: "kept", modes: all()}.offered(t, h)
			w := single(name, file, 1, stages.Package{Name: "kept"}, runner.Package{ConfigMap: map[string]string{"config.sh": blocked}})
			c.held(t, w)
			path := filepath.Join(h.state, runner.MemoryFile)
			var content map[string]any
			if err := statefile.Read(path, 1, &content); err != nil {
				t.Fatal(err)
			}
			change(content)
			if err := statefile.Write(path, 1, content); err != nil {
				t.Fatal(err)
			}
			r, stop := h.start(t, w)
			c.letGo(t)
			await.That(t, "the work is complete", func() bool { return r.Progress(name).Complete })
			stop()
			equal(t, "ran", c.said("ran"), []string{"apply", "apply_check", "config", "config_check"})
		})
	}
}

// A memory that was written by this version looks as the one in testdata does: who changes that must read the one before.
func TestWhatIsRememberedLooksAsBefore(t *testing.T) {
	dir := t.TempDir()
	content, err := os.ReadFile("testdata/" + runner.MemoryFile)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, runner.MemoryFile), content, 0o600); err != nil {
		t.Fatal(err)
	}
	all, err := runner.Recall(dir)
	if err != nil {
		t.Fatal(err)
	}
	gpu := all["gpu"]
	if len(gpu.Host.Records) != 2 || gpu.Host.Records[0].State != stages.Skipped || gpu.Host.Interruption == nil || gpu.Notes["tuning"].Reason != runner.CheckFailed {
		t.Errorf("%+v", gpu)
	}
}

// What is remembered and cannot be trusted any more is refused with what is the matter, and left as it is.
func TestWhatWasRememberedIsLost(t *testing.T) {
	for name, tc := range map[string]struct {
		spoil func(t *testing.T, path string)
		says  string
	}{
		"truncated": {func(t *testing.T, path string) {
			if err := os.Truncate(path, 20); err != nil {
				t.Fatal(err)
			}
		}, "unexpected end of JSON input"},
		"empty": {func(t *testing.T, path string) {
			if err := os.Truncate(path, 0); err != nil {
				t.Fatal(err)
			}
		}, "unexpected end of JSON input"},
		"from the future": {func(t *testing.T, path string) {
			if err := statefile.Write(path, 99, map[string]any{}); err != nil {
				t.Fatal(err)
			}
		}, "format 99, not 1"},
		"altered": {func(t *testing.T, path string) {
			content, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(strings.Replace(string(content), "config", "apply!", 1)), 0o600); err != nil {
				t.Fatal(err)
			}
		}, "checksum does not match"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			content, err := os.ReadFile("testdata/" + runner.MemoryFile)
			if err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(dir, runner.MemoryFile)
			if err := os.WriteFile(path, content, 0o600); err != nil {
				t.Fatal(err)
			}
			tc.spoil(t, path)
			spoiled, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			_, err = runner.New(runner.Options{State: dir})
			if !errors.Is(err, statefile.ErrDamaged) || !strings.Contains(err.Error(), "not known any more") || !strings.Contains(err.Error(), tc.says) || !strings.Contains(err.Error(), path) {
				t.Errorf("%v", err)
			}
			if after, err := os.ReadFile(path); err != nil || string(after) != string(spoiled) {
				t.Errorf("it was changed: %v", err)
			}
		})
	}
}

// A step that runs and of which nothing is known any more is stopped before another begins; so is one of a version that is
// not wanted any more when an agent comes back.
func TestStepsThatNobodyKnowsAreStoppedFirst(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	trapped := "trap 'sleep 0.5; echo stopped >> $SKYHOOK_ROOT_DIR/ran; exit 1' TERM; " + blocked
	for name, change := range map[string]func(t *testing.T, w *runner.Work, next string){
		"forgotten": func(t *testing.T, _ *runner.Work, _ string) {
			if err := os.Remove(filepath.Join(h.state, runner.MemoryFile)); err != nil {
				t.Fatal(err)
			}
		},
		"replaced": func(_ *testing.T, w *runner.Work, next string) {
			*w = single(w.NodeWright, next, 2, stages.Package{Name: "kept", Version: "2.0.0"}, runner.Package{})
		},
		"another-object": func(_ *testing.T, w *runner.Work, _ string) {
			w.UID = "00000000-0000-0000-0000-000000000000"
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := conforming{h, name}
			file := packageOf{name: "kept", modes: all()}.offered(t, h)
			next := packageOf{name: "kept", version: "2.0.0", modes: checked(all(), "upgrade")}.offered(t, h)
			w := single(name, file, 1, stages.Package{Name: "kept"}, runner.Package{ConfigMap: map[string]string{"apply.sh": trapped}})
			c.held(t, w)
			change(t, &w, next)
			c.letGoOthers(t, &w)
			r, stop := h.start(t, w)
			await.That(t, "the work is complete", func() bool { return r.Progress(name).Complete })
			stop()
			again := "apply"
			if name == "replaced" { // whatever became of the older version
				again = "upgrade"
			}
			equal(t, "ran", c.said("ran"), []string{"apply", "stopped", again, again + "_check", "config", "config_check"})
		})
	}
}

// letGoOthers has what begins from now on not be held up.
func (c conforming) letGoOthers(t *testing.T, w *runner.Work) {
	t.Helper()
	for name, how := range w.Packages {
		how.ConfigMap = nil
		w.Packages[name] = how
	}
}
