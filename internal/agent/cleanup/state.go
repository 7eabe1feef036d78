package cleanup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/agent/statedir"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// lockForCleanup locks the state directory, if it exists, so that no agent on this host runs during the cleanup.
func lockForCleanup(dir string) (release func(), err error) {
	lock, err := statefile.LockExisting(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}, nil
	}
	if errors.Is(err, statefile.ErrInUse) {
		return nil, fmt.Errorf("%w: an agent is running on this host and would publish everything again; stop it first", err)
	}
	if err != nil {
		return nil, err
	}
	return func() { _ = lock.Close() }, nil
}

// removeState removes the agent's files from a state directory. It keeps the directory and any files that it does not
// recognize. It does not touch a directory that no agent has used, so that a mistyped path cannot delete unrelated
// files.
func removeState(dir string, emit func(string)) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		emit("state directory " + dir + " does not exist")
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove the agent's state: %w", err)
	}
	used := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == statefile.MarkerFile })
	if !used {
		emit("no agent has used " + dir + " as its state directory")
		return nil
	}
	var left []string
	var failures []error
	for _, e := range entries {
		if e.Name() == statefile.MarkerFile {
			continue // removed last
		}
		if !statedir.IsStateFile(e) {
			left = append(left, e.Name())
			continue
		}
		failures = append(failures, removeFile(filepath.Join(dir, e.Name()), emit))
	}
	if len(left) > 0 {
		emit("kept in " + dir + " (package records, or files that are not the agent's): " + strings.Join(left, ", "))
	}
	if err := errors.Join(failures...); err != nil {
		return err
	}
	return removeFile(filepath.Join(dir, statefile.MarkerFile), emit)
}

func removeFile(path string, emit func(string)) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove the agent's state: %w", err)
	}
	emit("removed " + path)
	return nil
}
