package cuda

import (
	"reflect"
	"runtime"
	"slices"

	"github.com/ebitengine/purego"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// Values of CUdevice_attribute.
const (
	multiprocessorCount = 16
	integrated          = 18
	memoryClockKHz      = 36
	memoryBusBits       = 37
	capabilityMajor     = 75
	capabilityMinor     = 76
)

// invoke calls a C function that returns a status. An argument is an integer, a pointer or a slice.
func invoke(library uintptr, name string, args ...any) (status int, err error) {
	function, err := purego.Dlsym(library, name)
	if err != nil {
		return 0, err
	}
	var pinner runtime.Pinner
	defer pinner.Unpin()
	words := make([]uintptr, len(args))
	for i, arg := range args {
		switch value := reflect.ValueOf(arg); {
		case value.CanInt():
			words[i] = uintptr(value.Int())
		case value.CanUint():
			words[i] = uintptr(value.Uint())
		default:
			pinner.Pin(value.UnsafePointer())
			words[i] = value.Pointer()
		}
	}
	result, _, _ := purego.SyscallN(function, words...)
	return int(int32(result)), nil
}

// cString returns a text as an argument of invoke.
func cString(text string) []byte { return append([]byte(text), 0) }

// call invokes a function of libcuda, and fails the task if that fails.
func (t *task) call(name string, args ...any) {
	if !t.enter(name) {
		return
	}
	switch status, err := invoke(t.library, name, args...); {
	case err != nil:
		t.fail(protocol.CUDAFailure{Kind: protocol.CUDASetUp, Text: "libcuda has no function " + name})
	case status != 0:
		code := protocol.CUDACode(status)
		t.fail(protocol.CUDAFailure{Kind: protocol.CUDAError, Code: code, Text: name + " returned " + code.String()})
	}
}

func (t *task) device(index int) (device int32) {
	t.call("cuDeviceGet", &device, index)
	return device
}

func (t *task) attribute(device int32, which int) int {
	var value int32
	t.call("cuDeviceGetAttribute", &value, which, device)
	return int(value)
}

// allocate returns the address of new memory on the current GPU.
func (t *task) allocate(size uint64) (address uint64) {
	t.call("cuMemAlloc_v2", &address, size)
	return address
}

// gpu is a GPU with a context.
type gpu struct {
	*task
	device               int32
	context, start, stop uintptr
}

// open creates a context on a GPU, and makes it the current one.
func (t *task) open(index int) *gpu {
	const sleepWhileWaiting = 1 // CU_EVENT_BLOCKING_SYNC
	g := &gpu{task: t, device: t.device(index)}
	t.call("cuDevicePrimaryCtxRetain", &g.context, g.device)
	g.makeCurrent()
	t.call("cuEventCreate", &g.start, sleepWhileWaiting)
	t.call("cuEventCreate", &g.stop, sleepWhileWaiting)
	return g
}

func (g *gpu) makeCurrent() { g.call("cuCtxSetCurrent", g.context) }

// seconds waits for the work that submit queues, and returns its time by the GPU's clock, which a busy host does not distort.
func (g *gpu) seconds(submit func()) float64 {
	var milliseconds float32
	g.call("cuEventRecord", g.start, 0)
	submit()
	g.call("cuEventRecord", g.stop, 0)
	g.call("cuEventSynchronize", g.stop)
	g.call("cuEventElapsedTime", &milliseconds, g.start, g.stop)
	return float64(milliseconds) / 1000
}

// threads is the size of every block, as in kernels.cu.
const threads = 256

// launch queues a kernel. A 32-bit parameter reads the first half of its value, which is the lower one on amd64 and arm64.
func (g *gpu) launch(kernel uintptr, blocks uint64, values ...uint64) {
	pointers := make([]*uint64, len(values))
	for i := range values {
		pointers[i] = &values[i]
	}
	g.call("cuLaunchKernel", kernel, blocks, 1, 1, threads, 1, 1, 0, 0, pointers, 0)
}

// median returns the median of some rates as a figure, or 0 for none.
func median(rates []float64) int32 {
	if len(rates) == 0 {
		return 0
	}
	return int32(slices.Sorted(slices.Values(rates))[len(rates)/2])
}
