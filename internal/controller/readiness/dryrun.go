package readiness

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/text"
)

// dryRunEffect is what a rule in dry run would do to a node.
type dryRunEffect struct {
	adds, removes uint8
	// limited is true if the rule would hold the node only while its limits have a free slot.
	limited bool
	// missing has one bit per required condition, in order. A bit is set if the condition is missing or stale.
	missing uint32
}

// simulate computes a node's state for a rule in dry run. It compares the decision for the current rules with the
// decision in which the rule is enforced.
func (res NodeResult) simulate(rule *taints.Rule, is, enforced *taints.Rules, observed taints.Observed) (st nodeRuleState) {
	observed.MayHold = nil
	would := taints.Decide(res.Node, enforced, observed)
	has := taints.Decide(res.Node, is, observed).Taints
	st.dryRun = dryRunEffect{adds: countMissing(would.Taints, has), removes: countMissing(has, would.Taints)}
	if !rule.Selects(res.Node) {
		return st
	}
	st.outcome = res.outcome(rule, would, observed)
	if rule.HasLimit() && st.outcome == held {
		st.dryRun.limited = slices.Contains(taints.Decide(res.Node, enforced, observed.AtLimits()).Spared, rule.UID)
	}
	for i, result := range rule.Results(res.Node, observed) {
		if result.Missing || result.Stale {
			st.dryRun.missing |= 1 << i
		}
	}
	return st
}

// countMissing counts the taints in a that are not in b, by key and effect.
func countMissing(a, b []corev1.Taint) (count uint8) {
	for _, t := range a {
		if !slices.ContainsFunc(b, func(o corev1.Taint) bool { return o.Key == t.Key && o.Effect == t.Effect }) {
			count++
		}
	}
	return count
}

// applyLimits returns the view of a rule in dry run with its limits applied. Nodes that are already held keep their
// slots. The remaining slots of maxTainted are assigned by name, and the other nodes are spared.
func (v view) applyLimits(rule *taints.Rule, faultsAtLimit func(node string) bool) view {
	maxTainted := intstr.ValueOrDefault(rule.MaxTainted, intstr.FromString("100%"))
	freeSlots, err := intstr.GetScaledValueFromIntOrPercent(maxTainted, int(v.counts.Selected), true)
	if err != nil { // the API server rejects invalid values
		return v
	}
	for _, n := range v.nodes {
		if rule.MaxTainted != nil && n.outcome == held && n.dryRun.adds == 0 {
			freeSlots--
		}
	}
	v.nodes = slices.Clone(v.nodes)
	for i := range v.nodes {
		n := &v.nodes[i]
		switch {
		case !n.dryRun.limited:
		case freeSlots > 0 && (!rule.PerFault || !faultsAtLimit(n.name)):
			freeSlots--
		default:
			n.outcome, n.dryRun.adds = spared, 0
			v.counts.Held, v.counts.Spared = v.counts.Held-1, v.counts.Spared+1
		}
	}
	return v
}

// dryRunResults summarizes what a rule in dry run would do. nodes must be sorted by name.
func dryRunResults(required []readinessv1alpha1.ConditionRequirement, nodes []viewEntry, limits statusLimits) *readinessv1alpha1.DryRunResults {
	var results readinessv1alpha1.DryRunResults
	var adds, removes []string
	lacking := make([][]string, len(required))
	for _, n := range nodes {
		if n.dryRun.adds > 0 {
			adds = append(adds, n.name)
		}
		if n.dryRun.removes > 0 {
			removes = append(removes, n.name)
		}
		if n.dryRun.adds > 0 || n.dryRun.removes > 0 {
			results.AffectedNodes++
		}
		results.TaintsToAdd += int32(n.dryRun.adds)
		results.TaintsToRemove += int32(n.dryRun.removes)
		if n.dryRun.missing != 0 {
			results.RiskyOperations++
		}
		for i := range required {
			if n.dryRun.missing&(1<<i) != 0 {
				lacking[i] = append(lacking[i], n.name)
			}
		}
	}
	results.NodesToTaint = truncateList(adds, listBudget{maxNodes, limits.dryRun})
	results.NodesToUntaint = truncateList(removes, listBudget{maxNodes, limits.dryRun})
	budget := listBudget{len(required), limits.missing}
	for i, names := range lacking {
		if len(names) == 0 {
			continue
		}
		missing := readinessv1alpha1.MissingCondition{Type: required[i].Type, Count: int32(len(names)), Nodes: names[:min(len(names), maxNamed)]}
		if budget.tryAdd(missing) {
			results.MissingConditions = append(results.MissingConditions, missing)
		}
	}
	results.Summary = text.Truncate(summary(adds, removes, required, lacking), maxSummary)
	return &results
}

func summary(adds, removes []string, required []readinessv1alpha1.ConditionRequirement, lacking [][]string) string {
	var parts []string
	if len(adds) > 0 {
		parts = append(parts, fmt.Sprintf("would taint %d: %s", len(adds), formatNames(adds, len(adds))))
	}
	if len(removes) > 0 {
		parts = append(parts, fmt.Sprintf("would untaint %d: %s", len(removes), formatNames(removes, len(removes))))
	}
	if len(parts) == 0 {
		parts = append(parts, "would change no node")
	}
	for i, names := range lacking {
		if len(names) > 0 {
			parts = append(parts, fmt.Sprintf("%s is missing on %d: %s", required[i].Type, len(names), formatNames(names, len(names))))
		}
	}
	return strings.Join(parts, "; ")
}
