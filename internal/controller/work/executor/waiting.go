package executor

import (
	"context"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// A node that waits for pods follows them with a watch. The watch only shows that nothing has changed. Otherwise the
// executor lists the pods from the API server, and acts on that.

// otherNodesInterval is the time between reconciles while the fate of a pod depends on the other nodes. They make no request.
const otherNodesInterval = time.Minute

// WakeWaiting reconciles the nodes that wait for pods or parts. Call it after a change of anything else that they depend on.
func (e *Executor) WakeWaiting() { e.pods.WakeAll() }

// watchedPods returns the pods of the node as their watch shows them.
func (r *nodeReconciler) watchedPods(ctx context.Context) ([]corev1.Pod, error) {
	r.followsPods = true
	return r.executor.pods.Get(ctx, r.node.Name, r.node.Name)
}

// watchedBudgets returns the PodDisruptionBudgets as their watches show them. It is safe for concurrent use.
func (r *nodeReconciler) watchedBudgets(ctx context.Context) eviction.Budgets {
	return func(namespace string) []policyv1.PodDisruptionBudget {
		budgets, _ := r.executor.budgets.Get(ctx, namespace, r.node.Name) // without them, a pod counts as a job
		return budgets
	}
}

// requeueForPods schedules a reconcile for the changes of a drain that no event of the node or its pods announces.
func (r *nodeReconciler) requeueForPods(ctx context.Context, c eviction.Config, pods []corev1.Pod) {
	if c.State.NodeDead {
		return
	}
	if c.NeedsOtherNodes(pods) {
		r.requeueAfter(otherNodesInterval)
	}
	if c.State.Now.IsZero() { // a rollout passes no pod
		return
	}
	if dead, silent := r.health(ctx).DeadAt(); silent {
		r.requeueAfter(dead.Sub(r.now))
	}
	for i := range pods {
		if graceEnds := pods[i].DeletionTimestamp; graceEnds != nil { // the pod may come to count as stuck
			r.requeueAfter(max(graceEnds.Sub(r.now), drainRetry))
		}
	}
}

// refusals returns what the evictions of a plan would leave, and whether the watched budgets refuse all of them.
func (r *nodeReconciler) refusals(ctx context.Context, plan eviction.Plan, c eviction.Config) (left []eviction.Remaining, all bool) {
	for _, pod := range slices.Concat(plan.Evict, plan.Move) {
		budgets, err := r.executor.budgets.Get(ctx, pod.Namespace, r.node.Name)
		refusal, refused := eviction.Refusal(pod, budgets)
		if err != nil || !refused || c.DisableEviction {
			return nil, false
		}
		left = append(left, refusal)
	}
	return left[:len(plan.Evict)], true
}

// staysRefused reports whether the evictions of a plan would leave the same pods as the last ones, for the same reasons.
func (r *nodeReconciler) staysRefused(ctx context.Context, plan eviction.Plan, c eviction.Config, last []eviction.Remaining) bool {
	if len(last) < len(plan.Evict) {
		return false
	}
	left, all := r.refusals(ctx, plan, c)
	return all && !slices.ContainsFunc(left, func(pod eviction.Remaining) bool { return !slices.Contains(last, pod) })
}

// drainIsUnchanged reports whether drainStep would evict nothing and repeat its last result.
func (r *nodeReconciler) drainIsUnchanged(ctx context.Context, w source, last *admissionState, next planner.Step) bool {
	if next.RequeueAfter == 0 || next.Action == planner.DeleteSlice {
		return false
	}
	pods, err := r.watchedPods(ctx)
	if err != nil {
		return false // the step reports it
	}
	rules := r.drainRules(w)
	r.requeueForPods(ctx, rules.Eviction, pods)
	if !reflect.DeepEqual(r.awaitedJobs(ctx, w, pods, next), last.protected) {
		return false
	}
	if last.protected.Left > 0 || next.Action == planner.ListProtected {
		return last.drain == nil
	}
	plan, err := r.executor.drainer.Plan(ctx, r.node.Name, rules.Eviction, pods)
	left, refused := r.refusals(ctx, plan, rules.Eviction)
	progress := eviction.Progress{Remaining: append(left, plan.Remaining...)}
	progress.Sort()
	return err == nil && refused && !progress.Drained() && reflect.DeepEqual(progressOfDrain(progress), last.drain)
}
