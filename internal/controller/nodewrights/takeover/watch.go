package takeover

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/controller/pace"
)

// checkInterval is the time between checks. It is shorter than a Lease duration, so that a new controller is detected
// early.
const checkInterval = 10 * time.Second

// crdPollInterval is the time between checks for the NodeWright CRD while it is not installed.
const crdPollInterval = time.Second

// notCheckedMessage is the result of Foreign before the first check.
const notCheckedMessage = "the check for another NodeWright controller has not run yet"

// Watch periodically checks for another controller. It is safe for concurrent use.
type Watch struct {
	live    client.Reader
	writes  client.StatusClient
	defined func(context.Context) bool
	emit    func(events.Event)
	log     logr.Logger

	// mu serializes checks. It guards history, definitions and reportedReason.
	mu          sync.Mutex
	history     History
	definitions definitionCache
	// reportedReason is the reason that was reported last.
	reportedReason string
	// found is nil before the first check.
	found atomic.Pointer[Finding]
}

// New returns a Watch that reads through an uncached reader and reports its findings on the NodeWrights. It sends no
// requests while defined reports that the NodeWright CRD is not installed.
func New(live client.Reader, writes client.StatusClient, defined func(context.Context) bool, emit func(events.Event), log logr.Logger) *Watch {
	return &Watch{live: live, writes: writes, defined: defined, emit: emit, log: log, definitions: definitionCache{}}
}

// Foreign returns why Fettle must not manage the NodeWrights, or "" if it may.
func (w *Watch) Foreign() string {
	if found := w.found.Load(); found != nil {
		return found.Message
	}
	return notCheckedMessage
}

// Finding returns the latest finding. It is the zero value if there is no conflict or no check has run.
func (w *Watch) Finding() Finding {
	if found := w.found.Load(); found != nil {
		return *found
	}
	return Finding{}
}

// NeedLeaderElection returns true, because only the leader acts on the result.
func (w *Watch) NeedLeaderElection() bool { return true }

// Start runs checks until the context is cancelled.
func (w *Watch) Start(ctx context.Context) error {
	for {
		interval := crdPollInterval
		if w.defined(ctx) {
			interval = checkInterval
			if _, err := w.Check(ctx); err != nil && ctx.Err() == nil {
				w.log.Error(err, "takeover check failed, keeping previous result")
			}
		}
		if !pace.Sleep(ctx, interval) {
			return nil
		}
	}
}

// Check runs one check, reports any change, and returns the same value as Foreign. A read error keeps the previous
// finding.
func (w *Watch) Check(ctx context.Context) (stop string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	held, err := Leases(ctx, w.live, LeaseName)
	if err != nil {
		return w.Foreign(), err
	}
	var known []Definition
	for _, name := range definitions {
		d, exists, err := w.definitions.get(ctx, w.live, name)
		if err != nil {
			return w.Foreign(), err
		}
		if exists {
			known = append(known, d)
		}
	}
	history, found := Evaluate(w.history, known, held, time.Now())
	w.history = history
	if found.Reason == "" && w.Foreign() != "" { // only before the takeover, because listing pods by label scans all pods
		pods, err := listStagePods(ctx, w.live)
		if err != nil {
			return w.Foreign(), err
		}
		found = evaluatePods(pods)
	}
	w.found.Store(&found)
	if found.Reason == w.reportedReason || !found.Confirmed && found.Reason != "" {
		return found.Message, nil
	}
	w.reportedReason = found.Reason
	if found.Reason == "" {
		w.log.Info("conflict resolved, managing NodeWrights")
		return "", nil
	}
	w.log.Info("conflict detected, not managing NodeWrights", "reason", found.Reason, "message", found.Message)
	return found.Message, w.report(ctx, found)
}

// report sets the Ready condition and emits an event on every NodeWright. It does not retry, because another controller
// may also write the status.
func (w *Watch) report(ctx context.Context, found Finding) error {
	var list nodewrightv1alpha1.NodeWrightList
	if err := w.live.List(ctx, &list); err != nil {
		if apierrors.IsNotFound(err) { // the CRD is not installed
			return nil
		}
		return fmt.Errorf("list NodeWrights: %w", err)
	}
	for i := range list.Items {
		nw := &list.Items[i]
		before := nw.DeepCopy()
		apimeta.SetStatusCondition(&nw.Status.Conditions, metav1.Condition{
			Type: "Ready", Status: metav1.ConditionFalse, Reason: found.Reason, Message: found.Message, ObservedGeneration: nw.Generation,
		})
		if err := w.writes.Status().Patch(ctx, nw, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
			w.log.Info("NodeWright status update failed", "nodeWright", nw.Name, "error", err.Error())
		}
		w.emit(events.Event{
			Regarding: corev1.ObjectReference{APIVersion: nodewrightv1alpha1.GroupVersion.String(), Kind: "NodeWright", Name: nw.Name, UID: nw.UID},
			Type:      corev1.EventTypeWarning, Reason: found.Reason, Action: "LeaveAlone", Note: found.Message, At: time.Now(),
		})
	}
	return nil
}
