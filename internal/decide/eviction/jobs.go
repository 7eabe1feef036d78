package eviction

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/podstate"
)

// NonInterruptPodsRunning means that the pod is protected and must finish on its own, or that Slinky's budget keeps it until
// its Slurm jobs have.
const NonInterruptPodsRunning Reason = "NonInterruptPodsRunning"

// NoSelectorMessage explains why an unnamed job stays.
const NoSelectorMessage = "may be a job, although no selector names it"

// Budgets returns the PodDisruptionBudgets of a namespace. If they cannot be read it returns none, so that a pod counts as a job.
type Budgets func(namespace string) []policyv1.PodDisruptionBudget

// BudgetsIn returns the Budgets for a list that can span namespaces.
func BudgetsIn(all []policyv1.PodDisruptionBudget) Budgets {
	byNamespace := map[string][]policyv1.PodDisruptionBudget{}
	for i := range all {
		byNamespace[all[i].Namespace] = append(byNamespace[all[i].Namespace], all[i])
	}
	return func(namespace string) []policyv1.PodDisruptionBudget { return byNamespace[namespace] }
}

// notReplicas leaves out the pods of Deployments and DaemonSets, so that the API server need not send them.
var notReplicas, _ = labels.Parse("!pod-template-hash,!pod-template-generation") // it is valid

// UnnamedJobs selects the pods that are jobs although no selector names them: all but services. Those include the pods that one of the
// arguments selects. Use the result with IsJob.
func UnnamedJobs(services ...labels.Selector) labels.Selector { return unnamed{notReplicas, services} }

type unnamed struct {
	labels.Selector
	services []labels.Selector
}

// Matches leaves out the named services. String cannot, because the API server accepts only one selector.
func (u unnamed) Matches(l labels.Labels) bool {
	return u.Selector.Matches(l) && !slices.ContainsFunc(u.services, func(s labels.Selector) bool { return s.Matches(l) })
}

// Key returns a text that is the same for two lists of selectors only if they protect the same pods.
func Key(selectors ...labels.Selector) string {
	var key strings.Builder
	for _, s := range selectors {
		key.WriteString(s.String() + ";")
		if u, is := s.(unnamed); is {
			key.WriteString("except(" + Key(u.services...) + ")")
		}
	}
	return key.String()
}

// SelectsUnnamed reports whether a selector is a result of UnnamedJobs.
func SelectsUnnamed(s labels.Selector) bool {
	_, is := s.(unnamed)
	return is
}

// IsJob reports whether a selector protects a pod. One that has ended is no job. budgets is called only if the result depends on it.
func IsJob(pod *corev1.Pod, selector labels.Selector, budgets Budgets) bool {
	if !selector.Matches(labels.Set(pod.Labels)) || podstate.HasEnded(pod) {
		return false
	}
	return !SelectsUnnamed(selector) || !isService(pod, budgets)
}

// isService reports whether a pod never ends by itself, and its owner expects it to be evicted.
func isService(pod *corev1.Pod, budgets Budgets) bool {
	_, static := pod.Annotations[corev1.MirrorPodAnnotationKey]
	switch owner := metav1.GetControllerOf(pod); {
	case static, ServesOthers(pod):
		return true
	case owner == nil:
		return false
	case gpupods.IsSlinkyWorker(pod):
		return !RunsSlurmJobs(pod)
	case owner.Kind == "Cluster" && strings.HasPrefix(owner.APIVersion, "postgresql.cnpg.io/"): // only some of its instances have a budget
		return true
	case owner.Kind == "DaemonSet", owner.Kind == "ReplicaSet", owner.Kind == "StatefulSet" && !gpupods.MayHaveGPU(pod, true):
		return true
	}
	return pod.Spec.RestartPolicy == corev1.RestartPolicyAlways && len(BudgetsOf(pod, budgets(pod.Namespace))) > 0
}

// Protected returns the pods that match any of the selectors and must finish on their own before the node is drained. UnnamedJobs
// must be the last.
func Protected(pods []corev1.Pod, budgets Budgets, selectors ...labels.Selector) []Remaining {
	var protected []Remaining
	for i := range pods {
		pod := &pods[i]
		matches := func(s labels.Selector) bool { return IsJob(pod, s, budgets) }
		switch first := slices.IndexFunc(selectors, matches); {
		case first < 0:
		case RunsSlurmJobs(pod):
			protected = append(protected, RemainingPod(pod, NonInterruptPodsRunning, slurmJobsMessage))
		case SelectsUnnamed(selectors[first]):
			protected = append(protected, RemainingPod(pod, NonInterruptPodsRunning, NoSelectorMessage))
		default:
			protected = append(protected, RemainingPod(pod, NonInterruptPodsRunning, "protected by podNonInterruptLabels or protectedPods: waiting for it to finish"))
		}
	}
	return protected
}
