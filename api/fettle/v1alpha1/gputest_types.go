package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Limits of GPUTest.duration, as in the CRD.
const (
	DefaultGPUTestDuration = time.Minute
	MinGPUTestDuration     = time.Second
	MaxGPUTestDuration     = 4 * time.Hour
)

// ReasonGPUsNeverTested is reported by a check of the kind gpu-test-schedule. No health gate counts it, because the test can only follow
// the work that makes the GPUs usable.
const ReasonGPUsNeverTested = "GPUsNeverTested"

// GPUTest is a load test of all NVIDIA GPUs of a host.
type GPUTest struct {
	// duration is how long the GPUs are under load. The default is 1m.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('4h')",message="duration must be from 1s to 4h; write a duration such as 30s or 10m"
	// +optional
	Duration *metav1.Duration `json:"duration,omitempty"`
}

// Load returns the duration, or its default.
func (t GPUTest) Load() time.Duration {
	if t.Duration == nil {
		return DefaultGPUTestDuration
	}
	return t.Duration.Duration
}

// GPUTestOutcome is the result of a load test for one GPU or for all.
// +kubebuilder:validation:Enum=Passed;Failed;NotTested
type GPUTestOutcome string

// Values of GPUTestOutcome.
const (
	GPUTestPassed GPUTestOutcome = "Passed"
	GPUTestFailed GPUTestOutcome = "Failed"
	GPUNotTested  GPUTestOutcome = "NotTested"
)

// HostGPUTest describes the load test on a host with NVIDIA GPUs.
type HostGPUTest struct {
	// unavailable is why the agent cannot test any GPU of this host. It is empty if the agent knows no such reason.
	// +kubebuilder:validation:MaxLength=256
	// +optional
	Unavailable string `json:"unavailable,omitempty"`
	// last is the result of the latest test.
	// +optional
	Last *GPUTestResult `json:"last,omitempty"`
}

// GPUTestResult is the result of one load test.
type GPUTestResult struct {
	// result is Failed if any GPU has failed, Passed if all have passed, and otherwise NotTested.
	Result GPUTestOutcome `json:"result"`
	// time is when the test ended.
	Time metav1.Time `json:"time"`
	// message counts the GPUs, and names those that have not passed.
	// +kubebuilder:validation:MaxLength=512
	Message string `json:"message"`
	// gpus has the result of each GPU. It is empty if the test could not start.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +optional
	GPUs []TestedGPU `json:"gpus,omitempty"`
}

// Summary returns the result without its GPUs. r may be nil.
func (r *GPUTestResult) Summary() *GPUTestResult {
	if r == nil {
		return nil
	}
	return &GPUTestResult{Result: r.Result, Time: r.Time, Message: r.Message}
}

// TestedGPU is the result of a load test for one GPU.
type TestedGPU struct {
	// address is the PCI address.
	// +kubebuilder:validation:MaxLength=32
	Address string `json:"address"`
	// result is Passed, Failed or NotTested.
	Result GPUTestOutcome `json:"result"`
	// reason is the reason of the fault of a GPU that has failed. A GPU that has passed has the reason GPUUnlikeOthers if a comparison
	// with other GPUs found a difference.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Reason string `json:"reason,omitempty"`
	// message explains the reason, or why the GPU was not tested.
	// +kubebuilder:validation:MaxLength=200
	// +optional
	Message string `json:"message,omitempty"`
	// figures are what the test has measured.
	// +optional
	Figures GPUFigures `json:"figures,omitzero"`
}

// GPUFigures are the measurements of one GPU. Speeds are medians. A figure is absent if it was not measured.
type GPUFigures struct {
	// memoryMiB is the amount of memory that was tested.
	// +optional
	MemoryMiB int32 `json:"memoryMiB,omitempty"`
	// memoryGBps is the speed of the memory in GB/s, reads and writes together.
	// +optional
	MemoryGBps int32 `json:"memoryGBps,omitempty"`
	// memoryBusGBps is the limit of that speed, from the memory's clock and the width of its bus.
	// +optional
	MemoryBusGBps int32 `json:"memoryBusGBps,omitempty"`
	// fromHostMBps is the speed of copies from the host in MB/s.
	// +optional
	FromHostMBps int32 `json:"fromHostMBps,omitempty"`
	// toHostMBps is the speed of copies to the host in MB/s.
	// +optional
	ToHostMBps int32 `json:"toHostMBps,omitempty"`
	// toPeerMBps is the speed of copies to the slowest peer in MB/s.
	// +optional
	ToPeerMBps int32 `json:"toPeerMBps,omitempty"`
	// integerGOPS is the speed of 32-bit integer arithmetic, in billions of operations per second.
	// +optional
	IntegerGOPS int32 `json:"integerGOPS,omitempty"`
	// fp32GFLOPS is the speed of 32-bit floating-point arithmetic.
	// +optional
	FP32GFLOPS int32 `json:"fp32GFLOPS,omitempty"`
	// fp64GFLOPS is the speed of 64-bit floating-point arithmetic.
	// +optional
	FP64GFLOPS int32 `json:"fp64GFLOPS,omitempty"`
	// tensorGFLOPS is the speed of the tensor cores with 16-bit floats.
	// +optional
	TensorGFLOPS int32 `json:"tensorGFLOPS,omitempty"`
	// watts is the highest power that was read during the test.
	// +optional
	Watts int32 `json:"watts,omitempty"`
	// wattsLimit is the GPU's power limit.
	// +optional
	WattsLimit int32 `json:"wattsLimit,omitempty"`
}
