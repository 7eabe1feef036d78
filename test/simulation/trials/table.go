package main

import "github.com/fettle-dev/fettle/test/simulation/promises"

// trial removes a protection from the product by running a statement at the start of a function.
type trial struct {
	protection promises.Protection
	// directory is that of a package, below the root of the repository. A method has the name Type.method.
	directory, function string
	statement           string
}

const (
	breaker     = "internal/decide/breaker"
	drains      = "internal/decide/drains"
	harm        = "internal/decide/harm"
	maintenance = "internal/decide/maintenance"
	observed    = "internal/decide/observed"
	view        = "internal/decide/view"
	planner     = "internal/decide/planner"
	repair      = "internal/decide/repair"
	silences    = "internal/decide/silences"
	spread      = "internal/decide/spread"
	taints      = "internal/decide/taints"
	ticket      = "internal/decide/ticket"
)

// trials has adjacent rows for a protection that the product enforces in several places.
var trials = []trial{
	{promises.FleetPause, planner, "RecheckPause", "return Wait{}"},
	{promises.FleetPause, planner, "fleetPaused", "return Wait{}"},
	{promises.Pause, repair, "Evaluate", "policy = policy.DeepCopy(); policy.Spec.Paused = false"},
	{promises.Suspended, breaker, "Limits.suspends", "return false"},
	{promises.Suspended, planner, "fleetStopped", "return Wait{}"},
	{promises.Blind, breaker, "requiredVerdict", `seen.Visibility.LostReason = ""`},
	{promises.OtherController, planner, "otherController", "return Wait{}"},
	{promises.ControlPlane, planner, "controlPlane", "return Wait{}"},
	{promises.Window, planner, "windowClosed", "return Wait{}"},
	{promises.HealthGate, planner, "healthGate", "return Wait{}"},
	{promises.Budget, planner, "admitter.overBudget", "return false"},
	{promises.OneDomain, planner, "budget", "if a.fleet.Budget != nil { a.fleet.Budget.OneDomain = false }"},
	{promises.Unbudgeted, repair, "requestBuilder.limit", "b.unbudgeted.Free = 1000"},
	{promises.MaxActive, repair, "evaluation.countRepairs", "e.limits.MaxActive = 1000"},
	{promises.MaxPerHour, repair, "evaluation.countRepairs", "e.limits.MaxPerHour = 1000"},
	{promises.PerNode, repair, "evaluation.newRepair", "e.limits.PerNode = 1000"},
	{promises.FailureThreshold, planner, "Strategy.Evaluate", "s.FailureThreshold = 0"},
	{promises.FreshChecks, planner, "VerifyInput.unverified", `return ""`},
	{promises.FreshChecksOfSteps, maintenance, "view.problem", `if !IsUrgentRepair(v.m) { return "" }`},
	{promises.FreshChecksOfSteps, planner, "VerifyInput.unverified", `return ""`},
	{promises.ForeignCordon, planner, "foreignCordon", "return Wait{}"},
	{promises.ForeignNotice, planner, "foreignNotice", "return Wait{}"},
	{promises.CordonedMember, view, "ForeignCordon", "if planner.IsControlPlane(node.Labels) { return planner.Cordon{} }"},
	{promises.RolloutHarm, harm, "ApplyHalt", "return"},
	{promises.RolloutLateHarm, harm, "Fleet.FindLate", "return Record{}, false"},
	{promises.RequestHarm, repair, "requestWait", "return planner.Wait{}"},
	{promises.RequestLateHarm, repair, "Fleet.lateFaultAfter", `if m.Spec.Repair == nil { return "", false }`},
	{promises.RuleHarm, repair, "evaluation.harmedBy", "if isPlanned(rule) { return nil }"},
	{promises.RuleLateHarm, repair, "Fleet.lateFaultAfter", `if m.Spec.Repair != nil { return "", false }`},
	{promises.UrgentRuleHarm, repair, "evaluation.harmedBy", "if !isPlanned(rule) { return nil }"},
	{promises.SharedCause, repair, "evaluation.detectIncidents", "return"},
	{promises.PoolBudget, planner, "budget", "if a.fleet.Budget != nil { a.fleet.Budget.MaxInPool = nil }"},
	{promises.Freeze, repair, "Result.delayFor", "n.Frozen = false"},
	{promises.EarlierCordon, repair, "Fleet.isLeftToOthers", "return false"},
	{promises.UrgentRequestHarm, maintenance, "AnswersForHarm", "return !IsUrgent(m)"},
	{promises.LeftToTechnician, maintenance, "TechnicianWait", "return planner.Wait{}"},

	{promises.RepairBeyondBudget, planner, "admitter.isFree", "if a.fleet.Budget != nil && c.kind == UrgentRepair { return false }"},
	{promises.OtherRules, repair, "Result.haltOn", `for i := range r.Status.Rules { if r.Status.Rules[i].Halted != "" { rule = i } }`},
	{promises.SetAside, ticket, "IsSetAside", "return false"},
	{promises.SharedReturn, maintenance, "view.faultHasEnded", "return false"},
	{promises.LateReturn, maintenance, "FailedWhileAway", "return false"},
	{promises.FaultDuringWork, repair, "evaluation.matchDuringWork", "return nil"},
	{promises.ObservedTime, observed, "Gaps.Deadline", "g = nil"},
	{promises.FinishJobs, maintenance, "FinishesJobs", "return false"},
	{promises.QuarantineDrain, drains, "Quarantine.Classify", "d.ProtectedPods = nil"},
	{promises.VerifiedRelease, maintenance, "isForced", "if ReleasePending(m) { return true }"},
	{promises.ReplacedPart, maintenance, "view.isPartReplaced", "return len(v.m.Status.ChangedParts) > 0"},
	{promises.AllGPUs, planner, "hasGrown", "return false"},
	{promises.SkipQuarantine, maintenance, "IsNodeQuarantined", "return false"},
	{promises.ProviderOnce, maintenance, "view.recordLabel", "return false"},
	{promises.ProviderSlot, repair, "evaluation.useRates", "for _, m := range e.owned { if maintenance.IsWithProvider(m) { e.rateFor(m, false).Free-- } }"},
	{promises.ClosedWait, maintenance, "view.closeNode", "return"},
	{promises.FaultTaint, taints, "Fault.matches", "return true"},
	{promises.TaintsPerFault, taints, "faultPool.hasSlot", "return true"},
	{promises.RepairsPerFault, repair, "evaluation.chooseNodes", "places = 1000"},
	{promises.RackFault, spread, "Tally.isOfOneRack", "return false"},
	{promises.RackBudget, planner, "rackUsage.besides", "return 0"},
	{promises.RackJobs, planner, "rackWork.drainWait", "return Wait{}"},
	{promises.RackReturn, planner, "admitter.returnTogether", "return"},
	{promises.RackVersion, planner, "admitter.keepOneVersion", "return"},
	{promises.StormJobs, repair, "Result.permitFor", "defer func() { if p.KeepsJobs.Reason == planner.Storm { p.KeepsJobs = planner.Wait{} } }()"},
	{promises.IncidentJobs, repair, "Result.permitFor", "defer func() { p.KeepsPods = planner.Wait{}; if p.KeepsJobs.Reason == planner.SharedCause { p.KeepsJobs = planner.Wait{} } }()"},
	{promises.HalfClosed, repair, "pool.isMostlyClosed", "return false"},
	{promises.SilencedFault, silences, "For", "return nil"},
	{promises.SilencedReturn, maintenance, "IsSilenced", "return false"},
	{promises.CrashedPod, repair, "Result.evictsCrashed", "return false"},
	{promises.CrashInStorm, repair, "Result.isInStorm", "return false"},
	{promises.LastingTicket, ticket, "Lasting", "return nil"},
	{promises.LeftToRepair, planner, "admitter.repairWait", "return Wait{}"},
	{promises.UnnamedJobs, drains, "WaitsForUnnamedJobs", "return false"},
	{promises.KeptRequest, maintenance, "view.endBeforeAdmission", `if v.Stop.Reason.AwaitsTechnician() { return v.finish(fettlev1alpha1.MaintenanceCancelled, "Skipped", "") }`},
	{promises.DateOnNode, planner, "Request.rank", "return RankOf(r.Kind.Urgent(), r.FinishesJobs)"},
	{promises.DateInBudget, planner, "candidate.passesParked", "return c.kind.Urgent()"},
}
