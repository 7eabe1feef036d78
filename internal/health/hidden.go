package health

import (
	"fmt"
	"maps"
	"slices"
)

// First returns the first result that has a verdict, with the failing ones that follow it in Hidden. A check passes it all that it
// finds, by priority, so that a silence of one fault reveals the next. A passing result ends the list.
func First(results ...Result) Result {
	var all []Result
	for _, r := range results {
		all = append(all, r.All()...)
	}
	var first Result
	for _, r := range slices.Backward(all) {
		if badness(r.Verdict) > 0 && badness(first.Verdict) > 0 {
			r.Hidden = new(first)
		}
		first = r
	}
	return first
}

// Worst is like First, but orders the results by their verdicts.
func Worst(results ...Result) Result {
	var all []Result
	for _, r := range results {
		all = append(all, r.All()...)
	}
	slices.SortStableFunc(all, func(a, b Result) int { return badness(b.Verdict) - badness(a.Verdict) })
	return First(all...)
}

// All returns a result and those that it hides, each without Hidden. It is empty for the zero Result.
func (r Result) All() (all []Result) {
	for next := &r; next != nil && next.Verdict != ""; next = next.Hidden {
		own := *next
		own.Hidden = nil
		all = append(all, own)
	}
	return all
}

// Counting returns the result for n faulty parts. If its subjects name fewer, it hides a result for the others, which a silence of the
// named ones leaves.
func (r Result) Counting(n int) Result {
	if r.Subjects == "" || len(r.Subjects.List()) >= n {
		return r
	}
	return First(r, r.About())
}

// Occurrences identifies the latest occurrence of a fault on each of its parts, within one boot. It is a string, so that a Result is
// comparable.
type Occurrences string

// NewOccurrences takes a number for each part that changes with every occurrence, such as a time or a count.
func NewOccurrences(byPart map[string]uint64) Occurrences {
	var lines []byte
	for _, part := range slices.Sorted(maps.Keys(byPart)) {
		lines = fmt.Appendf(lines, "%s\t%d\n", NewSubjects(part), byPart[part])
	}
	return Occurrences(lines)
}

// of returns the latest occurrence on a part, or "" if it is not known.
func (o Occurrences) of(part string) string { return valueOf(string(o), part) }
