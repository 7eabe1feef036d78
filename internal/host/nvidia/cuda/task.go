package cuda

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/ebitengine/purego"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// task is one run of a request. After its first failure, all further calls do nothing, so a sequence of calls needs one check.
type task struct {
	protocol.CUDARequest
	library uintptr

	// mu guards the following fields against Run, which reads them while a call hangs.
	mu     sync.Mutex
	report protocol.CUDAReport
	phase  string
	// lastCall is the call that started last, at the time called.
	lastCall string
	called   time.Time
}

// Run performs a request. It also returns if a call hangs or the caller is gone. The process must then exit, which frees the GPUs.
func Run(request protocol.CUDARequest) protocol.CUDAReport {
	t := &task{CUDARequest: request}
	t.enter("the start")
	done := make(chan struct{})
	go func() {
		runtime.LockOSThread() // the context and the mount namespace belong to the thread
		defer close(done)
		t.run()
	}()
	for tick := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-done:
			return t.snapshot()
		case <-tick:
		}
		if failure, stop := t.supervise(); stop {
			t.fail(failure)
			return t.snapshot()
		}
	}
}

// supervise returns why the task must be abandoned.
func (t *task) supervise() (_ protocol.CUDAFailure, stop bool) {
	if _, err := os.Stat(t.Caller); err != nil {
		return protocol.CUDAFailure{Kind: protocol.CUDASetUp, Text: "the caller has stopped"}, true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	hang := protocol.CUDAFailure{Kind: protocol.CUDAHang, Text: fmt.Sprintf("%s did not return within %s", t.lastCall, t.HangAfter)}
	return hang, time.Since(t.called) > t.HangAfter
}

func (t *task) run() {
	if err := t.prepareProcess(); err != nil {
		t.fail(protocol.CUDAFailure{Kind: protocol.CUDASetUp, Text: err.Error()})
		return
	}
	var err error
	t.enter("dlopen")
	if t.library, err = purego.Dlopen(t.Library, purego.RTLD_NOW); err != nil {
		t.fail(protocol.CUDAFailure{Kind: protocol.CUDANoLibrary, Text: "libcuda.so.1 cannot be loaded: " + err.Error()})
		return
	}
	t.call("cuInit", 0)
	switch t.Task {
	case protocol.TaskStart:
		t.listDevices()
	case protocol.TaskLoad:
		t.testUnderLoad()
	case protocol.TaskPeers:
		t.copyBetweenPeers()
	}
}

// prepareProcess sets what libcuda reads when it starts.
func (t *task) prepareProcess() error {
	_ = os.Setenv("CUDA_CACHE_DISABLE", "1") // it would write to the home directory; these calls fail only for invalid names
	if len(t.GPUs) > 0 {
		_ = os.Setenv("CUDA_VISIBLE_DEVICES", strings.Join(t.GPUs, ","))
	}
	if t.Lock != "" {
		t.enter("an earlier call of cuInit")
		file, err := unix.Open(t.Lock, unix.O_CREAT|unix.O_RDONLY|unix.O_CLOEXEC, 0o600)
		if err == nil {
			err = unix.Flock(file, unix.LOCK_EX)
		}
		if err != nil {
			return fmt.Errorf("lock %s: %w", t.Lock, err)
		}
	}
	if t.DeviceDir == "" {
		return nil
	}
	err := unix.Unshare(unix.CLONE_NEWNS)
	if err == nil {
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "")
	}
	if err == nil {
		err = unix.Mount(t.DeviceDir, "/dev", "", unix.MS_REC|unix.MS_BIND, "")
	}
	if err != nil {
		return fmt.Errorf("use the device nodes in %s: %w", t.DeviceDir, err)
	}
	return nil
}

func (t *task) listDevices() {
	var count int32
	t.call("cuDeviceGetCount", &count)
	for index := range int(count) {
		device := t.device(index)
		var id [16]byte
		t.call("cuDeviceGetUuid", &id, device)
		found := protocol.CUDADevice{
			UUID:         fmt.Sprintf("GPU-%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]),
			Capability:   10*t.attribute(device, capabilityMajor) + t.attribute(device, capabilityMinor),
			SharesMemory: t.attribute(device, integrated) != 0,
		}
		t.record(func(r *protocol.CUDAReport) { r.Devices = append(r.Devices, found) })
	}
}

// enter records the start of a call, and reports whether the task goes on.
func (t *task) enter(call string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastCall = call
	t.called = time.Now()
	return t.report.Failure == nil
}

// begin names the phase that later failures belong to.
func (t *task) begin(phase string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.phase = phase
}

func (t *task) ok() bool { return t.snapshot().Failure == nil }

// record changes the report, unless the task has failed.
func (t *task) record(change func(*protocol.CUDAReport)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.report.Failure == nil {
		change(&t.report)
	}
}

func (t *task) fail(failure protocol.CUDAFailure) {
	t.record(func(r *protocol.CUDAReport) {
		failure.Phase = t.phase
		r.Failure = &failure
	})
}

func (t *task) wrongData(format string, args ...any) {
	t.fail(protocol.CUDAFailure{Kind: protocol.CUDAWrongData, Text: fmt.Sprintf(format, args...)})
}

func (t *task) snapshot() protocol.CUDAReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.report
}
