package fleet

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// Verdict is the state of a node in one word. The type and its values are named as in JSON output.
type Verdict string

// Label returns the word that people read.
func (v Verdict) Label() string {
	if v == Held {
		return "Tainted"
	}
	return string(v)
}

// The verdicts of nodes.
const (
	// Quarantined means that a Maintenance keeps the node cordoned until a person releases it.
	Quarantined Verdict = "Quarantined"
	// Unhealthy means that a check is fatal.
	Unhealthy Verdict = "Unhealthy"
	// Silent means that the agent has stopped reporting.
	Silent Verdict = "Silent"
	// NotReady means that the kubelet does not report the node as Ready.
	NotReady Verdict = "NotReady"
	// Failed means that the work of a NodeWright has failed.
	Failed Verdict = "Failed"
	// Held means that no check is fatal, but a taint of a rule, a required NodeWright or Kubernetes keeps pods off the node.
	Held Verdict = "Held"
	// Unknown means that a check has no result, or that no agent has reported yet.
	Unknown Verdict = "Unknown"
	// Degraded means that a check found a fault that is not fatal. Its class shows whether the node should take new jobs.
	Degraded Verdict = "Degraded"
	// InMaintenance means that a Maintenance repairs, reboots, tests or holds the node.
	InMaintenance Verdict = "Maintenance"
	// Updating means that a NodeWright works on the node.
	Updating Verdict = "Updating"
	// Cordoned means that the node is healthy, and that someone else has cordoned it.
	Cordoned Verdict = "Cordoned"
	// Healthy means none of the above.
	Healthy Verdict = "Healthy"
)

// Verdicts lists all verdicts, worst first. A node has the first that applies, with these exceptions. A node that is not Ready is
// not Silent. One that a rollout has cordoned is not Held, and it is Updating during its Downtime. An active Maintenance replaces
// all but Quarantined, unless the node is down without a plan or for too long. So does a repair that has closed the node and waits for jobs.
var Verdicts = []Verdict{Quarantined, Unhealthy, Silent, NotReady, Failed, Held, Unknown, Degraded, InMaintenance, Updating, Cordoned, Healthy}

// Node summarizes a Node and its Host.
type Node struct {
	Name    string  `json:"name"`
	Verdict Verdict `json:"verdict"`
	// Reason, Message and Since describe the cause of the verdict. Check is the check that found it, if any. Source is
	// check/NAME, rule/NAME, nodewright/NAME, repairpolicy/NAME, taint/KEY, maintenance, agent or kubelet.
	Reason  string    `json:"reason,omitempty"`
	Check   string    `json:"check,omitempty"`
	Source  string    `json:"source,omitempty"`
	Message string    `json:"message,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	// TakesPods is true if the node is Ready, not cordoned, and has no taint that marks a problem. Taints that reserve a node
	// for certain pods do not count.
	TakesPods bool `json:"takesPods"`
	Cordoned  bool `json:"cordoned"`
	// Taints are the taints that mark a problem, as key=value:effect.
	Taints []string `json:"taints,omitempty"`
	// Maintenance is the name of the Maintenance that has the node.
	Maintenance string `json:"maintenance,omitempty"`
	// Repairing is the fault of a repair. Reason is then its phase.
	Repairing string `json:"repairing,omitempty"`
	// Silenced describes the open faults that do not count because of a silence.
	Silenced []string `json:"silenced,omitempty"`
	// Work is the node's status over all NodeWrights. It is empty if none has worked on the node.
	Work         nodewrightv1alpha1.Status `json:"work,omitempty"`
	AgentVersion string                    `json:"agentVersion,omitempty"`
	// Kernel and GPUDriver are the versions that the node runs.
	Kernel    string `json:"kernel,omitempty"`
	GPUDriver string `json:"gpuDriver,omitempty"`
	// GPUTest is the last load test of the GPUs. The Host has the result of each GPU.
	GPUTest *fettlev1alpha1.GPUTestResult `json:"gpuTest,omitempty"`
	// Downtime is absent unless work has planned that the node is down now, or recovers from that.
	Downtime *Downtime `json:"downtime,omitempty"`
	// SafeToSwitchOff is present during a quarantine.
	SafeToSwitchOff Safety `json:"safeToSwitchOff,omitzero"`
	// Labels is the Node's map, not a copy.
	Labels map[string]string `json:"-"`
	// Rack is set under disruption.wholeRacks.
	Rack string `json:"rack,omitempty"`

	// KubeletDown and AgentSilent are the states of the kubelet and the agent, whatever the verdict is.
	KubeletDown bool `json:"kubeletDown"`
	AgentSilent bool `json:"agentSilent"`
	// Dead is true if the node has a ticket because both are silent.
	Dead         bool      `json:"dead"`
	AgentStarted time.Time `json:"agentStarted,omitzero"`

	// queued is true if a repair has closed the node, and waits for more than its jobs.
	queued bool
	// quarantinedFor distinguishes quarantines that have the same Reason.
	quarantinedFor string
}

// Cause is a verdict and a reason that nodes share.
type Cause struct {
	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason,omitempty"`
	Check   string  `json:"check,omitempty"`
	Source  string  `json:"source,omitempty"`
	// Repairing is the fault of a repair. Reason is then its phase.
	Repairing string `json:"repairing,omitempty"`
	// Message is that of the first node.
	Message string `json:"message,omitempty"`
	// Since is the earliest time of the nodes.
	Since time.Time `json:"since,omitzero"`
	Nodes []string  `json:"nodes"`
}

// Rollout is the progress of a NodeWright.
type Rollout struct {
	Name   string                    `json:"name"`
	Status nodewrightv1alpha1.Status `json:"status"`
	// Observed is false until the controller has processed the latest spec. The other fields then describe an earlier one.
	Observed bool `json:"observed"`
	// Done is true if every selected node has completed the latest spec, or is skipped because it is quarantined.
	Done   bool `json:"done"`
	Halted bool `json:"halted"`
	// Stuck is true if no node is in progress, and the rollout cannot finish without a person.
	Stuck    bool   `json:"stuck"`
	Packages string `json:"packages,omitempty"`
	// Complete and Total count the selected nodes.
	Complete     int           `json:"complete"`
	Total        int           `json:"total"`
	Compartments []Compartment `json:"compartments"`
	// Nodes are those that are admitted and not complete, failed ones first. It needs HostWorks.
	Nodes []NodeWork `json:"nodes"`
	// Waits is what the rollout waits for, from the NodeWright's conditions.
	Waits []Wait `json:"waits"`
	// FleetPause is absent unless the fleet is paused. It needs the Policy.
	FleetPause *Pause `json:"fleetPause,omitempty"`
}

// Compartment is the progress of one compartment of a rollout.
type Compartment struct {
	Name       string `json:"name"`
	Total      int    `json:"total"`
	Complete   int    `json:"complete"`
	InProgress int    `json:"inProgress"`
	// Ceiling is the number of nodes that the budget allows at once.
	Ceiling int  `json:"ceiling"`
	Halted  bool `json:"halted"`
	// Batches are the batches that have started, in order. It needs HostWorks.
	Batches []Batch `json:"batches,omitempty"`
}

// Batch counts the nodes that were admitted together.
type Batch struct {
	Number     int `json:"number"`
	Complete   int `json:"complete"`
	InProgress int `json:"inProgress"`
	Failed     int `json:"failed"`
}

// NodeWork is the progress of a rollout on one node.
type NodeWork struct {
	Node        string `json:"node"`
	Compartment string `json:"compartment,omitempty"`
	Batch       int    `json:"batch,omitempty"`
	// Phase is Admitted, Draining, Working, Settling, Failed or Complete.
	Phase string `json:"phase"`
	// Package and Stage are what runs or has failed.
	Package string    `json:"package,omitempty"`
	Stage   string    `json:"stage,omitempty"`
	Reason  string    `json:"reason,omitempty"`
	Message string    `json:"message,omitempty"`
	Since   time.Time `json:"since,omitzero"`
	// Blockers are the pods that block the node's drain. It needs Loader.LoadDrains.
	Blockers []Blocker `json:"blockers,omitempty"`
}

// Blocker is a pod that blocks a drain.
type Blocker struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Reason    string `json:"reason"`
	Message   string `json:"message"`
	// SlurmJobs is true if the pod is a worker of Slinky that runs jobs.
	SlurmJobs bool `json:"slurmJobs,omitempty"`
	// Overdue is true if the pod has outlasted its grace period.
	Overdue bool `json:"overdue,omitempty"`
}

// Wait is a condition of a NodeWright that delays its rollout. For a blocked drain, the message names the pods.
type Wait struct {
	Type    string `json:"type"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
	// NeedsPerson is true if the wait does not end by itself.
	NeedsPerson bool `json:"needsPerson"`
}
