package subprocess

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"
)

// chrootLauncherName is argv[0] of a launcher whose first argument is the root directory of the command.
const chrootLauncherName = "fettle-host-command"

// opChroot is the operation of an error that the launcher got when it changed its root directory.
const opChroot = "chroot"

func init() { RunIfInvokedAs(chrootLauncherName, runChrootLauncher) }

func runChrootLauncher() int {
	RaiseOOMScore() // /proc/self may not exist in the new root
	if err := syscall.Chroot(os.Args[1]); err != nil {
		report := os.NewFile(reportFD, "report")
		_, _ = io.WriteString(report, startedMarker) // fails only if the parent has stopped reading
		execFailure{Op: opChroot, Errno: errnoOf(err)}.write(report)
		return 127
	}
	os.Args = os.Args[1:]
	return runLauncher()
}

// launcher returns the name and the arguments of the process that executes the command.
func (s Spec) launcher() (name string, args []string) {
	args = append([]string{s.dir()}, s.Argv...)
	if s.Root == "" || s.Root == "/" {
		return launcherName, args
	}
	return chrootLauncherName, append([]string{s.Root}, args...)
}

// IsChrootDenied reports whether a command with a Root was not executed because this process lacks CAP_SYS_CHROOT.
func IsChrootDenied(err error) bool {
	failed, ok := errors.AsType[*os.PathError](err)
	return ok && failed.Op == opChroot && errors.Is(err, syscall.EPERM)
}

// Exists reports whether this process's root has an executable with this path, or with this name in PATH.
func Exists(command string) bool {
	_, err := exec.LookPath(command)
	return err == nil
}
