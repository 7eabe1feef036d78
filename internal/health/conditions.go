package health

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fettle-dev/fettle/internal/text"
)

// MaxMessage is the maximum length of a message, in bytes.
const MaxMessage = 1024

// conditionGroup holds the indexes of the checks that feed one condition. Dry-run checks feed no condition.
type conditionGroup struct {
	condition string
	members   []int
}

// groupByCondition returns one group per condition, including the aggregate condition, sorted by type.
func groupByCondition(checks []Check) []conditionGroup {
	byType := map[string][]int{}
	for i, c := range checks {
		if c.DryRun {
			continue
		}
		byType[c.Condition] = append(byType[c.Condition], i)
		for _, narrow := range c.ClosingConditions() {
			if narrow != c.Condition {
				byType[narrow] = append(byType[narrow], i)
			}
		}
		if c.Condition != AggregateType {
			byType[AggregateType] = append(byType[AggregateType], i)
		}
	}
	groups := make([]conditionGroup, 0, len(byType))
	for condition, members := range byType {
		groups = append(groups, conditionGroup{condition: condition, members: members})
	}
	slices.SortFunc(groups, func(a, b conditionGroup) int { return strings.Compare(a.condition, b.condition) })
	return groups
}

// conditions combines checks into the conditions that they feed. The worst status wins: False, then Unknown, then True.
// A degraded check keeps the condition True but sets its reason. One fatal check makes a condition False immediately,
// because no other check can make it worse. Otherwise a condition is pending until all its checks are decided.
func (e *Engine) conditions() (conditions []Condition, pending []string) {
	conditions = make([]Condition, 0, len(e.groups))
	for _, g := range e.groups {
		var bad []CheckState
		var healthy, informational []string
		decided := true
		describe := describePassing
		for _, i := range g.members {
			s := e.view[i]
			if g.condition != AggregateType && g.condition != e.checks[i].Condition {
				s = e.faultState(i, g.condition)
				describe = describeNoFault
			}
			switch {
			case !e.decided[i] && s.Verdict != Fatal:
				decided = false
			case s.Verdict == OK && s.Reason == ReasonOK:
				healthy = append(healthy, s.Name)
			case s.Verdict == OK: // capped to OK by its severity, or silenced
				informational = append(informational, s.Name+" ("+s.Reason+")")
			case s.fails() && (g.condition != AggregateType || s.Reason != ReasonPrerequisite):
				bad = append(bad, s)
			}
		}
		slices.SortFunc(bad, worstFirst)
		switch {
		case len(bad) > 0 && (decided || bad[0].Verdict == Fatal):
			conditions = append(conditions, failingCondition(g.condition, bad))
		case !decided:
			pending = append(pending, g.condition)
		case len(healthy)+len(informational) > 0:
			conditions = append(conditions, Condition{Type: g.condition, Status: StatusTrue, Reason: ReasonOK, Message: Normalise(describe(healthy, informational))})
		}
	}
	return conditions, pending
}

// failingCondition builds a condition from failing checks, which must be sorted worst first.
func failingCondition(condition string, bad []CheckState) Condition {
	describe := describeMessages
	if condition == AggregateType {
		describe = describeReasons
	}
	return Condition{Type: condition, Status: statusOf(bad[0].Verdict), Reason: bad[0].Reason, Message: Normalise(describe(bad))}
}

func statusOf(v Verdict) Status {
	switch rankOf(v) {
	case rankFatal:
		return StatusFalse
	case rankInconclusive:
		return StatusUnknown
	default:
		return StatusTrue
	}
}

func describeMessages(bad []CheckState) string {
	parts := make([]string, 0, len(bad))
	for _, s := range bad {
		parts = append(parts, s.Name+": "+s.Message)
	}
	return strings.Join(parts, "; ")
}

func describeReasons(bad []CheckState) string {
	parts := make([]string, 0, len(bad))
	for _, s := range bad {
		parts = append(parts, s.Name+" ("+s.Reason+")")
	}
	return strings.Join(parts, ", ")
}

func describePassing(healthy, informational []string) string {
	var parts []string
	if len(healthy) > 0 {
		slices.Sort(healthy)
		parts = append(parts, "passing: "+strings.Join(healthy, ", "))
	}
	if len(informational) > 0 {
		slices.Sort(informational)
		parts = append(parts, "informational: "+strings.Join(informational, ", "))
	}
	return strings.Join(parts, "; ")
}

// Failing returns the checks that are degraded, fatal or unknown, except dry-run checks. The worst verdict comes first.
// Within a verdict, checks that are only blocked by a prerequisite come last, and ties are sorted by name.
func (r Report) Failing() []CheckState {
	var bad []CheckState
	for _, s := range r.Checks {
		if s.fails() && !s.DryRun {
			bad = append(bad, s)
		}
	}
	slices.SortFunc(bad, worstFirst)
	return bad
}

func (s CheckState) fails() bool { return s.Verdict != OK && s.Verdict != NotApplicable }

func worstFirst(a, b CheckState) int {
	if d := rankOf(b.Verdict) - rankOf(a.Verdict); d != 0 {
		return int(d)
	}
	if ownFailure := (a.Reason != ReasonPrerequisite); ownFailure != (b.Reason != ReasonPrerequisite) {
		if ownFailure {
			return -1
		}
		return 1
	}
	return strings.Compare(a.Name, b.Name)
}

// Normalise makes a message suitable for a condition: one line of valid, printable UTF-8 with single spaces. A message
// longer than MaxMessage bytes is cut at a rune boundary and ends with an ellipsis.
func Normalise(message string) string {
	if isNormal(message) {
		return message
	}
	message = strings.ToValidUTF8(message, string(utf8.RuneError))
	message = strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r), unicode.IsControl(r):
			return ' '
		case !unicode.IsPrint(r) && r != utf8.RuneError:
			return -1
		default:
			return r
		}
	}, message)
	return text.Truncate(strings.Join(strings.Fields(message), " "), MaxMessage)
}

// isNormal is the fast path of Normalise. It reports whether the message is within the length limit and is printable
// ASCII with only single spaces between words.
func isNormal(message string) bool {
	if len(message) > MaxMessage {
		return false
	}
	space := true // true where a space would be leading or repeated
	for i := range len(message) {
		b := message[i]
		if b < ' ' || b >= utf8.RuneSelf || b == 0x7f || b == ' ' && space {
			return false
		}
		space = b == ' '
	}
	return !space || message == ""
}
