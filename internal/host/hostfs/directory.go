package hostfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// directory is the backend of a real host. It is the only one that follows links by itself.
type directory struct {
	*os.Root
	// top is the same directory as Root, which does not expose its descriptor.
	top *os.File
}

func openDirectory(dir string) (directory, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return directory{}, err
	}
	top, err := root.Open(".")
	if err != nil {
		return directory{}, errors.Join(err, root.Close())
	}
	return directory{Root: root, top: top}, nil
}

func (d directory) Close() error {
	_ = d.top.Close() // only read from
	return d.Root.Close()
}

func (d directory) open(name string) (fs.ReadDirFile, error) { return d.openFile(name) }

func (d directory) openFile(name string) (*os.File, error) {
	const flags = unix.O_RDONLY | unix.O_NONBLOCK
	if f, err := d.openInSysfs(name, flags); !errors.Is(err, errors.ErrUnsupported) {
		return f, err
	}
	return d.OpenFile(name, flags, 0)
}

func (d directory) Stat(name string) (fs.FileInfo, error) { return d.stat(name, 0, d.Root.Stat) }

func (d directory) Lstat(name string) (fs.FileInfo, error) {
	return d.stat(name, unix.O_NOFOLLOW, d.Root.Lstat)
}

func (d directory) stat(name string, flags uint64, walk func(string) (fs.FileInfo, error)) (fs.FileInfo, error) {
	f, err := d.openInSysfs(name, unix.O_PATH|flags)
	if errors.Is(err, errors.ErrUnsupported) {
		return walk(name)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // not even read from
	return f.Stat()
}

// openInSysfs lets the kernel walk a path in one system call, where os.Root needs dozens for the deep links of sysfs. It
// returns errors.ErrUnsupported if os.Root has to decide, as on kernels before 5.6.
func (d directory) openInSysfs(name string, flags uint64) (*os.File, error) {
	top, err := d.top.SyscallConn()
	if err != nil || !strings.HasPrefix(name, "sys/") {
		return nil, errors.ErrUnsupported
	}
	var fd int
	how := unix.OpenHow{Flags: flags | unix.O_CLOEXEC, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_MAGICLINKS}
	closed := top.Control(func(dir uintptr) { fd, err = unix.Openat2(int(dir), name, &how) })
	switch {
	case errors.Is(err, unix.ENOENT):
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	case closed != nil || err != nil:
		return nil, errors.ErrUnsupported
	}
	return os.NewFile(uintptr(fd), filepath.Join(d.Name(), name)), nil
}
