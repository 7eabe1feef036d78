package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// DefaultCompartment is the compartment of the nodes that no other selects.
const DefaultCompartment = "__default__"

// DeploymentPolicy sets how the NodeWrights that refer to it are rolled out. It divides the nodes into compartments, each with
// a budget and a strategy.
//
// +kubebuilder:object:root=true
// +kubebuilder:metadata:annotations="fettle.dev/schema=1"
// +kubebuilder:resource:scope=Cluster,categories=fettle
type DeploymentPolicy struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec DeploymentPolicySpec `json:"spec"`
}

// DeploymentPolicySpec has the compartments.
type DeploymentPolicySpec struct {
	// default applies to the nodes that no compartment selects.
	Default PolicyDefault `json:"default"`

	// compartments are groups of nodes. A node that matches several belongs to the one with the safest strategy.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=64
	// +optional
	Compartments []Compartment `json:"compartments,omitempty"`

	// resetBatchStateOnCompletion restarts with the first batch after a rollout completes or a package version changes.
	// +kubebuilder:default=true
	// +optional
	ResetBatchStateOnCompletion *bool `json:"resetBatchStateOnCompletion,omitempty"`
}

// PolicyDefault is the budget and the strategy of nodes that no compartment selects.
type PolicyDefault struct {
	// budget limits how many nodes are worked on at once.
	Budget DeploymentBudget `json:"budget"`
	// strategy sets how batches grow.
	Strategy DeploymentStrategy `json:"strategy"`
}

// Compartment is a group of nodes with its own budget and strategy.
type Compartment struct {
	// name is the name of the compartment.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self != '__default__'",message="the name __default__ is reserved for the nodes that no compartment selects"
	Name string `json:"name"`
	// selector selects the nodes by label.
	Selector metav1.LabelSelector `json:"selector"`
	// budget limits how many nodes are worked on at once.
	Budget DeploymentBudget `json:"budget"`
	// strategy sets how batches grow. Without it, batches are as large as the budget.
	// +optional
	Strategy *DeploymentStrategy `json:"strategy,omitempty"`
}

// DeploymentBudget limits how many nodes of a compartment are worked on at once. Set exactly one field.
//
// +kubebuilder:validation:XValidation:rule="has(self.percent) != has(self.count)",message="budget takes either percent or count"
type DeploymentBudget struct {
	// percent is a percentage of the compartment's nodes, rounded down, and at least one node.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	// +optional
	Percent *int32 `json:"percent,omitempty"`
	// count is a number of nodes.
	// +kubebuilder:validation:Minimum=1
	// +optional
	Count *int32 `json:"count,omitempty"`
}

// DeploymentStrategy sets how batches grow. Set exactly one field.
//
// +kubebuilder:validation:XValidation:rule="(has(self.fixed) ? 1 : 0) + (has(self.linear) ? 1 : 0) + (has(self.exponential) ? 1 : 0) == 1",message="strategy takes exactly one of fixed, linear and exponential"
type DeploymentStrategy struct {
	// fixed keeps all batches the same size.
	// +optional
	Fixed *FixedStrategy `json:"fixed,omitempty"`
	// linear adds delta nodes to each batch.
	// +optional
	Linear *LinearStrategy `json:"linear,omitempty"`
	// exponential multiplies the size of each batch by growthFactor.
	// +optional
	Exponential *ExponentialStrategy `json:"exponential,omitempty"`
}

// BatchLimits are common to all strategies.
type BatchLimits struct {
	// initialBatch is the size of the first batch.
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	// +optional
	InitialBatch int32 `json:"initialBatch,omitempty"`
	// batchThreshold is the percentage of a batch's nodes that have to succeed.
	// +kubebuilder:default=100
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	// +optional
	BatchThreshold int32 `json:"batchThreshold,omitempty"`
	// failureThreshold is the number of consecutive failed batches that halts the rollout. Without it, three harmed nodes
	// of any 50 in a row halt it. Faults that begin after the return of their nodes always count that way.
	// +kubebuilder:validation:Minimum=1
	// +optional
	FailureThreshold *int32 `json:"failureThreshold,omitempty"`
	// safetyLimit is the progress, as a percentage of the nodes, up to which a failed batch makes the next one smaller.
	// +kubebuilder:default=50
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	// +optional
	SafetyLimit int32 `json:"safetyLimit,omitempty"`
}

// FixedStrategy has batches of one size.
type FixedStrategy struct {
	BatchLimits `json:",inline"`
}

// LinearStrategy has batches that grow by a number.
type LinearStrategy struct {
	BatchLimits `json:",inline"`
	// delta is the number of nodes added to each batch.
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	// +optional
	Delta int32 `json:"delta,omitempty"`
}

// ExponentialStrategy has batches that grow by a factor.
type ExponentialStrategy struct {
	BatchLimits `json:",inline"`
	// growthFactor is the factor by which each batch grows.
	// +kubebuilder:default=2
	// +kubebuilder:validation:Minimum=2
	// +optional
	GrowthFactor int32 `json:"growthFactor,omitempty"`
}

// DeploymentPolicyList is a list of DeploymentPolicies.
//
// +kubebuilder:object:root=true
type DeploymentPolicyList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []DeploymentPolicy `json:"items"`
}
