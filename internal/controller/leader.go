package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/tools/record"
	"sigs.k8s.io/controller-runtime/pkg/leaderelection"
	"sigs.k8s.io/controller-runtime/pkg/recorder"
)

// leadership tracks whether this replica is certainly the leader. A process that was paused can act as leader long
// after another replica took over, so disruptive actions check isLeader first. The zero value is always the leader, for
// use without leader election.
type leadership struct {
	resourcelock.Interface
	// validFor is how long after a renewal no other replica can become leader.
	validFor time.Duration
	// renewed is the start time of the last successful renewal, or nil.
	renewed atomic.Pointer[time.Time]
	// unreachableAt is when this replica last had to wait for the API server, or nil.
	unreachableAt atomic.Pointer[time.Time]
}

// newLeadership creates the lock of the leader Lease and tracks its renewals.
func newLeadership(cfg *rest.Config, o Options, stepDown func()) (*leadership, error) {
	if !o.LeaderElect {
		return &leadership{}, nil
	}
	lock, err := leaderelection.NewResourceLock(rest.CopyConfig(cfg), noEvents{}, leaderelection.Options{
		LeaderElection: true, LeaderElectionID: LeaderLease, LeaderElectionNamespace: o.LeaderElectionNamespace, RenewDeadline: o.LeaderRenewDeadline,
	})
	if err != nil {
		return nil, fmt.Errorf("create the leader Lease lock: %w", err)
	}
	leaseLock, ok := lock.(*resourcelock.LeaseLock)
	if !ok {
		return nil, fmt.Errorf("unexpected leader Lease lock type %T", lock)
	}
	return &leadership{Interface: newHandoverLock(leaseLock, o.LeaderRetryPeriod, stepDown), validFor: o.LeaderRenewDeadline}, nil
}

// isLeader reports whether it is certain that no other replica leads now.
func (l *leadership) isLeader() bool {
	if l.Interface == nil {
		return true
	}
	renewed := l.renewed.Load()
	return renewed != nil && time.Since(*renewed) < l.validFor
}

// lastUnreachable returns when this replica last had to wait for the API server, or zero. The leader exits during an
// outage, so often only its successor knows how long the outage lasted.
func (l *leadership) lastUnreachable() time.Time {
	if waited := l.unreachableAt.Load(); waited != nil {
		return *waited
	}
	return time.Time{}
}

// markUnreachable records that an API request has just failed.
func (l *leadership) markUnreachable() { l.unreachableAt.Store(new(time.Now())) }

// Get implements resourcelock.Interface.
func (l *leadership) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	record, raw, err := l.Interface.Get(ctx)
	if err != nil && !apierrors.IsNotFound(err) {
		l.markUnreachable()
	}
	return record, raw, err
}

// Create implements resourcelock.Interface.
func (l *leadership) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.trackWrite(record, func() error { return l.Interface.Create(ctx, record) })
}

// Update implements resourcelock.Interface.
func (l *leadership) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.trackWrite(record, func() error { return l.Interface.Update(ctx, record) })
}

// trackWrite calls write and records a successful renewal. A write that releases the Lease ends the leadership before
// it is sent.
func (l *leadership) trackWrite(record resourcelock.LeaderElectionRecord, write func() error) error {
	ours := record.HolderIdentity == l.Identity()
	if !ours {
		l.renewed.Store(nil)
	}
	startedAt := time.Now()
	err := write()
	if err == nil && ours {
		l.renewed.Store(&startedAt)
	}
	return err
}

// noEvents disables leader election events. The Lease and the log already show the leader, and a restart should write
// nothing but the Lease.
type noEvents struct{}

// GetEventRecorderFor implements recorder.Provider.
func (noEvents) GetEventRecorderFor(string) record.EventRecorder { return nil }

// GetEventRecorder implements recorder.Provider.
func (noEvents) GetEventRecorder(string) recorder.EventRecorder { return nil }
