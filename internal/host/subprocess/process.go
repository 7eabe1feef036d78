package subprocess

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// killGrace is how long to wait for a killed process before checking its state. In uninterruptible sleep, it counts
	// as stuck. Otherwise it may only be waiting for a CPU.
	killGrace = 500 * time.Millisecond
	// killTimeout is the time after which a killed process counts as stuck in any state.
	killTimeout = 10 * time.Second
)

// Process is a running child that leads a new session and process group.
type Process struct {
	Pid int

	done  chan struct{}
	state *os.ProcessState // set before done is closed

	mu     sync.Mutex
	reaped bool // the PID may have been reused
}

// ErrNoProcess means that the kernel could not create a process or thread, because the cgroup or the host is at its
// limit (EAGAIN from clone(2)).
var ErrNoProcess = errors.New("cannot create a process or thread: the PID limit is reached")

// Start runs this process's executable as a child, under a name that is handled by RunIfInvokedAs. files become its
// file descriptors 0, 1, 2 and so on, and it gets no others. env is its whole environment.
//
// The child is killed when this process dies for any reason. When the child exits, the rest of its process group is
// killed. The error wraps ErrNoProcess if the PID limit is reached.
func Start(name string, args, env []string, files ...*os.File) (*Process, error) {
	p := &Process{done: make(chan struct{})}
	started := make(chan error)
	go func() {
		process, err := tracker.forkAndTrack(p, func() (*os.Process, error) {
			// The kernel sends the parent death signal when the forking thread exits, not the process. So the thread
			// stays locked for the child's lifetime. It has to wait for the child anyway.
			runtime.LockOSThread()
			return os.StartProcess(self, append([]string{name}, args...), &os.ProcAttr{
				Dir: "/", Env: env, Files: files,
				Sys: &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL},
			})
		})
		defer runtime.UnlockOSThread()
		started <- err
		if err == nil {
			p.wait(process)
		}
	}()
	err := <-started
	switch {
	case errors.Is(err, unix.EAGAIN):
		return nil, fmt.Errorf("start child process: %w", ErrNoProcess)
	case err != nil:
		return nil, fmt.Errorf("start child process: %w", err)
	}
	return p, nil
}

// wait returns when the process has exited and its group was killed. It kills the group before reaping the leader,
// because the group ID cannot be reused until then.
func (p *Process) wait(process *os.Process) {
	for {
		err := unix.Waitid(unix.P_PID, p.Pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			break
		}
	}
	p.Kill()
	p.mu.Lock()
	p.state, _ = process.Wait() // fails only if the process is not a child or was already reaped
	p.reaped = true
	p.mu.Unlock()
	tracker.untrack(p)
	close(p.done)
}

// Done returns a channel that is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Kill sends SIGKILL to the process group. It does not wait, and does nothing after the process was reaped.
func (p *Process) Kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.reaped {
		_ = unix.Kill(-p.Pid, unix.SIGKILL) // ESRCH means that they already exited
	}
}

// KillAndWait kills the process group and reports whether the process has exited. If not, it is stuck in the kernel,
// and Done is closed when it exits.
func (p *Process) KillAndWait() (gone bool) {
	p.Kill()
	for waited := time.Duration(0); waited < killTimeout; waited += killGrace {
		select {
		case <-p.Done():
			return true
		case <-time.After(killGrace):
			if p.Uninterruptible() {
				return false
			}
		}
	}
	return false
}

// ExitDescription describes how the process exited, such as "exit status 2" or "signal: killed". Call it only after
// Done is closed.
func (p *Process) ExitDescription() string { return p.state.String() }

// Uninterruptible reports whether a thread of the process is in uninterruptible sleep (state D in proc(5)).
func (p *Process) Uninterruptible() bool {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", p.Pid))
	if err != nil {
		return false
	}
	for _, t := range threads {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/stat", p.Pid, t.Name()))
		// The name in parentheses may contain any character. The state follows it.
		if _, fields, _ := bytes.CutLast(stat, []byte(")")); err == nil && bytes.HasPrefix(fields, []byte(" D")) {
			return true
		}
	}
	return false
}
