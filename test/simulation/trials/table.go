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
	breaker = "internal/decide/breaker"
	planner = "internal/decide/planner"
	repair  = "internal/decide/repair"
)

var trials = []trial{
	{promises.FleetPause, planner, "RecheckPause", "return Wait{}"},
	{promises.Pause, repair, "Evaluate", "policy = policy.DeepCopy(); policy.Spec.Paused = false"},
	{promises.Suspended, breaker, "Limits.suspends", "return false"},
	{promises.Blind, breaker, "requiredVerdict", `seen.Visibility.LostReason = ""`},
	{promises.OtherController, planner, "otherController", "return Wait{}"},
	{promises.ControlPlane, planner, "controlPlane", "return Wait{}"},
	{promises.Window, planner, "windowClosed", "return Wait{}"},
	{promises.HealthGate, planner, "healthGate", "return Wait{}"},
	{promises.Budget, planner, "admitter.overBudget", "return false"},
	{promises.OneDomain, planner, "budget", "if a.fleet.Budget != nil { a.fleet.Budget.OneDomain = false }"},
	{promises.Unbudgeted, repair, "Fleet.AddRequests", "defer func() { to.Quotas[0].Free = 1000 }()"},
	{promises.MaxActive, repair, "evaluation.countRepairs", "e.limits.MaxActive = 1000"},
	{promises.MaxPerHour, repair, "evaluation.countRepairs", "e.limits.MaxPerHour = 1000"},
	{promises.Storm, repair, "evaluation.detectStorms", "return"},
	{promises.PerNode, repair, "evaluation.newRepair", "e.limits.PerNode = 1000"},
	{promises.HaltAfterFailures, repair, "evaluation.halt", "e.limits.HaltAfterFailures = 1000"},
	{promises.MaxQuarantined, repair, "evaluation.halt", "e.limits.MaxQuarantined = 1000"},
	{promises.FailureThreshold, planner, "Strategy.Evaluate", "s.FailureThreshold = 0"},
	{promises.FreshChecks, planner, "VerifyInput.unverified", `return ""`},
}
