package simulation

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

const (
	// tick is how often the scheduler, the remediator and the other actors look at the cluster.
	tick = 10 * time.Second
	// Events start during eventTime. Their consequences have aftermathTime to show before people repair everything. The
	// controller's timers make the cost of a seed proportional to these times.
	eventTime, aftermathTime = 30 * time.Minute, 15 * time.Minute
	// openingTime limits each wait of an opening. After an undisturbed one, events start during shortEventTime.
	openingTime, shortEventTime = 30 * time.Minute, 8 * time.Minute
)

// event is something that can happen at any time.
type event func(*world, dice)

// world is a cluster and everything around Fettle. Only the test's goroutine uses it, except where a method says otherwise.
type world struct {
	*simcluster.Cluster
	t         *testing.T
	dice      dice
	checker   *promises.Checker
	setup     setup
	aftermath time.Duration
	names     int // the number in the last generated name

	machines    map[string]*machine
	leader      *simcluster.Controller
	conditions  promises.Conditions
	network     memapi.Faults
	workloads   []workload
	rollouts    []*rollout
	git         map[string]string // manifests by object name
	cordoned    sets.Set[string]  // by people
	remediation map[types.UID]string
	blocked     bool // by blockWork
	// calm is true while nothing but the opening of the theme happens.
	calm bool

	// recovering is true once nothing new goes wrong.
	recovering atomic.Bool
	// kernel has the kernel that reboots start, and harmed counts the faults that work has caused.
	kernel, harmed atomic.Int32
	mu             sync.Mutex
	agenda         []action // guarded by mu
}

type action struct {
	due time.Time
	do  func()
}

func newWorld(t *testing.T, c *simcluster.Cluster, seed uint64) *world {
	w := &world{
		Cluster: c, t: t, dice: newDice(seed), checker: promises.NewChecker(), aftermath: aftermathTime,
		machines: map[string]*machine{}, git: map[string]string{}, cordoned: sets.New[string](), remediation: map[types.UID]string{},
	}
	c.OnWrite(func(write memapi.Write) {
		by := promises.Writer{Controller: write.Request.User == simcluster.ControllerUser, Verb: write.Request.Verb}
		w.checker.Write(by, write.Old, write.New)
	})
	return w
}

// run plays a theme. If undisturbed is true, other events start only after its opening has put its protection to the test.
func (w *world) run(th theme, undisturbed bool) {
	w.setup = th.chooseSetup(w.dice.fork())
	w.calm = undisturbed && th.opening != nil
	w.createCluster(w.dice.fork())
	w.createWorkloads(w.dice.fork())
	w.installRemediator()
	w.createPolicies(w.dice.fork())
	w.startController()
	opening, disturbance := w.dice.fork(), w.dice.fork()
	length := eventTime
	if w.calm {
		w.open(th, opening)
		w.passUntil(openingTime, func() bool { return w.hasTested(th) })
		w.calm = false
		length = shortEventTime
		w.aftermath = 0
		w.disturb(th, disturbance, length)
	} else {
		w.disturb(th, disturbance, length)
		w.open(th, opening)
	}
	w.passUntil(length, w.hasViolation)
	w.passUntil(w.aftermath, func() bool { return w.checker.Unfinished() == "" && w.isQuiet() })
	if !w.hasViolation() {
		w.recoverCluster()
	}
}

// hasTested reports whether all protections of a theme have been decisive.
func (w *world) hasTested(th theme) bool {
	decisive := w.checker.Decisive()
	return !slices.ContainsFunc(th.protections(), func(p promises.Protection) bool { return decisive[p] == 0 })
}

func (w *world) hasViolation() bool { return len(w.checker.Violations()) > 0 }

// isQuiet reports whether the agenda is empty.
func (w *world) isQuiet() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.agenda) == 0
}

// passUntil runs the world until something is true or a promise is broken, for at most a duration.
func (w *world) passUntil(limit time.Duration, done func() bool) {
	for ; limit > 0 && !done() && !w.hasViolation(); limit -= tick {
		w.pass(tick)
	}
}

// after runs an action at the first tick after a delay. Any goroutine may call it.
func (w *world) after(delay time.Duration, do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.agenda = append(w.agenda, action{time.Now().Add(delay), do})
}

// postpone moves all actions on the agenda.
func (w *world) postpone(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.agenda {
		w.agenda[i].due = w.agenda[i].due.Add(d)
	}
}

// takeDue removes the actions that are due from the agenda.
func (w *world) takeDue() (due []action) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.agenda = slices.DeleteFunc(w.agenda, func(a action) bool {
		if a.due.After(time.Now()) {
			return false
		}
		due = append(due, a)
		return true
	})
	return due
}

// pass runs the world for a duration, not counting the time that actions take.
func (w *world) pass(d time.Duration) {
	for range d / tick {
		time.Sleep(tick)
		w.runKarpenter()
		for _, a := range w.takeDue() {
			a.do()
		}
		w.runWorkloads()
		w.runRemediator()
		w.runProvider()
		w.checker.Observe(promises.Tick{})
		if w.setup.gpuNodes > 0 {
			w.listTickets()
		}
	}
}

// anyMachine returns one of the machines, of which there is always at least one.
func (w *world) anyMachine(d dice) *machine {
	return w.machines[pick(d, slices.Sorted(maps.Keys(w.machines))...)]
}

// nthMachine counts in the order of names, and wraps around.
func (w *world) nthMachine(n int) *machine {
	return w.machines[slices.Sorted(maps.Keys(w.machines))[n%len(w.machines)]]
}

// aim calls do for one machine. It usually waits some minutes for a cordoned one, because events matter most during work.
func (w *world) aim(d dice, do func(*machine)) {
	deadline := time.Now().Add(pick(d, 0, 10*time.Minute, 10*time.Minute))
	var try func()
	try = func() {
		cordoned := slices.DeleteFunc(w.nodes(), func(n *corev1.Node) bool { return !n.Spec.Unschedulable })
		switch {
		case w.recovering.Load():
		case !time.Now().Before(deadline):
			do(w.anyMachine(d))
		case len(cordoned) > 0:
			do(w.machines[pick(d, cordoned...).Name])
		default:
			w.after(0, try)
		}
	}
	try()
}

// later runs an action after a delay, unless the machine is deleted by then. Any goroutine may call it.
func (w *world) later(m *machine, delay time.Duration, do func()) {
	w.after(delay, func() {
		if w.machines[m.name] == m {
			do()
		}
	})
}

func (w *world) newName(prefix string) string {
	w.names++
	return fmt.Sprintf("%s-%d", prefix, w.names)
}
