package preflight

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// createUnnamed creates a file that disappears when it is closed, even if the process is killed. If dir does not exist,
// it uses the nearest parent that does, because the agent would create dir there.
func createUnnamed(dir string) (*os.File, error) {
	for dir != filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		dir = filepath.Dir(dir)
	}
	file, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
	if !errors.Is(err, errors.ErrUnsupported) {
		return file, err
	}
	file, err = os.CreateTemp(dir, "preflight-") // some file systems, such as NFS, have no unnamed files
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// tryWrite checks that the agent could store data in dir.
func tryWrite(dir string) error {
	file, err := createUnnamed(dir)
	if err != nil {
		return fmt.Errorf("create a file in %s: %w", dir, err)
	}
	defer file.Close()
	if _, err := file.WriteString("written by preflight"); err != nil {
		return err
	}
	return file.Sync()
}

// nonRootID is a user and group ID other than root's.
const nonRootID = 1

// tryOwner checks that the agent could create and change another user's files in dir.
func tryOwner(dir string) error {
	file, err := createUnnamed(dir)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.Chown(nonRootID, nonRootID); err != nil {
		return fmt.Errorf("%w: requires CAP_CHOWN", err)
	}
	// Opening the file again makes the kernel check its new owner.
	if err := os.WriteFile(fmt.Sprintf("/proc/self/fd/%d", file.Fd()), nil, 0o600); errors.Is(err, fs.ErrPermission) {
		return errors.New("cannot write to another user's file: requires CAP_DAC_OVERRIDE")
	} else if err != nil {
		return err
	}
	if err := file.Chmod(0o755 | os.ModeSetgid); err != nil {
		return fmt.Errorf("%w: requires CAP_FOWNER", err)
	}
	info, err := file.Stat()
	if err == nil && info.Mode()&os.ModeSetgid == 0 {
		err = errors.New("cannot set the setgid bit on another group's file: requires CAP_FSETID")
	}
	return err
}
