package fleet

import (
	"context"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// ListBudgets reads all PodDisruptionBudgets. With an error, the result has none.
func ListBudgets(ctx context.Context, c client.Reader) (eviction.Budgets, error) {
	var all policyv1.PodDisruptionBudgetList
	if err := c.List(ctx, &all); err != nil {
		return eviction.BudgetsIn(nil), fmt.Errorf("list PodDisruptionBudgets: %w", err)
	}
	return eviction.BudgetsIn(all.Items), nil
}

// ListJobs returns the jobs that a selector protects on a node, or on all nodes if node is empty.
func ListJobs(ctx context.Context, c client.Reader, selector labels.Selector, node string) (view.Jobs, error) {
	active := view.ActivePods
	if node != "" {
		active += "," + fields.OneTermEqualSelector("spec.nodeName", node).String()
	}
	pods := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		page := &corev1.PodList{}
		return page, c.List(ctx, page, &client.ListOptions{LabelSelector: selector, Limit: o.Limit, Continue: o.Continue, Raw: &o})
	})
	var unread error
	all := sync.OnceValue(func() (budgets eviction.Budgets) {
		budgets, unread = ListBudgets(ctx, c)
		return budgets
	})
	budgets := func(namespace string) []policyv1.PodDisruptionBudget { return all()(namespace) }
	jobs := view.Jobs{ByNode: map[string][]string{}}
	if err := pods.EachListItem(ctx, metav1.ListOptions{FieldSelector: active}, func(item runtime.Object) error {
		if pod := item.(*corev1.Pod); eviction.IsJob(pod, selector, budgets) {
			jobs.ByNode[pod.Spec.NodeName] = append(jobs.ByNode[pod.Spec.NodeName], QualifiedName(pod))
		}
		return nil
	}); err != nil {
		return jobs, fmt.Errorf("list Pods: %w", err)
	}
	for _, names := range jobs.ByNode {
		slices.Sort(names)
	}
	return jobs, unread
}
