// Package hostfs reads the host's files by their host paths.
//
// The same code runs on the host, where the root is "/", and in a container that mounts the host's root at a path such
// as /host. In both, "/etc/cni/net.d" means the host's directory. No path or symbolic link can escape the root, and
// absolute links are resolved from the root, as on the host. The package does not interpret the files.
package hostfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const (
	// MaxFile is the maximum size of a file for ReadFile, in bytes.
	MaxFile = 4 << 20
	// maxLinks is the number of symbolic links that Linux follows in one path.
	maxLinks = 40
)

// Root is the host's root directory.
type Root struct {
	dir  string
	root backend
}

// backend is a directory, a recorder or a snapshot. Names are relative, as for os.Root.
type backend interface {
	Stat(name string) (fs.FileInfo, error)
	Lstat(name string) (fs.FileInfo, error)
	Readlink(name string) (string, error)
	Close() error
	open(name string) (fs.ReadDirFile, error)
}

// Open opens the directory at which the host's root is mounted. On the host itself, that is "/".
func Open(dir string) (*Root, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("open host root: %w", err)
	}
	root, err := openDirectory(dir)
	if err != nil {
		return nil, fmt.Errorf("open host root: %w", err)
	}
	return &Root{dir: dir, root: root}, nil
}

// Close closes the root directory.
func (r *Root) Close() error { return r.root.Close() }

// IsProcessRoot reports whether the host's root is also this process's root.
func (r *Root) IsProcessRoot() bool { return r.dir == "/" }

// Path translates a host path into a path that this process can pass to system calls. It does not resolve links: call
// Resolve first if the path may contain absolute links.
func (r *Root) Path(p string) string { return filepath.Join(r.dir, path.Clean("/"+p)) }

// Writable translates a resolved host path into a path that this process can write to. A container mounts the host's
// root read-only, and mounts writable directories at their host paths. If p is in such a mount, Writable returns p
// itself.
func (r *Root) Writable(p string) string {
	p = path.Clean("/" + p)
	for dir := p; dir != "/" && !r.IsProcessRoot(); dir = path.Dir(dir) {
		own, err := os.Stat(dir)
		if err != nil {
			continue
		}
		if onHost, err := os.Stat(r.Path(dir)); err == nil && os.SameFile(own, onHost) {
			return p
		}
	}
	return r.Path(p)
}

// ReadFile reads a regular file of at most MaxFile bytes. It rejects pipes and devices, which it opens only to check
// their type.
func (r *Root) ReadFile(p string) ([]byte, error) {
	content, err := r.readKernelFile(p, MaxFile+1)
	if errors.Is(err, errWalk) {
		content, err = r.readRegular(p)
	}
	if len(content) > MaxFile {
		return nil, &fs.PathError{Op: "read", Path: p, Err: ErrTooLarge}
	}
	return content, err
}

func (r *Root) readRegular(p string) ([]byte, error) {
	f, err := callResolved(r, p, r.root.open)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // only read from
	st, err := f.Stat()
	if err != nil {
		return nil, pathError(p, err)
	}
	if !st.Mode().IsRegular() {
		return nil, &fs.PathError{Op: "read", Path: p, Err: ErrNotRegular}
	}
	content, err := io.ReadAll(io.LimitReader(f, MaxFile+1))
	if err != nil {
		return nil, pathError(p, err)
	}
	return content, nil
}

// ReadPrefix reads exactly the first length bytes of a file.
func (r *Root) ReadPrefix(p string, length int) ([]byte, error) {
	if head, err := r.readKernelFile(p, length); err == nil && len(head) == length {
		return head, nil
	}
	f, err := callResolved(r, p, r.root.open)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // only read from
	head := make([]byte, length)
	if _, err := io.ReadFull(f, head); err != nil {
		return nil, fmt.Errorf("read %s: %w", p, err)
	}
	return head, nil
}

// Errors of ReadFile, wrapped in an *fs.PathError.
var (
	ErrNotRegular = errors.New("not a regular file")
	ErrTooLarge   = fmt.Errorf("larger than %d bytes", MaxFile)
)

// ReadDir lists a directory, sorted by name.
func (r *Root) ReadDir(p string) ([]fs.DirEntry, error) {
	f, err := callResolved(r, p, r.root.open)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // only read from
	entries, err := f.ReadDir(-1)
	if err != nil {
		return nil, pathError(p, err)
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, nil
}

// Open opens a file or directory for reading. It does not block on a pipe that has no writer. It fails on a Root
// that records or replays.
func (r *Root) Open(p string) (*os.File, error) {
	d, ok := r.root.(*directory)
	if !ok {
		return nil, pathError(p, errors.ErrUnsupported)
	}
	return callResolved(r, p, d.openFile)
}

// Stat returns information about a file, following links.
func (r *Root) Stat(p string) (fs.FileInfo, error) { return callResolved(r, p, r.root.Stat) }

// callResolved calls an os.Root method with a host path. In a single walk, os.Root follows links that stay inside the
// root and rejects all others. Only then does callResolved fall back to Resolve, which needs one walk per path element.
func callResolved[T any](r *Root, p string, call func(name string) (T, error)) (found T, err error) {
	_, followsLinks := r.root.(*directory)
	plain := followsLinks && !strings.Contains(p, "..") // cleaning ".." after a link would change its meaning
	if plain {
		found, err = call(relative(p))
	}
	if !plain || err != nil && !errors.Is(err, fs.ErrNotExist) {
		var resolved string
		if resolved, err = r.Resolve(p); err != nil {
			return found, err
		}
		found, err = call(relative(resolved))
	}
	if err != nil {
		return found, pathError(p, err)
	}
	return found, nil
}

// Resolve follows every symbolic link in a host path as the host would, and returns the resulting host path. Elements
// that do not exist are kept, so opening the result reports the error.
func (r *Root) Resolve(p string) (string, error) {
	if resolved, ok := r.resolveInSysfs(p); ok {
		return resolved, nil
	}
	done, todo := "/", strings.Split(p, "/")
	for links := 0; len(todo) > 0; {
		part := todo[0]
		todo = todo[1:]
		switch part {
		case "", ".":
			continue
		case "..":
			done = path.Dir(done)
			continue
		}
		next := path.Join(done, part)
		st, err := r.root.Lstat(relative(next))
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
			return path.Join(append([]string{next}, todo...)...), nil
		case err != nil:
			return "", pathError(p, err)
		case st.Mode()&fs.ModeSymlink == 0:
			done = next
			continue
		}
		if links++; links > maxLinks {
			return "", &fs.PathError{Op: "open", Path: p, Err: syscall.ELOOP}
		}
		target, err := r.root.Readlink(relative(next))
		if err != nil {
			return "", pathError(p, err)
		}
		if path.IsAbs(target) {
			done = "/"
		}
		todo = append(strings.Split(target, "/"), todo...)
	}
	return done, nil
}

// relative converts an absolute host path to the relative form that os.Root requires.
func relative(p string) string {
	if p = strings.TrimPrefix(path.Clean(p), "/"); p != "" {
		return p
	}
	return "."
}

// pathError returns err as an *fs.PathError with the requested host path and a familiar operation name.
func pathError(p string, err error) error {
	failed := &fs.PathError{Op: "open", Path: p, Err: err}
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		failed.Op, failed.Err = at.Op, at.Err
	}
	if plain, found := opNames[failed.Op]; found {
		failed.Op = plain
	}
	return failed
}

// opNames maps the operation names of os.Root to more familiar ones.
var opNames = map[string]string{"openat": "open", "statat": "stat", "lstatat": "stat", "lstat": "stat", "readlinkat": "readlink"}
