package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// The types of this file have the JSON of those of the same names in core/v1 of Kubernetes, and a test holds them to it. Importing
// that package would link all of its kinds into the agent, on every machine: an eighth of the program.

// EnvVar is a variable in the environment of a package's steps, written as that of a container.
type EnvVar struct {
	// name of the variable.
	Name string `json:"name"`

	// value of the variable. $(NAME) in it stands for a variable that comes before, and $$ for a $.
	// +optional
	Value string `json:"value,omitempty"`

	// valueFrom is where the value is taken from; it excludes value.
	// +optional
	ValueFrom *EnvVarSource `json:"valueFrom,omitempty"`
}

// EnvVarSource names exactly one source of a value.
type EnvVarSource struct {
	// fieldRef is a field of a pod. Steps run in none: a host has spec.nodeName alone.
	// +optional
	FieldRef *ObjectFieldSelector `json:"fieldRef,omitempty"`

	// resourceFieldRef is a resource of a container. Steps run in none, so it has no value.
	// +optional
	ResourceFieldRef *ResourceFieldSelector `json:"resourceFieldRef,omitempty"`

	// configMapKeyRef is a key of a ConfigMap in the controller's namespace.
	// +optional
	ConfigMapKeyRef *KeySelector `json:"configMapKeyRef,omitempty"`

	// secretKeyRef is a key of a Secret in the controller's namespace. Its value is sealed to the agent of each node.
	// +optional
	SecretKeyRef *KeySelector `json:"secretKeyRef,omitempty"`

	// fileKeyRef is a key of a file in a pod's volume. Steps have none, so it has no value.
	// +optional
	FileKeyRef *FileKeySelector `json:"fileKeyRef,omitempty"`
}

// ObjectFieldSelector names a field of a pod.
// +structType=atomic
type ObjectFieldSelector struct {
	// apiVersion that the path is of.
	// +optional
	APIVersion string `json:"apiVersion,omitempty"`

	// fieldPath of the field, as spec.nodeName.
	FieldPath string `json:"fieldPath"`
}

// ResourceFieldSelector names a request or a limit of a container.
// +structType=atomic
type ResourceFieldSelector struct {
	// containerName of the container.
	// +optional
	ContainerName string `json:"containerName,omitempty"`

	// resource of it, as limits.cpu.
	Resource string `json:"resource"`

	// divisor is the unit of the value.
	// +optional
	Divisor resource.Quantity `json:"divisor,omitempty"`
}

// KeySelector names a key of a ConfigMap or of a Secret, as ConfigMapKeySelector and SecretKeySelector of core/v1 do.
// +structType=atomic
type KeySelector struct {
	// name of the object.
	// +kubebuilder:default=""
	// +optional
	Name string `json:"name,omitempty"`

	// key in it.
	Key string `json:"key"`

	// optional leaves the variable out where the object or the key is missing; else that is an error.
	// +optional
	Optional *bool `json:"optional,omitempty"`
}

// FileKeySelector names a key of a file of variables in a pod's volume.
// +structType=atomic
type FileKeySelector struct {
	// volumeName of the volume.
	VolumeName string `json:"volumeName"`

	// path of the file in it.
	Path string `json:"path"`

	// key in the file.
	Key string `json:"key"`

	// optional says that the file or the key may be missing.
	// +kubebuilder:default=false
	// +optional
	Optional *bool `json:"optional,omitempty"`
}

// Toleration matches taints, as that of a pod does.
type Toleration struct {
	// key of the taints; empty, with the operator Exists, for all.
	// +optional
	Key string `json:"key,omitempty"`

	// operator compares the values: Equal, which is the default, Exists, or where the controller is told so Lt and Gt.
	// +optional
	Operator string `json:"operator,omitempty"`

	// value that a taint's is compared with.
	// +optional
	Value string `json:"value,omitempty"`

	// effect of the taints; empty for all.
	// +optional
	Effect string `json:"effect,omitempty"`

	// tolerationSeconds bounds how long a pod stays. Work on a host is no pod, and is not bounded by it.
	// +optional
	TolerationSeconds *int64 `json:"tolerationSeconds,omitempty"`
}
