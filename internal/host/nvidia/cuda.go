package nvidia

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// cudaName is the soname of the driver's CUDA library.
const cudaName = "libcuda.so.1"

// CUDAInstallation is what a process needs to run CUDA with the driver of a reading.
type CUDAInstallation struct {
	// Probe is nvmlprobe, Library is libcuda and NVML is libnvidia-ml. Each is a path in this process's file system. The libraries are
	// bare names if the dynamic linker searches for them. Library is empty if it is missing.
	Probe, Library, NVML string
	// DeviceDir is the host path of the device nodes of a driver container, or empty for those in /dev.
	DeviceDir string
	// Driver changes when the kernel module is loaded again, even in the same version.
	Driver string
}

// FindCUDA returns the CUDA library that lies beside the NVML of a reading.
func (m *System) FindCUDA(r Reading) CUDAInstallation {
	m.mu.Lock()
	settings := m.settings
	m.mu.Unlock()
	found := CUDAInstallation{Library: cudaName, NVML: libraryName, Driver: r.Driver}
	found.Probe, _ = settings.binaryPath() // the reading has reported a failure
	if info, err := m.kernel.Stat(path.Join(sysModules, "nvidia")); err == nil {
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			found.Driver += fmt.Sprint(" ", stat.Ino)
		}
	}
	if r.Library.Path == "" {
		return found
	}
	found.NVML = r.Library.Path
	beside := filepath.Join(filepath.Dir(r.Library.Path), cudaName)
	onHost, isOnHost := strings.CutPrefix(beside, strings.TrimSuffix(m.host.Path("/"), "/")+"/")
	if !isOnHost {
		found.Library = resolveLocal(beside)
		return found
	}
	found.Library = m.resolveOnHost("/" + onHost)
	if _, err := m.host.Stat(operatorDriverRoot + "/dev/nvidiactl"); err == nil && strings.HasPrefix("/"+onHost, operatorDriverRoot+"/") {
		found.DeviceDir = operatorDriverRoot + "/dev"
	}
	return found
}

// ErrReleased means that Release keeps the GPUs closed.
var ErrReleased = errors.New("nodeagent release-gpus keeps the GPUs closed")

// use is a time in which other processes of the agent have the GPUs open.
type use struct {
	cancel context.CancelCauseFunc
	done   chan struct{}
}

// Use announces that the caller opens the GPUs in other processes, until it calls done. Release cancels the returned context, and waits
// for that call. Yield only waits.
func (m *System) Use(ctx context.Context) (_ context.Context, done func(), _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Now().Before(m.releasedUntil) {
		return nil, nil, ErrReleased
	}
	ctx, cancel := context.WithCancelCause(ctx)
	u := &use{cancel, make(chan struct{})}
	m.uses[u] = true
	return ctx, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.uses, u)
		cancel(nil)
		close(u.done)
	}, nil
}

// awaitUses waits until the present uses have ended.
func (m *System) awaitUses(ctx context.Context, cancel bool) error {
	m.mu.Lock()
	var all []*use
	for u := range m.uses {
		all = append(all, u)
		if cancel {
			u.cancel(ErrReleased)
		}
	}
	m.mu.Unlock()
	for _, u := range all {
		select {
		case <-u.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// IsYielded reports whether host work runs, which may be replacing the driver.
func (m *System) IsYielded() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.yielded > 0
}
