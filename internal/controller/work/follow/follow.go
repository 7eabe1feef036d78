// Package follow keeps small lists current for the nodes that wait for them, such as the pods of one node. A list costs two requests
// every few hours. Its content can lag, so a caller may conclude from it only that it must go on waiting.
//
// Unlike an informer, a list is dropped soon after its watch has ended, so an outage cannot pass for a quiet node.
package follow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/backoff"
)

const (
	// watchTime is the shortest life of a watch. The longest is twice that.
	watchTime = 2 * time.Hour
	// connectTime and idleTime end a watch that hangs. A server with a watch cache sends a bookmark every minute.
	connectTime, idleTime = 30 * time.Second, time.Hour
	// retryDelay is how long a list outlasts its watch. If watches are forbidden, it is the interval of a poll.
	retryDelay = 5 * time.Second
)

// Lists follows lists of objects, and keeps a T for each. It is safe for concurrent use.
type Lists[T any] struct {
	Client client.WithWatch
	// Select returns an empty list, and the option that selects the objects for a key.
	Select func(key string) (client.ObjectList, client.ListOption)
	// Trim returns what is kept of an object, which it may modify.
	Trim func(runtime.Object) T
	// Wake schedules the reconcile of a node.
	Wake func(node string)

	// warning logs the first failure, because all nodes repeat it.
	warning sync.Once

	mu sync.Mutex
	// lists holds the lists by key. It and their fields are guarded by mu.
	lists map[string]*list[T]
}

type list[T any] struct {
	// items holds the objects by namespace and name.
	items map[string]T
	nodes sets.Set[string]
	stop  context.CancelFunc
}

// Get returns the objects for a key, which must not be modified. From then on, a change of them or the end of their watch wakes the
// node. The watch also ends with the context.
func (l *Lists[T]) Get(ctx context.Context, key, node string) ([]T, error) {
	l.mu.Lock()
	if known := l.lists[key]; known != nil {
		defer l.mu.Unlock()
		return l.subscribe(known, node), nil
	}
	l.mu.Unlock()

	fresh, version, err := l.read(ctx, key)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lists == nil {
		l.lists = map[string]*list[T]{}
	}
	if l.lists[key] == nil { // another node may have been faster
		l.lists[key] = fresh
		ctx, fresh.stop = context.WithCancel(ctx)
		go l.follow(ctx, key, fresh, version)
	}
	return l.subscribe(l.lists[key], node), nil
}

func (l *Lists[T]) subscribe(to *list[T], node string) []T {
	if !to.nodes.Has(node) {
		to.nodes.Insert(node)
		l.Wake(node) // its reconcile may have missed a WakeAll
	}
	items := make([]T, 0, len(to.items))
	for _, name := range slices.Sorted(maps.Keys(to.items)) {
		items = append(items, to.items[name])
	}
	return items
}

func (l *Lists[T]) read(ctx context.Context, key string) (_ *list[T], version string, _ error) {
	objects, selection := l.Select(key)
	if err := l.Client.List(ctx, objects, selection); err != nil {
		return nil, "", fmt.Errorf("read the %T of %s: %w", objects, key, err)
	}
	fresh := &list[T]{items: map[string]T{}, nodes: sets.New[string]()}
	return fresh, objects.GetResourceVersion(), apimeta.EachListItem(objects, func(o runtime.Object) error {
		fresh.items[nameOf(o)] = l.Trim(o)
		return nil
	})
}

func nameOf(o runtime.Object) string { return client.ObjectKeyFromObject(o.(client.Object)).String() }

func (l *Lists[T]) follow(ctx context.Context, key string, followed *list[T], version string) {
	if err := l.watch(ctx, key, followed, version); err != nil && ctx.Err() == nil {
		l.warning.Do(func() {
			logr.FromContextOrDiscard(ctx).Error(err, "watch failed, listing instead; check the controller's role", "key", key)
		})
	}
	backoff.Sleep(ctx, retryDelay)
	l.drop(key, followed)
}

// watch applies events until the watch ends. It returns an error if the watch cannot start.
func (l *Lists[T]) watch(ctx context.Context, key string, followed *list[T], version string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	hung := time.AfterFunc(connectTime, cancel)
	defer hung.Stop()
	objects, selection := l.Select(key)
	seconds := int64(wait.Jitter(watchTime, 1).Seconds())
	options := &metav1.ListOptions{ResourceVersion: version, TimeoutSeconds: &seconds, AllowWatchBookmarks: true}
	events, err := l.Client.Watch(ctx, objects, selection, &client.ListOptions{Raw: options})
	if err != nil {
		return err
	}
	defer events.Stop()
	for {
		hung.Reset(idleTime)
		switch event, open := <-events.ResultChan(); {
		case !open, event.Type == watch.Error:
			return nil
		case event.Type != watch.Bookmark:
			l.apply(followed, event)
		}
	}
}

func (l *Lists[T]) apply(to *list[T], event watch.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if event.Type == watch.Deleted {
		delete(to.items, nameOf(event.Object))
	} else {
		to.items[nameOf(event.Object)] = l.Trim(event.Object)
	}
	l.wake(to)
}

func (l *Lists[T]) drop(key string, ended *list[T]) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ended.stop()
	if l.lists[key] == ended {
		delete(l.lists, key)
	}
	l.wake(ended)
}

func (l *Lists[T]) wake(of *list[T]) {
	for node := range of.nodes {
		l.Wake(node)
	}
}

// WakeAll wakes the nodes that follow any list.
func (l *Lists[T]) WakeAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, followed := range l.lists {
		l.wake(followed)
	}
}

// Release undoes Get, and stops the watch unless another node follows it.
func (l *Lists[T]) Release(key, node string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if followed := l.lists[key]; followed != nil && followed.nodes.Delete(node).Len() == 0 {
		followed.stop()
		delete(l.lists, key)
	}
}
