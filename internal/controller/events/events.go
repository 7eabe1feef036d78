// Package events writes events.k8s.io/v1 Events about the objects that the controller changes.
//
// An event must not delay the change that it describes. Events therefore wait in a queue while more urgent writes are
// in progress, until they are overdue.
//
// Identical queued events are merged into one with a count. When the queue is full, further events are counted by
// kind, and each kind gets one summary event. A short API server outage or overload loses no events: the current one is retried, and the others wait.
package events

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/text"
)

const (
	// capacity is the number of queued events from which warnings are summarized. normalCapacity applies to other events, so
	// that the routine events of a large rollout cannot crowd out warnings.
	capacity, normalCapacity = 10_000, 2_000
	// rememberedEvents is the number of events with OnceFor whose repetition costs no request.
	rememberedEvents = 20_000
	// maxYield is the longest time that one event waits for more urgent writes.
	maxYield = 2 * time.Second
	// busyPollInterval is the time between checks for urgent writes. It is shorter than a write. Otherwise events would
	// miss the gaps under moderate load, fall behind, and be overdue under heavy load.
	busyPollInterval = 4 * time.Millisecond
	// overdueAge is the age at which an event stops waiting for urgent writes. In a large rollout those can continue
	// for 15 minutes.
	overdueAge = 30 * time.Second
	// overdueYield is how long an overdue event still waits, unless a warning is queued. Thousands of routine events would
	// otherwise slow down the writes that cause them.
	overdueYield = 100 * time.Millisecond
	// maxNote and maxName are the API server's length limits.
	maxNote, maxName = 1024, 253
	// writeTimeout is the timeout of one write.
	writeTimeout = 5 * time.Second
	// retryTimeout is how long a failing event is retried before it is dropped.
	retryTimeout = 2 * time.Minute
	// minBackoff and maxBackoff limit the delay between attempts, which doubles each time.
	minBackoff, maxBackoff = time.Second, 15 * time.Second
)

// Event is something that happened to an object.
type Event struct {
	// Regarding is the object. Events about cluster-scoped objects are in the default namespace.
	Regarding corev1.ObjectReference
	// Type is Normal or Warning.
	Type string
	// Reason is the cause and Action is what the controller did. Both are UpperCamelCase.
	Reason, Action string
	Note           string
	At             time.Time
	// OnceFor, unless it is empty, drops later events with the same value, object, reason and action. Another leader drops them
	// while the first one exists.
	OnceFor string
}

// Queue writes events in the order they were added, one at a time.
type Queue struct {
	client client.Client
	// busy reports whether more urgent writes are in progress.
	busy     func() bool
	instance string
	log      logr.Logger
	// warnings counts the queued warnings.
	warnings atomic.Int32

	mu        sync.Mutex
	waiting   []*entry          // guarded by mu
	byDigest  map[uint64]*entry // guarded by mu; indexes the queued entries
	summaries []*summary        // guarded by mu; oldest first
	serial    uint64            // guarded by mu
	seen      *lru.Cache        // guarded by mu; has results of Event.identity
	added     chan struct{}
}

// entry is a queued event with the number of its occurrences.
type entry struct {
	Event
	count int32
	last  time.Time
	// note interns Note, because thousands of nodes can have the same note at once.
	note unique.Handle[string]
}

// withoutTime returns the event with At cleared.
func (e Event) withoutTime() Event {
	e.At = time.Time{}
	return e
}

// seed is the hash seed for digest.
var seed = maphash.MakeSeed()

// digest hashes the event without its time. Using the event itself as a map key would store it twice.
func (e Event) digest() uint64 { return maphash.Comparable(seed, e.withoutTime()) }

// identity is the same in every process for the events that OnceFor merges.
func (e Event) identity() uint64 {
	sum := sha256.Sum256(fmt.Appendln(nil, e.OnceFor, e.Regarding.UID, e.Reason, e.Action))
	return binary.BigEndian.Uint64(sum[:])
}

// name returns the name of the Event object: the name of the regarded object, truncated if necessary, and a unique
// suffix.
func (e *entry) name(serial uint64) string {
	suffix := fmt.Sprintf(".%x.%x", e.At.UnixNano(), serial)
	if e.OnceFor != "" {
		suffix = fmt.Sprintf(".%x", e.identity())
	}
	prefix := e.Regarding.Name
	if maxLen := maxName - len(suffix); len(prefix) > maxLen {
		prefix = strings.TrimRight(prefix[:maxLen], "-.") // a DNS label cannot end in these characters
	}
	return prefix + suffix
}

// NewQueue returns a queue that writes through c as the given controller instance. It delays events while busy returns
// true.
func NewQueue(c client.Client, instance string, busy func() bool, log logr.Logger) *Queue {
	return &Queue{client: c, instance: instance, busy: busy, log: log, byDigest: map[uint64]*entry{}, seen: lru.New(rememberedEvents), added: make(chan struct{}, 1)}
}

// Add queues an event. It never blocks.
func (q *Queue) Add(e Event) {
	q.enqueue(e)
	select {
	case q.added <- struct{}{}:
	default:
	}
}

func (q *Queue) enqueue(e Event) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if e.OnceFor != "" {
		if _, repeated := q.seen.Get(e.identity()); repeated {
			return
		}
		q.seen.Add(e.identity(), nil)
	}
	if queued := q.byDigest[e.digest()]; queued != nil && queued.withoutTime() == e.withoutTime() {
		queued.count, queued.last = queued.count+1, e.At
		return
	}
	if len(q.waiting) >= capacity || len(q.waiting) >= normalCapacity && e.Type != corev1.EventTypeWarning {
		q.summarize(e)
		return
	}
	queued := &entry{Event: e, count: 1, last: e.At, note: unique.Make(e.Note)}
	if queued.Note = queued.note.Value(); e.Type == corev1.EventTypeWarning {
		q.warnings.Add(1)
	}
	q.waiting, q.byDigest[e.digest()] = append(q.waiting, queued), queued
}

// pop removes and returns the oldest entry. The caller must hold mu, and the queue must not be empty.
func (q *Queue) pop() *entry {
	e := q.waiting[0]
	if e.Type == corev1.EventTypeWarning {
		q.warnings.Add(-1)
	}
	q.waiting[0] = nil
	q.waiting = q.waiting[1:]
	delete(q.byDigest, e.digest())
	return e
}

// NeedLeaderElection returns true, because only the leader makes changes to report.
func (q *Queue) NeedLeaderElection() bool { return true }

// Start writes events until the context is done. Events that are still queued then are lost.
func (q *Queue) Start(ctx context.Context) error {
	for ctx.Err() == nil {
		e, serial, ok := q.take()
		if !ok {
			select {
			case <-ctx.Done():
				return nil
			case <-q.added:
			}
			continue
		}
		switch {
		case time.Since(e.At) < overdueAge:
			q.waitUntilIdle(ctx, maxYield)
		case e.Type != corev1.EventTypeWarning && q.warnings.Load() == 0:
			q.waitUntilIdle(ctx, overdueYield)
		}
		if err := q.deliver(ctx, e, serial); err != nil && ctx.Err() == nil {
			q.log.Error(err, "cannot write event, dropping it", "reason", e.Reason, "object", e.Regarding.Name)
		}
	}
	return nil
}

func (q *Queue) take() (*entry, uint64, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.summaries) > 0 && (len(q.waiting) == 0 || time.Since(q.summaries[0].first.At) >= summaryPeriod) {
		oldest := q.summaries[0]
		q.summaries = q.summaries[1:]
		q.serial++
		return oldest.entry(), q.serial, true
	}
	if len(q.waiting) == 0 {
		q.waiting = nil
		return nil, 0, false
	}
	q.serial++
	return q.pop(), q.serial, true
}

// waitUntilIdle waits until no urgent write is in progress, for at most limit.
func (q *Queue) waitUntilIdle(ctx context.Context, limit time.Duration) {
	deadline := time.After(limit)
	for q.busy() {
		select {
		case <-ctx.Done():
			return
		case <-deadline:
			return
		case <-time.After(busyPollInterval):
		}
	}
}

// deliver writes an event and retries transient errors.
func (q *Queue) deliver(ctx context.Context, e *entry, serial uint64) error {
	start := time.Now()
	for delays := backoff.Doubling(minBackoff, maxBackoff); ; {
		wait := delays.Step()
		err := q.write(ctx, e, serial)
		switch {
		case apierrors.IsAlreadyExists(err): // from an earlier leader, or an attempt whose response was lost
			return nil
		case err == nil, isPermanent(err), time.Since(start)+wait > retryTimeout:
			return err
		}
		if !backoff.Sleep(ctx, wait) {
			return err
		}
	}
}

// isPermanent reports whether the API server returned an error that a retry cannot fix.
func isPermanent(err error) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}
	code := status.Status().Code
	return code < http.StatusInternalServerError && code != http.StatusTooManyRequests
}

func (q *Queue) write(ctx context.Context, e *entry, serial uint64) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	note := text.Truncate(e.Note, maxNote)
	var series *eventsv1.EventSeries
	if e.count > 1 {
		series = &eventsv1.EventSeries{Count: e.count, LastObservedTime: metav1.NewMicroTime(e.last)}
	}
	return q.client.Create(ctx, &eventsv1.Event{
		Namespace:           cmp.Or(e.Regarding.Namespace, metav1.NamespaceDefault),
		Name:                e.name(serial),
		EventTime:           metav1.NewMicroTime(e.At),
		Series:              series,
		ReportingController: "fettle.dev/controller",
		ReportingInstance:   q.instance,
		Action:              e.Action,
		Reason:              e.Reason,
		Regarding:           e.Regarding,
		Note:                note,
		Type:                e.Type,
	})
}
