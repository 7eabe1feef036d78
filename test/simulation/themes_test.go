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
	protection promises.Protection
	shape      func(*setup)
	opening    event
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
	{protection: promises.MaxPerHour, opening: (*world).breakTwoInTurn, shape: func(s *setup) { s.maxPerHour = 1 }},
	{protection: promises.Storm, opening: (*world).raiseStorm},
	{protection: promises.PerNode, opening: (*world).breakAgain, shape: func(s *setup) { s.perNode = oneRepairPerDay }},
	{protection: promises.HaltAfterFailures, opening: (*world).breakAfterTwoFailures, shape: func(s *setup) { s.haltAfterFailures = 2 }},
	{protection: promises.MaxQuarantined, opening: (*world).breakAfterTwoFailures, shape: func(s *setup) { s.maxQuarantined = "1" }},
	{protection: promises.FailureThreshold, opening: (*world).rollOutHarmCarefully},
	{protection: promises.FreshChecks, opening: (*world).rollOutReboots, shape: func(s *setup) { s.checkTime = 4 * time.Minute }},
}

func themeOf(seed uint64) theme { return themes[(seed-1)%uint64(len(themes))] }

func (th theme) chooseSetup(d dice) setup {
	if th.protection == "" {
		return randomSetup(d)
	}
	s := permissiveSetup(d)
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
	if th.opening == nil {
		w.schedule(d, th.work, 3, within/4)
		w.schedule(d, th.events, 2, within)
	}
	w.schedule(d, slices.Concat(workEvents, nodeEvents, peerEvents, controlEvents, gitEvents, peopleEvents), 1+d.IntN(6), within)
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
