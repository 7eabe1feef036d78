package year

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/simcluster"
)

const (
	gpusPerNode = 8
	rebootTime  = 10 * time.Minute
	// checkTime is how long the checks take to run again after work.
	checkTime = time.Minute
	// warmUp is the time from the install to the start of the trace. Its fraction puts events between the controller's timers.
	warmUp = 2*time.Minute + 123*time.Millisecond
)

// scenario is the input of a replay.
type scenario struct {
	trace  trace
	nodes  int
	seed   uint64
	length time.Duration
	// skipsNothing runs every poll and heartbeat.
	skipsNothing bool
	// log gets what happens to each node, and progress a line for each month.
	log, progress io.Writer
}

// replay is a running scenario. Only the test's goroutine uses it; others call at.
type replay struct {
	scenario
	*simcluster.Cluster
	t        *testing.T
	agents   *fleet.Fleet
	skipper  *simcluster.Skipper
	began    time.Time
	machines []*machine
	byName   map[string]*machine
	halted   map[string]bool
	score    score

	wake   chan struct{}
	mu     sync.Mutex
	agenda []action // guarded by mu; the next action is last
}

type action struct {
	due time.Duration
	do  func()
}

func (s scenario) run(t *testing.T) *score {
	r := &replay{scenario: s, byName: map[string]*machine{}, halted: map[string]bool{}}
	simcluster.Run(t, s.seed, func(t *testing.T, c *simcluster.Cluster) {
		r.Cluster = c
		r.t = t
		r.wake = make(chan struct{}, 1)
		r.began = time.Now().Add(warmUp)
		r.start()
		r.scheduleFaults()
		r.scheduleRollouts()
		for at := day; at < s.length; at += day {
			r.at(at, c.Prune)
		}
		r.runAgenda()
		for _, m := range r.machines {
			m.count()
		}
	})
	return &r.score
}

func (r *replay) start() {
	r.OnWrite(r.observe)
	r.install()
	r.agents = r.StartFleet(fleet.Options{
		Nodes: r.nodes, GPUs: gpusPerNode, Labels: map[string]string{corev1.LabelOSStable: "linux"}, SkipsHeartbeats: !r.skipsNothing,
		Booted: func(i int) { r.await(func() { r.machines[i].change(r.machines[i].booted) }) },
		Work:   &fleet.Work{Takes: taskTime, CheckTime: func(int) time.Duration { return checkTime }},
	})
	for i := range r.nodes {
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

func taskTime(_ int, task stages.Task) time.Duration {
	if task.Stage == stages.Interrupt {
		return rebootTime
	}
	return 0
}

// scheduleFaults gives each server of the trace a random node, and makes one of every five first replacements fail.
func (r *replay) scheduleFaults() {
	random := rand.New(rand.NewPCG(r.seed, 1))
	servers := r.trace.servers()
	nodes := random.Perm(r.nodes)
	var lots []int
	for _, i := range r.trace {
		server, _ := slices.BinarySearch(servers, i.server)
		m := r.machines[nodes[server]]
		f := &fault{incident: i, symptom: symptoms[i.faultType], slot: random.IntN(gpusPerNode)}
		if i.isHardware() {
			if len(lots) == 0 {
				lots = random.Perm(failsOneIn)
			}
			f.needsTwoParts = lots[0] == 0
			lots = lots[1:]
		}
		m.after(i.start-r.now(), func() { m.begin(f) })
		m.after(i.end-r.now(), func() { m.end(f) })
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

// await lets another goroutine run an action and wait for it.
func (r *replay) await(do func()) {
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
	fmt.Fprintf(r.log, "%.5f %s\n", r.days(), fmt.Sprintf(format, args...))
}

func (r *replay) days() float64 { return float64(r.now()) / float64(day) }

func (r *replay) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}
