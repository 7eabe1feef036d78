package statefile_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/crashfs"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/property"
)

// statesPerCrash is the number of disk states that are checked for each point of power failure.
const statesPerCrash = 200

// forEachCrashState simulates a power failure after each operation. It calls check with each resulting disk state and
// the number of marks recorded before the failure.
func forEachCrashState(t *testing.T, f *crashfs.FS, check func(t *testing.T, dir string, marks int)) {
	t.Helper()
	random := property.Rand(t)
	ops, marks := f.Ops(), 0
	for n := range len(ops) + 1 {
		if n > 0 && ops[n-1].Note != "" {
			marks++
		}
		for i, state := range crashfs.States(ops[:n], statesPerCrash, random.IntN) {
			dir := filepath.Join(t.TempDir(), fmt.Sprint(i))
			must.NoError(t, os.Mkdir(dir, 0o700))
			must.NoError(t, crashfs.Write(state, dir))
			check(t, dir, marks)
			if t.Failed() {
				t.Fatalf("power failure after %d operations, state %v", n, state)
			}
			must.NoError(t, os.RemoveAll(dir))
		}
	}
}

// After a power failure the file has the old or the new content. It has the new content if Write had returned.
func TestWriteSurvivesPowerFailure(t *testing.T) {
	f := crashfs.Mount(t)
	path := filepath.Join(f.Path, "note.json")
	for i := range 4 {
		must.NoError(t, statefile.Write(path, 1, note{fmt.Sprint(i, strings.Repeat("x", i*50))}))
		f.Mark("written")
	}
	forEachCrashState(t, f, func(t *testing.T, dir string, written int) {
		var got note
		err := statefile.Read(filepath.Join(dir, "note.json"), 1, &got)
		switch {
		case written == 0 && statefile.IsNotExist(err):
		case err != nil:
			t.Errorf("after %d writes: %v", written, err)
		case !strings.HasPrefix(got.Text, fmt.Sprint(written)) && !strings.HasPrefix(got.Text, fmt.Sprint(written-1)):
			t.Errorf("after %d writes: got %.10q", written, got.Text)
		}
		// Leftover files must not prevent another write.
		must.NoError(t, statefile.Write(filepath.Join(dir, "note.json"), 1, note{"again"}))
		must.NoError(t, statefile.Read(filepath.Join(dir, "note.json"), 1, &got))
	})
}

// This also covers MkdirAll and Remove.
func TestReplaceSurvivesPowerFailure(t *testing.T) {
	f := crashfs.Mount(t)
	dir := filepath.Join(f.Path, "flags", "tuning", "1.0.0")
	must.NoError(t, statefile.MkdirAll(dir, 0o755))
	f.Mark("directory")
	must.NoError(t, statefile.Replace(filepath.Join(dir, "x"), []byte("old"), 0o644))
	f.Mark("old")
	must.NoError(t, statefile.Replace(filepath.Join(dir, "x"), []byte("newer"), 0o644))
	f.Mark("newer")
	must.NoError(t, statefile.Remove(filepath.Join(dir, "x")))
	f.Mark("removed")
	want := [][]string{{"", "(no directory)"}, {"", "old"}, {"old", "newer"}, {"newer", ""}, {""}}
	forEachCrashState(t, f, func(t *testing.T, at string, marks int) {
		got := "(no directory)"
		if _, err := os.Stat(filepath.Join(at, "flags/tuning/1.0.0")); err == nil {
			content, err := os.ReadFile(filepath.Join(at, "flags/tuning/1.0.0/x"))
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				t.Error(err)
			}
			got = string(content)
		}
		if slices.Contains(want[marks], got) {
			return
		}
		t.Errorf("after %d marks: got %q", marks, got)
	})
}

// This checks the test setup: a write and rename without a sync must sometimes leave neither the old nor the new
// content.
func TestCrashFSDetectsUnsyncedWrite(t *testing.T) {
	f := crashfs.Mount(t)
	path := filepath.Join(f.Path, "x")
	must.NoError(t, statefile.Replace(path, []byte("old"), 0o600))
	must.NoError(t, os.WriteFile(path+".tmp", []byte("newer"), 0o600))
	must.NoError(t, os.Rename(path+".tmp", path))
	ops, neither := f.Ops(), 0
	for _, state := range crashfs.States(ops, statesPerCrash, property.Rand(t).IntN) {
		if got := state["x"]; got != "old" && got != "newer" {
			neither++
		}
	}
	if neither == 0 {
		t.Error("no crash state has a partial file")
	}
}
