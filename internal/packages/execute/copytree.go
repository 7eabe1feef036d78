package execute

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fettle-dev/fettle/internal/packages/step"
)

// copyPolicy determines what copyTree does with entries that exist at the destination.
type copyPolicy int

const (
	// replaceAll gives them the content and the mode of the source.
	replaceAll copyPolicy = iota
	// restoreChanged gives them the content of the source. They keep their mode, as with cp -r.
	restoreChanged
	// restoreMissing leaves them unchanged.
	restoreMissing
)

// copyTree copies files, directories and symlinks, and reports whether it has written any. Entries that only the
// destination has are kept. Each entry appears atomically and is compared by content, so a repeated copy repairs one
// that was interrupted. Only the owner can write to the copies.
func copyTree(from, to string, policy copyPolicy) (changed bool, err error) {
	err = filepath.WalkDir(from, func(source string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, source)
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		written, err := copyEntry(source, filepath.Join(to, rel), info, policy)
		changed = changed || written
		return err
	})
	return changed, err
}

func copyEntry(from, to string, info fs.FileInfo, policy copyPolicy) (written bool, err error) {
	mode := closed(info.Mode())
	existing, err := os.Lstat(to)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return false, err
	case policy == restoreMissing && info.IsDir() && !existing.IsDir():
		return false, fs.SkipDir // a symlink must not lead the copy out of the destination
	case policy == restoreMissing:
		return false, nil
	case existing.Mode().Type() != mode.Type():
		if err := os.RemoveAll(to); err != nil {
			return false, err
		}
	default:
		if policy == restoreChanged {
			mode = closed(existing.Mode())
		}
		switch same, err := sameEntry(from, to, info, existing); {
		case err != nil, same && mode == existing.Mode():
			return false, err
		case same:
			return true, os.Chmod(to, mode)
		}
	}
	return true, replaceEntry(from, to, mode)
}

// closed returns a mode without the write access of others. That of a symlink has no effect.
func closed(mode fs.FileMode) fs.FileMode {
	if mode.Type() == fs.ModeSymlink {
		return mode
	}
	return mode &^ step.WriteByOthers
}

// sameEntry compares the content of two entries of the same type.
func sameEntry(a, b string, infoA, infoB fs.FileInfo) (bool, error) {
	switch {
	case infoA.IsDir():
		return true, nil
	case infoA.Size() != infoB.Size():
		return false, nil
	case infoA.Mode().IsRegular():
		return step.SameContent(a, b)
	}
	targetA, errA := os.Readlink(a)
	targetB, errB := os.Readlink(b)
	return targetA == targetB, errors.Join(errA, errB)
}

// replaceEntry creates an entry under a temporary name and renames it, which also works for a binary that is running.
func replaceEntry(from, to string, mode fs.FileMode) error {
	temporary := temporaryPath(to)
	err := RemoveIfExists(temporary)
	if err != nil {
		return err
	}
	switch mode.Type() {
	case fs.ModeSymlink:
		var target string
		if target, err = os.Readlink(from); err == nil {
			err = os.Symlink(target, temporary)
		}
	case fs.ModeDir:
		err = os.Mkdir(temporary, 0o700)
	default: // unpacked images contain no special files
		err = copyFile(from, temporary)
	}
	if err == nil && mode.Type() != fs.ModeSymlink {
		err = os.Chmod(temporary, mode)
	}
	if err != nil {
		_ = os.Remove(temporary) // frees the space if the disk is full
		return err
	}
	return os.Rename(temporary, to)
}

// temporaryPath is always the same for a path, so that the next copy removes what a crash left.
func temporaryPath(of string) string {
	return filepath.Join(filepath.Dir(of), fmt.Sprintf(".fettle-%08x", crc32.ChecksumIEEE([]byte(filepath.Base(of)))))
}

func copyFile(from, to string) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	_, err = io.Copy(out, in)
	return err
}
