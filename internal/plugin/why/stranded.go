package why

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"github.com/fettle-dev/fettle/internal/decide/tolerations"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

const (
	// cannotMove is the kind of the link for a pod that a dead node keeps from running elsewhere.
	cannotMove = "cannot move"
	// usualToleration is how long Kubernetes leaves a pod on an unreachable node by default.
	usualToleration = 5 * time.Minute
)

var (
	unreachableTaint = corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	// outOfServiceTaint makes Kubernetes delete the pods of a node and detach their volumes, without the kubelet. Fettle never sets
	// it, because it cannot distinguish a node that is off from one that has lost its network.
	outOfServiceTaint = corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute}
)

// obstacle is why a pod cannot move. The zero value means that Kubernetes replaces the pod.
type obstacle struct{ reason, message string }

// ownerObstacle returns why nothing replaces a pod while it is Terminating.
func ownerObstacle(s *fleet.NodePods, pod *corev1.Pod) obstacle {
	owner := fleet.ControllerOf(pod)
	name := owner.Kind + " " + owner.Name
	key, ofJob := fleet.JobOf(pod)
	switch job := s.Jobs[key.String()]; {
	case owner.Kind == "":
		return obstacle{"NoOwner", "it has no controller, so you must create it again"}
	case owner.Kind == "ReplicaSet", owner.Kind == "ReplicationController":
		return obstacle{}
	case ofJob && job == nil:
		return obstacle{"OwnerMayWait", name + " could not be read; it may replace the pod only when that has ended"}
	case ofJob && job.Spec.PodFailurePolicy == nil && ptr.Deref(job.Spec.PodReplacementPolicy, "") != batchv1.Failed:
		return obstacle{}
	case ofJob, owner.Kind == "StatefulSet":
		return obstacle{"OwnerWaits", name + " replaces the pod only when that has ended"}
	}
	return obstacle{"OwnerMayWait", name + " may replace the pod only when that has ended"}
}

// volumeObstacle returns why the replacement of a pod cannot get its volumes.
func volumeObstacle(s *fleet.NodePods, pod *corev1.Pod, node *corev1.Node) obstacle {
	attached := len(node.Status.VolumesAttached) > 0
	for _, key := range fleet.ClaimsOf(pod) {
		claim := s.Claims[key.String()]
		allows := func(mode corev1.PersistentVolumeAccessMode) bool {
			return slices.Contains(claim.Status.AccessModes, mode)
		}
		switch {
		case claim == nil && attached:
			return obstacle{"VolumeInUse", "its claim " + key.Name + " could not be read; the volume may be attached to this node"}
		case claim == nil, allows(corev1.ReadWriteMany), allows(corev1.ReadOnlyMany):
		case attached, allows(corev1.ReadWriteOncePod):
			return obstacle{"VolumeInUse", "only one node can use the volume of its claim " + key.Name}
		}
	}
	return obstacle{}
}

// evictionObstacle returns why a pod does not become Terminating in the usual time.
func evictionObstacle(pod *corev1.Pod, node *corev1.Node, dead bool) obstacle {
	// Kubernetes sets NoSchedule at once, but limits the rate of NoExecute.
	withheld := fleet.HasTaint(node, corev1.Taint{Key: unreachableTaint.Key, Effect: corev1.TaintEffectNoSchedule}) && !fleet.HasTaint(node, unreachableTaint)
	switch stay := evictionBy(unreachableTaint, pod); {
	case pod.DeletionTimestamp != nil:
	case stay.Never:
		return obstacle{"NotEvicted", "it tolerates an unreachable node without a time limit"}
	case stay.After > usualToleration:
		return obstacle{"NotEvicted", "it tolerates an unreachable node for " + duration.HumanDuration(stay.After)}
	case dead && withheld:
		return obstacle{"NotEvicted", "Kubernetes delays evictions while many nodes are down"}
	}
	return obstacle{}
}

func evictionBy(taint corev1.Taint, pod *corev1.Pod) tolerations.Eviction {
	return tolerations.EvictionFor(pod.Spec.Tolerations, []corev1.Taint{taint}, tolerations.WithoutComparison) // the values are no numbers
}

// explainStrandedPods names the pods that cannot leave a silent node.
func (e *nodeExplainer) explainStrandedPods() {
	deadAt, silent := e.HealthOf(e.node.Name).DeadAt()
	dead := !e.Now.Before(deadAt)
	if !silent || e.summary.Downtime != nil && !dead {
		return
	}
	on := &e.NodePods
	if on.Unread != nil {
		e.link("pods", "", "", "those that cannot move are unknown: %v", on.Unread)
	}
	var stranded []*corev1.Pod
	for i := range on.Pods {
		pod := &on.Pods[i]
		why := cmp.Or(ownerObstacle(on, pod), volumeObstacle(on, pod, e.node), evictionObstacle(pod, e.node, dead))
		if why.reason == "" || !fleet.ShouldMove(pod) {
			continue
		}
		if pod.DeletionTimestamp != nil {
			why.message = "Terminating; " + why.message
		}
		e.link(cannotMove, fleet.QualifiedName(pod), why.reason, "%s", why.message)
		stranded = append(stranded, pod)
	}
	if len(stranded) > 0 {
		e.offerToFree(stranded)
	}
}

// offerToFree offers the commands that free the pods of a node that is off, and the one that ends their effect.
func (e *nodeExplainer) offerToFree(pods []*corev1.Pod) {
	if !fleet.HasTaint(e.node, outOfServiceTaint) {
		e.offer(rankFreePods, "Check through the BMC or the cloud provider that the node is off; otherwise its pods can run twice and corrupt data. Then free them",
			e.hints.Kubectl("taint", "node", e.node.Name, outOfServiceTaint.ToString()))
	}
	tolerant := map[string][]string{}
	for _, pod := range pods {
		stay := evictionBy(outOfServiceTaint, pod)
		if pod.DeletionTimestamp == nil && (stay.Never || stay.After > 0) {
			tolerant[pod.Namespace] = append(tolerant[pod.Namespace], pod.Name)
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(tolerant)) {
		e.offer(rankFreePods, "Then delete the pods in "+namespace+" that tolerate the out-of-service taint",
			e.hints.Kubectl(append([]string{"delete", "pod", "--wait=false", "-n", namespace}, tolerant[namespace]...)...))
	}
	e.offerBackInService(outOfServiceTaint)
}

// explainOutOfService explains the taint that frees the pods of a dead node.
func (e *nodeExplainer) explainOutOfService(t corev1.Taint) {
	e.link("taint", t.ToString(), "", "set by a person or a remediator to free the node's pods; neither Kubernetes nor Fettle removes it")
	e.offerBackInService(t)
}

func (e *nodeExplainer) offerBackInService(t corev1.Taint) {
	r := rankUrgent
	if e.summary.KubeletDown {
		r = rankUndo
	}
	e.offer(r, "When the node is back and its pods have moved, remove the out-of-service taint", e.untaint(t))
}

// strandedPods lists the pods of an explanation that cannot move.
func (x *Explanation) strandedPods() string {
	var names []string
	for _, l := range x.Chain {
		if l.Kind == cannotMove {
			names = append(names, l.Name)
		}
	}
	return strings.Join(names, ", ")
}
