package monitor

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/client-go/tools/cache"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
)

// informerEvent is an add, update or delete of a Lease or a Host.
type informerEvent struct {
	node    string
	lease   *coordinationv1.Lease
	host    *fettlev1alpha1.Host
	deleted bool
}

func leaseEvent(obj any) (informerEvent, bool) {
	lease, ok := obj.(*coordinationv1.Lease)
	if !ok {
		return informerEvent{}, false
	}
	return informerEvent{node: lease.Name, lease: lease}, true
}

func hostEvent(obj any) (informerEvent, bool) {
	host, ok := obj.(*fettlev1alpha1.Host)
	if !ok {
		return informerEvent{}, false
	}
	return informerEvent{node: host.Name, host: host}, true
}

// subscribe forwards an informer's events, starting with its existing objects, until stop is called.
func (m *Monitor) subscribe(ctx context.Context, informer Informer, read func(any) (informerEvent, bool)) (registration cache.ResourceEventHandlerRegistration, stop func(), err error) {
	forward := func(obj any, deleted bool) {
		if unknown, ok := obj.(cache.DeletedFinalStateUnknown); ok {
			obj = unknown.Obj
		}
		s, ok := read(obj)
		if !ok {
			return
		}
		s.deleted = deleted
		select {
		case m.events <- s:
		case <-ctx.Done():
		}
	}
	registration, err = informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    func(obj any) { forward(obj, false) },
		UpdateFunc: func(_, obj any) { forward(obj, false) },
		DeleteFunc: func(obj any) { forward(obj, true) },
	})
	if err != nil {
		return nil, nil, err
	}
	return registration, func() { _ = informer.RemoveEventHandler(registration) }, nil // fails only for an unregistered handler
}

// Limits on Lease contents, regardless of the writer. The admission policy in deploy/daemonset enforces them for
// agents.
const (
	// maxHolderBytes limits the holder identity. Longer values are replaced by a hash.
	maxHolderBytes = 512
	// maxRequestedGrace limits the grace period that a Lease can request.
	maxRequestedGrace = time.Hour
)

// TrimLease is a cache transform that keeps only the Lease fields that this package reads. It limits memory use,
// because agents write the Leases and the controller caches all of them.
func TrimLease(obj any) (any, error) {
	lease, ok := obj.(*coordinationv1.Lease)
	if !ok {
		return obj, nil
	}
	trimmed := &coordinationv1.Lease{
		Namespace: lease.Namespace, Name: lease.Name, UID: lease.UID, ResourceVersion: lease.ResourceVersion,
		Spec: coordinationv1.LeaseSpec{
			HolderIdentity: lease.Spec.HolderIdentity, RenewTime: lease.Spec.RenewTime, LeaseDurationSeconds: lease.Spec.LeaseDurationSeconds,
		},
	}
	if lease.Spec.HolderIdentity != nil {
		trimmed.Spec.HolderIdentity = new(shortenHolder(*lease.Spec.HolderIdentity))
	}
	if interval, ok := lease.Annotations[fettlev1alpha1.HeartbeatIntervalAnnotation]; ok && len(interval) <= maxIntervalBytes {
		trimmed.Annotations = map[string]string{fettlev1alpha1.HeartbeatIntervalAnnotation: interval}
	}
	return trimmed, nil
}

// maxIntervalBytes limits the interval annotation. No valid duration is longer.
const maxIntervalBytes = 64

// shortenHolder returns the holder identity, or its hash if it is too long.
func shortenHolder(holder string) string {
	if len(holder) <= maxHolderBytes {
		return holder
	}
	sum := sha256.Sum256([]byte(holder))
	return "sha256:" + hex.EncodeToString(sum[:])
}

func progressOf(lease *coordinationv1.Lease) liveness.Progress {
	var p liveness.Progress
	if lease.Spec.RenewTime != nil {
		p.RenewTime = lease.Spec.RenewTime.UTC().Format(time.RFC3339Nano)
	}
	if lease.Spec.HolderIdentity != nil {
		p.Holder = shortenHolder(*lease.Spec.HolderIdentity)
	}
	return p
}

// durationOf returns the Lease duration, or 0 if it is not set.
func durationOf(lease *coordinationv1.Lease) time.Duration {
	if lease.Spec.LeaseDurationSeconds == nil {
		return 0
	}
	return min(max(time.Duration(*lease.Spec.LeaseDurationSeconds)*time.Second, 0), maxRequestedGrace)
}

// requestedGraceOf returns the grace period that a Lease implies: its duration plus one heartbeat interval, so that one
// heartbeat may be late. A missing or invalid interval defaults to a quarter of the duration.
func requestedGraceOf(lease *coordinationv1.Lease) time.Duration {
	duration := durationOf(lease)
	if duration == 0 {
		return 0
	}
	interval, err := time.ParseDuration(lease.Annotations[fettlev1alpha1.HeartbeatIntervalAnnotation])
	if err != nil || interval <= 0 || interval > duration {
		interval = duration / 4
	}
	return min((duration + interval + time.Second - 1).Truncate(time.Second), maxRequestedGrace)
}
