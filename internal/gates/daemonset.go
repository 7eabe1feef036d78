package gates

import (
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

// daemonSet holds the cached fields of a DaemonSet.
type daemonSet struct {
	uid                  types.UID
	generation, observed int64
	deleting, onDelete   bool
	// minReady is how long a pod must be ready before it counts as available.
	minReady time.Duration
	selector string
	// placement holds the scheduling constraints of the pods. It changes only with the generation.
	placement corev1.PodSpec
}

func trimDaemonSet(obj metav1.Object) (daemonSet, bool) {
	d, ok := obj.(*appsv1.DaemonSet)
	if !ok {
		return daemonSet{}, false
	}
	selector, err := metav1.LabelSelectorAsSelector(d.Spec.Selector)
	if err != nil { // the API server rejects invalid selectors
		return daemonSet{}, false
	}
	template := d.Spec.Template.Spec
	return daemonSet{
		uid:        d.UID,
		generation: d.Generation,
		observed:   d.Status.ObservedGeneration,
		deleting:   d.DeletionTimestamp != nil,
		onDelete:   d.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType,
		minReady:   time.Duration(d.Spec.MinReadySeconds) * time.Second,
		selector:   selector.String(),
		placement:  corev1.PodSpec{NodeSelector: template.NodeSelector, Affinity: template.Affinity, Tolerations: template.Tolerations},
	}, true
}

func sameDaemonSet(a, b daemonSet) bool {
	return a.uid == b.uid && a.generation == b.generation && a.observed == b.observed && a.deleting == b.deleting // minReady changes only with the generation
}

// revision holds the cached fields of a ControllerRevision. The newest revision has the highest number: when a template
// is rolled back, its revision gets a new number and keeps its hash.
type revision struct {
	number int64
	hash   string
}

// revisionsOf returns a function that converts the revisions of one DaemonSet and skips all others.
func revisionsOf(owner types.UID) func(metav1.Object) (revision, bool) {
	return func(obj metav1.Object) (revision, bool) {
		r, ok := obj.(*appsv1.ControllerRevision)
		if !ok || !controlledBy(r, owner) {
			return revision{}, false
		}
		return revision{number: r.Revision, hash: r.Labels[appsv1.ControllerRevisionHashLabelKey]}, true
	}
}

func newest(revisions map[string]revision) revision {
	var last revision
	for _, r := range revisions {
		if r.number > last.number {
			last = r
		}
	}
	return last
}

// pod holds the cached fields of a DaemonSet's pod.
type pod struct {
	name, node, hash string
	ready, deleting  bool
	// transitioned is the time of the Ready condition's last transition, by the kubelet's clock. It is zero if unknown.
	transitioned time.Time
	// created is the creation time, by the API server's clock.
	created time.Time
}

// predates reports whether the pod was created and last changed readiness before the node was created. It then belongs
// to an earlier node with the same name, whose pods remain for a while. A kubelet that takes over such a pod reports
// its readiness again.
func (p pod) predates(node *corev1.Node) bool {
	return p.created.Before(node.CreationTimestamp.Time) && p.transitioned.Before(node.CreationTimestamp.Time)
}

// podsOf returns a function that converts the scheduled pods of one DaemonSet and skips all others.
func podsOf(owner types.UID) func(metav1.Object) (pod, bool) {
	return func(obj metav1.Object) (pod, bool) {
		p, ok := obj.(*corev1.Pod)
		if !ok || p.Spec.NodeName == "" || !controlledBy(p, owner) {
			return pod{}, false
		}
		kept := pod{
			name:     p.Name,
			node:     p.Spec.NodeName,
			hash:     p.Labels[appsv1.ControllerRevisionHashLabelKey],
			deleting: p.DeletionTimestamp != nil,
			created:  p.CreationTimestamp.Time,
		}
		if i := slices.IndexFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady }); i >= 0 {
			kept.ready, kept.transitioned = p.Status.Conditions[i].Status == corev1.ConditionTrue, p.Status.Conditions[i].LastTransitionTime.Time
		}
		return kept, true
	}
}

// readySince returns the time, on the controller's clock, from which a pod counts as ready. was is the pod's previous
// state, or nil. For an observed transition to ready, it is now. For a pod that is already ready after a start or a
// watch gap, the kubelet's timestamp is used. Otherwise a controller restart would taint ready nodes.
func readySince(was *pod, is pod, now time.Time) time.Time {
	if was != nil && !was.ready || is.transitioned.IsZero() || is.transitioned.After(now) {
		return now
	}
	return now.Add(-now.Sub(is.transitioned)) // keeps the monotonic clock reading
}

func controlledBy(obj metav1.Object, owner types.UID) bool {
	c := metav1.GetControllerOfNoCopy(obj)
	return c != nil && c.UID == owner
}

// evaluateDaemonSet returns the verdict for a DaemonSet on a node. It is ready if a pod of its newest revision has been
// ready there for minReadySeconds. pods are the pods on the node. available reports whether a ready pod has been ready
// for long enough.
//
// A node that the DaemonSet excludes is not ready either. The label that the DaemonSet selects may be added late. Also,
// a rule that selects too many nodes is noticed quickly if it taints them, but not if it releases them.
//
// The verdict is taints.Outdated if only a pod of another revision is ready.
func evaluateDaemonSet(title string, d daemonSet, current revision, pods []pod, available func(pod) bool, node *corev1.Node, comparison tolerations.Comparison) verdict {
	v := evaluateNewestRevision(title, d, current, pods, available, node, comparison)
	serves := func(p pod) bool { return p.ready && !p.deleting && !p.predates(node) && available(p) }
	if v != yes && !d.deleting && slices.ContainsFunc(pods, serves) {
		v.ready = taints.Outdated
	}
	return v
}

func evaluateNewestRevision(title string, d daemonSet, current revision, pods []pod, available func(pod) bool, node *corev1.Node, comparison tolerations.Comparison) verdict {
	switch {
	case d.deleting:
		return no("%s is being deleted", title)
	case d.observed != d.generation:
		return no("%s has changed, and the DaemonSet controller has not observed the change yet", title)
	case current.hash == "":
		return no("%s has no revision yet", title)
	case len(pods) == 0:
		return no("%s has no pod on the node: %s", title, explainMissingPod(d, node, comparison))
	}
	var old, young, notReady, leftover pod
	for _, p := range pods {
		switch {
		case p.hash != current.hash:
			old = p
		case !p.ready || p.deleting:
			notReady = p
		case p.predates(node):
			leftover = p
		case available(p):
			return yes
		default:
			young = p
		}
	}
	switch {
	case young.name != "":
		return no("%s: pod %s is ready, but not yet for minReadySeconds (%s)", title, young.name, d.minReady)
	case notReady.deleting:
		return no("%s: pod %s is being deleted", title, notReady.name)
	case notReady.name != "":
		return no("%s: pod %s is not ready", title, notReady.name)
	case leftover.name != "":
		return no("%s: pod %s became ready on an earlier node with this name; delete the pod if this persists", title, leftover.name)
	case d.onDelete:
		return no("%s: pod %s has an older revision; with updateStrategy OnDelete, delete the pod to update it", title, old.name)
	}
	return no("%s: pod %s has an older revision", title, old.name)
}

// selects reports whether the nodeSelector and the node affinity of a DaemonSet allow a node.
func (d daemonSet) selects(node *corev1.Node) bool {
	unpacked := *node
	unpacked.Labels = nodelabels.Set(node.Labels).Unpack()
	match, err := nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: d.placement}).Match(&unpacked)
	return err == nil && match
}

// explainMissingPod returns the likely reason why a node has no pod of a DaemonSet.
func explainMissingPod(d daemonSet, node *corev1.Node, comparison tolerations.Comparison) string {
	if !d.selects(node) {
		return "its nodeSelector or node affinity excludes the node"
	}
	// The DaemonSet controller adds tolerations for the built-in node taints.
	foreign := slices.DeleteFunc(slices.Clone(node.Spec.Taints), func(t corev1.Taint) bool {
		return strings.HasPrefix(t.Key, "node.kubernetes.io/")
	})
	if taint, blocked := tolerations.BlockingTaint(d.placement.Tolerations, foreign, comparison); blocked {
		return "its pods do not tolerate taint " + taint.ToString()
	}
	return "the pod has not been created or scheduled yet"
}
