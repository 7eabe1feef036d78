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
	"strings"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// errLoop is returned for a symlink that points to one of its parent directories.
var errLoop = errors.New("symlink points to one of its parent directories")

// WriteByOthers are the permissions that no entry of a package's directory has, because root runs its files.
const WriteByOthers fs.FileMode = 0o022

// tree is the root_dir of a package.
type tree struct {
	// Dir is in the package's directory. Original is in the image, where the entries still have WriteByOthers. It may be "".
	Dir, Original string
}

// treeCopier copies a tree over a host's root in the way that packages expect. Symlinks in the tree are followed. The
// host's structure is preserved: existing directories keep their mode and owner, and a directory or file behind a
// symlink, such as /bin with a merged /usr, is written through the symlink.
type treeCopier struct {
	tree
	stop   context.Context
	host   *hostfs.Root
	mounts bindMounts
	// staged has the staging directories that this copy has created and not removed yet.
	staged map[string]bool
	// ancestors are the source directories above the current one. No symlink may point to them.
	ancestors []fs.FileInfo
	// fileSystems maps each file system that the copy touches to a path on it.
	fileSystems map[uint64]string
}

// copyTree copies the contents of a directory over a host's root. If it returns nil, everything is synced to disk. This
// includes files that were already up to date, because an interrupted copy may have written them without syncing.
func copyTree(stop context.Context, from tree, host *hostfs.Root) error {
	return copyTreeWithSync(stop, from, host, syncFileSystem)
}

// copyTreeWithSync is copyTree with a custom sync function, which is called with one path on each file system.
func copyTreeWithSync(stop context.Context, from tree, host *hostfs.Root, sync func(name string) error) error {
	l := &treeCopier{tree: from, stop: stop, host: host, fileSystems: map[uint64]string{}, staged: map[string]bool{}}
	err := l.copyEntries(from.Dir, "/")
	for dir := range l.staged {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	if err != nil {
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
	staging := c.stagingDir(c.host.Path(to))
	delete(c.staged, staging)
	_ = os.Remove(staging) // it is empty, and exists only if this copy or one that crashed has written a file here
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
		err = c.ensureDir(c.modeOf(from, info), at)
	case info.Mode().IsRegular():
		err = c.ensureFile(hostFile{from: from, to: c.host.Path(at), source: info, mode: c.modeOf(from, info)})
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
func (c *treeCopier) ensureDir(mode fs.FileMode, to string) error {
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
	return os.Chmod(at, mode) // regardless of the umask
}

// ensureFile writes a file unless it is already up to date.
func (c *treeCopier) ensureFile(f hostFile) error {
	existing, err := os.Lstat(f.to)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !existing.Mode().IsRegular(): // opening a FIFO would block, and a device must not be overwritten
		return fmt.Errorf("write %s: path exists on the host with a different file type", f.to)
	case existing.Size() == f.source.Size():
		switch same, err := SameContent(f.from, f.to); {
		case err != nil, same && existing.Mode() == f.mode:
			return err
		case same:
			return os.Chmod(f.to, f.mode)
		}
	}
	f.existing = existing
	f.staging = func() (string, error) { return c.stage(filepath.Dir(f.to)) }
	if err := f.write(&c.mounts); err != nil {
		return fmt.Errorf("write %s: %w", f.to, err)
	}
	return nil
}

// stage returns the staging directory in a host directory. It trusts none that exists, because the host directory may be /tmp.
func (c *treeCopier) stage(in string) (string, error) {
	dir := c.stagingDir(in)
	if c.staged[dir] {
		return dir, nil
	}
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return "", err
	}
	c.staged[dir] = true
	return dir, nil
}

// modeOf returns the mode that an entry gets on the host. That is the image's, unless a step has changed it.
func (c *treeCopier) modeOf(from string, info fs.FileInfo) fs.FileMode {
	if c.Original != "" {
		if original, err := os.Stat(c.Original + strings.TrimPrefix(from, c.Dir)); err == nil && original.Mode()&^WriteByOthers == info.Mode() {
			return original.Mode()
		}
	}
	return info.Mode()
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
