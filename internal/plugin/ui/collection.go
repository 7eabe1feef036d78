package ui

import (
	"cmp"
	"context"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// collection is a copy of the objects of one kind. It lists them once, and then follows a watch. Unlike an informer, it
// reports whether the copy is current.
type collection struct {
	cache.Store
	api     client.WithWatch
	list    client.ObjectList
	options []client.ListOption
	changed func()

	// settled is closed when the first watch has started, or a request has failed.
	settled chan struct{}
	settle  sync.Once
	failure feed[error]
}

// watchCollection follows the objects of the list's kind until ctx is done. It calls changed after each change of the
// objects or of err.
func watchCollection(ctx context.Context, api client.WithWatch, list client.ObjectList, changed func(), options ...client.ListOption) *collection {
	c := &collection{Store: cache.NewStore(cache.MetaNamespaceKeyFunc), api: api, list: list, options: options, changed: changed, settled: make(chan struct{})}
	go cache.NewReflectorWithOptions(listThenWatch{&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, raw metav1.ListOptions) (runtime.Object, error) {
			into, options := c.request(raw)
			err := c.api.List(ctx, into, options...)
			if err != nil {
				c.report(err)
			}
			return into, err
		},
		WatchFuncWithContext: func(ctx context.Context, raw metav1.ListOptions) (watch.Interface, error) {
			kind, options := c.request(raw)
			w, err := c.api.Watch(ctx, kind, options...)
			c.report(err)
			return w, err
		},
	}}, nil, c, cache.ReflectorOptions{}).RunWithContext(ctx)
	return c
}

// listThenWatch turns off streaming lists, so that the store is complete when a watch starts, and so that a server without
// them causes no error.
type listThenWatch struct{ *cache.ListWatch }

// IsWatchListSemanticsUnSupported is called by the reflector.
func (listThenWatch) IsWatchListSemanticsUnSupported() bool { return true }

func (c *collection) request(raw metav1.ListOptions) (client.ObjectList, []client.ListOption) {
	return c.list.DeepCopyObject().(client.ObjectList), append([]client.ListOption{&client.ListOptions{Raw: &raw}}, c.options...)
}

func (c *collection) report(err error) {
	c.failure.publish(err)
	c.settle.Do(func() { close(c.settled) })
	c.changed()
}

// err returns why the copy is not current, or nil.
func (c *collection) err() error {
	err, _ := c.failure.latest()
	return err
}

// await waits until the collection has its objects or an error, or until ctx is done.
func (c *collection) await(ctx context.Context) {
	select {
	case <-c.settled:
	case <-ctx.Done():
	}
}

// Add is called by the reflector, as are Update, Delete and Replace.
func (c *collection) Add(object any) error { return c.Update(object) }

func (c *collection) Update(object any) error {
	defer c.changed()
	trim(object)
	return c.Store.Update(object)
}

func (c *collection) Delete(object any) error {
	defer c.changed()
	return c.Store.Delete(object)
}

func (c *collection) Replace(objects []any, resourceVersion string) error {
	defer c.changed()
	for _, object := range objects {
		trim(object)
	}
	return c.Store.Replace(objects, resourceVersion)
}

// trim drops the fields that make up most of a Node, and that the page does not use.
func trim(object any) {
	object.(client.Object).SetManagedFields(nil)
	if node, ok := object.(*corev1.Node); ok {
		node.Status.Images = nil
	}
}

// items returns shallow copies of the objects, sorted by name.
func items[T any](c *collection) []T {
	objects := c.List()
	slices.SortFunc(objects, func(a, b any) int { return cmp.Compare(a.(client.Object).GetName(), b.(client.Object).GetName()) })
	copies := make([]T, len(objects))
	for i, object := range objects {
		copies[i] = *object.(*T)
	}
	return copies
}
