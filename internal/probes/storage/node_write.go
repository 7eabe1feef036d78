package storage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// writeState is how a filesystem responds to writes.
type writeState int

const (
	// pending means that the first test has not finished yet.
	pending writeState = iota
	writable
	full
	hanging
	dead
	// untested means that the test has failed on the agent's side.
	untested
)

// testResult is what a test has found on a mount.
type testResult struct {
	state writeState
	// detail explains a state other than writable.
	detail string
	disks  []blockdev.Member
}

// writeHangLimit is how long a write may take. It is longer than the kernel needs to disable a dead disk, and than a busy
// disk needs to commit its journal.
const writeHangLimit = 5 * time.Minute

// tester tests mounts in the background, with at most one test on each. It does not use the prober child process, which
// would not fit into the agent's memory budget on every host.
type tester struct {
	host     *hostfs.Root
	stateDir string
	// write is tryWriting, except in tests.
	write func(dir, alias string) (writeState, error)
	// maxAge is how long a passing test need not be repeated.
	maxAge   time.Duration
	attempts map[string]*attempt
}

// attempt is a test that has started.
type attempt struct {
	started time.Time
	done    chan struct{}
	// result is set before done is closed. earlier is that of the attempt before.
	result, earlier testResult
}

func (a *attempt) isDone() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// test returns the mounts with their results. It waits for half of the run's time. A slower test counts in the next run.
func (t *tester) test(ctx context.Context, mounts []ownMount, known []inventory.Filesystem) []ownMount {
	var disks []blockdev.Disk
	for _, f := range known {
		for _, d := range f.Disks {
			disks = append(disks, d.Disk)
		}
	}
	keyOf := func(m ownMount) string { return deviceOf(m.Info) + m.Mountpoint }
	attempts := map[string]*attempt{}
	for _, m := range mounts {
		attempts[keyOf(m)] = t.start(m, t.attempts[keyOf(m)], disks)
	}
	t.attempts = attempts
	if deadline, has := ctx.Deadline(); has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	for i, m := range mounts {
		mounts[i].testResult = attempts[keyOf(m)].await(ctx)
	}
	return mounts
}

// start starts a test, unless the last one, which may be nil, is still running or has just passed.
func (t *tester) start(m ownMount, last *attempt, known []blockdev.Disk) *attempt {
	a := &attempt{started: time.Now(), done: make(chan struct{})}
	if last != nil {
		if !last.isDone() || last.result.state == writable && m.readOnly == "" && time.Since(last.started) < t.maxAge {
			return last
		}
		a.earlier = last.result
	}
	go func() {
		defer close(a.done)
		a.result = t.testWrites(m)
		a.result.disks = blockdev.Under(t.host, m.Info, known)
	}()
	return a
}

func (a *attempt) await(ctx context.Context) testResult {
	select {
	case <-a.done:
	case <-ctx.Done():
	}
	switch {
	case a.isDone():
		return a.result
	case time.Since(a.started) >= writeHangLimit && a.earlier.state != dead:
		return testResult{state: hanging, detail: "has not finished a write for five minutes", disks: a.earlier.disks}
	}
	return a.earlier
}

func (t *tester) testWrites(m ownMount) testResult {
	if m.readOnly != "" {
		return testResult{state: dead, detail: "is mounted with the option " + m.readOnly}
	}
	switch state, err := t.write(t.host.Path(m.Mountpoint), t.stateDir); state {
	case dead:
		return testResult{state: dead, detail: fmt.Sprintf("rejects writes: %v", cause(err))}
	case untested:
		return testResult{state: untested, detail: fmt.Sprintf("cannot be tested: %v", cause(err))}
	case full:
		return testResult{state: full, detail: "has no space or inodes left"}
	}
	return testResult{state: writable}
}

// minFreeBytes is the free space below which a filesystem is full. Not every filesystem gives out its last blocks.
const minFreeBytes = 1 << 20

// tryWriting tests the filesystem of a directory. If the directory is read-only for this process, it writes to alias, provided
// that this is on the same filesystem. Where it may not write, it only syncs the directory, which finds fewer faults.
func tryWriting(dir, alias string) (writeState, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return stateAfter(err), err
	}
	if st.Flags&unix.ST_RDONLY != 0 && isSameFilesystem(dir, alias) {
		dir = alias
	} else if st.Flags&unix.ST_RDONLY != 0 {
		return syncOnly(dir, st)
	}
	file, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
	switch {
	case isAny(err, unix.EACCES, unix.EPERM, unix.EOPNOTSUPP, unix.EISDIR, unix.ENOTDIR, unix.EINVAL, unix.ENOSYS):
		return syncOnly(dir, st)
	case err != nil:
		return stateAfter(err), err
	}
	defer file.Close()
	if _, err = file.Write(make([]byte, 4096)); err == nil {
		err = file.Sync()
	}
	if err != nil {
		return stateAfter(err), err
	}
	return stateOfSpace(st), nil
}

func syncOnly(dir string, st unix.Statfs_t) (writeState, error) {
	file, err := os.Open(dir)
	if err == nil {
		defer file.Close()
		err = file.Sync()
	}
	if err != nil && !isAny(err, unix.EACCES, unix.EPERM, unix.EINVAL) {
		return stateAfter(err), err
	}
	return stateOfSpace(st), nil
}

// stateAfter blames the filesystem for every error that is neither a lack of space nor a problem of this process.
func stateAfter(err error) writeState {
	switch {
	case isAny(err, unix.ENOSPC, unix.EDQUOT):
		return full
	case isAny(err, unix.EMFILE, unix.ENFILE, unix.ENOMEM, unix.ENOENT, unix.EACCES, unix.EPERM, unix.EINTR, unix.EAGAIN, unix.EFBIG, unix.EINVAL, unix.ENOSYS):
		return untested
	}
	return dead
}

// stateOfSpace counts the blocks that are reserved for root as free.
func stateOfSpace(st unix.Statfs_t) writeState {
	size := uint64(st.Bsize)
	lacksSpace := saturatingMul(st.Blocks, size) > minFreeBytes && saturatingMul(st.Bfree, size) < minFreeBytes
	if lacksSpace || st.Files > 0 && st.Ffree == 0 {
		return full
	}
	return writable
}

func isSameFilesystem(dir, other string) bool {
	var a, b unix.Stat_t
	var st unix.Statfs_t
	found := unix.Stat(dir, &a) == nil && unix.Stat(other, &b) == nil && unix.Statfs(other, &st) == nil
	return found && a.Dev == b.Dev && st.Flags&unix.ST_RDONLY == 0
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
