package storage

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

const (
	// watchRetryInterval is the delay before a failed mount table watch is retried.
	watchRetryInterval = 10 * time.Second
	// minScanInterval is the least time between two reads of the table. The scheduler starts no runs more often.
	minScanInterval = time.Second
)

// mountWatch triggers a check when its mounts change. Every pod has mounts, and most of them concern no check.
type mountWatch struct {
	// matters selects further mounts than those that hold paths. It may be nil.
	matters func(mountpoint, fsType string) bool

	mu    sync.Mutex
	paths []string
	// digest is that of the selected lines at the last change, or zero if it is unknown.
	digest uint64
}

// follow sets the resolved paths whose mounts the check needs.
func (m *mountWatch) follow(paths ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Equal(paths, m.paths) {
		m.paths = paths
		m.digest = 0
	}
}

// run calls trigger after a change, until ctx is done.
func (m *mountWatch) run(ctx context.Context, host *hostfs.Root, trigger func()) {
	for ctx.Err() == nil {
		if t, err := hostMountTable(host); err == nil {
			s := &subscriber{mountWatch: m, trigger: trigger}
			if t.selfNamespace {
				s.root = strings.TrimSuffix(host.Path("/"), "/")
			}
			if watches.subscribe(ctx, t.file, s) == nil {
				return // ctx is done
			}
		}
		backoff.Sleep(ctx, watchRetryInterval)
	}
}

// subscriber is a running mountWatch.
type subscriber struct {
	*mountWatch
	trigger func()
	// root is what precedes the host's paths in the table.
	root string
}

func (s *subscriber) selects(mountpoint, fsType string) bool {
	mountpoint = cmp.Or(strings.TrimPrefix(mountpoint, s.root), "/")
	holds := func(path string) bool { return blockdev.IsWithin(path, mountpoint) }
	return slices.ContainsFunc(s.paths, holds) || s.matters != nil && s.matters(mountpoint, fsType)
}

// notifyChanged triggers the subscribers whose lines in a mount table have changed, and all of them if it cannot be read. It does not
// keep the table, which can have thousands of lines.
func notifyChanged(table io.Reader, subscribers []*subscriber) {
	digests := make([]uint64, len(subscribers))
	lines := bufio.NewScanner(table)
	for lines.Scan() {
		mountpoint, fsType := mountpointAndType(lines.Bytes())
		for i, s := range subscribers {
			s.mu.Lock()
			if s.selects(mountpoint, fsType) {
				digests[i] += maphash.Bytes(digestSeed, lines.Bytes())
			}
			s.mu.Unlock()
		}
	}
	for i, s := range subscribers {
		s.mu.Lock()
		changed := lines.Err() != nil || s.digest == 0 || s.digest != digests[i]
		s.digest = digests[i]
		s.mu.Unlock()
		if changed {
			s.trigger()
		}
	}
}

var digestSeed = maphash.MakeSeed()

// mountpointAndType returns two fields of a line in proc_pid_mountinfo(5), for a tenth of the cost of parsing it.
func mountpointAndType(line []byte) (mountpoint, fsType string) {
	var field []byte
	for range 5 {
		field, line, _ = bytes.Cut(line, []byte(" "))
	}
	_, line, _ = bytes.Cut(line, []byte(" - "))
	line, _, _ = bytes.Cut(line, []byte(" "))
	return fstab.Unescape(string(field)), string(line)
}

// watches shares one watch per mount table among all checks, because each watch blocks a thread.
var watches = watchRegistry{byFile: map[string]*watch{}}

type watchRegistry struct {
	mu     sync.Mutex
	byFile map[string]*watch
}

// watch waits for changes to one mount table.
type watch struct {
	subscribers map[*subscriber]bool // guarded by watchRegistry.mu
	stop        *os.File             // closed when the last subscriber leaves
	done        chan struct{}
}

// subscribe follows the table in file. It returns nil when ctx is done, or an error if the
// watch cannot start or stops.
func (s *watchRegistry) subscribe(ctx context.Context, file string, one *subscriber) error {
	s.mu.Lock()
	w := s.byFile[file]
	if w == nil {
		var err error
		if w, err = s.start(file); err != nil {
			s.mu.Unlock()
			return err
		}
		s.byFile[file] = w
	}
	w.subscribers[one] = true
	s.mu.Unlock()
	var err error
	select {
	case <-ctx.Done():
	case <-w.done:
		err = fmt.Errorf("watch mount table %s: watch stopped", file)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(w.subscribers, one)
	if len(w.subscribers) == 0 && s.byFile[file] == w {
		delete(s.byFile, file)
		w.stop.Close()
	}
	return err
}

func (s *watchRegistry) start(file string) (*watch, error) {
	fd, err := unix.Open(file, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("watch mount table %s: %w", file, err)
	}
	release := func() { _ = unix.Close(fd) } // read-only, so the error does not matter
	stopped, stop, err := os.Pipe()
	if err != nil {
		release()
		return nil, err
	}
	w := &watch{subscribers: map[*subscriber]bool{}, stop: stop, done: make(chan struct{})}
	go func() {
		defer close(w.done)
		defer stopped.Close()
		defer release()
		for waitForChange(fd, int(stopped.Fd())) {
			s.notify(w, file)
			time.Sleep(minScanInterval)
		}
	}()
	return w, nil
}

func (s *watchRegistry) notify(w *watch, file string) {
	s.mu.Lock()
	subscribers := slices.Collect(maps.Keys(w.subscribers))
	s.mu.Unlock()
	table, _ := os.Open(file) // reading nil fails too
	defer table.Close()
	notifyChanged(table, subscribers)
}

// waitForChange blocks until the mount table changes. It returns false if the watch was stopped or failed. The kernel
// signals changes with POLLPRI and POLLERR; see proc(5).
func waitForChange(table, stop int) bool {
	for {
		fds := []unix.PollFd{{Fd: int32(table), Events: unix.POLLPRI}, {Fd: int32(stop)}}
		switch _, err := unix.Poll(fds, -1); {
		case err == unix.EINTR:
		case err != nil || fds[1].Revents != 0:
			return false
		default:
			return fds[0].Revents&unix.POLLPRI != 0
		}
	}
}
