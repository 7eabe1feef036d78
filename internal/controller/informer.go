package controller

import (
	"context"
	"reflect"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/fettle-dev/fettle/internal/controller/paging"
)

// trimmingInformer transforms each object once, when it arrives, and keeps the cached object if that is equal. A list then needs
// little more memory than the cache. An ordinary informer holds a second copy of all objects while it lists. If the API server cannot
// stream lists, that copy is not even trimmed.
type trimmingInformer struct {
	toolscache.SharedIndexInformer
	source    toolscache.ListerWatcherWithContext
	transform toolscache.TransformFunc
}

func newTrimmingInformer(source toolscache.ListerWatcher, kind runtime.Object, resync time.Duration, indexers toolscache.Indexers) *trimmingInformer {
	i := &trimmingInformer{source: toolscache.ToListerWatcherWithContext(source)}
	trimmed := &toolscache.ListWatch{ListWithContextFunc: i.list, WatchFuncWithContext: i.watch}
	i.SharedIndexInformer = toolscache.NewSharedIndexInformer(trimmed, kind, resync, indexers)
	return i
}

// SetTransform implements toolscache.SharedInformer. It must be called before the informer runs.
func (i *trimmingInformer) SetTransform(transform toolscache.TransformFunc) error {
	i.transform = transform
	return nil
}

// trim returns the object to cache for one that a list or a watch has returned. If the transform fails, that is the whole object.
func (i *trimmingInformer) trim(o runtime.Object) runtime.Object {
	if i.transform != nil {
		if trimmed, err := i.transform(o); err == nil {
			o = trimmed.(runtime.Object)
		}
	}
	// An equal resource version is not enough after a restore of etcd.
	if cached, _, _ := i.GetStore().Get(o); reflect.DeepEqual(cached, o) {
		return cached.(runtime.Object)
	}
	return o
}

// list returns the latest objects. It requests no resource version, because the API server ignores the page size with "0".
func (i *trimmingInformer) list(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
	all := &internalversion.List{}
	for options := (metav1.ListOptions{Limit: paging.Size}); ; {
		page, err := i.source.ListWithContext(ctx, options)
		if err != nil {
			return nil, err
		}
		items, err := apimeta.ExtractListWithAlloc(page)
		if err != nil {
			return nil, err
		}
		for _, item := range items {
			all.Items = append(all.Items, i.trim(item))
		}
		position := page.(metav1.ListInterface)
		all.ResourceVersion = position.GetResourceVersion()
		if options.Continue = position.GetContinue(); options.Continue == "" {
			return all, nil
		}
	}
}

// watch does not use watch.Filter, whose goroutine can block forever after Stop.
func (i *trimmingInformer) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	source, err := i.source.WatchWithContext(ctx, options)
	if err != nil {
		return nil, err
	}
	events := make(chan watch.Event)
	proxy := watch.NewProxyWatcher(events)
	go func() {
		<-proxy.StopChan()
		source.Stop()
	}()
	go func() {
		defer close(events)
		defer proxy.Stop()
		for event := range source.ResultChan() {
			if event.Type != watch.Bookmark && event.Type != watch.Error {
				event.Object = i.trim(event.Object)
			}
			select {
			case events <- event:
			case <-proxy.StopChan():
				return
			}
		}
	}()
	return proxy, nil
}
