package v1alpha1

import (
	"cmp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FaultClass states what a fault means for jobs.
// +kubebuilder:validation:MaxLength=32
type FaultClass string

const (
	// ClassBroken means that hardware does not work, so running jobs are failing.
	ClassBroken FaultClass = "Broken"
	// ClassNeedsService means that jobs may finish, but new ones should not start.
	ClassNeedsService FaultClass = "NeedsService"
	// ClassNotHardware means that new jobs would fail, and that software or configuration is the usual cause.
	ClassNotHardware FaultClass = "NotHardware"
	// ClassNeedsVisit means that a redundant part has failed or is about to. The node takes new jobs, and gets a ticket.
	ClassNeedsVisit FaultClass = "NeedsVisit"
	// ClassForInformation means that the node can take new jobs.
	ClassForInformation FaultClass = "ForInformation"
)

// StopsJobs reports whether a node with a fault of this class should take no new job.
func (c FaultClass) StopsJobs() bool { return c.OfHardware() || c == ClassNotHardware }

// OfHardware reports whether a fault of this class is one of hardware. It sets GPUHardwareHealthy or NoServiceNeeded to False.
func (c FaultClass) OfHardware() bool { return c == ClassBroken || c == ClassNeedsService }

// FaultEnd states how a fault has ended.
// +kubebuilder:validation:MaxLength=32
type FaultEnd string

// Values of HostFault.endedBy.
const (
	FaultRecovered    FaultEnd = "Recovered"
	FaultRebooted     FaultEnd = "Rebooted"
	FaultPartReplaced FaultEnd = "PartReplaced"
	FaultReleased     FaultEnd = "Released"
	FaultSuperseded   FaultEnd = "Superseded"
	FaultReconfigured FaultEnd = "Reconfigured"
	FaultSilenced     FaultEnd = "Silenced"
)

// ReleasedFaultsAnnotation on a Host has values of HostFault.releaseID, separated by commas. The agent ends these faults.
const ReleasedFaultsAnnotation = "fettle.dev/released-faults"

// FaultCodes are the error codes that one reason has on one part.
// +listType=atomic
// +kubebuilder:validation:MaxItems=128
// +kubebuilder:validation:items:MaxLength=63
type FaultCodes []string

// PodList states how far HostFault.pods is known.
// +kubebuilder:validation:MaxLength=32
type PodList string

// Values of HostFault.podList.
const (
	PodsPending  PodList = "Pending"
	PodsComplete PodList = "Complete"
)

// HostFault is the record of one reason of one check on one part. Its times are by the host's clock.
type HostFault struct {
	// check is the name of the check.
	// +kubebuilder:validation:MaxLength=253
	Check string `json:"check"`
	// reason is the reason of the check.
	// +kubebuilder:validation:MaxLength=1024
	Reason string `json:"reason"`
	// part is one of the check's subjects, such as a PCI address. It is empty if the check names none.
	// +kubebuilder:validation:MaxLength=256
	// +optional
	Part string `json:"part,omitempty"`
	// serial is the serial number that a GPU, an RDMA card or a disk had during the fault.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Serial string `json:"serial,omitempty"`
	// codes are the error codes of the latest occurrence, such as Xid119.
	// +optional
	Codes FaultCodes `json:"codes,omitempty"`
	// class is Broken, NeedsService, NotHardware, NeedsVisit or ForInformation. The first three mean that the node should take no new job.
	Class FaultClass `json:"class"`
	// start is when the latest occurrence started.
	Start metav1.Time `json:"start"`
	// faultySince is set for an open fault that continues another of the same part. It is when the first of them started.
	// +optional
	FaultySince *metav1.Time `json:"faultySince,omitempty"`
	// end is when it ended. It is absent while the fault is open.
	// +optional
	End *metav1.Time `json:"end,omitempty"`
	// endedBy is Recovered, Rebooted, PartReplaced, Released or Silenced. It is Superseded if the check reports another fault of the same
	// weight instead or a silence has ended, and Reconfigured if the check was turned off or its severity was lowered.
	// +optional
	EndedBy FaultEnd `json:"endedBy,omitempty"`
	// repeats is how often the fault has returned.
	// +optional
	Repeats int32 `json:"repeats,omitempty"`
	// firstStart is when the first occurrence started, if there were several.
	// +optional
	FirstStart *metav1.Time `json:"firstStart,omitempty"`
	// remembered is true for an open fault that a reboot hides but cannot cure. It ends with a new part or a release. A silenced one
	// counts again after its silence.
	// +optional
	Remembered bool `json:"remembered,omitempty"`
	// releaseID is set while a remembered fault is silenced, or its check no longer finds it. The agent ends the fault when the Host's
	// annotation fettle.dev/released-faults lists this ID.
	// +kubebuilder:validation:MaxLength=32
	// +optional
	ReleaseID string `json:"releaseID,omitempty"`
	// silenced is true for a fault that the check has found during a silence. Its class is ForInformation. The time before and
	// after the silence has an entry of its own.
	// +optional
	Silenced bool `json:"silenced,omitempty"`
	// pods are the pods that have had the faulty GPU during the latest occurrence, as NAMESPACE/NAME. The kubelet names them for a
	// fault that stops jobs, if a device plugin offers the GPU whole or shared.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=317
	// +optional
	Pods []string `json:"pods,omitempty"`
	// podList is Complete for an open fault if no other pod has the GPU, and Pending until the kubelet has responded. It is absent if
	// the kubelet could not be queried, if it has assigned a device whose GPU is unknown, or if the names do not fit.
	// +optional
	PodList PodList `json:"podList,omitempty"`
}

// Workload is what owns a pod, such as a Job or a Deployment. A pod without an owner is its own workload.
type Workload struct {
	// kind is the kind of the workload.
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind"`
	// namespace is the namespace of the workload.
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace"`
	// name is the name of the workload.
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// String returns the kind and the name, such as "Job team/train".
func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

// FaultWorkload is a workload that was on a GPU when a fault of that GPU started.
type FaultWorkload struct {
	// workload owns the pod that had the GPU.
	Workload Workload `json:"workload"`
	// check is the check of the fault.
	// +kubebuilder:validation:MaxLength=253
	Check string `json:"check"`
	// reason is the reason of the fault.
	// +kubebuilder:validation:MaxLength=1024
	Reason string `json:"reason"`
	// part is the part of the fault.
	// +kubebuilder:validation:MaxLength=256
	// +optional
	Part string `json:"part,omitempty"`
	// start is when that occurrence of the fault started.
	Start metav1.Time `json:"start"`
	// inferred is true if the workload may have had another GPU. The kubelet does not name a pod that has failed, and this was the
	// only workload whose GPU pods failed on the node at that time.
	// +optional
	Inferred bool `json:"inferred,omitempty"`
}

// IsOf reports whether the entry belongs to any occurrence of a fault.
func (w FaultWorkload) IsOf(f HostFault) bool {
	return w.Check == f.Check && w.Reason == f.Reason && w.Part == f.Part
}

// Onset returns since when the part of an open fault has been faulty.
func (f HostFault) Onset() metav1.Time { return *cmp.Or(f.FaultySince, &f.Start) }

// IsOpen reports whether the fault has not ended.
func (f HostFault) IsOpen() bool { return f.End == nil }

// Equal reports whether two faults are the same in every field.
func (f HostFault) Equal(o HostFault) bool {
	return f.Check == o.Check && f.Reason == o.Reason && f.Part == o.Part && f.Serial == o.Serial && f.Class == o.Class &&
		f.Start.Equal(&o.Start) && f.End.Equal(o.End) && f.EndedBy == o.EndedBy && f.Repeats == o.Repeats && f.FirstStart.Equal(o.FirstStart) &&
		f.Remembered == o.Remembered && f.ReleaseID == o.ReleaseID && f.Silenced == o.Silenced && slices.Equal(f.Pods, o.Pods) &&
		f.PodList == o.PodList && f.FaultySince.Equal(o.FaultySince) && slices.Equal(f.Codes, o.Codes)
}

// Split divides a fault by its codes into what isSilenced selects and what still counts. Either can be nil. isSilenced gets the
// fault with at most one code.
func (f HostFault) Split(isSilenced func(HostFault) bool) (silenced, counted *HostFault) {
	add := func(codes FaultCodes) {
		one := f
		one.Codes = codes
		side := &counted
		if isSilenced(one) {
			side = &silenced
		}
		if *side != nil {
			one.Codes = slices.Concat((*side).Codes, codes)
		}
		*side = &one
	}
	if len(f.Codes) == 0 {
		add(nil)
	}
	for _, code := range f.Codes {
		add(FaultCodes{code})
	}
	return silenced, counted
}

// AwaitsReboot reports whether a remembered fault cannot be released, because its check still finds it.
func (f HostFault) AwaitsReboot() bool { return f.Remembered && f.ReleaseID == "" }

// Describe returns the reason, the codes and the part, such as "XidFatal (Xid54) on 0000:1b:00.0".
func (f HostFault) Describe() string {
	description := f.Reason
	if len(f.Codes) > 0 {
		description += " (" + strings.Join(f.Codes, ", ") + ")"
	}
	if f.Part != "" {
		description += " on " + f.Part
	}
	return description
}

// Releases reports whether the Host's ReleasedFaultsAnnotation lists a fault.
func (h *Host) Releases(f HostFault) bool {
	return f.ReleaseID != "" && slices.Contains(strings.Split(h.Annotations[ReleasedFaultsAnnotation], ","), f.ReleaseID)
}
