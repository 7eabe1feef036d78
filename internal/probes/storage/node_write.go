package storage

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// writeState is how a filesystem responds to writes.
type writeState int

const (
	// pending means that the first test has not finished yet.
	pending writeState = iota
	writable
	full
	// starved means that writes lack space that the filesystem shows as free, so the kubelet does nothing.
	starved
	// readFailed means that the test's file could not be read back, which makes the filesystem dead after readFailureLimit.
	readFailed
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

const (
	// writeHangLimit is how long a write may take. It is longer than the kernel needs to disable a dead disk, and than a busy
	// disk needs to commit its journal.
	writeHangLimit = 5 * time.Minute
	// readFailureLimit is how long reads may fail. Unlike a failed write, a failed read leaves the filesystem working.
	readFailureLimit = 30 * time.Second
	// rereadDelay spaces the tests after a failed read, each of which makes the kernel log an error that triggers a run.
	rereadDelay = 10 * time.Second
)

// tester tests mounts in the background, with at most one test on each.
type tester struct {
	env probes.Env
	// write is tryWriting, except in tests.
	write    func(env probes.Env, dir string) (writeState, error)
	attempts map[string]*attempt
}

// attempt is a test that has started.
type attempt struct {
	started time.Time
	done    chan struct{}
	// result is set before done is closed. earlier is that of the attempt before.
	result, earlier testResult
	// readsFailSince is the start of the first of the attempts up to this one that all failed to read, or zero. It is set like result.
	readsFailSince time.Time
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
	keyOf := func(m ownMount) string { return blockdev.NumberOf(m.Info) + m.Mountpoint }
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

// start starts a test, unless the last one, which may be nil, is still running or has just failed to read.
func (t *tester) start(m ownMount, last *attempt, known []blockdev.Disk) *attempt {
	a := &attempt{started: time.Now(), done: make(chan struct{})}
	failingSince := a.started
	if last != nil {
		if !last.isDone() || !last.readsFailSince.IsZero() && time.Since(last.started) < rereadDelay {
			return last
		}
		a.earlier = last.result
		failingSince = cmp.Or(last.readsFailSince, failingSince)
	}
	go func() {
		defer close(a.done)
		a.result = t.testWrites(m)
		if a.result.state == readFailed {
			a.readsFailSince = failingSince
			if a.started.Sub(failingSince) >= readFailureLimit || m.hasFailed {
				a.result.state = dead
			}
		}
		a.result.disks = blockdev.Under(t.env.Host, m.Info, known)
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
	switch state, err := t.write(t.env, t.env.Host.Path(m.Mountpoint)); state {
	case dead:
		return testResult{state: dead, detail: fmt.Sprintf("rejects writes: %v", cause(err))}
	case readFailed:
		return testResult{state: readFailed, detail: fmt.Sprintf("fails reads: %v", cause(err))}
	case starved:
		return testResult{state: starved, detail: starvedDetail}
	case untested:
		return testResult{state: untested, detail: fmt.Sprintf("cannot be tested: %v", cause(err))}
	case full:
		return testResult{state: full, detail: "has no space or inodes left"}
	}
	return testResult{state: writable}
}
