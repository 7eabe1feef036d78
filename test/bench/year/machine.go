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
	// repairs has the Maintenances that work on the node or quarantine it, by name.
	repairs map[string]*fettlev1alpha1.Maintenance

	// faults are all that have begun, oldest first.
	faults       []*fault
	healthySince time.Duration
	// off is true while a fault keeps the host down.
	off bool

	// pod is that of the job. It outlasts the job while it terminates.
	pod *corev1.Pod
}

func newMachine(r *replay, i int) *machine {
	return &machine{
		r: r, index: i, name: r.agents.Name(i), random: rand.New(rand.NewPCG(r.seed, uint64(i)+2)), repairs: map[string]*fettlev1alpha1.Maintenance{},
	}
}

// count adds the time since the last change to the score.
func (m *machine) count() {
	now := max(m.r.now(), 0)
	m.r.score.add(m.state, m.faults, m.counted, now)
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
	if m.takesJob() {
		m.after(schedulingTime, m.startJob)
	}
}

func (m *machine) after(delay time.Duration, do func()) {
	m.r.at(m.r.now()+delay, func() { m.change(do) })
}
