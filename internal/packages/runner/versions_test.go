package runner_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/await"
)

// blockingScript is a step that records its start and then blocks until it is released.
const blockingScript = "echo $1 >> $SKYHOOK_ROOT_DIR/begun; while [ ! -e $SKYHOOK_ROOT_DIR/go ]; do sleep 0.05; done"

// stopRunnerWhileBlocked starts work with a blocking step, and stops the runner once that step runs.
func (c fixture) stopRunnerWhileBlocked(t *testing.T, w execute.Work) {
	t.Helper()
	_, stop := c.start(t, w)
	await.That(t, "the step runs", func() bool { return len(c.lines("begun")) > 0 })
	stop()
}

func (c fixture) releaseStep(t *testing.T) {
	t.Helper()
	if err := os.WriteFile(c.path("go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

// The file in testdata has the current format. A change of the format must still be able to read it.
func TestStateFileFormatIsStable(t *testing.T) {
	dir := t.TempDir()
	content, err := os.ReadFile("testdata/" + runner.StateFile)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, runner.StateFile), content, 0o600); err != nil {
		t.Fatal(err)
	}
	all, err := runner.ReadState(dir)
	if err != nil {
		t.Fatal(err)
	}
	gpu := all["gpu"]
	if len(gpu.Host.Records) != 2 || gpu.Host.Records[0].State != stages.Skipped || gpu.Host.Interruption == nil || gpu.Notes["tuning"].Reason != execute.CheckFailed {
		t.Errorf("%+v", gpu)
	}
}

// A corrupt state file is rejected with the cause, and is left unchanged.
func TestCorruptStateFileIsRejected(t *testing.T) {
	for name, tc := range map[string]struct {
		spoil   func(t *testing.T, path string)
		message string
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
		"newer format": {func(t *testing.T, path string) {
			if err := statefile.Write(path, 99, map[string]any{}); err != nil {
				t.Fatal(err)
			}
		}, "got format 99, want 1"},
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
			content, err := os.ReadFile("testdata/" + runner.StateFile)
			if err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(dir, runner.StateFile)
			if err := os.WriteFile(path, content, 0o600); err != nil {
				t.Fatal(err)
			}
			tc.spoil(t, path)
			spoiled, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			_, err = runner.New(runner.Options{StateDir: dir})
			if !errors.Is(err, statefile.ErrDamaged) || !strings.Contains(err.Error(), "package state of this host is lost") || !strings.Contains(err.Error(), tc.message) || !strings.Contains(err.Error(), path) {
				t.Errorf("%v", err)
			}
			if after, err := os.ReadFile(path); err != nil || string(after) != string(spoiled) {
				t.Errorf("the file was modified: %v", err)
			}
		})
	}
}

// After a restart, a running step whose state is lost or whose version left the plan is stopped before another step
// starts.
func TestOrphanedStepsAreStoppedFirst(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	trapped := "trap 'sleep 0.5; echo stopped >> $SKYHOOK_ROOT_DIR/ran; exit 1' TERM; " + blockingScript
	for name, change := range map[string]func(t *testing.T, w *execute.Work, next string){
		"forgotten": func(t *testing.T, _ *execute.Work, _ string) {
			if err := os.Remove(filepath.Join(h.state, runner.StateFile)); err != nil {
				t.Fatal(err)
			}
		},
		"replaced": func(_ *testing.T, w *execute.Work, next string) {
			*w = singlePackageWork(w.NodeWright, next, 2, stages.Package{Name: "kept", Version: "2.0.0"}, execute.Package{})
		},
		"another-object": func(_ *testing.T, w *execute.Work, _ string) {
			w.UID = "00000000-0000-0000-0000-000000000000"
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := fixture{h, name}
			file := testPackage{name: "kept", modes: all()}.build(t, h)
			next := testPackage{name: "kept", version: "2.0.0", modes: withMode(all(), "upgrade")}.build(t, h)
			w := singlePackageWork(name, file, 1, stages.Package{Name: "kept"}, execute.Package{ConfigMap: map[string]string{"apply.sh": trapped}})
			c.stopRunnerWhileBlocked(t, w)
			change(t, &w, next)
			c.removeBlockingScripts(t, &w)
			r, stop := h.start(t, w)
			await.That(t, "the work is complete", func() bool { return r.Progress(name).Complete })
			stop()
			again := "apply"
			if name == "replaced" { // regardless of how far the old version got
				again = "upgrade"
			}
			assertEqual(t, "ran", c.lines("ran"), []string{"apply", "stopped", again, again + "_check", "config", "config_check"})
		})
	}
}

// removeBlockingScripts makes sure that later steps do not block.
func (c fixture) removeBlockingScripts(t *testing.T, w *execute.Work) {
	t.Helper()
	for name, pkg := range w.Packages {
		pkg.ConfigMap = nil
		w.Packages[name] = pkg
	}
}
