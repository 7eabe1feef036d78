package protocol

import (
	"strconv"
	"time"
)

// CUDAArgument makes nvmlprobe read one CUDARequest from standard input, write one CUDAReport and exit. An error of a GPU lasts until
// its process exits, so each task has its own.
const CUDAArgument = "--cuda"

// CUDATask is what a CUDARequest asks for.
type CUDATask string

const (
	// TaskStart initializes CUDA and lists its GPUs. It creates no context.
	TaskStart CUDATask = "start"
	// TaskLoad tests one GPU under load.
	TaskLoad CUDATask = "load"
	// TaskPeers copies between pairs of GPUs, until one copy fails.
	TaskPeers CUDATask = "peers"
)

// Plant is a fault that the load test causes itself, to show on a sound GPU that it finds such faults.
type Plant string

// Values of Plant.
const (
	PlantWrongBit  Plant = "bit"
	PlantWrongByte Plant = "byte"
)

// CUDARequest describes a task. Its paths are those of the process that runs it.
type CUDARequest struct {
	Task CUDATask `json:"task"`
	// Library is libcuda.so.1, and NVML is libnvidia-ml.so.1.
	Library string `json:"library"`
	NVML    string `json:"nvml,omitempty"`
	// DeviceDir replaces /dev unless it is empty.
	DeviceDir string `json:"deviceDir,omitempty"`
	// Lock is a file to lock first, or empty. No process then enters the driver while an earlier one is stuck there.
	Lock string `json:"lock,omitempty"`
	// Caller is the directory of the calling process in /proc. The task ends when that is gone.
	Caller string `json:"caller"`
	// HangAfter is how long one call may take.
	HangAfter time.Duration `json:"hangAfter"`
	// GPUs are the UUIDs of the GPUs to use. If it is empty, CUDA uses all.
	GPUs []string `json:"gpus,omitempty"`

	// Duration, Seed and Plant are for TaskLoad.
	Duration time.Duration `json:"duration,omitempty"`
	Seed     uint32        `json:"seed,omitempty"`
	Plant    Plant         `json:"plant,omitempty"`
	// Pairs are for TaskPeers.
	Pairs []Pair `json:"pairs,omitempty"`
}

// Pair is the source and the destination of a copy, as indexes of CUDARequest.GPUs.
type Pair struct {
	From int `json:"from"`
	To   int `json:"to"`
}

// CUDAReport is what a task has found until it ended.
type CUDAReport struct {
	Failure *CUDAFailure `json:"failure,omitempty"`
	// Devices is the result of TaskStart.
	Devices []CUDADevice `json:"devices,omitempty"`
	// Figures and Checksums are the results of TaskLoad. Equal GPUs have equal checksums for one seed.
	Figures   Figures   `json:"figures,omitzero"`
	Checksums [4]uint64 `json:"checksums,omitzero"`
	// PeerMBps has the speed of each of the first Pairs, or 0 for two GPUs that cannot reach each other. A Failure belongs to the next.
	PeerMBps []int32 `json:"peerMBps,omitempty"`
}

// CUDADevice is a GPU as CUDA describes it.
type CUDADevice struct {
	UUID string `json:"uuid"`
	// Capability is the compute capability without its dot, such as 90.
	Capability int `json:"capability"`
	// SharesMemory is true if the GPU's memory is that of the host.
	SharesMemory bool `json:"sharesMemory,omitempty"`
}

// Figures converts to the API's GPUFigures, which describes the fields. Importing that would slow every start of nvmlprobe.
type Figures struct {
	MemoryMiB, MemoryGBps, MemoryBusGBps              int32
	FromHostMBps, ToHostMBps, ToPeerMBps              int32
	IntegerGOPS, FP32GFLOPS, FP64GFLOPS, TensorGFLOPS int32
	Watts, WattsLimit                                 int32
}

// CUDAFailureKind classifies why a task has ended early.
type CUDAFailureKind string

const (
	// CUDASetUp means that the task could not run, for a cause outside the driver.
	CUDASetUp CUDAFailureKind = "setUp"
	// CUDANoLibrary means that libcuda could not be loaded.
	CUDANoLibrary CUDAFailureKind = "noLibrary"
	// CUDAError means that a call has returned an error.
	CUDAError CUDAFailureKind = "error"
	// CUDAHang means that a call did not return.
	CUDAHang CUDAFailureKind = "hang"
	// CUDACrash means that the process has died.
	CUDACrash CUDAFailureKind = "crash"
	// CUDAWrongData means that a copy, the memory or a calculation was wrong.
	CUDAWrongData CUDAFailureKind = "wrongData"
)

// CUDAFailure describes why a task has ended early.
type CUDAFailure struct {
	Kind CUDAFailureKind `json:"kind"`
	// Phase names the part of the test, such as "memory". It is empty during the set-up.
	Phase string   `json:"phase,omitempty"`
	Code  CUDACode `json:"code,omitempty"`
	// Text describes the failure.
	Text string `json:"text"`
}

func (f CUDAFailure) String() string {
	if f.Phase == "" {
		return f.Text
	}
	return f.Phase + ": " + f.Text
}

// CUDACode is the return code of a CUDA call (CUresult).
type CUDACode int

// Codes that Fettle distinguishes.
const (
	CUDASystemNotReady CUDACode = 802
	CUDAUnknown        CUDACode = 999
)

// gpuErrors are the codes that show a fault of the GPU, because the test's kernels are known to be correct.
var gpuErrors = map[CUDACode]string{
	214: "uncorrectable ECC error", 220: "uncorrectable NVLink error", 226: "contained error", 700: "illegal memory access",
	714: "hardware stack error", 715: "illegal instruction", 716: "misaligned address", 717: "invalid address space",
	718: "invalid program counter", 719: "launch failed",
}

var otherErrors = map[CUDACode]string{
	2: "out of memory", 3: "initialization error", 34: "stub library", 46: "GPU busy or unavailable", 100: "no GPU", 101: "invalid GPU",
	102: "GPU not licensed", 218: "invalid PTX", 221: "PTX compiler not found", 222: "unsupported PTX version",
	304: "operating system call failed", 801: "not supported", CUDASystemNotReady: "system not ready",
	803: "driver and library do not match", CUDAUnknown: "unknown error",
}

// IsOfGPU reports whether the code shows a fault of the GPU.
func (c CUDACode) IsOfGPU() bool { return gpuErrors[c] != "" }

// String returns the code's number and description.
func (c CUDACode) String() string {
	text := "error " + strconv.Itoa(int(c))
	if description := gpuErrors[c] + otherErrors[c]; description != "" {
		return text + " (" + description + ")"
	}
	return text
}
