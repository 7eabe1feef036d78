package why

import (
	"cmp"
	"slices"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
)

// maxCommands is the number of commands in an explanation: the best one and two others.
const maxCommands = 3

// rank orders the actions of an explanation. Within a rank, a cause comes before its effects.
type rank int

const (
	// rankUrgent ends a loss that continues while the user looks for the cause.
	rankUrgent rank = iota
	// rankFix finds or removes a cause.
	rankFix
	// rankResume lets work continue after a fix.
	rankResume
	// rankInspect shows more about what the chain has already named.
	rankInspect
	// rankFallback works around a cause, or accepts a loss.
	rankFallback
	// rankFollow waits for the result.
	rankFollow
	// rankOptional is not needed to return a node to service.
	rankOptional
	// rankFreePods lets the pods of a dead node run elsewhere. From here on, actions do not count against maxCommands.
	rankFreePods
	// rankUndo ends the effect of rankFreePods.
	rankUndo
	// rankPrevent corrects a setting that affects all nodes.
	rankPrevent
	// rankOverrule silences a false alarm. Only the user can recognize one, so the first is always shown.
	rankOverrule
)

// candidate is an action that an explanation may show.
type candidate struct {
	advice.Action
	rank rank
}

// act offers an action that finds or removes a cause.
func (e *explainer) act(purpose, command string) { e.offer(rankFix, purpose, command) }

// offer adds a candidate, unless it has no purpose.
func (e *explainer) offer(r rank, purpose, command string) {
	if purpose != "" {
		e.offerAction(r, advice.Action{Purpose: purpose, Command: command})
	}
}

func (e *explainer) offerAction(r rank, a advice.Action) {
	e.candidates = append(e.candidates, candidate{a, r})
}

// bestActions returns the advice that has no command, and then the best commands. Of the candidates with one purpose, only the
// first counts, because pods and nodes usually fail alike.
func bestActions(candidates []candidate) []advice.Action {
	steps := []advice.Action{}
	var commands, further, overrule []advice.Action
	for _, c := range slices.SortedStableFunc(slices.Values(candidates), func(a, b candidate) int { return cmp.Compare(a.rank, b.rank) }) {
		repeats := func(a advice.Action) bool { return a.Purpose == c.Purpose || a.Command == c.Command }
		switch {
		case c.rank == rankOverrule:
			overrule = append(overrule, c.Action)
		case slices.Contains(steps, c.Action), slices.Contains(further, c.Action):
		case c.rank >= rankFreePods:
			further = append(further, c.Action)
		case c.Command == "":
			steps = append(steps, c.Action)
		case !slices.ContainsFunc(commands, repeats):
			commands = append(commands, c.Action)
		}
	}
	steps = append(steps, commands[:min(len(commands), maxCommands)]...)
	steps = append(steps, further...)
	return append(steps, overrule[:min(len(overrule), 1)]...)
}
