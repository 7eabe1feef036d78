package subprocess

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// tracker holds every running child that Start started.
var tracker childTracker

type childTracker struct {
	// forkMu is read-locked from the fork of a child until it is tracked, and write-locked during a search for orphans.
	// That prevents a new child from being mistaken for an orphan.
	forkMu sync.RWMutex

	mu      sync.Mutex
	running map[int]*Process
	adopts  bool
}

func (k *childTracker) forkAndTrack(p *Process, fork func() (*os.Process, error)) (*os.Process, error) {
	k.forkMu.RLock()
	defer k.forkMu.RUnlock()
	process, err := fork()
	if err != nil {
		return nil, err
	}
	p.Pid = process.Pid
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.running == nil {
		k.running = map[int]*Process{}
	}
	k.running[p.Pid] = p
	return process, nil
}

func (k *childTracker) untrack(p *Process) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.running, p.Pid)
}

func (k *childTracker) has(pid int) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.running[pid] != nil
}

// Adopt makes this process a child subreaper, the parent of all its orphaned descendants. When a command finishes,
// processes that left its process group are then killed and reaped too. Without Adopt, they are reparented to init and
// keep running.
//
// After Adopt, this process must start children only through this package. Any other child is treated as an orphan and
// killed.
func Adopt() error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("become child subreaper: %w", err)
	}
	tracker.mu.Lock()
	defer tracker.mu.Unlock()
	tracker.adopts = true
	return nil
}

// reapOrphans kills and reaps adopted children and their descendants until none is left. It stops early if no new
// orphan has appeared for atMost, and after killTimeout in any case. It skips processes that are still in the session
// of a running command.
func (k *childTracker) reapOrphans(atMost time.Duration) {
	k.mu.Lock()
	adopts := k.adopts
	k.mu.Unlock()
	if !adopts {
		return
	}
	// The kernel may omit entries from a child list while a process exits, so wait for two empty results.
	startedAt, empty, seen := time.Now(), 0, map[int]bool{}
	newest := startedAt
	pauses := backoff.Doubling(time.Millisecond, 20*time.Millisecond)
	for delays := pauses; empty < 2 && time.Since(newest) < atMost && time.Since(startedAt) < killTimeout; {
		killed := k.killOrphans()
		if len(killed) == 0 {
			empty++
			continue
		}
		empty = 0
		for _, pid := range killed {
			if !seen[pid] {
				seen[pid], newest, delays = true, time.Now(), pauses
			}
		}
		time.Sleep(delays.Step())
	}
}

// orphanRounds limits the number of searches for more orphans before the ones found are killed.
const orphanRounds = 50

// killOrphans kills all orphans and returns their PIDs. It first sends SIGSTOP until it finds no new ones. A stopped
// process cannot fork and frees no PID for others, so this catches up with a fork bomb, which SIGKILL alone may not.
func (k *childTracker) killOrphans() []int {
	k.forkMu.Lock()
	defer k.forkMu.Unlock()
	found := orphanSet{self: os.Getpid(), parents: map[int]int{}}
	for range orphanRounds {
		if !found.stop(k.orphans()) {
			break
		}
	}
	for _, pid := range slices.Backward(found.pids) { // children first, because killing a parent reparents them
		found.signal(pid, unix.SIGKILL)
	}
	for _, pid := range children() {
		if found.parents[pid] != 0 {
			_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil)
		}
	}
	return found.pids
}

// orphans returns the children that were not started by Start and are not in the session of one that was.
func (k *childTracker) orphans() []int {
	return slices.DeleteFunc(children(), func(pid int) bool {
		session, err := unix.Getsid(pid)
		return k.has(pid) || err == nil && k.has(session)
	})
}

// orphanSet holds orphans and their descendants, parents before children.
type orphanSet struct {
	self    int
	pids    []int
	parents map[int]int
}

// stop sends SIGSTOP to the orphans and descendants that are not in the set yet, and reports whether there were any.
func (h *orphanSet) stop(orphans []int) (more bool) {
	var todo []int
	add := func(parent int, list []int) {
		for _, pid := range list {
			if _, known := h.parents[pid]; !known {
				h.parents[pid], h.pids, more = parent, append(h.pids, pid), true
				h.signal(pid, unix.SIGSTOP)
			}
			todo = append(todo, pid)
		}
	}
	for add(h.self, orphans); len(todo) > 0; todo = todo[1:] {
		add(todo[0], childrenOf(todo[0]))
	}
	return more
}

// signal sends a signal, guarding against PID reuse. The PID of a direct child cannot be reused until it is reaped. Any
// other PID can, so signal opens a pidfd and then verifies the parent. Kernels before 5.3 have no pidfd, so there the
// process is skipped until it becomes a direct child.
func (h *orphanSet) signal(pid int, signal unix.Signal) {
	if h.parents[pid] == h.self {
		_ = unix.Kill(pid, signal) // fails only if the process has exited
		return
	}
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return
	}
	if now := parentOf(pid); now == h.parents[pid] || now == h.self {
		_ = unix.PidfdSendSignal(process, signal, nil, 0) // fails only if the process has exited
	}
	_ = unix.Close(process) // nothing was written
}

// children lists the children of this process.
func children() []int { return childrenOf(os.Getpid()) }

// childrenOf lists the children of all threads of a process.
func childrenOf(parent int) []int {
	threads := fmt.Sprintf("/proc/%d/task/", parent)
	tasks, err := os.ReadDir(threads)
	if err != nil {
		return nil
	}
	var found []int
	for _, task := range tasks {
		list, err := os.ReadFile(threads + task.Name() + "/children")
		if err != nil {
			if _, gone := os.Stat(threads + task.Name()); gone == nil {
				return childrenByParent(parent)
			}
			continue // the thread exited
		}
		for word := range bytes.FieldsSeq(list) {
			if pid, err := strconv.Atoi(string(word)); err == nil {
				found = append(found, pid)
			}
		}
	}
	return found
}

// childrenByParent reads the parent of every process, for kernels without CONFIG_PROC_CHILDREN.
func childrenByParent(parent int) []int {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil
	}
	var found []int
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil && parentOf(pid) == parent {
			found = append(found, pid)
		}
	}
	return found
}

// parentOf returns the parent's PID, or 0 if the process has exited.
func parentOf(pid int) int {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	// The name in parentheses may contain any character. The state and the parent's PID follow it.
	_, fields, _ := bytes.CutLast(stat, []byte(")"))
	after := bytes.Fields(fields)
	if len(after) < 2 {
		return 0
	}
	parent, _ := strconv.Atoi(string(after[1])) // 0 if it is not a number
	return parent
}
