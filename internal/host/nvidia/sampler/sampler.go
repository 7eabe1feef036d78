//go:build cgo

package sampler

import (
	"fmt"
	"strings"

	"github.com/NVIDIA/go-nvml/pkg/dl"
	"github.com/NVIDIA/go-nvml/pkg/nvml"

	wire "github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// DefaultLibrary is loaded if no path is given. The dynamic linker searches for it.
const DefaultLibrary = "libnvidia-ml.so.1"

// Sampler takes samples. It is not safe for concurrent use.
type Sampler struct {
	lib  nvml.Interface
	load func() error
	step func(call string)

	initialized bool
	symbols     map[string]bool
}

// Open returns a Sampler for a library, given as a path or as a name for the dynamic linker. The first sample loads it.
// step is called before each library call.
func Open(library string, step func(call string)) *Sampler {
	return New(nvml.New(nvml.WithLibraryPath(library)), func() error {
		return dl.New(library, dl.RTLD_LAZY|dl.RTLD_GLOBAL).Open() // go-nvml does not report why loading fails
	}, step)
}

// New returns a Sampler for an implementation of NVML. load loads the library and returns the dynamic linker's error on
// failure.
func New(lib nvml.Interface, load func() error, step func(call string)) *Sampler {
	return &Sampler{lib: lib, load: load, step: step, symbols: map[string]bool{}}
}

// Close shuts NVML down. The GPUs may then lose their state, unless another process has them open.
func (s *Sampler) Close() {
	if s.initialized {
		s.call("", s.lib.Shutdown, "nvmlShutdown")
		s.initialized = false
	}
}

// Sample takes a sample. It lists the devices every time.
func (s *Sampler) Sample() wire.Sample {
	if failed := s.initialize(); failed != nil {
		return wire.Sample{Failed: failed}
	}
	var sample wire.Sample
	sample.Driver = s.callString(s.lib.SystemGetDriverVersion, "nvmlSystemGetDriverVersion")
	sample.Library = s.callString(s.lib.SystemGetNVMLVersion, "nvmlSystemGetNVMLVersion")
	count := 0
	name, code := s.call("", func() (r nvml.Return) { count, r = s.lib.DeviceGetCount(); return r }, "nvmlDeviceGetCount_v2", "nvmlDeviceGetCount")
	if code != wire.Success {
		sample.Failed = &wire.Failure{Call: name, Code: code}
		return sample
	}
	for i := range count {
		s.sampleDevice(i, &sample)
	}
	return sample
}

// initialize loads and initializes the library, unless that has already succeeded.
func (s *Sampler) initialize() *wire.Failure {
	if s.initialized {
		return nil
	}
	s.step("dlopen")
	if err := s.load(); err != nil {
		return &wire.Failure{Call: "dlopen", Code: wire.LibraryNotFound, Text: err.Error()}
	}
	// go-nvml can find symbols only after Init, so this call cannot be checked first. Every version of the library has
	// an init function.
	s.step("nvmlInit_v2")
	if code := wire.Code(s.lib.Init()); code != wire.Success {
		return &wire.Failure{Call: "nvmlInit_v2", Code: code}
	}
	s.initialized = true
	return nil
}

// call runs do if the library has one of the symbols. It returns the first symbol that exists, which is the one that
// go-nvml uses.
func (s *Sampler) call(of string, do func() nvml.Return, symbols ...string) (name string, code wire.Code) {
	for _, symbol := range symbols {
		if !s.has(symbol) {
			continue
		}
		step := symbol
		if of != "" {
			step += " of " + of
		}
		s.step(step)
		return symbol, wire.Code(do())
	}
	return symbols[0], wire.FunctionNotFound
}

func (s *Sampler) has(symbol string) bool {
	has, known := s.symbols[symbol]
	if !known {
		has = s.lib.Extensions().LookupSymbol(symbol) == nil
		s.symbols[symbol] = has
	}
	return has
}

// callString makes a call that returns a string. It returns "" on failure.
func (s *Sampler) callString(do func() (string, nvml.Return), symbol string) (text string) {
	if _, code := s.call("", func() (r nvml.Return) { text, r = do(); return r }, symbol); code != wire.Success {
		return ""
	}
	return text
}

// sampleDevice reads a device and adds it to the sample.
func (s *Sampler) sampleDevice(index int, sample *wire.Sample) {
	var handle nvml.Device
	of := fmt.Sprintf("device %d", index)
	name, code := s.call(of, func() (r nvml.Return) { handle, r = s.lib.DeviceGetHandleByIndex(index); return r },
		"nvmlDeviceGetHandleByIndex_v2", "nvmlDeviceGetHandleByIndex")
	if code == wire.Success {
		var pci nvml.PciInfo
		name, code = s.call(of, func() (r nvml.Return) { pci, r = handle.GetPciInfo(); return r },
			"nvmlDeviceGetPciInfo_v3", "nvmlDeviceGetPciInfo_v2", "nvmlDeviceGetPciInfo")
		if code == wire.Success {
			r := deviceReader{s: s, handle: handle, Device: &wire.Device{Index: index, PCI: fmt.Sprintf("%04x:%02x:%02x.0", pci.Domain, pci.Bus, pci.Device)}}
			r.readAll()
			sample.Devices = append(sample.Devices, *r.Device)
			return
		}
	}
	sample.Unreached = append(sample.Unreached, wire.Unreached{Index: index, Call: name, Code: code})
}

// deviceReader fills in one device of a sample.
type deviceReader struct {
	s      *Sampler
	handle nvml.Device
	*wire.Device
	lost bool // further calls would fail too, possibly after a delay
}

// try makes a call for the device and records a failure. An unsupported call is not a failure.
func (r *deviceReader) try(do func() nvml.Return, symbols ...string) (succeeded bool) {
	if r.lost {
		return false
	}
	name, code := r.s.call(r.PCI, do, symbols...)
	switch code {
	case wire.Success:
		return true
	case wire.NotSupported, wire.FunctionNotFound, wire.NotFound:
		return false
	}
	r.fail(name, code)
	return false
}

// tryOptional makes a call for the device and does not record a failure.
func (r *deviceReader) tryOptional(do func() nvml.Return, symbol string) (succeeded bool) {
	if r.lost {
		return false
	}
	_, code := r.s.call(r.PCI, do, symbol)
	return code == wire.Success
}

func (r *deviceReader) fail(name string, code wire.Code) {
	r.lost = r.lost || code == wire.GPUIsLost
	for _, f := range r.Failures {
		if f.Call == name {
			return
		}
	}
	r.Failures = append(r.Failures, wire.Failure{Call: name, Code: code})
}

// profileOf extracts the profile from the name of a MIG device, such as "NVIDIA H100 80GB HBM3 MIG 1g.10gb".
func profileOf(name string) string {
	if _, profile, found := strings.Cut(name, " MIG "); found {
		return profile
	}
	return name
}
