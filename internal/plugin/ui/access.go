package ui

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/plugin/why"
)

// topic is what the page omits if the user may not read one of its kinds. The page shows these words, and assets/main.js tests for them.
type topic string

const (
	topicNodes      topic = "nodes"
	topicRollouts   topic = "rollouts"
	topicRules      topic = "readiness rules"
	topicPolicy     topic = "the FleetPolicy"
	topicRepairs    topic = "repairs"
	topicSilences   topic = "silences"
	topicOperations topic = "Operations"
)

// omissions are the topics that the user may not read.
type omissions []topic

func (o omissions) has(topics ...topic) bool {
	return slices.ContainsFunc(topics, func(t topic) bool { return slices.Contains(o, t) })
}

// hidesCauses reports whether an object that the user cannot see may have closed a node. The page then gives no diagnosis and no advice,
// which would take that cordon or taint for a stranger's.
func (o omissions) hidesCauses() bool { return o.has(topicNodes, topicRollouts, topicRules) }

// nodeWrightsOn returns empty NodeWrights with the names that the Nodes show. They give a node at work or after failed work its verdict.
func nodeWrightsOn(nodes []corev1.Node) (all []nodewrightv1alpha1.NodeWright) {
	names := sets.New[string]()
	for i := range nodes {
		cordoning, _ := nodemeta.OwnCordon(&nodes[i])
		names.Insert(cordoning...)
		names.Insert(slices.Collect(maps.Keys(nodemeta.Failures(&nodes[i])))...)
	}
	for _, name := range sets.List(names) {
		all = append(all, nodewrightv1alpha1.NodeWright{Name: name})
	}
	return all
}

// evidentLinks are the kinds of links that need only the Node, its Host, the repairs and the silences.
var evidentLinks = []string{
	"check", "condition", "kubelet", "agent", "gpus", "workload", "maintenance", "fault", "incident", "repair", "jobs", "parts", "switch off",
	"release", "silence", "warning", "gpu test",
}

// evident returns the part of an explanation that holds although causes are hidden.
func evident(x why.Explanation) why.Explanation {
	x.Actions = nil
	x.Chain = slices.DeleteFunc(x.Chain, func(l why.Link) bool { return !slices.Contains(evidentLinks, l.Kind) })
	return x
}
