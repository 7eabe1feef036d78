package storage

import (
	"context"
	"errors"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/fsworker/server"
)

// minFreeBytes is the free space below which a filesystem is full. Not every filesystem gives out its last blocks.
const minFreeBytes = 1 << 20

const starvedDetail = "shows free space, but its disk or thin pool has none"

// panicsForHungTasks reports whether a write could stop the host. One to a frozen filesystem blocks until that is thawed, and nothing
// shows beforehand that it would.
func panicsForHungTasks(host *hostfs.Root) bool {
	setting, err := readSysfs(host, "/proc/sys/kernel/hung_task_panic")
	return err == nil && setting != "0"
}

// tryWriting tests the filesystem of a directory. If the directory is read-only for this process, it writes to the state directory,
// provided that this is on the same filesystem. Where it may not write, it only syncs the directory, which finds fewer faults.
func tryWriting(env probes.Env, dir string) (writeState, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return stateAfter(err), err
	}
	isReadOnly := st.Flags&unix.ST_RDONLY != 0
	if env.Files == nil || panicsForHungTasks(env.Host) || isReadOnly && !isSameFilesystem(dir, env.StateDir) {
		return syncOnly(dir, st)
	}
	if isReadOnly {
		dir = env.StateDir
	}
	err := env.Files.WriteCheck(context.Background(), dir)
	switch failed := pathError(err); {
	case err == nil:
		return stateOfSpace(st), nil
	case failed == nil || failed.Path != dir: // the prober could not start
		return syncOnly(dir, st)
	case failed.Op == server.CreateStep && isAny(err, unix.EACCES, unix.EPERM, unix.ENOTDIR, unix.EINVAL, unix.ENOSYS):
		return syncOnly(dir, st)
	case failed.Op == server.ReadStep && stateAfter(err) == dead:
		return readFailed, err
	case errors.Is(err, unix.ENOSPC) && showsFreeSpace(st):
		return starved, err
	}
	return stateAfter(err), err
}

// showsFreeSpace reports whether a twentieth of the space and of the inodes is free. With less, a filesystem may be full.
func showsFreeSpace(st unix.Statfs_t) bool {
	return st.Bavail > st.Blocks/20 && (st.Files == 0 || st.Ffree > st.Files/20)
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
