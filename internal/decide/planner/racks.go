package planner

import (
	"cmp"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// WaitingForRack means that the node's work waits for other nodes of its rack.
const WaitingForRack Reason = "WaitingForRack"

// FirstRackTime is how long the first rack is in service before others follow. A degraded fabric needs five minutes to count as harm.
const FirstRackTime = 10 * time.Minute

// rackKey identifies a disruptive rollout, or the bulk requests with one cause, in one rack.
type rackKey struct {
	kind       Kind
	work, rack string
}

// rackWork is the work that a rackKey identifies. Its nodes are admitted together, drained together, and return together.
type rackWork struct {
	rackKey
	// members has indexes into Rollout.Members or Fleet.Requests.
	members []int
	// admitted is true if any node has an admission, and running if one of these does not only wait.
	admitted, running bool
	// presumed is true if a node may have one. That keeps other racks back, but lets no node join this one.
	presumed bool
	// releasing is true if parked nodes must be released, because most of the rack cannot start. No node joins them meanwhile.
	releasing bool
	// awaited is why no drain may start yet, or zero.
	awaited Wait
}

// rackPlan holds the state of the racks during one call to Admit. It is empty without disruption.wholeRacks.
type rackPlan struct {
	works []*rackWork
	byKey map[rackKey]*rackWork
	// onNode has the admitted work by node index.
	onNode map[int]*rackWork
	// stragglers flags the nodes that are closed until they have the version of their rack. Their work costs no further capacity.
	stragglers map[int]bool
}

// movesWithRack is false for a new node, because its preparation must not wait for jobs.
func (n *Node) movesWithRack() bool { return n.Rack != "" && !n.New && !n.NeverServed }

// workOn returns nil for a node that does not move with a rack.
func (p *rackPlan) workOn(n *Node, kind Kind, work string) *rackWork {
	if !n.movesWithRack() || work == "" {
		return nil
	}
	key := rackKey{kind, work, n.Rack}
	if p.byKey[key] == nil {
		p.byKey[key] = &rackWork{rackKey: key}
		p.works = append(p.works, p.byKey[key])
	}
	return p.byKey[key]
}

func (a *admitter) rackOfMember(r *Rollout, m *Member) *rackWork {
	if !r.Disrupts {
		return nil
	}
	return a.racks.workOn(&a.fleet.Nodes[m.Node], DisruptiveRollout, r.Name)
}

func (a *admitter) rackOfRequest(r *Request) *rackWork {
	return a.racks.workOn(&a.fleet.Nodes[r.Node], r.Kind, r.RackCause)
}

// surveyRacks finds the work in each rack.
func (a *admitter) surveyRacks(d *Decision) {
	if a.fleet.Budget == nil || a.fleet.Budget.MaxRacks == 0 {
		return
	}
	a.racks = rackPlan{byKey: map[rackKey]*rackWork{}, onNode: map[int]*rackWork{}, stragglers: map[int]bool{}}
	for i := range a.fleet.Rollouts {
		r := &a.fleet.Rollouts[i]
		for j := range r.Members {
			a.surveyMember(r, j)
		}
		a.keepOneVersion(r, d)
	}
	for i := range a.fleet.Requests {
		r := &a.fleet.Requests[i]
		w := a.rackOfRequest(r)
		if w == nil {
			continue
		}
		w.members = append(w.members, i)
		if r.Active {
			a.addAdmitted(w, r.Node, false)
			a.awaitJobs(w, r.Node, r.HasJobs)
		}
	}
}

func (a *admitter) surveyMember(r *Rollout, index int) {
	m := &r.Members[index]
	n := &a.fleet.Nodes[m.Node]
	w := a.rackOfMember(r, m)
	if w == nil || n.Ignored {
		return
	}
	w.members = append(w.members, index)
	if m.State == Working {
		a.addAdmitted(w, m.Node, m.Presumed)
	}
	if m.State == Working || m.State == Failed && n.Parking.State != NotParked { // one whose wait has timed out resumes after its jobs
		a.awaitJobs(w, m.Node, m.HasJobs && !m.Drained)
	}
	if m.State == Working && m.Preparing && !n.Parking.Waits() {
		w.await(n.Name + " is not ready for its drain yet")
	}
}

func (a *admitter) addAdmitted(w *rackWork, node int, presumed bool) {
	a.racks.onNode[node] = w
	w.admitted = w.admitted || !presumed
	w.presumed = w.presumed || presumed
	w.running = w.running || !a.fleet.Nodes[node].Parking.Waits()
}

// awaitJobs delays the drains of a rack for the jobs of a node, unless these cannot end or have lost their protection.
func (a *admitter) awaitJobs(w *rackWork, node int, hasJobs bool) {
	if n := &a.fleet.Nodes[node]; hasJobs && !n.NotReady && n.Parking.State != ParkedForTurn {
		w.await("protected pods run on " + n.Name)
	}
}

// await keeps the same one of several causes in every pass, because each change is written.
func (w *rackWork) await(cause string) {
	w.awaited = Wait{WaitingForRack, max(w.awaited.Detail, cause)}
}

// start records an admission or a drain of this pass. w may be nil.
func (w *rackWork) start() {
	if w != nil {
		w.admitted = true
		w.running = true
	}
}

// drainWait returns why the parked nodes must wait for others. w may be nil.
func (w *rackWork) drainWait() Wait {
	if w == nil {
		return Wait{}
	}
	return w.awaited
}

// siblings returns the same work in other racks.
func (p *rackPlan) siblings(w *rackWork) []*rackWork {
	return slices.DeleteFunc(slices.Clone(p.works), func(other *rackWork) bool { return other == w || other.kind != w.kind || other.work != w.work })
}

// firstRackWait keeps work that no rack has finished in one rack, so that its harm stays there. justReturned is a rack in its
// FirstRackTime, or empty.
func (p *rackPlan) firstRackWait(w *rackWork, tried bool, justReturned string) Wait {
	if tried || w.admitted {
		return Wait{}
	}
	first := justReturned
	for _, other := range p.siblings(w) {
		if other.admitted || other.presumed {
			first = other.rack
		}
	}
	if first == "" || first == w.rack {
		return Wait{}
	}
	return Wait{OtherDomain, first + "; the first rack goes alone, and others follow ten minutes after its return"}
}

// memberRackWait returns why the ready members of a rack must not start, besides the guards. w may be nil.
func (a *admitter) memberRackWait(r *Rollout, w *rackWork, ready []int) Wait {
	if w == nil || r.Members[ready[0]].Unverified {
		return Wait{}
	}
	if slices.ContainsFunc(w.members, func(i int) bool { return r.Members[i].Handover == HandingOver }) {
		return Wait{Reason: Turn}
	}
	if blocked := a.blockedMajority(r, w, ready); blocked != "" {
		return Wait{WaitingForRack, "most of its nodes cannot start, such as " + blocked}
	}
	if w.releasing {
		return Wait{WaitingForRack, "its nodes start together when all have been released"}
	}
	tried := a.racks.stragglers[r.Members[ready[0]].Node]
	justReturned := ""
	for _, other := range a.racks.siblings(w) {
		finished := 0
		for _, i := range other.members {
			if m := &r.Members[i]; m.State == Complete && m.JustReturned {
				justReturned = other.rack
			} else if m.State == Complete {
				finished++
			}
		}
		if !other.running && 2*finished > len(other.members) {
			tried = true
			break
		}
	}
	return a.racks.firstRackWait(w, tried, justReturned)
}

// requestRackWait returns why a request must wait for its rack. Even a node that needs no budget waits until the others have it.
func (q *requestQueue) requestRackWait(r *Request) Wait {
	w := q.rackOfRequest(r)
	if w != nil && slices.ContainsFunc(w.members, func(i int) bool { return q.fleet.Requests[i].Handover == HandingOver }) {
		return Wait{Reason: BudgetSpent}
	}
	if w == nil || w.admitted {
		return Wait{}
	}
	if slices.ContainsFunc(w.members, func(i int) bool { return q.overBudget(q.candidateFor(&q.fleet.Requests[i])) }) {
		return Wait{Reason: BudgetSpent}
	}
	return q.racks.firstRackWait(w, r.Tried || r.Kind.Urgent(), r.JustReturned)
}

// byRack splits a queue into what starts together. A rack takes the place of its first node.
func byRack(queue []int, rackOf func(int) *rackWork) [][]int {
	units := make([][]int, 0, len(queue))
	place := map[*rackWork]int{}
	for at, i := range queue {
		w := rackOf(i)
		if first, seen := place[w]; seen {
			units[first] = append(units[first], i)
			continue
		}
		if w != nil {
			place[w] = len(units)
		}
		units = append(units, queue[at:at+1:at+1])
	}
	return units
}

// returnTogether keeps the cordons in each rack in which work runs.
func (a *admitter) returnTogether(d *Decision) {
	running := map[string]bool{}
	for _, w := range a.racks.works {
		running[w.rack] = running[w.rack] || w.running
	}
	for i := 0; i < len(a.fleet.Nodes) && len(running) > 0; i++ {
		if n := &a.fleet.Nodes[i]; n.movesWithRack() && running[n.Rack] && !n.Ignored {
			d.RackCordons[i] = cmp.Or(d.RackCordons[i], racks.Cordon{Reason: racks.InProgress})
		}
	}
}
