package crashfs

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/fettle-dev/fettle/test/tier"
)

// FS is a mounted file system.
type FS struct {
	// Path is the mount point.
	Path string

	mu sync.Mutex
	// ops is the log, and live is the result of applying it. Both are guarded by mu.
	ops  []Op
	live *disk
	last inode
}

// Mount mounts a new file system until the test ends.
func Mount(t testing.TB) *FS {
	t.Helper()
	tier.Root(t)
	f := &FS{Path: t.TempDir(), live: newDisk(), last: root}
	server, err := fs.Mount(f.Path, &node{fsys: f, ino: root}, &fs.Options{FsName: "crashfs", Name: "crashfs", DirectMount: true, AllowOther: true})
	if err != nil {
		t.Fatalf("mount crashfs (requires root and /dev/fuse): %v", err)
	}
	t.Cleanup(func() {
		if err := server.Unmount(); err != nil {
			t.Errorf("unmount %s: %v", f.Path, err)
		}
	})
	return f
}

// Mark adds a note to the log. Tests use it to record a guarantee that must survive any later power failure.
func (f *FS) Mark(note string) { f.log(Op{kind: mark, Note: note}) }

// Ops returns a copy of the log.
func (f *FS) Ops() []Op {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]Op(nil), f.ops...)
}

// Write creates the files of a state in a real directory.
func Write(state map[string]string, dir string) error {
	for name, content := range state {
		at := filepath.Join(dir, name)
		if strings.HasSuffix(name, "/") {
			if err := os.MkdirAll(at, 0o755); err != nil {
				return err
			}
			continue
		}
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			return err
		}
		if target, isLink := strings.CutPrefix(content, "-> "); isLink {
			if err := os.Symlink(target, at); err != nil {
				return err
			}
			continue
		}
		if err := os.WriteFile(at, []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (f *FS) log(op Op) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ops = append(f.ops, op)
	f.live.apply(op)
}

// create allocates an inode, and logs the operation that links it into a directory.
func (f *FS) create(op Op) inode {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last++
	op.kind, op.ino = link, f.last
	f.ops = append(f.ops, op)
	f.live.apply(op)
	return f.last
}

func (f *FS) content(ino inode) []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.live.files[ino]
}

// node is a file, directory or symlink. go-fuse maintains the directory tree, and node logs the changes.
type node struct {
	fs.Inode
	fsys *FS
	ino  inode
	// The loss of mode changes is not simulated.
	mu     sync.Mutex
	mode   uint32
	target string
}

var (
	_ fs.NodeCreater    = (*node)(nil)
	_ fs.NodeMkdirer    = (*node)(nil)
	_ fs.NodeSymlinker  = (*node)(nil)
	_ fs.NodeReadlinker = (*node)(nil)
	_ fs.NodeUnlinker   = (*node)(nil)
	_ fs.NodeRmdirer    = (*node)(nil)
	_ fs.NodeRenamer    = (*node)(nil)
	_ fs.NodeOpener     = (*node)(nil)
	_ fs.NodeReader     = (*node)(nil)
	_ fs.NodeWriter     = (*node)(nil)
	_ fs.NodeGetattrer  = (*node)(nil)
	_ fs.NodeSetattrer  = (*node)(nil)
	_ fs.NodeFsyncer    = (*node)(nil)
	_ fs.NodeStatfser   = (*node)(nil)
)

func (n *node) child(ctx context.Context, op Op, mode uint32) *fs.Inode {
	op.dir = n.ino
	created := &node{fsys: n.fsys, ino: n.fsys.create(op), mode: mode & 0o7777, target: op.target}
	return n.NewInode(ctx, created, fs.StableAttr{Mode: mode & syscall.S_IFMT, Ino: uint64(created.ino)})
}

// Create creates and opens a file.
func (n *node) Create(ctx context.Context, name string, _, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	created := n.child(ctx, Op{name: name}, syscall.S_IFREG|mode)
	out.Mode = syscall.S_IFREG | mode
	return created, nil, fuse.FOPEN_DIRECT_IO, 0
}

// Mkdir creates a directory.
func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	out.Mode = syscall.S_IFDIR | mode
	return n.child(ctx, Op{name: name, isDir: true}, syscall.S_IFDIR|mode), 0
}

// Symlink creates a symlink.
func (n *node) Symlink(ctx context.Context, target, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	out.Mode = syscall.S_IFLNK | 0o777
	return n.child(ctx, Op{name: name, target: target}, syscall.S_IFLNK|0o777), 0
}

// Readlink returns the target of a symlink.
func (n *node) Readlink(context.Context) ([]byte, syscall.Errno) { return []byte(n.target), 0 }

// Unlink removes a directory entry.
func (n *node) Unlink(_ context.Context, name string) syscall.Errno {
	n.fsys.log(Op{kind: unlink, dir: n.ino, name: name})
	return 0
}

// Rmdir removes an empty directory.
func (n *node) Rmdir(_ context.Context, name string) syscall.Errno {
	if child := n.GetChild(name); child != nil && len(child.Children()) > 0 {
		return syscall.ENOTEMPTY
	}
	n.fsys.log(Op{kind: unlink, dir: n.ino, name: name})
	return 0
}

// Rename moves a directory entry.
func (n *node) Rename(_ context.Context, name string, to fs.InodeEmbedder, toName string, flags uint32) syscall.Errno {
	target, ok := to.(*node)
	if !ok || flags != 0 {
		return syscall.EINVAL
	}
	moved, ok := n.GetChild(name).Operations().(*node)
	if !ok {
		return syscall.ENOENT
	}
	n.fsys.log(Op{kind: rename, ino: moved.ino, dir: n.ino, name: name, toDir: target.ino, toName: toName})
	return 0
}

// Open opens a file with direct I/O, so that reads bypass the page cache.
func (n *node) Open(_ context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_TRUNC != 0 {
		n.fsys.log(Op{kind: truncate, ino: n.ino})
	}
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

// Read reads a file.
func (n *node) Read(_ context.Context, _ fs.FileHandle, dest []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	content := n.fsys.content(n.ino)
	if offset >= int64(len(content)) {
		return fuse.ReadResultData(nil), 0
	}
	return fuse.ReadResultData(content[offset:min(int64(len(content)), offset+int64(len(dest)))]), 0
}

// Write writes to a file.
func (n *node) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	n.fsys.log(Op{kind: write, ino: n.ino, data: append([]byte(nil), data...), offset: offset})
	return uint32(len(data)), 0
}

// Fsync syncs the content of a file or the entries of a directory.
func (n *node) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	op := Op{kind: syncFile, ino: n.ino}
	if n.IsDir() {
		op.kind = syncDir
	}
	n.fsys.log(op)
	return 0
}

// Getattr returns the mode and size of a file.
func (n *node) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.mu.Lock()
	defer n.mu.Unlock()
	out.Mode, out.Size = n.mode, uint64(len(n.fsys.content(n.ino)))
	if n.ino == root {
		out.Mode = 0o755
	}
	return 0
}

// Setattr changes the mode or the size of a file.
func (n *node) Setattr(ctx context.Context, handle fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if mode, ok := in.GetMode(); ok {
		n.mu.Lock()
		n.mode = mode & 0o7777
		n.mu.Unlock()
	}
	if size, ok := in.GetSize(); ok {
		n.fsys.log(Op{kind: truncate, ino: n.ino, offset: int64(size)})
	}
	return n.Getattr(ctx, handle, out)
}

// Statfs reports plenty of free space.
func (n *node) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	out.Bsize, out.Frsize, out.Blocks, out.Bfree, out.Bavail, out.Files, out.Ffree = 4096, 4096, 1<<20, 1<<20, 1<<20, 1<<20, 1<<20
	return 0
}
