package cuda

import (
	_ "embed"
	"path/filepath"
	"time"

	"github.com/ebitengine/purego"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

//go:embed kernels.ptx
var kernels string

// compilerLibraries are loaded by name when the driver assembles PTX. They lie beside libcuda, where the dynamic linker may not search.
var compilerLibraries = []string{"libnvidia-gpucomp.so.*", "libnvidia-nvvm*.so.4", "libnvidia-ptxjitcompiler.so.1"}

// testUnderLoad gives a third of the time to the memory, and a sixth to each kind of arithmetic.
func (t *task) testUnderLoad() {
	for _, pattern := range compilerLibraries {
		files, _ := filepath.Glob(filepath.Join(filepath.Dir(t.Library), pattern)) // the patterns are valid
		for _, file := range files {
			_, _ = purego.Dlopen(file, purego.RTLD_LAZY) // the driver reports it if it needs one that is missing
		}
	}
	g := t.open(0)
	var module uintptr
	t.call("cuModuleLoadData", &module, cString(kernels))
	kernel := func(name string) (function uintptr) {
		t.call("cuModuleGetFunction", &function, module, cString(name))
		return function
	}
	meter := t.openPowerMeter()
	g.testHostCopies()
	g.testMemory(kernel("sweep"), t.Duration/3, meter)
	for i, kind := range arithmetic {
		g.testArithmetic(i, kernel(kind.kernel), t.Duration/6, meter)
	}
}

// repeat calls step with 0, 1 and so on for a time, but at least three times, or until the task fails.
func (t *task) repeat(span time.Duration, step func(i int)) {
	start := time.Now()
	for i := 0; t.ok() && (i < 3 || time.Since(start) < span); i++ {
		step(i)
	}
}

// openPowerMeter records the GPU's power limit, and returns a function that records its power at most once a second. Not every GPU
// reports them, so errors only leave the figures out.
func (t *task) openPowerMeter() (meter func()) {
	var device uintptr
	library, err := purego.Dlopen(t.NVML, purego.RTLD_LAZY)
	works := func(name string, args ...any) bool {
		status, err := invoke(library, name, args...)
		return err == nil && status == 0
	}
	if err != nil || !t.enter("NVML") || !works("nvmlInit_v2") || !works("nvmlDeviceGetHandleByUUID", cString(t.GPUs[0]), &device) {
		return func() {}
	}
	watts := func(name string) int32 {
		var milliwatts uint32
		works(name, device, &milliwatts)
		return int32(milliwatts / 1000)
	}
	limit := watts("nvmlDeviceGetEnforcedPowerLimit")
	t.record(func(r *protocol.CUDAReport) { r.Figures.WattsLimit = limit })
	var last time.Time
	return func() {
		if time.Since(last) < time.Second {
			return
		}
		last = time.Now()
		now := watts("nvmlDeviceGetPowerUsage")
		t.record(func(r *protocol.CUDAReport) { r.Figures.Watts = max(r.Figures.Watts, now) })
	}
}
