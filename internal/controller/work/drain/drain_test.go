package drain

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

const node = "node-1"

// cluster is a control plane with kube-controller-manager. There is no kubelet, so the test simulates it.
type cluster struct {
	client.Client
	*Drainer
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	return clusterOf(t, controlplane.Options{ControllerManager: true})
}

func clusterOf(t *testing.T, o controlplane.Options) *cluster {
	t.Helper()
	plane := controlplane.ForTest(t, o)
	c, err := client.New(plane.Config(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	cl := &cluster{Client: c, Drainer: New(c, c, c)}
	cl.create(t, &corev1.Node{Name: node}, &corev1.Namespace{Name: "work"})
	await.That(t, "the default service account", func() bool {
		return c.Get(t.Context(), client.ObjectKey{Namespace: "work", Name: "default"}, &corev1.ServiceAccount{}) == nil
	})
	return cl
}

func (c *cluster) create(t *testing.T, objects ...client.Object) {
	t.Helper()
	for _, o := range objects {
		if err := c.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
}

// runPod creates a running pod on the node.
func (c *cluster) runPod(t *testing.T, name string, changes ...func(*corev1.Pod)) *corev1.Pod {
	t.Helper()
	p := &corev1.Pod{
		Namespace: "work", Name: name, Labels: map[string]string{"app": "web"},
		Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}}},
	}
	for _, change := range changes {
		change(p)
	}
	c.create(t, p)
	c.markReady(t, p)
	return p
}

func (c *cluster) markReady(t *testing.T, p *corev1.Pod) {
	t.Helper()
	p.Status.Phase = corev1.PodRunning
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	if err := c.Status().Update(t.Context(), p); err != nil {
		t.Fatal(err)
	}
}

// finishTermination deletes the terminating pods, as the kubelet does after their containers have exited.
func (c *cluster) finishTermination(ctx context.Context, t *testing.T) {
	t.Helper()
	pods, err := c.Pods(ctx, node)
	if err != nil {
		t.Fatal(err)
	}
	for i := range pods {
		if p := &pods[i]; p.DeletionTimestamp != nil {
			if err := c.Delete(ctx, p, client.GracePeriodSeconds(0)); client.IgnoreNotFound(err) != nil {
				t.Fatal(err)
			}
		}
	}
}

func (c *cluster) step(t *testing.T, config eviction.Config) eviction.Progress {
	t.Helper()
	pods, err := c.Pods(t.Context(), node)
	if err != nil {
		t.Fatal(err)
	}
	progress, err := c.Step(t.Context(), node, pods, config, always)
	if err != nil {
		t.Fatal(err)
	}
	return progress
}

func reasons(p eviction.Progress) map[string]eviction.Reason {
	all := map[string]eviction.Reason{}
	for _, l := range p.Remaining {
		all[l.Name] = l.Reason
	}
	return all
}

func TestDrainAgainstAPIServer(t *testing.T) {
	c := newCluster(t)
	c.runPod(t, "web")
	c.runPod(t, "vital", func(p *corev1.Pod) { p.Spec.PriorityClassName = "system-node-critical" })
	c.runPod(t, "held", func(p *corev1.Pod) { p.Finalizers = []string{"example.com/wait"} })
	c.runPod(t, "patient", func(p *corev1.Pod) { p.Spec.TerminationGracePeriodSeconds = new(int64(600)) })

	blocked := c.step(t, eviction.Config{})
	if got := reasons(blocked); got["web"] != eviction.UnmanagedPod {
		t.Errorf("without force: %s", blocked)
	}
	if pods, err := c.Pods(t.Context(), node); err != nil || slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil }) {
		t.Errorf("a blocked drain evicted pods (error: %v)", err)
	}

	config := eviction.DefaultConfig()
	config.GracePeriod = new(7 * time.Second)
	if got := reasons(c.step(t, config)); got["web"] != eviction.Terminating || got["vital"] != eviction.AfterOthers {
		t.Errorf("unexpected pods after the first step: %v", got)
	}
	var patient corev1.Pod
	if err := c.Get(t.Context(), client.ObjectKey{Namespace: "work", Name: "patient"}, &patient); err != nil || patient.DeletionGracePeriodSeconds == nil || *patient.DeletionGracePeriodSeconds != 7 {
		t.Errorf("grace period = %v, want 7 (error: %v)", patient.DeletionGracePeriodSeconds, err)
	}
	c.finishTermination(t.Context(), t)
	progress := c.step(t, config)
	if got := reasons(progress); len(got) != 2 || got["held"] != eviction.Terminating || got["vital"] != eviction.AfterOthers || !strings.Contains(progress.String(), "finalizers: example.com/wait") {
		t.Errorf("unexpected pods after the second step: %s", progress)
	}
	var held corev1.Pod
	if err := c.Get(t.Context(), client.ObjectKey{Namespace: "work", Name: "held"}, &held); err != nil {
		t.Fatal(err)
	}
	held.Finalizers = nil
	if err := c.Update(t.Context(), &held); err != nil {
		t.Fatal(err)
	}
	if got := reasons(c.step(t, config)); len(got) != 1 || got["vital"] != eviction.Terminating {
		t.Errorf("unexpected pods after the third step: %v", got)
	}
	c.finishTermination(t.Context(), t)
	if progress := c.step(t, config); !progress.Drained() {
		t.Errorf("node is not drained: %s", progress)
	}
}

// createBudget creates a PodDisruptionBudget for the web pods, and waits until it counts the given number of healthy
// pods.
func (c *cluster) createBudget(t *testing.T, name string, minAvailable, healthy int32) {
	t.Helper()
	b := &policyv1.PodDisruptionBudget{
		Namespace: "work", Name: name,
		Spec: policyv1.PodDisruptionBudgetSpec{MinAvailable: new(intstr.FromInt32(minAvailable)), Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}},
	}
	c.create(t, b)
	await.That(t, "the budget's status", func() bool {
		err := c.Get(t.Context(), client.ObjectKeyFromObject(b), b)
		return err == nil && b.Status.ObservedGeneration == b.Generation && b.Status.CurrentHealthy == healthy
	})
}

// createReplicaSet creates a ReplicaSet with count running pods on the node.
func (c *cluster) createReplicaSet(t *testing.T, count int32) {
	t.Helper()
	match := map[string]string{"app": "web"}
	c.create(t, &appsv1.ReplicaSet{
		Namespace: "work", Name: "web",
		Spec: appsv1.ReplicaSetSpec{Replicas: &count, Selector: &metav1.LabelSelector{MatchLabels: match},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: match}, Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}}}}},
	})
	var pods []corev1.Pod
	await.That(t, "the pods of the ReplicaSet", func() bool {
		var err error
		pods, err = c.Pods(t.Context(), node)
		return err == nil && len(pods) == int(count)
	})
	for i := range pods {
		c.markReady(t, &pods[i])
	}
}

func TestDrainDistinguishesBudgetReasons(t *testing.T) {
	c := newCluster(t)
	c.createReplicaSet(t, 2)
	c.createBudget(t, "all", 2, 2)
	progress := c.step(t, eviction.DefaultConfig())
	if got := progress.Blocked(); !slices.Equal(got, []eviction.Reason{eviction.PodDisruptionBudgetDeadlock}) || len(progress.Remaining) != 2 {
		t.Errorf("with a budget that requires every pod: got %s, want a deadlock", progress)
	}
	if !strings.Contains(progress.String(), "PodDisruptionBudget all requires 2 healthy pods of 2") {
		t.Errorf("unexpected message: %s", progress)
	}
	c.createBudget(t, "second", 1, 2)
	if got := c.step(t, eviction.DefaultConfig()).Blocked(); !slices.Equal(got, []eviction.Reason{eviction.ManyPodDisruptionBudgets}) {
		t.Errorf("with two budgets: got %v, want ManyPodDisruptionBudgets", got)
	}
	if err := c.Delete(t.Context(), &policyv1.PodDisruptionBudget{Namespace: "work", Name: "all"}); err != nil {
		t.Fatal(err)
	}
	// One pod may be evicted. The other must wait for the replacement pod, which the ReplicaSet creates.
	await.That(t, "one of the two pods to be evicted", func() bool {
		got := c.step(t, eviction.DefaultConfig())
		return slices.Contains(got.Blocked(), eviction.PodDisruptionBudget) && slices.ContainsFunc(got.Remaining, func(l eviction.Remaining) bool { return l.Reason == eviction.Terminating })
	})
	if got := reasons(c.step(t, eviction.Config{DisableEviction: true, Force: true, DeleteEmptyDirData: true})); slices.ContainsFunc(mapValues(got), func(r eviction.Reason) bool { return r != eviction.Terminating }) {
		t.Errorf("with eviction disabled: got %v, want all pods terminating", got)
	}
}

// always allows every eviction.
var always = Hooks{MayEvict: func() bool { return true }}

func mapValues(m map[string]eviction.Reason) []eviction.Reason {
	var values []eviction.Reason
	for _, v := range m {
		values = append(values, v)
	}
	return values
}

// StatefulSets reuse pod names. A replacement must not be evicted instead of the original pod.
func TestReplacementPodIsNotEvicted(t *testing.T) {
	c := newCluster(t)
	first := c.runPod(t, "web-0")
	if err := c.Delete(t.Context(), first, client.GracePeriodSeconds(0)); err != nil {
		t.Fatal(err)
	}
	second := c.runPod(t, "web-0")
	for _, config := range []eviction.Config{eviction.DefaultConfig(), {DisableEviction: true}} {
		c.evictAll(t.Context(), []*corev1.Pod{first}, config, always)
		var got corev1.Pod
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(second), &got); err != nil || got.UID != second.UID || got.DeletionTimestamp != nil {
			t.Errorf("the replacement pod was evicted: %+v (error: %v)", got.ObjectMeta, err)
		}
	}
}
