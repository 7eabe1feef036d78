package simulation

import (
	"slices"
	"time"

	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// theme is what a seed is about. A seed also has some events from all tables, but a uniform choice alone rarely brings together
// the three or four things that a violation needs.
type theme struct {
	// work and events, which are likely to disturb that work, are chosen at random.
	work, events []event
	// A theme with a protection starts from a setup in which nothing else stops work. shape, which may be nil, changes that setup.
	// opening then gives Fettle work that only this protection stops.
	// also, which may be empty, is a second protection that the opening puts to the test.
	protection, also promises.Protection
	shape            func(*setup)
	opening          event
}

// themes has the theme of seed 1 first. Add new ones at the end, so that the other fixed seeds stay as they are.
var themes = []theme{
	{work: workEvents, events: peerEvents},
	{work: workEvents, events: controlEvents},
	{work: workEvents, events: peopleEvents},
	{work: workEvents, events: gitEvents},
	{work: []event{(*world).rollOutBadPackage}, events: []event{(*world).replaceObject, (*world).restore, (*world).replaceBrokenNodes}},
	{work: []event{(*world).breakForGood}, events: []event{(*world).editDrainTimeout, (*world).restore, (*world).replaceObject, (*world).breakMachine}},
	{work: []event{(*world).breakMachine, (*world).needUpdate}, events: []event{(*world).killMachine, (*world).cordonByHand, (*world).rebootSeveral}},
	{work: []event{(*world).rebootSeveral, (*world).requestRerun}, events: []event{(*world).expireHistory, (*world).breakRouter, (*world).killMachine}},
	{work: []event{(*world).wearOut, (*world).requestReplacement}, events: []event{(*world).restore, (*world).changeLeader, (*world).replaceObject, (*world).wearOut}},
	{work: []event{(*world).rollOut, (*world).rebootSeveral}, events: []event{(*world).blockWork}},
	{work: []event{(*world).rollOut, (*world).rebootSeveral, (*world).needUpdate}, events: []event{(*world).submitJobs}},

	{protection: promises.FleetPause, opening: plannedWorkDuring((*world).pauseFleetNow)},
	{protection: promises.Pause, opening: (*world).breakWhilePaused},
	{protection: promises.Suspended, opening: (*world).rebootAmongSilentAgents},
	{protection: promises.Blind, opening: plannedWorkDuring((*world).forbidLeases)},
	{protection: promises.OtherController, opening: (*world).rebootDuringDriverUpgrade},
	{protection: promises.ControlPlane, opening: (*world).rebootTwoInTurn, shape: func(s *setup) { s.members = 3 }},
	{protection: promises.Window, opening: (*world).planWork, shape: func(s *setup) { s.windows = lateWindow }},
	{protection: promises.HealthGate, opening: (*world).breakRouterDuringRollout, shape: func(s *setup) { s.gateObjects = router }},
	{protection: promises.Budget, opening: (*world).rebootTwoInTurn, shape: func(s *setup) { s.disruption = "{maxUnavailable: 1}" }},
	{protection: promises.OneDomain, opening: (*world).rebootTwoInTurn, shape: func(s *setup) { s.disruption = "{maxUnavailable: 100%, topologyKey: rack}" }},
	{protection: promises.Unbudgeted, opening: (*world).rebootTwoInTurn, shape: func(s *setup) { s.disruption = "null" }},
	{protection: promises.MaxActive, opening: (*world).breakTwoInTurn, shape: func(s *setup) { s.maxActive = "1" }},
	{protection: promises.MaxPerHour, also: promises.ClosedWait, opening: (*world).breakTwoInTurn, shape: func(s *setup) { s.maxPerHour = 1 }},
	{protection: promises.LastingTicket, opening: (*world).failInDryRun, shape: shipped(4, 0)},
	{protection: promises.PerNode, opening: (*world).breakAgain, shape: func(s *setup) { s.perNode = oneRepairPerDay }},
	{protection: promises.LeftToRepair, opening: (*world).rollOutBesideFault, shape: shipped(4, 0)},
	{protection: promises.UnnamedJobs, opening: (*world).needServiceUnderJobs, shape: withProtectedJobs},
	{protection: promises.FailureThreshold, opening: (*world).rollOutHarmCarefully},
	{protection: promises.FreshChecks, opening: (*world).rollOutReboots, shape: func(s *setup) { s.checkTime = 4 * time.Minute }},
	{protection: promises.FreshChecksOfSteps, opening: (*world).rebootOne, shape: func(s *setup) { s.checkTime = 4 * time.Minute }},
	{protection: promises.ForeignCordon, also: promises.CordonedMember, opening: (*world).rebootBesideCordons, shape: func(s *setup) { s.members = 3 }},
	{protection: promises.RolloutHarm, opening: harmThree((*world).rollOutToAll, lethalKernel, brokenKernel)},
	{protection: promises.RolloutLateHarm, opening: harmThree((*world).rollOutToAll, unstableKernel)},
	{protection: promises.RequestHarm, opening: harmThree((*world).requestReboot, lethalKernel, brokenKernel)},
	{protection: promises.RequestLateHarm, opening: harmThree((*world).requestReboot, unstableKernel)},
	{protection: promises.RuleHarm, opening: harmThree((*world).offerUpdate, lethalKernel, brokenKernel)},
	{protection: promises.RuleLateHarm, opening: harmThree((*world).offerUpdate, unstableKernel)},
	{protection: promises.UrgentRuleHarm, also: promises.OtherRules, opening: (*world).harmThreeInRepair, shape: func(s *setup) {
		s.size = 5
		s.gpuSteps = rebootStep
	}},
	{protection: promises.SharedCause, also: promises.SharedReturn, opening: (*world).shareFaultAfterTrial, shape: func(s *setup) {
		s.size = 6
		s.gpuSteps = rebootStep
	}},
	{protection: promises.RepairBeyondBudget, opening: (*world).breakBesideHold, shape: func(s *setup) { s.disruption = "{maxUnavailable: 1}" }},
	{protection: promises.SetAside, opening: (*world).breakBesideSetAside, shape: func(s *setup) { s.leavesDeadNodes = true }},
	{protection: promises.FaultDuringWork, opening: (*world).breakDuringRollout},
	{protection: promises.ObservedTime, also: promises.LateReturn, opening: (*world).bootSlowlyThroughOutage},
	{work: harmEvents, events: slices.Concat(gitEvents, controlEvents, peerEvents)},
	{protection: promises.ForeignNotice, opening: (*world).rebootAfterNotice},
	{protection: promises.FinishJobs, also: promises.QuarantineDrain, opening: (*world).needServiceUnderJobs, shape: withProtectedJobs},
	{protection: promises.VerifiedRelease, also: promises.ReplacedPart, opening: (*world).replaceWrongPartFirst, shape: withTechnicians},
	{work: serviceEvents, events: slices.Concat(workEvents, gitEvents, controlEvents, peopleEvents), shape: withTechnicians},
	{protection: promises.AllGPUs, opening: (*world).loseGPUInRepair},
	{protection: promises.SkipQuarantine, opening: (*world).rollOutBesideQuarantine},

	{protection: promises.StormJobs, opening: underJobs((*world).loseGPUsOnFour), shape: shipped(4, 0)},
	{protection: promises.PoolBudget, opening: (*world).rebootTwoSlowly, shape: shipped(4, 16)},
	{protection: promises.Freeze, opening: (*world).remapDuringFreeze, shape: shipped(8, 0)},
	{protection: promises.HalfClosed, opening: underJobs((*world).closeFiveForThreeFaults), shape: shipped(8, 4)},
	{protection: promises.EarlierCordon, opening: (*world).loseGPUAfterCordon, shape: shipped(16, 0)},
	{protection: promises.RepairsPerFault, also: promises.TaintsPerFault, opening: (*world).reportXidOnTen, shape: shipped(16, 4)},
	{protection: promises.FaultTaint, opening: (*world).failBesideFullLimit, shape: shipped(40, 0)},
	{protection: promises.IncidentJobs, opening: underJobs((*world).reportXidOnThree), shape: shipped(40, 5)},

	{protection: promises.RackFault, opening: (*world).failRackBesideStray, shape: inRacks(16, 2, 6)},
	{shape: inRacks(8, 0, 5)},
	{protection: promises.ProviderOnce, also: promises.ProviderSlot, opening: (*world).reportTwoInTurn, shape: func(s *setup) {
		s.maxActive = "1"
		s.gpuSteps = providerStep
	}},
	{work: []event{(*world).requestProvider}, events: []event{(*world).restore, (*world).changeLeader, (*world).replaceObject, (*world).rollOut}},
	{protection: promises.RackBudget, opening: (*world).rebootInTwoRacks, shape: inSmallRacks},
	{protection: promises.RackJobs, also: promises.RackReturn, opening: (*world).rollOutBesideJobs, shape: inSmallRacks},
	{protection: promises.RackVersion, opening: (*world).rollOutPastCordon, shape: inSmallRacks},
	{work: []event{(*world).rollOut, (*world).rebootAll, (*world).submitJobs}, events: slices.Concat(gitEvents, controlEvents, peopleEvents), shape: inSmallRacks},

	{protection: promises.SilencedFault, also: promises.SilencedReturn, opening: (*world).silenceFalseAlarms, shape: shipped(8, 0)},
	{protection: promises.CrashedPod, also: promises.CrashInStorm, opening: (*world).crashAloneThenInStorm, shape: shipped(4, 0)},
	{protection: promises.LastingTicket, opening: (*world).failBeyondRepairs, shape: shipped(8, 0)},
	{opening: (*world).testGPUs, shape: shippedWithGPUTests},

	{protection: promises.LeftToTechnician, also: promises.KeptRequest, opening: (*world).rebootBesideTechnician},
	{protection: promises.DateInBudget, also: promises.DateOnNode, opening: (*world).rebootByDateBesideRollout, shape: func(s *setup) { s.disruption = "{maxUnavailable: 1}" }},
	{protection: promises.UrgentRequestHarm, opening: harmThree((*world).requestUrgentReboot, unstableKernel)},
	{work: dateEvents, events: technicianEvents},
}

func (th theme) protections() []promises.Protection {
	return slices.DeleteFunc([]promises.Protection{th.protection, th.also}, func(p promises.Protection) bool { return p == "" })
}

func themeOf(seed uint64) theme { return themes[(seed-1)%uint64(len(themes))] }

func (th theme) chooseSetup(d dice) setup {
	choose := permissiveSetup
	if th.protection == "" {
		choose = randomSetup
	}
	s := choose(d)
	if th.shape != nil {
		th.shape(&s)
	}
	return s
}

// open plays the opening of a theme, if it has one, once the controller has settled.
func (w *world) open(th theme, d dice) {
	if th.opening != nil {
		w.pass(time.Minute)
		th.opening(w, d)
	}
}

// disturb chooses all else that will happen.
func (w *world) disturb(th theme, d dice, within time.Duration) {
	w.addAwkwardWorkloads(d.fork())
	if w.setup.rackSize > 0 {
		w.schedule(d, rackFaultEvents, 2, within/2)
		w.schedule(d, rackEvents, 1+d.IntN(6), within)
		w.schedule(d, reactionEvents, d.IntN(3), within)
		return
	}
	if w.setup.gpuNodes > 0 {
		w.schedule(d, faultEvents, 2, within/2)
		w.schedule(d, shippedEvents, 1+d.IntN(6), within)
		w.schedule(d, reactionEvents, d.IntN(3), within)
		return
	}
	if th.opening == nil {
		w.schedule(d, th.work, 3, within/4)
		w.schedule(d, th.events, 2, within)
	}
	w.schedule(d, slices.Concat(workEvents, harmEvents, nodeEvents, peerEvents, controlEvents, gitEvents, peopleEvents), 1+d.IntN(6), within)
	if promises.StopsHarm(th.protection) && within == eventTime { // these depend most on what the controller remembers
		w.schedule(d, slices.Concat(gitEvents, controlEvents), 1, within/2)
	}
	if within == eventTime && d.oneIn(8) {
		w.aftermath += time.Hour // for the longest timeouts
	}
}

// schedule chooses some kinds of events, and lets each happen once or twice.
func (w *world) schedule(d dice, all []event, kinds int, within time.Duration) {
	for range kinds {
		happen := pick(d, all...)
		for range 1 + d.IntN(2) {
			own := d.fork()
			w.after(d.between(time.Minute, within), func() { happen(w, own) })
		}
	}
}
