package simulation

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/simulation/promises"
)

// workload is a set of pods that their controller replaces.
type workload struct {
	app, namespace, ownerKind string
	replicas                  int
	// tolerant pods tolerate every taint. hangs keeps a terminating pod until its node reboots.
	tolerant, hangs bool
	// maxUnavailable is that of the PodDisruptionBudget, or empty for none.
	maxUnavailable string
	// until is when the pods finish, or zero.
	until time.Time
}

// createWorkloads creates the workloads that every cluster has.
func (w *world) createWorkloads(d dice) {
	w.addWorkload(workload{app: "web", namespace: "default", ownerKind: "ReplicaSet", replicas: min(len(w.machines), 8), maxUnavailable: pick(d, "", "2")})
	w.create("{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: default, name: router}}")
	w.setRouter(1)
	w.runWorkloads()
}

// addAwkwardWorkloads adds some workloads that delay a drain, or that it must leave.
func (w *world) addAwkwardWorkloads(d dice) {
	size := min(len(w.machines), 8)
	jobEnd := func() time.Time { return time.Now().Add(d.between(10*time.Minute, 90*time.Minute)) }
	for _, optional := range []workload{
		{app: "dns", namespace: metav1.NamespaceSystem, ownerKind: "ReplicaSet", replicas: 2},
		{app: "exporter", namespace: "default", ownerKind: "DaemonSet", replicas: size, tolerant: true},
		{app: "tolerant", namespace: "default", ownerKind: "Job", replicas: 2, tolerant: true, maxUnavailable: pick(d, "", "0"), until: jobEnd()},
		{app: "database", namespace: "default", ownerKind: "ReplicaSet", replicas: 1, maxUnavailable: "0", until: jobEnd()},
		{app: promises.ProtectedApp, namespace: "default", ownerKind: "Job", replicas: 1 + size/2, until: jobEnd()},
		{app: "hanging", namespace: "default", ownerKind: "Job", replicas: 2, hangs: true, until: jobEnd()},
	} {
		if d.oneIn(3) {
			w.addWorkload(optional)
		}
	}
	w.runWorkloads()
}

// addWorkload replaces a workload of the same app.
func (w *world) addWorkload(l workload) {
	w.workloads = append(slices.DeleteFunc(w.workloads, func(other workload) bool { return other.app == l.app }), l)
	if l.maxUnavailable != "" {
		w.create(fmt.Sprintf(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {namespace: %s, name: %s},
  spec: {maxUnavailable: %s, selector: {matchLabels: {app: %[2]s}}}}`, l.namespace, l.app, l.maxUnavailable))
	}
}

// submit starts a job with about one pod per node, or extends the one that runs.
func (w *world) submit(app, maxUnavailable string, length time.Duration) {
	w.checker.Note("", "the job %s runs for %s", app, length)
	job := workload{app: app, namespace: "default", ownerKind: "Job", replicas: min(len(w.machines), 8), maxUnavailable: maxUnavailable, until: time.Now().Add(length)}
	w.addWorkload(job)
}

// runWorkloads plays the workloads' controllers and the scheduler.
func (w *world) runWorkloads() {
	w.runStorage()
	pods := memapi.Stored[*corev1.Pod](w.API)
	for _, l := range w.workloads {
		finished := !l.until.IsZero() && (time.Now().After(l.until) || w.recovering.Load())
		missing := l.replicas
		for _, pod := range pods {
			switch {
			case pod.Labels["app"] != l.app:
			case finished || w.machines[pod.Spec.NodeName] == nil:
				w.checker.Note(pod.Spec.NodeName, "pod %s ends", pod.Name)
				w.erase(pod)
			case pod.DeletionTimestamp == nil:
				missing--
			}
		}
		for ; missing > 0 && !finished; missing-- {
			w.schedulePod(l)
		}
	}
}

func (w *world) schedulePod(l workload) {
	nodes := slices.DeleteFunc(w.nodes(), func(n *corev1.Node) bool { return !promises.IsReady(n) || !l.tolerant && !promises.TakesPods(n) })
	if len(nodes) > 0 {
		w.startPod(l, pick(w.dice, nodes...).Name)
	}
}

func (w *world) startPod(l workload, node string) {
	pod := &corev1.Pod{
		Namespace: l.namespace, Name: w.newName(l.app), Labels: map[string]string{"app": l.app},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: l.ownerKind, Name: l.app, UID: types.UID(l.app), Controller: new(true)}},
		Spec:            corev1.PodSpec{NodeName: node, TerminationGracePeriodSeconds: new(int64(45))},
		Status:          corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
	if l.ownerKind == "ReplicaSet" {
		pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "5d8f"
	}
	if l.tolerant {
		pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	}
	if l.hangs {
		pod.Finalizers = []string{"example.com/hangs"}
	}
	must.NoError(w.t, w.Create(w.t.Context(), pod))
}

// endStuckPods removes the terminating pods of a machine that reboots.
func (w *world) endStuckPods(m *machine) {
	for _, pod := range memapi.Stored[*corev1.Pod](w.API) {
		if pod.Spec.NodeName == m.name && pod.DeletionTimestamp != nil {
			w.erase(pod)
		}
	}
}

// setRouter sets the available replicas of the object in the health gate.
func (w *world) setRouter(available int32) {
	router := memapi.Stored[*appsv1.Deployment](w.API)[0].DeepCopy()
	router.Status = appsv1.DeploymentStatus{
		ObservedGeneration: 1, Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: available, AvailableReplicas: available,
		Conditions: []appsv1.DeploymentCondition{{Type: appsv1.DeploymentAvailable, Status: corev1.ConditionTrue}},
	}
	must.NoError(w.t, w.Status().Update(w.t.Context(), router))
}
