package execute

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// ProtectPackageDirs removes the write access of other users from all package directories below root, because root runs their files.
// Stored directories can have the modes of their images. The files of a directory that was open are restored before its next use.
func ProtectPackageDirs(host *hostfs.Root, root string, log *slog.Logger) error {
	at, err := HostFiles{host}.Resolve(path.Join(root, "x"))
	if err != nil {
		return err
	}
	dirs, err := filepath.Glob(filepath.Join(escapeGlob(filepath.Dir(at)), "*", "*"))
	for _, dir := range dirs {
		for _, name := range []string{copyMarkerFile, format.ConfigFile} {
			if _, missing := os.Lstat(filepath.Join(dir, name)); missing == nil {
				err = errors.Join(err, (&protector{dir: dir, log: log}).protect(dir, false))
				break
			}
		}
	}
	return err
}

// protector closes one package directory.
type protector struct {
	dir string
	log *slog.Logger
	// distrusted is true once the directory's marker no longer names an image.
	distrusted bool
}

// protect closes a tree from the top down, so that no user can exchange an entry meanwhile. inOpenDir is true if others could write to
// its parent. There, an entry of another user may have been planted. Elsewhere, a step has given it to that user.
func (p *protector) protect(at string, inOpenDir bool) error {
	info, err := os.Lstat(at)
	if err != nil {
		return ignoreMissing(err) // a step may be running
	}
	switch mode := info.Mode(); {
	case isForeign(info) && inOpenDir:
		return p.setAside(at)
	case isForeign(info), !mode.IsDir() && !mode.IsRegular():
		return nil
	}
	if mode := closed(info.Mode()); mode != info.Mode() {
		if err := os.Chmod(at, mode); err != nil {
			return ignoreMissing(err)
		}
	}
	isOpen := isOpenToUsers(info)
	if isOpen {
		err = p.distrust()
	}
	if !info.IsDir() {
		return err
	}
	entries, readErr := os.ReadDir(at)
	err = errors.Join(err, ignoreMissing(readErr))
	for _, e := range entries {
		err = errors.Join(err, p.protect(filepath.Join(at, e.Name()), isOpen))
	}
	return err
}

// isOpenToUsers is false for an entry that only root's group can write to, as in an image that was built with the umask 002.
func isOpenToUsers(info fs.FileInfo) bool {
	st, _ := info.Sys().(*syscall.Stat_t)
	return info.Mode()&0o002 != 0 || info.Mode()&0o020 != 0 && int(st.Gid) != os.Getegid()
}

func isForeign(info fs.FileInfo) bool {
	st, _ := info.Sys().(*syscall.Stat_t)
	return int(st.Uid) != os.Geteuid()
}

// setAside moves an entry to where no step uses it. It may be a service's data, so it is not removed.
func (p *protector) setAside(at string) error {
	aside, err := os.MkdirTemp(p.dir, ".fettle-foreign-")
	if err != nil {
		return err
	}
	p.log.Warn("moving another user's file out of a package directory that was writable by others", "file", at, "to", aside)
	return os.Rename(at, filepath.Join(aside, filepath.Base(at)))
}

// distrust removes the digest from the marker, so that the next stage or recheck copies the image again.
func (p *protector) distrust() error {
	if p.distrusted {
		return nil
	}
	p.distrusted = true
	marker := filepath.Join(p.dir, copyMarkerFile)
	if info, err := os.Lstat(marker); err != nil || isForeign(info) || !info.Mode().IsRegular() {
		return ignoreMissing(err)
	}
	content, err := os.ReadFile(marker)
	if err != nil {
		return err
	}
	return statefile.Replace(marker, content[strings.IndexByte(string(content)+"\n", '\n'):], 0o644)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
