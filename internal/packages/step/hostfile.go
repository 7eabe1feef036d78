package step

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// hostFile is a file of root_dir that is about to be written to the host.
type hostFile struct {
	from, to string
	source   fs.FileInfo
	mode     fs.FileMode
	// existing is the host's file, or nil.
	existing fs.FileInfo
	// staging returns a private directory beside the host's file.
	staging func() (string, error)
}

// write gives the host the whole file, or leaves what it has. A file that is shared through hard links or bind mounts is overwritten
// in place, because a rename would leave the others with the old content.
func (f hostFile) write(mounts *bindMounts) error {
	if f.existing != nil && (statOf(f.existing).Nlink > 1 || mounts.include(f.existing)) {
		if err := f.overwrite(); !errors.Is(err, unix.ETXTBSY) { // a running program can only be replaced
			return err
		}
	}
	err := f.replace()
	// The file is a mount point, or its directory takes no new files, as in sysfs.
	isFixed := slices.ContainsFunc([]error{unix.EBUSY, unix.EXDEV, unix.EROFS, unix.EPERM, unix.EACCES}, func(e error) bool { return errors.Is(err, e) })
	if isFixed && f.existing != nil {
		return f.overwrite()
	}
	return err
}

func statOf(info fs.FileInfo) *syscall.Stat_t {
	st, _ := info.Sys().(*syscall.Stat_t)
	return st
}

// stagingDir returns the directory in which a tree's files for a host directory are written. It is always the same for a tree, so that
// the next copy removes what a crash left.
func (t tree) stagingDir(in string) string {
	return filepath.Join(in, fmt.Sprintf(".fettle-%08x", crc32.ChecksumIEEE([]byte(t.Dir))))
}

// replace writes the file into its staging directory and renames it. It has its own name there, because SELinux can choose the label
// of a new file by its name.
func (f hostFile) replace() error {
	dir, err := f.staging()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(filepath.Join(dir, filepath.Base(f.to)), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if f.existing != nil {
		err = f.inherit(out)
	}
	if err == nil {
		err = f.fill(out)
	}
	if err == nil && f.existing != nil {
		err = out.Sync() // or else a power cut can leave neither the old content nor the new
	}
	if err = errors.Join(err, out.Close()); err == nil {
		err = os.Rename(out.Name(), f.to)
	}
	if err != nil {
		_ = os.Remove(out.Name()) // frees its space for a write in place
	}
	return err
}

// contentAttributes are the extended attributes that a write to a file removes or outdates.
var contentAttributes = []string{"security.capability", "security.ima", "security.evm"}

// inherit gives a new file the owner, the SELinux label, the ACL and the other extended attributes of the existing one.
func (f hostFile) inherit(out *os.File) error {
	owner := statOf(f.existing)
	if err := out.Chown(int(owner.Uid), int(owner.Gid)); err != nil {
		return err
	}
	_ = unix.Fremovexattr(int(out.Fd()), "system.posix_acl_access") // it exists only if the directory has a default ACL
	const maxAttribute = 64 << 10                                   // XATTR_SIZE_MAX and XATTR_LIST_MAX
	buffer := make([]byte, maxAttribute)
	length, err := unix.Llistxattr(f.to, buffer)
	if err != nil {
		return unlessUnsupported(err)
	}
	for name := range strings.SplitSeq(string(buffer[:length]), "\x00") {
		if name == "" || slices.Contains(contentAttributes, name) {
			continue
		}
		if length, err = unix.Lgetxattr(f.to, name, buffer); err == nil {
			err = unix.Fsetxattr(int(out.Fd()), name, buffer[:length], 0)
		}
		if unlessUnsupported(err) != nil {
			return fmt.Errorf("keep the attribute %s: %w", name, err)
		}
	}
	return nil
}

func unlessUnsupported(err error) error {
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// overwrite reserves the file's space, and only then changes its content.
func (f hostFile) overwrite() (err error) {
	out, err := os.OpenFile(f.to, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if size := f.source.Size(); size > 0 {
		if err := unlessUnsupported(unix.Fallocate(int(out.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, size)); err != nil {
			return errors.Join(fmt.Errorf("reserve its space: %w", err), out.Truncate(f.existing.Size())) // frees what it got
		}
	}
	if f.existing.Size() > f.source.Size() {
		if err := out.Truncate(f.source.Size()); err != nil {
			return err
		}
	}
	return f.fill(out)
}

// fill writes the content, the mode and the modification time.
func (f hostFile) fill(out *os.File) error {
	in, err := os.Open(f.from)
	if err != nil {
		return err
	}
	defer in.Close()
	if _, err := io.Copy(out, in); err != nil {
		return err
	}
	if err := out.Chmod(f.mode); err != nil {
		return err
	}
	return os.Chtimes(out.Name(), time.Time{}, f.source.ModTime())
}
