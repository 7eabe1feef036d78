package server

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// filePrefix starts the name of the file on a filesystem that has no files without names. It may be left over after a crash.
	filePrefix = ".fettle-write-check-"
	// fileSize is the block size of common file systems, in bytes.
	fileSize = 4096
)

// The steps of a write check that callers distinguish.
const (
	CreateStep = "create a file in"
	ReadStep   = "read a file in"
)

var errContentMismatch = errors.New("data read back differs from data written")

// writeCheck returns the step that failed and its error. It always creates a new file and never follows or writes to an
// existing entry, because other users may have write access to the directory.
func writeCheck(dir string) (step string, err error) {
	f, err := os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
	switch {
	case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.EISDIR):
		return writeNamed(dir)
	case err != nil:
		return CreateStep, err
	}
	defer f.Close()
	return writeAndRead(f)
}

// writeNamed is writeCheck for network filesystems, which other hosts test at the same time.
func writeNamed(dir string) (step string, err error) {
	host, _ := os.Hostname() // the name is then shared
	name := filepath.Join(dir, filePrefix+host)
	f, err := createExclusive(name)
	if err != nil {
		return CreateStep, err
	}
	defer f.Close()
	step, err = writeAndRead(f)
	if removeErr := os.Remove(name); err == nil && removeErr != nil && !errors.Is(removeErr, fs.ErrNotExist) {
		return "remove a file from", removeErr
	}
	return step, err
}

// createExclusive creates name, and removes an existing entry at most once. If the name still exists after that, it is
// another agent's concurrent check or a deliberately created directory.
func createExclusive(name string) (*os.File, error) {
	for attempt := 0; ; attempt++ {
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600)
		if !errors.Is(err, fs.ErrExist) || attempt > 0 {
			return f, err
		}
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
}

func writeAndRead(f *os.File) (step string, err error) {
	written := bytes.Repeat([]byte("fettle.\n"), fileSize/8)
	if _, err := f.Write(written); err != nil {
		return "write a file in", err
	}
	if err := f.Sync(); err != nil {
		return "sync a file in", err
	}
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // or else the cache is read
	read := make([]byte, len(written))
	if _, err := f.ReadAt(read, 0); err != nil {
		return ReadStep, err
	}
	if !bytes.Equal(read, written) {
		return ReadStep, errContentMismatch
	}
	return "", nil
}
