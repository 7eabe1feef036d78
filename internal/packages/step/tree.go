package step

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// errLoop is returned for a symlink that points to one of its parent directories.
var errLoop = errors.New("symlink points to one of its parent directories")

// treeCopier copies a tree over a host's root in the way that packages expect. Symlinks in the tree are followed. The
// host's structure is preserved: existing directories keep their mode and owner, and a directory or file behind a
// symlink, such as /bin with a merged /usr, is written through the symlink.
type treeCopier struct {
	stop context.Context
	host *hostfs.Root
	// ancestors are the source directories above the current one. No symlink may point to them.
	ancestors []fs.FileInfo
	// fileSystems maps each file system that the copy touches to a path on it.
	fileSystems map[uint64]string
}

// copyTree copies the contents of a directory over a host's root. If it returns nil, everything is synced to disk. This
// includes files that were already up to date, because an interrupted copy may have written them without syncing.
func copyTree(stop context.Context, from string, host *hostfs.Root) error {
	return copyTreeWithSync(stop, from, host, syncFileSystem)
}

// copyTreeWithSync is copyTree with a custom sync function, which is called with one path on each file system.
func copyTreeWithSync(stop context.Context, from string, host *hostfs.Root, sync func(name string) error) error {
	l := &treeCopier{stop: stop, host: host, fileSystems: map[uint64]string{}}
	if err := l.copyEntries(from, "/"); err != nil {
		return err
	}
	for _, at := range l.fileSystems {
		if err := sync(at); err != nil {
			return fmt.Errorf("sync %s: %w", at, err)
		}
	}
	return nil
}

func syncFileSystem(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Syncfs(int(f.Fd()))
}

// copyEntries copies the contents of a source directory into a host directory.
func (c *treeCopier) copyEntries(from, to string) error {
	here, err := os.Stat(from)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(c.ancestors, func(outer fs.FileInfo) bool { return os.SameFile(outer, here) }) {
		return fmt.Errorf("%s: %w", from, errLoop)
	}
	c.ancestors = append(c.ancestors, here)
	defer func() { c.ancestors = c.ancestors[:len(c.ancestors)-1] }()
	all, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range all {
		if err := c.copyEntry(filepath.Join(from, e.Name()), path.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (c *treeCopier) copyEntry(from, to string) error {
	if err := c.stop.Err(); err != nil {
		return err
	}
	info, err := os.Stat(from) // follows symlinks
	if err != nil {
		return err
	}
	at, err := c.host.Resolve(to)
	if err != nil {
		return err
	}
	switch {
	case info.IsDir():
		err = c.ensureDir(info, at)
	case info.Mode().IsRegular():
		err = c.ensureFile(from, info, c.host.Path(at))
	default:
		err = fmt.Errorf("copy %s: not a regular file or directory; links in root_dir are followed, so create a link in a step with ln -s", from)
	}
	if err != nil {
		return err
	}
	if err := c.trackFileSystem(c.host.Path(at)); err != nil || !info.IsDir() {
		return err
	}
	return c.copyEntries(from, at)
}

// trackFileSystem records the file system of a path, so that it is synced later.
func (c *treeCopier) trackFileSystem(at string) error {
	var st unix.Stat_t
	if err := unix.Stat(at, &st); err != nil {
		return fmt.Errorf("stat %s: %w", at, err)
	}
	c.fileSystems[st.Dev] = at
	return nil
}

// ensureDir creates a directory if the host does not have it.
func (c *treeCopier) ensureDir(info fs.FileInfo, to string) error {
	at := c.host.Path(to)
	switch existing, err := os.Lstat(at); {
	case err == nil && existing.IsDir():
		return nil
	case err == nil:
		return fmt.Errorf("create directory %s: path exists on the host with a different file type", to)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := os.Mkdir(at, 0o700); err != nil {
		return err
	}
	return os.Chmod(at, info.Mode()) // regardless of the umask
}

// ensureFile writes a file unless it is already up to date. An existing file keeps its owner.
func (c *treeCopier) ensureFile(from string, info fs.FileInfo, at string) error {
	existing, err := os.Lstat(at)
	switch {
	case err == nil && !existing.Mode().IsRegular(): // opening a FIFO would block, and a device must not be overwritten
		return fmt.Errorf("write %s: path exists on the host with a different file type", at)
	case err == nil && existing.Mode() == info.Mode() && existing.Size() == info.Size():
		if same, err := SameContent(from, at); err != nil || same {
			return err
		}
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return c.writeFile(from, info, at)
}

// writeFile overwrites a file in place, so that it keeps its hard links, labels and bind mounts. A running binary
// cannot be overwritten, so it is replaced by a rename.
func (c *treeCopier) writeFile(from string, info fs.FileInfo, at string) error {
	out, err := os.OpenFile(at, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if !errors.Is(err, syscall.ETXTBSY) {
		if err != nil {
			return err
		}
		return writeAndClose(out, from, info)
	}
	previous, err := os.Stat(at)
	if err != nil {
		return err
	}
	out, err = os.CreateTemp(filepath.Dir(at), ".fettle-")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(out.Name()) }() // exists only after an error
	if owner, ok := previous.Sys().(*syscall.Stat_t); ok {
		if err := out.Chown(int(owner.Uid), int(owner.Gid)); err != nil {
			return errors.Join(err, out.Close())
		}
	}
	if err := writeAndClose(out, from, info); err != nil {
		return err
	}
	return os.Rename(out.Name(), at)
}

// writeAndClose copies the content, mode and modification time of a file to out, and closes out.
func writeAndClose(out *os.File, from string, info fs.FileInfo) (err error) {
	defer func() { err = errors.Join(err, out.Close()) }()
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	if _, err := io.Copy(out, in); err != nil {
		return err
	}
	if err := out.Chmod(info.Mode()); err != nil {
		return err
	}
	return os.Chtimes(out.Name(), time.Time{}, info.ModTime())
}

// SameContent compares two files of the same size.
func SameContent(one, other string) (bool, error) {
	a, err := os.Open(one)
	if err != nil {
		return false, err
	}
	defer a.Close()
	b, err := os.Open(other)
	if err != nil {
		return false, err
	}
	defer b.Close()
	const chunk = 64 << 10
	bufA, bufB := make([]byte, chunk), make([]byte, chunk)
	for {
		n, errA := io.ReadFull(a, bufA)
		m, errB := io.ReadFull(b, bufB)
		switch {
		case !bytes.Equal(bufA[:n], bufB[:m]):
			return false, nil
		case ended(errA) && ended(errB):
			return true, nil
		case errA != nil || errB != nil:
			return false, errors.Join(errA, errB)
		}
	}
}

func ended(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
