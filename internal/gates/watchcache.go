package gates

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// Backoff between attempts to list and watch.
const initialBackoff, maxBackoff = time.Second, 15 * time.Second

// errorGracePeriod is how long the API server may return errors before the cached state becomes invalid. A restarting
// API server briefly rejects requests that it normally allows.
const errorGracePeriod = 30 * time.Second

// initialSyncTimeout is how long the first list may take before the objects count as unreadable. It applies both to
// missing responses and to errors, because an early error is no evidence about the object. It does not apply after the
// first successful list.
const initialSyncTimeout = 30 * time.Second

// errUnusable marks errors where the API server responds, but the object cannot be watched.
var errUnusable = errors.New("")

// watchCache keeps one selection of objects up to date, converted to the form that verdicts need. It runs a reflector
// and acts as its store.
type watchCache[V any] struct {
	// listWatcher returns the source to list and watch.
	listWatcher func(context.Context) (cache.ListerWatcher, error)
	// convert returns the value to cache for an object. If ok is false, the object is ignored.
	convert func(metav1.Object) (kept V, ok bool)
	equal   func(a, b V) bool
	// onChange is called for each changed object, with the gate's lock held. Nil means that the object does not exist.
	onChange func(name string, was, is *V)
	gate     *gateBase
	log      logr.Logger

	// Guarded by the gate's lock.
	items map[string]V
	syncState
	failingSince time.Time
	// timedOut is true once initialSyncTimeout has passed. lastError is the last error before that.
	timedOut  bool
	lastError string
}

// syncState is the sync status of a watchCache.
type syncState struct {
	// synced is true once a list has succeeded.
	synced bool
	// failure explains why the cached items are invalid. It is empty if they are valid.
	failure string
}

func (s syncState) settled() bool { return s.synced || s.failure != "" }

// run lists and watches until ctx is canceled.
func (f *watchCache[V]) run(ctx context.Context) {
	timeout := time.AfterFunc(initialSyncTimeout, f.onSyncTimeout)
	defer timeout.Stop()
	delays := newBackoff()
	for ctx.Err() == nil {
		start := time.Now()
		from, err := f.listWatcher(ctx)
		if err == nil {
			err = f.listAndWatch(ctx, from)
		}
		f.recordError(ctx, err)
		if time.Since(start) > maxBackoff {
			delays = newBackoff()
		}
		backoff.Sleep(ctx, delays.Step())
	}
}

// onSyncTimeout marks the objects as unreadable if no list has succeeded yet. A later successful list clears that.
func (f *watchCache[V]) onSyncTimeout() {
	f.gate.update(func() {
		f.timedOut = true
		if f.settled() {
			return
		}
		if f.failure = f.lastError; f.failure == "" {
			f.failure = fmt.Sprintf("the API server has not responded for %s", initialSyncTimeout)
		}
		f.gate.changes.everyNode = true
	})
}

// listAndWatch runs the reflector until ctx is canceled or the resource no longer exists.
func (f *watchCache[V]) listAndWatch(ctx context.Context, from cache.ListerWatcher) error {
	reflector := cache.NewReflectorWithOptions(f.interceptErrors(from), nil, f, cache.ReflectorOptions{Logger: &f.log})
	delays := newBackoff()
	for ctx.Err() == nil {
		start := time.Now()
		err := reflector.ListAndWatchWithContext(ctx)
		if apierrors.IsNotFound(err) {
			return err
		}
		f.recordError(ctx, err)
		if time.Since(start) > maxBackoff {
			delays = newBackoff()
		}
		backoff.Sleep(ctx, delays.Step())
	}
	return nil
}

// interceptErrors exposes the two errors that a reflector retries silently: connection refused and too many requests.
// The API server returns the latter for as long as it cannot read a kind.
func (f *watchCache[V]) interceptErrors(from cache.ListerWatcher) cache.ListerWatcher {
	inner := cache.ToListerWatcherWithContext(from)
	return &cache.ListWatch{
		ListWithContextFunc: inner.ListWithContext,
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			w, err := inner.WatchWithContext(ctx, o)
			switch {
			case apierrors.IsTooManyRequests(err):
				return nil, fmt.Errorf("%w%s", errUnusable, err.Error())
			case utilnet.IsConnectionRefused(err):
				f.recordError(ctx, err)
			}
			return w, err
		},
	}
}

func newBackoff() wait.Backoff {
	return wait.Backoff{Duration: initialBackoff, Factor: 2, Jitter: 0.2, Steps: 30, Cap: maxBackoff}
}

// recordError handles an error, if there is one. Objects that were never read become unreadable after
// initialSyncTimeout. Cached objects stay valid for errorGracePeriod, or indefinitely while the API server is
// unreachable.
func (f *watchCache[V]) recordError(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	f.gate.update(func() {
		was := f.syncState
		switch {
		case !f.synced && !f.timedOut:
			f.lastError = err.Error()
		case !f.synced:
			f.failure = err.Error()
		case !isAPIResponse(err): // an outage restarts the grace period
			f.failingSince = time.Time{}
		case f.failingSince.IsZero():
			f.failingSince = time.Now()
		case time.Since(f.failingSince) >= errorGracePeriod:
			f.failure = err.Error()
		}
		f.gate.changes.everyNode = was != f.syncState
	})
}

func isAPIResponse(err error) bool {
	var status apierrors.APIStatus
	return errors.As(err, &status) || errors.Is(err, errUnusable)
}

// cacheItem is the cached value of an object, with the namespace and name that the reflector uses as its key.
type cacheItem[V any] struct {
	metav1.ObjectMeta
	value V
	ok    bool
}

// Transformer makes the reflector hold cacheItems instead of whole objects while it reads a long list.
func (f *watchCache[V]) Transformer() cache.TransformFunc {
	return func(obj any) (any, error) { return f.toItem(obj), nil }
}

func (f *watchCache[V]) toItem(obj any) *cacheItem[V] {
	switch o := obj.(type) {
	case *cacheItem[V]:
		return o
	case metav1.Object:
		r := &cacheItem[V]{Namespace: o.GetNamespace(), Name: o.GetName()}
		r.value, r.ok = f.convert(o)
		return r
	default: // reflectors pass only objects
		panic(errors.New("not an object"))
	}
}

// Replace implements cache.ReflectorStore.
func (f *watchCache[V]) Replace(list []any, _ string) error {
	items := make(map[string]V, len(list))
	for _, obj := range list {
		if r := f.toItem(obj); r.ok {
			items[r.Name] = r.value
		}
	}
	f.gate.update(func() {
		was := f.syncState
		f.synced, f.failure, f.failingSince = true, "", time.Time{}
		f.gate.changes.everyNode = was != f.syncState
		for name := range f.items {
			if _, there := items[name]; !there {
				f.set(name, nil)
			}
		}
		for name, kept := range items {
			f.set(name, &kept)
		}
	})
	return nil
}

// Add implements cache.ReflectorStore.
func (f *watchCache[V]) Add(obj any) error {
	r := f.toItem(obj)
	f.gate.update(func() {
		if r.ok {
			f.set(r.Name, &r.value)
		} else {
			f.set(r.Name, nil)
		}
	})
	return nil
}

// Update implements cache.ReflectorStore.
func (f *watchCache[V]) Update(obj any) error { return f.Add(obj) }

// Delete implements cache.ReflectorStore.
func (f *watchCache[V]) Delete(obj any) error {
	r := f.toItem(obj)
	f.gate.update(func() { f.set(r.Name, nil) })
	return nil
}

// Resync implements cache.ReflectorStore.
func (f *watchCache[V]) Resync() error { return nil }

// set updates or deletes one item. The caller must hold the gate's lock.
func (f *watchCache[V]) set(name string, is *V) {
	var was *V
	if kept, had := f.items[name]; had {
		was = &kept
	}
	switch {
	case is == nil && was == nil, is != nil && was != nil && f.equal(*was, *is):
		return
	case is == nil:
		delete(f.items, name)
	case f.items == nil:
		f.items = map[string]V{name: *is}
	default:
		f.items[name] = *is
	}
	f.onChange(name, was, is)
}
