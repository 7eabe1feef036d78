package gates

import (
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

func TestEvaluateDaemonSet(t *testing.T) {
	withGPU := map[string]string{"feature.node.kubernetes.io/pci-10de.present": "true"}
	gpuNodes := corev1.PodSpec{NodeSelector: map[string]string{"gpu": "yes"}}
	outOfRack1 := corev1.PodSpec{Affinity: &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: "rack", Operator: "NotIn", Values: []string{"1"}}}}},
	}}}}
	held := corev1.Taint{Key: "readiness.k8s.io/gpu", Value: "pending", Effect: "NoSchedule"}
	tolerant := corev1.PodSpec{Tolerations: []corev1.Toleration{{Key: "readiness.k8s.io/gpu", Operator: "Exists"}}}
	rated := corev1.Taint{Key: "sla.example.com/rate", Value: "5", Effect: "NoSchedule"}
	above3 := corev1.PodSpec{Tolerations: []corev1.Toleration{{Key: "sla.example.com/rate", Operator: corev1.TolerationOpGt, Value: "3", Effect: "NoSchedule"}}}

	joined := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	before := joined.Add(-time.Second)

	for _, tc := range []struct {
		name   string
		joined time.Time // the node's creation time
		set    daemonSet // generation is 2; observed defaults to 2
		no     bool      // the DaemonSet has no revision yet
		pods   []pod
		labels map[string]string
		taints []corev1.Taint
		// compares specifies whether the cluster supports Lt and Gt.
		compares    tolerations.Comparison
		want        corev1.ConditionStatus
		wantMessage string
	}{
		{name: "a pod of the newest revision is ready", pods: []pod{{name: "a", hash: "new", ready: true}}, want: "True"},
		{
			name: "the pod has not been ready for minReadySeconds", set: daemonSet{minReady: time.Minute}, pods: []pod{{name: "young", hash: "new", ready: true}},
			want: "False", wantMessage: "pod young is ready, but not yet for minReadySeconds (1m0s)",
		},
		{name: "one of two pods has been ready for long enough", pods: []pod{{name: "young", hash: "new", ready: true}, {name: "a", hash: "new", ready: true}}, want: "True"},
		{
			name: "the pod became ready on an earlier node with the same name", joined: joined, pods: []pod{{name: "a", hash: "new", ready: true, created: before, transitioned: before}},
			want: "False", wantMessage: "pod a became ready on an earlier node with this name",
		},
		{name: "the new node's kubelet took over the pod", joined: joined, pods: []pod{{name: "a", hash: "new", ready: true, created: before, transitioned: joined}}, want: "True"},
		{name: "the pod is on the new node, whose clock is behind", joined: joined, pods: []pod{{name: "a", hash: "new", ready: true, created: joined, transitioned: before}}, want: "True"},
		{name: "the pod is not ready", pods: []pod{{name: "a", hash: "new"}}, want: "False", wantMessage: "pod a is not ready"},
		{name: "the pod is ready but terminating", pods: []pod{{name: "a", hash: "new", ready: true, deleting: true}}, want: "False", wantMessage: "pod a is being deleted"},
		{name: "the pod has an older revision", pods: []pod{{name: "a", hash: "old", ready: true}}, want: "Outdated", wantMessage: "pod a has an older revision"},
		{
			name: "the pod has an older revision with OnDelete", set: daemonSet{onDelete: true}, pods: []pod{{name: "a", hash: "old", ready: true}},
			want: "Outdated", wantMessage: "OnDelete, delete the pod to update it",
		},
		{name: "the pod has the newest revision with OnDelete", set: daemonSet{onDelete: true}, pods: []pod{{name: "a", hash: "new", ready: true}}, want: "True"},
		{
			name: "during an update with surge, the new pod is not ready yet", pods: []pod{{name: "a", hash: "old", ready: true}, {name: "b", hash: "new"}},
			want: "Outdated", wantMessage: "pod b is not ready",
		},
		{name: "during an update with surge, the new pod is ready", pods: []pod{{name: "a", hash: "old", ready: true, deleting: true}, {name: "b", hash: "new", ready: true}}, want: "True"},
		{name: "one of two new pods is terminating", pods: []pod{{name: "a", hash: "new", deleting: true}, {name: "b", hash: "new", ready: true}}, want: "True"},
		{name: "the DaemonSet is being deleted", set: daemonSet{deleting: true}, pods: []pod{{name: "a", hash: "new", ready: true}}, want: "False", wantMessage: "is being deleted"},
		{name: "the DaemonSet controller has not observed the newest template", set: daemonSet{observed: 1}, pods: []pod{{name: "a", hash: "new", ready: true}}, want: "Outdated", wantMessage: "has changed"},
		{name: "a pod of an older revision is not ready", pods: []pod{{name: "a", hash: "old"}}, want: "False", wantMessage: "older revision"},
		{name: "a pod of an older revision is being deleted", pods: []pod{{name: "a", hash: "old", ready: true, deleting: true}}, want: "False", wantMessage: "older revision"},
		{name: "the DaemonSet has no revision yet", no: true, want: "False", wantMessage: "no revision"},
		{name: "no pod on an eligible node", want: "False", wantMessage: "the pod has not been created or scheduled yet"},
		{name: "no pod because the node lacks the label", set: daemonSet{placement: gpuNodes}, want: "False", wantMessage: "nodeSelector or node affinity"},
		{name: "no pod although the node has the label", set: daemonSet{placement: gpuNodes}, labels: map[string]string{"gpu": "yes"}, want: "False", wantMessage: "scheduled yet"},
		{
			name: "no pod although the cached node has the packed label", set: daemonSet{placement: corev1.PodSpec{NodeSelector: withGPU}},
			labels: nodelabels.Pack(withGPU, strings.Clone), want: "False", wantMessage: "scheduled yet",
		},
		{name: "no pod because the affinity excludes the node", set: daemonSet{placement: outOfRack1}, labels: map[string]string{"rack": "1"}, want: "False", wantMessage: "nodeSelector or node affinity"},
		{name: "a ready pod counts after the node has lost the label", set: daemonSet{placement: gpuNodes}, pods: []pod{{name: "a", hash: "new", ready: true}}, want: "True"},
		{name: "no pod because the rule's taint is not tolerated", taints: []corev1.Taint{held}, want: "False", wantMessage: "do not tolerate taint readiness.k8s.io/gpu=pending:NoSchedule"},
		{name: "no pod although the taint is tolerated", set: daemonSet{placement: tolerant}, taints: []corev1.Taint{held}, want: "False", wantMessage: "scheduled yet"},
		{name: "no pod, and the cluster does not support the Gt toleration", set: daemonSet{placement: above3}, taints: []corev1.Taint{rated}, want: "False", wantMessage: "do not tolerate taint sla.example.com/rate=5:NoSchedule"},
		{name: "no pod, and the Gt toleration matches", set: daemonSet{placement: above3}, taints: []corev1.Taint{rated}, compares: tolerations.WithComparison, want: "False", wantMessage: "scheduled yet"},
		{
			name: "built-in node taints do not block DaemonSet pods", taints: []corev1.Taint{{Key: "node.kubernetes.io/not-ready", Effect: "NoExecute"}},
			want: "False", wantMessage: "scheduled yet",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.set.generation = 2
			if tc.set.observed == 0 {
				tc.set.observed = 2
			}
			current := revision{number: 2, hash: "new"}
			if tc.no {
				current = revision{}
			}
			node := &corev1.Node{Name: "n", Labels: tc.labels, CreationTimestamp: metav1.Time{Time: tc.joined}, Spec: corev1.NodeSpec{Taints: tc.taints}}
			available := func(p pod) bool { return !strings.HasPrefix(p.name, "young") }
			got := evaluateDaemonSet("DaemonSet a/b", tc.set, current, tc.pods, available, node, tc.compares)
			if got.ready != tc.want || !strings.Contains(got.message, tc.wantMessage) || (got.message == "") != (got.ready == "True") {
				t.Errorf("unexpected verdict %s %q", got.ready, got.message)
			}
		})
	}
}

func TestNewestRevision(t *testing.T) {
	for _, tc := range []struct {
		name      string
		revisions map[string]revision
		want      string
	}{
		{name: "none"},
		{name: "the highest number", revisions: map[string]revision{"a": {1, "old"}, "b": {2, "new"}}, want: "new"},
		{name: "a rolled back template", revisions: map[string]revision{"a": {3, "old"}, "b": {2, "new"}}, want: "old"},
		{name: "two digits", revisions: map[string]revision{"a": {9, "nine"}, "b": {10, "ten"}}, want: "ten"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := newest(tc.revisions).hash; got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestPodAndRevisionOwnership(t *testing.T) {
	ours := []metav1.OwnerReference{{UID: "set", Controller: new(true)}}
	for _, tc := range []struct {
		name   string
		owners []metav1.OwnerReference
		node   string
		want   bool
	}{
		{name: "controlled by the DaemonSet", owners: ours, node: "n", want: true},
		{name: "not scheduled yet", owners: ours},
		{name: "same labels but no owner", node: "n"},
		{name: "controlled by a deleted DaemonSet with the same name", owners: []metav1.OwnerReference{{UID: "gone", Controller: new(true)}}, node: "n"},
		{name: "owned by the DaemonSet but controlled by another object", owners: []metav1.OwnerReference{{UID: "set"}, {UID: "other", Controller: new(true)}}, node: "n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			meta := metav1.ObjectMeta{Name: "a", Labels: map[string]string{"controller-revision-hash": "h"}, OwnerReferences: tc.owners}
			p, ok := podsOf("set")(&corev1.Pod{
				ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: tc.node},
				Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: "True"}}},
			})
			if ok != tc.want || ok && p != (pod{name: "a", node: "n", hash: "h", ready: true}) {
				t.Errorf("unexpected pod result: %v %+v", ok, p)
			}
			r, ok := revisionsOf("set")(&appsv1.ControllerRevision{ObjectMeta: meta, Revision: 7})
			if want := tc.want || tc.node == ""; ok != want || ok && r != (revision{7, "h"}) {
				t.Errorf("unexpected revision result: %v %+v", ok, r)
			}
		})
	}
}
