package planner

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/observed"
)

// Input is the input of Next. It describes one NodeWright on one node.
type Input struct {
	Now time.Time
	// Unobserved has the times that no timeout counts.
	Unobserved observed.Gaps
	// Node is the latest known version of the node.
	Node *corev1.Node
	// Host is the last report of the node's agent, or nil.
	Host *fettlev1alpha1.Host
	// Wanted is the work that the NodeWright currently wants on the node. It is nil if the NodeWright does not select
	// the node or was deleted.
	Wanted *fettlev1alpha1.PlannedWork
	// Stop is the reason that no new work may start, or empty. It is a Reason for which PutsOnHold is true, or that of Guard.
	Stop Reason
	// Guard is why admitted work must wait before its next stage or its interrupt, or zero.
	Guard Wait
	// Planned and Progress come from the spec and the status of the node's HostWork, and may be nil. If their UID
	// differs from that of Wanted, they belong to another NodeWright with the same name.
	Planned  *fettlev1alpha1.PlannedWork
	Progress *fettlev1alpha1.WorkProgress
	// AgentSilent is true if the node's agent has stopped reporting.
	AgentSilent bool
	// AgentAbsent is true if the node has no agent that reports. Unlike AgentSilent it needs no grace period.
	AgentAbsent bool
	// Unreported is true if the agent has reported work from a boot for which it has not reported health yet. Its node
	// conditions still describe the previous boot.
	Unreported bool
	// Rejected and RejectedMessage come from HostWork.status and explain why the agent rejects the whole plan. They are
	// empty if it accepts the plan.
	Rejected, RejectedMessage string
	// Settling is when the work was first observed as complete, on the same clock as Now. It is zero if unknown.
	Settling time.Time
	// Drain is the result of the last drain slice, or nil before the first. It applies to the plan's admission and
	// revision; if either changes, the drain restarts. The start time is stored in the admission, so that the timeout
	// survives a leader change.
	Drain *DrainProgress
	// Protected describes the pods that must finish without eviction. It is nil until they are listed.
	Protected *DrainProgress
	// Barrier configures the wait for protected pods.
	Barrier Barrier
	// DrainTimeout limits the drain; zero means no limit. OnTimeout is the action on expiry; empty means Wait.
	DrainTimeout time.Duration
	OnTimeout    nodewrightv1alpha1.OnTimeout
	// DrainPaused is true while no node may be drained.
	DrainPaused bool
	// Gate is the health gate that the node must pass after its work. nil selects the default.
	Gate *fettlev1alpha1.HealthGate
	// Yield is true if the node must be released unless it is drained, because its window has closed or another controller has
	// taken it. That is not a failure.
	Yield bool
	// Quarantined is true if a quarantine keeps the wanted work off the node.
	Quarantined bool
	// Baseline and BaselineVersions are what the Node has recorded of a NodeSummary. HasCordon is true if it is cordoned for this NodeWright.
	Baseline         []fettlev1alpha1.ConditionBefore
	BaselineVersions string
	HasCordon        bool
	// DrainWait is DrainInput.Wait.
	DrainWait Wait
	// Foreign describes how another controller works on the node, or is empty. A further reboot and the health gate wait for it.
	Foreign string
}

// DrainProgress is the state of a drain.
type DrainProgress struct {
	// Left counts the remaining pods or, once they are gone, the attached volumes.
	Left int
	// Blocked lists the reasons that need an operator.
	Blocked []string
	// Message names the pods and the reasons.
	Message string
	// Detaching is true if the pods are gone but volumes are still attached.
	Detaching bool
	// Evicting is true if pods are terminating.
	Evicting bool
	// InLaterRounds is as in eviction.Progress.
	InLaterRounds bool
	// Deletes counts the slices that bypassed PodDisruptionBudgets.
	Deletes int
	// RequeueAfter is the time until the next check.
	RequeueAfter time.Duration
}

// NodeSummary is the state of a NodeWright on a node. It is derived from API objects on every reconcile.
type NodeSummary struct {
	Node, NodeWright string
	// State is the state that Admit uses.
	State State
	Phase Phase
	// Status and Packages are the user-visible states of the node and its packages.
	Status   nodewrightv1alpha1.Status
	Packages nodewrightv1alpha1.NodeState
	// Reason and Message explain why the node does not proceed. They are empty if it proceeds or is complete.
	Reason, Message string
	// Wait is the source of Reason and Message if they describe a Wait, and otherwise zero.
	Wait Wait
	// Unable is the reason that the node cannot start any work, or zero.
	Unable Wait
	// Silent is true if the node's agent has stopped reporting.
	Silent bool
	// Cordoned is true if the NodeWright requires the node to be cordoned.
	Cordoned bool
	// Drained is true if the admission permits an interrupt. If the cordon was removed, the caller must clear this in
	// the admission before cordoning again. Otherwise there would be no record that pods may have arrived.
	Drained bool
	// Released is true if the node has failed and no longer occupies a slot.
	Released bool
	// Blocked lists the reasons that block the drain until an operator acts.
	Blocked []string
	// Compartment, Batch and Picked record where and when the node was admitted.
	Compartment string
	Batch       int
	Picked      time.Time
	// LastTry is the admission for the wanted work if that is open or was withdrawn, and otherwise zero.
	LastTry Try
	// Returned is when the node passed the health gate, or zero. KnownFaults are then those of its admission.
	Returned    time.Time
	KnownFaults []fettlev1alpha1.KnownFault
	// UnreadyBefore names the health gate objects that were unready at admission.
	UnreadyBefore []string
	// Touched is true if a stage may have changed the node, and it has not passed the health gate since.
	Touched bool
	// Baseline is the node's health before work that has failed or was withdrawn, or nil. The Node must record it before
	// the admission is closed, and the next admission must use it.
	Baseline []fettlev1alpha1.ConditionBefore
	// Backup becomes the Baseline if the HostWork is lost. A node that only waits for its drain has none, or it would pass a halt.
	Backup []fettlev1alpha1.ConditionBefore
	// BaselineVersions identifies the package versions that ran after Baseline or Backup.
	BaselineVersions string
	// Worse is true if the node is Touched, and is less healthy than at its admission.
	Worse bool
	// Abandoned is true if the NodeWright wants nothing more on the node, but has left it worse than Baseline.
	Abandoned bool
}

// Phase is the progress of a node with a NodeWright.
type Phase string

// The phases, in order.
const (
	// PhaseIdle means that the node is not admitted for the wanted work.
	PhaseIdle Phase = "Idle"
	// PhaseAdmitted means that the node is admitted and its agent runs the work that needs no drain.
	PhaseAdmitted Phase = "Admitted"
	// PhaseProtecting means that protected pods must finish before the drain.
	PhaseProtecting Phase = "Protecting"
	// PhaseDraining means that pods are being evicted.
	PhaseDraining Phase = "Draining"
	// PhaseWorking means that the node is drained and its agent runs the remaining work.
	PhaseWorking Phase = "Working"
	// PhaseSettling means that the work is done and the node must pass the health gate.
	PhaseSettling Phase = "Settling"
	// PhaseFailed means that the node has failed.
	PhaseFailed Phase = "Failed"
	// PhaseComplete means that the node has no work to do.
	PhaseComplete Phase = "Complete"
)

// Action is what the controller must do next for a node.
type Action string

// The actions. The cordon must match NodeSummary.Cordoned before any action except RecordUndrained runs.
const (
	// NoAction waits until something changes or RequeueAfter has passed.
	NoAction Action = "NoAction"
	// ListProtected lists the pods that must finish without eviction.
	ListProtected Action = "ListProtected"
	// RecordWaitStart records the start of the wait for protected pods in the admission. See StartWait.
	RecordWaitStart Action = "RecordWaitStart"
	// RecordWaitEnd records the end of that wait. See EndWait.
	RecordWaitEnd Action = "RecordWaitEnd"
	// DrainSlice runs the next slice of the drain.
	DrainSlice Action = "DrainSlice"
	// DeleteSlice is like DrainSlice, but bypasses PodDisruptionBudgets.
	DeleteSlice Action = "DeleteSlice"
	// RecordDrainStart records the start of the drain in the admission. The timeout counts from that time. See
	// StartClock.
	RecordDrainStart Action = "RecordDrainStart"
	// RecordClockStop stops the clocks of the wait and the drain. See StopClock.
	RecordClockStop Action = "RecordClockStop"
	// RecordDrained records in the admission that the node is drained.
	RecordDrained Action = "RecordDrained"
	// RecordUndrained records that another client uncordoned a drained node. See Undrain.
	RecordUndrained Action = "RecordUndrained"
	// Renew extends notAfter of an admission that has expired or is about to.
	Renew Action = "Renew"
	// Replace writes a new admission, keeping drained, because the host has used this one for a reboot and needs
	// another.
	Replace Action = "Replace"
	// Update writes the plan with the existing admission, because the wanted work or the hold has changed.
	Update Action = "Update"
	// Close writes the outcome of the admission: succeeded, withdrawn or aborted. An aborted admission gets the
	// summary's reason.
	Close Action = "Close"
)

// Step is the result of Next.
type Step struct {
	Summary NodeSummary
	Action  Action
	// Outcome is the outcome that Close writes.
	Outcome string
	// Unprotected is true if the wait for protected pods has expired and they are drained like other pods.
	Unprotected bool
	// Parked is what the drain waits for before it starts.
	Parked ParkingState
	// RequeueAfter is when to reconcile again if nothing changes; zero means never. It is also the minimum interval
	// between runs of ListProtected and DrainSlice.
	RequeueAfter time.Duration
}
