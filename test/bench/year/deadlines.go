package year

import (
	"fmt"
	"slices"
	"time"
)

const (
	// closingTime is how soon a faulty node must be tainted or cordoned.
	closingTime = 15 * time.Minute
	// ticketTime is how soon a node that needs a part must be listed, after the report and the end of the job that it waits for.
	ticketTime = 2 * time.Hour
	// returnTime is how soon a cured node must be open.
	returnTime = 8 * time.Hour
	// rolloutTime is more than a rollout needs for an idle node.
	rolloutTime = time.Hour
)

// miss describes a case that counts against a key.
func (m *machine) miss(key, what string) {
	m.r.notef("%s: %s %s", key, m.name, what)
}

// judgeNewJob counts the faults that should have kept a job off the node.
func (m *machine) judgeNewJob() {
	for _, f := range m.faults {
		if f.present && f.replaced && f.stopsJobs() && !f.badReturn {
			f.badReturn = true
			m.r.score.of(f.faultType).badReturns++
			m.miss("badReturns", "took a job after a failed replacement for "+f.finalReason())
		}
		if f.reported && f.stopsJobs() && !f.inStorm && m.r.now() > f.judgedFrom+closingTime && !f.leftOpen {
			f.leftOpen = true
			m.r.score.of(f.faultType).openFaults++
			m.miss("openFaults", "took a job with "+f.finalReason())
		}
	}
}

// expectTickets starts or cancels the deadline of each fault's ticket. A later job does not extend it.
func (m *machine) expectTickets() {
	for _, f := range m.faults {
		deadBoard := f.present && f.part == mainboard
		switch needed := deadBoard || f.reported && !f.inStorm && f.needsPart(); {
		case !needed:
			f.ticketDue = 0
		case f.ticketDue == 0 && (f.part.isRedundant() || !m.runsSoundJob()):
			f.ticketDue = m.r.now() + ticketTime
			m.after(ticketTime, func() { m.judgeTicket(f) })
		}
	}
}

func (m *machine) judgeTicket(f *fault) {
	if f.ticketDue == m.r.now() && !f.lateTicket && m.r.tickets(m)[m.name] == nil {
		f.lateTicket = true
		m.r.score.of(f.faultType).lateTickets++
		m.miss("lateTickets", fmt.Sprintf("has no ticket for %q", f.name()))
	}
}

// expectReturn starts the deadline of a node whose fault has just ended.
func (m *machine) expectReturn(f *fault) {
	m.lastCured = f
	m.after(returnTime, func() {
		if m.lastCured == f && !m.isFaulty() && m.isWithheld() {
			m.r.score.of(f.faultType).lateReturns++
			m.miss("lateReturns", fmt.Sprintf("is still closed after the end of %q", f.name()))
		}
	})
}

// isFaulty reports whether the node has a reason to be out of service.
func (m *machine) isFaulty() bool {
	return m.isStopped() || slices.ContainsFunc(m.faults, func(f *fault) bool { return f.present && f.stopsJobs() })
}

// isWithheld reports whether the node is closed, unless a rollout that waits for its job or updates it explains that.
func (m *machine) isWithheld() bool {
	return m.state.tainted || m.state.cordoned && (m.state.inRepair || m.idleTime() > rolloutTime)
}
