package readiness

import (
	"encoding/json"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

const (
	// chartHashAnnotation is on every rule that the Helm chart created.
	chartHashAnnotation = "fettle.dev/chart-values"

	// recreateGrace is how long the taints of a deleted rule of the chart stay. Helm deletes a hook just before it creates it.
	recreateGrace = 15 * time.Second
	// maxPredecessors limits the UIDs kept for a rule. A node needs one only until its next write.
	maxPredecessors = 8
)

// chartState is what the Helm chart has recorded on a rule.
type chartState struct {
	created bool
	// dryRun is true if the values do not enable the rule. Switching it off must not leave its taints behind.
	dryRun bool
}

func chartStateOf(rule *readinessv1alpha1.NodeReadinessRule) chartState {
	if rule.Annotations[chartHashAnnotation] == "" {
		return chartState{}
	}
	var spec readinessv1alpha1.NodeReadinessRuleSpec
	err := json.Unmarshal([]byte(rule.Annotations[fettlev1alpha1.ChartSpecAnnotation]), &spec)
	return chartState{created: true, dryRun: err == nil && spec.DryRun}
}

// departedFrom returns the chart's rules of this snapshot whose names are missing from the next one.
func (c *compiledRules) departedFrom(next []*taints.Rule, now time.Time) []taints.Departed {
	departed := slices.Clone(c.departed)
	for _, compiled := range c.byUID {
		if compiled.chart.created && !compiled.deleting {
			departed = append(departed, taints.Departed{Rule: compiled.rule, Until: now.Add(recreateGrace)})
		}
	}
	return slices.DeleteFunc(departed, func(d taints.Departed) bool {
		return !now.Before(d.Until) || slices.ContainsFunc(next, func(r *taints.Rule) bool { return r.Name == d.Rule.Name })
	})
}

// predecessorsOf returns the UIDs of the chart's rules that a rule replaces, newest first.
func (c *compiledRules) predecessorsOf(rule *readinessv1alpha1.NodeReadinessRule) []types.UID {
	if compiled, known := c.byUID[rule.UID]; known {
		return compiled.rule.Predecessors
	}
	var uids []types.UID
	for _, compiled := range c.byUID { // one reload can cover both the deletion and the creation
		if compiled.chart.created && compiled.rule.Name == rule.Name {
			uids = compiled.rule.UIDs()
		}
	}
	for _, d := range c.departed {
		if d.Rule.Name == rule.Name {
			uids = d.Rule.UIDs()
		}
	}
	return uids[:min(len(uids), maxPredecessors)]
}
