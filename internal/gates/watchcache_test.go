package gates

import (
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// fakeServer serves ConfigMaps and can be made to fail.
type fakeServer struct {
	mu      sync.Mutex
	err     error // returned for every request; guarded by mu
	hangs   bool  // requests get no response; guarded by mu
	names   []string
	lookups int
	watches []*watch.FakeWatcher
}

func (s *fakeServer) listWatcher(context.Context) (cache.ListerWatcher, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lookups++
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			for s.hangs {
				s.mu.Unlock()
				backoff.Sleep(ctx, time.Second)
				s.mu.Lock()
				if ctx.Err() != nil {
					return nil, ctx.Err()
				}
			}
			list := &corev1.ConfigMapList{ResourceVersion: "1"}
			for _, name := range s.names {
				list.Items = append(list.Items, configMap(name))
			}
			return list, s.err
		},
		WatchFuncWithContext: func(_ context.Context, o metav1.ListOptions) (watch.Interface, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.err != nil {
				return nil, s.err
			}
			if o.SendInitialEvents != nil {
				return nil, errors.New("this server has no streaming lists")
			}
			w := watch.NewFake()
			s.watches = append(s.watches, w)
			return w, nil
		},
	}, nil
}

func configMap(name string) corev1.ConfigMap {
	return corev1.ConfigMap{Name: name, ResourceVersion: "1"}
}

// failWith makes every request fail with the error, and expires the watches. Nil restores normal operation.
func (s *fakeServer) failWith(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	for _, w := range s.watches {
		w.Error(&metav1.Status{Status: metav1.StatusFailure, Code: 410, Reason: metav1.StatusReasonExpired})
	}
	s.watches = nil
}

// recorder records the notifications from gates.
type recorder struct {
	mu    sync.Mutex
	nodes []string
	rules [][]types.UID
	// messageChanges counts the calls to MessageChanged.
	messageChanges int
}

func (o *recorder) options() Options {
	return Options{
		NodeChanged:    func(node string) { o.mu.Lock(); defer o.mu.Unlock(); o.nodes = append(o.nodes, node) },
		RulesChanged:   func(rules []types.UID) { o.mu.Lock(); defer o.mu.Unlock(); o.rules = append(o.rules, rules) },
		MessageChanged: func() { o.mu.Lock(); defer o.mu.Unlock(); o.messageChanges++ },
		Log:            logr.Discard(),
	}
}

// startCache starts a watchCache that stores the names of ConfigMaps.
func startCache(t *testing.T, s *fakeServer) (*watchCache[string], *recorder) {
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	t.Cleanup(func() { stop(); <-done })
	notified := &recorder{}
	w := &gateBase{o: notified.options(), rules: []types.UID{"r"}}
	f := &watchCache[string]{
		listWatcher: s.listWatcher, gate: w, log: logr.Discard(),
		convert:  func(o metav1.Object) (string, bool) { return o.GetName(), o.GetName() != "dull" },
		equal:    func(a, b string) bool { return a == b },
		onChange: func(name string, _, _ *string) { w.changes.addNode(name) },
	}
	go func() { defer close(done); f.run(ctx) }()
	synctest.Wait()
	return f, notified
}

// rulesChangedCount returns the number of calls to RulesChanged.
func (o *recorder) rulesChangedCount() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.rules)
}

func (f *watchCache[V]) state() syncState {
	f.gate.mu.RLock()
	defer f.gate.mu.RUnlock()
	return f.syncState
}

var tooMany = apierrors.NewTooManyRequests("storage is (re)initializing", 1)

// Errors during the API server's shutdown and startup do not count as one continuous failure. The test runs in fake
// time.
func TestOutageRestartsErrorGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeServer{names: []string{"a"}}
		f, notified := startCache(t, s)
		for _, step := range []struct {
			err   error
			lasts time.Duration
		}{{tooMany, 5 * time.Second}, {syscall.ECONNREFUSED, 40 * time.Second}, {tooMany, errorGracePeriod - time.Second}, {nil, 2 * time.Minute}} {
			s.failWith(step.err)
			time.Sleep(step.lasts)
		}
		if got := f.state(); got != (syncState{synced: true}) || notified.rulesChangedCount() != 1 {
			t.Errorf("got state %+v and %d notifications, want synced and 1", got, notified.rulesChangedCount())
		}
	})
}

// TestAPIErrors checks how each API error affects the cached state. It runs in fake time.
func TestAPIErrors(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{Resource: "configmaps"}, "", errors.New("no RBAC permission"))
	broken := apierrors.NewInternalError(errors.New("a conversion webhook is unavailable"))
	unreachable := errors.New("connect: connection refused")
	notFound := apierrors.NewNotFound(schema.GroupResource{Resource: "configmaps"}, "")

	for _, tc := range []struct {
		name string
		err  error
		// first is true if the error occurs from the start.
		first bool
		// later is true if the cache should fail after the grace period. It never fails immediately.
		later bool
	}{
		{name: "Forbidden from the start fails after the timeout", err: forbidden, first: true, later: true},
		{name: "an internal error from the start fails after the timeout", err: broken, first: true, later: true},
		{name: "NotFound from the start fails after the timeout", err: notFound, first: true, later: true},
		{name: "an unreachable server from the start fails after the timeout", err: unreachable, first: true, later: true},
		{name: "Forbidden invalidates the cache after the grace period", err: forbidden, later: true},
		{name: "an internal error invalidates the cache after the grace period", err: broken, later: true},
		{name: "NotFound invalidates the cache after the grace period", err: notFound, later: true},
		{name: "TooManyRequests invalidates the cache after the grace period", err: tooMany, later: true},
		{name: "an unreachable server does not invalidate the cache", err: unreachable},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &fakeServer{names: []string{"a"}}
				if tc.first {
					s.failWith(tc.err)
				}
				f, notified := startCache(t, s)
				if !tc.first {
					if got := f.state(); got != (syncState{synced: true}) {
						t.Fatalf("unexpected state after the first list: %+v", got)
					}
					s.failWith(tc.err)
				}
				time.Sleep(errorGracePeriod / 2)
				if got := f.state(); got.failure != "" || got.settled() == tc.first {
					t.Errorf("unexpected state within the grace period: %+v", got)
				}
				time.Sleep(errorGracePeriod + 2*maxBackoff)
				if got := f.state(); (got.failure != "") != tc.later {
					t.Errorf("unexpected state after the grace period: %+v", got)
				}
				s.failWith(nil)
				time.Sleep(2 * maxBackoff)
				synctest.Wait()
				if got := f.state(); got != (syncState{synced: true}) || len(f.items) != 1 {
					t.Errorf("unexpected state after recovery: %+v, items %v", got, f.items)
				}
				// Each state change (synced, failed, synced again) causes exactly one notification.
				want := 1
				if tc.later {
					want = 2
				}
				if !tc.first && tc.later {
					want = 3
				}
				if len(notified.rules) != want {
					t.Errorf("got %d notifications, want %d", len(notified.rules), want)
				}
			})
		})
	}
}

// An object that was never read has no verdict until the timeout. It is then Unknown until it is read. The test runs in
// fake time.
func TestInitialSyncTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeServer{names: []string{"a"}, hangs: true}
		f, notified := startCache(t, s)
		for _, step := range []struct {
			after         time.Duration
			is            syncState
			notifications int
		}{
			{after: initialSyncTimeout - time.Second},
			{after: time.Second, is: syncState{failure: "the API server has not responded for 30s"}, notifications: 1},
			{after: time.Hour, is: syncState{failure: "the API server has not responded for 30s"}, notifications: 1},
		} {
			time.Sleep(step.after)
			synctest.Wait()
			if got := f.state(); got != step.is || notified.rulesChangedCount() != step.notifications {
				t.Errorf("got %+v and %d notifications, want %+v and %d", got, notified.rulesChangedCount(), step.is, step.notifications)
			}
		}
		s.mu.Lock()
		s.hangs = false
		s.mu.Unlock()
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if got := f.state(); got != (syncState{synced: true}) || notified.rulesChangedCount() != 2 {
			t.Errorf("after a response: got %+v and %d notifications, want synced and 2", got, notified.rulesChangedCount())
		}
	})
}

func TestKindIsRediscoveredAfterNotFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeServer{}
		startCache(t, s)
		s.failWith(apierrors.NewNotFound(schema.GroupResource{}, ""))
		time.Sleep(time.Minute)
		s.failWith(nil)
		time.Sleep(time.Minute)
		synctest.Wait()
		if s.lookups < 2 || s.lookups > 12 {
			t.Errorf("got %d lookups, want 2 to 12", s.lookups)
		}
	})
}

func TestWatchCacheNotifiesOnChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeServer{names: []string{"a", "b", "dull"}}
		f, notified := startCache(t, s)
		watch := s.watches[0]
		for _, step := range []struct {
			name  string
			do    func()
			rows  []string
			nodes []string
		}{
			{name: "an object is added", do: func() { c := configMap("c"); watch.Add(&c) }, rows: []string{"a", "b", "c"}, nodes: []string{"c"}},
			{name: "an update changes no cached field", do: func() { c := configMap("a"); watch.Modify(&c) }, rows: []string{"a", "b", "c"}},
			{name: "an ignored object is added", do: func() { c := configMap("dull"); watch.Add(&c) }, rows: []string{"a", "b", "c"}},
			{name: "an object is deleted", do: func() { c := configMap("b"); watch.Delete(&c) }, rows: []string{"a", "c"}, nodes: []string{"b"}},
			{name: "a relist adds one object and removes another", do: func() {
				s.names = []string{"a", "d"}
				s.failWith(nil)
				time.Sleep(2 * maxBackoff)
			}, rows: []string{"a", "d"}, nodes: []string{"c", "d"}},
		} {
			notified.nodes = nil
			step.do()
			synctest.Wait()
			var items []string
			for name := range f.items {
				items = append(items, name)
			}
			slices.Sort(items)
			slices.Sort(notified.nodes)
			if !slices.Equal(items, step.rows) || !slices.Equal(notified.nodes, step.nodes) {
				t.Errorf("%s: got items %v, notified nodes %v; want %v and %v", step.name, items, notified.nodes, step.rows, step.nodes)
			}
		}
	})
}
