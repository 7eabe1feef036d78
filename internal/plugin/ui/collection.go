package ui

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

const (
	// retryInterval is the time until a failed read is repeated, and refusalInterval the time until a refused one is.
	retryInterval   = time.Second
	refusalInterval = 10 * time.Second
)

var (
	errUnread     = errors.New("the first list has not arrived")
	errWatchEnded = errors.New("the API server has ended a watch, and the command reads the cluster again")
)

// collection is a copy of the objects of one kind. It lists them, and then follows a watch. Unlike an informer, it reports whether the
// copy is current, and resumes no watch after a failure: the API server accepts a watch from an old version, and only then rejects it.
type collection struct {
	cache.Store
	api     client.WithWatch
	list    client.ObjectList
	options []client.ListOption
	changed func()
	failure feed[error]
}

// watchCollection follows the objects of the list's kind until ctx is done. It calls changed after each change of the
// objects or of err.
func watchCollection(ctx context.Context, api client.WithWatch, list client.ObjectList, changed func(), options ...client.ListOption) *collection {
	c := &collection{Store: cache.NewStore(cache.MetaNamespaceKeyFunc), api: api, list: list, options: options, changed: changed}
	c.failure.publish(errUnread)
	go func() {
		for rest := time.Duration(0); sleep(ctx, rest); {
			err := c.listAndWatch(ctx)
			c.report(err)
			rest = retryInterval
			if isRefusal(err) {
				rest = refusalInterval
			}
		}
	}()
	return c
}

// listAndWatch keeps the copy current, and returns why it no longer is.
func (c *collection) listAndWatch(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	_ = cache.NewReflectorWithOptions(listThenWatch{&cache.ListWatch{ // fail has its errors
		ListWithContextFunc: func(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
			into, options := c.request(metav1.ListOptions{}) // with the reflector's options, a cache may answer with old objects
			err := c.api.List(ctx, into, options...)
			if err != nil {
				fail(err)
			}
			return into, err
		},
		WatchFuncWithContext: func(ctx context.Context, raw metav1.ListOptions) (watch.Interface, error) {
			kind, options := c.request(raw)
			w, err := c.api.Watch(ctx, kind, options...)
			if err != nil {
				fail(err)
				return nil, err
			}
			c.report(nil)
			return w, nil
		},
	}}, nil, c, cache.ReflectorOptions{}).ListAndWatchWithContext(ctx)
	return cmp.Or(context.Cause(ctx), errWatchEnded)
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
	c.changed()
}

// err returns why the copy is not current, or nil.
func (c *collection) err() error {
	err, _ := c.failure.latest()
	return err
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

// trim drops the fields that make up most of a Node, and the GPUs of a load test. The page does not use them.
func trim(object any) {
	object.(client.Object).SetManagedFields(nil)
	if node, ok := object.(*corev1.Node); ok {
		node.Status.Images = nil
	}
	if host, ok := object.(*fettlev1alpha1.Host); ok && host.Status.GPUTest != nil {
		host.Status.GPUTest.Last = host.Status.GPUTest.Last.Summary()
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
