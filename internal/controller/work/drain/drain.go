package drain

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

const (
	// maxConcurrentEvictions limits the evictions in flight. They run concurrently because a webhook can make each one
	// slow.
	maxConcurrentEvictions = 8
	// shutdownWait is how long a shutdown waits for an eviction in flight. It is less than the 30 seconds that the manager and the
	// kubelet allow.
	shutdownWait = 20 * time.Second
	// allEvictions is the size of Drainer.inFlight.
	allEvictions = math.MaxInt32
)

// Drainer drains nodes. Create it with New.
type Drainer struct {
	// Live reads directly from the API server, so that a pod that was bound just before the cordon is not missed.
	Live client.Reader
	// Cache holds the Nodes, and the VolumeAttachments (see TrimVolume). A cluster can have very many, and only a few belong to the
	// node.
	Cache client.Reader
	// Client evicts and deletes pods.
	Client client.Client

	// inFlight counts the evictions on all nodes. That of one of Fettle's own pods takes all of it, and so overlaps no other.
	inFlight *semaphore.Weighted

	mu    sync.Mutex
	waits map[string]wait // by node
}

// Hooks connect a drain to its work. They must be safe for concurrent use.
type Hooks struct {
	// MayEvict is called before each eviction, because slow webhooks can make a step take long.
	MayEvict func() bool
	// Evicted is called for each pod that the drain has caused to terminate. It may be nil.
	Evicted func(*corev1.Pod)
}

// New returns a Drainer with the given Live, Cache and Client.
func New(live, cache client.Reader, c client.Client) *Drainer {
	return &Drainer{Live: live, Cache: cache, Client: c, inFlight: semaphore.NewWeighted(allEvictions), waits: map[string]wait{}}
}

// Pods lists the pods of a node.
func (d *Drainer) Pods(ctx context.Context, node string) ([]corev1.Pod, error) {
	var pods corev1.PodList
	if err := d.Live.List(ctx, &pods, client.MatchingFields{"spec.nodeName": node}); err != nil {
		return nil, fmt.Errorf("list pods on node %s: %w", node, err)
	}
	return pods.Items, nil
}

// Plan classifies the pods of a node. It reads the other nodes if the result depends on them.
func (d *Drainer) Plan(ctx context.Context, node string, c eviction.Config, pods []corev1.Pod) (eviction.Plan, error) {
	if !c.NeedsOtherNodes(pods) {
		return c.Plan(pods), nil
	}
	var nodes corev1.NodeList
	if err := d.Cache.List(ctx, &nodes, client.UnsafeDisableDeepCopy); err != nil {
		return eviction.Plan{}, fmt.Errorf("list nodes for the drain of node %s: %w", node, err)
	}
	for i := range nodes.Items {
		if n := &nodes.Items[i]; n.Name != node && !faults.IsUnavailable(n) {
			c.State.OtherNodes = append(c.State.OtherNodes, n)
		}
	}
	return c.Plan(pods), nil
}

// Step evicts the pods that can be evicted now and returns what remains. Call it until nothing remains: first pods,
// then their volumes, which it only waits for. pods is a new result of Pods. An error means that the volumes could not be read.
// Failures for individual pods are reported in Progress.
func (d *Drainer) Step(ctx context.Context, node string, pods []corev1.Pod, c eviction.Config, hooks Hooks) (eviction.Progress, error) {
	todo, err := d.Plan(ctx, node, c, pods)
	if err != nil {
		return eviction.Progress{}, err
	}
	progress := eviction.Progress{Remaining: todo.Remaining, Left: todo.Left}
	progress.Remaining = append(progress.Remaining, d.Evict(ctx, todo, c, hooks)...)
	if len(progress.Remaining) == 0 {
		if progress.Remaining, err = d.remainingVolumes(ctx, node, todo.Skipped); err != nil {
			return eviction.Progress{}, err
		}
	}
	if len(progress.Remaining) == 0 {
		if progress.Remaining, err = d.remainingEndpoints(ctx, node, pods); err != nil {
			return eviction.Progress{}, err
		}
	}
	progress.Sort()
	return progress, ctx.Err()
}

// Evict runs the evictions of a plan. It returns, for each of plan.Evict, why it still exists.
func (d *Drainer) Evict(ctx context.Context, plan eviction.Plan, c eviction.Config, hooks Hooks) []eviction.Remaining {
	d.evictAll(ctx, plan.Move, c, hooks)
	return d.evictAll(ctx, plan.Evict, c, hooks)
}

// evictAll evicts pods and returns, for each one, why it still exists.
func (d *Drainer) evictAll(ctx context.Context, pods []*corev1.Pod, c eviction.Config, hooks Hooks) []eviction.Remaining {
	all := make([]eviction.Remaining, len(pods))
	slots := make(chan struct{}, maxConcurrentEvictions)
	var working sync.WaitGroup
	for i, pod := range pods {
		working.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			all[i] = d.evictInTurn(ctx, pod, c, hooks)
		})
	}
	working.Wait()
	return all
}

// evictInTurn evicts a pod once that cannot interrupt another eviction, unless evictions are suspended by then.
func (d *Drainer) evictInTurn(ctx context.Context, pod *corev1.Pod, c eviction.Config, hooks Hooks) eviction.Remaining {
	held := eviction.RemainingPod(pod, eviction.Held, "evictions are suspended")
	weight := int64(1)
	if c.IsOwn(pod) {
		weight = allEvictions
		c.GracePeriod = nil // the leader needs its own to finish the evictions that start before it is told to stop
	}
	if d.inFlight.Acquire(ctx, weight) != nil {
		return held
	}
	defer d.inFlight.Release(weight)
	if !hooks.MayEvict() {
		return held
	}
	request, cancel := outlast(ctx, shutdownWait)
	defer cancel()
	return d.evict(request, pod, c, hooks)
}

// outlast returns a context that ends some time after ctx. The API server charges the PodDisruptionBudget before it deletes the
// pod. If the request is cancelled in between, the pod stays and the budget blocks evictions for two minutes.
func outlast(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		backoff.Sleep(later, by)
		cancel()
	})
	return later, func() {
		stop()
		cancel()
	}
}

// evict evicts or deletes one pod. The UID precondition protects a replacement pod with the same name.
func (d *Drainer) evict(ctx context.Context, pod *corev1.Pod, c eviction.Config, hooks Hooks) eviction.Remaining {
	options := client.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &pod.UID}}
	if c.GracePeriod != nil {
		options.GracePeriodSeconds = new(int64(c.GracePeriod.Seconds()))
	}
	var err error
	if c.DisableEviction {
		err = d.Client.Delete(ctx, pod, &options)
	} else {
		err = d.Client.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{DeleteOptions: options.AsDeleteOptions()})
	}
	if err == nil && pod.DeletionTimestamp == nil && hooks.Evicted != nil {
		hooks.Evicted(pod)
	}
	switch {
	case err == nil, apierrors.IsNotFound(err), apierrors.IsConflict(err): // already gone or replaced; the next step checks again
		return c.TerminatingPod(pod)
	case apierrors.IsTooManyRequests(err):
		return d.explainBudget(ctx, pod)
	case apierrors.IsInternalError(err) && !c.DisableEviction:
		if budgets, unread := d.matchingBudgets(ctx, pod); unread == nil && len(budgets) > 1 {
			return eviction.BlockedBy(pod, budgets)
		}
	}
	return eviction.RemainingPod(pod, eviction.EvictionRefused, err.Error())
}

// explainBudget reports which PodDisruptionBudget blocks a pod, and whether it can ever allow the eviction.
func (d *Drainer) explainBudget(ctx context.Context, pod *corev1.Pod) eviction.Remaining {
	budgets, err := d.matchingBudgets(ctx, pod)
	if err != nil || len(budgets) == 0 { // the API server also returns 429 when it is overloaded
		return eviction.RemainingPod(pod, eviction.PodDisruptionBudget, "eviction rejected, probably by a PodDisruptionBudget or an overloaded API server; retrying")
	}
	return eviction.BlockedBy(pod, budgets)
}

// matchingBudgets returns the PodDisruptionBudgets that select a pod.
func (d *Drainer) matchingBudgets(ctx context.Context, pod *corev1.Pod) ([]*policyv1.PodDisruptionBudget, error) {
	var all policyv1.PodDisruptionBudgetList
	if err := d.Live.List(ctx, &all, client.InNamespace(pod.Namespace)); err != nil {
		return nil, err
	}
	return eviction.BudgetsOf(pod, all.Items), nil
}
