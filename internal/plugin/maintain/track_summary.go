package maintain

import (
	"slices"

	"github.com/fettle-dev/fettle/internal/text"
)

// maxListedRequests is the number of nodes up to which a request prints lines for each.
const maxListedRequests = 5

// summary replaces the lines for each Maintenance of a large request.
type summary struct {
	// results has what the command has done, until that is printed.
	results nodeGroups
	// hasStates is true once the controller's first answers are printed. reached is the last count that was.
	hasStates bool
	reached   int
}

// printResults prints what the command has written.
func (t *tracker) printResults() {
	if t.summary == nil {
		return
	}
	t.summary.results.each(func(nodes, result string) { t.printf("%s: Maintenance %s", nodes, result) })
	t.summary.results = nodeGroups{}
}

// printSummary prints the states once the controller has answered all, and from then on how many have reached the goal.
func (t *tracker) printSummary() {
	sum := t.summary
	isUnanswered := func(e *entry) bool { return e.outcome == pending && !isAnswered(e.Maintenance) }
	if sum == nil || !sum.hasStates && slices.ContainsFunc(t.entries, isUnanswered) {
		return
	}
	var states nodeGroups
	details := map[string]string{}
	done := 0
	for _, e := range t.entries {
		states.add(e.state, e.Spec.NodeName)
		if first, seen := details[e.state]; seen && first != e.detail { // such as the names of jobs
			details[e.state] = ""
		} else if !seen {
			details[e.state] = e.detail
		}
		if e.outcome == reached && t.options.wait {
			done++
		}
	}
	switch {
	case !sum.hasStates:
		states.each(func(nodes, state string) { t.printf("%s: %s%s", nodes, state, text.Prefixed(": ", details[state])) })
	case done > sum.reached:
		t.printf("%d of %d nodes done", done, len(t.entries))
	}
	sum.hasStates, sum.reached = true, done
}
