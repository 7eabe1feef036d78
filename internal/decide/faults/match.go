package faults

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/observed"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// maxSubjects is the limit of Trigger.Subjects in the CRD.
const maxSubjects = 16

// Match is a match of a rule.
type Match struct {
	// Trigger describes the fault, without the policy and the rule.
	Trigger fettlev1alpha1.Trigger
	// Due is when the fault has lasted long enough for a repair. It is zero if the rule does not wait.
	Due time.Time
}

// IsDue reports whether a fault, which may be nil, has lasted long enough for a repair.
func (f *Match) IsDue(now time.Time) bool { return f != nil && !f.Due.After(now) }

// Match returns the fault that is due first among those that when describes, or nil. Checks of a silent agent never match.
func (h Health) Match(when []fettlev1alpha1.FaultMatch) *Match {
	if all := h.Matches(when); len(all) > 0 {
		return &all[0]
	}
	return nil
}

// Matches returns all faults that when describes, in the order in which they are due. The first has the subjects of all.
func (h Health) Matches(when []fettlev1alpha1.FaultMatch) (all []Match) {
	var subjects []string
	add := func(m *fettlev1alpha1.FaultMatch, t fettlev1alpha1.Trigger, unobserved observed.Gaps) {
		f := Match{Trigger: t}
		if m.For != nil && m.For.Duration > 0 {
			f.Due = unobserved.Deadline(t.Since.Time, m.For.Duration)
		}
		all = append(all, f)
	}
	for i := range when {
		m := &when[i]
		if c := h.Condition(m.Condition); c != nil && string(c.Status) == m.Status && !h.IsHealthyMatch(m) {
			add(m, fettlev1alpha1.Trigger{Condition: m.Condition, Reason: m.Status, Since: c.LastTransitionTime}, h.Unobserved)
		}
		for j := range h.Checks {
			c := &h.Checks[j]
			if m.Check == "" && h.IsExplainedShortage(c) {
				continue
			}
			if h.Reporting && matchesCheck(m, c) {
				add(m, fettlev1alpha1.Trigger{Check: c.Check, Reason: c.Reason, Message: c.Message, Codes: c.Codes, Since: c.Since}, nil) // the agent has observed it
				subjects = append(subjects, c.Subjects...)
			}
		}
	}
	if len(all) > 0 {
		slices.SortStableFunc(all, func(a, b Match) int { return a.Due.Compare(b.Due) })
		slices.Sort(subjects)
		subjects = slices.Compact(subjects)
		all[0].Trigger.Subjects = subjects[:min(len(subjects), maxSubjects)]
	}
	return all
}

// Without returns the health without the checks that when describes.
func (h Health) Without(when []fettlev1alpha1.FaultMatch) Health {
	h.Checks = slices.DeleteFunc(slices.Clone(h.Checks), func(c fettlev1alpha1.HostCheck) bool { return MatchesAny(when, &c) })
	return h
}

// MatchesAny reports whether an entry of when describes a check.
func MatchesAny(when []fettlev1alpha1.FaultMatch, c *fettlev1alpha1.HostCheck) bool {
	return slices.ContainsFunc(when, func(m fettlev1alpha1.FaultMatch) bool { return matchesCheck(&m, c) })
}

func matchesCheck(m *fettlev1alpha1.FaultMatch, c *fettlev1alpha1.HostCheck) bool {
	namesCheck := m.Check != ""
	namesReasons := len(m.Reasons) > 0
	switch {
	case m.Condition != "":
		return false
	case namesCheck && m.Check != c.Check:
		return false
	case namesReasons && !slices.Contains(m.Reasons, c.Reason):
		return false
	case m.Status == string(corev1.ConditionUnknown):
		return c.Status == CheckUnknown
	case !namesCheck && builtin.IsLowered(*c):
		return false
	case c.Status == CheckDegraded:
		return namesReasons
	}
	return c.Status == CheckFatal
}

// Describe names a fault. t may be nil.
func Describe(t *fettlev1alpha1.Trigger) string {
	switch {
	case t == nil:
		return "unknown fault"
	case t.Condition != "":
		return fmt.Sprintf("%s is %s", t.Condition, t.Reason)
	}
	return fmt.Sprintf("%s reports %s", t.Check, t.Reason)
}

// Name returns a fault in one word, such as GPULost or Ready=Unknown, or "" if it is nil.
func Name(f *fettlev1alpha1.Trigger) string {
	switch {
	case f == nil:
		return ""
	case f.Condition != "":
		return f.Condition + "=" + f.Reason
	}
	return f.Reason
}

// IsHealthyMatch reports whether an entry of a rule names the healthy status of a known condition. Such an entry is no fault. The
// zero Health knows the types of HealthyStatus. A Host adds those that its agent publishes.
func (h Health) IsHealthyMatch(m *fettlev1alpha1.FaultMatch) bool {
	switch corev1.ConditionStatus(m.Status) {
	case corev1.ConditionTrue:
		return Unhealthy(m.Condition, corev1.ConditionFalse) || h.publishes(m.Condition)
	case corev1.ConditionFalse:
		return Unhealthy(m.Condition, corev1.ConditionTrue)
	}
	return false
}

// publishes reports whether the node's agent sets a condition.
func (h Health) publishes(conditionType string) bool {
	return h.Host != nil && slices.Contains(h.Host.Status.ConditionTypes, conditionType)
}
