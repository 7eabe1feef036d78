// Package jobs watches protected pods while work waits for admission, so that idle nodes go first and a busy one takes no slot
// of a repair. The drain does not rely on it, and lists the pods of its node itself.
package jobs

import (
	"context"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// linger is how long an unused watch keeps running, because starting one lists the pods of the cluster.
const linger = 5 * time.Minute

// Watcher runs one watch for each selector in use. It is not safe for concurrent use.
type Watcher struct {
	Client client.WithWatch
	// Namespace holds Fettle's own pods.
	Namespace string
	// Wake is called when a result of Find has changed for a node that matters.
	Wake    func()
	watches map[string]*podWatch
	// matter is nil during a pass, when any node may come to matter.
	matter atomic.Pointer[map[string]bool]
}

// BeginPass must precede the calls of Find.
func (w *Watcher) BeginPass() { w.matter.Store(nil) }

// jobsChanged may be called by any goroutine. A pass costs time for every node, and jobs start and end all the time in a large fleet.
func (w *Watcher) jobsChanged(node string) {
	if matter := w.matter.Load(); matter == nil || (*matter)[node] {
		w.Wake()
	}
}

// Find returns the pods that match a selector. It starts their watch, which ends with the context.
func (w *Watcher) Find(ctx context.Context, selector labels.Selector) view.Jobs {
	if w.watches == nil {
		w.watches = map[string]*podWatch{}
	}
	key := eviction.Key(selector)
	if w.watches[key] == nil {
		w.watches[key] = startPodWatch(ctx, w, selector)
	}
	return w.watches[key].jobs()
}

// EndPass limits Wake to the nodes whose jobs matter, and stops the watches that Find has not needed for a while.
func (w *Watcher) EndPass(matter map[string]bool) {
	w.matter.Store(&matter)
	for key, watch := range w.watches {
		if time.Since(watch.used) > linger {
			watch.stop()
			delete(w.watches, key)
		}
	}
}
