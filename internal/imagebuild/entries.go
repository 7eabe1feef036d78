package imagebuild

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// epoch is used for every timestamp, so that a digest depends only on the content.
var epoch = time.Unix(0, 0).UTC()

// defaultDirMode is the mode of a directory that has no source of its own.
const defaultDirMode = fs.ModeDir | 0o755

// Entry is a regular file, a directory or a symbolic link to put into a layer.
type Entry struct {
	// Source is the path on this host.
	Source string
	// Path is the clean, absolute path in the layer.
	Path string
	// Mode holds the type and the permissions, including the setuid, setgid and sticky bits.
	Mode fs.FileMode
}

// File returns the entry for a regular file. It follows symbolic links.
func File(source, target string) (Entry, error) {
	info, err := os.Stat(source)
	if err != nil {
		return Entry{}, err
	}
	if !info.Mode().IsRegular() {
		return Entry{}, fmt.Errorf("%s is not a regular file", source)
	}
	return Entry{Source: source, Path: target, Mode: info.Mode()}, nil
}

// Tree returns the entries for a directory and everything in it, parents first. It does not follow links inside the
// directory. The first entry is the directory itself, which always gets the mode 0755. leaveOut lists paths relative to
// source.
func Tree(source, target string, leaveOut ...string) ([]Entry, error) {
	entries := []Entry{{Source: source, Path: target, Mode: defaultDirMode}}
	root := filepath.Clean(source) + "/" // the slash follows a link to a directory, and rejects a file
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == root {
			return err
		}
		relative, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		if slices.Contains(leaveOut, relative) {
			if d.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		info, err := d.Info()
		if err == nil {
			entries = append(entries, Entry{Source: name, Path: path.Join(target, relative), Mode: info.Mode()})
		}
		return err
	})
	return entries, err
}

// Supported reports whether a layer can hold an entry of this type.
func (e Entry) Supported() bool {
	return e.Mode.IsRegular() || e.Mode.IsDir() || e.Mode.Type() == fs.ModeSymlink
}

// WriteTar writes entries as a tar archive. They are sorted by path and owned by root. Missing parent directories are
// added.
func WriteTar(ctx context.Context, w io.Writer, entries []Entry) error {
	entries, err := withParents(entries)
	if err != nil {
		return err
	}
	out := tar.NewWriter(cancelableWriter{ctx, w})
	for _, e := range entries {
		if err := e.write(out); err != nil {
			return fmt.Errorf("add %s: %w", e.Path, err)
		}
	}
	return out.Close()
}

// withParents returns the entries and all their parent directories except the root, sorted by path.
func withParents(entries []Entry) ([]Entry, error) {
	byPath := map[string]Entry{}
	for _, e := range entries {
		if other, found := byPath[e.Path]; found {
			if !e.Mode.IsDir() || !other.Mode.IsDir() {
				return nil, fmt.Errorf("%s is given twice", e.Path)
			}
			e.Mode &= other.Mode // merged directories get the narrower mode
		}
		byPath[e.Path] = e
	}
	for _, e := range entries {
		for dir := path.Dir(e.Path); dir != "/"; dir = path.Dir(dir) {
			if parent, found := byPath[dir]; !found {
				byPath[dir] = Entry{Path: dir, Mode: defaultDirMode}
			} else if !parent.Mode.IsDir() {
				return nil, fmt.Errorf("%s is both a file and a directory", dir)
			}
		}
	}
	delete(byPath, "/")
	return slices.SortedFunc(maps.Values(byPath), func(a, b Entry) int { return strings.Compare(a.Path, b.Path) }), nil
}

func (e Entry) write(out *tar.Writer) (err error) {
	h := &tar.Header{Name: e.Path[1:], Mode: unixMode(e.Mode), ModTime: epoch}
	switch {
	case !e.Supported():
		return fmt.Errorf("%s is not a regular file, a directory or a symbolic link", e.Source)
	case e.Mode.IsRegular():
		return writeRegular(out, h, e.Source)
	case e.Mode.IsDir():
		h.Typeflag, h.Name = tar.TypeDir, h.Name+"/"
	default:
		h.Typeflag = tar.TypeSymlink
		if h.Linkname, err = os.Readlink(e.Source); err != nil {
			return err
		}
	}
	return out.WriteHeader(h)
}

func writeRegular(out *tar.Writer, h *tar.Header, source string) error {
	in, err := os.Open(source)
	if err != nil {
		return err
	}
	defer in.Close()
	info, err := in.Stat()
	if err != nil {
		return err
	}
	h.Typeflag, h.Size = tar.TypeReg, info.Size()
	if err := out.WriteHeader(h); err != nil {
		return err
	}
	n, err := io.Copy(out, in)
	if errors.Is(err, tar.ErrWriteTooLong) || err == nil && n != h.Size {
		return fmt.Errorf("%s changed while it was read", source)
	}
	return err
}

// unixMode returns the mode as chmod(2) takes it.
func unixMode(mode fs.FileMode) int64 {
	bits := int64(mode.Perm())
	for flag, bit := range map[fs.FileMode]int64{fs.ModeSetuid: 0o4000, fs.ModeSetgid: 0o2000, fs.ModeSticky: 0o1000} {
		if mode&flag != 0 {
			bits |= bit
		}
	}
	return bits
}

// cancelableWriter fails once its context is done.
type cancelableWriter struct {
	ctx context.Context
	io.Writer
}

func (w cancelableWriter) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.Writer.Write(p)
}
