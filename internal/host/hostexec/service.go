// Package hostexec runs the host's programs from the agent's pod, which lacks their libraries and interpreters, sees the host's
// root read-only, and may not change its own root directory.
//
// It takes and returns the types of package subprocess. It must not import checks or the package runner.
package hostexec

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/host/systemd"
)

const (
	shell = "/bin/sh"
	// runDir is in memory, and the DaemonSet mounts it at the same path.
	runDir = "/run/fettle"
)

// Run runs a command as a transient service of the host's systemd. It uses Argv, Env, Stdin and Output of the Spec. ctx must
// have a deadline. If bus is nil, or the host has no shell or cannot start the service, it returns the outcome of fallback.
func Run(ctx context.Context, host *hostfs.Root, bus *systemd.Bus, s subprocess.Spec, fallback func() subprocess.Outcome) subprocess.Outcome {
	if _, err := host.Stat(shell); err != nil || bus == nil {
		return fallback()
	}
	outcome, err := runService(ctx, host, bus, s)
	if err == nil {
		return outcome
	}
	if ctx.Err() != nil {
		return subprocess.Outcome{Exit: -1, TimedOut: true}
	}
	if outcome = fallback(); outcome.Err != nil {
		outcome.Err = fmt.Errorf("%w; through systemd: %w", outcome.Err, err)
	}
	return outcome
}

// runService exchanges all data through files that only root can read. Any user can read the properties of a unit, and
// SELinux rejects pipes that are passed over D-Bus.
func runService(ctx context.Context, host *hostfs.Root, bus *systemd.Bus, s subprocess.Spec) (subprocess.Outcome, error) {
	dir, err := makeExchangeDir(host, "command-")
	if err != nil {
		return subprocess.Outcome{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	onHost := path.Join(runDir, path.Base(dir))
	if err := errors.Join(os.WriteFile(dir+"/stdin", s.Stdin, 0o600), os.WriteFile(dir+"/script", script(onHost, s), 0o600)); err != nil {
		return subprocess.Outcome{}, err
	}
	result, err := bus.Try(ctx, "fettle-"+path.Base(dir)+".service", shell, onHost+"/script")
	if err != nil {
		return subprocess.Outcome{}, err
	}
	if result.Reason == "exit-code" {
		return subprocess.Outcome{}, fmt.Errorf("%s exited with status %d", shell, result.ExitCode)
	}
	return readOutcome(dir, cmp.Or(s.Output, subprocess.DefaultOutput)), nil
}

// serveIfInvokedWith calls serve and exits if this process was started with the argument and the path of a socket.
func serveIfInvokedWith(argument string, serve func(socketPath string) error) {
	if len(os.Args) != 3 || os.Args[1] != argument {
		return
	}
	if err := serve(os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// makeExchangeDir creates a private directory in runDir, which is missing if no agent has its socket there.
func makeExchangeDir(host *hostfs.Root, prefix string) (string, error) {
	_ = os.Mkdir(writableRunDir(host), 0o755) // the next call reports a failure
	return os.MkdirTemp(writableRunDir(host), prefix)
}

// writableRunDir prefers this process's own mount of the host's runDir to the one below the read-only root.
func writableRunDir(host *hostfs.Root) string {
	own, ownErr := os.Stat(runDir)
	hosts, hostErr := os.Stat(host.Path(runDir))
	if ownErr == nil && hostErr == nil && os.SameFile(own, hosts) {
		return runDir
	}
	return host.Path(runDir)
}

// script returns a shell script that runs the command and limits its output. It succeeds even if the command fails, so the host
// has no failed unit.
func script(dir string, s subprocess.Spec) []byte {
	return fmt.Appendf(nil, `cd %[1]s || exit
run() { (cd / && export %[2]s && exec %[3]s) <stdin 3>&-; echo $? >status; }
{ run 2>&1 >&3 | head -c %[4]d >stderr; } 3>&1 | head -c %[4]d >stdout
`, quote(dir), quote(slices.Concat(subprocess.Environment, s.Env)...), quote(s.Argv...), subprocess.OutputLimit)
}

func quote(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}

func readOutcome(dir string, limit int) (o subprocess.Outcome) {
	read := func(name string) []byte {
		content, _ := os.ReadFile(path.Join(dir, name)) // missing if the service was stopped
		o.Flooded = o.Flooded || len(content) >= subprocess.OutputLimit
		content = bytes.TrimSpace(content)
		return content[:min(len(content), limit)]
	}
	o.Stdout = read("stdout")
	o.Stderr = read("stderr")
	var err error
	if o.Exit, err = strconv.Atoi(string(read("status"))); err != nil {
		o.Exit = -1
		o.Signal = syscall.SIGKILL
	}
	return o
}
