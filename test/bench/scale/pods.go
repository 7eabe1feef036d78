package main

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// daemonsPerNode is the number of pods on a quarantined node. The other nodes have none, because the controller keeps only the pods
// of nodes that wait.
const daemonsPerNode = 15

// daemonPod returns the pod of the n-th DaemonSet on node i.
func daemonPod(i, n int) *corev1.Pod {
	const anyUID = "00000000-0000-0000-0000-000000000000"
	name := fmt.Sprint("daemon-", n)
	pod := &corev1.Pod{
		Namespace: metav1.NamespaceSystem, Name: fmt.Sprintf("%s-%06d", name, i), UID: uidFor(anyUID, (i+1)*daemonsPerNode+n),
		Labels:          map[string]string{"app.kubernetes.io/name": name, "controller-revision-hash": "5d8f7c9b64", "pod-template-generation": "1"},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "DaemonSet", Name: name, UID: uidFor(anyUID, n), Controller: new(true)}},
		Spec:            corev1.PodSpec{NodeName: nodeName(i)},
		Status:          corev1.PodStatus{Phase: corev1.PodRunning},
	}
	resources := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("100m"), corev1.ResourceMemory: resource.MustParse("128Mi")}
	for _, container := range []string{"main", "sidecar"} {
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{
			Name: container, Image: "registry.example.com/" + name, Resources: corev1.ResourceRequirements{Requests: resources, Limits: resources},
		})
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, corev1.ContainerStatus{
			Name: container, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
		})
	}
	for _, key := range []string{
		corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable, corev1.TaintNodeUnschedulable,
		corev1.TaintNodeDiskPressure, corev1.TaintNodeMemoryPressure, corev1.TaintNodePIDPressure,
	} {
		pod.Spec.Tolerations = append(pod.Spec.Tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists})
	}
	for _, condition := range []corev1.PodConditionType{corev1.PodScheduled, corev1.PodReadyToStartContainers, corev1.PodInitialized, corev1.ContainersReady, corev1.PodReady} {
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: condition, Status: corev1.ConditionTrue})
	}
	return pod
}
