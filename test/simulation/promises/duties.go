package promises

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// duty is a protection that makes Fettle act, or keeps it from giving up. A check of its own enforces it.
type duty struct {
	name Protection
	// done reports whether an event could not have happened without the protection.
	done func(*history, event) bool
}

var duties = []duty{
	{RepairBeyondBudget, onRepair(func(h *history, w work) bool { return h.surely(spentBy(len(budgetSpenders(h, w)))) })},
	{OtherRules, onRepair(func(h *history, w work) bool {
		return anyOf(h.repairs.byName, func(r repair) bool { return r.fault != w.fault && r.urgent && harmedInARow(h, r.work) })
	})},
	{SetAside, onRepair(func(h *history, _ work) bool {
		return h.lasted(leaseDuration+LeaseInterval, func(s *state) bool { return s.isMassSilence(s.countFault(Dead)) })
	})},
	{SharedReturn, onReturn(func(h *history, m *fettlev1alpha1.Maintenance) bool { return h.repairs.shared.Has(m.Name) })},
	{LateReturn, onReturn(func(h *history, m *fettlev1alpha1.Maintenance) bool { return h.now().bootedLate(m) })},
	{FaultDuringWork, func(h *history, e event) bool {
		q, is := e.(quarantined)
		return is && repairedFault(q.Maintenance) == QuarantineFault && h.surely(func(s *state) bool { return s.hasWork(q.Spec.NodeName, isDisruptive) })
	}},
	{FinishJobs, onStatus(func(h *history, m *fettlev1alpha1.Maintenance) bool {
		waits := m.Status.Phase == fettlev1alpha1.MaintenanceWaiting && m.Status.WaitingFor != nil
		return waits && finishesJobs(repairedFault(m)) && h.now().runsProtectedPod(m.Spec.NodeName)
	})},
	{QuarantineDrain, func(h *history, e event) bool {
		pod := evictedBy(e)
		return pod != nil && !h.now().hasWork(pod.Spec.NodeName, isDisruptive)
	}},
	{VerifiedRelease, onStatus(func(_ *history, m *fettlev1alpha1.Maintenance) bool { return m.Status.FailedReleases > 0 })},
	{ReplacedPart, onStatus(func(_ *history, m *fettlev1alpha1.Maintenance) bool {
		return m.Status.ReleaseReason == fettlev1alpha1.ReleasedPartReplaced
	})},
	{ObservedTime, func(h *history, e event) bool {
		ended, is := e.(timedOut)
		return is && time.Since(ended.since) > ended.limit+patience && h.unobserved(ended.since) > patience
	}},
	{AllGPUs, func(h *history, e event) bool {
		q, is := e.(quarantined)
		return is && h.now().machines[q.Spec.NodeName].Has(MissingGPU)
	}},
	{SkipQuarantine, func(h *history, e event) bool {
		s, is := e.(succeeded)
		return is && isRollout(s.work) && anyOf(h.now().maintenances, (*fettlev1alpha1.Maintenance).Quarantines)
	}},
	{ProviderOnce, func(h *history, e event) bool {
		_, is := e.(Tick)
		return is && anyOf(h.now().work, func(w work) bool { return w.withProvider && h.now().node(w.node).Labels[ProviderLabel] == "" })
	}},
	{ProviderSlot, onRepair(func(h *history, _ work) bool {
		return anyOf(h.now().work, func(w work) bool { return w.withProvider })
	})},
	{ClosedWait, func(h *history, e event) bool {
		c, is := e.(cordonChanged)
		return is && c.cordoned && h.now().closedForRepair(c.node)
	}},
	{FaultTaint, whileKnown(func(_ *history, p *episode) bool { return p.fault == NoNetwork })},
	{TaintsPerFault, whileKnown(staysOpen)},
	{RepairsPerFault, whileKnown(staysOpen)},
	{RackFault, whileKnown(closesRack)},
	{RackJobs, whileWork(func(h *history, w work) bool { return w.open && !h.now().waitsForPods(w) && rackRunsJobs(h, w) })},
	{RackReturn, whileWork(func(h *history, w work) bool { return w.succeeded && rackIsAtWork(h, w) })},
	{RackVersion, whileWork(func(h *history, w work) bool { return h.leftBehind(w) != "" && TakesPods(h.now().node(w.node)) })},
	{StormJobs, whileKnown(keepsJobFor(StormJobs))},
	{IncidentJobs, whileKnown(keepsJobFor(IncidentJobs))},
	{HalfClosed, whileKnown(keepsJobFor(HalfClosed))},
	{SilencedFault, opensSilencedNode},
	{SilencedReturn, onReturn(func(h *history, m *fettlev1alpha1.Maintenance) bool { return h.now().hasSilenceFor(m) })},
	{CrashedPod, evictsCrashedPod},
	{CrashInStorm, whileKnown(keepsCrashedPod)},
	{LastingTicket, listsLastingFault},
	{KeptRequest, followsTechnician},
	{DateOnNode, passesWaitingWork(true)},
	{DateInBudget, passesWaitingWork(false)},
	{LeftToRepair, func(h *history, e event) bool {
		a, is := e.(admitted)
		return is && isRollout(a.work) && slices.ContainsFunc(h.episodes, func(p *episode) bool { return h.belongsToRepair(p) && !h.now().inQuarantine(p.node) })
	}},
	{UnnamedJobs, func(h *history, e event) bool {
		_, is := e.(Tick)
		return is && anyOf(h.now().maintenances, func(m *fettlev1alpha1.Maintenance) bool {
			onlyUnnamed := func(s *state) bool { return s.runsJob(m.Spec.NodeName) && !s.runsProtectedPod(m.Spec.NodeName) }
			return !m.Finished() && finishesJobs(repairedFault(m)) && h.now().fleetPolicy.Spec.PodNonInterruptLabels != nil && h.lasted(decisiveTime, onlyUnnamed)
		})
	}},
}

// whileKnown matches each tick at which a known fault matches.
func whileKnown(matches func(*history, *episode) bool) func(*history, event) bool {
	return func(h *history, e event) bool {
		_, is := e.(Tick)
		return is && slices.ContainsFunc(h.episodes, func(p *episode) bool { return h.isKnown(p) && matches(h, p) })
	}
}

func staysOpen(h *history, p *episode) bool { return TakesPods(h.now().node(p.node)) }

func keepsJobFor(name Protection) func(*history, *episode) bool {
	return func(h *history, p *episode) bool {
		keepsJob := func(s *state) bool { return s.unavailable(p.node) && s.runsProtectedPod(p.node) }
		return h.lasted(2*closeTime, keepsJob) && h.keepsJobs(p.node) == name
	}
}

func onRepair(matches func(*history, work) bool) func(*history, event) bool {
	return func(h *history, e event) bool {
		a, is := e.(admitted)
		return is && a.urgentRepair() && matches(h, a.work)
	}
}

func onReturn(matches func(*history, *fettlev1alpha1.Maintenance) bool) func(*history, event) bool {
	return func(h *history, e event) bool {
		r, is := e.(returned)
		return is && matches(h, r.Maintenance)
	}
}
