package maintain

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// maxBusyNodes is the number of nodes whose protected pods a command names.
const maxBusyNodes = 10

// announceJobs prints the protected pods of the nodes, and what the request does about them. It rejects --when-idle if the
// FleetPolicy protects no pod, because every node would count as idle.
func (r *request) announceJobs(ctx context.Context, s *session.Session, c client.Client, nodes []string) error {
	var policy fettlev1alpha1.FleetPolicy
	err := client.IgnoreNotFound(c.Get(ctx, client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, &policy))
	selectors, invalid := eviction.FleetJobs(&policy.Spec).Parse()
	var jobs view.Jobs
	switch {
	case len(invalid) > 0:
		s.Warnf("every pod is protected until you correct the FleetPolicy: %v", invalid[0])
	case len(selectors) > 0:
		jobs, err = listJobs(ctx, c, selectors, nodes)
	case r.whenIdle && err != nil:
		return fmt.Errorf("read the FleetPolicy for --when-idle: %w", err)
	case r.whenIdle:
		return fmt.Errorf("--when-idle would wait for no pod; select your jobs in spec.protectedPods or spec.podNonInterruptLabels of the FleetPolicy: %s",
			fleet.EditFleetPolicy(&policy, s.Hints()))
	}
	if err != nil { // the controller protects them anyway
		s.Warnf("cannot show the protected pods: %v", err)
	}
	busy := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return len(jobs.ByNode[node]) == 0 })
	for _, node := range busy[:min(len(busy), maxBusyNodes)] {
		s.Warnf("node %s has protected pods: %s", node, jobs.Wait(node).Detail)
	}
	if len(busy) > 0 {
		s.Warnf("on %s, %s", fleet.Count(len(busy), "busy node"), r.effectOnJobs())
	}
	if len(busy) > 0 && (r.whenIdle || !r.urgent) { // repeating a selector would also reach the nodes that have finished
		s.Warnf("to evict them on a node that still waits, run: %s", s.Hints().Plugin(string(r.step.Action()), busy[0], "--reason="+r.reason, "--urgent"))
	}
	return nil
}

func (r *request) effectOnJobs() string {
	switch {
	case r.whenIdle:
		return "the request waits for the protected pods without a cordon"
	case r.urgent:
		return "--urgent evicts the protected pods unless a PodDisruptionBudget keeps them; to let them finish, add --when-idle"
	}
	return "the request waits for the protected pods with a cordon"
}

// listJobs returns the protected pods of the nodes, and possibly of others.
func listJobs(ctx context.Context, c client.Client, selectors []labels.Selector, nodes []string) (view.Jobs, error) {
	active := view.ActivePods
	if len(nodes) == 1 {
		active += "," + fields.OneTermEqualSelector("spec.nodeName", nodes[0]).String()
	}
	var each []view.Jobs
	for _, selector := range selectors {
		var pods corev1.PodList
		if err := c.List(ctx, &pods, &client.ListOptions{LabelSelector: selector, Raw: &metav1.ListOptions{FieldSelector: active}}); err != nil {
			return view.Jobs{}, fmt.Errorf("list Pods: %w", err)
		}
		jobs := view.Jobs{ByNode: map[string][]string{}}
		for i := range pods.Items {
			if pod := &pods.Items[i]; eviction.IsJob(pod, selector) {
				jobs.ByNode[pod.Spec.NodeName] = append(jobs.ByNode[pod.Spec.NodeName], pod.Namespace+"/"+pod.Name)
			}
		}
		each = append(each, jobs)
	}
	return view.MergeJobs(each), nil
}
