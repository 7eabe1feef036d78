package hostfs

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// directory is the backend of a real host. It is the only one that follows links by itself.
//
// A GPU server's checks read thousands of small files in /sys and /proc per minute, behind deep links. There, directory lets the
// kernel walk a path in one system call, where os.Root needs dozens.
type directory struct {
	*os.Root
	// topPath is the path of the directory without links.
	topPath string
	// top is a descriptor of the directory, or -1 after Close. mu keeps it open.
	mu  sync.RWMutex
	top int
}

// errWalk means that os.Root has to walk the path, as on kernels before 5.6.
var errWalk = errors.New("the kernel cannot walk this path")

func openDirectory(dir string) (*directory, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	top, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return &directory{Root: root, top: top, topPath: pathOf(top)}, nil
}

// pathOf returns the path of a descriptor, or "" if /proc is not mounted.
func pathOf(fd int) string {
	p, _ := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd))
	return p
}

func closeFD(fd int) { _ = unix.Close(fd) } // never written to

func (d *directory) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	closeFD(d.top)
	d.top = -1
	return d.Root.Close()
}

const readFlags = unix.O_RDONLY | unix.O_NONBLOCK

func (d *directory) open(name string) (fs.ReadDirFile, error) { return d.openFile(name) }

func (d *directory) openFile(name string) (*os.File, error) {
	f, err := d.openKernelFile(name, readFlags)
	if errors.Is(err, errWalk) {
		return d.OpenFile(name, readFlags, 0)
	}
	return f, err
}

func (d *directory) Stat(name string) (fs.FileInfo, error) {
	f, err := d.openKernelFile(name, unix.O_PATH)
	if errors.Is(err, errWalk) {
		return d.Root.Stat(name)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // never written to
	return f.Stat()
}

func (d *directory) openKernelFile(name string, flags uint64) (*os.File, error) {
	fd, err := d.openBeneath(name, flags)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), d.Name()+"/"+name), nil
}

// openBeneath fails with errWalk or ENOENT.
func (d *directory) openBeneath(name string, flags uint64) (int, error) {
	if top, _, _ := strings.Cut(name, "/"); top != "sys" && top != "proc" {
		return -1, errWalk
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	fd, err := unix.Openat2(d.top, name, &unix.OpenHow{Flags: flags | unix.O_CLOEXEC, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_MAGICLINKS})
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return -1, errWalk
	}
	return fd, err
}

// readKernelFile reads up to limit bytes of a regular file, or fails with errWalk.
func (r *Root) readKernelFile(p string, limit int) (content []byte, err error) {
	d, isReal := r.root.(*directory)
	if !isReal || strings.Contains(p, "..") {
		return nil, errWalk
	}
	fd, err := d.openBeneath(relative(p), readFlags)
	if errors.Is(err, errWalk) {
		return nil, err
	}
	if err != nil {
		return nil, pathError(p, err)
	}
	defer closeFD(fd)
	var st unix.Stat_t
	if unix.Fstat(fd, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil, errWalk
	}
	var buffer [2048]byte
	for len(content) < limit {
		n, err := unix.Read(fd, buffer[:min(len(buffer), limit-len(content))])
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return nil, &fs.PathError{Op: "read", Path: p, Err: err}
		case n == 0:
			return content, nil
		}
		content = append(content, buffer[:n]...)
	}
	return content, nil
}

// resolveInSysfs is Resolve for an existing file, if it reports true.
func (r *Root) resolveInSysfs(p string) (string, bool) {
	d, isReal := r.root.(*directory)
	if !isReal || !strings.HasPrefix(p, "/sys/") {
		return "", false
	}
	fd, err := d.openBeneath(p[1:], unix.O_PATH)
	if err != nil {
		return "", false
	}
	defer closeFD(fd)
	below, found := strings.CutPrefix(pathOf(fd), path.Join(d.topPath, "sys")+"/")
	return "/sys/" + below, found && !strings.HasSuffix(below, " (deleted)")
}
