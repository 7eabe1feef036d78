package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	plugin "github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/must"
)

// after checks the state after a time.
func (g *gpuFleet) after(d time.Duration, checks ...check) {
	g.t.Helper()
	time.Sleep(d)
	g.failOn(g.evaluate(checks), d)
}

// within waits until all checks pass at once.
func (g *gpuFleet) within(limit time.Duration, checks ...check) {
	g.t.Helper()
	const tries = 12
	var err error
	for range tries {
		time.Sleep(limit / tries)
		if err = g.evaluate(checks); err == nil {
			return
		}
	}
	g.failOn(err, limit)
}

func (g *gpuFleet) evaluate(checks []check) (err error) {
	g.f.deliverWrites()
	for _, c := range checks {
		err = errors.Join(err, c(g.t.Context()))
	}
	return err
}

func (g *gpuFleet) failOn(err error, waited time.Duration) {
	g.t.Helper()
	if err == nil {
		return
	}
	var lines []string
	for _, m := range g.allMaintenances() {
		lines = append(lines, m.Spec.NodeName+": "+describe(&m))
	}
	g.t.Fatalf("after %s: %v\nMaintenances:\n%s", waited, err, strings.Join(lines, "\n"))
}

// nodeSet is the GPU nodes that have a property when a check runs.
type nodeSet struct {
	property string
	list     func() []int
}

func (s nodeSet) satisfies(want string, holds func(got []int) bool) check {
	return func(context.Context) error {
		if got := s.list(); !holds(got) {
			return fmt.Errorf("%s: the nodes %v, want %s", s.property, got, want)
		}
		return nil
	}
}

func (s nodeSet) are(want ...int) check {
	return s.satisfies(fmt.Sprint(want), func(got []int) bool { return sets.New(got...).Equal(sets.New(want...)) })
}

func (s nodeSet) none() check { return s.are() }

func (s nodeSet) include(want ...int) check {
	return s.satisfies(fmt.Sprint("at least ", want), func(got []int) bool { return sets.New(got...).HasAll(want...) })
}

func (s nodeSet) exclude(others ...int) check {
	return s.satisfies(fmt.Sprint("none of ", others), func(got []int) bool { return !sets.New(got...).HasAny(others...) })
}

func (s nodeSet) number(want int) check {
	return s.satisfies(fmt.Sprint("a total of ", want), func(got []int) bool { return len(got) == want })
}

func (s nodeSet) atMost(limit int) check {
	return s.satisfies(fmt.Sprint("at most ", limit), func(got []int) bool { return len(got) <= limit })
}

// where returns a set whose test runs with stateMu held.
func (g *gpuFleet) where(property string, has func(int, *corev1.Node) bool) nodeSet {
	return nodeSet{property, func() []int {
		g.stateMu.Lock()
		defer g.stateMu.Unlock()
		return slices.DeleteFunc(g.all(), func(i int) bool { return !has(i, g.nodes[g.Name(i)]) })
	}}
}

func takesNewJobs(n *corev1.Node) bool {
	return !n.Spec.Unschedulable && !slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule })
}

func (g *gpuFleet) open() nodeSet {
	return g.where("open", func(_ int, n *corev1.Node) bool { return takesNewJobs(n) })
}

func (g *gpuFleet) closed() nodeSet {
	return g.where("closed", func(_ int, n *corev1.Node) bool { return !takesNewJobs(n) })
}

func (g *gpuFleet) cordons() nodeSet {
	return g.where("cordoned", func(_ int, n *corev1.Node) bool { return n.Spec.Unschedulable })
}

// tainted is the nodes with the taint of a rule for hardware.
func (g *gpuFleet) tainted() nodeSet {
	return g.where("tainted", func(_ int, n *corev1.Node) bool {
		return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == hardwareTaint || t.Key == serviceTaint })
	})
}

// evicted is the nodes from which any pod was ever evicted.
func (g *gpuFleet) evicted() nodeSet {
	return g.where("evicted", func(_ int, n *corev1.Node) bool { return g.lostPod[n.Name] })
}

func (g *gpuFleet) updatedTo(version string) nodeSet {
	return g.where("at version "+version, func(i int, _ *corev1.Node) bool { return g.versions[i] == version })
}

// rebooted is the nodes that have ever booted again, also by hand.
func (g *gpuFleet) rebooted() nodeSet {
	return nodeSet{"rebooted", func() []int { return slices.DeleteFunc(g.all(), func(i int) bool { return g.Boots(i) == 0 }) }}
}

// ticketList is the list of `kubectl fettle ticket`.
func (g *gpuFleet) ticketList() []tickets.Ticket {
	o, err := g.loader.Load(g.t.Context(), tickets.TicketParts&^plugin.Leases) // the simulated controller skips renewals
	must.NoError(g.t, err)
	return tickets.List(o, advice.Hints{}).Tickets
}

// tickets is the nodes in the ticketList, with those in the ticket of a rack.
func (g *gpuFleet) tickets() nodeSet {
	return g.ticketsWhere("in the ticket list", func(tickets.Ticket) bool { return true })
}

func (g *gpuFleet) safeToSwitchOff() nodeSet {
	return g.ticketsWhere("safe to switch off", func(t tickets.Ticket) bool { return t.SafeToSwitchOff.Status == metav1.ConditionTrue })
}

func (g *gpuFleet) ticketsWhere(property string, has func(tickets.Ticket) bool) nodeSet {
	return nodeSet{property, func() []int {
		var listed []tickets.Ticket
		for _, t := range g.ticketList() {
			listed = append(listed, t)
			if t.Rack != nil {
				listed = append(listed, t.Rack.Nodes...)
			}
		}
		return slices.DeleteFunc(g.all(), func(i int) bool {
			return !slices.ContainsFunc(listed, func(t tickets.Ticket) bool { return t.Node == g.Name(i) && has(t) })
		})
	}}
}

// problems is the nodes that `kubectl fettle status` lists with a command.
func (g *gpuFleet) problems() nodeSet {
	return nodeSet{"in the status", func() []int {
		o, err := g.loader.Load(g.t.Context(), status.Parts)
		must.NoError(g.t, err)
		problems := status.Of(o, advice.Hints{}).Problems
		return slices.DeleteFunc(g.all(), func(i int) bool {
			return !slices.ContainsFunc(problems, func(p status.Problem) bool { return p.Command != "" && slices.Contains(p.Nodes, g.Name(i)) })
		})
	}}
}

func (g *gpuFleet) rolloutIsComplete() check { return g.rolloutIs(nodewrightv1alpha1.StatusComplete) }

// mostDownAtOnce checks the largest number of nodes that were down together.
func (g *gpuFleet) mostDownAtOnce(want int) check {
	return func(context.Context) error {
		g.stateMu.Lock()
		defer g.stateMu.Unlock()
		if g.mostDown != want {
			return fmt.Errorf("%d nodes were down at once, want %d", g.mostDown, want)
		}
		return nil
	}
}

// firstGroupsAre checks the sizes of the first groups of nodes that were down together.
func (g *gpuFleet) firstGroupsAre(want ...int) check {
	return func(context.Context) error {
		g.stateMu.Lock()
		defer g.stateMu.Unlock()
		if !slices.Equal(g.waves[:min(len(want), len(g.waves))], want) {
			return fmt.Errorf("the nodes rebooted in groups of %v, want %v first", g.waves, want)
		}
		return nil
	}
}
