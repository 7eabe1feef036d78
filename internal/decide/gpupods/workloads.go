package gpupods

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// maxWorkloads, maxKind and maxName are the limits of the CRD. The API server does not limit the text of an owner reference.
	maxWorkloads, maxKind, maxName = 32, 63, 253
	// keepTime is how long the agent keeps an ended fault.
	keepTime = 31 * 24 * time.Hour
	// maxCronDelay is how long after its scheduled time the Job of a CronJob is still recognized.
	maxCronDelay = 7 * 24 * time.Hour
	jobSetLabel  = "jobset.sigs.k8s.io/jobset-name"
)

// WorkloadOf returns what a user has created to run a pod. It reads only the pod, so the controller needs no access to workloads.
func WorkloadOf(pod *corev1.Pod) fettlev1alpha1.Workload {
	named := func(kind, name string) fettlev1alpha1.Workload {
		return fettlev1alpha1.Workload{Kind: text.Truncate(kind, maxKind), Namespace: pod.Namespace, Name: text.Truncate(name, maxName)}
	}
	owner := metav1.GetControllerOf(pod)
	if owner == nil {
		return named("Pod", pod.Name)
	}
	dash := max(strings.LastIndex(owner.Name, "-"), 0)
	parent, suffix := owner.Name[:dash], owner.Name[dash:]
	switch {
	case owner.Kind == "ReplicaSet" && suffix == "-"+pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey]:
		return named("Deployment", parent)
	case owner.Kind == "Job" && pod.Labels[jobSetLabel] != "":
		return named("JobSet", pod.Labels[jobSetLabel])
	case owner.Kind == "Job" && isScheduledTime(suffix, pod.CreationTimestamp.Time):
		return named("CronJob", parent)
	}
	return named(owner.Kind, owner.Name)
}

// isScheduledTime reports whether the end of a Job's name is that of a CronJob: a dash and a recent time in minutes since 1970.
func isScheduledTime(suffix string, created time.Time) bool {
	digits, found := strings.CutPrefix(suffix, "-")
	minutes, err := strconv.ParseInt(digits, 10, 32)
	return found && err == nil && created.Sub(time.Unix(minutes*60, 0)).Abs() < maxCronDelay
}

// IsSlinkyWorker reports whether a pod belongs to a NodeSet of Slinky.
func IsSlinkyWorker(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOf(pod)
	return owner != nil && owner.Kind == "NodeSet" && strings.HasPrefix(owner.APIVersion, "slinky.slurm.net/")
}

// isSlurmWorker reports whether a pod is a worker of Slinky or Soperator.
func isSlurmWorker(pod *corev1.Pod) bool {
	return IsSlinkyWorker(pod) || pod.Labels["slurm.nebius.ai/worker"] == "true"
}

// Workloads returns Host.status.workloads with those of the hits. It does not modify its arguments. It leaves out Slurm's workers, whose
// common owner does not show that the same job had the GPUs.
func Workloads(known []fettlev1alpha1.FaultWorkload, hits []Hit) []fettlev1alpha1.FaultWorkload {
	all := slices.Clone(known)
	for _, h := range hits {
		if f := h.Fault; !isSlurmWorker(h.Pod) && (h.hadGPUAtStart() || h.isOnlyCandidate(hits)) {
			all = append(all, fettlev1alpha1.FaultWorkload{
				Workload: WorkloadOf(h.Pod), Check: f.Check, Reason: f.Reason, Part: f.Part, Start: f.Start, Inferred: h.Link == FailedWithGPU,
			})
		}
	}
	if len(all) == len(known) {
		return known
	}
	certain := slices.DeleteFunc(slices.Clone(all), func(w fettlev1alpha1.FaultWorkload) bool { return w.Inferred })
	all = append(certain, all...) // the first of two equal entries stays
	slices.SortStableFunc(all, compareWorkloads)
	all = slices.CompactFunc(all, func(a, b fettlev1alpha1.FaultWorkload) bool { return compareWorkloads(a, b) == 0 })
	oldest := all[len(all)-1].Start.Add(-keepTime)
	all = slices.DeleteFunc(all, func(w fettlev1alpha1.FaultWorkload) bool { return w.Start.Time.Before(oldest) })
	return all[max(len(all)-maxWorkloads, 0):]
}

// isOnlyCandidate reports whether the pod has failed with the GPU, and no pod of another workload has.
func (h Hit) isOnlyCandidate(hits []Hit) bool {
	return h.Link == FailedWithGPU && !slices.ContainsFunc(hits, func(other Hit) bool {
		return other.Link == FailedWithGPU && other.Fault.Part == h.Fault.Part && WorkloadOf(other.Pod) != WorkloadOf(h.Pod)
	})
}

func compareWorkloads(a, b fettlev1alpha1.FaultWorkload) int {
	return cmp.Or(a.Start.Compare(b.Start.Time), cmp.Compare(a.Check, b.Check), cmp.Compare(a.Reason, b.Reason), cmp.Compare(a.Part, b.Part),
		cmp.Compare(a.Workload.String(), b.Workload.String()))
}
