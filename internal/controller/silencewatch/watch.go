// Package silencewatch follows the Silences for the node reconciler, which copies them to the Hosts. Agents already watch their
// Host, so they need no further watch or permission.
package silencewatch

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/controller/hosts"
	"github.com/fettle-dev/fettle/internal/decide/silences"
)

const (
	retryInterval = 5 * time.Second
	pruneInterval = time.Hour
)

// Watch is a manager.Runnable. Set all exported fields before it starts.
type Watch struct {
	Cache  cache.Cache
	Client client.Client
	// Enqueue is called for each node whose silences may have changed.
	Enqueue func(node string)
	Log     logr.Logger

	current atomic.Pointer[[]silences.Compiled]
}

// For returns silences.For. known is false until the Silences have been read, and for a nil Watch.
func (w *Watch) For(node *corev1.Node, now time.Time) (_ []fettlev1alpha1.SilencedFault, known bool) {
	if w == nil || w.current.Load() == nil {
		return nil, false
	}
	return silences.For(*w.current.Load(), node, now), true
}

// Start follows the Silences until ctx is done.
func (w *Watch) Start(ctx context.Context) error {
	changed := make(chan struct{}, 1)
	if !w.retry(ctx, func() error { return w.subscribe(ctx, changed) }) {
		return nil
	}
	prune := time.NewTicker(pruneInterval)
	defer prune.Stop()
	notify(changed)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
			w.retry(ctx, func() error { return w.reload(ctx) })
		case <-prune.C:
			w.prune(ctx)
		}
	}
}

// retry returns false if ctx is done before try succeeds.
func (w *Watch) retry(ctx context.Context, try func() error) bool {
	for first := true; ; first = false {
		err := try()
		if err == nil {
			return true
		}
		if first && ctx.Err() == nil {
			w.Log.Error(err, "cannot read Silences, retrying")
		}
		if !backoff.Sleep(ctx, retryInterval) {
			return false
		}
	}
}

func notify(changed chan<- struct{}) {
	select {
	case changed <- struct{}{}:
	default:
	}
}

func (w *Watch) subscribe(ctx context.Context, changed chan<- struct{}) error {
	informer, err := w.Cache.GetInformer(ctx, &fettlev1alpha1.Silence{})
	if err != nil {
		return fmt.Errorf("watch Silences: %w", err)
	}
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc:    func(any) { notify(changed) },
		UpdateFunc: func(_, _ any) { notify(changed) },
		DeleteFunc: func(any) { notify(changed) },
	})
	return err
}

// reload reads the Silences, and enqueues the nodes whose Hosts differ from them.
func (w *Watch) reload(ctx context.Context) error {
	var list fettlev1alpha1.SilenceList
	if err := w.Cache.List(ctx, &list); err != nil {
		return err
	}
	var all []silences.Compiled
	for i := range list.Items {
		all = append(all, silences.Compile(&list.Items[i]))
	}
	isFirst := w.current.Swap(&all) == nil
	var nodes corev1.NodeList
	if err := w.Cache.List(ctx, &nodes); err != nil {
		return err
	}
	for i := range nodes.Items {
		node := &nodes.Items[i]
		var host fettlev1alpha1.Host
		if err := w.Cache.Get(ctx, client.ObjectKey{Name: node.Name}, &host); client.IgnoreNotFound(err) != nil {
			return err
		}
		// A Host that already has its silences still needs a reconcile to schedule their end.
		if len(host.Spec.Silences) > 0 && isFirst || !hosts.HasSilences(&host, silences.For(all, node, time.Now())) {
			w.Enqueue(node.Name)
		}
	}
	return nil
}

func (w *Watch) prune(ctx context.Context) {
	for _, s := range *w.current.Load() {
		if !silences.IsOutdated(s.Silence, time.Now()) {
			continue
		}
		unchanged := client.Preconditions{ResourceVersion: &s.ResourceVersion}
		if err := w.Client.Delete(ctx, s.DeepCopy(), unchanged); client.IgnoreNotFound(err) != nil && ctx.Err() == nil {
			w.Log.Error(err, "cannot delete an expired Silence, retrying", "silence", s.Name)
		}
	}
}
