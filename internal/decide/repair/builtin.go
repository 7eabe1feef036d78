package repair

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// builtinText has one line for each kind of check: its name, its origin, its condition type, and REASON=SEVERITY for each reason.
// It is generated, because the controller must not link the checks.
//
//go:embed builtin.txt
var builtinText string

// origin determines which checks can have the name of a kind.
type origin string

const (
	// fixedName is only the built-in check.
	fixedName origin = "fixed"
	// replaceableName is the built-in check, or a user's check that replaces it.
	replaceableName origin = "replaceable"
	// templateName is no check.
	templateName origin = "template"
	// freeName is only a user's check.
	freeName origin = "free"
	// commonReasons marks the line with the reasons of all checks.
	commonReasons origin = "common"
)

type checkKind struct {
	origin  origin
	reasons reasons.Table
}

func (k checkKind) isBuiltIn() bool { return k.origin == fixedName || k.origin == replaceableName }

// vocabulary has the names that a rule can use without any configuration of the agents.
type vocabulary struct {
	kinds              map[string]checkKind
	checks, conditions []string
	// reasons has those of all kinds, and common those that every check can report.
	reasons, common reasons.Table
}

var builtin = sync.OnceValue(func() *vocabulary {
	v := &vocabulary{kinds: map[string]checkKind{}, conditions: append([]string{
		fettlev1alpha1.ConditionGPUHardwareHealthy, fettlev1alpha1.ConditionNoServiceNeeded, string(corev1.NodeReady), string(corev1.NodeMemoryPressure),
		string(corev1.NodeDiskPressure), string(corev1.NodePIDPressure), string(corev1.NodeNetworkUnavailable),
	}, maintenance.ProblemConditions...)}
	for line := range strings.Lines(builtinText) {
		fields := strings.Fields(line)
		kind := checkKind{origin: origin(fields[1])}
		for _, pair := range fields[3:] {
			name, severity, _ := strings.Cut(pair, "=")
			kind.reasons = append(kind.reasons, reasons.Reason{Name: name, Severity: reasons.Severity(severity)})
		}
		v.reasons = append(v.reasons, kind.reasons...)
		if !slices.Contains(v.conditions, fields[2]) {
			v.conditions = append(v.conditions, fields[2])
		}
		if kind.origin == commonReasons {
			v.common = kind.reasons
			continue
		}
		v.kinds[fields[0]] = kind
		if kind.isBuiltIn() {
			v.checks = append(v.checks, fields[0])
		}
	}
	return v
})

// checksWith returns the built-in checks that report a reason.
func (v *vocabulary) checksWith(reason string) []string {
	return slices.DeleteFunc(slices.Clone(v.checks), func(name string) bool { return !v.kinds[name].reasons.Has(reason) })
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

// IsBuiltinReason reports whether a check of Fettle declares a reason.
func IsBuiltinReason(name string) bool {
	return builtin().reasons.Has(name) || builtin().common.Has(name)
}
