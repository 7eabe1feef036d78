package status

import (
	"cmp"
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/calendar"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// Windows groups the nodes by the state of their windows, the largest group first. It is empty without windows and freezes.
func Windows(o *fleet.Objects) (all []fleet.Window) {
	c := o.Calendar()
	if c.Empty() {
		return nil
	}
	counts, stateOf := map[fleet.Window]int{}, c.At(o.Now)
	for i := range o.Nodes {
		state := stateOf(o.Nodes[i].Labels)
		counts[fleet.Window{Open: state.Closed == "", Message: state.Closed, Until: state.Changes.UTC()}]++
	}
	for w, count := range counts {
		w.Nodes = count
		all = append(all, w)
	}
	slices.SortFunc(all, func(a, b fleet.Window) int {
		return cmp.Or(b.Nodes-a.Nodes, a.Until.Compare(b.Until), cmp.Compare(a.Message, b.Message))
	})
	return all
}

// windowProblems returns a problem for each window that never opens.
func windowProblems(o *fleet.Objects, hints advice.Hints) (problems []Problem) {
	for i := 0; o.Policy != nil && i < len(o.Policy.Spec.Windows); i++ {
		w := &o.Policy.Spec.Windows[i]
		if err := calendar.Validate(w); err != nil {
			problems = append(problems, Problem{
				Subject: "window/" + w.Name, Reason: "Invalid", Message: err.Error(), Command: advice.EditFleetPolicy(o.Policy, hints),
			})
		}
	}
	return problems
}
