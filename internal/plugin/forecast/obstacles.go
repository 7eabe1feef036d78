package forecast

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/calendar"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxNames is the number of nodes that an obstacle names.
const maxNames = 5

// Obstacles describes what keeps requests with the same step from happening by their dates. Each is new, or replaces the Maintenance
// with its name. It assumes that work which runs now ends in time, and that holds and other people's cordons stay.
func Obstacles(c *Cluster, requests []*fettlev1alpha1.Maintenance, now time.Time) []string {
	s := newSimulation(c, Change{}, now)
	return append(s.closedDates(requests), s.lackOfBudget(requests)...)
}

// dateOf returns by when a request should start.
func (s *simulation) dateOf(m *fettlev1alpha1.Maintenance) time.Time {
	if date := fleet.TimeOf(cmp.Or(m.Spec.EvictAfter, m.Spec.NotBefore)); date.After(s.now) {
		return date
	}
	return s.now
}

// closedDates describes the windows and freezes that are in the way.
func (s *simulation) closedDates(requests []*fettlev1alpha1.Maintenance) (obstacles []string) {
	c := s.view.Snapshot.Calendar
	nodes := byName(s.cluster.Nodes)
	states := map[time.Time]func(nodelabels.Set) calendar.State{}
	affected := map[string][]string{}
	for _, m := range requests {
		node, date := nodes[m.Spec.NodeName], s.dateOf(m)
		if node == nil || maintenance.IsUrgent(m) {
			continue
		}
		if states[date] == nil {
			states[date] = c.At(date)
		}
		cause := c.DescribeFreeze(node.Labels, slices.MaxFunc([]time.Time{s.now, fleet.TimeOf(m.Spec.NotBefore)}, time.Time.Compare), date)
		if frozen, _ := c.Frozen(node.Labels, date); frozen {
			cause = "no planned work starts at " + fleet.Timestamp(date) + ": " + states[date](node.Labels).Closed
		} else if closed := states[date](node.Labels).Closed; closed != "" {
			cause = text.Join("; ", "no window is open at "+fleet.Timestamp(date)+": "+closed, cause)
		}
		if cause != "" {
			affected[cause] = append(affected[cause], node.Name)
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(affected)) {
		obstacles = append(obstacles, fmt.Sprintf("%s: %s. To ignore maintenance windows and freezes, repeat the command with the same times and add --urgent", text.Some(affected[cause], maxNames), cause))
	}
	return obstacles
}

// lackOfBudget describes the requests that get no budget unless a person acts.
func (s *simulation) lackOfBudget(requests []*fettlev1alpha1.Maintenance) []string {
	own := s.skipToDate(requests)
	holds := maintenance.Holds(requests[0])
	waiting := s.withoutBudget(own, holds)
	if len(waiting) == 0 {
		return nil
	}
	var spenders []string
	held := map[int]bool{}
	for _, r := range s.fleet.Requests {
		held[r.Node] = held[r.Node] || !own[r.Name]
	}
	for i := range s.fleet.Nodes {
		if n := &s.fleet.Nodes[i]; (n.Unavailable || held[i]) && !n.Faulty && !n.NeverServed && !slices.Contains(waiting, n.Name) {
			spenders = append(spenders, n.Name)
		}
	}
	slices.Sort(spenders)
	limit := "the budget of unavailable nodes is used up"
	if allowed := len(requests) - len(waiting); holds && allowed > 0 {
		limit = fmt.Sprintf("the budget of unavailable nodes allows only %d of these %d holds at once", allowed, len(requests))
	}
	return []string{fmt.Sprintf("%s%s. The work on %s waits until a node returns to service, or until you raise disruption.maxUnavailable in the FleetPolicy",
		limit, text.Prefixed(". Already unavailable at that time: ", text.Some(spenders, maxNames)), fleet.Count(len(waiting), "node"))}
}

// skipToDate builds the planner's input for the last date of the requests, and returns their names in it. Only the budget is in their
// way then, and no other work is left but holds.
func (s *simulation) skipToDate(requests []*fettlev1alpha1.Maintenance) (own map[string]bool) {
	own = map[string]bool{}
	last := s.dateOf(slices.MaxFunc(requests, func(a, b *fettlev1alpha1.Maintenance) int { return s.dateOf(a).Compare(s.dateOf(b)) }))
	s.build(func(state repair.Fleet) map[string]*fettlev1alpha1.RepairPolicy {
		for _, request := range requests {
			m, node := request.DeepCopy(), request.Spec.NodeName
			m.Name = cmp.Or(m.Name, m.GenerateName+node)
			m.CreationTimestamp = metav1.NewTime(s.now)
			own[m.Name] = true
			state.History[node] = append(slices.DeleteFunc(state.History[node], func(old *fettlev1alpha1.Maintenance) bool { return old.Name == m.Name }), m)
		}
		for _, history := range state.History {
			for i, m := range history {
				if maintenance.IsScheduled(m, s.now) && !maintenance.IsScheduled(m, last) {
					history[i] = m.DeepCopy()
					history[i].Spec.NotBefore = nil
				}
			}
		}
		return nil
	})
	s.finishRollouts()
	var lasting []planner.Request
	keepsJobs := map[int]bool{}
	for i, r := range s.fleet.Requests {
		switch m := s.requests[i].Maintenance; {
		case r.Holds && !m.Spec.Released && !maintenance.IsCancelled(m), own[r.Name] && !r.Active, maintenance.IsWithProvider(m):
			r.Due = m.Spec.EvictAfter != nil && own[r.Name] || !r.Active && !own[r.Name] // the holds that were planned first go first
			lasting = append(lasting, r)
			keepsJobs[r.Node] = keepsJobs[r.Node] || !own[r.Name] && r.Active && !maintenance.IsEvictionDue(m, last)
		default:
			s.finishMaintenance(r)
		}
	}
	s.fleet.Requests = lasting
	s.fleet.Stop = ""
	for i := range s.fleet.Nodes {
		n := &s.fleet.Nodes[i]
		n.Closed, n.ForeignCordon, n.StillAdmitted = "", planner.Cordon{}, false
		if !keepsJobs[i] {
			n.Parking = planner.Parking{}
		}
		if n.RackCordon == racks.InProgress {
			n.RackCordon, n.Unavailable = "", n.OutOfService()
		}
	}
	return own
}

// finishRollouts lets each rollout succeed where it has not failed.
func (s *simulation) finishRollouts() {
	for i := range s.fleet.Rollouts {
		for j := range s.fleet.Rollouts[i].Members {
			m := &s.fleet.Rollouts[i].Members[j]
			if _, own := nodemeta.OwnCordon(s.nodes[m.Node]); own && m.State == planner.Working {
				s.fleet.Nodes[m.Node].Unavailable = false
			}
			if m.State != planner.Failed {
				m.State = planner.Complete
			}
		}
	}
}

// withoutBudget returns the nodes whose requests wait for the budget for good. Unless they are holds, one that gets budget passes it on
// to the others of its pool.
func (s *simulation) withoutBudget(own map[string]bool, holds bool) (waiting []string) {
	type pool struct{ gpu, racks bool }
	poolOf := func(r planner.Request) pool { n := &s.fleet.Nodes[r.Node]; return pool{n.GPUPool, n.Rack != ""} }
	for f, again := s.fleet, true; again; {
		waiting = nil
		admitted, served := map[string]bool{}, map[pool]bool{}
		for i, wait := range planner.Admit(f).Requests {
			switch r, n := f.Requests[i], &f.Nodes[f.Requests[i].Node]; {
			case !own[r.Name]:
			case wait.Reason == planner.BudgetSpent:
				waiting = append(waiting, n.Name)
			case wait == planner.Wait{}:
				admitted[r.Name] = true
				served[poolOf(r)] = served[poolOf(r)] || !n.Unavailable && !n.Faulty && !n.NeverServed
			}
		}
		f.Requests = slices.DeleteFunc(slices.Clone(f.Requests), func(r planner.Request) bool { return admitted[r.Name] || own[r.Name] && served[poolOf(r)] })
		again = !holds && len(admitted) > 0
	}
	return waiting
}
