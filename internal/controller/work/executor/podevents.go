package executor

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// podEvent returns an event that is written once for a pod. It is about the pod's controller, such as a Job, because the pod is
// soon gone.
func podEvent(pod *corev1.Pod, eventType, reason, action, note string) events.Event {
	regarding := corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}
	if owner := metav1.GetControllerOf(pod); owner != nil {
		regarding = corev1.ObjectReference{APIVersion: owner.APIVersion, Kind: owner.Kind, Name: owner.Name, UID: owner.UID}
	}
	regarding.Namespace = pod.Namespace
	return events.Event{Regarding: regarding, Type: eventType, Reason: reason, Action: action, Note: note, At: time.Now(), OnceFor: string(pod.UID)}
}

func (e *Executor) reportEviction(pod *corev1.Pod, eventType, cause string) {
	note := fmt.Sprintf("Fettle evicted pod %s from node %s for %s", pod.Name, pod.Spec.NodeName, cause)
	e.o.Events.Add(podEvent(pod, eventType, maintenance.EventPodEvicted, "Evict", note))
}

// reportHit emits one event for the faults of a class, because several checks report a broken GPU.
func (e *Executor) reportHit(hit gpupods.Hit) {
	event := podEvent(hit.Pod, corev1.EventTypeWarning, maintenance.EventPodHit, "Report", hit.Describe())
	if hit.Link == gpupods.Rejected { // a Deployment creates such a pod every second
		event.OnceFor = hit.Pod.Spec.NodeName
	}
	event.OnceFor += string(hit.Fault.Class)
	e.o.Events.Add(event)
}

// reportBlockedCrash emits an event if the eviction of a crashed pod needs a person.
func (e *Executor) reportBlockedCrash(hit gpupods.Hit, remaining []eviction.Remaining) {
	if len(remaining) > 0 && remaining[0].Blocks() {
		note := hit.Describe() + "; only a new pod gets another GPU, but Fettle cannot evict this one: " + remaining[0].Message
		if reason := remaining[0].Reason; reason == eviction.PodDisruptionBudget || reason == eviction.PodDisruptionBudgetDeadlock {
			note += "; to let crashing pods leave, set its unhealthyPodEvictionPolicy to AlwaysAllow"
		}
		e.o.Events.Add(podEvent(hit.Pod, corev1.EventTypeWarning, maintenance.EventPodAwaited, "Evict", note))
	}
}

// reportAwaited emits an event for each pod that a drain waits for, because it is a job or its eviction is blocked. A crashed pod
// has its own events, and so has one whose eviction has a date.
func (r *nodeReconciler) reportAwaited(pods []corev1.Pod, remaining []eviction.Remaining, cause string) {
	if slices.ContainsFunc(r.o.Ledger.HistoryOf(r.node.Name), func(m *fettlev1alpha1.Maintenance) bool {
		return maintenance.PlansEviction(m) && !maintenance.IsEvictionDue(m, r.now) && maintenance.EvictionCause(m) == cause
	}) {
		return
	}
	crashed := gpupods.CrashedPods(gpupods.Hits(r.node, r.host, pods))
	for i := range pods {
		pod := &pods[i]
		at := slices.IndexFunc(remaining, func(left eviction.Remaining) bool { return left.UID == pod.UID })
		leaves := pod.DeletionTimestamp != nil || slices.ContainsFunc(crashed, func(h gpupods.Hit) bool { return h.Pod == pod })
		if at < 0 || leaves || !remaining[at].Blocks() || remaining[at].Fate == eviction.WillBeEvicted {
			continue
		}
		note := fmt.Sprintf("Fettle waits for pod %s to leave node %s for %s", pod.Name, pod.Spec.NodeName, cause)
		switch left := remaining[at]; {
		case left.Fate == eviction.MayBeEvicted:
			note = fmt.Sprintf("pod %s must leave node %s for %s; %s", pod.Name, pod.Spec.NodeName, cause, left.Message)
		case left.Reason != eviction.NonInterruptPodsRunning:
			note += "; " + left.Message
		}
		event := podEvent(pod, corev1.EventTypeNormal, maintenance.EventPodAwaited, "Wait", note)
		event.OnceFor += cause
		if remaining[at].Fate == eviction.MayBeEvicted { // the message has a time, which can change
			event.OnceFor += remaining[at].Message
		}
		r.o.Events.Add(event)
	}
}

// reportJobsBeforeAdmission is reportAwaited for a Maintenance that has no drain yet. Call it when its status has changed.
func (r *nodeReconciler) reportJobsBeforeAdmission(ctx context.Context, in maintenance.Input, m *fettlev1alpha1.Maintenance) {
	if !maintenance.AwaitsJobsUnadmitted(m, in.Permit) {
		return
	}
	pods, err := r.executor.drainer.Pods(ctx, m.Spec.NodeName)
	if err != nil {
		return // only events are lost
	}
	rules := r.besideOtherWork(drains.OfMaintenance(r.snapshot.Protected, m, &in, r.o.Namespace))
	r.reportAwaited(pods, rules.Protected(pods, r.watchedBudgets(ctx)), maintenance.EvictionCause(m))
}
