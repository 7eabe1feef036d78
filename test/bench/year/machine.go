package year

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// machine is a node with its faults and its jobs.
type machine struct {
	r     *replay
	index int
	name  string

	state nodeState
	// counted is the time up to which the score has this node.
	counted time.Duration
	// repairs has the Maintenances that are unfinished or quarantine the node, by name.
	repairs map[string]*fettlev1alpha1.Maintenance

	// faults are all that have begun, oldest first.
	faults []*fault
	// lastCured is the last fault that has ended, until the node takes a job.
	lastCured *fault
	// availableSince is the end of the last fault or large job.
	availableSince time.Duration
	// off is true while the host is down for a fault, or unplugged by the technician.
	off, unplugged bool
	// rebooting and swapping are true while a person does that.
	rebooting, swapping bool
	// visit is nil unless the node was in the technician's last list.
	visit *visit

	seats []*seat
	// group is nil for a shared node.
	group *group
	// lastBusy is the last time at which the node ran a sound job.
	lastBusy time.Duration
}

// newMachine must be called in the order of the nodes.
func newMachine(r *replay, i int) *machine {
	m := &machine{r: r, index: i, name: r.agents.Name(i), repairs: map[string]*fettlev1alpha1.Maintenance{}}
	node := r.first + i
	for n := range seatsOf(node) {
		m.seats = append(m.seats, &seat{m: m, index: n, timetable: smallJobs(r.seed, node*sharedSeats+n)})
	}
	switch {
	case len(m.seats) > 1:
	case i > 0 && node%groupSize > 0:
		m.group = r.machines[i-1].group
	default:
		m.group = &group{timetable: largeJobs(r.seed, node/groupSize)}
	}
	return m
}

// count adds the time since the last change to the score.
func (m *machine) count() {
	now := max(m.r.now(), 0)
	score := m.r.score
	score.add(m.state, m.faults, m.counted, now)
	for _, s := range m.seats {
		hours := (now - m.counted).Hours() * s.share()
		if cause, loses := s.loss(); loses {
			score.lost[cause] += hours
			score.ofLast(m.faults).lost[cause] += hours
		}
		if s.runsSoundJob() && s.job.slow {
			score.lost[toSlowness] += slowdown * hours
		}
		switch {
		case s.runsSoundJob():
			m.lastBusy = now
			score.busy += hours
		case s.job != nil:
			score.hung += hours
		}
	}
	m.counted = now
}

// change runs anything that changes the state or the faults of the machine.
func (m *machine) change(do func()) {
	m.count()
	before := m.state
	do()
	m.state.hasJob = slices.ContainsFunc(m.seats, func(s *seat) bool { return s.job != nil })
	if m.state != before {
		m.r.logf("%s is %+v", m.name, m.state)
	}
	m.expectTickets()
	for _, s := range m.seats {
		if s.job != nil {
			s.job.updateSpeed()
		}
		if s.takesJob() && !s.scheduled {
			s.scheduled = true
			m.after(schedulingTime, s.startJob)
		}
	}
}

func (m *machine) after(delay time.Duration, do func()) {
	m.r.at(m.r.now()+delay, func() { m.change(do) })
}
