package machines

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// environment is the environment of commands in a machine.
var environment = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8", "SYSTEMD_COLORS=0"}

// Exec runs a command as root in the running machine, and returns its combined standard output and error. A returned
// error also includes that output. The command runs outside the machine's cgroups, so it is not part of any unit.
func (m *Machine) Exec(ctx context.Context, args ...string) (string, error) {
	initPID, err := m.initPID()
	if err != nil {
		return "", fmt.Errorf("run %q: %w", args, err)
	}
	// Entering a PID namespace takes a fork, which is left to unshare. nsenter would stop itself when systemd stops the
	// command at shutdown. Nothing would continue it, and its unreaped child would keep the machine from rebooting.
	command := append([]string{
		"nsenter", "--target=" + strconv.Itoa(initPID), "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--no-fork", "--",
		"unshare", "--fork", "--",
	}, args...)
	out, err := runCommand(ctx, nil, command)
	if err != nil {
		return out, fmt.Errorf("run %q in %s: %w", args, m.Name(), err)
	}
	return out, nil
}

// Journal returns a unit's journal messages from all boots, without timestamps.
func (m *Machine) Journal(ctx context.Context, unit string) (string, error) {
	return m.Exec(ctx, "journalctl", "--no-pager", "--output=cat", "--unit="+unit)
}

// ReadFile reads a file in the machine, which may be running or off.
func (m *Machine) ReadFile(ctx context.Context, name string) (string, error) {
	out, err := runCommand(ctx, nil, append(m.fileAccessPrefix(), "cat", name))
	if err != nil {
		return "", fmt.Errorf("read %s in %s: %w", name, m.Name(), err)
	}
	return out, nil
}

// WriteFile atomically writes a file in the machine, which may be running or off. It creates missing parent
// directories.
func (m *Machine) WriteFile(ctx context.Context, name, text string, mode os.FileMode) error {
	return m.writeFile(ctx, name, strings.NewReader(text), mode)
}

// CopyIn copies a host file into the machine and preserves its mode.
func (m *Machine) CopyIn(ctx context.Context, source, name string) error {
	file, err := os.Open(source)
	if err != nil {
		return fmt.Errorf("copy %s into %s: %w", source, m.Name(), err)
	}
	defer file.Close()
	stat, err := file.Stat()
	if err != nil {
		return fmt.Errorf("copy %s into %s: %w", source, m.Name(), err)
	}
	return m.writeFile(ctx, name, file, stat.Mode().Perm())
}

// RemoveFile recursively removes a file or directory in the machine. A missing path is not an error.
func (m *Machine) RemoveFile(ctx context.Context, name string) error {
	if _, err := runCommand(ctx, nil, append(m.fileAccessPrefix(), "rm", "-rf", "--", name)); err != nil {
		return fmt.Errorf("remove %s in %s: %w", name, m.Name(), err)
	}
	return nil
}

const writeScript = `mkdir -p "$1" && cat > "$1/.$2.new" && chmod "$3" "$1/.$2.new" && mv "$1/.$2.new" "$1/$2"`

func (m *Machine) writeFile(ctx context.Context, name string, content io.Reader, mode os.FileMode) error {
	dir, base := path.Split(name)
	command := append(m.fileAccessPrefix(), "sh", "-c", writeScript, "sh", dir, base, strconv.FormatUint(uint64(mode.Perm()), 8))
	if _, err := runCommand(ctx, content, command); err != nil {
		return fmt.Errorf("write %s in %s: %w", name, m.Name(), err)
	}
	return nil
}

// fileAccessPrefix returns a command prefix under which paths and symlinks resolve as they do in the machine. It enters
// the mount namespace of a running machine, where /run and /tmp are mounted, and uses chroot otherwise.
func (m *Machine) fileAccessPrefix() []string {
	if initPID, err := m.initPID(); err == nil {
		return []string{"nsenter", "--target=" + strconv.Itoa(initPID), "--mount", "--"}
	}
	return append(m.nsenterPrefix(), "chroot", m.root())
}

// nsenterPrefix returns a command prefix that enters the holder's namespaces.
func (m *Machine) nsenterPrefix(more ...string) []string {
	return append(append([]string{"nsenter", "--target=" + strconv.Itoa(m.anchor), "--mount"}, more...), "--")
}

// runLimit stops a command that hangs. No test has a command that takes this long.
const runLimit = 10 * time.Minute

func runCommand(ctx context.Context, input io.Reader, command []string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, runLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.Stdin = environment, input
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // the command's children must be killed too
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second // a background process may keep the output pipe open
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%w: %s", errors.Join(err, ctx.Err()), strings.TrimSpace(out.String()))
	}
	return out.String(), nil
}

var errOff = errors.New("the machine is off or rebooting")

// initPID returns the host PID of the machine's PID 1.
func (m *Machine) initPID() (int, error) {
	m.mu.Lock()
	nspawn := m.nspawn
	m.mu.Unlock()
	if nspawn == nil || nspawn.Failure() != nil {
		return 0, errOff
	}
	depth := len(namespacePIDs(m.anchor)) + 1 // the machine's PID namespace is nested in the holder's
	for _, child := range descendants(nspawn.PID()) {
		if pids := namespacePIDs(child); len(pids) == depth && pids[depth-1] == "1" {
			return child, nil
		}
	}
	return 0, errOff
}

// Signals that make systemd as PID 1 start a target; see systemd(1). Commands such as "systemctl reboot" are avoided
// because they would run inside the machine's PID namespace; see listen.
const (
	startReboot   = syscall.Signal(34 + 5) // SIGRTMIN+5
	startPowerOff = syscall.Signal(34 + 4) // SIGRTMIN+4
)

func (m *Machine) signal(signal syscall.Signal) error {
	initPID, err := m.initPID()
	if err != nil {
		return err
	}
	if err := syscall.Kill(initPID, signal); err != nil {
		return fmt.Errorf("signal PID 1 of %s: %w", m.Name(), err)
	}
	return nil
}
