package promises

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// minShared is the number of nodes on which the fault of an incident begins.
const minShared = 3

// onset is the beginning of a fault.
type onset struct {
	node, fault string
	at          time.Time
}

func (s *state) stillHas(o onset) bool {
	return o.fault != "" && s.machines[o.node].Faults[o.fault].Equal(o.at)
}

// sharing returns the nodes that surely report the fault of an incident, or nil. It looks at one burst: the latest. Wear is never an
// incident.
func (h *history) sharing(fault string) (members []onset) {
	if fault == WornDisk || h.now().countFault(fault) < minShared {
		return nil
	}
	for _, o := range slices.Backward(h.onsets) {
		inBurst := len(members) == 0 || members[0].at.Sub(o.at) < sameTime-lag
		reports := func(s *state) bool {
			inOtherWork := anyOf(s.work, func(w work) bool { return w.node == o.node && (w.open || w.ending) && w.fault != fault })
			hasRepair := anyOf(s.work, func(w work) bool {
				return w.node == o.node && w.fault == fault && !w.started.Before(o.at.Truncate(time.Second))
			})
			return s.stillHas(o) && s.selected(o.node) && !s.AgentsSilent && !inOtherWork && (hasRepair || IsReady(s.node(o.node)) && !s.inQuarantine(o.node))
		}
		if o.fault == fault && inBurst && !h.mayFollowCordon(o) && o.at.After(h.repairs.lastResume.Add(time.Second)) && h.surely(reports) {
			members = append(members, o)
		}
	}
	if len(members) < minShared {
		return nil
	}
	return members
}

// awaitsTrial reports whether another node with the same shared fault is in repair or was not cured, and none was cured. Each rack
// may have its own trial. A node without jobs need not wait for a cure if only a reboot can end its fault.
func awaitsTrial(h *history, w work) bool {
	members := h.sharing(w.fault)
	isMember := func(node string) bool {
		return slices.ContainsFunc(members, func(o onset) bool { return o.node == node }) && h.now().rackOf(node) == h.now().rackOf(w.node)
	}
	if !isMember(w.node) {
		return false
	}
	mayBeCured := anyOf(h.repairs.byName, func(r repair) bool {
		quarantined := h.now().maintenances[r.Maintenance] != nil && h.now().maintenances[r.Maintenance].Quarantines()
		return r.fault == w.fault && !r.ended.IsZero() && !quarantined
	})
	isLiveJob := func(p *corev1.Pod) bool { return p.Spec.NodeName == w.node && isJob(p) && p.DeletionTimestamp == nil }
	mayReboot := (w.fault == GPULost || w.fault == RowRemapPending) && h.possibly(func(s *state) bool { return !anyOf(s.pods, isLiveJob) })
	tried := anyOf(h.now().maintenances, func(m *fettlev1alpha1.Maintenance) bool {
		return repairedFault(m) == w.fault && m.Spec.NodeName != w.node && isMember(m.Spec.NodeName) && (m.Active() || isFailedRepair(m) && !mayReboot)
	})
	return tried && !mayBeCured && !h.now().inQuarantine(w.node)
}

// mayBeShared reports whether a fault has begun often enough for an incident, or for a storm in a tiny cluster.
func (h *history) mayBeShared(fault string) bool {
	count := h.countOnsets(fault)
	return count >= minShared || count > 1 && h.ever(h.onsets[0].at, func(s *state) bool { return s.countSelected() < minShared })
}

func (h *history) countOnsets(fault string) (count int) {
	for _, o := range h.onsets {
		if o.fault == fault {
			count++
		}
	}
	return count
}
