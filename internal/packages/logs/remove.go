package logs

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// RemoveOld removes a NodeWright's logs of the versions that have not been current for a time. It records that a version is current in
// the modification time of its directory, so it must be called regularly. Files that steps have written themselves stay.
func (f Files) RemoveOld(nodeWright string, current map[string]bool, now time.Time, keep time.Duration) error {
	base := path.Join(f.Logs, nodeWright)
	names, err := f.subdirs(base)
	for _, name := range names {
		versions, listErr := f.subdirs(path.Join(base, name))
		dir, resolveErr := f.Host.Resolve(path.Join(base, name))
		if err = errors.Join(err, listErr, resolveErr); resolveErr != nil {
			continue
		}
		for _, version := range versions {
			if at := filepath.Join(f.Host.Writable(dir), version); current[version] {
				err = errors.Join(err, os.Chtimes(at, time.Time{}, now))
			} else {
				err = errors.Join(err, removeIfOlder(at, now.Add(-keep)))
			}
		}
	}
	return err
}

// removeIfOlder removes the logs in a tree in which nothing has changed since a time, and the directories that this empties.
func removeIfOlder(root string, since time.Time) error {
	var files, dirs []string
	err := filepath.WalkDir(root, func(at string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		switch {
		case err != nil:
			return err
		case info.ModTime().After(since):
			files = nil
			return fs.SkipAll
		case e.IsDir():
			dirs = append(dirs, at)
		case logSuffix.MatchString(strings.TrimSuffix(at, ".err")):
			files = append(files, at)
		}
		return nil
	})
	if err != nil || len(files) == 0 {
		return err
	}
	for _, file := range files {
		err = errors.Join(err, os.Remove(file))
	}
	for _, dir := range slices.Backward(slices.Insert(dirs, 0, filepath.Dir(root))) {
		_ = os.Remove(dir) // fails unless it is empty
	}
	return err
}
