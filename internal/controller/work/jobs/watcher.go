// Package jobs watches protected pods while work waits for admission, so that idle nodes go first and a busy one takes no slot
// of a repair. The drain does not rely on it, and lists the pods of its node itself.
package jobs

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/view"
)

// linger is how long an unused watch keeps running, because starting one lists the pods of the cluster.
const linger = 5 * time.Minute

// Watcher runs one watch for each selector in use. It is not safe for concurrent use.
type Watcher struct {
	Client client.WithWatch
	// Namespace holds Fettle's own pods.
	Namespace string
	// Wake is called when a result of Find has changed.
	Wake    func()
	watches map[string]*podWatch
}

// Find returns the pods that match a selector. It starts their watch, which ends with the context.
func (w *Watcher) Find(ctx context.Context, selector labels.Selector) view.Jobs {
	if w.watches == nil {
		w.watches = map[string]*podWatch{}
	}
	key := selector.String()
	if w.watches[key] == nil {
		w.watches[key] = startPodWatch(ctx, w.Client, selector, w.Namespace, w.Wake)
	}
	return w.watches[key].jobs()
}

// StopUnused stops the watches that Find has not needed for a while.
func (w *Watcher) StopUnused() {
	for key, watch := range w.watches {
		if time.Since(watch.used) > linger {
			watch.stop()
			delete(w.watches, key)
		}
	}
}
