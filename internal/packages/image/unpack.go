package image

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/packages/space"
)

const (
	// whiteout is the name prefix of an entry that deletes the rest of its name from lower layers.
	whiteout = ".wh."
	// opaque is the name of an entry that deletes the lower layers' content of its directory.
	opaque = ".wh..wh..opq"
	// maxNameLength is Linux's PATH_MAX.
	maxNameLength = 4096
	// chunkSize is the number of bytes copied between checks of the context.
	chunkSize = 256 << 10
)

// unpacker writes layers into a directory, lowest layer first. os.Root prevents writes outside that directory.
type unpacker struct {
	from   source
	root   *os.Root
	links  *hostfs.Root
	limits Limits

	bytes   int64
	entries int
	// written holds hashes of the paths that the current layer wrote, which its whiteouts must not delete. It is nil
	// for the lowest layer.
	written map[uint64]struct{}
	seed    maphash.Seed
	// parent and resolvedParent cache the directory of the last entry, as named in the archive and with links resolved.
	parent, resolvedParent string
	buffer                 []byte
}

func newUnpacker(dir string, limits Limits, from source) (*unpacker, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, reasonError{NotStored, err}
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, reasonError{NotStored, err}
	}
	links, err := hostfs.Open(dir)
	if err != nil {
		_ = root.Close()
		return nil, reasonError{NotStored, err}
	}
	return &unpacker{from: from, root: root, links: links, limits: limits, seed: maphash.MakeSeed(), buffer: make([]byte, chunkSize)}, nil
}

func (u *unpacker) close() {
	_ = u.root.Close() // there is no buffered data to lose
	_ = u.links.Close()
}

// unpackLayer unpacks one layer on top of the previous ones.
func (u *unpacker) unpackLayer(ctx context.Context, l layer, above bool) error {
	stream, err := u.from.openLayer(ctx, l, v1.Layer.Uncompressed, u.from.hooks)
	if err != nil {
		return err
	}
	defer stream.Close()
	in := newLayerReader(stream, l.want)
	if u.written = nil; above {
		u.written = map[uint64]struct{}{}
	}
	if err := u.forEachEntry(ctx, in, u.unpackEntry); err != nil {
		return err
	}
	return in.verify()
}

// forEachEntry calls unpack for each entry of a tar archive, up to the limits, and as long as they fit.
func (u *unpacker) forEachEntry(ctx context.Context, in io.Reader, unpack func(context.Context, *tar.Header, io.Reader) error) error {
	archive := tar.NewReader(in)
	for {
		header, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		}
		if u.entries++; u.entries > u.limits.Entries {
			return reasonErrorf(TooLarge, "the image has more than %d entries", u.limits.Entries)
		}
		if header.Size > u.limits.Bytes-u.bytes {
			return reasonErrorf(TooLarge, "the unpacked image has more than %d bytes", u.limits.Bytes)
		}
		if u.bytes += max(header.Size, 0); !u.from.room.admit(header) {
			continue
		}
		if err := unpack(ctx, header, archive); err != nil {
			return fmt.Errorf("entry %.200q: %w", header.Name, err)
		}
	}
}

func (u *unpacker) unpackEntry(ctx context.Context, h *tar.Header, content io.Reader) error {
	if h.Typeflag == tar.TypeXGlobalHeader {
		return nil
	}
	name, err := cleanName(h.Name)
	if err != nil || name == "." {
		return err
	}
	parentDir, err := u.ensureDir(path.Dir(name))
	if err != nil {
		return err
	}
	base := path.Base(name)
	switch rest, removes := strings.CutPrefix(base, whiteout); {
	case base == opaque:
		return u.clear(parentDir)
	case removes && (rest == "" || rest == "." || rest == ".."):
		return reasonErrorf(Malformed, "whiteout has no valid target name")
	case removes && (strings.HasPrefix(rest, whiteout) || u.wasWritten(path.Join(parentDir, rest))):
		return nil // file system metadata, or a whiteout of a path from this layer
	case removes:
		return u.remove(path.Join(parentDir, rest))
	}
	at := path.Join(parentDir, base)
	u.markWritten(at)
	return u.write(ctx, h, at, content)
}

// cleanName returns an entry's name relative to the root. It rejects names that could escape the root.
func cleanName(name string) (string, error) {
	if len(name) > maxNameLength {
		return "", reasonErrorf(Malformed, "name is %d bytes, more than %d", len(name), maxNameLength)
	}
	for part := range strings.SplitSeq(name, "/") {
		if part == ".." {
			return "", reasonErrorf(Malformed, "name refers to a parent directory")
		}
	}
	if strings.ContainsRune(name, 0) {
		return "", reasonErrorf(Malformed, "name contains a NUL character")
	}
	return path.Clean("./" + strings.TrimLeft(name, "/")), nil
}

// ensureDir creates an entry's parent directory and returns its resolved path. Links are resolved relative to the
// image's root.
func (u *unpacker) ensureDir(name string) (string, error) {
	if name == "." || name == u.parent && u.resolvedParent != "" {
		if name == "." {
			return ".", nil
		}
		return u.resolvedParent, nil
	}
	resolved, err := u.links.Resolve("/" + name)
	if err != nil {
		return "", reasonErrorf(Malformed, "resolve parent directory: %w", err)
	}
	at := strings.TrimPrefix(resolved, "/")
	if at == "" {
		at = "."
	}
	if err := u.root.MkdirAll(at, 0o755); err != nil {
		if errors.Is(err, fs.ErrExist) || isBadPath(err) {
			return "", reasonErrorf(Malformed, "parent is not a directory: %w", err)
		}
		return "", reasonError{NotStored, err}
	}
	u.parent, u.resolvedParent = name, at
	return at, nil
}

// write creates an entry, replacing what a lower layer has at that path.
func (u *unpacker) write(ctx context.Context, h *tar.Header, at string, content io.Reader) error {
	switch h.Typeflag {
	case tar.TypeDir:
		return u.writeDir(h, at)
	case tar.TypeReg:
		return u.writeFile(ctx, h, at, content)
	case tar.TypeSymlink:
		if err := u.remove(at); err != nil {
			return err
		}
		if err := u.root.Symlink(h.Linkname, at); err != nil {
			return wrapWriteError(err)
		}
		return wrapWriteError(u.root.Lchown(at, h.Uid, h.Gid))
	case tar.TypeLink:
		return u.writeHardLink(h, at)
	case tar.TypeChar, tar.TypeBlock, tar.TypeFifo:
		return u.remove(at) // images must not create device files on the host
	}
	return reasonErrorf(Malformed, "unknown type %q", h.Typeflag)
}

func (u *unpacker) writeDir(h *tar.Header, at string) error {
	if info, err := u.root.Lstat(at); err == nil && !info.IsDir() {
		if err := u.remove(at); err != nil {
			return err
		}
	}
	if err := u.root.Mkdir(at, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return wrapWriteError(err)
	}
	if err := u.root.Lchown(at, h.Uid, h.Gid); err != nil {
		return wrapWriteError(err)
	}
	return wrapWriteError(u.root.Chmod(at, h.FileInfo().Mode()))
}

func (u *unpacker) writeFile(ctx context.Context, h *tar.Header, at string, content io.Reader) error {
	f, err := u.create(at)
	if err != nil {
		return err
	}
	if err := errors.Join(u.copy(ctx, f, content, h.Size), u.setAttributes(h, f)); err != nil {
		f.Close()
		return err
	}
	return wrapWriteError(f.Close())
}

func (u *unpacker) create(at string) (*os.File, error) {
	const fresh = os.O_CREATE | os.O_EXCL | os.O_WRONLY
	f, err := u.root.OpenFile(at, fresh, 0o600)
	if errors.Is(err, fs.ErrExist) {
		if err := u.remove(at); err != nil {
			return nil, err
		}
		f, err = u.root.OpenFile(at, fresh, 0o600)
	}
	return f, wrapWriteError(err)
}

func (u *unpacker) copy(ctx context.Context, f *os.File, content io.Reader, size int64) error {
	for left, leftAtCheck := size, size; ; {
		if leftAtCheck-left >= recheckInterval {
			if leftAtCheck = left; !u.from.room.has(space.Size{Bytes: left}) {
				return nil
			}
		}
		n, err := content.Read(u.buffer)
		left -= int64(n)
		if _, err := f.Write(u.buffer[:n]); err != nil {
			return wrapWriteError(err)
		}
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case ctx.Err() != nil:
			return ctx.Err()
		}
	}
}

// setAttributes sets a file's owner, mode and time. The owner comes first because chown clears the setuid bit.
func (u *unpacker) setAttributes(h *tar.Header, f *os.File) error {
	if err := f.Chown(h.Uid, h.Gid); err != nil {
		return wrapWriteError(err)
	}
	if err := f.Chmod(h.FileInfo().Mode()); err != nil {
		return wrapWriteError(err)
	}
	at := unix.NsecToTimeval(h.ModTime.UnixNano())
	return wrapWriteError(unix.Futimes(int(f.Fd()), []unix.Timeval{at, at}))
}

func (u *unpacker) writeHardLink(h *tar.Header, at string) error {
	target, err := cleanName(h.Linkname)
	if err != nil {
		return err
	}
	parentDir, err := u.ensureDir(path.Dir(target))
	if err != nil {
		return err
	}
	target = path.Join(parentDir, path.Base(target))
	switch info, err := u.root.Lstat(target); {
	case err != nil:
		return reasonErrorf(Malformed, "hard link target does not exist: %.200q", h.Linkname)
	case info.IsDir():
		return reasonErrorf(Malformed, "hard link target is a directory: %.200q", h.Linkname)
	case target == at:
		return nil
	}
	if err := u.remove(at); err != nil {
		return err
	}
	return wrapWriteError(u.root.Link(target, at))
}

// remove deletes a path if it exists.
func (u *unpacker) remove(at string) error {
	if info, err := u.root.Lstat(at); err == nil && (info.IsDir() || info.Mode()&fs.ModeSymlink != 0) {
		u.parent, u.resolvedParent = "", "" // the cached parent may pass through this path
	}
	return wrapWriteError(u.root.RemoveAll(at))
}

// clear deletes the lower layers' content of a directory.
func (u *unpacker) clear(parentDir string) error {
	dir, err := u.root.Open(parentDir)
	if err != nil {
		return wrapWriteError(err)
	}
	entries, err := dir.ReadDir(-1)
	dir.Close()
	if err != nil {
		return wrapWriteError(err)
	}
	for _, entry := range entries {
		at := path.Join(parentDir, entry.Name())
		switch {
		case !u.wasWritten(at):
			err = u.remove(at)
		case entry.IsDir():
			err = u.clear(at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// markWritten records that the current layer wrote a path and its parent directories.
func (u *unpacker) markWritten(at string) {
	for u.written != nil && at != "." && !u.wasWritten(at) {
		u.written[maphash.String(u.seed, at)] = struct{}{}
		at = path.Dir(at)
	}
}

func (u *unpacker) wasWritten(at string) bool {
	_, ok := u.written[maphash.String(u.seed, at)]
	return ok
}

// wrapWriteError attaches a reason to an error from writing to the image's directory.
func wrapWriteError(err error) error {
	if err == nil {
		return nil
	}
	if isBadPath(err) || strings.Contains(err.Error(), "escapes") {
		return reasonError{Malformed, err}
	}
	return reasonError{NotStored, err}
}
