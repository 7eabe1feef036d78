package drain

import (
	"context"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/serving"
)

// Withdraws reports whether the controller's pods on a node must stop serving the webhooks. It sends no request unless the node
// is going down.
func (d *Drainer) Withdraws(ctx context.Context, name string) (bool, error) {
	node := d.cachedNode(ctx, name)
	if node == nil || !nodemeta.IsGoingDown(node) {
		return false, nil
	}
	pods, err := d.Pods(ctx, name)
	if err != nil {
		return false, err
	}
	substitutes, err := d.substitutes(ctx, name)
	return serving.Withdraws(node, pods, substitutes), err
}

// remainingEndpoints returns the controller's pods that stay on a node, and are about to stop serving the webhooks.
func (d *Drainer) remainingEndpoints(ctx context.Context, name string, pods []corev1.Pod) ([]eviction.Remaining, error) {
	var remaining []eviction.Remaining
	for i := range pods {
		pod := &pods[i]
		if serving.IsEndpoint(pod) && serving.IsReady(pod) {
			remaining = append(remaining, eviction.RemainingPod(pod, eviction.Terminating, "stays on the node; waiting until it stops serving the webhooks"))
		}
	}
	if len(remaining) == 0 {
		return nil, nil
	}
	substitutes, err := d.substitutes(ctx, name)
	if node := d.cachedNode(ctx, name); node == nil || !serving.DelaysDrain(node, substitutes, d.waited(name)) {
		return nil, err
	}
	return remaining, nil
}

// waited returns how long the drain of a node has waited for the controller's pods. An old wait belongs to an earlier drain.
func (d *Drainer) waited(node string) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(d.waits, func(_ string, w wait) bool { return now.Sub(w.last) > serving.MaxWait })
	w := d.waits[node]
	if w.first.IsZero() {
		w.first = now
	}
	w.last = now
	d.waits[node] = w
	return now.Sub(w.first)
}

// wait has the times of the first and the last step in which a drain waited for the controller's pods.
type wait struct{ first, last time.Time }

func (d *Drainer) substitutes(ctx context.Context, node string) ([]*corev1.Pod, error) {
	var pods corev1.PodList
	if err := d.Live.List(ctx, &pods, client.InNamespace(fettlev1alpha1.InstallNamespace), client.MatchingLabelsSelector{Selector: serving.Selector}); err != nil {
		return nil, fmt.Errorf("list the pods of the controller: %w", err)
	}
	return serving.Substitutes(node, pods.Items, func(name string) *corev1.Node { return d.cachedNode(ctx, name) }), nil
}

// cachedNode returns nil if the cache does not have the node.
func (d *Drainer) cachedNode(ctx context.Context, name string) *corev1.Node {
	node := &corev1.Node{}
	if d.Cache.Get(ctx, client.ObjectKey{Name: name}, node) != nil {
		return nil
	}
	return node
}
