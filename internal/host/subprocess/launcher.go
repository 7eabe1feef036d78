package subprocess

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/script"
)

// launcherName is argv[0] of the process that executes a command.
const launcherName = "fettle-command"

// reportFD is the file descriptor on which the launcher reports a failure. A successful execve closes it.
const reportFD = 3

func init() { RunIfInvokedAs(launcherName, runLauncher) }

// runLauncher executes a command. Its arguments are the working directory, the command and the command's arguments. It
// returns only on failure.
func runLauncher() int {
	// This includes descriptors that the agent inherited. Kernels before 5.11 do not support the flag.
	if unix.CloseRange(reportFD, math.MaxInt32, unix.CLOSE_RANGE_CLOEXEC) != nil {
		syscall.CloseOnExec(reportFD)
	}
	report := os.NewFile(reportFD, "report")
	_, _ = io.WriteString(report, startedMarker) // fails only if the parent has stopped reading
	RaiseOOMScore()
	dir, argv := os.Args[1], os.Args[2:]
	failed := execFailure{Op: opEnter, Errno: errnoOf(os.Chdir(dir))}
	if failed.Errno == 0 {
		failed = execute(argv, script.View{Dir: dir, Path: os.Getenv("PATH")}, report)
	}
	failed.write(report)
	return 127
}

// execute replaces this process with a command, or returns why it could not. It reports a flawed script in advance,
// because execve succeeds if env or the interpreter is what rejects the script.
func execute(argv []string, view script.View, report io.Writer) execFailure {
	path, err := exec.LookPath(argv[0])
	if err != nil {
		return execFailure{Op: opExecute, Errno: errnoOf(err)}
	}
	if flaw := view.Explain(path, nil); flaw != nil {
		execFailure{Op: opInterpret, Errno: syscall.ENOEXEC, Cause: flaw.Error()}.write(report)
	}
	err = syscall.Exec(path, argv, os.Environ())
	failed := execFailure{Op: opExecute, Errno: errnoOf(err)}
	if flaw := view.Explain(path, err); flaw != nil {
		failed.Cause = flaw.Error()
	}
	return failed
}

// startedMarker is the start of every report. If it is missing, the launcher died before it ran, because the Go runtime
// could not create its initial threads.
const startedMarker = "begun "

const (
	opEnter   = "enter"
	opExecute = "execute"
	// opInterpret is reported before the command runs, and counts only if it then exits with an error.
	opInterpret = "interpret"
)

// execFailure describes why a command could not be executed.
type execFailure struct {
	Op    string
	Errno syscall.Errno
	// Cause, if set, is a more precise message than that of Errno.
	Cause string
}

// explainedError replaces the message of an error.
type explainedError struct {
	error
	message string
}

func (e explainedError) Error() string { return e.message }
func (e explainedError) Unwrap() error { return e.error }

func errnoOf(err error) syscall.Errno {
	var errno syscall.Errno
	switch {
	case err == nil:
		return 0
	case errors.As(err, &errno):
		return errno
	case errors.Is(err, exec.ErrNotFound):
		return syscall.ENOENT
	default:
		return syscall.EINVAL
	}
}

// write adds a line to the report. The last line counts.
func (f execFailure) write(w io.Writer) { fmt.Fprintf(w, "\n%s %d %q", f.Op, int(f.Errno), f.Cause) }

// readFailure returns why an exited launcher did not execute its command: an *fs.PathError or ErrNoProcess. It returns
// nil if the command was executed.
func readFailure(status int, report string, s Spec) error {
	if status == 0 {
		return nil
	}
	rest, started := strings.CutPrefix(report, startedMarker)
	if !started {
		return ErrNoProcess
	}
	var f execFailure
	if n, _ := fmt.Sscanf(rest[strings.LastIndexByte(rest, '\n')+1:], "%s %d %q", &f.Op, &f.Errno, &f.Cause); n < 2 {
		return nil
	}
	if f.Op == opInterpret && status == 1 { // some interpreters accept CRLF, and 1 is then the command's own result
		return nil
	}
	path := s.Argv[0]
	if f.Op == opEnter {
		path = s.dir()
	}
	err := &fs.PathError{Op: f.Op, Path: path, Err: f.Errno}
	if f.Cause != "" {
		return explainedError{err, f.Cause}
	}
	return err
}
