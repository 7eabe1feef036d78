package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// NodeReadinessRule taints the selected nodes while they do not meet its requirements.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=nrr,categories=fettle
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Mode",type=string,JSONPath=`.spec.enforcementMode`
// +kubebuilder:printcolumn:name="Taint",type=string,JSONPath=`.spec.taint.key`
// +kubebuilder:printcolumn:name="Effect",type=string,JSONPath=`.status.effect`
// +kubebuilder:printcolumn:name="Selected",type=integer,JSONPath=`.status.nodes.selected`
// +kubebuilder:printcolumn:name="Ready",type=integer,JSONPath=`.status.nodes.ready`
// +kubebuilder:printcolumn:name="Tainted",type=integer,JSONPath=`.status.taintedNodes`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="DryRun",type=boolean,JSONPath=`.spec.dryRun`,priority=1
// +kubebuilder:printcolumn:name="Spared",type=integer,JSONPath=`.status.nodes.spared`,priority=1
// +kubebuilder:printcolumn:name="Failed",type=integer,JSONPath=`.status.nodes.failed`,priority=1
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:selectablefield:JSONPath=`.spec.enforcementMode`
// +kubebuilder:selectablefield:JSONPath=`.spec.taint.key`
// +kubebuilder:selectablefield:JSONPath=`.spec.dryRun`
type NodeReadinessRule struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec NodeReadinessRuleSpec `json:"spec"`
	// +kubebuilder:default={"observedGeneration":-1}
	Status NodeReadinessRuleStatus `json:"status,omitempty"`
}

// NodeReadinessRuleSpec can be edited at any time. The controller then updates the taints.
//
// +kubebuilder:validation:XValidation:rule="self.enforcementMode != 'bootstrap-only' || !has(self.conditionPolicy) || self.conditionPolicy != 'anyOf'",message="conditionPolicy anyOf cannot be used with enforcementMode bootstrap-only"
// +kubebuilder:validation:XValidation:rule="self.enforcementMode != 'bootstrap-only' || !has(self.conditions) || self.conditions.all(c, !has(c.defaultStatus))",message="defaultStatus cannot be used with enforcementMode bootstrap-only"
// +kubebuilder:validation:XValidation:rule="(has(self.nodeSelector.matchLabels) && size(self.nodeSelector.matchLabels) > 0) || (has(self.nodeSelector.matchExpressions) && size(self.nodeSelector.matchExpressions) > 0)",message="nodeSelector must not be empty: to select every node, use the matchExpression {key: kubernetes.io/hostname, operator: Exists}"
// +kubebuilder:validation:XValidation:rule="(has(self.conditions) && size(self.conditions) > 0) || (has(self.objects) && size(self.objects) > 0)",message="spec.conditions or spec.objects must have at least one entry"
// +kubebuilder:validation:XValidation:rule="self.enforcementMode == 'bootstrap-only' || !has(self.regateOnReboot) || !self.regateOnReboot || !has(self.allowEviction) || !self.allowEviction",message="a continuous rule cannot have both regateOnReboot and allowEviction, because a network outage could evict pods beyond maxTainted; use two rules"
// +kubebuilder:validation:XValidation:rule="!has(self.taints) || self.taints.all(t, t.key != self.taint.key || t.effect != self.taint.effect)",message="taints must not repeat the key and effect of taint"
type NodeReadinessRuleSpec struct {
	// conditions are the required node conditions. They are optional if objects is set.
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=32
	// +optional
	Conditions []ConditionRequirement `json:"conditions,omitempty"`

	// conditionPolicy is allOf (the default) to require every condition, or anyOf to require at least one.
	// +optional
	ConditionPolicy ConditionPolicy `json:"conditionPolicy,omitempty"`

	// objects must all be ready too, whatever conditionPolicy is.
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	// +optional
	Objects []ObjectRequirement `json:"objects,omitempty"`

	// enforcementMode is continuous or bootstrap-only. A bootstrap-only rule no longer taints a node that has met it once.
	EnforcementMode EnforcementMode `json:"enforcementMode"`

	// taint is set on a selected node while the node does not meet the rule.
	Taint TaintSpec `json:"taint"`

	// taints are set together with taint, for example a startup taint for an autoscaler.
	// +listType=map
	// +listMapKey=key
	// +listMapKey=effect
	// +kubebuilder:validation:MaxItems=7
	// +optional
	Taints []TaintSpec `json:"taints,omitempty"`

	// allowEviction permits NoExecute taints, which evict pods at once and ignore PodDisruptionBudgets. Without it, such a taint is
	// set with the effect NoSchedule.
	// +optional
	AllowEviction bool `json:"allowEviction,omitempty"`

	// maxTainted limits how many nodes the rule taints at once, to protect against a faulty reporter. It is a number, or a
	// percentage of the selected nodes, rounded up. Further nodes are counted as spared. The limit does not apply to nodes that
	// must pass again because of regateOnReboot, or to new nodes: those created after the last change of the rule and not yet
	// evaluated by it. The default is no limit.
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:XValidation:rule="type(self) == int ? self >= 0 : self.matches('^([0-9]|[1-9][0-9]|100)%$')",message="maxTainted must be a number, 0 or more, or a percentage like 10%"
	// +optional
	MaxTainted *intstr.IntOrString `json:"maxTainted,omitempty"`

	// limitPerFault lets one fault close 20% of a pool, and beyond that three nodes a day, but never more than half, rounded up.
	// With disruption.wholeRacks in the FleetPolicy, the fault of one rack may close all of it.
	// A fault is a check and its reason, or else the failing condition or object. A pool is all nodes that have or had GPUs, or all
	// others, whatever the rule selects. Nodes that repairs have cordoned for the fault count, and those that a person had taken out
	// before it began do not. A node is spared only if all its faults are at their
	// limit. The nodes that are exempt from maxTainted are exempt here too. If both are set, both apply.
	// +optional
	LimitPerFault bool `json:"limitPerFault,omitempty"`

	// regateOnReboot makes a node pass the rule again after every reboot, as shown by status.nodeInfo.bootID. A condition with
	// a heartbeat time counts only once its reporter has updated it since the reboot. The node is also tainted while it is not
	// Ready, with NoSchedule in place of NoExecute, so that no pod is bound in the moment when it returns.
	// +optional
	RegateOnReboot bool `json:"regateOnReboot,omitempty"`

	// taintNewNodes adds the taints while a node is being created, before pods can be scheduled to it. It needs Fettle's admission
	// policy or webhook.
	// +optional
	TaintNewNodes bool `json:"taintNewNodes,omitempty"`

	// suspend stops all changes to nodes and keeps existing taints. Unlike dryRun, it does not evaluate the rule.
	// +optional
	Suspend bool `json:"suspend,omitempty"`

	// nodeSelector selects the nodes that the rule applies to. It must not be empty.
	NodeSelector NodeSelector `json:"nodeSelector"`

	// dryRun reports in status.dryRunResults what the rule would do. It changes no nodes and keeps existing taints.
	// +kubebuilder:default=false
	// +optional
	DryRun bool `json:"dryRun,omitempty"`
}

// NodeSelector selects nodes by label. It has the fields of metav1.LabelSelector, and its schema rejects invalid selectors.
//
// +structType=atomic
type NodeSelector struct {
	// matchLabels must all be on the node, with these values.
	// +optional
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(key, size(key) <= 317 && key.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))",message="keys of matchLabels must be label keys"
	MatchLabels map[string]LabelValue `json:"matchLabels,omitempty"`
	// matchExpressions must all match.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	MatchExpressions []NodeSelectorRequirement `json:"matchExpressions,omitempty"`
}

// LabelValue is the value of a label.
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:Pattern=`^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$`
type LabelValue string

// NodeSelectorRequirement is one expression of a NodeSelector.
//
// +kubebuilder:validation:XValidation:rule="self.operator in ['In', 'NotIn'] ? has(self.values) && size(self.values) > 0 : !has(self.values) || size(self.values) == 0",message="values must be given with operators In and NotIn, and only with them"
type NodeSelectorRequirement struct {
	// key is a label key.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$`
	Key string `json:"key"`
	// operator is In, NotIn, Exists or DoesNotExist.
	// +kubebuilder:validation:Enum=In;NotIn;Exists;DoesNotExist
	Operator metav1.LabelSelectorOperator `json:"operator"`
	// values are label values.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$`
	Values []string `json:"values,omitempty"`
}

// ConditionRequirement names a condition type and the status it must have.
type ConditionRequirement struct {
	// type is the type of the node condition.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=316
	Type string `json:"type"`

	// requiredStatus is the status that meets the requirement.
	// +kubebuilder:validation:Enum=True;False;Unknown
	RequiredStatus corev1.ConditionStatus `json:"requiredStatus"`

	// defaultStatus is the status of a missing condition. The default is Unknown.
	// +kubebuilder:validation:Enum=True;False;Unknown
	// +optional
	DefaultStatus corev1.ConditionStatus `json:"defaultStatus,omitempty"`

	// maxAge is how long the condition may go without an update before it counts as missing. An update is a change of its heartbeat
	// time or status, timed by the controller's clock, so use this only with reporters that renew the heartbeat. For the conditions
	// of Fettle's agent, a valid Lease counts as an update. The default is no limit.
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="maxAge must be at least 1s; write a duration such as 30s or 10m"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +optional
	MaxAge *metav1.Duration `json:"maxAge,omitempty"`

	// for is how long a change must last before it counts.
	// +optional
	For *Hold `json:"for,omitempty"`
}

// Hold sets how long a change of a condition must last before it counts, by the controller's clock. A new node is tainted at
// once.
type Hold struct {
	// adding is how long the condition must fail before the node is tainted. The default is 0s.
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="adding must not be negative; write a duration such as 30s or 10m"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +optional
	Adding *metav1.Duration `json:"adding,omitempty"`
	// removing is how long the condition must pass before the taint is removed. The default is 0s.
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="removing must not be negative; write a duration such as 30s or 10m"
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +optional
	Removing *metav1.Duration `json:"removing,omitempty"`
}

// ObjectRequirement requires something other than a node condition. Set exactly one of daemonSet, object and allocatable. A
// missing or unreadable object is not ready.
//
// +kubebuilder:validation:XValidation:rule="(has(self.daemonSet) ? 1 : 0) + (has(self.object) ? 1 : 0) + (has(self.allocatable) ? 1 : 0) == 1",message="exactly one of daemonSet, object and allocatable must be given"
type ObjectRequirement struct {
	// name identifies the requirement within the rule.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`
	// daemonSet is a DaemonSet whose pod on the node must be ready. Only a pod of the newest revision releases a node, but a
	// ready pod of an older revision does not taint one.
	// +optional
	DaemonSet *DaemonSetOnNode `json:"daemonSet,omitempty"`
	// object is an object that must be ready.
	// +optional
	Object *ReadyObject `json:"object,omitempty"`
	// allocatable is a resource that the node must offer.
	// +optional
	Allocatable *AllocatableResource `json:"allocatable,omitempty"`
}

// DaemonSetOnNode names a DaemonSet.
type DaemonSetOnNode struct {
	// namespace is the namespace of the DaemonSet.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace"`
	// name is the name of the DaemonSet.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// ReadyObject names an object of any kind that the controller may read.
type ReadyObject struct {
	// apiVersion is the API group and version of the object, such as apps/v1.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	APIVersion string `json:"apiVersion"`
	// kind is the kind of the object.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind"`
	// namespace is empty for a cluster-scoped object.
	// +kubebuilder:validation:MaxLength=63
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// name is the name of the object. $(NODE_NAME) is replaced with the name of the node.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
	// statusHint adds requirements for the object's status to those in its annotation fettle.dev/status-hint. It is a
	// comma-separated list of has-observed-generation, has-ready-condition and conditions=<type>;<type>.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	StatusHint string `json:"statusHint,omitempty"`
}

// AllocatableResource names a resource of the node's status.allocatable.
type AllocatableResource struct {
	// resource is the name of the resource, such as nvidia.com/gpu.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	Resource string `json:"resource"`
	// atLeast is the minimum quantity.
	AtLeast resource.Quantity `json:"atLeast"`
}

// TaintSpec is a taint.
//
// +kubebuilder:validation:XValidation:rule="!self.key.startsWith('node.kubernetes.io/') && !self.key.startsWith('node-role.kubernetes.io/') && !self.key.startsWith('node.cloudprovider.kubernetes.io/')",message="taint keys under node.kubernetes.io/, node-role.kubernetes.io/ and node.cloudprovider.kubernetes.io/ belong to Kubernetes"
type TaintSpec struct {
	// key is the taint key. It needs a prefix, as in readiness.k8s.io/network.
	// +kubebuilder:validation:MaxLength=317
	// +kubebuilder:validation:XValidation:rule="self.split('/').size() == 2",message="taint key must have exactly one '/' separator between prefix and name"
	// +kubebuilder:validation:XValidation:rule="self.split('/').size() != 2 || (size(self.split('/')[1]) >= 1 && size(self.split('/')[1]) <= 63)",message="the name part of the taint key must be 1-63 characters"
	// +kubebuilder:validation:XValidation:rule="self.split('/').size() != 2 || self.split('/')[1].matches('^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$')",message="the name part of the taint key must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character"
	// +kubebuilder:validation:XValidation:rule="self.split('/').size() != 2 || (size(self.split('/')[0]) <= 253 && self.split('/')[0].matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'))",message="the prefix of the taint key must be a DNS subdomain"
	Key string `json:"key"`

	// value is the taint value.
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$`
	// +optional
	Value string `json:"value,omitempty"`

	// timeAdded is accepted for compatibility and ignored.
	// +optional
	TimeAdded *metav1.Time `json:"timeAdded,omitempty"`

	// effect is the effect on pods that do not tolerate the taint. NoExecute also evicts running pods.
	// +kubebuilder:validation:Enum=NoSchedule;PreferNoSchedule;NoExecute
	Effect corev1.TaintEffect `json:"effect"`
}

// ConditionPolicy is allOf or anyOf.
// +kubebuilder:validation:Enum=allOf;anyOf
type ConditionPolicy string

// EnforcementMode is bootstrap-only or continuous.
// +kubebuilder:validation:Enum=bootstrap-only;continuous
type EnforcementMode string

const (
	ConditionPolicyAllOf ConditionPolicy = "allOf"
	ConditionPolicyAnyOf ConditionPolicy = "anyOf"

	EnforcementModeBootstrapOnly EnforcementMode = "bootstrap-only"
	EnforcementModeContinuous    EnforcementMode = "continuous"
)

// NodeReadinessRuleStatus is written by the controller. Its lists have the first 100 nodes by name, or fewer if the names are
// long, so that a rule stays under 64 KiB. The field nodes has the full counts. The lists are atomic, because managed fields
// for each entry would be larger than the lists.
type NodeReadinessRuleStatus struct {
	// observedGeneration is the generation that this status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions include Ready, which is True when the rule is valid and applied to every selected node. docs/reference/rules.md
	// lists all types and reasons.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// unseenConditionTypes are required types that the controller has not seen on any node. Check for a typo or a reporter that
	// does not run.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +optional
	UnseenConditionTypes []string `json:"unseenConditionTypes,omitempty"`

	// nodes counts the selected nodes. Absent while the rule is suspended or left to another controller.
	// +optional
	Nodes *NodeCounts `json:"nodes,omitempty"`

	// effect is the effect with which spec.taint is set. It is NoSchedule for a NoExecute taint without allowEviction.
	// +optional
	Effect corev1.TaintEffect `json:"effect,omitempty"`

	// taintedNodes is the number of selected nodes that have a taint because of this rule. Unlike nodes.held, it does not count
	// the nodes that a dry run would taint.
	// +optional
	TaintedNodes *int32 `json:"taintedNodes,omitempty"`

	// appliedNodes are selected nodes to which the rule has been applied. It is absent in a dry run.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +optional
	AppliedNodes []string `json:"appliedNodes,omitempty"`

	// failedNodes are selected nodes whose taints could not be written.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +optional
	FailedNodes []NodeFailure `json:"failedNodes,omitempty"`

	// nodeEvaluations explain why nodes are tainted.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +optional
	NodeEvaluations []NodeEvaluation `json:"nodeEvaluations,omitempty"`

	// dryRunResults shows what the rule would do now. It is present only in a dry run.
	// +optional
	DryRunResults *DryRunResults `json:"dryRunResults,omitempty"`
}

// NodeCounts counts the nodes that a rule selects.
type NodeCounts struct {
	// selected is the number of nodes that match spec.nodeSelector.
	Selected int32 `json:"selected"`
	// ready is the number of nodes that meet the rule, or have completed their bootstrap and have no leftover taint of it.
	Ready int32 `json:"ready"`
	// held is the number of nodes that the rule taints, or would taint in a dry run. It includes nodes that have the taint
	// again after their bootstrap; remove that taint yourself.
	Held int32 `json:"held"`
	// failed is the number of nodes that could not be updated.
	Failed int32 `json:"failed"`
	// spared is the number of nodes that do not meet the rule and are not tainted because of spec.maxTainted or spec.limitPerFault.
	// +optional
	Spared int32 `json:"spared,omitempty"`
	// unknown is the number of nodes that meet the rule only by the last report of an agent that has since stopped reporting. They
	// are not tainted, and do not count as ready.
	// +optional
	Unknown int32 `json:"unknown,omitempty"`
}

// NodeFailure is a node whose taints could not be written.
type NodeFailure struct {
	// nodeName is the name of the node.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	NodeName string `json:"nodeName"`
	// reason is the kind of error.
	// +kubebuilder:validation:MaxLength=256
	Reason string `json:"reason"`
	// message is the text of the error.
	// +kubebuilder:validation:MaxLength=1024
	Message string `json:"message,omitempty"`
	// lastEvaluationTime is when this error first appeared in the status.
	LastEvaluationTime metav1.Time `json:"lastEvaluationTime"`
}

// NodeEvaluation is the result of a rule for one node.
type NodeEvaluation struct {
	// nodeName is the name of the node.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	NodeName string `json:"nodeName"`
	// conditionResults has one entry for each required condition.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	ConditionResults []ConditionResult `json:"conditionResults"`
	// objectResults has one entry for each required object.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +optional
	ObjectResults []ObjectResult `json:"objectResults,omitempty"`
	// notReady is true if regateOnReboot taints the node because it is not Ready, whatever the results.
	// +optional
	NotReady bool `json:"notReady,omitempty"`
	// taintStatus shows whether the rule's taint is on the node.
	// +kubebuilder:validation:Enum=Present;Absent
	TaintStatus TaintStatus `json:"taintStatus"`
	// lastEvaluationTime is when this result last changed.
	LastEvaluationTime metav1.Time `json:"lastEvaluationTime"`
}

// ConditionResult compares a node condition with its requirement.
type ConditionResult struct {
	// type is the condition type.
	Type string `json:"type"`
	// currentStatus is the status on the node. It is Unknown for a missing condition.
	// +kubebuilder:validation:Enum=True;False;Unknown
	CurrentStatus corev1.ConditionStatus `json:"currentStatus"`
	// requiredStatus is copied from the requirement.
	// +kubebuilder:validation:Enum=True;False;Unknown
	RequiredStatus corev1.ConditionStatus `json:"requiredStatus"`
	// defaultStatus is copied from the requirement.
	// +kubebuilder:validation:Enum=True;False;Unknown
	// +optional
	DefaultStatus corev1.ConditionStatus `json:"defaultStatus,omitempty"`
	// missing is true when the node has no condition of this type.
	// +optional
	Missing bool `json:"missing,omitempty"`
	// stale is true when the condition is older than maxAge, or from before a reboot.
	// +optional
	Stale bool `json:"stale,omitempty"`
	// pending is true while a change has not lasted as long as the field for requires.
	// +optional
	Pending bool `json:"pending,omitempty"`
}

// ObjectResult is the state of one required object.
type ObjectResult struct {
	// name is the name of the requirement.
	Name string `json:"name"`
	// ready is Unknown when the object does not exist or cannot be read.
	// +kubebuilder:validation:Enum=True;False;Unknown
	Ready corev1.ConditionStatus `json:"ready"`
	// message explains why the object is not ready.
	// +kubebuilder:validation:MaxLength=1024
	// +optional
	Message string `json:"message,omitempty"`
}

// TaintStatus is Present or Absent.
type TaintStatus string

const (
	TaintPresent TaintStatus = "Present"
	TaintAbsent  TaintStatus = "Absent"
)

// DryRunResults shows what a rule would do now.
type DryRunResults struct {
	// affectedNodes is the number of selected nodes whose taints would change.
	AffectedNodes int32 `json:"affectedNodes"`
	// taintsToAdd is the number of taints that would be added.
	TaintsToAdd int32 `json:"taintsToAdd"`
	// taintsToRemove is the number of taints that would be removed.
	TaintsToRemove int32 `json:"taintsToRemove"`
	// riskyOperations is the number of selected nodes that lack at least one of the conditions, stale ones included.
	RiskyOperations int32 `json:"riskyOperations"`
	// nodesToTaint are names of nodes that would get a taint.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +optional
	NodesToTaint []string `json:"nodesToTaint,omitempty"`
	// nodesToUntaint are names of nodes that would lose a taint.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100
	// +optional
	NodesToUntaint []string `json:"nodesToUntaint,omitempty"`
	// missingConditions are the condition types that selected nodes lack.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=32
	// +optional
	MissingConditions []MissingCondition `json:"missingConditions,omitempty"`
	// summary describes the results in one sentence.
	// +kubebuilder:validation:MaxLength=4096
	Summary string `json:"summary"`
}

// MissingCondition is a condition type that nodes lack.
type MissingCondition struct {
	// type is the condition type.
	Type string `json:"type"`
	// count is the number of selected nodes that lack it.
	Count int32 `json:"count"`
	// nodes are the first 10 of them by name.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=10
	// +optional
	Nodes []string `json:"nodes,omitempty"`
}

// NodeReadinessRuleList is a list of NodeReadinessRules.
//
// +kubebuilder:object:root=true
type NodeReadinessRuleList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []NodeReadinessRule `json:"items"`
}

// BootstrapMarkerPrefix starts the Node annotation that records a completed bootstrap-only rule. The rule's UID follows.
const BootstrapMarkerPrefix = "readiness.k8s.io/bootstrap-completed-"
