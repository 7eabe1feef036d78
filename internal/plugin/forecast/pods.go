package forecast

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
)

// Pods is what a drain would do to the pods that are on a node now.
type Pods struct {
	// Evicted counts the pods that would be evicted.
	Evicted int `json:"evicted"`
	// Waits has the pods that the drain would wait for.
	Waits []PodWait `json:"waits,omitempty"`
}

// PodWait is a pod that would delay or block a drain.
type PodWait struct {
	// Pod is NAMESPACE/NAME.
	Pod     string `json:"pod"`
	Reason  string `json:"reason"`
	Message string `json:"message"`
}

// Drains adds pods to forecasts. It takes them one by one, so that the caller need not hold all pods of a cluster.
type Drains struct {
	byNode map[string][]drainedNode
}

type drainedNode struct {
	rollout *Rollout
	node    *Node
	pods    *Pods
}

// NewDrains returns the drains of the forecasts.
func NewDrains(rollouts []Rollout) *Drains {
	d := &Drains{byNode: map[string][]drainedNode{}}
	for i := range rollouts {
		for _, batch := range rollouts[i].Batches {
			for j := range batch.Nodes {
				if n := &batch.Nodes[j]; n.Drain {
					d.byNode[n.Name] = append(d.byNode[n.Name], drainedNode{&rollouts[i], n, &Pods{}})
				}
			}
		}
	}
	return d
}

// Nodes returns the names of the nodes that are drained, in no order.
func (d *Drains) Nodes() (names []string) {
	for name := range d.byNode {
		names = append(names, name)
	}
	return names
}

// Add counts a pod.
func (d *Drains) Add(pod *corev1.Pod, budgets eviction.Budgets) {
	for _, n := range d.byNode[pod.Spec.NodeName] {
		leaves, obstacle := n.rollout.drain.On(n.node.object, "").Preview(pod, budgets)
		if leaves {
			n.pods.Evicted++
		}
		if obstacle.Reason != "" {
			n.pods.Waits = append(n.pods.Waits, PodWait{Pod: pod.Namespace + "/" + pod.Name, Reason: string(obstacle.Reason), Message: obstacle.Message})
		}
	}
}

// Finish stores the results in the forecasts. Call it only after all pods were added.
func (d *Drains) Finish() {
	for _, drains := range d.byNode {
		for _, n := range drains {
			n.node.Pods = n.pods
		}
	}
}
