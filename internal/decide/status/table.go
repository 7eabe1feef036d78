package status

import (
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/progress"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Condition documents a condition type of NodeWrights. Types and reasons are part of the API and must not be renamed.
type Condition struct {
	Type string
	// Description explains what the condition means when it is True.
	Description string
	Reasons     reasons.Table
	// Event is the reason of the event that is emitted when the condition becomes True, or empty for no event.
	Event string
}

// Condition types. Ready is always present. The others are present only while they are True.
const (
	Ready                    = "Ready"
	Halted                   = "Halted"
	Blocked                  = "Blocked"
	DrainBlocked             = "DrainBlocked"
	PolicyHolds              = "PolicyHolds"
	ConfigHeld               = "ConfigHeld"
	NotPossible              = "NotPossible"
	DeploymentPolicyNotFound = "DeploymentPolicyNotFound"
	TaintNotTolerable        = "TaintNotTolerable"
	NodesIgnored             = "NodesIgnored"
	NodesQuarantined         = "NodesQuarantined"
	ApplyPackage             = "ApplyPackage"
	UninstallInProgress      = "UninstallInProgress"
	UninstallFailed          = "UninstallFailed"
	NodeStateMalformed       = "NodeStateMalformed"
	DeletionBlocked          = "DeletionBlocked"
	NodesFailed              = "NodesFailed"
	HealthGatePending        = "HealthGatePending"
	AgentsSilent             = "AgentsSilent"
	SpecWarning              = "SpecWarning"
	Stalled                  = progress.Stalled
)

// Condition reasons, except those that have the name of their type.
const (
	NodesConverged = "NodesConverged"
	Progressing    = "Progressing"
	Erroring       = "Erroring"
	Paused         = "Paused"
	Waiting        = "Waiting"
	Disabled       = "Disabled"
	Unknown        = "Unknown"

	ForeignController = "ForeignController"
	ForeignPods       = "ForeignPods"
	ForeignSchema     = "ForeignSchema"

	BatchesFailed = "BatchesFailed"
	NodesHarmed   = "NodesHarmed"

	DependencyUninstalled = "DependencyUninstalled"

	NodesNotFinished = "NodesNotFinished"
	BeingUninstalled = "BeingUninstalled"

	ConfigNotWritten = "ConfigNotWritten"
	ConfigNameTaken  = "ConfigNameTaken"

	Unsealed = "Unsealed"

	StartupTaintMissing = "StartupTaintMissing"

	Invalid  = "Invalid"
	TooLarge = "TooLarge"
	// Denied means that the API server rejects the controller's write of a plan.
	Denied = "Denied"

	UninstallPodFailing          = "UninstallPodFailing"
	ParseError                   = "ParseError"
	MalformedNodeState           = "MalformedNodeState"
	PausedWithPendingUninstall   = "PausedWithPendingUninstall"
	DisabledWithPendingUninstall = "DisabledWithPendingUninstall"
)

const podDisruptionBudget = "PodDisruptionBudget"

const configWriteAdvice = "check the controller's log for the validation error, or the quota, policy or webhook that rejects it; the write is retried every five seconds"

// Conditions lists all conditions of a NodeWright, in display order.
var Conditions = []Condition{
	{Type: Ready, Description: "every selected node is complete, or skipped because it is quarantined", Event: "State", Reasons: reasons.Table{
		{Name: NodesConverged, Severity: reasons.Info, Description: "every selected node is complete", Action: "nothing"},
		{Name: Progressing, Severity: reasons.Degraded, Description: "work is in progress on nodes", Action: "wait; `status.nodeStatus` lists the nodes"},
		{Name: Erroring, Severity: reasons.Fatal, Description: "a node has failed, and no other node is in progress", Action: "see the condition `NodesFailed` and [failed nodes](../guides/undo-rollouts.md#failed-nodes)"},
		{Name: Blocked, Severity: reasons.Degraded, Description: "the remaining nodes need an operator", Action: "see the other conditions"},
		{Name: Waiting, Severity: reasons.Degraded, Description: "the remaining nodes are queued; the message names the NodeWrights that come first", Action: "wait, or see the condition `PolicyHolds`"},
		{Name: Paused, Severity: reasons.Degraded, Description: "the pause annotation is `true`", Action: "remove the annotation to resume"},
		{Name: Disabled, Severity: reasons.Degraded, Description: "the disable annotation is `true`", Action: "remove the annotation to resume"},
		{Name: Unknown, Severity: reasons.Unknown, Description: "the state of the nodes is unknown", Action: "check the controller's log"},
		{Name: ForeignController, Severity: reasons.Fatal, Description: "another controller manages the same kinds; no work runs", Action: "stop that controller as the message describes"},
		{Name: ForeignPods, Severity: reasons.Fatal, Description: "another controller still has pods that work on hosts; no work runs", Action: "wait for the pods, or delete them and their Jobs"},
		{Name: ForeignSchema, Severity: reasons.Fatal, Description: "the cluster's CRD for this kind is not Fettle's; no work runs", Action: "apply Fettle's CRD as the message describes"},
	}},
	{Type: Halted, Description: "the rollout, or one of its compartments, starts no further nodes", Event: Halted, Reasons: reasons.Table{
		{Name: NodesHarmed, Severity: reasons.Fatal, Description: "this version has harmed three of 50 consecutive nodes; the message names them", Action: "roll back, or fix the cause and [resume the rollout](../guides/undo-rollouts.md#halted-rollouts)"},
		{Name: BatchesFailed, Severity: reasons.Fatal, Description: "the number of consecutive failed batches reached `failureThreshold`; the message lists the compartment, its failed nodes and their reasons", Action: "fix the nodes or the package, then [reset the batches](../guides/undo-rollouts.md#halted-rollouts)"},
	}},
	{Type: NodesFailed, Description: "work has failed on nodes", Reasons: singleReason(NodesFailed, reasons.Fatal,
		"the message lists the first nodes, each with its error and the last output of the failed step", "fix the cause, then [retry](../guides/undo-rollouts.md#failed-nodes)")},
	{Type: AgentsSilent, Description: "agents of selected nodes have stopped reporting", Event: AgentsSilent, Reasons: singleReason(planner.AgentSilent, reasons.Unknown,
		"the status of these nodes is from their last report", "check the agents; see [silent agents](../operations/agent-liveness.md)")},
	{Type: HealthGatePending, Description: "nodes have finished their work and have not passed the health gate", Reasons: singleReason(planner.AwaitsHealth, reasons.Info,
		"the message lists the conditions that each node waits for", "wait, or fix what the message names")},
	{Type: Blocked, Description: "nodes need an operator", Reasons: reasons.Table{
		{Name: DependencyUninstalled, Severity: reasons.Fatal, Description: "a package depends on one that is being uninstalled or was uninstalled", Action: "remove the dependency, or revert the uninstall"},
		{Name: planner.NonInterruptPodsRunning, Severity: reasons.Degraded, Description: "protected pods or Slurm jobs run on these nodes, so the nodes cannot be drained yet", Action: "wait for the jobs, or stop them"},
		{Name: planner.AgentSilent, Severity: reasons.Degraded, Description: "no agent reports from these nodes; a node is skipped unless its work has started", Action: "start the agent, or exclude the node"},
		{Name: string(planner.HostWorkUnavailable), Severity: reasons.Degraded, Description: "the agents of these nodes cannot run packages; a node is skipped unless its work has started", Action: "fix what the message names, or exclude the node"},
		{Name: nodewright.ImagePullFailed, Severity: reasons.Degraded, Description: "these nodes cannot pull an image, and keep trying", Action: "check the image name, the registry, the credentials and the free disk space; the message names the cause"},
		{Name: nodewright.RebootInhibited, Severity: reasons.Degraded, Description: "another program blocks the reboot of these nodes; the message names it", Action: "wait for that program, or stop it"},
		{Name: Unsealed, Severity: reasons.Fatal, Description: "these nodes are next, but the pull credentials or a value from a Secret or ConfigMap cannot be delivered to them", Action: "depending on the message: apply `deploy/sealed-values` if the controller may not read the object, create the object, or check why the agent has not published its key"},
		{Name: TooLarge, Severity: reasons.Fatal, Description: "these nodes are next, but the plan with all sealed values does not fit into one object", Action: "make the values smaller"},
		{Name: Denied, Severity: reasons.Fatal, Description: "these nodes are next, but the API server rejects the controller's write of their HostWork", Action: "check the controller's log for the missing RBAC permission, or the policy or webhook that rejects the write"},
		{Name: planner.MultipleCauses, Severity: reasons.Fatal, Description: "several of these reasons apply", Action: "see the message"},
	}},
	{Type: DrainBlocked, Description: "a drain is blocked", Reasons: reasons.Table{
		{Name: podDisruptionBudget, Severity: reasons.Degraded, Description: "a PodDisruptionBudget currently allows no eviction", Action: "wait until its pods are healthy again"},
		{Name: "PodDisruptionBudgetDeadlock", Severity: reasons.Fatal, Description: "a PodDisruptionBudget can never allow an eviction with its current settings and number of pods", Action: "change the budget or the number of replicas"},
		{Name: "ManyPodDisruptionBudgets", Severity: reasons.Fatal, Description: "several PodDisruptionBudgets select a pod, and the API server does not evict such pods", Action: "keep only one of the budgets"},
		{Name: "UnmanagedPod", Severity: reasons.Fatal, Description: "no controller would recreate a pod, and `drainConfig.force` is off", Action: "evict the pod, or set `force`"},
		{Name: "EmptyDirData", Severity: reasons.Fatal, Description: "a pod has emptyDir data that would be lost, and `drainConfig.deleteEmptyDirData` is off", Action: "evict the pod, or set `deleteEmptyDirData`"},
		{Name: "EvictionRefused", Severity: reasons.Fatal, Description: "the API server or a webhook rejects the eviction of a pod", Action: "see the message"},
		{Name: planner.MultipleCauses, Severity: reasons.Fatal, Description: "several of these reasons apply", Action: "see the message"},
	}},
	{Type: PolicyHolds, Description: "nodes wait for a cluster-wide limit or for earlier nodes", Reasons: reasons.Table{
		{Name: string(planner.FleetPaused), Severity: reasons.Degraded, Description: "a user has paused all work", Action: "wait until the incident is over", Command: reasons.Plugin.Run("to continue", "resume --all")},
		{Name: string(planner.FleetStopped), Severity: reasons.Degraded, Description: "no node may be disrupted because too many agents are silent", Action: "see the FleetPolicy and [silent agents](../operations/agent-liveness.md)"},
		{Name: string(planner.GateClosed), Severity: reasons.Degraded, Description: "the previous batch must pass the health gate before the next one starts", Action: "see the message"},
		{Name: string(planner.Storm), Severity: reasons.Degraded, Description: "a fault has become a storm, mostly on nodes that the NodeWright had updated", Action: "end the fault, or roll out another version", Command: reasons.FindSilence},
		{Name: string(planner.BudgetSpent), Severity: reasons.Degraded, Description: "the unavailable nodes of the fleet or of a pool have reached `disruption.maxUnavailable` of the FleetPolicy", Action: "recover nodes that are not ready or cordoned, or raise the limit (Helm value `fleetPolicy.spec.disruption.maxUnavailable`)"},
		{Name: string(planner.OtherDomain), Severity: reasons.Degraded, Description: "nodes in another domain are being disrupted, and `disruption.topologyKey` of the FleetPolicy allows one domain at a time", Action: "wait"},
		{Name: string(planner.WaitingForRack), Severity: reasons.Info, Description: "nodes wait for others of their [rack](../guides/racks.md)", Action: "wait, or see why the node in the message does not start"},
		{Name: string(planner.ControlPlaneBusy), Severity: reasons.Degraded, Description: "control plane nodes are interrupted one at a time, and one is in progress, has failed or is not Ready", Action: "wait, or fix the node that the message names"},
		{Name: string(planner.WindowClosed), Severity: reasons.Info, Description: "no window of the FleetPolicy is open, or a freeze is active; the message has the next opening", Action: "wait, or change the [windows](../guides/maintenance.md#windows-and-freezes)"},
		{Name: string(planner.NeedsRepair), Severity: reasons.Info, Description: "a repair rule matches a fault of the node's hardware", Action: "wait for the repair, approve it, or silence the fault"},
		{Name: string(planner.MaintenanceOpen), Severity: reasons.Info, Description: "a Maintenance has the node or waits for it", Action: "wait, or cancel the Maintenance"},
		{Name: string(planner.OtherController), Severity: reasons.Info, Description: "medik8s, the GPU Operator or another controller works on the node, or it was cordoned by others less than an hour ago", Action: "wait; if that controller is stuck, run the command in the message"},
		{Name: planner.MultipleCauses, Severity: reasons.Degraded, Description: "several of these reasons apply, on different nodes", Action: "see the message"},
	}},
	{Type: ConfigHeld, Description: "a change to a configMap is not applied yet", Reasons: reasons.Table{
		{Name: NodesNotFinished, Severity: reasons.Info, Description: "every node must first finish with the active configMap, unless a node fails with it at stage config or later, or at the health gate", Action: "wait", Command: reasons.Plugin.Run("if the package fails at apply or upgrade", "retry NAME --current-config")},
		{Name: Paused, Severity: reasons.Info, Description: "the NodeWright is paused", Action: "remove the annotation"},
		{Name: BeingUninstalled, Severity: reasons.Info, Description: "the package is being uninstalled", Action: "wait, or revert the uninstall"},
		{Name: ConfigNotWritten, Severity: reasons.Fatal, Description: "the change is due, but the ConfigMap of the package cannot be written", Action: configWriteAdvice},
		{Name: planner.MultipleCauses, Severity: reasons.Info, Description: "several of these reasons apply, to different packages", Action: "see the message"},
	}},
	{Type: NotPossible, Description: "the NodeWright cannot be applied; no node is admitted", Event: NotPossible, Reasons: reasons.Table{
		{Name: Invalid, Severity: reasons.Fatal, Description: "the spec is invalid, contradicts its DeploymentPolicy, or downgrades or removes a package that must be uninstalled first", Action: "fix what the message names"},
		{Name: TooLarge, Severity: reasons.Fatal, Description: "the plan for a node would be larger than 24 KiB", Action: "split the packages into several NodeWrights"},
		{Name: ConfigNotWritten, Severity: reasons.Fatal, Description: "the ConfigMap of a package cannot be written", Action: configWriteAdvice},
		{Name: ConfigNameTaken, Severity: reasons.Fatal, Description: "the ConfigMap name of a package, `<nodewright>-<package>-<version>`, collides with that of another package", Action: "rename the package or the NodeWright"},
		{Name: planner.MultipleCauses, Severity: reasons.Fatal, Description: "several of these reasons apply", Action: "see the message"},
	}},
	{Type: DeploymentPolicyNotFound, Description: "the DeploymentPolicy does not exist; no node is admitted", Event: DeploymentPolicyNotFound, Reasons: singleReason(DeploymentPolicyNotFound, reasons.Fatal,
		"`spec.deploymentPolicy` names a policy that does not exist", "create the policy, or correct the name")},
	{Type: SpecWarning, Description: "the NodeWright is valid, but has a probable mistake", Event: SpecWarning, Reasons: reasons.Table{
		{Name: SpecWarning, Severity: reasons.Info, Description: "a field, an annotation or the ignore label of a selected node has no effect, or an unlikely value", Action: "change what the message names"},
		{Name: StartupTaintMissing, Severity: reasons.Fatal, Description: "`autoTaintNewNodes` is set, and the NodePool of a selected node lacks the taint in `startupTaints`, so Karpenter keeps launching nodes", Action: "run the command in the message; see [Karpenter](../guides/new-nodes.md#karpenter)"},
	}},
	{Type: TaintNotTolerable, Description: "selected nodes have taints that the NodeWright does not tolerate", Reasons: singleReason(TaintNotTolerable, reasons.Degraded,
		"nodes have taints that neither Fettle nor `additionalTolerations` tolerates", "add a toleration, or remove the taint")},
	{Type: NodesIgnored, Description: "selected nodes have the ignore label", Reasons: singleReason(NodesIgnored, reasons.Info,
		"nodes have the label `"+nodewrightv1alpha1.IgnoreLabel+"=true` or `"+nodewrightv1alpha1.LegacyIgnoreLabel+"=true`", "remove the label to include the nodes")},
	{Type: NodesQuarantined, Description: "the rollout skips quarantined nodes", Reasons: singleReason(NodesQuarantined, reasons.Info,
		"these nodes are quarantined, and the rollout can complete without them", "nothing; they get the work after their release")},
	{Type: ApplyPackage, Description: "packages are being applied", Reasons: singleReason(ApplyPackage, reasons.Info, "these packages are being applied or upgraded", "nothing")},
	{Type: UninstallInProgress, Description: "packages are being uninstalled", Reasons: singleReason(UninstallInProgress, reasons.Info, "packages are being uninstalled on these nodes", "wait")},
	{Type: UninstallFailed, Description: "an uninstall is failing", Reasons: reasons.Table{
		{Name: UninstallPodFailing, Severity: reasons.Fatal, Description: "an uninstall is failing on these nodes", Action: "fix the cause, then [retry](../guides/undo-rollouts.md#failed-nodes)"},
	}},
	{Type: NodeStateMalformed, Description: "the node state that another controller recorded cannot be parsed", Reasons: reasons.Table{
		{Name: ParseError, Severity: reasons.Fatal, Description: "the nodeState annotation of these nodes cannot be parsed; nothing is imported from it", Action: "fix or remove the annotation"},
	}},
	{Type: DeletionBlocked, Description: "the NodeWright cannot be deleted yet", Event: DeletionBlocked, Reasons: reasons.Table{
		{Name: Invalid, Severity: reasons.Fatal, Description: "the spec no longer describes the installed packages or their nodes", Action: "restore the package or the selector that the message names"},
		{Name: MalformedNodeState, Severity: reasons.Fatal, Description: "the packages to uninstall cannot be read from a node", Action: "fix or remove the nodeState annotation"},
		{Name: NodesQuarantined, Severity: reasons.Degraded, Description: "packages must be uninstalled from a quarantined node", Action: "wait for its release, or set `uninstall.enabled` to false"},
		{Name: PausedWithPendingUninstall, Severity: reasons.Degraded, Description: "the NodeWright is paused, and packages must be uninstalled first", Action: "remove the annotation, or set `uninstall.enabled` to false"},
		{Name: DisabledWithPendingUninstall, Severity: reasons.Degraded, Description: "the NodeWright is disabled, and packages must be uninstalled first", Action: "remove the annotation, or set `uninstall.enabled` to false"},
		{Name: planner.MultipleCauses, Severity: reasons.Fatal, Description: "several of these reasons apply", Action: "see the message"},
	}},
	{Type: Stalled, Description: "the rollout has failed", Reasons: reasons.Table{
		{Name: NotPossible, Severity: reasons.Fatal, Description: "the NodeWright must be edited", Action: "see the condition `NotPossible`"},
		{Name: Halted, Severity: reasons.Fatal, Description: "the rollout is halted and not complete", Action: "see the condition `Halted`"},
		{Name: NodesFailed, Severity: reasons.Fatal, Description: "a node has failed, and no other node is in progress", Action: "see the condition `NodesFailed`"},
	}},
}

// reasonsOf returns the reasons of a condition type.
func reasonsOf(kind string) reasons.Table {
	for i := range Conditions {
		if Conditions[i].Type == kind {
			return Conditions[i].Reasons
		}
	}
	return nil
}

// singleReason returns a table with one reason.
func singleReason(name string, severity reasons.Severity, description, action string) reasons.Table {
	return reasons.Table{{Name: name, Severity: severity, Description: description, Action: action}}
}

// readiness maps each status to the reason of Ready, in order of precedence.
var readiness = []struct {
	status nodewrightv1alpha1.Status
	reason string
	label  string
}{
	{nodewrightv1alpha1.StatusInProgress, Progressing, "in progress"},
	{nodewrightv1alpha1.StatusErroring, Erroring, "erroring"},
	{nodewrightv1alpha1.StatusBlocked, Blocked, "blocked"},
	{nodewrightv1alpha1.StatusWaiting, Waiting, "waiting"},
	{nodewrightv1alpha1.StatusPaused, Paused, "paused"},
	{nodewrightv1alpha1.StatusDisabled, Disabled, "disabled"},
	{nodewrightv1alpha1.StatusUnknown, Unknown, "unknown"},
	{nodewrightv1alpha1.StatusComplete, NodesConverged, "complete"},
}
