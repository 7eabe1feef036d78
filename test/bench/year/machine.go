package year

import (
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// machine is a node with its faults and its job.
type machine struct {
	r      *replay
	index  int
	name   string
	random *rand.Rand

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
	// visit is nil unless the node was in the technician's last list.
	visit *visit

	job *job
	// scheduled is true while the start of a job is on the agenda.
	scheduled bool
	// lastBusy is the last time at which the node ran a sound job.
	lastBusy time.Duration
	// pod is that of the job. It outlasts the job while it terminates.
	pod *corev1.Pod
}

func newMachine(r *replay, i int) *machine {
	return &machine{
		r: r, index: i, name: r.agents.Name(i), random: rand.New(rand.NewPCG(r.seed, uint64(r.first+i)+2)), repairs: map[string]*fettlev1alpha1.Maintenance{},
	}
}

// count adds the time since the last change to the score.
func (m *machine) count() {
	now := max(m.r.now(), 0)
	m.r.score.add(m.state, m.faults, m.counted, now)
	switch hours := (now - m.counted).Hours(); {
	case m.runsSoundJob():
		m.lastBusy = now
		m.r.score.busy += hours
	case m.job != nil:
		m.r.score.hung += hours
	}
	m.counted = now
}

// change runs anything that changes the state or the faults of the machine.
func (m *machine) change(do func()) {
	m.count()
	before := m.state
	do()
	if m.state != before {
		m.r.logf("%s is %+v", m.name, m.state)
	}
	m.expectTickets()
	if m.takesJob() && !m.scheduled {
		m.scheduled = true
		m.after(schedulingTime, m.startJob)
	}
}

func (m *machine) after(delay time.Duration, do func()) {
	m.r.at(m.r.now()+delay, func() { m.change(do) })
}
