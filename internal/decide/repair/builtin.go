package repair

import (
	"cmp"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// vocabulary has the names that a rule can use without any configuration of the agents.
type vocabulary struct {
	kinds              map[string]builtin.Kind
	checks, conditions []string
	// reasons has those of all kinds, and common those that every check can report.
	reasons, common reasons.Table
}

var builtinNames = sync.OnceValue(func() *vocabulary {
	v := &vocabulary{kinds: map[string]builtin.Kind{}, conditions: append([]string{
		fettlev1alpha1.ConditionGPUHardwareHealthy, fettlev1alpha1.ConditionNoServiceNeeded, string(corev1.NodeReady),
	}, faults.ProblemConditions...)}
	for _, kind := range builtin.Kinds() {
		v.reasons = append(v.reasons, kind.Reasons...)
		if condition := cmp.Or(kind.Condition, fettlev1alpha1.ConditionHealthy); !slices.Contains(v.conditions, condition) {
			v.conditions = append(v.conditions, condition)
		}
		if kind.Name == "" {
			v.common = kind.Reasons
			continue
		}
		v.kinds[kind.Name] = kind
		if isBuiltIn(kind) {
			v.checks = append(v.checks, kind.Name)
		}
	}
	return v
})

// checksWith returns the built-in checks that report a reason.
func (v *vocabulary) checksWith(reason string) []string {
	return slices.DeleteFunc(slices.Clone(v.checks), func(name string) bool { return !v.kinds[name].Reasons.Has(reason) })
}

// isOfTemplate reports whether a user's own check of a built-in kind can report a reason.
func (v *vocabulary) isOfTemplate(reason string) bool {
	for _, kind := range v.kinds {
		if !isBuiltIn(kind) && kind.Reasons.Has(reason) {
			return true
		}
	}
	return false
}

// reasonNames returns the names of the reasons that have one of the severities, or of all if none is given.
func reasonNames(table reasons.Table, severities ...reasons.Severity) (names []string) {
	for _, r := range table {
		if len(severities) == 0 || slices.Contains(severities, r.Severity) {
			names = append(names, r.Name)
		}
	}
	return names
}

// hasSeverity reports whether a table declares a reason with one of the severities.
func hasSeverity(table reasons.Table, name string, severities ...reasons.Severity) bool {
	for i := range table {
		if table[i].Name == name && slices.Contains(severities, table[i].Severity) {
			return true
		}
	}
	return false
}

// isBuiltIn reports whether a kind, which may be zero, runs as a check of the same name.
func isBuiltIn(kind builtin.Kind) bool { return kind.Name != "" && !kind.Template }
