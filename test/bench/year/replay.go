package year

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster"
)

// warmUp is the time from the install to the start of the trace. Its fraction puts events between the controller's timers.
const warmUp = 2*time.Minute + 123*time.Millisecond

// replay is one fleet of a running scenario. Only the test's goroutine uses it; others call at.
type replay struct {
	scenario
	// The fleet has size nodes of the scenario, from first on. label starts its lines if there are several fleets.
	first, size int
	label       string

	*simcluster.Cluster
	t        *testing.T
	agents   *fleet.Fleet
	skipper  *simcluster.Skipper
	began    time.Time
	machines []*machine
	byName   map[string]*machine
	halted   map[string]bool
	rollouts int
	score    *score
	// rebootsFor has the reasons for which the shipped policy reboots.
	rebootsFor sets.Set[string]

	wake   chan struct{}
	mu     sync.Mutex
	agenda []action // guarded by mu; the next action is last
}

type action struct {
	due time.Duration
	do  func()
}

func (r *replay) play(t *testing.T) {
	r.byName = map[string]*machine{}
	r.halted = map[string]bool{}
	simcluster.Run(t, r.seed, func(t *testing.T, c *simcluster.Cluster) {
		r.Cluster = c
		r.t = t
		r.wake = make(chan struct{}, 1)
		r.began = time.Now().Add(warmUp)
		r.start()
		r.scheduleFaults()
		r.at(0, r.makeRound)
		if r.mode == withRollouts {
			r.scheduleRollouts()
		}
		if r.operate != nil {
			r.operate(r)
		}
		for at := day; at < r.length; at += day {
			r.at(at, c.Prune)
		}
		for at := month; at <= r.length; at += month {
			r.at(at, func() {
				fmt.Fprintf(r.progress, "%s: %sreplayed %d of %d days\n", r.name(), r.label, at/day, r.length/day)
			})
		}
		r.runAgenda()
		for _, m := range r.machines {
			m.count()
		}
	})
}

func (r *replay) start() {
	r.OnWrite(r.observe)
	r.install()
	r.agents = r.StartFleet(fleet.Options{
		Nodes: r.size, GPUs: gpusPerNode, Labels: map[string]string{corev1.LabelOSStable: "linux"}, SkipsHeartbeats: !r.skipsNothing,
		Booted: func(i int) { r.runInLoop(func() { r.machines[i].change(r.machines[i].booted) }) },
		Work:   r.work(),
	})
	for i := range r.size {
		m := newMachine(r, i)
		r.machines = append(r.machines, m)
		r.byName[m.name] = m
	}
	r.skipper = r.NewSkipper(r.agents)
	r.StartController(func(o *controller.Options) {
		o.Log = funcr.New(func(_, entry string) { r.logf("controller %s", entry) }, funcr.Options{})
		if !r.skipsNothing {
			o.Skipper = r.skipper
		}
	})
}

func (r *replay) scheduleFaults() {
	for _, f := range r.faults {
		if i := f.node - r.first; i >= 0 && i < r.size {
			m := r.machines[i]
			m.after(f.start-r.now(), func() { m.begin(&f) })
		}
	}
}

// now returns the time since the start of the trace.
func (r *replay) now() time.Duration { return time.Since(r.began) }

// at adds an action to the agenda. Those with the same time keep their order. Any goroutine may call it.
func (r *replay) at(due time.Duration, do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i, _ := slices.BinarySearchFunc(r.agenda, due, func(a action, due time.Duration) int { return cmp.Compare(due, a.due) })
	r.agenda = slices.Insert(r.agenda, i, action{due, do})
	select {
	case r.wake <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// runInLoop lets another goroutine run an action and wait for it.
func (r *replay) runInLoop(do func()) {
	done := make(chan struct{})
	r.at(r.now(), func() {
		do()
		close(done)
	})
	select {
	case <-done:
	case <-r.t.Context().Done():
	}
}

func (r *replay) runAgenda() {
	running := true
	r.at(r.length, func() { running = false })
	for running {
		do, wait := r.takeDue()
		if do != nil {
			do()
			continue
		}
		select {
		case <-r.wake:
		case <-time.After(wait):
		}
	}
}

// takeDue removes the next action if it is due, and otherwise returns the time until then.
func (r *replay) takeDue() (do func(), wait time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.agenda[len(r.agenda)-1]
	if next.due > r.now() {
		return nil, next.due - r.now()
	}
	r.agenda = r.agenda[:len(r.agenda)-1]
	return next.do, 0
}

// logf writes a line with the time in days, as the trace has it. Any goroutine may call it.
func (r *replay) logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.log, "%.5f %s%s\n", r.days(), r.label, fmt.Sprintf(format, args...))
}

// notef adds a line about a miss to the report and the log.
func (r *replay) notef(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	r.logf("MISS %s", text)
	r.score.notes = append(r.score.notes, fmt.Sprintf("Day %.2f: %s%s", r.days(), r.label, text))
}

func (r *replay) days() float64 { return float64(r.now()) / float64(day) }
