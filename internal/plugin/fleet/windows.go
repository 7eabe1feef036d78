package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/calendar"
)

// Window is the state of the windows and freezes for the nodes that share it.
type Window struct {
	// Open is true if planned work may start.
	Open bool `json:"open"`
	// Message is why it is closed.
	Message string `json:"message,omitempty"`
	// Until is when it opens, or the earliest time at which it closes. It is absent if that never happens.
	Until time.Time `json:"until,omitzero"`
	// Nodes is the number of nodes.
	Nodes int `json:"nodes"`
}

// String describes the state in one clause.
func (w Window) String() string {
	switch {
	case !w.Open:
		return fmt.Sprintf("closed for %s: %s", Count(w.Nodes, "node"), w.Message)
	case w.Until.IsZero():
		return "open for " + Count(w.Nodes, "node")
	}
	return fmt.Sprintf("open for %s, at least until %s", Count(w.Nodes, "node"), w.Until.UTC().Format(time.RFC3339))
}

func (o *Objects) calendar() calendar.Calendar {
	if o.Policy == nil {
		return calendar.Calendar{}
	}
	return calendar.New(o.Policy.Spec.Windows, o.Policy.Spec.Freezes)
}

// closedFor returns why planned work may not start on a node, or "".
func (o *Objects) closedFor(node *corev1.Node) string {
	return o.calendar().At(o.Now)(node.Labels).Closed
}

// Windows groups the nodes by the state of their windows, the largest group first. It is empty without windows and freezes.
func (o *Objects) Windows() (all []Window) {
	c := o.calendar()
	if c.Empty() {
		return nil
	}
	counts, stateOf := map[Window]int{}, c.At(o.Now)
	for i := range o.Nodes {
		state := stateOf(o.Nodes[i].Labels)
		counts[Window{Open: state.Closed == "", Message: state.Closed, Until: state.Changes.UTC()}]++
	}
	for w, count := range counts {
		w.Nodes = count
		all = append(all, w)
	}
	slices.SortFunc(all, func(a, b Window) int {
		return cmp.Or(b.Nodes-a.Nodes, a.Until.Compare(b.Until), cmp.Compare(a.Message, b.Message))
	})
	return all
}

// windowProblems returns a problem for each window that never opens.
func (o *Objects) windowProblems(hints Hints) (problems []Problem) {
	for i := 0; o.Policy != nil && i < len(o.Policy.Spec.Windows); i++ {
		w := &o.Policy.Spec.Windows[i]
		if err := calendar.Validate(w); err != nil {
			problems = append(problems, Problem{
				Subject: "window/" + w.Name, Reason: "Invalid", Message: err.Error(), Command: EditFleetPolicy(o.Policy, hints),
			})
		}
	}
	return problems
}
