package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Host shows the health of one node, as reported by its agent. The controller creates it with the name of the Node, which owns
// it.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,categories=fettle
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Agent",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`,description="whether the agent is alive"
// +kubebuilder:printcolumn:name="Health",type=string,JSONPath=`.status.health.status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.health.reason`
// +kubebuilder:printcolumn:name="Since",type=date,JSONPath=`.status.health.since`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type Host struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec HostSpec `json:"spec"`
	// +kubebuilder:default={conditions: {{type: "Ready", status: "False", reason: "HostNeverReported", message: "no agent has reported from this node", lastTransitionTime: "1970-01-01T00:00:00Z"}}}
	Status HostStatus `json:"status,omitempty"`
}

// HostSpec binds a Host to one Node object. Only the controller writes it.
type HostSpec struct {
	// nodeUID is the UID of the Node. An agent whose Node has another UID does not write to this Host.
	// +kubebuilder:validation:XValidation:rule="size(self) > 0",message="nodeUID must not be empty"
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="nodeUID is immutable; a recreated Node gets a new Host"
	NodeUID types.UID `json:"nodeUID"`
	// silences has the faults that the active Silences select on this node.
	// +listType=atomic
	// +optional
	Silences []SilencedFault `json:"silences,omitempty"`
	// labelsVersion is the resourceVersion of the Node at which its labels last differed from status.overlayLabels. When it changes,
	// the agent reads the Node again.
	// +optional
	LabelsVersion string `json:"labelsVersion,omitempty"`
}

// HostStatus is written by the node's agent. While the agent is silent, the controller sets Ready and health.status to Unknown.
type HostStatus struct {
	// conditions has one type, Ready, which shows whether the agent runs and can reach the runtime that it uses.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// agent identifies the running agent process.
	// +optional
	Agent *HostAgent `json:"agent,omitempty"`

	// workOff is why the agent runs no package, restart or reboot on this host: NoSystemd, NoDBus, DBusDenied or Disabled.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	WorkOff string `json:"workOff,omitempty"`

	// health summarizes all checks of the node.
	// +optional
	Health *HostHealth `json:"health,omitempty"`

	// conditionTypes are the sorted condition types that the agent publishes on its Node. While the agent is silent, the controller
	// sets exactly these to Unknown. Each must have a prefix, so that none of Kubernetes' own types is affected.
	// +listType=set
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=316
	// +kubebuilder:validation:items:Pattern=`^[^/]+/[^/]+$`
	// +optional
	ConditionTypes []string `json:"conditionTypes,omitempty"`

	// overlayLabels has the first 64 labels that the overlays of the agent's configuration select by, as the agent last read them:
	// KEY=VALUE, or !KEY if the Node lacks the label.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=381
	// +optional
	OverlayLabels []string `json:"overlayLabels,omitempty"`

	// hardware identifies the system, its GPUs and its RDMA cards. As JSON, it takes at most 4 KiB, or 512 bytes for each GPU if
	// that is more.
	// +optional
	Hardware *HostHardware `json:"hardware,omitempty"`

	// faults lists the open faults, and then those that have ended within about a month. As JSON, it takes at most 8 KiB. The
	// ended and the mildest ones are left out first.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Faults []HostFault `json:"faults,omitempty"`
	// faultsSince is the time since which faults has an entry for every fault that has stopped jobs.
	// +optional
	FaultsSince *metav1.Time `json:"faultsSince,omitempty"`
	// workloads lists the latest workloads that were on a GPU when one of the faults started, oldest first. The controller writes it,
	// after it has found their pods on this node.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +optional
	Workloads []FaultWorkload `json:"workloads,omitempty"`

	// gpuTest describes the load test. It is absent if the host has no NVIDIA GPU, or if its agent is older than 0.8.0.
	// +optional
	GPUTest *HostGPUTest `json:"gpuTest,omitempty"`

	// draDriver is the running driver that offers the node's GPUs through dynamic resource allocation, such as gpu.nvidia.com.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	DRADriver string `json:"draDriver,omitempty"`
	// stoppedDRADriver is the driver that has offered the node's GPUs through dynamic resource allocation, and offers none now. It
	// does not run, or CDI is off in the container runtime.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	StoppedDRADriver string `json:"stoppedDRADriver,omitempty"`
}

// HostAgent identifies an agent process.
type HostAgent struct {
	// version is the version of the agent binary.
	Version string `json:"version"`
	// id is the holder identity of the agent's Lease. It changes with every restart.
	ID string `json:"id"`
	// mode is how the agent runs.
	// +kubebuilder:validation:Enum=DaemonSet;Service
	Mode string `json:"mode"`
	// bootID is the host's /proc/sys/kernel/random/boot_id when the agent started.
	BootID string `json:"bootID"`
	// startedAt is when the agent started, by the host's clock.
	StartedAt metav1.Time `json:"startedAt"`
	// publicKey is the key with which the controller encrypts values for this agent: "hpke-x25519:" followed by 32 bytes in base64.
	// It lasts as long as the agent's state directory. If it is absent, the agent accepts no sealed values.
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:Pattern=`^[a-z0-9-]+:[A-Za-z0-9+/]+=*$`
	// +optional
	PublicKey string `json:"publicKey,omitempty"`
	// planFormat is the newest formatVersion of a HostWork that the agent can run. If it is absent, that is 1.
	// +optional
	PlanFormat int32 `json:"planFormat,omitempty"`
}

// HostHealth summarizes all checks of one node.
type HostHealth struct {
	// status is the worst result of all checks: Healthy, Degraded, Unhealthy or Unknown.
	// +kubebuilder:validation:Enum=Healthy;Degraded;Unhealthy;Unknown
	Status string `json:"status"`
	// reason is the reason of the worst check. It is empty if all checks pass.
	// +optional
	Reason string `json:"reason,omitempty"`
	// since is when the worst check got this status and reason, or when the last check recovered, by the host's clock.
	Since metav1.Time `json:"since"`
	// counts has the number of checks with each verdict.
	Counts CheckCounts `json:"counts"`
	// checks lists up to 64 checks that are neither ok nor notApplicable, worst first.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Checks []HostCheck `json:"checks,omitempty"`
	// shortages lists the kinds of physical devices of which the host once had more.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +optional
	Shortages []DeviceShortage `json:"shortages,omitempty"`
}

// DeviceShortage is a kind of physical device of which a host once had more. It ends when the devices return, or with
// `nodeagent inventory accept`.
type DeviceShortage struct {
	// kind names the devices, such as GPUs.
	// +kubebuilder:validation:MaxLength=64
	Kind string `json:"kind"`
	// check is the name of the check that counts them.
	// +kubebuilder:validation:MaxLength=253
	Check string `json:"check"`
	// condition is the type of the node condition that the check feeds.
	// +kubebuilder:validation:MaxLength=316
	// +optional
	Condition string `json:"condition,omitempty"`
	// present is the number that the host has now.
	Present int32 `json:"present"`
	// seenSinceBoot also counts the devices that the host has lost since it booted.
	SeenSinceBoot int32 `json:"seenSinceBoot"`
	// expected is the highest number that the host has had since its inventory was last accepted.
	Expected int32 `json:"expected"`
}

// CheckCounts counts checks by verdict.
type CheckCounts struct {
	// ok is the number of checks that pass.
	OK int32 `json:"ok"`
	// degraded is the number of checks that found a problem and leave their condition True.
	Degraded int32 `json:"degraded"`
	// fatal is the number of checks that make their condition False.
	Fatal int32 `json:"fatal"`
	// unknown is the number of checks without a result.
	Unknown int32 `json:"unknown"`
	// notApplicable is the number of checks that do not apply to this node.
	NotApplicable int32 `json:"notApplicable"`
}

// HostCheck is a check that does not pass.
type HostCheck struct {
	// check is the name of the check, such as cni-config.
	Check string `json:"check"`
	// status is the verdict: degraded, fatal or unknown.
	// +kubebuilder:validation:Enum=degraded;fatal;unknown
	Status string `json:"status"`
	// reason is one of the documented reasons of the check.
	Reason string `json:"reason"`
	// class is Broken, NeedsService, NotHardware, NeedsVisit or ForInformation. The first three mean that the node should take no new
	// job. It is absent while the status is unknown.
	// +optional
	Class FaultClass `json:"class,omitempty"`
	// message describes the problem. It leaves out numbers that change with every run.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Message string `json:"message,omitempty"`
	// subjects are the faulty things, such as PCI addresses, systemd units, mount points or interfaces. They are sorted.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=256
	// +optional
	Subjects []string `json:"subjects,omitempty"`
	// codes has the error codes of each subject, such as Xid119. The empty key has those without a subject.
	// +kubebuilder:validation:MaxProperties=17
	// +optional
	Codes map[string]FaultCodes `json:"codes,omitempty"`
	// kernelLog has lines of the kernel log about the fault, oldest first. Each starts with its time.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=320
	// +optional
	KernelLog []string `json:"kernelLog,omitempty"`
	// since is when the check got this status and reason, by the host's clock.
	Since metav1.Time `json:"since"`
	// condition is the type of the node condition that the check feeds.
	// +kubebuilder:validation:MaxLength=316
	// +optional
	Condition string `json:"condition,omitempty"`
}

// HostList is a list of Hosts.
//
// +kubebuilder:object:root=true
type HostList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Host `json:"items"`
}

// Types and reasons of conditions in Host.status.conditions.
const (
	// HostReady shows whether the agent runs and can reach the runtime that it uses.
	HostReady = "Ready"

	// ReasonHeartbeatReceived is written by the agent with Ready=True.
	ReasonHeartbeatReceived = "HeartbeatReceived"
	// ReasonRuntimeUnreachable is written by the agent with Ready=False when its runtime does not respond.
	ReasonRuntimeUnreachable = "RuntimeUnreachable"
	// ReasonHostStatusUnknown is written by the controller with Ready=Unknown when the agent stopped reporting.
	ReasonHostStatusUnknown = "HostStatusUnknown"
	// ReasonHeartbeatOverdue is written by the controller with Ready=Unknown. The agent stopped reporting, but so did too many
	// others, so its conditions on the Node are left as they are.
	ReasonHeartbeatOverdue = "HeartbeatOverdue"
	// ReasonHostNeverReported is written by the controller with Ready=Unknown when no agent has ever reported. A new Host has it
	// with Ready=False, because Unknown means that the controller has acted on the silence.
	ReasonHostNeverReported = "HostNeverReported"
)

// Condition types that agents publish on their Node. True is good.
const (
	// ConditionPrefix is the prefix of the types that only agents publish.
	ConditionPrefix = "fettle.dev/"

	ConditionAgentReady   = "fettle.dev/AgentReady"
	ConditionHealthy      = "fettle.dev/Healthy"
	ConditionNetworkReady = "fettle.dev/NetworkReady"
	ConditionStorageReady = "fettle.dev/StorageReady"
	ConditionGPUReady     = "fettle.dev/GPUReady"
	// ConditionGPUHardwareHealthy is False only for the hardware faults among the causes of GPUReady=False.
	ConditionGPUHardwareHealthy = "fettle.dev/GPUHardwareHealthy"
	// ConditionNoServiceNeeded is False for every other fault that is broken or needs service, and for a host that cannot run pods.
	ConditionNoServiceNeeded = "fettle.dev/NoServiceNeeded"
)

// ReasonPending is the reason of a check that has no verdict yet.
const ReasonPending = "Pending"

// ReasonFlapping is the reason of a check whose runs have improved, but whose verdict has changed too often.
const ReasonFlapping = "Flapping"

// ReasonAgentSilent is the reason of an agent's Node conditions while the agent is silent; the controller writes it with
// status Unknown.
const ReasonAgentSilent = "AgentSilent"

// ReasonHeartbeatImpaired is the reason for AgentReady=False when a running agent cannot renew its Lease. The controller keeps
// this reason when it marks that agent as silent.
const ReasonHeartbeatImpaired = "HeartbeatImpaired"

// HeartbeatIntervalAnnotation on an agent's Lease is the renewal interval, such as "10s". The controller waits at least the
// Lease's duration plus one interval before it marks the agent as silent.
const HeartbeatIntervalAnnotation = "fettle.dev/heartbeat-interval"

// InstallNamespace is the namespace of Fettle's workloads.
const InstallNamespace = "fettle-system"

// LeaseNamespace holds one Lease for every agent, named after its Node.
const LeaseNamespace = "fettle-node-lease"

// CanaryLease is the controller's watchdog Lease in LeaseNamespace. If the controller does not observe its own renewals, it
// cannot trust its view of the agents' Leases, and the fleet state is Blind. No node may have this name.
const CanaryLease = "fettle-controller-canary"
