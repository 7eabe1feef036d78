package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Evidence is what a ticket needs from the Node and the Host. It outlasts both, and a reboot does not erase it. As JSON, it takes at
// most 16 KiB.
type Evidence struct {
	// time is when the evidence was saved.
	Time metav1.Time `json:"time"`
	// faultySince is when the oldest open fault of the node's hardware began, by the agent's record.
	// +optional
	FaultySince metav1.Time `json:"faultySince,omitzero"`
	// providerID is that of the Node.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	ProviderID string `json:"providerID,omitempty"`
	// kernelVersion is that of the Node.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	KernelVersion string `json:"kernelVersion,omitempty"`
	// gpuDriver is the version of the GPUs' kernel driver.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	GPUDriver string `json:"gpuDriver,omitempty"`
	// system identifies the server or the virtual machine.
	// +optional
	System HostSystem `json:"system,omitzero"`
	// location is the place of the host in an NVLink rack.
	// +optional
	Location HostLocation `json:"location,omitzero"`
	// faults are the checks for which the node was taken out of service.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Faults []HostCheck `json:"faults,omitempty"`
	// otherChecks are the other checks that were fatal or degraded.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +optional
	OtherChecks []HostCheck `json:"otherChecks,omitempty"`
	// faultyParts are the GPUs and RDMA cards that the faults name.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +optional
	FaultyParts []Part `json:"faultyParts,omitempty"`
	// otherParts have only their place and identity. They are removed when the node returns to service.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +optional
	OtherParts []Part `json:"otherParts,omitempty"`
	// truncated is true if items were left out to meet the size limit.
	// +optional
	Truncated bool `json:"truncated,omitempty"`
}

// PartKind is a kind of hardware that reports its identity.
// +kubebuilder:validation:Enum=GPU;RDMACard;Disk;System
type PartKind string

// Values of PartKind.
const (
	PartGPU      PartKind = "GPU"
	PartRDMACard PartKind = "RDMACard"
	PartDisk     PartKind = "Disk"
	PartSystem   PartKind = "System"
)

// Part is a device with the fields of its DeviceGroup.
type Part struct {
	// kind is GPU, RDMACard or Disk.
	Kind PartKind `json:"kind"`

	HostDevice `json:",inline"`

	// model is the product name.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Model string `json:"model,omitempty"`
	// partNumber is the manufacturer's part number.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	PartNumber string `json:"partNumber,omitempty"`
	// firmware is the firmware version.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Firmware string `json:"firmware,omitempty"`
}

// PartChange is a part of the Evidence that has left the host, and the one that has taken its place.
type PartChange struct {
	// kind is GPU, RDMACard, Disk or System.
	Kind PartKind `json:"kind"`
	// address is the PCI address that the old part had.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Address string `json:"address,omitempty"`
	// old is the serial number of the old part, or else its UUID.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Old string `json:"old,omitempty"`
	// new is the serial number of the new part, or else its UUID.
	// +kubebuilder:validation:MaxLength=64
	New string `json:"new"`
	// faulty is true if the old part is one of faultyParts.
	// +optional
	Faulty bool `json:"faulty,omitempty"`
	// time is when the controller noticed the new part.
	Time metav1.Time `json:"time"`
}
