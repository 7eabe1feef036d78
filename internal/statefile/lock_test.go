package statefile_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fettle-dev/fettle/internal/statefile"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestALinkToAFolderThatIsNotThereIsNamed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	if err := os.Symlink("/does/not/exist", dir); err != nil {
		t.Fatal(err)
	}
	if _, err := statefile.Lock(dir); err == nil || !strings.Contains(err.Error(), "a link to /does/not/exist, which is not there") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyOneProcessHoldsAFolder(t *testing.T) {
	dir := t.TempDir()
	first, err := statefile.Lock(dir)
	must(t, err)
	if _, err := statefile.Lock(dir); !errors.Is(err, statefile.ErrInUse) {
		t.Fatalf("second Lock gave %v, want ErrInUse", err)
	}
	must(t, first.Close())
	second, err := statefile.Lock(dir)
	if err != nil {
		t.Fatalf("Lock after the first holder ended: %v", err)
	}
	must(t, second.Close())
}

// Whoever tidies the folder takes nobody's claim away with a file.
func TestAFolderWhoseLockFileWasRemovedIsHeld(t *testing.T) {
	dir := t.TempDir()
	first, err := statefile.Lock(dir)
	must(t, err)
	must(t, os.Remove(filepath.Join(dir, "lock")))
	for name, lock := range map[string]func(string) (*statefile.Claim, error){"Lock": statefile.Lock, "LockAsFound": statefile.LockAsFound} {
		if _, err := lock(dir); !errors.Is(err, statefile.ErrInUse) {
			t.Errorf("%s gave %v, want ErrInUse", name, err)
		}
	}
	must(t, first.Close())
	second, err := statefile.Lock(dir)
	must(t, err)
	must(t, second.Close())
}

// The first agents lock the file alone: they keep others out by it, and others them.
func TestTheLockFileKeepsOlderAgentsOut(t *testing.T) {
	dir := t.TempDir()
	ours, err := statefile.Lock(dir)
	must(t, err)
	older, err := os.Open(filepath.Join(dir, "lock"))
	must(t, err)
	defer older.Close()
	lockIt := func() error { return syscall.Flock(int(older.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }
	if err := lockIt(); !errors.Is(err, syscall.EWOULDBLOCK) {
		t.Errorf("an older agent beside this one: %v", err)
	}
	must(t, ours.Close())
	must(t, lockIt())
	if _, err := statefile.Lock(dir); !errors.Is(err, statefile.ErrInUse) {
		t.Errorf("beside an older agent: %v, want ErrInUse", err)
	}
	must(t, older.Close())
	again, err := statefile.Lock(dir) // a refusal leaves nothing locked
	must(t, err)
	must(t, again.Close())
}

func TestLockAsFoundMakesNothing(t *testing.T) {
	dir := t.TempDir()
	claim, err := statefile.LockAsFound(dir)
	must(t, err)
	if made, err := os.ReadDir(dir); err != nil || len(made) > 0 {
		t.Errorf("made %v, %v", made, err)
	}
	if _, err := statefile.Lock(dir); !errors.Is(err, statefile.ErrInUse) {
		t.Errorf("Lock beside it gave %v, want ErrInUse", err)
	}
	must(t, claim.Close())
	if _, err := statefile.LockAsFound(filepath.Join(dir, "absent")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("of a folder that is not there: %v", err)
	}
}

// A folder that turned read-only is held as any other: what it holds counts, and two processes must not use it. Nor need it
// have a lock file, which cannot be made there.
func TestAFolderThatTurnedReadOnlyIsHeld(t *testing.T) {
	tier.Root(t)
	dir := t.TempDir()
	mountTmpfs(t, dir)
	must(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, "")) // before there is a lock file
	first, err := statefile.Lock(dir)
	must(t, err)
	if _, err := statefile.Lock(dir); !errors.Is(err, statefile.ErrInUse) {
		t.Errorf("another Lock gave %v, want ErrInUse", err)
	}
	must(t, first.Close())
}
