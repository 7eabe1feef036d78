package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/pods"
)

// storageName names the namespace and the PriorityClass of the storage pods.
const storageName = "storage"

// installStorage creates what the storage pods need.
func (j *jobs) installStorage(ctx context.Context) error {
	name := metav1.ObjectMeta{Name: storageName}
	return errors.Join(
		j.client.Create(ctx, &corev1.Namespace{ObjectMeta: name}),
		j.client.Create(ctx, &schedulingv1.PriorityClass{ObjectMeta: name, Value: pods.StoragePriority}),
		client.IgnoreAlreadyExists(j.client.Create(ctx, &corev1.ServiceAccount{Namespace: storageName, Name: "default"})),
	)
}

// runStorage gives each node that takes pods a storage daemon. One node of each rack also has a mount pod.
func (j *jobs) runStorage(ctx context.Context) error {
	var nodes corev1.NodeList
	var running corev1.PodList
	err := errors.Join(j.client.List(ctx, &nodes), j.client.List(ctx, &running, client.InNamespace(storageName)))
	start := func(name, node string, shape pods.Change) {
		if slices.ContainsFunc(running.Items, func(p corev1.Pod) bool { return p.Name == name }) {
			return
		}
		pod := pods.New(name, node, shape, pods.In(storageName))
		pod.ManagedFields = nil // the API server sets them
		pod.Spec.PriorityClassName = storageName
		err = errors.Join(err, j.start(ctx, pod))
	}
	for _, node := range slices.DeleteFunc(nodes.Items, func(n corev1.Node) bool { return !takesPods(&n) }) {
		start("daemon-"+node.Name, node.Name, pods.Longhorn)
		if strings.HasSuffix(node.Name, "3") {
			start("mount-"+node.Name, node.Name, pods.Mountpoint)
		}
	}
	return err
}

func (c *cluster) storageRuns(ctx context.Context) (bool, error) {
	var running corev1.PodList
	err := c.client.List(ctx, &running, client.InNamespace(storageName))
	return len(running.Items) == nodeCount+racks, err
}
