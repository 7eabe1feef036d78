package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// Operation is a one-time request about the work of a NodeWright, or to resume a RepairPolicy. If it has a generateName, it is
// deleted a day after it finishes.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,categories=fettle
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Action",type=string,JSONPath=`.spec.action`
// +kubebuilder:printcolumn:name="NodeWright",type=string,JSONPath=`.spec.nodeWright`
// +kubebuilder:printcolumn:name="Package",type=string,JSONPath=`.spec.package`
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.message`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type Operation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec OperationSpec `json:"spec"`
	// +kubebuilder:default={"observedGeneration":-1}
	Status OperationStatus `json:"status,omitempty"`
}

// OperationSpec is the request. It is immutable.
//
// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="an Operation cannot be changed; create a new one"
// +kubebuilder:validation:XValidation:rule="self.action in ['Rerun', 'Retry'] == has(self.package)",message="package is required for Rerun and Retry, and forbidden for other actions"
// +kubebuilder:validation:XValidation:rule="(self.action == 'Rerun') == has(self.stage)",message="stage is required for Rerun, and forbidden for other actions"
// +kubebuilder:validation:XValidation:rule="self.action != 'ResetBatches' || !has(self.nodes)",message="ResetBatches applies to all nodes and cannot select any"
// +kubebuilder:validation:XValidation:rule="self.action in ['Rerun', 'Retry'] || !has(self.currentConfig) || !self.currentConfig",message="currentConfig is only for Rerun and Retry"
// +kubebuilder:validation:XValidation:rule="(self.action == 'Resume') == has(self.repairPolicy)",message="repairPolicy is required for Resume, and forbidden for other actions"
// +kubebuilder:validation:XValidation:rule="(self.action == 'Resume') != has(self.nodeWright)",message="nodeWright is forbidden for Resume, and required for other actions"
// +kubebuilder:validation:XValidation:rule="self.action != 'Resume' || !has(self.nodes)",message="Resume applies to all nodes and cannot select any"
type OperationSpec struct {
	// action is what to do. Rerun runs a stage and all later stages again. Retry retries a failed stage. Reset restarts all work on
	// the nodes. ResetBatches retries the failed nodes and restarts with the first batch, which resumes a halted rollout.
	// Resume resumes the halted rules of a RepairPolicy.
	// +kubebuilder:validation:Enum=Rerun;Retry;Reset;ResetBatches;Resume
	Action string `json:"action"`

	// nodeWright is the name of the NodeWright, for every action except Resume.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	NodeWright string `json:"nodeWright,omitempty"`

	// repairPolicy is the name of the RepairPolicy, for Resume.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +optional
	RepairPolicy string `json:"repairPolicy,omitempty"`

	// package is the name of the package, for Rerun and Retry.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Package string `json:"package,omitempty"`

	// stage is the first stage to run again, for Rerun.
	// +kubebuilder:validation:XValidation:rule="self in ['apply', 'config', 'interrupt', 'post-interrupt']",message="apply, config, interrupt and post-interrupt can be run again, other stages cannot"
	// +optional
	Stage nodewrightv1alpha1.Stage `json:"stage,omitempty"`

	// currentConfig, for Rerun and Retry, first activates a deferred change of the package's configMap. The configMap is
	// shared, so the change then rolls out to all nodes.
	// +optional
	CurrentConfig bool `json:"currentConfig,omitempty"`

	// nodes are node names. The default is all nodes that the NodeWright selects.
	// +listType=set
	// +kubebuilder:validation:MaxItems=1000
	// +kubebuilder:validation:items:MaxLength=253
	// +optional
	Nodes []string `json:"nodes,omitempty"`
}

// Actions of Operations.
const (
	ActionRerun        = "Rerun"
	ActionRetry        = "Retry"
	ActionReset        = "Reset"
	ActionResetBatches = "ResetBatches"
	ActionResume       = "Resume"
)

// OperationStatus is the result of the request.
type OperationStatus struct {
	// observedGeneration is the generation that this status describes. It is -1 until the first report.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// conditions has Reconciling while the Operation waits, and Stalled if it has failed.
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// phase is Waiting until every node has received the request, then Done. It is Failed if the request is invalid.
	// +kubebuilder:validation:Enum=Waiting;Done;Failed
	// +optional
	Phase string `json:"phase,omitempty"`
	// message shows what the Operation waits for, how many nodes received it, or why it failed.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Message string `json:"message,omitempty"`
	// bootIDs has the boot ID of each node that a requested reboot waits for, as of the request. A node that has rebooted since
	// is not rebooted again.
	// +optional
	BootIDs map[string]string `json:"bootIDs,omitempty"`
	// ended is the time at which the Operation finished.
	// +optional
	Ended *metav1.Time `json:"ended,omitempty"`
}

// Phases of Operations.
const (
	OperationWaiting = "Waiting"
	OperationDone    = "Done"
	OperationFailed  = "Failed"
)

// OperationList is a list of Operations.
//
// +kubebuilder:object:root=true
type OperationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Operation `json:"items"`
}
