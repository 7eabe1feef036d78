package planner_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/planner"
)

var claimCases = flag.Uint64("claim-cases", 1000, "the number of seeds of TestNoWorkIsReleasedTwice; rare loops need 50000")

// foundLoops are seeds that have shown a loop.
var foundLoops = []uint64{27428, 33322, 108378, 132399}

// TestNoWorkIsReleasedTwice adds work to a fleet in which no job ends, and plans after each addition until nothing changes.
func TestNoWorkIsReleasedTwice(t *testing.T) {
	seeds := slices.Clone(foundLoops)
	for seed := range *claimCases {
		seeds = append(seeds, seed)
	}
	handovers := 0
	for _, seed := range seeds {
		w := newFrozenFleet(seed)
		for step := range 7 {
			w.addEvent(step)
			released := w.settle()
			handovers += len(released)
			if slices.Sort(released); len(slices.Compact(slices.Clone(released))) < len(released) {
				t.Errorf("seed %d: after event %d, the planner released %q", seed, step, released)
				break
			}
		}
	}
	if handovers < len(seeds)/50 {
		t.Errorf("%d seeds had only %d handovers", len(seeds), handovers)
	}
}

// frozenFleet is a fleet in which no job, drain or step ends and no time passes. Only the results of Admit change it.
type frozenFleet struct {
	// dates has its own source, so that foundLoops still draw the same work.
	random, dates *rand.Rand
	nodes         []frozenNode
	requests      []*frozenRequest
	// rollouts has a member for each node.
	rollouts       [][]frozenMember
	budget, hourly int
	gate           string
	// cordonsLinger is true if a released node stays cordoned for one more pass.
	cordonsLinger bool
}

type frozenNode struct {
	hasJobs, blocksDrain, tainted, inStorm, notReady, isNew bool
	windowClosed, cordonLingers                             bool
}

type frozenRequest struct {
	planner.Request
	// firm is true for a hold that has finished its drain.
	firm bool
	// waited is true from the pass after its admission, when the work reports what it waits for.
	waited              bool
	quarantined, closed bool
}

type frozenMember struct {
	state          planner.State
	mayFix, waited bool
}

// These are indexes into Fleet.Quotas.
const (
	activeRepairs = iota
	hourlyRepairs
	unbudgetedRequests
)

func (w *frozenFleet) oneIn(n int) bool { return w.random.IntN(n) == 0 }

func newFrozenFleet(seed uint64) *frozenFleet {
	w := &frozenFleet{random: rand.New(rand.NewPCG(seed, 1)), dates: rand.New(rand.NewPCG(seed, 2))}
	w.budget = w.random.IntN(3)
	w.hourly = w.random.IntN(3)
	w.cordonsLinger = w.oneIn(2)
	for i := range 1 + w.random.IntN(3) {
		n := frozenNode{blocksDrain: w.oneIn(3), tainted: w.oneIn(3), notReady: w.oneIn(8), isNew: w.oneIn(10)}
		n.hasJobs = !n.isNew && w.oneIn(2)
		n.inStorm = n.tainted && w.oneIn(3)
		w.nodes = append(w.nodes, n)
		if w.oneIn(8) {
			hold := planner.Request{Name: fmt.Sprint("hold-", i), Node: i, Active: true, Holds: true, Approved: true}
			w.requests = append(w.requests, &frozenRequest{Request: hold, firm: true})
		}
	}
	return w
}

func (w *frozenFleet) addEvent(step int) {
	node := w.random.IntN(len(w.nodes))
	switch w.random.IntN(8) {
	case 0:
		w.gate = map[string]string{"": "the router is broken"}[w.gate]
	case 1:
		w.nodes[node].windowClosed = !w.nodes[node].windowClosed
	case 2, 3:
		states := []planner.State{planner.Idle, planner.Idle, planner.Idle, planner.Complete, planner.Failed}
		members := make([]frozenMember, len(w.nodes))
		for i := range members {
			members[i] = frozenMember{state: states[w.random.IntN(len(states))], mayFix: w.oneIn(3)}
		}
		w.rollouts = slices.Insert(w.rollouts, w.random.IntN(len(w.rollouts)+1), members)
	default:
		w.requests = append(w.requests, &frozenRequest{Request: w.drawRequest(step, node)})
	}
}

func (w *frozenFleet) drawRequest(step, node int) planner.Request {
	kind := planner.Kind(w.random.IntN(4))
	name := []string{"planned-request", "urgent-request", "planned-repair", "urgent-repair"}[kind]
	r := planner.Request{Name: fmt.Sprint(name, "-", step), Node: node, Kind: kind, Created: time.Unix(int64(step), 0), WhenIdle: w.oneIn(8)}
	r.FinishesJobs = r.WhenIdle && kind.Urgent()
	if kind == planner.PlannedRepair || kind == planner.UrgentRepair {
		r.Approved = w.oneIn(4)
		r.FinishesJobs = r.FinishesJobs || kind.Urgent() && w.oneIn(3)
		r.OnlyQuarantines = kind.Urgent() && w.oneIn(5)
		r.Wait.Reason = []planner.Reason{planner.Approval, planner.Storm, planner.PolicyPaused, "", "", "", "", ""}[w.random.IntN(8)]
		if !r.OnlyQuarantines {
			r.Quotas = []int{activeRepairs, hourlyRepairs}
		}
		return r
	}
	r.Approved = true
	r.Holds = w.oneIn(4)
	r.Due = !r.WhenIdle && w.dates.IntN(3) == 0
	r.ClosesEarly = r.Holds && kind.Urgent() && !r.WhenIdle
	if w.oneIn(8) {
		r.Wait.Reason = planner.NoAgent
	}
	isOnHold := slices.ContainsFunc(w.requests, func(other *frozenRequest) bool { return other.firm && other.Node == node })
	if isOnHold && !r.Holds && w.oneIn(2) {
		r.DuringHold = fmt.Sprint("hold-", node)
	}
	if w.budget == 0 && !r.Holds {
		r.Quotas = []int{unbudgetedRequests}
	}
	return r
}

// input returns what the controller would pass to Admit, and the request behind each of its Requests.
func (w *frozenFleet) input() (f planner.Fleet, requests []*frozenRequest) {
	f.Quotas = []planner.Quota{
		activeRepairs:      {Free: 1, Concurrent: true, Wait: planner.Wait{Reason: planner.MaxActive}},
		hourlyRepairs:      {Free: w.hourly, Wait: planner.Wait{Reason: planner.MaxPerHour}},
		unbudgetedRequests: {Free: 1, Concurrent: true, Wait: planner.Wait{Reason: planner.MaxActive}},
	}
	if w.budget > 0 {
		f.Budget = &planner.Budget{Max: w.budget}
	}
	for i, n := range w.nodes {
		f.Nodes = append(f.Nodes, planner.Node{
			Name: fmt.Sprint("node-", i), NotReady: n.notReady, Tainted: n.tainted, Faulty: n.tainted, InStorm: n.inStorm,
			New: n.isNew, NeverServed: n.isNew, OnlyCordoned: n.cordonLingers, Closed: map[bool]string{true: "night"}[n.windowClosed],
		})
	}
	w.addRollouts(&f)
	for _, r := range w.requests {
		if r.quarantined {
			n := &f.Nodes[r.Node]
			n.Quarantined, n.Faulty, n.OnlyCordoned = true, true, true
			continue
		}
		f.Requests = append(f.Requests, w.describeRequest(&f, r))
		requests = append(requests, r)
	}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		n.Unavailable = n.OnlyCordoned || n.NotReady
		n.OnlyCordoned = n.OnlyCordoned && !n.NotReady
		hasFailed := slices.ContainsFunc(w.rollouts, func(members []frozenMember) bool { return members[i].state == planner.Failed })
		n.Faulty = n.Faulty && !hasFailed && w.budget > 0
	}
	return f, requests
}

func (w *frozenFleet) addRollouts(f *planner.Fleet) {
	for i, members := range w.rollouts {
		r := planner.Rollout{Name: fmt.Sprint("rollout-", i), Disrupts: true, Compartments: []planner.Compartment{{Gate: w.gate}}}
		for node, m := range members {
			r.Members = append(r.Members, planner.Member{Node: node, State: m.state, MayFix: m.mayFix, Busy: w.nodes[node].hasJobs})
			if m.state == planner.Working {
				f.Nodes[node].OnlyCordoned = true
				w.park(f, node, planner.DisruptiveRollout, true, m.waited)
			}
		}
		f.Rollouts = append(f.Rollouts, r)
	}
}

func (w *frozenFleet) describeRequest(f *planner.Fleet, state *frozenRequest) planner.Request {
	r := state.Request
	n := &f.Nodes[r.Node]
	hasJobs := w.nodes[r.Node].hasJobs
	keepsJobs := !r.Due && (!r.Kind.Urgent() || r.FinishesJobs)
	r.Closed = state.closed && !r.Active
	n.StaysOnHold = n.StaysOnHold || r.DuringHold != ""
	if r.Active || state.closed {
		n.OnlyCordoned = true
		n.Faulty = n.Faulty || r.Kind == planner.UrgentRepair
	}
	if r.Active {
		r.Wait = planner.Wait{}
		for _, quota := range r.Quotas {
			f.Quotas[quota].Free--
		}
		w.park(f, r.Node, r.Kind, keepsJobs, state.waited && !state.firm)
		return r
	}
	n.WaitsClosed = n.WaitsClosed || state.closed
	r.Gate = w.gate
	r.Busy = hasJobs && keepsJobs
	if r.Busy && r.Kind.Urgent() && !r.OnlyQuarantines || r.WhenIdle && hasJobs {
		r.Wait = planner.Wait{Reason: planner.NonInterruptPodsRunning}
	}
	return r
}

func (w *frozenFleet) park(f *planner.Fleet, node int, kind planner.Kind, keepsJobs, waited bool) {
	switch n := w.nodes[node]; {
	case !waited:
	case n.hasJobs && keepsJobs:
		f.Nodes[node].Parking = planner.Parking{State: planner.ParkedForPods, Kind: kind, Yields: true}
	case n.blocksDrain:
		f.Nodes[node].Parking = planner.Parking{Stuck: true, Kind: kind, Yields: true}
	}
}

// settle plans until two passes change nothing, and returns the work that was released.
func (w *frozenFleet) settle() (released []string) {
	const maxPasses = 24
	for pass, quiet := 0, 0; pass < maxPasses && quiet < 2; pass++ {
		f, requests := w.input()
		d := planner.Admit(f)
		before := len(released)
		for node := range w.nodes {
			reason := d.Parked[node].Reason
			mustRelease := reason == planner.MaintenanceOpen || reason == planner.PlaceTaken
			released = append(released, w.advance(node, mustRelease && f.Nodes[node].Parking.Yields)...)
		}
		if quiet++; w.admit(f, d, requests) || len(released) > before {
			quiet = 0
		}
	}
	return released
}

// advance lets the admitted work of a node report its wait, and returns the work that releases the node.
func (w *frozenFleet) advance(node int, mustRelease bool) (released []string) {
	for _, r := range w.requests {
		if r.Node != node || !r.Active {
			continue
		}
		r.waited = true
		if mustRelease && !r.firm {
			r.Active = false
			mustRelease = false
			released = append(released, r.Name)
		}
	}
	for i, members := range w.rollouts {
		if m := &members[node]; m.state == planner.Working {
			m.waited = true
			if mustRelease {
				m.state = planner.Idle
				released = append(released, fmt.Sprint("rollout-", i, " on node-", node))
			}
		}
	}
	w.nodes[node].cordonLingers = w.cordonsLinger && len(released) > 0
	return released
}

// admit applies the admissions of a decision, and reports whether there were any.
func (w *frozenFleet) admit(f planner.Fleet, d planner.Decision, requests []*frozenRequest) (admitted bool) {
	for i, r := range requests {
		if !f.Requests[i].Active && d.Requests[i] == (planner.Wait{}) {
			r.Active = !r.OnlyQuarantines
			r.quarantined = r.OnlyQuarantines
			r.waited = false
			admitted = true
		}
		waitsForSlot := !r.Active && !r.WhenIdle && r.Wait == planner.Wait{}
		r.closed = r.closed || d.MayClose[i] && waitsForSlot && !w.nodes[r.Node].inStorm
	}
	for i, o := range d.Outcomes {
		for _, a := range o.Admitted {
			w.rollouts[i][a.Member].state = planner.Working
			w.rollouts[i][a.Member].waited = false
			admitted = true
		}
	}
	return admitted
}
