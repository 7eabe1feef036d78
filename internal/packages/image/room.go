package image

import (
	"archive/tar"
	"errors"
	"hash/maphash"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/space"
)

const (
	// uncheckedBytes and uncheckedFiles are how much the unpacker writes without a check of the free space.
	uncheckedBytes = 1 << 20
	uncheckedFiles = 256
	// recheckInterval is the number of bytes after which it checks again within a file, because other programs write too.
	recheckInterval = 64 << 20
)

// TooLittleSpace is the cause of a Failure for an image that Hooks.Fits has rejected.
type TooLittleSpace struct {
	// Image is the size of the unpacked image, and Package that of the package in it. They can be too low if the image was not read to
	// its end.
	Image, Package space.Size
	err            error
}

func (e *TooLittleSpace) Error() string { return e.err.Error() }
func (e *TooLittleSpace) Unwrap() error { return e.err }

// room measures an image while it is unpacked. After the first entry that does not fit, the rest is only measured, so that the
// error can name all space that is missing.
type room struct {
	dir  string
	fits func(total, more space.Size) error
	// packageDir is where the package is in the archives.
	packageDir string

	measured  TooLittleSpace
	unchecked space.Size
	// large has the sizes of large files by the hash of their name, because a later layer can replace them.
	large map[uint64]space.Size
	seed  maphash.Seed
}

func newRoom(dir string, image *Image, hooks Hooks) *room {
	r := &room{dir: dir, fits: hooks.Fits, packageDir: format.ImageDir + "/", large: map[uint64]space.Size{}, seed: maphash.MakeSeed()}
	if image.artifact != nil {
		r.packageDir = "/"
	}
	return r
}

// admit counts an entry, and reports whether it may be written.
func (r *room) admit(h *tar.Header) bool {
	name, size := path.Clean("/"+h.Name), space.OfEntry(h.FileInfo().Mode(), h.Size)
	growth := size
	if size.Bytes >= uncheckedBytes {
		key := maphash.String(r.seed, name)
		growth = space.Size{Bytes: size.Bytes - r.large[key].Bytes, Files: size.Files - r.large[key].Files}
		r.large[key] = size
	}
	r.measured.Image = r.measured.Image.Plus(growth)
	if strings.HasPrefix(name, r.packageDir) {
		r.measured.Package = r.measured.Package.Plus(growth)
	}
	if r.unchecked = r.unchecked.Plus(size); r.unchecked.Bytes < uncheckedBytes && r.unchecked.Files < uncheckedFiles {
		return r.measured.err == nil
	}
	r.unchecked = space.Size{}
	return r.has(size)
}

// has reports whether more may be written. If not, it frees what was written at once.
func (r *room) has(more space.Size) bool {
	if r.measured.err == nil && r.fits != nil {
		if r.measured.err = r.fits(r.measured.Image, more); r.measured.err != nil {
			_ = os.RemoveAll(r.dir) // the store tries again
		}
	}
	return r.measured.err == nil
}

// result returns the error of an unpack that has ended with err. A fault of the image takes precedence over the lack of space.
func (r *room) result(err error) error {
	if r.measured.err == nil || err != nil && slices.Contains(imageReasons, reasonOf(err)) {
		return err
	}
	if _, isShortage := errors.AsType[*space.Shortage](r.measured.err); !isShortage {
		return reasonError{NotStored, r.measured.err}
	}
	return &r.measured
}
