package step

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/script"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// outputWaitDelay is how long output is still read from background processes after the step has exited. systemd kills
// them with the unit.
const outputWaitDelay = time.Second

// maxVerdict is the size of a verdict file in which each byte of the tail needs an escape.
const maxVerdict = 8 * TailSize

// Run runs an order and writes its verdict. The step's output is also written to journal. When stop is done, Run sends
// SIGTERM to the step's process group and waits for it without a timeout; the caller must enforce one.
//
// Run returns an error if the order was already started, in which case it does nothing. It also returns an error,
// together with the verdict, if the verdict cannot be written.
func Run(stop context.Context, o Order, journal io.Writer) (Verdict, error) {
	v := Verdict{ID: o.ID, Invocation: os.Getenv("INVOCATION_ID"), StartedAt: time.Now(), Exit: -1}
	if err := o.markStarted(v.Invocation); err != nil {
		return v, err
	}
	_ = statefile.Reserve(o.Verdict, maxVerdict) // the step may fill the disk; without the space, the write is still tried
	out, err := openOutput(o, journal)
	if err != nil { // run the step even without a log
		out.errs = append(out.errs, err)
	}
	if o.Warning != "" {
		fmt.Fprintf(&stream{out: out, tag: "[err]", isErr: true}, "fettle: warning: %s\n", o.Warning)
	}
	if err := v.run(stop, o, out); err != nil {
		v.Error = err.Error()
		fmt.Fprintf(&stream{out: out, tag: "[err]", isErr: true}, "fettle: %v\n", err)
	}
	v.FinishedAt, v.Duration = time.Now(), time.Since(v.StartedAt)
	if !v.Succeeded {
		v.FullDisks = fullDisks()
	}
	var logErr error
	if v.Tail, v.Dropped, logErr = out.close(); logErr != nil && v.Error == "" && len(v.FullDisks) == 0 {
		v.Error = fmt.Sprintf("the step's log is incomplete: %v", logErr)
	}
	return v, statefile.WriteReserved(o.Verdict, format, v)
}

func (v *Verdict) run(stop context.Context, o Order, out *output) error {
	release, err := inhibit(stop, o)
	if err != nil {
		return err
	}
	defer release()
	if o.Tree != "" {
		return v.installTree(stop, tree{Dir: o.Tree, Original: o.OriginalTree}, out)
	}
	if err := allowExec(filepath.Dir(o.hostCommandPath())); err != nil {
		return err
	}
	cmd := exec.Command(o.Argv[0], o.Argv[1:]...) //nolint:noctx // stopped with SIGTERM below
	cmd.Dir, cmd.Env = o.Dir, environment(o.Env)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if o.Image != "" {
		runtime.LockOSThread() // the mounts belong to this thread and its children; the thread exits with this goroutine
		root, remove, err := imageRoot(o.Image)
		defer remove()
		if err != nil {
			return err
		}
		cmd.SysProcAttr.Chroot = root
	}
	cmd.Stdout, cmd.Stderr = &stream{out: out, tag: "[out]"}, &stream{out: out, tag: "[err]", isErr: true}
	cmd.WaitDelay = outputWaitDelay
	if err := cmd.Start(); err != nil {
		return cmp.Or(o.explain(cmd.SysProcAttr.Chroot, err), fmt.Errorf("execute: %w", err))
	}
	ended := context.AfterFunc(stop, func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) // it may have exited already
	})
	err = cmd.Wait()
	v.Stopped = !ended()
	_, hasExited := errors.AsType[*exec.ExitError](err)
	if err != nil && !hasExited && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("wait for exit: %w", err)
	}
	status, _ := cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signaled() {
		v.Signal = status.Signal().String()
	} else {
		v.Exit, v.Succeeded = status.ExitStatus(), o.succeeds(status.ExitStatus())
	}
	if !v.Succeeded {
		if flaw := o.explain(cmd.SysProcAttr.Chroot, nil); flaw != nil && v.Exit > 0 {
			return fmt.Errorf("exit status %d: %w", v.Exit, flaw)
		}
		return nil
	}
	err = syncDirs(o.Sync)
	v.Succeeded = err == nil
	return err
}

// explain returns the flaw of the order's script, or nil. root is the command's root directory, or "" for the host's.
func (o Order) explain(root string, execErr error) error {
	view := script.View{Dir: o.Dir, Path: o.Env["PATH"]}
	if root != "" {
		image, err := hostfs.Open(root)
		if err != nil {
			return nil //nolint:nilerr // the step's own error is reported
		}
		defer func() { _ = image.Close() }() // used only to resolve paths
		view.Locate = func(name string) (string, error) {
			resolved, err := image.Resolve(name)
			return image.Path(resolved), err
		}
	}
	return view.Explain(strings.TrimPrefix(o.Argv[0], o.Dir+"/"), execErr) // a status message has no room for the directory
}

// syncDirs syncs the file system of each directory, once per file system.
func syncDirs(all []string) error {
	synced := map[uint64]bool{}
	for _, dir := range all {
		var st syscall.Stat_t
		if syscall.Stat(dir, &st) != nil || synced[st.Dev] {
			continue
		}
		synced[st.Dev] = true
		if err := syncFileSystem(dir); err != nil {
			return fmt.Errorf("sync %s: %w", dir, err)
		}
	}
	return nil
}

// installTree copies a tree over the host's root and records the result as if it were a command.
func (v *Verdict) installTree(stop context.Context, from tree, out *output) error {
	host, err := hostfs.Open("/")
	if err != nil {
		return err
	}
	defer func() { _ = host.Close() }() // used only to resolve paths
	err = copyTree(stop, from, host)
	v.Stopped = errors.Is(err, context.Canceled)
	if v.Exit, v.Succeeded = 0, err == nil; err != nil {
		v.Exit = 1
		fmt.Fprintln(&stream{out: out, tag: "[err]", isErr: true}, err)
	}
	return nil
}

func environment(env map[string]string) []string {
	all := make([]string, 0, len(env))
	for name, value := range env {
		all = append(all, name+"="+value)
	}
	slices.Sort(all)
	return all
}
