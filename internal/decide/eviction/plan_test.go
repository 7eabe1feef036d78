package eviction

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// pod returns a running pod of a ReplicaSet.
func pod(name string, changes ...func(*corev1.Pod)) corev1.Pod {
	p := corev1.Pod{
		Namespace: "work", Name: name, Labels: map[string]string{"app": "web"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "web", Controller: new(true)}},
		Status:          corev1.PodStatus{Phase: corev1.PodRunning},
	}
	for _, change := range changes {
		change(&p)
	}
	return p
}

func unmanaged(p *corev1.Pod)   { p.OwnerReferences = nil }
func ofDaemonSet(p *corev1.Pod) { p.OwnerReferences[0].Kind = "DaemonSet" }
func critical(p *corev1.Pod)    { p.Spec.Priority = new(int32(2_000_001_000)) }
func deleting(p *corev1.Pod) {
	p.DeletionTimestamp, p.Finalizers = &metav1.Time{Time: time.Unix(0, 0)}, []string{"example.com/wait"}
}
func withData(p *corev1.Pod) {
	p.Spec.Volumes = []corev1.Volume{{Name: "data", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
}

func TestPlan(t *testing.T) {
	strict := Config{IgnoreDaemonSets: true}
	withOwn := Config{Namespace: "fettle"}
	started := time.Unix(1000, 0)
	evicting := Config{State: State{Started: started, OtherNodes: []*corev1.Node{{}}}}
	system := func(p *corev1.Pod) { p.Namespace = "kube-system" }
	tolerant := func(p *corev1.Pod) { p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}} }
	late := func(p *corev1.Pod) { p.CreationTimestamp = metav1.NewTime(started.Add(time.Second)) }
	own := func(p *corev1.Pod) {
		p.Namespace = withOwn.Namespace
		p.Labels["app.kubernetes.io/name"] = "controller"
	}
	for _, tc := range []struct {
		name   string
		config Config
		pods   []corev1.Pod
		take   []string
		left   map[string]Reason
	}{
		{name: "running and pending pods are evicted", config: DefaultConfig(), pods: []corev1.Pod{pod("a"), pod("b", func(p *corev1.Pod) { p.Status.Phase = corev1.PodPending })}, take: []string{"a", "b"}},
		{name: "terminated pods are skipped", config: DefaultConfig(), pods: []corev1.Pod{
			pod("a", func(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded }), pod("b", func(p *corev1.Pod) { p.Status.Phase = corev1.PodFailed })}},
		{name: "mirror pods are skipped", config: Config{}, pods: []corev1.Pod{pod("a", func(p *corev1.Pod) { p.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "x"} })}},
		{name: "kube-system pods are evicted", config: evicting, pods: []corev1.Pod{pod("a", system)}, take: []string{"a"}},
		{name: "kube-system pods stay without another node", config: DefaultConfig(), pods: []corev1.Pod{pod("a", system)}},
		{name: "pods that tolerate a cordon are evicted", config: evicting, pods: []corev1.Pod{pod("a", tolerant)}, take: []string{"a"}},
		{name: "their replacements stay", config: evicting, pods: []corev1.Pod{pod("a", tolerant, late), pod("b", late)}, take: []string{"b"}},
		{name: "DaemonSet pods are skipped", config: DefaultConfig(), pods: []corev1.Pod{pod("a", ofDaemonSet)}},
		{name: "DaemonSet pods are evicted without ignoreDaemonSets", config: Config{Force: true}, pods: []corev1.Pod{pod("a", ofDaemonSet)}, take: []string{"a"}},
		{name: "nothing blocks by default", config: DefaultConfig(), pods: []corev1.Pod{pod("a", unmanaged), pod("b", withData)}, take: []string{"a", "b"}},
		{name: "an unmanaged pod blocks all evictions", config: strict, pods: []corev1.Pod{pod("a", unmanaged), pod("b")}, left: map[string]Reason{"a": UnmanagedPod, "b": BlockedByOthers}},
		{name: "emptyDir data blocks all evictions", config: strict, pods: []corev1.Pod{pod("a", withData), pod("b", critical)}, left: map[string]Reason{"a": EmptyDirData, "b": BlockedByOthers}},
		{name: "a terminating pod does not block", config: strict, pods: []corev1.Pod{pod("a", unmanaged, deleting), pod("b")}, take: []string{"b"}, left: map[string]Reason{"a": Terminating}},
		{name: "critical pods are evicted last", config: DefaultConfig(), pods: []corev1.Pod{pod("a", critical), pod("b")}, take: []string{"b"}, left: map[string]Reason{"a": AfterOthers}},
		{name: "critical pods wait for terminating pods", config: DefaultConfig(), pods: []corev1.Pod{pod("a", critical), pod("b", deleting)}, left: map[string]Reason{"a": AfterOthers, "b": Terminating}},
		{name: "no drain waits for Fettle's pods", config: withOwn, pods: []corev1.Pod{pod("a", critical, own), pod("b", critical)}, take: []string{"b"}},
		{name: "critical pods are evicted when no others remain", config: DefaultConfig(), pods: []corev1.Pod{pod("a", critical)}, take: []string{"a"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := tc.config.Plan(tc.pods)
			take := []string{}
			for _, p := range got.Evict {
				take = append(take, p.Name)
			}
			left := map[string]Reason{}
			for _, l := range got.Remaining {
				left[l.Name] = l.Reason
			}
			if fmt.Sprint(take) != fmt.Sprint(tc.take) || fmt.Sprint(left) != fmt.Sprint(tc.left) {
				t.Errorf("got evict %v, remaining %v", take, left)
			}
		})
	}
}

func TestPreviewWaitsForPodsOfANotReadyNode(t *testing.T) {
	for _, p := range []corev1.Pod{pod("running"), pod("terminating", deleting)} {
		for notReady, want := range map[bool]Reason{false: "", true: Terminating} {
			if _, obstacle := (Config{NodeNotReady: notReady}).Preview(&p, nil); obstacle.Reason != want {
				t.Errorf("%s pod, NodeNotReady is %t: got %q, want %q", p.Name, notReady, obstacle.Reason, want)
			}
		}
	}
}

func TestProgressString(t *testing.T) {
	var p Progress
	for _, name := range []string{"e", "d", "c", "b"} {
		p.Remaining = append(p.Remaining, Remaining{Namespace: "work", Name: name, Reason: Terminating, Message: "waiting for termination"})
	}
	p.Remaining = append(p.Remaining, Remaining{Namespace: "work", Name: "a", Reason: UnmanagedPod, Message: "delete it"})
	p.Sort()
	if got := p.String(); got != "Terminating: work/b, work/c, work/d, 1 more (waiting for termination); UnmanagedPod: work/a (delete it)" {
		t.Error(got)
	}
	if got := p.Fill(200); got != "Terminating: work/b, work/c, work/d, work/e (waiting for termination); UnmanagedPod: work/a (delete it)" {
		t.Error(got)
	}
	if got := p.Fill(10); got != p.String() {
		t.Error(got)
	}
	if got := fmt.Sprint(p.Blocked()); got != "[UnmanagedPod]" || p.Drained() || !(Progress{}).Drained() {
		t.Error(got)
	}
}
