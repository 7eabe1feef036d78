package subprocess

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// DefaultOutput is the default number of bytes captured from each output stream.
	DefaultOutput = 4 << 10
	// OutputLimit is the number of bytes that a command may write to both streams together before it is killed.
	OutputLimit = 1 << 20
	// orphanGrace limits the cleanup of processes that left their group, counted from when the last new one appeared.
	// killTimeout is the overall limit.
	orphanGrace = time.Second
	// drainTimeout is how long to keep reading a pipe that an unkillable process holds open.
	drainTimeout = 100 * time.Millisecond
)

// Environment is the base environment of every command. The agent's environment is not inherited, because it may
// contain secrets.
var Environment = []string{
	"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
	"HOME=/",
	"LANG=C.UTF-8",
}

// Spec is a command to run.
type Spec struct {
	// Key identifies the command's purpose. While an unkillable process with the same key exists, no second one is
	// started. An empty key disables this check.
	Key string
	// Argv is the command and its arguments. A command without a slash is searched for in PATH. No shell is involved.
	Argv []string
	// Env holds NAME=value entries in addition to Environment. For duplicate names, the last entry wins.
	Env []string
	// OnlyEnv leaves out Environment.
	OnlyEnv bool
	// Dir is the working directory. It defaults to "/".
	Dir string
	// Root is the root directory of the command, which Argv and Dir are relative to. Any other than "/" needs
	// CAP_SYS_CHROOT. It defaults to that of this process.
	Root string
	// Stdin is the command's standard input.
	Stdin []byte
	// Output is the number of bytes captured from each stream, starting at the first non-blank character. The rest is
	// discarded. Zero means DefaultOutput.
	Output int
	// Stdout, if set, receives all standard output as it arrives. That output is not captured in Outcome and does not
	// count toward OutputLimit. Write errors are ignored. A slow writer can block the command indefinitely.
	Stdout io.Writer
}

func (s Spec) dir() string {
	if s.Dir == "" {
		return "/"
	}
	return path.Clean(s.Dir)
}

// environment returns the environment without duplicate names, because binaries differ in which duplicate they use.
func (s Spec) environment() []string {
	lists := [][]string{s.Env}
	if !s.OnlyEnv {
		lists = append(lists, Environment)
	}
	env := []string{} // nil would select the environment of this process
	seen := map[string]bool{}
	for _, list := range lists {
		for _, entry := range slices.Backward(list) {
			if name, _, _ := strings.Cut(entry, "="); !seen[name] {
				seen[name], env = true, append(env, entry)
			}
		}
	}
	return env
}

// Outcome is the result of running a command.
type Outcome struct {
	// Err is set if the command was not executed. It wraps an *fs.PathError (for example with ENOENT, EACCES or ENOEXEC)
	// if the command is the cause. Any other error, such as ErrNoProcess, means that no process could be started.
	Err error
	// Exit is the exit status, or -1 if the command was killed by a signal or has not exited.
	Exit int
	// Signal is the signal that killed the command, or 0. SIGKILL without TimedOut or Flooded came from elsewhere,
	// usually the OOM killer.
	Signal syscall.Signal
	// TimedOut is true if the command was killed because the context was done.
	TimedOut bool
	// Flooded is true if the command was killed for writing more than OutputLimit.
	Flooded bool
	// Hung is true if this command, or an earlier one with the same key, was killed but is stuck in the kernel.
	Hung bool
	// Stdout and Stderr hold the start of the output, without leading blanks.
	Stdout, Stderr []byte
}

// Run runs a command until it exits or ctx is done, and then sends SIGKILL to its process group. It does not wait for
// background processes, which are killed too.
//
// Unless the host is overloaded, Run returns within half a second after ctx is done, and within two seconds at most. If
// processes keep forking outside the group, it can take up to ten seconds.
func Run(ctx context.Context, s Spec) Outcome {
	if len(s.Argv) == 0 {
		return Outcome{Err: errors.New("no command"), Exit: -1}
	}
	if stuck.has(s.Key) {
		return Outcome{Exit: -1, Hung: true}
	}
	if err := ctx.Err(); err != nil {
		return Outcome{Exit: -1, TimedOut: true}
	}
	p, out, err := start(s)
	if err != nil {
		return Outcome{Err: err, Exit: -1}
	}
	o := Outcome{Exit: -1}
	select {
	case <-p.Done():
	case <-ctx.Done():
		o.TimedOut = true
	case <-out.flooded:
		o.Flooded = true
	}
	if !p.KillAndWait() {
		stuck.add(s.Key, p)
		o.Hung = true
	}
	tracker.reapOrphans(orphanGrace)
	out.finish(!o.Hung)
	o.Stdout, o.Stderr = out.stdout.captured, out.stderr.captured
	if o.Hung {
		return o
	}
	status, _ := p.state.Sys().(syscall.WaitStatus)
	switch {
	case status.Exited():
		o.Exit = status.ExitStatus()
		o.Err = readFailure(o.Exit, string(out.report.captured), s)
	case status.Signaled():
		o.Signal = status.Signal()
	}
	if o.Exit >= 0 {
		o.TimedOut, o.Flooded = false, false // the command exited just before it was killed
	}
	return o
}

// stuck holds the processes that could not be killed.
var stuck = stuckProcesses{byKey: map[string]*Process{}}

type stuckProcesses struct {
	mu    sync.Mutex
	byKey map[string]*Process
}

func (s *stuckProcesses) add(key string, p *Process) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if key != "" {
		s.byKey[key] = p
	}
}

func (s *stuckProcesses) has(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.byKey[key]
	if p == nil {
		return false
	}
	select {
	case <-p.Done():
		delete(s.byKey, key)
		return false
	default:
		return true
	}
}
