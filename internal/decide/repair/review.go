package repair

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/strictyaml"
)

// Finding is a remark on an entry of a rule's when.
type Finding struct {
	// Rule and Entry are indexes.
	Rule, Entry int
	// Reason is MatchesHealthy, NeverMatches or UnknownName. It is empty for a name that is probably the user's own.
	Reason string
	// Message starts with the name of the rule.
	Message string
}

// Review returns the entries of a policy that match healthy nodes, or probably none. What one of the nodes reports is no mistake,
// because agents can be newer or have their own checks.
func Review(spec *fettlev1alpha1.RepairPolicySpec, nodes []Node) (all []Finding) {
	for i := range spec.Rules {
		rule := &spec.Rules[i]
		for j := range rule.When {
			r := reviewer{vocabulary: builtinNames(), nodes: nodes, entry: &rule.When[j], report: func(reason, format string, args ...any) {
				all = append(all, Finding{Rule: i, Entry: j, Reason: reason, Message: "rule " + rule.Name + ": " + fmt.Sprintf(format, args...)})
			}}
			if r.entry.Condition != "" {
				r.reviewCondition(r.entry.Condition)
			}
			if r.entry.Check != "" {
				r.reviewCheck(r.entry.Check)
			}
			for _, reason := range r.entry.Reasons {
				r.reviewReason(reason)
			}
		}
	}
	return all
}

// reviewer reviews one entry.
type reviewer struct {
	*vocabulary
	nodes  []Node
	entry  *fettlev1alpha1.FaultMatch
	report func(reason, format string, args ...any)
}

var oppositeStatus = map[string]string{"True": "False", "False": "True"}

func (r reviewer) reviewCondition(name string) {
	isHealthy := func(n Node) bool { return n.IsHealthyMatch(r.entry) }
	if isHealthy(Node{}) || slices.ContainsFunc(r.nodes, isHealthy) {
		r.report(MatchesHealthy, "%q is the healthy status of %s, so this entry is ignored; did you mean status: %q?", r.entry.Status, name, oppositeStatus[r.entry.Status])
	}
	hasCondition := func(n Node) bool {
		return slices.ContainsFunc(n.Node.Status.Conditions, func(c corev1.NodeCondition) bool { return string(c.Type) == name })
	}
	if slices.Contains(r.conditions, name) || slices.ContainsFunc(r.nodes, hasCondition) {
		return
	}
	if guess := cmp.Or(r.guessCondition(name), r.otherKey(name)); guess != "" {
		r.report(UnknownName, "%q is not a known condition; did you mean %s?", name, guess)
		return
	}
	r.report("", "%q is assumed to be your own condition", name)
}

// guessCondition returns the known condition that a name resembles, or "". A name in another domain is the user's own.
func (r reviewer) guessCondition(name string) string {
	domain, short := path.Split(name)
	inOurDomain := strings.HasPrefix(domain, "fettle") || similar(domain, []string{fettlev1alpha1.ConditionPrefix}) != ""
	if domain != "" && !inOurDomain {
		return ""
	}
	if slices.Contains([]string{"NotReady", "NodeReady", "NodeNotReady"}, name) {
		return string(corev1.NodeReady)
	}
	candidates := slices.DeleteFunc(slices.Clone(r.conditions), func(c string) bool { return inOurDomain && !strings.HasPrefix(c, fettlev1alpha1.ConditionPrefix) })
	var shortNames []string
	for _, c := range candidates {
		shortNames = append(shortNames, path.Base(c))
	}
	if at := slices.Index(shortNames, similar(short, shortNames)); at >= 0 {
		return candidates[at]
	}
	return ""
}

// otherKey returns a known name with the key that it belongs to, or "".
func (r reviewer) otherKey(name string) string {
	switch {
	case slices.Contains(r.checks, name):
		return "check: " + name
	case r.reasons.Has(name):
		return "reasons: [" + name + "]"
	case slices.Contains(r.conditions, name):
		return "condition: " + name
	}
	return ""
}

func (r reviewer) reviewCheck(name string) {
	kind := r.kinds[name]
	if isBuiltIn(kind) {
		needsFatal := len(r.entry.Reasons) == 0 && r.entry.Status == ""
		if needsFatal && len(reasonNames(kind.Reasons, reasons.Fatal)) == 0 && !r.matchesNow(nil) {
			r.report(NeverMatches, "the check %s is never fatal; add reasons: [%s]", name, strings.Join(reasonNames(kind.Reasons, reasons.Degraded), ", "))
		}
		return
	}
	switch guess := cmp.Or(r.otherKey(name), r.guessCheck(name)); {
	case kind.Template && !kind.Replaceable:
		r.report(NeverMatches, "%s is a kind of check; use the name that your check has in the agent's configuration", name)
	case kind.Template, r.isReported(name):
	case guess != "":
		r.report(UnknownName, "%q is not a built-in check; did you mean %s?", name, guess)
	case len(validation.IsDNS1123Label(name)) > 0:
		r.report(NeverMatches, "%q cannot be the name of a check; write a name such as container-runtime", name)
	default:
		r.report("", "%q is assumed to be your own check", name)
	}
}

// guessCheck returns the built-in check that has a similar name or reports a reason of the entry, or "".
func (r reviewer) guessCheck(name string) string {
	guess := similar(name, r.checks)
	for _, reason := range r.entry.Reasons {
		if !r.isOfTemplate(reason) {
			guess = cmp.Or(guess, strings.Join(r.checksWith(reason), " or "))
		}
	}
	return guess
}

func (r reviewer) reviewReason(name string) {
	check := r.entry.Check
	kind := r.kinds[check]
	possible := r.reasons
	if isBuiltIn(kind) {
		possible = slices.Concat(kind.Reasons, r.common)
	} else if check != "" && reasons.IsValidName(name) { // a user's check can report any reason
		return
	}
	if possible.Has(name) {
		r.reviewSeverity(name, possible)
		return
	}
	if r.matchesNow([]string{name}) {
		return
	}
	switch guess := similar(name, reasonNames(possible)); {
	case len(r.checksWith(name)) > 0:
		r.report(NeverMatches, "the check %s never reports %s; did you mean check: %s?", check, name, strings.Join(r.checksWith(name), " or "))
	case guess != "":
		r.report(UnknownName, "%q is not a built-in reason; did you mean %s?", name, guess)
	case isBuiltIn(kind) && !kind.Replaceable:
		r.report(NeverMatches, "the check %s never reports %q; its faults are %s", check, name, strings.Join(reasonNames(kind.Reasons, reasons.Fatal, reasons.Degraded), ", "))
	case isBuiltIn(kind):
		r.report("", "%q is assumed to be your own check, because the built-in one never reports %q", check, name)
	case r.otherKey(name) != "":
		r.report(UnknownName, "%q is not a built-in reason; did you mean %s?", name, r.otherKey(name))
	case !reasons.IsValidName(name):
		r.report(NeverMatches, "%q cannot be a reason; write whole names, such as [GPULost, XidFatal]", name)
	default:
		r.report(UnknownName, "%q is not a built-in reason; if your own check reports it, add check: NAME", name)
	}
}

// reviewSeverity reports a reason that never comes with the verdict that the entry matches.
func (r reviewer) reviewSeverity(name string, possible reasons.Table) {
	fails := hasSeverity(possible, name, reasons.Fatal, reasons.Degraded)
	isUnknown := hasSeverity(possible, name, reasons.Unknown)
	canMatch := fails
	if r.entry.Status == string(corev1.ConditionUnknown) {
		canMatch = isUnknown
	}
	switch {
	case name == fettlev1alpha1.ReasonFlapping: // a flapping check keeps any verdict
	case canMatch || r.matchesNow([]string{name}):
	case isUnknown:
		r.report(NeverMatches, "a check that reports %s has no result; match it in an entry with status: Unknown", name)
	case fails:
		r.report(NeverMatches, "a check that reports %s has failed; match it in an entry without status", name)
	default:
		r.report(NeverMatches, "%s is only information, and never a fault; remove it", name)
	}
}

// matchesNow reports whether the entry, limited to some reasons, matches a node.
func (r reviewer) matchesNow(only []string) bool {
	when := []fettlev1alpha1.FaultMatch{{Check: r.entry.Check, Reasons: only, Status: r.entry.Status}}
	return slices.ContainsFunc(r.nodes, func(n Node) bool { return n.Match(when) != nil })
}

// isReported reports whether a check fails on any node.
func (r reviewer) isReported(check string) bool {
	return slices.ContainsFunc(r.nodes, func(n Node) bool {
		return slices.ContainsFunc(n.Checks, func(c fettlev1alpha1.HostCheck) bool { return c.Check == check })
	})
}

// similar returns the known name that a name is probably a misspelling of, or "". Another first letter usually makes another
// word, as in cpu-temperature and gpu-temperature.
func similar(name string, known []string) string {
	return strictyaml.Closest(name, slices.DeleteFunc(slices.Clone(known), func(k string) bool {
		return len(k) == len(name) && !strings.EqualFold(k[:1], name[:1])
	}))
}
