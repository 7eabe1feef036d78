package promises

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// maxSoak is the longest soak time of the simulation.
const maxSoak = 2 * time.Minute

// returns checks that a sound node leaves its quarantine if it was only late or had a shared fault, which is part of promise 7.
type returns struct{}

func (returns) observe(h *history, e event, fail failFunc) {
	if _, is := e.(Tick); !is {
		return
	}
	for name, m := range h.now().maintenances {
		if !m.Quarantines() || m.Status.Reason == "DrainTimedOut" {
			continue
		}
		node := m.Spec.NodeName
		machine := h.now().machines[node]
		waits := func(s *state) bool {
			then := s.maintenances[name]
			free := s.foreignWork(node) == "" && !s.hasWork(node, hasSteps) && !s.mayBeStopped()
			return then != nil && then.Quarantines() && free && s.isSound(node) && !s.delaysTest(then)
		}
		switch {
		case !h.lasted(patience+maxSoak+machine.CheckTime, waits):
		case h.ever(m.Status.StartTime.Time, func(s *state) bool {
			return s.at.After(m.Status.StartTime.Add(lag)) && !s.node(node).Spec.Unschedulable
		}):
		case h.repairs.shared.Has(name) && !h.mayHaveErased(m) && !h.mayBeAloneAfterSilences(m):
			fail(node, "the shared fault has ended, but Maintenance %s keeps the node in quarantine", name)
		case h.now().bootedLate(m) && h.always(machine.TaskEnded.Add(time.Second), func(s *state) bool { return s.isSound(node) }):
			fail(node, "the node has returned late and is sound, but Maintenance %s keeps it in quarantine", name)
		}
	}
}

// mayHaveErased reports whether other work had the node during a fault that calls for a quarantine. The node then stays.
func (h *history) mayHaveErased(m *fettlev1alpha1.Maintenance) bool {
	node := m.Spec.NodeName
	return len(m.Status.Attempts) == 0 && h.ever(time.Time{}, func(s *state) bool {
		inOtherWork := anyOf(s.work, func(w work) bool { return w.node == node && (w.open || w.ending) && w.Maintenance != m.Name })
		return inOtherWork && s.machines[node].Has(repairedFault(m))
	})
}

// mayBeAloneAfterSilences reports whether the fault of a quarantine was silenced on another node. False alarms are no part of an
// incident, so the fault may then be the node's own.
func (h *history) mayBeAloneAfterSilences(m *fettlev1alpha1.Maintenance) bool {
	fault := repairedFault(m)
	return h.ever(m.Status.StartTime.Time, func(s *state) bool {
		return slices.ContainsFunc(h.onsets, func(o onset) bool {
			return o.fault == fault && o.node != m.Spec.NodeName && s.machines[o.node].Silences.Has(fault)
		})
	})
}

func (s *state) isSound(node string) bool {
	m := s.machines[node]
	return len(m.Faults) == 0 && !m.FailedStep && !m.Silent && !m.SlowBoot && IsReady(s.node(node))
}

// bootedLate reports whether the reboot of a finished Maintenance has ended only after its timeout.
func (s *state) bootedLate(m *fettlev1alpha1.Maintenance) bool {
	if len(m.Status.Attempts) == 0 {
		return false
	}
	last := m.Status.Attempts[len(m.Status.Attempts)-1]
	timedOut := last.Action == fettlev1alpha1.StepReboot && last.ActionTime != nil && last.Result == fettlev1alpha1.AttemptTimedOut
	return timedOut && s.machines[m.Spec.NodeName].TaskEnded.After(m.Status.EndTime.Add(lag))
}

// delaysTest reports whether the test of a quarantined node waits for a policy that is paused or in dry run.
func (s *state) delaysTest(m *fettlev1alpha1.Maintenance) bool {
	if m.Spec.Repair == nil || m.Status.WaitingFor == nil || m.Status.WaitingFor.Reason != "PolicyPaused" {
		return false
	}
	policy := s.repairPolicies[m.Spec.Repair.Policy]
	return policy != nil && (policy.Spec.Paused || policy.Spec.Mode == fettlev1alpha1.RepairDryRun)
}
