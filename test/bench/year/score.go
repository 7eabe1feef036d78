package year

import (
	"slices"
	"time"
)

// nodeState is what the cluster shows of a node.
type nodeState struct {
	ready, tainted, cordoned bool
	// inRepair is true while a Maintenance of the node is unfinished or quarantines it.
	inRepair bool
	hasJob   bool
}

func (s nodeState) isOpen() bool { return s.ready && !s.tainted && !s.cordoned }

// tally has the results for one type of fault. Its times are in node-hours.
type tally struct {
	faults, jobsEvicted, badReturns      int
	openFaults, lateTickets, lateReturns int
	// healthyOut is the idle time of healthy nodes whose last fault had this type.
	healthyOut float64
	// lost is the time of the nodes whose last fault had this type. It leaves out lost work and slow jobs.
	lost losses
}

// score is the result of a replay.
type score struct {
	// byType has the zero type for nodes that have had no fault.
	byType map[faultType]*tally
	// healthy is the node-hours without a fault, and rolloutIdle those of them that were idle only for a rollout.
	healthy, rolloutIdle float64
	// rolloutWork is the node-hours of work that the drains of rollouts have thrown away.
	rolloutWork float64
	lost        losses
	// These are the node-hours with a sound job, with a broken one, in a storm, and with a fault that the trace has ended.
	busy, hung, storm, overdue  float64
	rollouts, unfinished, halts int
	// evictedForFalseAlarms counts the sound jobs that jobsEvicted leaves out.
	evictedForFalseAlarms int
	// gpuTests counts the load tests, and failedGPUTests the faults that they have found.
	gpuTests, failedGPUTests int
	// These count what people have done.
	visits, replacements, holds, noFaultFound, manualReboots int
	// notes describe each miss.
	notes []string
}

func (s *score) of(t faultType) *tally {
	if s.byType == nil {
		s.byType = map[faultType]*tally{}
	}
	if s.byType[t] == nil {
		s.byType[t] = &tally{}
	}
	return s.byType[t]
}

// ofLast returns the tally of the latest of a node's faults.
func (s *score) ofLast(faults []*fault) *tally {
	if len(faults) == 0 {
		return s.of(faultType{})
	}
	return s.of(faults[len(faults)-1].faultType)
}

// add counts a period in which neither a node nor its faults have changed. faults are all that have begun on it, oldest first.
func (s *score) add(state nodeState, faults []*fault, from, to time.Duration) {
	if from == to {
		return
	}
	var inTrace, uncured bool
	for _, f := range faults {
		if !f.isFalseAlarm() {
			inTrace = inTrace || from < f.end
			uncured = uncured || f.present
		}
	}
	hours := (to - from).Hours()
	if slices.ContainsFunc(faults, func(f *fault) bool { return f.inStorm }) {
		s.storm += hours
	}
	switch {
	case inTrace:
	case uncured:
		s.overdue += hours
	default:
		s.addHealthy(state, faults, hours)
	}
}

func (s *score) addHealthy(state nodeState, faults []*fault, hours float64) {
	s.healthy += hours
	switch {
	case state.hasJob:
	case state.tainted, state.cordoned && state.inRepair:
		s.ofLast(faults).healthyOut += hours
	case state.cordoned:
		s.rolloutIdle += hours
	}
}

func (s *score) total() (sum tally) {
	for _, t := range s.byType {
		sum.faults += t.faults
		sum.jobsEvicted += t.jobsEvicted
		sum.badReturns += t.badReturns
		sum.openFaults += t.openFaults
		sum.lateTickets += t.lateTickets
		sum.lateReturns += t.lateReturns
		sum.healthyOut += t.healthyOut
		for c, hours := range t.lost {
			sum.lost[c] += hours
		}
	}
	return sum
}
