package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// jobTail is how long a job still runs after its node has stopped taking pods, or has work that waits.
const jobTail = 15 * time.Second

// jobs keeps one job running on each training node that takes pods. It stands in for the scheduler and the kubelets.
type jobs struct {
	client client.Client
	// The script holds back evicted jobs with mayStop, and the ends of jobs with mayFinish. It can then show each wait, however
	// slow this machine is.
	mayStop     atomic.Bool
	mayFinish   atomic.Bool
	closedSince map[string]time.Time
}

func (j *jobs) run(ctx context.Context) {
	for sleep(ctx, time.Second) == nil {
		_ = errors.Join(j.reconcile(ctx), j.runStorage(ctx)) // the next round repeats what has failed
	}
}

func (j *jobs) reconcile(ctx context.Context) error {
	var nodes corev1.NodeList
	var pods corev1.PodList
	if err := errors.Join(j.client.List(ctx, &nodes, client.MatchingLabels{poolLabel: trainingPool}), j.client.List(ctx, &pods)); err != nil {
		return err
	}
	var errs []error
	for _, pod := range pods.Items {
		if pod.DeletionTimestamp != nil && (j.mayStop.Load() || pod.Namespace == storageName) {
			errs = append(errs, j.client.Delete(ctx, &pod, client.GracePeriodSeconds(0)))
		}
	}
	for _, node := range nodes.Items {
		pod := jobPod(node.Name)
		runs := slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return p.Name == pod.Name })
		since, wasClosed := j.closedSince[node.Name]
		switch {
		case takesPods(&node) && !awaitsWork(&node):
			delete(j.closedSince, node.Name)
			if !runs {
				errs = append(errs, j.start(ctx, pod))
			}
		case !wasClosed:
			j.closedSince[node.Name] = time.Now()
		case runs && j.mayFinish.Load() && time.Since(since) > jobTail:
			errs = append(errs, j.client.Delete(ctx, pod, client.GracePeriodSeconds(0)))
		}
	}
	return errors.Join(errs...)
}

func (j *jobs) start(ctx context.Context, pod *corev1.Pod) error {
	if err := j.client.Create(ctx, pod); err != nil {
		return err
	}
	pod.Status.Phase = corev1.PodRunning
	return j.client.Status().Update(ctx, pod)
}

func jobPod(node string) *corev1.Pod {
	name := "train-" + node
	return &corev1.Pod{
		Namespace: metav1.NamespaceDefault, Name: name, Labels: map[string]string{batchv1.JobNameLabel: name},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "Job", Name: name, UID: "simulated", Controller: new(true)}},
		Spec: corev1.PodSpec{
			NodeName:   node,
			Containers: []corev1.Container{{Name: "train", Image: "registry.example.com/train:1"}},
		},
	}
}

func isTainted(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule })
}

func takesPods(node *corev1.Node) bool { return !node.Spec.Unschedulable && !isTainted(node) }

func awaitsWork(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == nodemeta.MaintenancePlanned && c.Status == corev1.ConditionTrue
	})
}
