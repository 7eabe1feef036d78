package status

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// Starting returns the parts of Fettle that are expected to be ready soon.
func (s *Status) Starting() []Problem {
	return slices.DeleteFunc(slices.Clone(s.Expected), func(p Problem) bool { return p.Reason != fleet.ReasonStarting })
}

// isAgentStarting reports whether the pod of a node's agent may not have reported all its checks yet.
func isAgentStarting(o *fleet.Objects, node *corev1.Node, n *fleet.Node) bool {
	if n.Verdict != fleet.Unknown || len(o.DaemonSets) == 0 {
		return false
	}
	return o.IsRecent(n.AgentStarted) || n.Reason == reasonNeverReported && (o.IsRecent(node.CreationTimestamp.Time) || o.IsInstalling())
}

// podState is what a pod that is not ready means for the user. A higher state is worse.
type podState int

const (
	// podFine is ready, or its node explains why it is not.
	podFine podState = iota
	podStarting
	podFaulty
)

// addComponents adds the workloads that lack pods for another reason than the state of their nodes.
func (o *outage) addComponents(s *Status, hints advice.Hints) {
	nodes := fleet.Index(o.Nodes)
	for _, c := range s.Components {
		if c.Ready >= c.Desired {
			continue
		}
		selector := controllerSelector
		if c.Kind == "DaemonSet" {
			selector = fleet.AgentSelector
		}
		p := Problem{
			Subject: strings.ToLower(c.Kind) + "/" + c.Name, Reason: "PodsNotReady", Message: fmt.Sprintf("%d of %s ready", c.Ready, fleet.Count(c.Desired, "pod")),
			Command: hints.Kubectl("get", "pods", "-n", o.Namespace, "-l", selector, "-o", "wide"),
		}
		switch o.worstPod(&c, nodes) {
		case podFine:
		case podStarting:
			p.Reason = fleet.ReasonStarting
			s.Expected = append(s.Expected, p)
		case podFaulty:
			s.Problems = append(s.Problems, p)
		}
	}
}

func (o *outage) worstPod(c *fleet.Component, nodes map[string]*corev1.Node) (worst podState) {
	selector, err := metav1.LabelSelectorAsSelector(c.Selector)
	if err != nil {
		return podFaulty
	}
	missing := c.Desired
	for i := range o.Pods {
		pod := &o.Pods[i]
		ended := pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
		if !selector.Matches(labels.Set(pod.Labels)) || ended && c.Kind == "Deployment" { // such a pod stays after it is replaced
			continue
		}
		missing--
		worst = max(worst, o.stateOf(pod, nodes[pod.Spec.NodeName]))
	}
	switch {
	case missing <= 0:
		return worst
	case o.IsRecent(c.Created):
		return max(worst, podStarting)
	}
	return podFaulty
}

// stateOf returns the state of a pod. node is nil if it has none.
func (o *outage) stateOf(pod *corev1.Pod, node *corev1.Node) podState {
	since := pod.CreationTimestamp.Time
	for _, c := range pod.Status.Conditions {
		if c.Type != corev1.PodReady {
			continue
		}
		if c.Status == corev1.ConditionTrue {
			return podFine
		}
		since = c.LastTransitionTime.Time
	}
	switch {
	case node == nil && o.awaitsNode(pod), node != nil && o.down[node.Name]:
		return podFine
	case node != nil && nodemeta.IsGoingDown(node) && pod.Labels[nameLabel] == controllerName: // it has stopped serving the webhook
		return podFine
	case node != nil && o.IsRecent(fleet.Condition(node, string(corev1.NodeReady)).LastTransitionTime.Time): // a boot makes containers fail
		return podStarting
	case o.IsRecent(since) && (pod.DeletionTimestamp != nil || !slices.ContainsFunc(pod.Status.ContainerStatuses, isFailing)):
		return podStarting
	}
	return podFaulty
}

// awaitsNode reports whether an unscheduled pod could run on a node that is down, or cordoned for work.
func (o *outage) awaitsNode(pod *corev1.Pod) bool {
	affinity := nodeaffinity.GetRequiredNodeAffinity(pod)
	return o.AnyNode(func(node *corev1.Node) bool {
		if !o.down[node.Name] && !nodemeta.CordonedForWork(node) {
			return false
		}
		matches, _ := affinity.Match(node)
		return matches
	})
}

func isFailing(c corev1.ContainerStatus) bool {
	if waiting := c.State.Waiting; waiting != nil {
		return !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, waiting.Reason)
	}
	return c.State.Terminated != nil
}
