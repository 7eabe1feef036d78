package history

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// asRollout gives the failure of a rollout the reason of its work, so that the work, the failure and the rollback are one episode.
// history has the node's Maintenances.
func asRollout(e episode, history []*fettlev1alpha1.Maintenance) episode {
	explains := func(m *fettlev1alpha1.Maintenance) bool {
		overlaps := !m.CreationTimestamp.After(e.ended) && !cmp.Or(fleet.TimeOf(m.Status.ReleaseTime), e.ended).Before(e.began)
		return overlaps && capacity.OfMaintenance(m) == capacity.WorkFailed
	}
	if e.Why == capacity.RolloutFailed || e.Why == capacity.WorkFailed && !slices.ContainsFunc(history, explains) {
		e.Why = capacity.Updating
		if e.logged {
			e.harmed = e.began
		}
	}
	return e
}

// lateFault is a fault that began soon after a rollout had returned its node.
type lateFault struct{ fault, work *episode }

// blameRollouts turns the faults that rollouts have caused into episodes of those. The episodes of each node are sorted and joined.
func blameRollouts(byNode map[string][]episode) {
	var works []*episode
	late := map[string][]lateFault{}
	unrelated := map[string][]time.Time{}
	for _, episodes := range byNode {
		var work *episode
		for i := range episodes {
			switch e := &episodes[i]; {
			case e.Why == capacity.Updating:
				work = e
				works = append(works, e)
			case e.Cause != capacity.Fault:
			case blameOwnWork(e, episodes):
			case work != nil && e.began.After(work.ended) && e.began.Sub(work.ended) <= harm.LateTime:
				late[e.Reason] = append(late[e.Reason], lateFault{e, work})
			default:
				unrelated[e.Reason] = append(unrelated[e.Reason], e.began)
			}
		}
	}
	for reason, faults := range late {
		blameLate(slices.DeleteFunc(faults, func(f lateFault) bool { return isWidespread(f.fault.began, unrelated[reason]) }), works)
	}
}

// blameOwnWork reports whether work on the node has caused a fault, and then converts that. An earlier occurrence during work is no repeat.
func blameOwnWork(fault *episode, episodes []episode) bool {
	for i := range episodes {
		work := &episodes[i]
		switch {
		case work.Why != capacity.Updating:
		case work.hasCaused(fault):
			fault.becomePartOf(work)
			return true
		case fault.repeats > 0 && !isPartFailure(fault.class()) && work.includes(fault.first):
			fault.repeats--
		}
	}
	return false
}

// includes reports whether a time, by the host's clock, lies within an episode.
func (e *episode) includes(t time.Time) bool {
	return !t.Before(e.began) && !t.After(e.ended.Add(ReportDelay))
}

// hasCaused reports whether the work of a rollout explains a fault. Hardware also breaks by itself, so its fault counts as the
// node's own unless the work failed with it, and the rollback has cured it.
func (e *episode) hasCaused(fault *episode) bool {
	if !e.includes(fault.began) {
		return false
	}
	endedWithWork := e.includes(fault.ended)
	if isPartFailure(fault.class()) {
		return endedWithWork && !fault.began.After(e.harmed)
	}
	return endedWithWork || !e.harmed.IsZero()
}

func (e *episode) becomePartOf(work *episode) {
	*e = episode{node: e.node, Why: work.Why, began: work.began, ended: e.ended, lasts: e.lasts, shares: e.shares}
}

// isWidespread reports whether a fault began at about the same time on nodes that no rollout had just returned.
func isWidespread(began time.Time, others []time.Time) bool {
	witnesses := 0
	for _, other := range others {
		if other.Sub(began).Abs() <= spread.SameTime {
			if witnesses++; witnesses > 1 {
				return true
			}
		}
	}
	return false
}

// blameLate converts late faults of one reason if they are as frequent as those that halt a rollout.
func blameLate(faults []lateFault, works []*episode) {
	if len(faults) < harm.Limit {
		return
	}
	harmed := map[*episode]string{}
	for _, f := range faults {
		harmed[f.work] = f.fault.Reason
	}
	sequence := make([]harm.Work, len(works))
	for i, w := range works {
		sequence[i] = harm.Work{Node: w.node, NodeID: w.node, Started: w.began, Harm: harmed[w]}
	}
	halt := harm.Find(sequence, harm.Window)
	for _, f := range faults {
		if halt.Has(f.work.node, f.work.began) {
			f.work.harmed = f.fault.began
			f.fault.becomePartOf(f.work)
		}
	}
}
