package gputest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/internal/host/hostexec"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
)

// startLock is locked by each start of CUDA in a unit. The agent cannot see whether the process of an earlier unit is stuck.
const startLock = "/run/fettle/cuda.lock"

// maxReport is enough for the pairs of 32 GPUs.
const maxReport = 64 << 10

// launch runs a task in nvmlprobe, which ends a call that hangs by itself. The time limit is for a process that the driver has
// frozen completely. If ctx is done first, the report has a failure of the set-up.
func (t *Tester) launch(ctx context.Context, cuda nvidia.CUDAInstallation, request protocol.CUDARequest, limit time.Duration) protocol.CUDAReport {
	request.Library = cuda.Library
	request.NVML = cuda.NVML
	request.DeviceDir = cuda.DeviceDir
	request.HangAfter = t.o.HangAfter
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var outcome subprocess.Outcome
	if t.o.Sandboxed {
		outcome = t.runInUnit(limited, cuda.Probe, request)
	} else {
		request.Caller = "/proc/" + strconv.Itoa(os.Getpid())
		if request.DeviceDir != "" {
			request.DeviceDir = t.o.Host.Path(request.DeviceDir)
		}
		outcome = subprocess.Run(limited, command(request, cuda.Probe))
	}
	var report protocol.CUDAReport
	switch {
	case json.Unmarshal(outcome.Stdout, &report) == nil:
		return report
	case ctx.Err() != nil:
		return failedReport(protocol.CUDASetUp, "%v", context.Cause(ctx))
	case outcome.TimedOut:
		return failedReport(protocol.CUDAHang, "nvmlprobe did not end within %s", limit)
	case outcome.Err != nil:
		return failedReport(protocol.CUDASetUp, "nvmlprobe cannot be run: %v", outcome.Err)
	case outcome.Signal == syscall.SIGKILL, outcome.Exit == shellStatusOfKill:
		return failedReport(protocol.CUDASetUp, "nvmlprobe was killed")
	}
	firstLine, _, _ := strings.Cut(string(outcome.Stderr), "\n")
	if outcome.Signal != 0 || strings.HasPrefix(firstLine, "SIG") { // Go's runtime names the signal first
		return failedReport(protocol.CUDACrash, "the CUDA library has crashed nvmlprobe: %s", firstLine)
	}
	return failedReport(protocol.CUDASetUp, "nvmlprobe exited with status %d: %s", outcome.Exit, firstLine)
}

// shellStatusOfKill is how a shell reports SIGKILL, which usually comes from the OOM killer.
const shellStatusOfKill = 128 + int(syscall.SIGKILL)

func failedReport(kind protocol.CUDAFailureKind, format string, args ...any) protocol.CUDAReport {
	return protocol.CUDAReport{Failure: &protocol.CUDAFailure{Kind: kind, Text: fmt.Sprintf(format, args...)}}
}

func command(request protocol.CUDARequest, argv ...string) subprocess.Spec {
	input, _ := json.Marshal(request) // it has only strings and numbers
	return subprocess.Spec{Argv: append(argv, protocol.CUDAArgument), Stdin: input, Output: maxReport}
}

// runInUnit has the host's systemd run nvmlprobe. From a container, the unit reads nvmlprobe and the libraries through the agent's root
// in /proc. It uses the image's glibc, because the host's may be older than nvmlprobe needs, and NVIDIA's libraries accept any.
func (t *Tester) runInUnit(ctx context.Context, probe string, request protocol.CUDARequest) subprocess.Outcome {
	self, err := t.o.Host.Resolve("/proc/self") // has the process ID of the host's namespace
	if err != nil {
		return subprocess.Outcome{Err: err}
	}
	request.Caller = self
	if request.Task == protocol.TaskStart {
		request.Lock = startLock
	}
	argv := []string{probe}
	if !t.o.Host.IsProcessRoot() {
		loader, libc, err := ownGlibc()
		if err != nil {
			return subprocess.Outcome{Err: err}
		}
		fromHost := func(file string) string {
			if !path.IsAbs(file) {
				return file
			}
			return path.Join(self, "root", file)
		}
		argv = []string{fromHost(loader), "--library-path", fromHost(libc), fromHost(probe)}
		request.Library = fromHost(request.Library)
		request.NVML = fromHost(request.NVML)
	}
	return hostexec.Run(ctx, t.o.Host, t.o.Systemd, command(request, argv...), func() subprocess.Outcome {
		return subprocess.Outcome{Err: errors.New("it needs systemd and /bin/sh on the host")}
	})
}

// loaders has the path of glibc's dynamic linker on each architecture.
var loaders = map[string]string{"amd64": "/lib64/ld-linux-x86-64.so.2", "arm64": "/lib/ld-linux-aarch64.so.1"}

// ownGlibc returns the dynamic linker and the directory of libc in this process's file system. The paths have no links, which another
// process would resolve in its own root.
func ownGlibc() (loader, dir string, err error) {
	if loader, err = filepath.EvalSymlinks(loaders[runtime.GOARCH]); err != nil {
		return "", "", err
	}
	libraries, _ := filepath.Glob("/lib/*64*-linux-gnu/libc.so.6") // the pattern is valid
	libc, err := filepath.EvalSymlinks(append(libraries, "/lib64/libc.so.6")[0])
	return loader, filepath.Dir(libc), err
}
