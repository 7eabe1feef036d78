package eviction

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func TestUnnamedPodIsAJobUnlessItIsAService(t *testing.T) {
	type change = func(*corev1.Pod)
	of := func(apiVersion, kind string) change {
		return func(p *corev1.Pod) { p.OwnerReferences[0].APIVersion, p.OwnerReferences[0].Kind = apiVersion, kind }
	}
	with := func(r corev1.ResourceRequirements) change {
		return func(p *corev1.Pod) { p.Spec.Containers = []corev1.Container{{Resources: r}} }
	}
	gpu := with(corev1.ResourceRequirements{Limits: corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("8")}})
	claim := with(corev1.ResourceRequirements{Claims: []corev1.ResourceClaim{{Name: "gpu"}}})
	always := func(p *corev1.Pod) { p.Spec.RestartPolicy = corev1.RestartPolicyAlways }
	covered := func(p *corev1.Pod) { p.Labels["budget"] = "yes" }
	elsewhere := func(p *corev1.Pod) { p.Namespace = "other" }
	busy := func(p *corev1.Pod) { p.Labels[slinkyBusyLabel] = "true" }
	static := func(p *corev1.Pod) { p.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "x"} }
	ray, set, slinky := of("ray.io/v1", "RayCluster"), of("apps/v1", "StatefulSet"), of("slinky.slurm.net/v1beta1", "NodeSet")
	budgets := BudgetsIn([]policyv1.PodDisruptionBudget{{
		Namespace: "work",
		Spec:      policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"budget": "yes"}}},
	}})
	for want, cases := range map[bool]map[string][]change{
		true: {
			"a Job":                             {of("batch/v1", "Job")},
			"a Job with a budget":               {of("batch/v1", "Job"), covered},
			"a Ray worker":                      {ray, gpu, always},
			"an MPIJob":                         {of("kubeflow.org/v2beta1", "MPIJob"), gpu},
			"an Argo workflow":                  {of("argoproj.io/v1alpha1", "Workflow")},
			"Soperator":                         {of("apps.kruise.io/v1beta1", "StatefulSet"), gpu, always},
			"a StatefulSet with a claim":        {set, claim, always},
			"no controller":                     {unmanaged, gpu},
			"no controller, but a budget":       {unmanaged, always, covered},
			"a budget in another namespace":     {ray, always, covered, elsewhere},
			"a busy Slinky worker and a budget": {slinky, always, covered, busy},
		},
		false: {
			"a ReplicaSet with a GPU":    {gpu},
			"a DaemonSet":                {ofDaemonSet},
			"a static pod":               {unmanaged, static},
			"a database":                 {set, always},
			"a LeaderWorkerSet's budget": {set, gpu, always, covered},
			"Ray Serve with a budget":    {ray, gpu, always, covered},
			"an idle Slinky worker":      {slinky, gpu, always},
			"a Job that has ended":       {of("batch/v1", "Job"), func(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded }},
		},
	} {
		for name, changes := range cases {
			if p := pod("a", changes...); IsJob(&p, UnnamedJobs(), budgets) != want {
				t.Errorf("%s: want IsJob to be %t", name, want)
			}
		}
	}
}

func TestProtected(t *testing.T) {
	unlabelled := func(p *corev1.Pod) { p.Labels = nil }
	pods := []corev1.Pod{pod("named", ofDaemonSet), pod("service", unlabelled), pod("unnamed", unlabelled, unmanaged)}
	var got []string
	for _, job := range Protected(pods, BudgetsIn(nil), labels.SelectorFromSet(labels.Set{"app": "web"}), UnnamedJobs()) {
		got = append(got, fmt.Sprint(job.Name, " ", job.Message == NoSelectorMessage))
	}
	if fmt.Sprint(got) != "[named false unnamed true]" {
		t.Error(got)
	}
	if got := Protected(pods, BudgetsIn(nil)); got != nil {
		t.Errorf("got %v without a selector", got)
	}
}
