package eviction

import (
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
)

// slinkyBusyLabel is "true" on a worker pod of Slinky while Slurm runs jobs in it.
const slinkyBusyLabel = "nodeset.slinky.slurm.net/pod-protect"

const slurmJobsMessage = "runs Slurm jobs: waiting for them to finish"

// RunsSlurmJobs reports whether a pod is a busy worker of Slinky. The pod outlives its jobs, and deleting it kills them.
func RunsSlurmJobs(pod *corev1.Pod) bool { return pod.Labels[slinkyBusyLabel] == "true" }

// guardsSlurmJobs reports whether a budget selects a pod only until its Slurm jobs have finished.
func guardsSlurmJobs(b *policyv1.PodDisruptionBudget) bool {
	return b.Spec.Selector != nil && b.Spec.Selector.MatchLabels[slinkyBusyLabel] == "true"
}
