package memapi

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// watcher is the body of the response to a watch.
type watcher struct {
	query
	conn    *Conn
	done    <-chan struct{}
	stop    func()
	arrived chan struct{}
	queue   []event      // guarded by API.mu
	unread  bytes.Reader // only Read uses it
}

type event struct {
	due  time.Time
	body []byte
}

// watch serves the current watch request.
func (a *API) watch(conn *Conn, c *collection, raw *http.Request) (io.ReadCloser, error) {
	q, err := a.parseQuery(c, raw)
	if err != nil {
		return nil, err
	}
	w := &watcher{query: q, conn: conn, arrived: make(chan struct{}, 1)}
	since, _ := strconv.Atoi(raw.URL.Query().Get("resourceVersion")) // 0 if there is none
	streamsList := raw.URL.Query().Get("sendInitialEvents") == "true"
	switch {
	case streamsList || since == 0:
		for _, item := range q.items(c) {
			w.send(watch.Added, item)
		}
	case since < c.compacted:
		return nil, apierrors.NewResourceExpired("the resource version is too old")
	default:
		for _, past := range c.history {
			if past.version > since {
				w.notify(past)
			}
		}
	}
	if streamsList {
		end := &metav1.PartialObjectMetadata{}
		end.SetGroupVersionKind(q.as)
		end.ResourceVersion = strconv.Itoa(a.version)
		end.Annotations = map[string]string{metav1.InitialEventsAnnotationKey: "true"}
		w.send(watch.Bookmark, q.format.encode(end))
	}
	ctx, stop := context.WithCancel(raw.Context())
	w.done = ctx.Done()
	w.stop = stop
	c.watches = append(c.watches, w)
	return w, nil
}

func (a *API) closeUnreachableWatches() {
	for _, c := range a.collections {
		for _, w := range c.watches {
			if w.conn.unreachable() {
				w.stop()
			}
		}
	}
}

func (w *watcher) notify(c change) {
	matched := w.matches(c.before)
	switch matches := w.matches(c.after); {
	case matched && matches:
		w.send(watch.Modified, w.render(c.after))
	case matches:
		w.send(watch.Added, w.render(c.after))
	case matched:
		last := c.before.object.DeepCopyObject().(client.Object)
		last.SetResourceVersion(strconv.Itoa(c.version))
		w.send(watch.Deleted, w.render(newStored(last, nil)))
	}
}

func (w *watcher) send(eventType watch.EventType, object []byte) {
	delay := time.Duration(w.conn.api.random.Float64() * float64(w.conn.faults.MaxWatchDelay))
	w.queue = append(w.queue, event{due: time.Now().Add(delay), body: w.format.event(eventType, object)})
	select {
	case w.arrived <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// advance moves the first event to unread if it is due. If it is due later, the channel says when.
func (w *watcher) advance() (moved bool, due <-chan time.Time) {
	w.conn.api.mu.Lock()
	defer w.conn.api.mu.Unlock()
	if len(w.queue) == 0 {
		return false, nil
	}
	if wait := time.Until(w.queue[0].due); wait > 0 {
		return false, time.After(wait)
	}
	w.unread.Reset(w.queue[0].body)
	w.queue = w.queue[1:]
	return true, nil
}

// Read implements io.Reader.
func (w *watcher) Read(into []byte) (int, error) {
	for w.unread.Len() == 0 {
		moved, due := w.advance()
		if moved {
			break
		}
		select {
		case <-w.done:
			return 0, io.EOF
		case <-w.arrived:
		case <-due:
		}
	}
	return w.unread.Read(into)
}

// Close implements io.Closer.
func (w *watcher) Close() error {
	w.stop()
	return nil
}

func (w *watcher) closed() bool {
	select {
	case <-w.done:
		return true
	default:
		return false
	}
}
