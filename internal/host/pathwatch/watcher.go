package pathwatch

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fsnotify/fsnotify"
	"golang.org/x/sys/unix"
)

// dirWatcher watches the directories that determine what the paths resolve to: those that contain a file or a link on
// the way to it, or else the nearest existing directory. It does not watch the files, because they are more often
// replaced than modified: by editors, and by the kubelet, which swaps the directory that a ConfigMap's files link to.
type dirWatcher struct {
	Options
	watcher *fsnotify.Watcher // nil if inotify is unavailable
	warned  bool              // the inotify failure was logged
	// entries are the absolute paths of the files, the links, and the missing path elements.
	entries []string
	// resolvedDir is Dir with links resolved. It is empty while Dir does not exist.
	resolvedDir string
	// watched maps each watched directory to its identity at the time the watch was added.
	watched map[string]os.FileInfo
}

func newDirWatcher(o Options) *dirWatcher {
	return &dirWatcher{Options: o, watched: map[string]os.FileInfo{}}
}

// AnyFile is a placeholder for the name of any file in a directory.
const AnyFile = "*"

// resolvePaths recomputes entries and resolvedDir.
func (f *dirWatcher) resolvePaths() {
	f.entries, f.resolvedDir = nil, ""
	for _, file := range f.Files() {
		f.entries = append(f.entries, entriesOf(f.Root, absolute(file))...)
	}
	if f.Dir == "" {
		return
	}
	way := entriesOf(f.Root, filepath.Join(absolute(f.Dir), AnyFile))
	if last := way[len(way)-1]; filepath.Base(last) == AnyFile {
		f.resolvedDir = filepath.Dir(last)
	}
	f.entries = append(f.entries, way...)
}

func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}

// refresh updates the watches. Call it before reading the files, or a change in between is missed. It returns false if
// the watches cannot be set, in which case the caller must poll.
func (f *dirWatcher) refresh() bool {
	const rounds = 10 // if a path keeps changing, the existing watches report that
	for range rounds {
		before := f.entries
		f.resolvePaths()
		if err := f.watchAll(); err != nil {
			f.dropWatches(err)
			return false
		}
		if slices.Equal(before, f.entries) {
			break
		}
	}
	f.warned = false
	return true
}

func (f *dirWatcher) watchAll() error {
	if f.watcher == nil {
		watcher, err := fsnotify.NewWatcher()
		if err != nil {
			return err
		}
		f.watcher = watcher
	}
	wanted := map[string]bool{}
	for _, entry := range f.entries {
		wanted[filepath.Dir(entry)] = true
	}
	for dir := range f.watched {
		if !wanted[dir] {
			f.unwatch(dir)
		}
	}
	for dir := range wanted {
		if err := f.watch(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// watch adds a watch, unless the directory is already watched and was not replaced.
func (f *dirWatcher) watch(dir string) error {
	is, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if was := f.watched[dir]; was != nil && os.SameFile(was, is) {
		return nil
	}
	f.unwatch(dir)
	if err := f.watcher.Add(dir); err != nil {
		return err
	}
	f.watched[dir] = is
	return nil
}

func (f *dirWatcher) unwatch(dir string) {
	delete(f.watched, dir)
	_ = f.watcher.Remove(dir) // fails for a deleted directory, whose watch is already gone
}

// isRelevant reports whether an event may change the target or the content of a watched path.
func (f *dirWatcher) isRelevant(event fsnotify.Event) bool {
	if f.watched[event.Name] == nil {
		dir, name := filepath.Split(event.Name)
		if f.resolvedDir != "" && filepath.Clean(dir) == f.resolvedDir {
			return slices.Contains(f.entries, event.Name) || f.Match(name)
		}
		return slices.Contains(f.entries, event.Name) || slices.Contains(f.entries, dir+AnyFile)
	}
	if event.Has(fsnotify.Remove) || event.Has(fsnotify.Rename) {
		f.unwatch(event.Name)
	}
	return true
}

func (f *dirWatcher) events() <-chan fsnotify.Event {
	if f.watcher == nil {
		return nil
	}
	return f.watcher.Events
}

func (f *dirWatcher) errors() <-chan error {
	if f.watcher == nil {
		return nil
	}
	return f.watcher.Errors
}

// errWatcherClosed means that the inotify instance was closed.
var errWatcherClosed = errors.New("inotify watcher closed")

// dropWatches removes all watches until the next refresh.
func (f *dirWatcher) dropWatches(err error) {
	f.close()
	f.watcher, f.watched, f.entries = nil, map[string]os.FileInfo{}, nil
	if !f.warned {
		f.Log.Warn("cannot watch "+f.Description+", polling instead", "file", f.Path, "every", f.PollInterval.String(), "error", err)
	}
	f.warned = true
}

func (f *dirWatcher) close() {
	if f.watcher != nil {
		_ = f.watcher.Close() // there is no data to lose
	}
}

// entriesOf resolves a path. It returns the links on the way, followed by the file or the first missing element.
func entriesOf(root, path string) []string {
	const maxLinks = 40 // the kernel's limit
	var entries []string
	root = filepath.Join("/", root)
	at, rest := root, pathNames(strings.TrimPrefix(path, root))
	for links := 0; len(rest) > 0 && links <= maxLinks; {
		name := rest[0]
		rest = rest[1:]
		if name == ".." {
			if at != root {
				at = filepath.Dir(at)
			}
			continue
		}
		entry := filepath.Join(at, name)
		is, err := os.Lstat(entry)
		if err != nil {
			return append(entries, entry)
		}
		if is.Mode()&fs.ModeSymlink == 0 {
			if at = entry; len(rest) == 0 {
				entries = append(entries, entry)
			}
			continue
		}
		links++
		entries = append(entries, entry)
		target, err := os.Readlink(entry)
		if err != nil {
			return entries
		}
		if filepath.IsAbs(target) {
			at = root
		}
		rest = append(pathNames(target), rest...)
	}
	return entries
}

// pathNames splits a path into its elements.
func pathNames(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(name string) bool { return name == "" || name == "." })
}

// BeingWritten reports whether a process has the file open for writing, which the kernel shows by denying a read lease.
// It returns false if that cannot be determined. A file that is written in place is incomplete until it is closed.
func BeingWritten(path string) bool {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK); err != nil {
		return errors.Is(err, unix.EAGAIN)
	}
	_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	return err != nil
}
