package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// ClosingConditions returns the conditions that a check feeds besides its own; see reasons.Reason.ClosingCondition.
func (c *Check) ClosingConditions() (types []string) {
	if c.DefaultCondition == fettlev1alpha1.ConditionGPUReady {
		types = append(types, fettlev1alpha1.ConditionGPUHardwareHealthy)
	}
	for _, r := range c.Reasons {
		if t := r.ClosingCondition(c.DefaultCondition); t != "" && !slices.Contains(types, t) {
			types = append(types, t)
		}
	}
	return types
}

// faultState returns the state with which check i counts in a closing condition. That is False while the record has a
// fault for it, and otherwise True.
func (e *Engine) faultState(i int, condition string) CheckState {
	state := e.view[i]
	switch cause, found := e.record.Cause(&e.checks[i], condition, state); {
	case found:
		state.Result = Result{Verdict: Fatal, Reason: cause.Reason, Message: cause.Message}
	case state.IsSilenced():
	case state.Verdict != NotApplicable:
		state.Result = Result{Verdict: OK, Reason: ReasonOK}
	}
	return state
}

// describeNoFault does not list the checks, because some of them may fail for other reasons.
func describeNoFault(_, silenced []string) string {
	if len(silenced) > 0 {
		return "no fault of this kind counts; silenced: " + strings.Join(silenced, ", ")
	}
	return "no check reports a fault of this kind"
}

// observation returns what check i contributes to the record, given the state that its tracker reports.
func (e *Engine) observation(i int, state CheckState) Observation {
	s := &e.trackers[i]
	runs := s.runs.Settled()
	o := Observation{Result: state.Result, Partial: !s.hasRun}
	switch {
	case s.latched && s.latch.BootID != e.boot.id:
		// Only passing runs clear the latch, and they may need a driver that a taint keeps off the node.
		o.Result = pending()
	case state.Reason == ReasonPrerequisite:
		blocker := e.index[s.blocker]
		o.Result = pending()
		o.Blocker = e.checks[blocker].reason(e.view[blocker].Reason, e.view[blocker].Verdict)
	case state.Reason == ReasonFlapping:
		o.Result = e.checks[i].Severity.cap(runs)
		o.Partial = true
	case state.Reason != runs.Reason: // a latch or MinHold
	case !runs.hasFinding(): // a severity can turn it into any verdict
		o.Result = pending()
	default:
		o.Hidden = runs.Hidden
		o.Remembered = runs.Remembered
	}
	return o
}

// SetHardware calls Record.SetHardware, and reports whether Report changed.
func (e *Engine) SetHardware(hardware *fettlev1alpha1.HostHardware, at time.Time) (changed bool) {
	e.followClock(at)
	e.record.SetHardware(hardware, at)
	e.applySilences(at) // a silence can name a serial number that was not known
	return e.settle(at)
}

// GPUFaults calls Record.GPUFaults.
func (e *Engine) GPUFaults() []GPUFault { return e.record.GPUFaults() }

// ExpectPods announces that NotePods follows for each new result of GPUFaults.
func (e *Engine) ExpectPods() { e.record.queriesPods = true }

// NotePods calls Record.NotePods for each part, and reports whether Report may have changed.
func (e *Engine) NotePods(found GPUPods, at time.Time) (changed bool) {
	e.followClock(at)
	e.record.update(func(f *Fault) {
		f.isQueried = f.isQueried || f.takesPods() && slices.Contains(found.Queried, GPUFault{Check: f.Check, Reason: f.Reason, Part: f.Part})
	})
	for part, pods := range found.ByPart {
		e.record.NotePods(part, pods, found.Complete)
	}
	return e.settle(at)
}

// Release calls Record.Release. A check that reports a released fault from its own memory needs new runs.
func (e *Engine) Release(selected func(fettlev1alpha1.HostFault) bool, at time.Time) []fettlev1alpha1.HostFault {
	e.followClock(at)
	ended := e.record.Release(selected, at)
	for _, f := range ended {
		if i, configured := e.index[f.Check]; configured && e.trackers[i].runs.Settled().Remembered {
			e.trackers[i].clearFlapping()
			e.trackers[i].reset(&e.checks[i], at)
		}
	}
	e.settle(at)
	return ended
}

// restoreRecord loads the faults of a snapshot. One from before 0.5.0 has only the last result of each check, and the faults of
// hardware that it hid.
func (e *Engine) restoreRecord(snapshot Snapshot, at time.Time) {
	e.record.faults = slices.Clone(snapshot.Faults)
	e.record.bootID = snapshot.BootID
	e.record.since = snapshot.FaultsSince
	e.record.silences = snapshot.Silences
	if snapshot.BootID == e.boot.id && !snapshot.BootTime.IsZero() { // the clock can have been set while no agent ran
		e.boot.wallStart = snapshot.BootTime
		if step := e.boot.takeStep(at); step != nil {
			e.clockStep = step
			e.record.follow(step)
		}
	}
	for _, saved := range snapshot.Checks {
		i, configured := e.index[saved.Check]
		if !configured || len(snapshot.Faults) > 0 {
			continue
		}
		for _, kept := range []SavedResult{saved.Fault, saved.ServiceFault} {
			found := Result{Verdict: kept.Verdict, Reason: kept.Reason, Message: kept.Message}
			if kept.Reason == saved.Reason {
				found.Subjects = saved.Subjects
				found.KernelLog = saved.KernelLog
			}
			e.record.open(&e.checks[i], found, cmp.Or(saved.Since, at))
		}
	}
	e.record.Boot(e.boot.id, at)
	e.record.Configure(e.checks, at)
}
