package nodewriter

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/controller/writecache"
)

// FieldOwner is the field manager of the controller.
const FieldOwner = client.FieldOwner("fettle-controller")

const (
	// maxAttempts limits the attempts for one change while other clients keep modifying the node.
	maxAttempts = 5
	// initialBackoff is the mean wait before the first retry. It doubles with each retry.
	initialBackoff = 10 * time.Millisecond
)

// Writer writes nodes. It is safe for concurrent use, but only one caller at a time may write a given node.
type Writer struct {
	client client.Client
	live   client.Reader

	inFlight atomic.Int64

	// newest holds the trimmed result of the last write or live read of each node.
	newest writecache.Cache[*corev1.Node]
}

// New returns a Writer that writes with c and uses live for uncached reads.
func New(c client.Client, live client.Reader) *Writer {
	return &Writer{client: c, live: live}
}

// Latest returns the cached node, or the result of the last write or live read if that is newer.
func (w *Writer) Latest(cached *corev1.Node) *corev1.Node { return w.newest.Latest(cached) }

// Forget drops the state of a deleted node.
func (w *Writer) Forget(name string) { w.newest.Forget(name) }

// Busy reports whether a write is in progress, so that less urgent writes can wait.
func (w *Writer) Busy() bool { return w.inFlight.Load() > 0 }

// Write applies the change that decide returns, and returns the updated node. If another client changed a field that
// the patch tests, Write reads the node from the API server and calls decide again. A deleted node is not an error.
func (w *Writer) Write(ctx context.Context, node *corev1.Node, decide func(*corev1.Node) Change) (*corev1.Node, error) {
	var rejected []byte
	for attempt := 1; ; attempt++ {
		change := decide(node)
		if change.Empty() {
			return node, nil
		}
		patch, err := buildPatch(node, change)
		if err != nil {
			return node, err
		}
		written, err := w.patch(ctx, node.Name, client.RawPatch(types.JSONPatchType, patch), false)
		switch {
		case err == nil:
			return written, nil
		case apierrors.IsNotFound(err):
			return node, nil
		case lostResponse(err):
			if live, readErr := w.ReadLive(ctx, node.Name); readErr == nil {
				node = live
			}
			return node, fmt.Errorf("write node %s: %w", node.Name, err)
		case !isStale(err), attempt == maxAttempts, bytes.Equal(patch, rejected):
			// If the same patch is rejected again after a live read, it is invalid rather than stale.
			return node, fmt.Errorf("write node %s: %w", node.Name, err)
		}
		rejected = patch
		if err := waitBackoff(ctx, attempt); err != nil {
			return node, fmt.Errorf("write node %s: %w", node.Name, err)
		}
		if node, err = w.ReadLive(ctx, node.Name); err != nil {
			if apierrors.IsNotFound(err) {
				return node, nil
			}
			return node, fmt.Errorf("write node %s: %w", node.Name, err)
		}
	}
}

// SetUnknown sets the named conditions to Unknown if the node has them. It fails if the node changed since it was read,
// because the change may come from a reporter that has recovered.
func (w *Writer) SetUnknown(ctx context.Context, node *corev1.Node, conditionTypes []string, reason, message string, now time.Time) (*corev1.Node, error) {
	patch, err := unknownPatch(node, conditionTypes, reason, message, now)
	if err != nil || patch == nil {
		return node, err
	}
	written, err := w.patch(ctx, node.Name, client.RawPatch(types.StrategicMergePatchType, patch), true)
	if err != nil {
		return node, fmt.Errorf("set conditions of node %s to Unknown: %w", node.Name, err)
	}
	return written, nil
}

// SetConditions sets and removes conditions that no other client writes. It fails if the node changed since it was
// read.
func (w *Writer) SetConditions(ctx context.Context, node *corev1.Node, conditions []Condition, now time.Time) (*corev1.Node, error) {
	patch, err := conditionsPatch(node, conditions, now)
	if err != nil || patch == nil {
		return node, err
	}
	written, err := w.patch(ctx, node.Name, client.RawPatch(types.StrategicMergePatchType, patch), true)
	if err != nil {
		return node, fmt.Errorf("set conditions of node %s: %w", node.Name, err)
	}
	return written, nil
}

// ReadLive reads a node from the API server and trims it like a cached node. The result has its name set even on error.
func (w *Writer) ReadLive(ctx context.Context, name string) (*corev1.Node, error) {
	node := &corev1.Node{}
	err := w.live.Get(ctx, client.ObjectKey{Name: name}, node)
	node.Name = name
	node = trimmed(node)
	if err == nil {
		w.newest.Put(node)
	}
	return node, err
}

func (w *Writer) patch(ctx context.Context, name string, patch client.Patch, status bool) (*corev1.Node, error) {
	w.inFlight.Add(1)
	defer w.inFlight.Add(-1)
	node := &corev1.Node{}
	node.Name = name
	var err error
	if status {
		err = w.client.Status().Patch(ctx, node, patch, FieldOwner)
	} else {
		err = w.client.Patch(ctx, node, patch, FieldOwner)
	}
	if err != nil {
		return node, err
	}
	node = trimmed(node)
	w.newest.Put(node)
	return node, nil
}

func trimmed(node *corev1.Node) *corev1.Node {
	kept, _ := Trim(node) // cannot fail
	return kept.(*corev1.Node)
}

// isStale reports whether a patch may have been rejected because the node changed since it was read. The API server
// returns 422 for a failed test, as it does for an invalid object.
func isStale(err error) bool { return apierrors.IsInvalid(err) || apierrors.IsConflict(err) }

// lostResponse reports whether a patch may have been applied although it has failed. The caller must not give away the slot of a taint
// that the node has.
func lostResponse(err error) bool {
	return errors.Is(err, io.ErrUnexpectedEOF) || utilnet.IsProbableEOF(err)
}

func waitBackoff(ctx context.Context, attempt int) error {
	wait := initialBackoff << (attempt - 1)
	if !backoff.Sleep(ctx, wait/2+rand.N(wait)) {
		return ctx.Err()
	}
	return nil
}
