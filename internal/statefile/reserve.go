package statefile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Reserve sets disk space aside for WriteReserved. Only one process may use the path.
func Reserve(path string, size int64) error {
	f, err := create(reservedPath(path), 0o600)
	if err != nil {
		return err
	}
	return errors.Join(unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, size), f.Close())
}

// WriteReserved is like Write, but uses the space that Reserve has set aside, so that it works on a disk that has filled up since.
func WriteReserved(path string, format int, content any) error {
	return store(path, format, content, func(path string, content []byte, mode fs.FileMode) error {
		f, err := os.OpenFile(reservedPath(path), os.O_WRONLY|os.O_CREATE, mode)
		if err != nil {
			return err
		}
		_, err = f.Write(content)
		if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
			return err
		}
		if err := os.Rename(f.Name(), path); err != nil {
			return err
		}
		return syncDir(filepath.Dir(path))
	})
}

func reservedPath(path string) string {
	return filepath.Join(filepath.Dir(path), temporaryName(filepath.Base(path)))
}
