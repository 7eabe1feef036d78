package forecast

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/calendar"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// Rollout is the forecast for one NodeWright.
type Rollout struct {
	Name string `json:"name"`
	// Action is Create, Update or Unchanged.
	Action  string       `json:"action"`
	Changes []Difference `json:"changes,omitempty"`
	// Rejected is why the controller would admit no node.
	Rejected string `json:"rejected,omitempty"`
	// Paused and Disabled are true if nothing starts until the annotation is removed. The forecast is for that time.
	Paused   bool `json:"paused,omitempty"`
	Disabled bool `json:"disabled,omitempty"`
	// Selected counts the selected nodes, and UpToDate those that have nothing to do.
	Selected int `json:"selected"`
	UpToDate int `json:"upToDate"`
	// Batches are in the order in which they start.
	Batches []Batch `json:"batches"`
	// Blocked has the nodes that the rollout does not finish without an operator.
	Blocked []Blocked `json:"blocked,omitempty"`
	// Skipped has the quarantined nodes, which get the work after their release.
	Skipped []string `json:"skipped,omitempty"`
	// Notes describe effects that a user may not expect.
	Notes []string `json:"notes,omitempty"`

	// drain decides what happens to the pods.
	drain drains.Rules
}

// Batch is a set of nodes of one compartment that start together.
type Batch struct {
	Compartment string `json:"compartment"`
	// Number is the number of the batch in its compartment, starting at 1.
	Number int `json:"number"`
	// Running is true if the nodes have already been admitted.
	Running bool `json:"running,omitempty"`
	// StartsNow is true if the controller would admit the nodes at once.
	StartsNow bool `json:"startsNow,omitempty"`
	// Rolling is true if the compartment has no strategy. A node then starts as soon as any earlier one finishes.
	Rolling bool   `json:"rolling,omitempty"`
	Nodes   []Node `json:"nodes"`
}

// Node is the work on one node.
type Node struct {
	Name string `json:"name"`
	Work
	// Pods is nil if the node is not drained or its pods are unknown.
	Pods *Pods `json:"pods,omitempty"`

	object *corev1.Node
}

// Blocked is a set of nodes that wait for the same thing.
type Blocked struct {
	Reason  string   `json:"reason"`
	Message string   `json:"message"`
	Nodes   []string `json:"nodes"`
}

// ReasonFailed is the reason of nodes that have failed and are not retried by the change.
const ReasonFailed = "Failed"

// Rollouts returns the forecast for each NodeWright that the change affects, by name. Other NodeWrights take part, because
// they share the nodes and the budget. The only error is that of the context.
func Rollouts(ctx context.Context, c *Cluster, change Change, now time.Time) ([]Rollout, error) {
	s := newSimulation(c, change, now)
	s.build(func(repair.Fleet) map[string]*fettlev1alpha1.RepairPolicy { return byName(c.RepairPolicies) })
	for s.advance() || s.ageCordons() || s.openWindows() {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
	var all []Rollout
	for i, r := range s.runs {
		if r.shown {
			s.listBlocked(i)
			r.result.Notes = append(r.result.Notes, s.timingNotes(r.result.Batches)...)
			all = append(all, r.result)
		}
	}
	slices.SortFunc(all, func(a, b Rollout) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// simulation runs planner.Admit in rounds. The first has the input of the controller's next pass.
// Every node that works in a round is complete in the next.
type simulation struct {
	// pause is the fleet-wide pause, or nil. Rollouts are simulated as if it had just ended.
	pause   *fettlev1alpha1.FleetPause
	cluster *Cluster
	now     time.Time
	// nodes and runs are in the order of fleet.Nodes and fleet.Rollouts.
	nodes     []*corev1.Node
	runs      []*run
	hosts     map[string]*fettlev1alpha1.Host
	hostWorks map[string]*fettlev1alpha1.HostWork
	history   map[string][]*fettlev1alpha1.Maintenance
	view      view.Cluster
	// requests are in the order of fleet.Requests.
	requests []repair.Request
	// round counts the calls to advance.
	round   int
	fleet   planner.Fleet
	last    planner.Decision
	windows func(nodelabels.Set) calendar.State
	// maintained has the nodes with a Maintenance that is assumed to finish.
	maintained map[string]bool
}

// run is the state of one NodeWright in a simulation.
type run struct {
	result Rollout
	// shown is true if the result is wanted.
	shown bool
	state view.RolloutState
	// halt is planner.Rollout.Halt, from the status. resets is true if the change restarts the batches.
	halt   string
	resets bool
	// inputs and summaries describe each member before the first round.
	inputs    []planner.Input
	summaries []planner.NodeSummary
	works     *workForecaster
	// regressed describes the objects that close the health gate.
	regressed []string
	// counted has the number of the last batch of each compartment without a strategy.
	counted map[int]int
}

// advance runs one round and reports whether any node finished in it.
func (s *simulation) advance() (progress bool) {
	s.round++
	s.last = planner.Admit(s.fleet)
	progress = s.finishOtherWork()
	for i, o := range s.last.Outcomes {
		planned := &s.fleet.Rollouts[i]
		r := s.runs[i]
		for c := range planned.Compartments {
			planned.Compartments[c].Batches = o.Batches[c]
			planned.Compartments[c].Gate = planner.GateOf(&planned.Compartments[c], nil, r.regressed) // the settling nodes finish
		}
		var running, admitted []int
		for j := range planned.Members {
			if planned.Members[j].State == planner.Working && o.Waits[j] == (planner.Wait{}) && r.summaries[j].Unable == (planner.Wait{}) && planned.Stop == "" {
				running = append(running, j)
			}
		}
		for _, a := range o.Admitted {
			// Batches that restart now cover the admissions from the next second on.
			planned.Members[a.Member].Batch = a.Batch
			planned.Members[a.Member].Picked = s.now.Add(time.Duration(s.round) * time.Minute)
			admitted = append(admitted, a.Member)
		}
		s.finish(i, running, true)
		s.finish(i, admitted, false)
		progress = progress || len(running)+len(admitted) > 0
	}
	return progress
}

// finish completes members of a rollout, and records them as one batch per compartment.
func (s *simulation) finish(index int, members []int, running bool) {
	planned := &s.fleet.Rollouts[index]
	r := s.runs[index]
	stopped := s.pause != nil || r.result.Paused || r.result.Disabled
	immediate := s.round == 1 && !stopped
	batches := map[int]*Batch{}
	for _, j := range members {
		m := &planned.Members[j]
		node := r.inputs[j].Node
		m.State = planner.Complete
		m.OnHold = false
		if _, own := nodemeta.OwnCordon(node); own && r.summaries[j].Cordoned {
			s.fleet.Nodes[m.Node].Unavailable = false
			s.fleet.Nodes[m.Node].NotReady = false
		}
		if !r.shown {
			continue
		}
		if c := &planned.Compartments[m.Compartment]; batches[m.Compartment] == nil {
			b := &Batch{Compartment: c.Name, Number: c.Batches.Number + 1, Running: running, StartsNow: immediate && !running, Rolling: c.Strategy == nil}
			batches[m.Compartment] = b
			if b.Rolling {
				r.counted[m.Compartment]++
				b.Number = r.counted[m.Compartment]
			}
		}
		batches[m.Compartment].Nodes = append(batches[m.Compartment].Nodes, Node{Name: node.Name, Work: r.works.on(r.inputs[j]), object: node})
	}
	for _, c := range slices.Sorted(maps.Keys(batches)) {
		r.result.Batches = append(r.result.Batches, *batches[c])
	}
}

// listBlocked groups the nodes of a rollout that did not finish by what they wait for.
func (s *simulation) listBlocked(index int) {
	r := s.runs[index]
	groups := map[string]Blocked{}
	for j, m := range s.fleet.Rollouts[index].Members {
		if m.State == planner.Complete {
			continue
		}
		if m.Skipped() {
			r.result.Skipped = append(r.result.Skipped, r.inputs[j].Node.Name)
			continue
		}
		wait := cmp.Or(s.last.Outcomes[index].Waits[j], r.summaries[j].Unable, planner.Wait{Reason: planner.NotPossible, Detail: r.result.Rejected})
		b := Blocked{Reason: string(wait.Reason), Message: wait.Message()}
		if m.State == planner.Failed {
			b = Blocked{Reason: ReasonFailed, Message: "failed with " + r.summaries[j].Reason + ", and this change does not retry that"}
		}
		key := b.Reason + b.Message
		b.Nodes = groups[key].Nodes
		b.Nodes = append(b.Nodes, r.inputs[j].Node.Name)
		groups[key] = b
	}
	r.result.Blocked = sorted(groups)
}
