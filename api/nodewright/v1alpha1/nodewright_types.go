package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NodeWright applies packages to the hosts of the selected nodes.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:annotations="fettle.dev/schema=1"
// +kubebuilder:resource:scope=Cluster,categories=fettle
// +kubebuilder:subresource:status
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 53",message="the name must have at most 53 characters, because it is part of annotation keys"
// +kubebuilder:printcolumn:name="Status",type=string,JSONPath=`.status.status`
// +kubebuilder:printcolumn:name="Priority",type=integer,JSONPath=`.spec.priority`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Nodes In-Progress",type=integer,JSONPath=`.status.nodesInProgress`
// +kubebuilder:printcolumn:name="Complete Nodes",type=string,JSONPath=`.status.completeNodes`
// +kubebuilder:printcolumn:name="Packages",type=string,JSONPath=`.status.packageList`
// +kubebuilder:printcolumn:name="Policy",type=string,JSONPath=`.spec.deploymentPolicy`
// +kubebuilder:printcolumn:name="Agents",type=string,JSONPath=`.status.conditions[?(@.type=="AgentsSilent")].reason`
type NodeWright struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec NodeWrightSpec `json:"spec,omitempty"`
	// +kubebuilder:default={"observedGeneration":-1}
	Status NodeWrightStatus `json:"status,omitempty"`
}

// NodeWrightSpec sets the packages, the nodes and the pace of a rollout.
//
// +kubebuilder:validation:XValidation:rule="!has(self.interruptionBudget) || !has(self.deploymentPolicy) || size(self.deploymentPolicy) == 0",message="deploymentPolicy and interruptionBudget are mutually exclusive"
type NodeWrightSpec struct {
	// nodeSelectors selects nodes by label. Empty selects every node of the cluster.
	// +optional
	NodeSelectors metav1.LabelSelector `json:"nodeSelectors,omitempty"`

	// interruptionBudget limits how many selected nodes are worked on at once. By default, the FleetPolicy's maxUnavailable
	// does, also if no package has an interrupt.
	// +optional
	InterruptionBudget *InterruptionBudget `json:"interruptionBudget,omitempty"`

	// deploymentPolicy is the name of the DeploymentPolicy to use.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	DeploymentPolicy string `json:"deploymentPolicy,omitempty"`

	// deploymentPolicyOptions overrides settings of the policy for this NodeWright.
	// +optional
	DeploymentPolicyOptions *DeploymentPolicyOptions `json:"deploymentPolicyOptions,omitempty"`

	// priority orders NodeWrights. Lower values run first, and equal values run in name order.
	// +kubebuilder:default=200
	// +kubebuilder:validation:Minimum=1
	// +optional
	Priority int32 `json:"priority,omitempty"`

	// sequencing is node to keep that order on each node, or all to make later NodeWrights wait until this one is complete on all
	// its nodes.
	// +kubebuilder:default=node
	// +kubebuilder:validation:Enum=node;all
	// +optional
	Sequencing Sequencing `json:"sequencing,omitempty"`

	// serial runs one package at a time on a node.
	// +optional
	Serial bool `json:"serial,omitempty"`

	// podNonInterruptLabels selects protected pods, which must finish or leave before the node is drained. The selectors of the
	// FleetPolicy add to it. If that has protectedPods, so do the jobs that no selector names.
	// +optional
	PodNonInterruptLabels metav1.LabelSelector `json:"podNonInterruptLabels,omitempty"`

	// podNonInterruptConfig configures the wait for protected pods. By default the node is cordoned first, and there is no timeout.
	// +optional
	PodNonInterruptConfig *PodNonInterruptConfig `json:"podNonInterruptConfig,omitempty"`

	// drainConfig configures the drain before an interrupt.
	// +optional
	DrainConfig *DrainConfig `json:"drainConfig,omitempty"`

	// additionalTolerations allow work on nodes with further taints.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +optional
	AdditionalTolerations []Toleration `json:"additionalTolerations,omitempty"`

	// runtimeRequired keeps the runtime-required taint on a node until this NodeWright is complete there.
	// +optional
	RuntimeRequired bool `json:"runtimeRequired,omitempty"`

	// runtimeRequiredCordonAfter leaves the node cordoned when that taint is removed.
	// +optional
	RuntimeRequiredCordonAfter bool `json:"runtimeRequiredCordonAfter,omitempty"`

	// autoTaintNewNodes makes the controller add that taint to new nodes. It needs runtimeRequired.
	// +optional
	AutoTaintNewNodes bool `json:"autoTaintNewNodes,omitempty"`

	// packages maps package names to packages.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(name, name.matches('^[a-z][-a-z0-9]{0,41}[a-z]$'))",message="names of packages must match ^[a-z][-a-z0-9]{0,41}[a-z]$"
	// +kubebuilder:validation:XValidation:rule="self.all(name, !has(self[name].name) || size(self[name].name) == 0)",message="name must not be set; the key of a package is its name"
	// +kubebuilder:validation:XValidation:rule="self.all(name, !has(self[name].dependsOn) || self[name].dependsOn.all(other, other in self))",message="dependsOn must name packages of this NodeWright"
	// +kubebuilder:validation:XValidation:rule="self.all(name, !has(self[name].configInterrupts) || self[name].configInterrupts.all(key, has(self[name].configMap) && (key.contains('*') ? self[name].configMap.exists(c, c.matches('^' + key.replace('.', '[.]').replace('*', '.*') + '$')) : key in self[name].configMap)))",message="every key of configInterrupts must match a key of configMap"
	// +optional
	Packages map[string]Package `json:"packages,omitempty"`
}

// DefaultPriority is that of a NodeWright whose priority is not set.
const DefaultPriority int32 = 200

// Sequencing is node or all.
type Sequencing string

const (
	SequencingNode Sequencing = "node"
	SequencingAll  Sequencing = "all"
)

// InterruptionBudget limits how many nodes are worked on at once. Set at most one field.
//
// +kubebuilder:validation:XValidation:rule="!has(self.percent) || !has(self.count)",message="interruptionBudget takes percent or count, not both"
type InterruptionBudget struct {
	// percent is a percentage of the selected nodes, rounded down, and at least one node.
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100
	// +optional
	Percent *int32 `json:"percent,omitempty"`
	// count is a number of nodes.
	// +kubebuilder:validation:Minimum=0
	// +optional
	Count *int32 `json:"count,omitempty"`
}

// DeploymentPolicyOptions overrides settings of a DeploymentPolicy. Unset fields keep the policy's value.
type DeploymentPolicyOptions struct {
	// resetBatchStateOnCompletion overrides the policy's field of the same name.
	// +optional
	ResetBatchStateOnCompletion *bool `json:"resetBatchStateOnCompletion,omitempty"`
}

// PodNonInterruptConfig configures the wait for the pods that podNonInterruptLabels protects.
//
// +kubebuilder:validation:XValidation:rule="!has(self.onTimeout) || self.onTimeout == 'Wait' || has(self.timeout) && duration(self.timeout) > duration('0s')",message="onTimeout requires timeout"
type PodNonInterruptConfig struct {
	// beforeCordon keeps the node schedulable during the wait, also for protected pods. The node still counts against all budgets.
	// +optional
	BeforeCordon bool `json:"beforeCordon,omitempty"`
	// timeout limits the wait on each node. Unset or 0 means no limit. Time during a pause does not count.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="timeout must not be negative; write a duration such as 30s or 10m"
	// +optional
	Timeout *metav1.Duration `json:"timeout,omitempty"`
	// onTimeout is the action after the timeout. Wait fails the node, which keeps its slot and continues when the pods finish.
	// Abort fails the node and releases it and its slot. Drain drains the protected pods like all others.
	// +kubebuilder:default=Wait
	// +kubebuilder:validation:Enum=Wait;Abort;Drain
	// +optional
	OnTimeout OnTimeout `json:"onTimeout,omitempty"`
}

// DrainConfig configures the drain before an interrupt.
//
// +kubebuilder:validation:XValidation:rule="!has(self.onTimeout) || self.onTimeout == 'Wait' || has(self.timeout) && duration(self.timeout) > duration('0s')",message="onTimeout requires timeout"
type DrainConfig struct {
	// disableEviction deletes pods instead of evicting them, which ignores PodDisruptionBudgets.
	// +optional
	DisableEviction bool `json:"disableEviction,omitempty"`
	// deleteEmptyDirData allows draining pods with emptyDir volumes.
	// +kubebuilder:default=true
	// +optional
	DeleteEmptyDirData *bool `json:"deleteEmptyDirData,omitempty"`
	// force allows draining pods without a controller.
	// +kubebuilder:default=true
	// +optional
	Force *bool `json:"force,omitempty"`
	// ignoreDaemonSets skips pods of DaemonSets.
	// +kubebuilder:default=true
	// +optional
	IgnoreDaemonSets *bool `json:"ignoreDaemonSets,omitempty"`
	// timeout limits the whole drain. Unset or 0 means no limit. Time during a pause does not count.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="timeout must not be negative; write a duration such as 30s or 10m"
	// +optional
	Timeout *metav1.Duration `json:"timeout,omitempty"`
	// onTimeout is the action after the timeout. Wait fails the node, which keeps its cordon and slot. Abort fails the node,
	// uncordons it and releases its slot. Delete deletes the remaining pods, which ignores PodDisruptionBudgets, and acts like Wait
	// if pods remain after a second timeout.
	// +kubebuilder:default=Wait
	// +kubebuilder:validation:Enum=Wait;Abort;Delete
	// +optional
	OnTimeout OnTimeout `json:"onTimeout,omitempty"`
	// gracePeriod overrides the termination grace period of the pods.
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="gracePeriod must not be negative; write a duration such as 30s or 10m"
	// +optional
	GracePeriod *metav1.Duration `json:"gracePeriod,omitempty"`
}

// OnTimeout is the action for a node whose pods take too long to leave.
type OnTimeout string

const (
	// OnTimeoutWait keeps the node's cordon and slot.
	OnTimeoutWait OnTimeout = "Wait"
	// OnTimeoutAbort releases the node and its slot.
	OnTimeoutAbort OnTimeout = "Abort"
	// OnTimeoutDelete deletes the remaining pods, which ignores PodDisruptionBudgets.
	OnTimeoutDelete OnTimeout = "Delete"
	// OnTimeoutDrain drains the protected pods like all others.
	OnTimeoutDrain OnTimeout = "Drain"
)

// NodeWrightList is a list of NodeWrights.
//
// +kubebuilder:object:root=true
type NodeWrightList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []NodeWright `json:"items"`
}
