package crashfs_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/test/crashfs"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/property"
)

func TestBehavesLikeOrdinaryFileSystem(t *testing.T) {
	f := crashfs.Mount(t)
	at := func(name string) string { return filepath.Join(f.Path, name) }
	must.NoError(t, os.MkdirAll(at("a/b"), 0o755))
	must.NoError(t, os.WriteFile(at("a/b/x"), []byte("one"), 0o640))
	must.NoError(t, os.Rename(at("a/b/x"), at("a/y")))
	must.NoError(t, os.Symlink("y", at("a/z")))
	content, err := os.ReadFile(at("a/z"))
	must.NoError(t, err)
	info, err := os.Stat(at("a/y"))
	must.NoError(t, err)
	if string(content) != "one" || info.Mode() != 0o640 || info.Size() != 3 {
		t.Errorf("%q %v", content, info)
	}
	must.NoError(t, os.WriteFile(at("a/y"), []byte("2"), 0o640))
	if content, err := os.ReadFile(at("a/y")); err != nil || string(content) != "2" {
		t.Errorf("%q %v", content, err)
	}
	if err := os.Remove(at("a")); !errors.Is(err, syscall.ENOTEMPTY) {
		t.Errorf("%v", err)
	}
	must.NoError(t, os.RemoveAll(at("a")))
	if left, err := os.ReadDir(f.Path); err != nil || len(left) > 0 {
		t.Errorf("%v %v", left, err)
	}
}

// states returns the possible states after the last operation.
func states(t *testing.T, f *crashfs.FS) []map[string]string {
	t.Helper()
	return crashfs.States(f.Ops(), 1000, property.Rand(t).IntN)
}

func contents(all []map[string]string, name string) (found []string) {
	for _, s := range all {
		content, exists := s[name]
		if !exists {
			content = "(none)"
		}
		found = append(found, content)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// Only unsynced changes may be lost.
func TestStatesAfterPowerFailure(t *testing.T) {
	for _, tc := range []struct {
		name string
		do   func(t *testing.T, dir string)
		want []string
	}{
		{name: "unsynced file", do: func(t *testing.T, dir string) {
			must.NoError(t, os.WriteFile(filepath.Join(dir, "x"), []byte("1234"), 0o600))
		}, want: []string{"", "(none)", "12", "1234"}},
		{name: "synced file in an unsynced directory", do: func(t *testing.T, dir string) {
			writeAndSync(t, filepath.Join(dir, "x"), "1234")
		}, want: []string{"(none)", "1234"}},
		{name: "synced file and directory", do: func(t *testing.T, dir string) {
			writeAndSync(t, filepath.Join(dir, "x"), "1234")
			fsyncDir(t, dir)
		}, want: []string{"1234"}},
		{name: "rename of an unsynced file", do: func(t *testing.T, dir string) {
			writeAndSync(t, filepath.Join(dir, "x"), "old")
			fsyncDir(t, dir)
			must.NoError(t, os.WriteFile(filepath.Join(dir, "new"), []byte("1234"), 0o600))
			must.NoError(t, os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, "x")))
			fsyncDir(t, dir)
		}, want: []string{"", "12", "1234"}},
		{name: "rename of a synced file", do: func(t *testing.T, dir string) {
			writeAndSync(t, filepath.Join(dir, "x"), "old")
			fsyncDir(t, dir)
			writeAndSync(t, filepath.Join(dir, "new"), "1234")
			must.NoError(t, os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, "x")))
		}, want: []string{"1234", "old"}},
		{name: "unsynced removal", do: func(t *testing.T, dir string) {
			writeAndSync(t, filepath.Join(dir, "x"), "old")
			fsyncDir(t, dir)
			must.NoError(t, os.Remove(filepath.Join(dir, "x")))
		}, want: []string{"(none)", "old"}},
		{name: "unsynced overwrite of a synced file", do: func(t *testing.T, dir string) {
			writeAndSync(t, filepath.Join(dir, "x"), "old")
			fsyncDir(t, dir)
			must.NoError(t, os.WriteFile(filepath.Join(dir, "x"), []byte("1234"), 0o600))
		}, want: []string{"", "12", "1234", "old"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := crashfs.Mount(t)
			tc.do(t, f.Path)
			if got := contents(states(t, f), "x"); !slices.Equal(got, tc.want) {
				t.Errorf("%q", got)
			}
		})
	}
}

func writeAndSync(t *testing.T, name, content string) {
	t.Helper()
	f, err := os.Create(name)
	must.NoError(t, err)
	_, err = f.WriteString(content)
	must.NoError(t, errors.Join(err, f.Sync(), f.Close()))
}

func fsyncDir(t *testing.T, dir string) {
	t.Helper()
	f, err := os.Open(dir)
	must.NoError(t, err)
	must.NoError(t, errors.Join(f.Sync(), f.Close()))
}

// The sample must include the state in which all unsynced changes are lost.
func TestStatesAreSampledAboveLimit(t *testing.T) {
	f := crashfs.Mount(t)
	for i := range 10 {
		must.NoError(t, os.WriteFile(filepath.Join(f.Path, strconv.Itoa(i)), []byte("1234"), 0o600))
	}
	all := crashfs.States(f.Ops(), 50, property.Rand(t).IntN)
	if len(all) != 50 || len(all[0]) != 0 {
		t.Errorf("got %d states, the first %v; want 50, the first empty", len(all), all[0])
	}
}
