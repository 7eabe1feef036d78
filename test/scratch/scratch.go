// Package scratch creates temporary directories that are cleaned up even if their owner is killed. The owner holds a
// lock on its directory, and New first removes the directories whose lock is free.
package scratch

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Dir is a temporary directory that is in use.
type Dir struct {
	path string
	lock *os.File
}

// New creates a directory in the system's temporary directory, which keeps the path short enough for Unix sockets. kind
// is part of its name. Stale directories of the same kind are removed.
func New(kind string) (*Dir, error) {
	prefix := "fettle-" + kind + "-"
	// The lock file stays, and only its owner can open it. So each user has one.
	gate, err := lock(filepath.Join(os.TempDir(), fmt.Sprintf("%slock-%d", prefix, os.Geteuid())), syscall.LOCK_EX)
	if err != nil {
		return nil, err
	}
	defer gate.Close() // keeps other processes from removing the new directory before it is locked
	stale, err := filepath.Glob(filepath.Join(os.TempDir(), prefix+"*", "owner.lock"))
	if err != nil {
		return nil, fmt.Errorf("find stale %s directories: %w", kind, err)
	}
	for _, path := range stale {
		if owner, err := lock(path, syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
			_ = os.RemoveAll(filepath.Dir(path)) // best effort: the owner was killed
			owner.Close()
		}
	}
	path, err := os.MkdirTemp("", prefix)
	if err != nil {
		return nil, fmt.Errorf("create temporary directory: %w", err)
	}
	owner, err := lock(filepath.Join(path, "owner.lock"), syscall.LOCK_EX|syscall.LOCK_NB)
	if err != nil {
		return nil, err
	}
	return &Dir{path: path, lock: owner}, nil
}

// Path returns the absolute path of the directory.
func (f *Dir) Path() string { return f.path }

// Join returns a path inside the directory.
func (f *Dir) Join(elements ...string) string {
	return filepath.Join(append([]string{f.path}, elements...)...)
}

// Remove removes the directory and its contents.
func (f *Dir) Remove() error {
	defer f.lock.Close()
	if err := os.RemoveAll(f.path); err != nil {
		return fmt.Errorf("remove temporary directory %s: %w", f.path, err)
	}
	return nil
}

func lock(path string, how int) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open lock file: %w", err)
	}
	if err := syscall.Flock(int(file.Fd()), how); err != nil {
		file.Close()
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return file, nil
}
