package status

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

func anyNode(*corev1.Node) bool { return true }

// limitSilences returns the commands that silence the most common fault that fails a rule.
func limitSilences(o *fleet.Objects, rule *readinessv1alpha1.NodeReadinessRule, hints advice.Hints) []string {
	hosts := fleet.Index(o.Hosts)
	reason := commonReason(o, func(node *corev1.Node) string {
		return cmp.Or(fleet.FaultyCondition(rule, node, fleet.HostOf(node, hosts[node.Name])), &corev1.NodeCondition{}).Reason
	})
	return advice.FleetSilences(o, reason, anyNode, hints)
}

// offerSilences sets the commands that overrule a problem.
func (p *Problem) offerSilences(commands []string) {
	p.SilenceCommands = commands
	p.SilenceCommand = cmp.Or(commands...)
}

// commonReason returns the reason that most nodes have. reasonOf returns "" for a node without one.
func commonReason(o *fleet.Objects, reasonOf func(*corev1.Node) string) (common string) {
	counts := map[string]int{}
	for i := range o.Nodes {
		if reason := reasonOf(&o.Nodes[i]); reason != "" {
			counts[reason]++
			if counts[reason] > counts[common] {
				common = reason
			}
		}
	}
	return common
}
