package follow

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
)

// PodLists follows the pods of nodes. It keeps them encoded as protobuf, which takes a fraction of the memory.
type PodLists struct{ *Lists[[]byte] }

// Pods returns PodLists whose keys are node names.
func Pods(c client.WithWatch, wake func(node string)) PodLists {
	return PodLists{&Lists[[]byte]{Client: c, Wake: wake, Trim: encodePod, Select: func(node string) (client.ObjectList, client.ListOption) {
		return &corev1.PodList{}, client.MatchingFields{"spec.nodeName": node}
	}}}
}

// Get is like Lists.Get, but decodes the pods.
func (l PodLists) Get(ctx context.Context, key, node string) ([]corev1.Pod, error) {
	encoded, err := l.Lists.Get(ctx, key, node)
	if err != nil {
		return nil, err
	}
	pods := make([]corev1.Pod, len(encoded))
	for i := range pods {
		if err := pods[i].Unmarshal(encoded[i]); err != nil {
			return nil, fmt.Errorf("decode a pod of node %s: %w", key, err)
		}
	}
	return pods, nil
}

func encodePod(o runtime.Object) []byte {
	pod := trimPod(o.(*corev1.Pod))
	encoded, _ := pod.Marshal() // a pod always encodes
	return encoded
}

// Budgets returns Lists whose keys are namespaces.
func Budgets(c client.WithWatch, wake func(node string)) *Lists[policyv1.PodDisruptionBudget] {
	return &Lists[policyv1.PodDisruptionBudget]{Client: c, Wake: wake, Trim: trimBudget, Select: func(namespace string) (client.ObjectList, client.ListOption) {
		return &policyv1.PodDisruptionBudgetList{}, client.InNamespace(namespace)
	}}
}

func trimBudget(o runtime.Object) policyv1.PodDisruptionBudget {
	budget := o.(*policyv1.PodDisruptionBudget)
	budget.ManagedFields = nil
	return *budget
}

// trimPod drops the large fields that the packages eviction, gpupods and podstate do not read.
func trimPod(pod *corev1.Pod) corev1.Pod {
	pod.ManagedFields = only(pod.ManagedFields, eviction.SetsNode)
	mirror, isMirror := pod.Annotations[corev1.MirrorPodAnnotationKey]
	pod.Annotations = nil
	if isMirror {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, corev1.MirrorPodAnnotationKey, mirror)
	}
	pod.Spec.Affinity = nil
	pod.Spec.Volumes = append(only(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil }), only(pod.Spec.Volumes, eviction.UsesDriver)...)
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			c := &containers[i]
			*c = corev1.Container{Name: c.Name, Resources: c.Resources, RestartPolicy: c.RestartPolicy, RestartPolicyRules: c.RestartPolicyRules}
		}
	}
	for _, statuses := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for i := range statuses {
			s := &statuses[i]
			*s = corev1.ContainerStatus{Name: s.Name, State: s.State, LastTerminationState: s.LastTerminationState, Ready: s.Ready, RestartCount: s.RestartCount}
		}
	}
	return *pod
}

// only returns the first item that matches in a new slice, or nil.
func only[T any](items []T, matches func(T) bool) []T {
	if at := slices.IndexFunc(items, matches); at >= 0 {
		return []T{items[at]}
	}
	return nil
}
