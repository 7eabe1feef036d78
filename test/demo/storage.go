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
		client.IgnoreAlreadyExists(j.client.Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: storageName, Name: "default"}})),
	)
}

// runStorage gives a node that takes pods its storage daemon. The last node of each rack also has a mount pod.
func (j *jobs) runStorage(ctx context.Context, node string, running []corev1.Pod) (err error) {
	wanted := []*corev1.Pod{pods.New("daemon-"+node, node, pods.Longhorn)}
	if strings.HasSuffix(node, "4") {
		wanted = append(wanted, pods.New("mount-"+node, node, pods.Mountpoint))
	}
	for _, pod := range wanted {
		pod.Namespace = storageName
		pod.ManagedFields = nil
		pod.Spec.PriorityClassName = storageName
		if !slices.ContainsFunc(running, func(p corev1.Pod) bool { return p.Name == pod.Name }) {
			err = errors.Join(err, j.start(ctx, pod))
		}
	}
	return err
}
