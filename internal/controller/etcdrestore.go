package controller

import (
	"errors"
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/writecache"
)

var (
	// errRestored ends a manager whose state is from before a restore of etcd.
	errRestored = errors.New("resource versions went back, as after a restore of etcd")
	// errWatchUnreachable hides the cause, by whose type or text client-go decides to resume. The list that follows reports it.
	errWatchUnreachable = errors.New("cannot reach the API server to start a watch")
)

// listAfterOutage is a transport that makes informers list again after the API server was unreachable. They would otherwise resume
// at their last resource version. If etcd was restored meanwhile, the API server accepts that version and sends no events.
type listAfterOutage struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (l listAfterOutage) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := l.RoundTripper.RoundTrip(request)
	if err != nil && request.Context().Err() == nil && request.URL.Query().Get("watch") == "true" {
		return nil, errWatchUnreachable
	}
	return response, err
}

// WrappedRoundTripper gives client-go access to the underlying transport.
func (l listAfterOutage) WrappedRoundTripper() http.RoundTripper { return l.RoundTripper }

// restoreDetector is called when an informer receives an older version of an object.
type restoreDetector func()

func (restored restoreDetector) newInformer(source toolscache.ListerWatcher, kind runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
	informer := newTrimmingInformer(source, kind, resync, indexers)
	// This fails only for an informer that has stopped.
	_, _ = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{UpdateFunc: func(before, after any) {
		previous, okBefore := before.(client.Object)
		current, okAfter := after.(client.Object)
		if okBefore && okAfter && writecache.Older(current, previous) {
			restored()
		}
	}})
	return informer
}
