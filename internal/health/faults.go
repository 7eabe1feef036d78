package health

import "slices"

// Faults selects the failures of a check that also feed a second, narrower condition. That condition is False while a
// check fails with one of the reasons, and otherwise True. Within a boot, a check keeps its fault while it has no result or a
// worse one.
type Faults struct {
	// Condition is the type of the condition.
	Condition string
	Reasons   []string
	// IncludeDegraded selects degraded results besides fatal ones.
	IncludeDegraded bool
	// DroppedBy lists the reasons of the check or a prerequisite that discard a kept fault, because the condition's
	// taint could prevent their repair.
	DroppedBy []string
}

func (f Faults) selects(found Finding) bool {
	failing := found.Verdict == Fatal || f.IncludeDegraded && found.Verdict == Degraded
	return failing && slices.Contains(f.Reasons, found.Reason)
}

// feedsNarrowly reports whether a condition is that of one of the check's Faults.
func (c *Check) feedsNarrowly(condition string) bool {
	return slices.ContainsFunc(c.Faults, func(f Faults) bool { return f.Condition == condition })
}

// faultState returns the state with which check i counts in the condition of one of its Faults.
func (e *Engine) faultState(i int, condition string) CheckState {
	state := e.view[i]
	switch fault, has := e.trackers[i].faults[condition]; {
	case has:
		state.Result = Result{Verdict: Fatal, Reason: fault.Reason, Message: fault.Message}
	case state.Verdict != NotApplicable:
		state.Result = Result{Verdict: OK, Reason: ReasonOK}
	}
	return state
}

// updateFaults records the selected faults of each check from its reported state.
func (e *Engine) updateFaults() {
	for i, state := range e.view {
		s := &e.trackers[i]
		for _, f := range e.checks[i].Faults {
			before := s.faults[f.Condition]
			switch {
			case e.showsFault(i, f):
				if s.faults == nil {
					s.faults = map[string]SavedResult{}
				}
				s.faults[f.Condition] = SavedResult{Verdict: state.Verdict, Reason: state.Reason, Message: state.Message}
			case !e.mayHideFault(i, f):
				delete(s.faults, f.Condition)
			}
			if s.faults[f.Condition] != before {
				e.revision++
			}
		}
	}
}

// mayHideFault reports whether check i has no result, or a worse one that takes the place of its earlier fault.
func (e *Engine) mayHideFault(i int, f Faults) bool {
	s := &e.trackers[i]
	if s.gate == gateBlocked && slices.Contains(f.DroppedBy, e.view[e.index[s.blocker]].Reason) {
		return false
	}
	switch state := e.view[i]; state.Verdict {
	case Unknown:
		return true
	case Degraded:
		return state.Reason == ReasonSlow
	case Fatal:
		return s.faults[f.Condition].Verdict == Degraded && !slices.Contains(f.DroppedBy, state.Reason)
	default:
		return false
	}
}

func (e *Engine) showsFault(i int, f Faults) bool {
	s := &e.trackers[i]
	switch state := e.view[i]; {
	case s.latched && s.latch.BootID != e.boot.id:
		// Only passing runs clear the latch, and they may need a driver that the condition's taint keeps off the node.
		return false
	case state.Reason == ReasonFlapping:
		held := slices.ContainsFunc(s.changes, func(c Change) bool { return c.From.Verdict == state.Verdict && f.selects(c.From) })
		return held || f.selects(s.found)
	default:
		return f.selects(Finding{Verdict: state.Verdict, Reason: state.Reason})
	}
}

// describeNoFault does not list the checks, because some of them may fail for other reasons.
func describeNoFault(_, _ []string) string { return "no check reports a fault of this kind" }

func (s *checkTracker) saveFaults(c Check, r *SavedCheck) {
	for _, f := range c.Faults {
		*r.faultOf(f) = s.faults[f.Condition]
	}
}

func (s *checkTracker) restoreFaults(c *Check, r SavedCheck) {
	s.faults = map[string]SavedResult{}
	for _, f := range c.Faults {
		if fault := *r.faultOf(f); fault.Verdict != "" {
			s.faults[f.Condition] = fault
		}
	}
}

func (r *SavedCheck) faultOf(f Faults) *SavedResult {
	if f.IncludeDegraded {
		return &r.ServiceFault
	}
	return &r.Fault
}
