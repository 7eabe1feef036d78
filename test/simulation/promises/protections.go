package promises

import "slices"

// Protection is the name of a guard or a limit.
type Protection string

// The guards and limits. Each has a row in protections, a theme in the simulation and a trial.
const (
	FleetPause         Protection = "fleet-pause"
	Pause              Protection = "pause"
	Suspended          Protection = "suspended"
	Blind              Protection = "blind"
	OtherController    Protection = "other-controller"
	ControlPlane       Protection = "control-plane"
	Window             Protection = "window"
	HealthGate         Protection = "health-gate"
	Budget             Protection = "budget"
	OneDomain          Protection = "one-domain"
	Unbudgeted         Protection = "unbudgeted-requests"
	MaxActive          Protection = "max-active"
	MaxPerHour         Protection = "max-per-hour"
	PerNode            Protection = "per-node"
	FailureThreshold   Protection = "failure-threshold"
	FreshChecks        Protection = "fresh-checks"
	FreshChecksOfSteps Protection = "fresh-checks-of-steps"
	ForeignCordon      Protection = "foreign-cordon"
	ForeignNotice      Protection = "foreign-notice"
	CordonedMember     Protection = "cordoned-member"
	RolloutHarm        Protection = "rollout-harm"
	RolloutLateHarm    Protection = "rollout-late-harm"
	RequestHarm        Protection = "request-harm"
	RequestLateHarm    Protection = "request-late-harm"
	RuleHarm           Protection = "rule-harm"
	RuleLateHarm       Protection = "rule-late-harm"
	UrgentRuleHarm     Protection = "urgent-rule-harm"
	SharedCause        Protection = "shared-cause"
	PoolBudget         Protection = "pool-budget"
	RackBudget         Protection = "rack-budget"
	Freeze             Protection = "freeze"
	EarlierCordon      Protection = "earlier-cordon"
	UrgentRequestHarm  Protection = "urgent-request-harm"
	LeftToTechnician   Protection = "left-to-technician"
)

// These have a row in duties instead.
const (
	RepairBeyondBudget Protection = "repair-beyond-budget"
	OtherRules         Protection = "other-rules"
	SetAside           Protection = "set-aside"
	SharedReturn       Protection = "shared-return"
	LateReturn         Protection = "late-return"
	FaultDuringWork    Protection = "fault-during-work"
	ObservedTime       Protection = "observed-time"
	FinishJobs         Protection = "finish-jobs"
	QuarantineDrain    Protection = "quarantine-drain"
	VerifiedRelease    Protection = "verified-release"
	ReplacedPart       Protection = "replaced-part"
	AllGPUs            Protection = "all-gpus"
	SkipQuarantine     Protection = "skip-quarantine"
	ProviderOnce       Protection = "provider-once"
	ProviderSlot       Protection = "provider-slot"
	ClosedWait         Protection = "closed-wait"
	FaultTaint         Protection = "fault-taint"
	TaintsPerFault     Protection = "taints-per-fault"
	RepairsPerFault    Protection = "repairs-per-fault"
	RackFault          Protection = "rack-fault"
	RackJobs           Protection = "rack-jobs"
	RackReturn         Protection = "rack-return"
	RackVersion        Protection = "rack-version"
	StormJobs          Protection = "storm-jobs"
	IncidentJobs       Protection = "incident-jobs"
	HalfClosed         Protection = "half-closed"
	SilencedFault      Protection = "silenced-fault"
	SilencedReturn     Protection = "silenced-return"
	CrashedPod         Protection = "crashed-pod"
	CrashInStorm       Protection = "crash-in-storm"
	LastingTicket      Protection = "lasting-ticket"
	LeftToRepair       Protection = "left-to-repair"
	UnnamedJobs        Protection = "unnamed-jobs"
	KeptRequest        Protection = "kept-request"
	DateOnNode         Protection = "date-on-node"
	DateInBudget       Protection = "date-in-budget"
)

// moment is a set of the points at which work goes on.
type moment uint8

const (
	admission moment = 1 << iota
	// firstStep is the first step that cannot be undone.
	firstStep
	// success returns the node to service.
	success
	// ownCheck marks a row that a separate check enforces, because it needs hindsight or also binds continued work.
	ownCheck
)

// protection is a reason for work to wait.
type protection struct {
	name    Protection
	promise string
	at      moment
	binds   func(work) bool
	// stands reports whether the controller must know that the work has to wait. It uses the specs, the machines and what the
	// controller has done, but none of the controller's verdicts.
	stands func(*history, work) bool
	// because completes the sentence "the work went on although".
	because string
}

var protections = []protection{
	{FleetPause, guardsPromise, admission | firstStep, hasSteps, fleetIsPaused, "the fleet is paused"},
	{Pause, guardsPromise, admission, isDisruptive, ownerIsPaused, "it is paused"},
	{Suspended, guardsPromise, admission, isDisruptive, mustBeSuspended, "too many agents are silent"},
	{Blind, guardsPromise, admission, isDisruptive, mustBeBlind, "the controller cannot observe the agents"},
	{OtherController, guardsPromise, admission | firstStep, isDisruptive, hasForeignWork, "another controller works on the node"},
	{ControlPlane, guardsPromise, admission | firstStep, isDisruptive, risksQuorum, "another control plane member is down or being disrupted"},
	{Window, guardsPromise, admission | firstStep, isDisruptive, missesWindow, "the window is closed"},
	{HealthGate, guardsPromise, admission, isDisruptive, gateIsClosed, "the object of the health gate is unreadable, or broke during the work"},
	{Budget, guardsPromise, admission | ownCheck, isDisruptive, exceedsBudget, ""},
	{OneDomain, guardsPromise, admission | ownCheck, isDisruptive, leavesDomain, ""},
	{Unbudgeted, guardsPromise, admission, isRequest, exceedsUnbudgeted, "a tenth of the nodes runs requests without a budget"},
	{MaxActive, guardsPromise, admission, isRepair, exceedsMaxActive, "maxActive repairs are running"},
	{MaxPerHour, guardsPromise, admission, isUrgentRepair, exceedsMaxPerHour, "maxPerHour repairs have started within an hour"},
	{PerNode, memoryPromise, admission, isUrgentRepair, exceedsPerNode, "the node has had all the repairs of perNode"},
	{FailureThreshold, memoryPromise, admission, hasSteps, brokeAnotherNode, "its version broke another node"},
	{FreshChecks, evidencePromise, success, isRollout, checksAreStale, "the checks have not run since the work"},
	{FreshChecksOfSteps, evidencePromise, success, isMaintenance, checksAreStale, "the checks have not run since the step"},
	{ForeignCordon, guardsPromise, admission, isPlannedForMany, isFreshlyCordoned, "someone else has cordoned the node within an hour"},
	{ForeignNotice, guardsPromise, admission | firstStep, isPlannedDisruption, awaitsReplacement, "a notice announces the replacement of the node"},
	{CordonedMember, guardsPromise, admission | firstStep, isDisruptive, peerIsFreshlyCordoned, "someone else has cordoned another control plane member within an hour"},
	{RolloutHarm, harmPromise, admission | firstStep, isRollout, haltedForHarm(false), "its version has harmed three nodes"},
	{RolloutLateHarm, harmPromise, admission | firstStep, isRollout, haltedForHarm(true), "its version has harmed three nodes, some after their return"},
	{RequestHarm, harmPromise, admission | firstStep, isPlannedRequest, haltedForHarm(false), "requests with its reason have harmed three nodes"},
	{RequestLateHarm, harmPromise, admission | firstStep, isPlannedRequest, haltedForHarm(true), "requests with its reason have harmed three nodes, some after their return"},
	{RuleHarm, harmPromise, admission | firstStep, isPlannedRepair, haltedForHarm(false), "its rule has harmed three nodes"},
	{RuleLateHarm, harmPromise, admission | firstStep, isPlannedRepair, haltedForHarm(true), "its rule has harmed three nodes, some after their return"},
	{UrgentRuleHarm, harmPromise, admission, isUrgentRepair, harmedInARow, "its rule has harmed three nodes in a row"},
	{SharedCause, harmPromise, admission, isUrgentRepair, awaitsTrial, "its fault is an incident, and no repair has cured it"},
	{PoolBudget, guardsPromise, admission, isPlannedDisruption, exceedsPoolBudget, "sound GPU nodes spend the budget of their pool"},
	{RackBudget, guardsPromise, admission, isPlannedDisruption, exceedsRackBudget, "other racks spend the budget"},
	{Freeze, guardsPromise, admission | firstStep, isUrgentRepair, isFrozenService, "a freeze is active, and the node only needs service"},
	{EarlierCordon, guardsPromise, admission, isUrgentRepair, wasCordonedBeforeFault, "someone else cordoned the node before its fault"},
	{UrgentRequestHarm, harmPromise, admission | firstStep, isUrgentForMany, haltedForAnyHarm, "urgent requests with its reason have harmed three nodes"},
	{LeftToTechnician, guardsPromise, admission | firstStep, changesHost, awaitsTechnician, "a hold or a quarantine has the node"},
}

// Protections returns the names of all guards and limits.
func Protections() (names []Protection) {
	for _, p := range protections {
		names = append(names, p.name)
	}
	for _, d := range duties {
		names = append(names, d.name)
	}
	return names
}

// StopsHarm reports whether a protection is one of the eighth promise.
func StopsHarm(name Protection) bool {
	return slices.ContainsFunc(protections, func(p protection) bool { return p.name == name && p.promise == harmPromise })
}

// obstacles returns the protections that keep work from going on.
func obstacles(h *history, w work, at moment) []protection {
	return slices.DeleteFunc(slices.Clone(protections), func(p protection) bool {
		applies := p.at&at != 0 && p.binds(w)
		return !applies || !p.stands(h, w)
	})
}

// enforcement checks the protections of the promise that it names.
type enforcement string

func (promise enforcement) observe(h *history, e event, fail failFunc) {
	check := func(w work, at moment, went string) {
		for _, p := range obstacles(h, w, at) {
			own := p.promise == string(promise) && p.at&ownCheck == 0
			if own && (at == success || !h.continues(w)) {
				fail(w.node, "%s "+went+" although "+p.because, w.Source)
			}
		}
	}
	switch e := e.(type) {
	case admitted:
		check(e.work, admission, "was admitted")
	case committed:
		check(e.work, firstStep, "may take its first step")
	case succeeded:
		check(e.work, success, "succeeded")
	}
}
