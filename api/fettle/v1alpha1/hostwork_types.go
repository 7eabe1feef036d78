package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// Formats of a plan. An agent rejects formats that it does not know.
const (
	// HostWorkFormat is the format of plans that come from NodeWrights.
	HostWorkFormat int32 = 1
	// MaintenanceFormat adds PlannedWork.maintenance.
	MaintenanceFormat int32 = 2
)

// MaintenanceWork is the name of the entry of a HostWork that has a step of a Maintenance. No NodeWright can have this name.
const MaintenanceWork = "fettle_maintenance"

// Reasons that an agent reports in a HostWork for a plan that it can never run.
const (
	// ReasonNotCarriedOut means that the agent rejects one entry of the plan.
	ReasonNotCarriedOut = "NotCarriedOut"
	// ReasonUnknownPlanFormat means that the agent does not know the format of the plan.
	ReasonUnknownPlanFormat = "UnknownPlanFormat"
)

// ReasonTestingGPUs is the reason of an entry of a HostWork while its load test runs.
const ReasonTestingGPUs = "TestingGPUs"

// HostWork has the plan and the progress of the work on one host. The controller creates it when a node has work, with the name
// of the Node, which owns it.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,path=hostworks,categories=fettle
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Work",type=string,JSONPath=`.status.work[*].nodeWright`
// +kubebuilder:printcolumn:name="Status",type=string,JSONPath=`.status.summary`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.reason`,description="why the host is not worked on at all"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type HostWork struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec HostWorkSpec `json:"spec"`
	// +kubebuilder:default={"observedGeneration":-1}
	Status HostWorkStatus `json:"status,omitempty"`
}

// HostWorkSpec is the plan. Only the controller writes it.
type HostWorkSpec struct {
	// nodeUID is the UID of the Node. An agent whose Node has another UID does not run the plan.
	// +kubebuilder:validation:XValidation:rule="size(self) > 0",message="nodeUID must not be empty"
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="nodeUID is immutable; a recreated Node gets a new HostWork"
	NodeUID types.UID `json:"nodeUID"`

	// formatVersion is the format of the plan. An agent that does not support it reports that and does not run the plan.
	// +kubebuilder:validation:Minimum=1
	FormatVersion int32 `json:"formatVersion"`

	// work has one entry per NodeWright, and at most one for a Maintenance, in the order of execution. Removing an entry does not undo its work.
	// +listType=map
	// +listMapKey=nodeWright
	// +kubebuilder:validation:MaxItems=33
	// +optional
	Work []PlannedWork `json:"work,omitempty"`
}

// PlannedWork is the plan of one NodeWright for the host.
type PlannedWork struct {
	// nodeWright is the name of the NodeWright. Packages receive it, the UID and the generation.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	NodeWright string `json:"nodeWright"`
	// uid is the UID of the NodeWright.
	UID types.UID `json:"uid"`
	// generation is the generation of the NodeWright.
	Generation int64 `json:"generation"`

	// revision is a hash of the plan, without nodeOrder, admission and hold. The agent reports the revision that it runs.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Revision string `json:"revision"`

	// serial runs one package at a time.
	// +optional
	Serial bool `json:"serial,omitempty"`

	// rollback is true if the plan restores an earlier spec. Its files may then fill a disk beyond the kubelet's eviction threshold.
	Rollback bool `json:"rollback,omitempty"`

	// nodeOrder is the position of the host in the rollout, starting at 0.
	// +optional
	NodeOrder int32 `json:"nodeOrder,omitempty"`

	// packages are sorted by name.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Packages []PlannedPackage `json:"packages,omitempty"`

	// maintenance is set if the entry is a step of a Maintenance. It needs format 2. The uid then identifies the attempt, and the
	// host keeps no state from one attempt to the next.
	// +optional
	Maintenance *PlannedMaintenance `json:"maintenance,omitempty"`

	// sealed has environment values from Secrets and the pull credentials, encrypted with the agent's public key. The keys are
	// "<package>/<variable>", and ".dockerconfigjson" for the credentials.
	// +kubebuilder:validation:MaxProperties=128
	// +optional
	Sealed map[string]string `json:"sealed,omitempty"`

	// adopted is the annotation nodeState_<nodeWright> that another controller left on the Node. The agent imports it once.
	// +kubebuilder:validation:MaxLength=16384
	// +optional
	Adopted string `json:"adopted,omitempty"`

	// admission permits the work to start. Nothing starts without it.
	// +optional
	Admission *Admission `json:"admission,omitempty"`

	// hold is a reason, such as Paused or Halted, why nothing starts despite the admission.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Hold string `json:"hold,omitempty"`
}

// PlannedMaintenance is a step of a Maintenance. Without an interrupt, a test or packages, the agent only runs its checks again.
type PlannedMaintenance struct {
	// name is the name of the Maintenance.
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`

	// interrupt is a reboot or a restart of services that belongs to no package.
	// +optional
	Interrupt *nodewrightv1alpha1.Interrupt `json:"interrupt,omitempty"`

	// testGPUs is a load test of the GPUs.
	// +optional
	TestGPUs *GPUTest `json:"testGPUs,omitempty"`

	// config has the configuration files of the entry's only package.
	// +kubebuilder:validation:MaxProperties=32
	// +optional
	Config map[string]string `json:"config,omitempty"`
}

// PlannedPackage is one package of a plan.
type PlannedPackage struct {
	// name is the name of the package.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`

	// spec is the package as written in the NodeWright, without configMap and name.
	Spec nodewrightv1alpha1.Package `json:"spec"`

	// digest is the image digest that the rollout is pinned to. Another node reported it, so the agent compares it with the tag.
	// +kubebuilder:validation:Pattern=`^sha256:[0-9a-f]{64}$`
	// +optional
	Digest string `json:"digest,omitempty"`

	// desired is Applied or Uninstalled.
	// +kubebuilder:validation:Enum=Applied;Uninstalled
	Desired string `json:"desired"`

	// config refers to the configuration of the package, if it has any.
	// +optional
	Config *PlannedConfig `json:"config,omitempty"`

	// rerun requests one more run of a stage and of all later stages.
	// +optional
	Rerun *StageRerun `json:"rerun,omitempty"`

	// retry changes with every request to retry a failed stage.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Retry string `json:"retry,omitempty"`
}

// Values of PlannedPackage.desired.
const (
	DesiredApplied     = "Applied"
	DesiredUninstalled = "Uninstalled"
)

// PlannedConfig points to the configuration of a package.
type PlannedConfig struct {
	// configMap is the name of a ConfigMap in Fettle's namespace.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	ConfigMap string `json:"configMap"`
	// hash is the hash of its data. The agent waits until the ConfigMap matches it.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	Hash string `json:"hash"`
}

// StageRerun is a request to run a stage again.
type StageRerun struct {
	// id identifies the request.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	ID string `json:"id"`
	// stage is the first stage to run again.
	// +kubebuilder:validation:XValidation:rule="self in ['apply', 'config', 'interrupt', 'post-interrupt']",message="apply, config, interrupt and post-interrupt can be run again, other stages cannot"
	Stage nodewrightv1alpha1.Stage `json:"stage"`
}

// Admission is a rollout's permit to work on one host. It allows one reboot.
type Admission struct {
	// id identifies the admission. The agent reports it back, and reboots at most once for it.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	ID string `json:"id"`

	// drained is true once the node has been drained. Packages with an interrupt wait for that.
	// +optional
	Drained bool `json:"drained,omitempty"`

	// notAfter is the deadline for starting disruptive work, by the controller's clock.
	NotAfter metav1.Time `json:"notAfter"`

	// compartment is the compartment in which the node was admitted.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Compartment string `json:"compartment,omitempty"`
	// batch is the number of the node's batch, starting at 1.
	// +optional
	Batch int32 `json:"batch,omitempty"`
	// picked is when the node was admitted.
	// +optional
	Picked metav1.Time `json:"picked,omitempty"`

	// before has the node's conditions at the time of admission. The health gate compares with them.
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	// +optional
	Before []ConditionBefore `json:"before,omitempty"`

	// waitBegan is when the wait for protected pods started, by the controller's clock. It is set only if the wait has a timeout.
	// It is removed in the same cases as drainBegan, and when the pods have finished.
	// +optional
	WaitBegan *metav1.Time `json:"waitBegan,omitempty"`

	// waitTook is how long that wait had lasted when it was last paused.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="waitTook must not be negative"
	// +optional
	WaitTook *metav1.Duration `json:"waitTook,omitempty"`

	// waited is true once that wait is over. From then on the node stays cordoned.
	// +optional
	Waited bool `json:"waited,omitempty"`

	// drainBegan is when the drain started, by the controller's clock. It is set only if the drain has a timeout and did not finish
	// at once. It is removed while the drain is paused, and when a new revision or id restarts it.
	// +optional
	DrainBegan *metav1.Time `json:"drainBegan,omitempty"`

	// drainTook is how long the drain had lasted when it was last paused.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="drainTook must not be negative"
	// +optional
	DrainTook *metav1.Duration `json:"drainTook,omitempty"`

	// outcome closes the admission, so that nothing more starts. It is empty while the admission is open.
	// +kubebuilder:validation:Enum=Succeeded;Withdrawn;Aborted
	// +optional
	Outcome string `json:"outcome,omitempty"`

	// closed is when the node passed the health gate, by the controller's clock.
	// +optional
	Closed *metav1.Time `json:"closed,omitempty"`

	// knownFaults lists the faults that are not new if they occur after the node's return.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +optional
	KnownFaults []KnownFault `json:"knownFaults,omitempty"`

	// reason is why the admission was aborted.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Reason string `json:"reason,omitempty"`
}

// Outcomes of admissions. A failed host keeps its admission open, and with it its slot, unless onTimeout is Abort.
const (
	// AdmissionSucceeded means that the work is complete and the node has passed the health gate.
	AdmissionSucceeded = "Succeeded"
	// AdmissionWithdrawn means that the node no longer needs the work.
	AdmissionWithdrawn = "Withdrawn"
	// AdmissionAborted means that pods did not leave in time and the node was released. No disruptive work had started.
	AdmissionAborted = "Aborted"
)

// ConditionBefore is a node condition at the time of admission.
type ConditionBefore struct {
	// type is the condition type.
	// +kubebuilder:validation:MaxLength=316
	Type string `json:"type"`
	// status is the status that the condition had.
	// +kubebuilder:validation:Enum="True";"False";Unknown
	Status string `json:"status"`
	// host is what the node's agent had reported. Only one entry has it, and none if no agent had reported.
	// +optional
	Host *HostBefore `json:"host,omitempty"`
}

// KnownFault is a fault that a node had before some work, or a check that did not pass at its end.
type KnownFault struct {
	// check is the name of the check.
	// +kubebuilder:validation:MaxLength=253
	Check string `json:"check"`
	// reason is the reason of the check. If it is empty, every reason matches.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Reason string `json:"reason,omitempty"`
}

// HostBefore is the health of a Host at the time of admission.
type HostBefore struct {
	// failing lists the checks that did not pass.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Failing []FailingCheck `json:"failing,omitempty"`
	// shortages lists the kinds of physical devices that were already incomplete.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +optional
	Shortages []DeviceShortage `json:"shortages,omitempty"`
	// offeredGPUs is true if the node offered GPUs to pods. It must offer some again to pass the health gate.
	// +optional
	OfferedGPUs bool `json:"offeredGPUs,omitempty"`
}

// HostWorkStatus is the progress of the work. Only the node's agent writes it.
type HostWorkStatus struct {
	// observedGeneration is the generation that this status describes. It is -1 until the first report.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions has Reconciling while work remains, and Stalled if work has failed or cannot run.
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// observedFormatVersion is the format of the last plan that the agent read.
	// +optional
	ObservedFormatVersion int32 `json:"observedFormatVersion,omitempty"`

	// summary is the most important status of all work on the host. It is verifying while finished work has not passed the
	// health gate. It can lag by ten seconds.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Summary string `json:"summary,omitempty"`

	// stateLost is true if the agent has lost its record of the work on the host. Nothing runs until an operator recovers the host.
	// +optional
	StateLost bool `json:"stateLost,omitempty"`

	// reason is why no work can run on the host. It is empty if work can run.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Reason string `json:"reason,omitempty"`
	// message explains the reason.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Message string `json:"message,omitempty"`

	// bootID is the boot ID of the host.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	BootID string `json:"bootID,omitempty"`

	// work has the progress of each NodeWright. It includes NodeWrights that have left the plan but still have packages on the
	// host.
	// +listType=map
	// +listMapKey=nodeWright
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Work []WorkProgress `json:"work,omitempty"`
}

// SummaryVerifying is the summary of a HostWork whose work is finished and has not passed the health gate.
const SummaryVerifying = "verifying"

// WorkProgress is the progress of one NodeWright on the host.
type WorkProgress struct {
	// nodeWright is the name of the NodeWright.
	// +kubebuilder:validation:MaxLength=253
	NodeWright string `json:"nodeWright"`
	// uid is the UID of the NodeWright.
	UID types.UID `json:"uid,omitempty"`

	// revision is the revision that this entry describes.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Revision string `json:"revision,omitempty"`

	// admissionID is the last admission that the agent has received.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	AdmissionID string `json:"admissionID,omitempty"`

	// status is complete when all work of the revision is done, and erroring when a stage has used up its retries.
	Status nodewrightv1alpha1.Status `json:"status"`

	// needsDrain is true while the remaining work waits for the node to be drained.
	// +optional
	NeedsDrain bool `json:"needsDrain,omitempty"`

	// needsAdmission is true while the remaining work waits for a new admission, because the host has already rebooted under this
	// one.
	// +optional
	NeedsAdmission bool `json:"needsAdmission,omitempty"`

	// ended is true when the admission has an outcome and all work that it started has stopped.
	// +optional
	Ended bool `json:"ended,omitempty"`

	// reason is why the work does not continue.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Reason string `json:"reason,omitempty"`
	// message explains the reason.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Message string `json:"message,omitempty"`

	// since is when the status last changed, by the host's clock.
	// +optional
	Since metav1.Time `json:"since,omitempty"`

	// packages lists the planned packages that have started and those that are on the host, sorted by name and version.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +optional
	Packages []PackageProgress `json:"packages,omitempty"`

	// interrupt is the running, failed or most recent interrupt.
	// +optional
	Interrupt *InterruptProgress `json:"interrupt,omitempty"`

	// gpuTest is the result of maintenance.testGPUs, once the test has ended.
	// +optional
	GPUTest *GPUTestResult `json:"gpuTest,omitempty"`

	// unverified lists the agent's conditions that check runs since the end of the work have not shown to be True. The health
	// gate waits for them. It is set only while the work is complete and its admission is open.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Unverified []UnverifiedCondition `json:"unverified,omitempty"`

	// failing lists the checks that do not pass, without their messages and subjects. It is set in the same cases as
	// unverified. The Host can lag behind it.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Failing []FailingCheck `json:"failing,omitempty"`

	// shortages lists the kinds of physical devices of which the host once had more. It is set in the same cases as unverified.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +optional
	Shortages []DeviceShortage `json:"shortages,omitempty"`
}

// FailingCheck is a check that does not pass before or after the work on the host.
type FailingCheck struct {
	// check is the name of the check.
	// +kubebuilder:validation:MaxLength=253
	Check string `json:"check"`
	// status is the verdict: degraded, fatal or unknown.
	// +kubebuilder:validation:Enum=degraded;fatal;unknown
	Status string `json:"status"`
	// reason is the reason of the check.
	// +kubebuilder:validation:MaxLength=1024
	Reason string `json:"reason"`
	// condition is the type of the node condition that the check feeds.
	// +kubebuilder:validation:MaxLength=316
	// +optional
	Condition string `json:"condition,omitempty"`
	// class is that of the check in the Host. Only an admission records it.
	// +optional
	Class FaultClass `json:"class,omitempty"`
}

// HostCheck returns the check in the form that a Host has.
func (c FailingCheck) HostCheck() HostCheck {
	return HostCheck{Check: c.Check, Status: c.Status, Reason: c.Reason, Class: c.Class, Condition: c.Condition}
}

// UnverifiedCondition is the state of a node condition after the work on the host.
type UnverifiedCondition struct {
	// type is the type of the node condition.
	// +kubebuilder:validation:MaxLength=316
	Type string `json:"type"`

	// status is Pending until each check of the condition has a settled result from runs that started after the work. Then it
	// is the status of the condition, which the Node may not show yet.
	// +kubebuilder:validation:Enum=Pending;"False";Unknown
	Status string `json:"status"`
}

// VerificationPending is the status of an UnverifiedCondition whose checks are still running.
const VerificationPending = "Pending"

// PackageProgress is the progress of one version of a package.
type PackageProgress struct {
	nodewrightv1alpha1.PackageStatus `json:",inline"`

	// digest is the digest of the image that ran.
	// +kubebuilder:validation:MaxLength=80
	// +optional
	Digest string `json:"digest,omitempty"`

	// reason is why the package does not continue.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Reason string `json:"reason,omitempty"`
	// message explains the reason.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Message string `json:"message,omitempty"`

	// since is when the stage or state last changed.
	// +optional
	Since metav1.Time `json:"since,omitempty"`
}

// InterruptProgress is the progress of an interrupt.
type InterruptProgress struct {
	// admissionID is the admission that permits the interrupt.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	AdmissionID string `json:"admissionID,omitempty"`

	// type is the type of the interrupt.
	Type nodewrightv1alpha1.InterruptType `json:"type"`

	// services are the services to restart.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +optional
	Services []string `json:"services,omitempty"`

	// state is in_progress, complete or erroring.
	State nodewrightv1alpha1.State `json:"state"`

	// phase is the phase of a reboot: Intended, Asked (requested from logind), Done or Failed.
	// +kubebuilder:validation:MaxLength=16
	// +optional
	Phase string `json:"phase,omitempty"`

	// bootIDBefore is the boot ID before the reboot.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	BootIDBefore string `json:"bootIDBefore,omitempty"`

	// restarts is the number of failed attempts.
	// +optional
	Restarts int32 `json:"restarts,omitempty"`

	// message describes the last error.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Message string `json:"message,omitempty"`
}

// HostWorkList is a list of HostWorks.
//
// +kubebuilder:object:root=true
type HostWorkList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []HostWork `json:"items"`
}
