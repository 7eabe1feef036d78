package follow

import (
	"fmt"
	"reflect"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
)

func newPod(name, node string) *corev1.Pod {
	return &corev1.Pod{
		Namespace: metav1.NamespaceDefault, Name: name, Labels: map[string]string{"app": name},
		Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "example.com/main"}}},
	}
}

func TestOnRealAPIServer(t *testing.T) {
	c := must.Value(client.NewWithWatch(controlplane.ForTest(t, controlplane.Options{}).Config(), client.Options{}))
	account := &corev1.ServiceAccount{Namespace: metav1.NamespaceDefault, Name: "default"}
	await.That(t, "the namespace", func() bool { return client.IgnoreAlreadyExists(c.Create(t.Context(), account)) == nil })
	t.Run("a list follows the pods of one node", func(t *testing.T) { testPods(t, c) })
	t.Run("the watched budgets predict each eviction", func(t *testing.T) { testRefusals(t, c) })
}

func testPods(t *testing.T, c client.WithWatch) {
	var wakes atomic.Int32
	pods := Pods(c, func(string) { wakes.Add(1) })
	shows := func(want string) {
		t.Helper()
		await.Observed(t, "the pods "+want, func() (bool, string) {
			var names []string
			for _, pod := range must.Value(pods.Get(t.Context(), "a", "a")) {
				names = append(names, pod.Name)
			}
			return fmt.Sprint(names) == want, fmt.Sprint(names)
		})
	}
	must.NoError(t, c.Create(t.Context(), newPod("first", "a")))
	shows("[first]")
	live := newPod("first", "a")
	must.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(live), live))
	if got, want := must.Value(pods.Get(t.Context(), "a", "a"))[0], trimPod(live); !reflect.DeepEqual(got, want) {
		t.Errorf("got the pod %+v, want %+v", got, want)
	}
	wakes.Store(0)
	must.NoError(t, c.Create(t.Context(), newPod("elsewhere", "b")))
	must.NoError(t, c.Create(t.Context(), newPod("second", "a")))
	shows("[first second]")
	if got := wakes.Load(); got != 1 {
		t.Errorf("got %d wakeups for one new pod", got)
	}
	must.NoError(t, c.Delete(t.Context(), newPod("first", "a"), client.GracePeriodSeconds(0)))
	shows("[second]")

	pods.Release("a", "a")
	wakes.Store(0)
	pods.WakeAll()
	if wakes.Load() > 0 {
		t.Error("a released node was woken")
	}
}

func testRefusals(t *testing.T, c client.WithWatch) {
	budgets := Budgets(c, func(string) {})
	pod := newPod("web", "c")
	budget := &policyv1.PodDisruptionBudget{ObjectMeta: pod.ObjectMeta}
	budget.Spec.Selector = &metav1.LabelSelector{MatchLabels: pod.Labels}
	budget.Spec.MinAvailable = new(intstr.FromInt32(2))
	must.NoError(t, c.Create(t.Context(), pod))
	must.NoError(t, c.Create(t.Context(), budget))
	for _, policy := range []policyv1.UnhealthyPodEvictionPolicyType{policyv1.IfHealthyBudget, policyv1.AlwaysAllow} {
		budget.Spec.UnhealthyPodEvictionPolicy = &policy
		must.NoError(t, c.Update(t.Context(), budget))
		for _, healthy := range []int32{1, 2, 3} {
			budget.Status = policyv1.PodDisruptionBudgetStatus{
				ObservedGeneration: budget.Generation, ExpectedPods: 4, DesiredHealthy: 2, CurrentHealthy: healthy, DisruptionsAllowed: max(healthy-2, 0),
			}
			must.NoError(t, c.Status().Update(t.Context(), budget))
			var watched []policyv1.PodDisruptionBudget
			await.That(t, "the budget's status", func() bool {
				watched = must.Value(budgets.Get(t.Context(), pod.Namespace, "c"))
				return watched[0].ResourceVersion == budget.ResourceVersion
			})
			for _, ready := range []corev1.ConditionStatus{corev1.ConditionTrue, corev1.ConditionFalse} {
				pod.Status.Phase = corev1.PodRunning
				pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
				must.NoError(t, c.Status().Update(t.Context(), pod))
				err := c.SubResource("eviction").Create(t.Context(), pod, &policyv1.Eviction{DeleteOptions: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}})
				_, refused := eviction.Refusal(new(trimPod(pod.DeepCopy())), watched)
				if refused != apierrors.IsTooManyRequests(err) || !refused && err != nil {
					t.Errorf("%s, %d healthy pods, Ready=%s: predicted a refusal: %t, but got %v", policy, healthy, ready, refused, err)
				}
			}
		}
	}
}

func TestTrimmedPodsDrainAlike(t *testing.T) {
	started := time.Unix(1e9, 0)
	for name, change := range map[string]func(*corev1.Pod){
		"a mirror pod": func(p *corev1.Pod) {
			p.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "", "other": "x"}
		},
		"local data": func(p *corev1.Pod) {
			p.Spec.Volumes = []corev1.Volume{{Name: "token"}, {EmptyDir: &corev1.EmptyDirVolumeSource{}}}
		},
		"a replacement that names its node": func(p *corev1.Pod) {
			p.CreationTimestamp = metav1.NewTime(started.Add(time.Minute))
			p.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Controller: new(true)}}
			p.ManagedFields = []metav1.ManagedFieldsEntry{{}, {FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:nodeName":{}}}`)}}
		},
	} {
		pod := newPod("web", "a")
		change(pod)
		config := eviction.Config{Force: true, State: eviction.State{Started: started}}
		want := config.Plan([]corev1.Pod{*pod})
		got := config.Plan([]corev1.Pod{trimPod(pod.DeepCopy())})
		if len(got.Evict) > 0 || !reflect.DeepEqual(got.Remaining, want.Remaining) || !reflect.DeepEqual(got.Left, want.Left) {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
