package execute

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/step"
)

// ProtectPackageDirs removes the write access of other users from all package directories below root, because root runs their files.
// Stored directories can have the modes of their images.
func ProtectPackageDirs(host *hostfs.Root, root string) error {
	at, err := HostFiles{host}.Resolve(path.Join(root, "x"))
	if err != nil {
		return err
	}
	dirs, err := filepath.Glob(filepath.Join(escapeGlob(filepath.Dir(at)), "*", "*"))
	for _, dir := range dirs {
		for _, name := range []string{copyMarkerFile, format.ConfigFile} {
			if _, missing := os.Lstat(filepath.Join(dir, name)); missing == nil {
				err = errors.Join(err, protect(dir, false))
				break
			}
		}
	}
	return err
}

// protect closes a tree from the top down, so that no user can exchange an entry meanwhile. wasOpen is true if others could write to
// its parent. There, an entry of another user may have been planted, and is taken from that user. Elsewhere, a step has given it away.
func protect(at string, wasOpen bool) error {
	info, err := os.Lstat(at)
	if err != nil {
		return ignoreMissing(err) // a step may be running
	}
	owner, _ := info.Sys().(*syscall.Stat_t)
	isForeign, mode := int(owner.Uid) != os.Geteuid(), info.Mode()
	switch {
	case isForeign && !wasOpen:
		return nil
	case isForeign && !mode.IsDir() && !mode.IsRegular():
		return os.Remove(at)
	case isForeign:
		mode &^= fs.ModeSetuid | fs.ModeSetgid
		err = os.Lchown(at, os.Geteuid(), os.Getegid())
	case !mode.IsDir() && !mode.IsRegular():
		return nil
	}
	isOpen := isForeign || mode&step.WriteByOthers != 0
	if err == nil && isOpen {
		err = os.Chmod(at, mode&^step.WriteByOthers)
	}
	if err != nil || !mode.IsDir() {
		return ignoreMissing(err)
	}
	entries, err := os.ReadDir(at)
	err = ignoreMissing(err)
	for _, e := range entries {
		err = errors.Join(err, protect(filepath.Join(at, e.Name()), isOpen))
	}
	return err
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
