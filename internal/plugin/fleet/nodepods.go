package fleet

import (
	"context"
	"fmt"
	"sync"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
)

// NodePods are the pods of a node with a faulty GPU, or whose kubelet and agent are silent. For the latter, it has what decides
// whether they can move.
type NodePods struct {
	Pods []corev1.Pod
	// Jobs and Claims are keyed by namespace/name. They lack those that could not be read.
	Jobs   map[string]*batchv1.Job
	Claims map[string]*corev1.PersistentVolumeClaim
	// Unread is why Pods is empty, or nil.
	Unread error
}

// LoadNodePods makes no request unless the node is silent or has a faulty GPU in o.
func (l *Loader) LoadNodePods(ctx context.Context, o *Objects, node string) NodePods {
	health := o.HealthOf(node)
	if health.Node == nil {
		return NodePods{}
	}
	_, silent := health.SilentSince()
	if !silent && len(gpupods.Faults(health.Host)) == 0 {
		return NodePods{}
	}
	found, err := l.Kube.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("spec.nodeName", node).String()})
	if err != nil {
		return NodePods{Unread: fmt.Errorf("list pods: %w", err)}
	}
	jobs := sets.New[types.NamespacedName]()
	claims := sets.New[types.NamespacedName]()
	for i := range found.Items {
		if pod := &found.Items[i]; silent && ShouldMove(pod) {
			claims.Insert(ClaimsOf(pod)...)
			if job, owned := JobOf(pod); owned {
				jobs.Insert(job)
			}
		}
	}
	return NodePods{
		Pods: found.Items,
		Jobs: getEach(jobs, func(key types.NamespacedName) (*batchv1.Job, error) {
			return l.Kube.BatchV1().Jobs(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
		}),
		Claims: getEach(claims, func(key types.NamespacedName) (*corev1.PersistentVolumeClaim, error) {
			return l.Kube.CoreV1().PersistentVolumeClaims(key.Namespace).Get(ctx, key.Name, metav1.GetOptions{})
		}),
	}
}

// getEach reads objects in parallel, and leaves out those with an error.
func getEach[T any](keys sets.Set[types.NamespacedName], get func(types.NamespacedName) (*T, error)) map[string]*T {
	objects := map[string]*T{}
	var mu sync.Mutex
	var running sync.WaitGroup
	for key := range keys {
		running.Go(func() {
			if object, err := get(key); err == nil {
				mu.Lock()
				defer mu.Unlock()
				objects[key.String()] = object
			}
		})
	}
	running.Wait()
	return objects
}

// ShouldMove reports whether a drain would remove a pod if its node were alive.
func ShouldMove(pod *corev1.Pod) bool {
	drain := eviction.Config{IgnoreDaemonSets: true, State: eviction.State{NodeDead: true}}
	return len(drain.Plan([]corev1.Pod{*pod}).Left) > 0
}

// JobOf returns the Job that controls a pod.
func JobOf(pod *corev1.Pod) (_ types.NamespacedName, owned bool) {
	owner := ControllerOf(pod)
	return types.NamespacedName{Namespace: pod.Namespace, Name: owner.Name}, owner.Kind == "Job" && owner.APIVersion == batchv1.SchemeGroupVersion.String()
}

// ClaimsOf returns the PersistentVolumeClaims of a pod.
func ClaimsOf(pod *corev1.Pod) (claims []types.NamespacedName) {
	for i := range pod.Spec.Volumes {
		if source := pod.Spec.Volumes[i].PersistentVolumeClaim; source != nil {
			claims = append(claims, types.NamespacedName{Namespace: pod.Namespace, Name: source.ClaimName})
		}
	}
	return claims
}
