package e2e

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// runningDemo is a make command with its own TMPDIR and process group.
type runningDemo struct {
	t     *testing.T
	cmd   *exec.Cmd
	dir   string
	lines *bufio.Scanner
	out   strings.Builder
}

// withoutPrivileges takes the user ID 0 and all capabilities from root. The checkout and the caches stay writable.
func withoutPrivileges(attr *syscall.SysProcAttr) {
	if os.Geteuid() == 0 {
		attr.Cloneflags = syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 1000, HostID: 0, Size: 1}}
		attr.GidMappings = attr.UidMappings
	}
}

// startDemo runs make with args. restrict may be nil.
func startDemo(t *testing.T, restrict func(*syscall.SysProcAttr), args ...string) *runningDemo {
	t.Helper()
	for _, program := range []string{"controller", "kubectl-fettle", "fettle-demo"} {
		programs.Path(t, program) // parallel demos would otherwise write the same files
	}
	dir, err := os.MkdirTemp("", "demo-") // t.TempDir is too long for socket paths
	must.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	read, write, err := os.Pipe()
	must.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), "make", args...)
	cmd.Dir = "../.."
	cmd.Env = append(programs.WithoutMake(os.Environ()), "TMPDIR="+dir)
	cmd.Stdout = write
	cmd.Stderr = write
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if restrict != nil {
		restrict(cmd.SysProcAttr)
	}
	must.NoError(t, cmd.Start())
	must.NoError(t, write.Close())
	d := &runningDemo{t: t, cmd: cmd, dir: dir, lines: bufio.NewScanner(read)}
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		}
		_ = read.Close()
		t.Log(d.out.String())
	})
	return d
}

func (d *runningDemo) readLine() bool {
	more := d.lines.Scan()
	must.NoError(d.t, d.lines.Err())
	d.out.WriteString(d.lines.Text() + "\n")
	return more
}

// readUntil waits for a line with the text, and returns all output so far.
func (d *runningDemo) readUntil(text string) string {
	d.t.Helper()
	for d.readLine() {
		if strings.Contains(d.lines.Text(), text) {
			return d.out.String()
		}
	}
	d.t.Fatalf("the demo ended without printing %q", text)
	return ""
}

// interrupt presses Ctrl-C.
func (d *runningDemo) interrupt() {
	d.t.Helper()
	if len(d.directories()) == 0 || len(d.servers()) == 0 {
		d.t.Errorf("the running demo has no files or servers in %s", d.dir)
	}
	must.NoError(d.t, syscall.Kill(-d.cmd.Process.Pid, syscall.SIGINT))
}

// finish waits for the end of the demo, and checks that it has left nothing behind.
func (d *runningDemo) finish() (out string, code int) {
	d.t.Helper()
	for more := true; more; {
		more = d.readLine()
	}
	_ = d.cmd.Wait() // the exit status is read below
	if left := slices.Concat(d.directories(), d.servers()); len(left) > 0 {
		d.t.Errorf("left behind: %v", left)
	}
	return d.out.String(), d.cmd.ProcessState.ExitCode()
}

// directories returns those of the control plane and the machines.
func (d *runningDemo) directories() (all []string) {
	for _, kind := range []string{"controlplane", "machine"} {
		found, err := filepath.Glob(filepath.Join(d.dir, "fettle-"+kind+"-[0-9]*"))
		must.NoError(d.t, err)
		all = append(all, found...)
	}
	return all
}

// servers returns the names of the processes that have a file of the control plane open, such as their log.
func (d *runningDemo) servers() (names []string) {
	processes, err := procfs.AllProcs()
	must.NoError(d.t, err)
	ofControlPlane := func(path string) bool { return strings.HasPrefix(path, d.dir+"/fettle-controlplane-") }
	for _, p := range processes {
		if files, _ := p.FileDescriptorTargets(); slices.ContainsFunc(files, ofControlPlane) { // a process may have exited
			name, _ := p.Comm()
			names = append(names, name)
		}
	}
	return names
}
