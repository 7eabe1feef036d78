package execute

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/packages/step"
)

// spaceBookings has the space that packages are about to take. It is safe for concurrent use.
type spaceBookings struct {
	mu sync.Mutex
	// byPackage has the needs that have passed the check and are not on disk yet, so that the packages behind one drain fit together.
	byPackage map[bookingKey]booking
	// unfit has, by digest, the needs of the images that did not fit. They are not fetched again until these fit.
	unfit map[string][]space.Need
}

type bookingKey struct{ nodeWright, name string }

type booking struct {
	by    *execution
	needs []space.Need
}

func (s *execution) bookingKey() bookingKey { return bookingKey{s.work.NodeWright, s.task.Name} }

// checkSpace returns a *space.Shortage unless the needs fit beside the bookings of other packages. Those must be locked.
func (s *execution) checkSpace(isSmall bool, needs []space.Need) error {
	reserve := space.Reserve{Bytes: s.Reserve, HostRoot: s.Host.Path("/")}
	if isSmall || s.undoes() {
		reserve = reserve.ForFix()
		if _, isInstalled := s.store.Copy(s.work.NodeWright, s.task.Name, s.task.Version); isInstalled {
			reserve.Bytes = 0 // the new directory takes the place of the old one
		}
		return reserve.Check(needs...)
	}
	if s.watched == nil && s.WatchedDirs != nil {
		s.watched = append([]string{}, s.WatchedDirs()...)
	}
	reserve.Watched = s.watched
	for key, other := range s.bookings.byPackage {
		if key != s.bookingKey() && !s.work.Policy().RunOnce { // a repair does not wait for a rollout, which can wait for days
			needs = slices.Concat(needs, other.needs)
		}
	}
	return reserve.Check(needs...)
}

// undoes reports whether the task is an uninstall or a rollback, which may be what cures the node.
func (s *execution) undoes() bool {
	return s.task.Stage == stages.Uninstall || s.work.Rollback || s.store.HasHigherVersion(s.work.NodeWright, s.task.Name, s.task.Version)
}

// imageFits is image.Hooks.Fits.
func (s *execution) imageFits(total, more space.Size) error {
	s.bookings.mu.Lock()
	defer s.bookings.mu.Unlock()
	return s.checkSpace(space.IsSmall(space.Need{Size: total}), []space.Need{{Dir: s.Images.Dir(), Size: more}})
}

// noRoom is the error for needs that do not fit yet.
type noRoom struct {
	error
	check func() error
}

func (e noRoom) Unwrap() error { return e.error }

// HasRoomNow reports whether a pull has failed for lack of space that is free now. It is cheap enough to be polled.
func HasRoomNow(pullErr error) bool {
	lack, is := errors.AsType[noRoom](pullErr)
	return is && lack.check() == nil
}

// requireRoom returns an *image.Failure unless the needs fit.
func (s *execution) requireRoom(needs []space.Need) error {
	check := func() error {
		s.bookings.mu.Lock()
		defer s.bookings.mu.Unlock()
		return s.checkSpace(space.IsSmall(needs...), needs)
	}
	if err := check(); err != nil {
		return s.spaceFailure(noRoom{err, check})
	}
	return nil
}

// stillUnfit returns an *image.Failure if an image that is not in the store did not fit, and still does not.
func (s *execution) stillUnfit(digest string) error {
	if _, stored := s.Images.Get(digest); stored {
		return nil
	}
	s.bookings.mu.Lock()
	needs := s.bookings.unfit[digest]
	s.bookings.mu.Unlock()
	return s.requireRoom(needs)
}

// rejectImage returns the failure for an image of a size whose copies, or itself, did not fit. cause is the error that has shown it.
func (s *execution) rejectImage(digest string, size space.Size, copies []space.Need, cause error) error {
	needs := copies
	if _, stored := s.Images.Get(digest); !stored {
		size.Bytes += size.Bytes / 64 // for the file system's own data, so that the image does not fail again in the same space
		needs = append([]space.Need{{Dir: s.Images.Dir(), Size: size}}, copies...)
		s.bookings.mu.Lock()
		s.bookings.unfit[digest] = needs
		s.bookings.mu.Unlock()
	}
	if err := s.requireRoom(needs); err != nil {
		return err
	}
	return s.spaceFailure(cause)
}

func (s *execution) spaceFailure(err error) *image.Failure {
	ref := s.pkg.Image
	ref.Version = s.task.Version
	f := &image.Failure{Reason: image.NotStored, Image: ref.String(), Err: err}
	if _, isShortage := errors.AsType[*space.Shortage](err); isShortage {
		f.Reason = image.NoSpace
	}
	return f
}

// bookSpace checks that the package's directory and its root_dir fit, and books their space until releaseSpace is called. It also
// returns what they need.
func (s *execution) bookSpace() ([]space.Need, error) {
	from := filepath.Join(s.unpacked.Root, format.ImageDir)
	dir := s.packageDirPath()
	needs := []space.Need{{Dir: dir, Size: missingSpace(from, dir)}}
	if s.task.Stage != stages.Uninstall {
		needs = append(needs, s.rootDirNeeds(from)...)
	}
	s.bookings.mu.Lock()
	defer s.bookings.mu.Unlock()
	err := s.checkSpace(space.IsSmall(needs...), needs)
	if err == nil {
		s.bookings.byPackage[s.bookingKey()] = booking{by: s, needs: needs}
		delete(s.bookings.unfit, s.unpacked.Digest)
	}
	return needs, err
}

func (s *execution) releaseSpace() {
	s.bookings.mu.Lock()
	defer s.bookings.mu.Unlock()
	if s.bookings.byPackage[s.bookingKey()].by == s {
		delete(s.bookings.byPackage, s.bookingKey())
	}
}

// packageDirPath returns the path at which this process can examine the package's directory.
func (s *execution) packageDirPath() string {
	resolved, _ := s.Host.Resolve(s.Dirs(s.work).Copy(s.work.Resource(s.task))) // the copy reports an error
	return s.Host.Path(resolved)
}

// missingSpace returns the size of the entries of a tree that its copy lacks, or has with another length.
func missingSpace(from, to string) space.Size {
	_, absent := os.Lstat(to)
	return space.OfTree(from, func(source string, info fs.FileInfo) space.Size {
		if absent == nil {
			existing, err := os.Lstat(to + strings.TrimPrefix(source, from))
			if err == nil && (info.IsDir() || existing.Size() == info.Size()) {
				return space.Size{}
			}
		}
		return space.OfEntry(info.Mode(), info.Size())
	})
}

// storedSize returns the size of an unpacked image, in which hard links share their file.
func storedSize(root string) space.Size {
	return space.OfTree(root, func(_ string, info fs.FileInfo) space.Size {
		st, _ := info.Sys().(*syscall.Stat_t)
		return space.OfEntry(info.Mode(), info.Size()/int64(max(st.Nlink, 1)))
	})
}

// rootDirNeeds returns the size of the files of a package's root_dir that the host lacks or has with other content, for each file
// system. A replaced file counts in full, because a running program can keep the old one. Links count only if they lead to a file of
// the package.
func (s *execution) rootDirNeeds(packageDir string) []space.Need {
	root, err := os.OpenRoot(packageDir)
	if err != nil {
		return nil
	}
	defer func() { _ = root.Close() }() // opened read-only
	needs := map[uint64]space.Need{}
	_ = fs.WalkDir(root.FS(), format.RootDir, func(source string, _ fs.DirEntry, _ error) error {
		info, statErr := root.Stat(source)
		to, resolveErr := s.Host.Resolve(path.Join("/", strings.TrimPrefix(source, format.RootDir)))
		if statErr != nil || resolveErr != nil || isInstalled(filepath.Join(packageDir, source), info, s.Host.Path(to)) {
			return nil //nolint:nilerr // the copy reports it
		}
		if dir, device, err := space.Locate(s.Host.Path(to)); err == nil {
			need, known := needs[device]
			if !known {
				need = space.Need{Dir: dir, ForRootDir: true}
			}
			need.Size = need.Plus(space.OfEntry(info.Mode(), info.Size()))
			needs[device] = need
		}
		return nil
	})
	return slices.SortedFunc(maps.Values(needs), func(a, b space.Need) int { return strings.Compare(a.Dir, b.Dir) })
}

// isInstalled reports whether the host has a directory, or a file with the same content.
func isInstalled(from string, info fs.FileInfo, to string) bool {
	existing, err := os.Lstat(to)
	if err != nil || info.IsDir() {
		return err == nil
	}
	if !existing.Mode().IsRegular() || existing.Size() != info.Size() {
		return false
	}
	same, _ := step.SameContent(from, to)
	return same
}
