package drain

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
)

// evictionCounter is a client that counts evictions.
type evictionCounter struct {
	client.Client
	count atomic.Int32
}

// evictionClient fakes the eviction subresource.
type evictionClient struct {
	client.SubResourceClient
	counter *evictionCounter
}

func (e *evictionCounter) SubResource(string) client.SubResourceClient {
	return evictionClient{counter: e}
}

func (e evictionClient) Create(context.Context, client.Object, client.Object, ...client.SubResourceCreateOption) error {
	e.counter.count.Add(1)
	return nil
}

// A running step stops evicting as soon as mayEvict returns false.
func TestMayEvictIsCheckedForEachPod(t *testing.T) {
	var pods []*corev1.Pod
	for i := range 3 * maxConcurrentEvictions {
		pods = append(pods, &corev1.Pod{Namespace: "work", Name: fmt.Sprintf("web-%d", i)})
	}
	e := &evictionCounter{}
	var calls atomic.Int32
	all := New(nil, nil, e).evictAll(t.Context(), pods, eviction.DefaultConfig(), Hooks{MayEvict: func() bool { return calls.Add(1) <= maxConcurrentEvictions+1 }})
	if n := e.count.Load(); n != maxConcurrentEvictions+1 {
		t.Errorf("got %d evictions, want %d", n, maxConcurrentEvictions+1)
	}
	held := eviction.Progress{}
	for _, l := range all {
		if l.Reason == eviction.Held {
			held.Remaining = append(held.Remaining, l)
		}
	}
	if len(held.Remaining) != len(pods)-maxConcurrentEvictions-1 || held.Drained() || len(held.Blocked()) > 0 {
		t.Errorf("got %d held pods: %+v", len(held.Remaining), held)
	}
}
