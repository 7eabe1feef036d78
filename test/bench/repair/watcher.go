package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// watcher observes the cluster through the API only. It is safe for concurrent use.
type watcher struct {
	mu    sync.Mutex
	start time.Time
	// reported has the Hosts whose agents have reported.
	reported map[string]bool
	// cordoned has the nodes that were cordoned since start, and back the time at which each was uncordoned.
	cordoned map[string]bool
	back     map[string]time.Duration
	// maintenance is a finished Maintenance, and work a HostWork with a finished step. The bare loop copies them.
	maintenance *fettlev1alpha1.Maintenance
	work        *fettlev1alpha1.HostWork
}

// watch starts informers that run until ctx is done.
func watch(ctx context.Context, config *rest.Config, scheme *runtime.Scheme) (*watcher, error) {
	w := &watcher{reported: map[string]bool{}}
	w.restart()
	all, err := cache.New(config, cache.Options{Scheme: scheme})
	if err != nil {
		return nil, err
	}
	for _, kind := range []client.Object{&corev1.Node{}, &fettlev1alpha1.Host{}, &fettlev1alpha1.HostWork{}, &fettlev1alpha1.Maintenance{}} {
		informer, err := all.GetInformer(ctx, kind)
		if err == nil {
			_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: w.observe, UpdateFunc: func(_, o any) { w.observe(o) }})
		}
		if err != nil {
			return nil, err
		}
	}
	go func() { _ = all.Start(ctx) }() // stops when ctx is done
	all.WaitForCacheSync(ctx)
	return w, ctx.Err()
}

func (w *watcher) observe(object any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch o := object.(type) {
	case *corev1.Node:
		if _, done := w.back[o.Name]; !done && w.cordoned[o.Name] && !o.Spec.Unschedulable {
			w.back[o.Name] = time.Since(w.start)
		}
		w.cordoned[o.Name] = o.Spec.Unschedulable
	case *fettlev1alpha1.Host:
		if o.Status.Agent != nil {
			w.reported[o.Name] = true
		}
	case *fettlev1alpha1.HostWork:
		if len(o.Spec.Work) > 0 && len(o.Status.Work) > 0 && o.Status.Work[0].Interrupt != nil {
			w.work = o
		}
	case *fettlev1alpha1.Maintenance:
		if o.Finished() {
			w.maintenance = o
		}
	}
}

// restart begins a measurement.
func (w *watcher) restart() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.start, w.cordoned, w.back = time.Now(), map[string]bool{}, map[string]time.Duration{}
}

// unreported describes the agents that have not reported yet, or returns "".
func (w *watcher) unreported(nodes int) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return lacking(len(w.reported), nodes, "agents have reported")
}

// unfinished describes the nodes that are not back in service yet, or returns "".
func (w *watcher) unfinished(faults int) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return lacking(len(w.back), faults, "nodes are back in service")
}

func lacking(count, want int, what string) string {
	if count >= want {
		return ""
	}
	return fmt.Sprintf("%d of %d %s", count, want, what)
}

func (w *watcher) times() []time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Values(w.back))
}

func (w *watcher) templates() (*fettlev1alpha1.Maintenance, *fettlev1alpha1.HostWork) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.maintenance, w.work
}
