package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Package is an image with steps that run on the host, and its settings.
type Package struct {
	// name must not be set. The name of a package is its key in packages.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Name string `json:"name,omitempty"`

	// version is a semantic version and the tag of the image. A change is an upgrade or a downgrade.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:XValidation:rule="self.matches('^v?[0-9]+([.][0-9]+){0,2}(-[0-9A-Za-z-]+([.][0-9A-Za-z-]+)*)?([+][0-9A-Za-z-]+([.][0-9A-Za-z-]+)*)?$')",message="version must be a semantic version, like 1.2.3"
	Version string `json:"version"`

	// image is the repository without tag or digest, such as ghcr.io/org/package.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:XValidation:rule="!self.matches('[\\\\s@]') && !self.split('/')[size(self.split('/')) - 1].contains(':')",message="image must be a repository without tag, digest and spaces; version is the tag, containerSHA the digest"
	Image string `json:"image"`

	// containerSHA pins the image to a digest. Changing only this field is not an upgrade.
	// +kubebuilder:validation:Pattern=`^sha256:[0-9a-f]{64}$`
	// +optional
	ContainerSHA string `json:"containerSHA,omitempty"`

	// agentImageOverride is accepted for compatibility. Its only effect is that a change retries a failed stage.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	AgentImageOverride string `json:"agentImageOverride,omitempty"`

	// interrupt runs after the package has been applied and configured.
	// +optional
	Interrupt *Interrupt `json:"interrupt,omitempty"`

	// dependsOn maps the names of packages that must complete first to their versions.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(name, size(self[name]) > 0)",message="a dependency must have a version"
	// +optional
	DependsOn map[string]PackageVersion `json:"dependsOn,omitempty"`

	// configMap maps the names of configuration files to their contents.
	// +kubebuilder:validation:MaxProperties=128
	// +kubebuilder:validation:XValidation:rule="self.all(key, key.matches('^[-._a-zA-Z0-9]{1,253}$'))",message="keys of configMap must be file names of letters, digits, '-', '_' and '.'"
	// +optional
	ConfigMap map[string]string `json:"configMap,omitempty"`

	// configInterrupts maps keys of configMap to the interrupt that runs when the key changes. Keys may contain the wildcard *.
	// +kubebuilder:validation:MaxProperties=32
	// +optional
	ConfigInterrupts map[string]Interrupt `json:"configInterrupts,omitempty"`

	// env sets environment variables for the steps.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +optional
	Env []EnvVar `json:"env,omitempty"`

	// resources limits the CPU and memory of the steps. Set all four fields or none.
	// +optional
	Resources *PackageResources `json:"resources,omitempty"`

	// gracefulShutdown is how long a stopped step has to exit. The default is 30s.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="gracefulShutdown must not be negative; write a duration such as 30s or 10m"
	// +optional
	GracefulShutdown *metav1.Duration `json:"gracefulShutdown,omitempty"`

	// stageTimeout limits each attempt at a stage, and an interrupt as a whole. The default is 1h. With 0, a stage has no limit
	// and an interrupt has two hours.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="stageTimeout must not be negative; write a duration such as 30s or 10m"
	// +optional
	StageTimeout *metav1.Duration `json:"stageTimeout,omitempty"`

	// uninstall declares that the package can be uninstalled, and requests it.
	// +optional
	Uninstall *Uninstall `json:"uninstall,omitempty"`
}

// PackageVersion is the version of a package.
//
// +kubebuilder:validation:MaxLength=128
type PackageVersion string

// Interrupt is a disruptive action, such as a reboot, that makes a package take effect.
type Interrupt struct {
	// type is service, reboot, noop or restartAllServices.
	// +kubebuilder:validation:Enum=service;reboot;noop;restartAllServices
	Type InterruptType `json:"type"`
	// services are restarted in this order, for the type service.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=255
	// +optional
	Services []string `json:"services,omitempty"`
}

// InterruptType names what an interrupt does.
type InterruptType string

const (
	InterruptService            InterruptType = "service"
	InterruptReboot             InterruptType = "reboot"
	InterruptNoop               InterruptType = "noop"
	InterruptRestartAllServices InterruptType = "restartAllServices"
)

// PackageResources limits the CPU and memory of a step. All values must be positive, and a limit must not be below its request.
// The schema does not compare them, because the API server evaluates rules before patterns and would expand a huge exponent.
//
// +kubebuilder:validation:XValidation:rule="has(self.cpuRequest) && has(self.cpuLimit) && has(self.memoryRequest) && has(self.memoryLimit)",message="resources takes all four of cpuRequest, cpuLimit, memoryRequest and memoryLimit, or none"
type PackageResources struct {
	// cpuRequest is the share of CPU time when the CPUs are busy.
	// +optional
	CPURequest *resource.Quantity `json:"cpuRequest,omitempty"`
	// cpuLimit is the maximum CPU use.
	// +optional
	CPULimit *resource.Quantity `json:"cpuLimit,omitempty"`
	// memoryRequest is the memory that is protected from reclaim.
	// +optional
	MemoryRequest *resource.Quantity `json:"memoryRequest,omitempty"`
	// memoryLimit is the maximum memory use.
	// +optional
	MemoryLimit *resource.Quantity `json:"memoryLimit,omitempty"`
}

// Uninstall declares that a package can be uninstalled, and requests it.
//
// +kubebuilder:validation:XValidation:rule="!has(self.apply) || !self.apply || has(self.enabled) && self.enabled",message="uninstall.apply needs uninstall.enabled"
type Uninstall struct {
	// enabled declares that the package has uninstall steps.
	// +optional
	Enabled bool `json:"enabled,omitempty"`
	// apply uninstalls the package from all selected nodes.
	// +optional
	Apply bool `json:"apply,omitempty"`
}
