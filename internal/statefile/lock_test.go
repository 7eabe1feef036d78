package statefile_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestLockReportsDanglingSymlink(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	if err := os.Symlink("/does/not/exist", dir); err != nil {
		t.Fatal(err)
	}
	if _, err := statefile.Lock(dir); err == nil || !strings.Contains(err.Error(), "symlink target /does/not/exist does not exist") {
		t.Errorf("got %v", err)
	}
}

func TestLockIsExclusive(t *testing.T) {
	dir := t.TempDir()
	first, err := statefile.Lock(dir)
	must.NoError(t, err)
	if _, err := statefile.Lock(dir); !errors.Is(err, statefile.ErrInUse) {
		t.Fatalf("second Lock returned %v, want ErrInUse", err)
	}
	must.NoError(t, first.Close())
	second, err := statefile.Lock(dir)
	if err != nil {
		t.Fatalf("Lock after Close: %v", err)
	}
	must.NoError(t, second.Close())
}

func TestLockSurvivesTheRemovalOfItsMarker(t *testing.T) {
	dir := t.TempDir()
	first, err := statefile.Lock(dir)
	must.NoError(t, err)
	must.NoError(t, os.Remove(filepath.Join(dir, statefile.MarkerFile)))
	for name, lock := range map[string]func(string) (*statefile.DirLock, error){"Lock": statefile.Lock, "LockExisting": statefile.LockExisting} {
		if _, err := lock(dir); !errors.Is(err, statefile.ErrInUse) {
			t.Errorf("%s returned %v, want ErrInUse", name, err)
		}
	}
	must.NoError(t, first.Close())
	second, err := statefile.Lock(dir)
	must.NoError(t, err)
	must.NoError(t, second.Close())
}

func TestLockExistingCreatesNothing(t *testing.T) {
	dir := t.TempDir()
	lock, err := statefile.LockExisting(dir)
	must.NoError(t, err)
	if made, err := os.ReadDir(dir); err != nil || len(made) > 0 {
		t.Errorf("got entries %v, %v; want an empty directory", made, err)
	}
	if _, err := statefile.Lock(dir); !errors.Is(err, statefile.ErrInUse) {
		t.Errorf("second Lock returned %v, want ErrInUse", err)
	}
	must.NoError(t, lock.Close())
	if _, err := statefile.LockExisting(filepath.Join(dir, "absent")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing directory: got %v, want ErrNotExist", err)
	}
}

// The state in a read-only directory is still valid, so two processes must not share it. Locking must work without
// MarkerFile, which cannot be created there.
func TestLockOnReadOnlyFileSystem(t *testing.T) {
	tier.Root(t)
	dir := t.TempDir()
	mountTmpfs(t, dir)
	must.NoError(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, "")) // before the marker exists
	first, err := statefile.Lock(dir)
	must.NoError(t, err)
	if _, err := statefile.Lock(dir); !errors.Is(err, statefile.ErrInUse) {
		t.Errorf("second Lock returned %v, want ErrInUse", err)
	}
	must.NoError(t, first.Close())
}
