package monitor

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
)

const (
	// maxRenewInterval is the time between renewals of the watchdog Lease. maxWatchdogAge is how old the latest
	// observed renewal may be. A short grace period reduces both, because the controller must detect that it is Blind
	// before any agent appears silent.
	maxRenewInterval = 5 * time.Second
	maxWatchdogAge   = 25 * time.Second
	// maxPendingRenewals limits how many unobserved renewals are tracked.
	maxPendingRenewals = 8
)

// watchdog is the state of the Lease that the controller renews next to the agents' Leases. If its renewals arrive
// through the watch, the agents' renewals would arrive too. Only the goroutine of Monitor.Start accesses it.
type watchdog struct {
	holder string
	// interval is the time between renewals. maxAge is how old the latest observed renewal may be.
	interval, maxAge time.Duration
	startedAt        time.Time
	// sent holds the times of renewals that were not observed yet, oldest first. Each is unique at microsecond
	// precision.
	sent []time.Time
	// seen is the send time of the latest observed renewal, or zero before the first.
	seen time.Time
	// lagDetectedAt is when a live read last found a renewal that the watch had not delivered, or zero.
	lagDetectedAt time.Time
	// renewing is true while a renewal is in progress. next is when the next one is due.
	renewing bool
	next     time.Time
	// lastErr is the error of the last renewal.
	lastErr error
}

func newWatchdog(now time.Time, grace time.Duration) watchdog {
	name, err := os.Hostname()
	if err != nil {
		name = "controller"
	}
	return watchdog{
		holder:    name + "_" + rand.Text(),
		interval:  min(maxRenewInterval, grace/10),
		maxAge:    min(maxWatchdogAge, grace/2),
		startedAt: now,
	}
}

// age returns the age of the latest renewal that arrived through the watch.
func (c *watchdog) age(now time.Time) time.Duration {
	if c.verified() {
		return now.Sub(c.seen)
	}
	return now.Sub(c.startedAt)
}

func (c *watchdog) verified() bool { return !c.seen.IsZero() }

// lagging reports whether the watch was found to be behind and has not delivered a later renewal since.
func (c *watchdog) lagging() bool { return c.seen.Before(c.lagDetectedAt) }

// visibility reports whether the controller can observe Lease updates, and the reason if it cannot.
func (c *watchdog) visibility(now time.Time) breaker.Visibility {
	visibility := breaker.Visibility{Verified: c.verified()}
	if c.age(now) <= c.maxAge {
		return visibility
	}
	visibility.LostReason, visibility.Message = breaker.ReasonWatchStalled, fmt.Sprintf("the watch delivered no renewal of Lease %s within %s", fettlev1alpha1.CanaryLease, c.maxAge)
	if c.lastErr != nil {
		visibility.LostReason, visibility.Message = reasonForError(c.lastErr), c.lastErr.Error()
	}
	return visibility
}

// unreliable reports whether the controller may be missing updates, long before the verdict becomes Blind: the API
// server does not respond, or renewals do not arrive through the watch. Other clients may then be unable to write too.
func (c *watchdog) unreliable(now time.Time) bool {
	if c.lastErr != nil {
		return reasonForError(c.lastErr) == breaker.ReasonAPIUnreachable
	}
	return c.age(now) > 2*c.interval
}

func reasonForError(fault error) string {
	switch {
	case apierrors.HasStatusCause(fault, corev1.NamespaceTerminatingCause), apierrors.IsNotFound(fault):
		return breaker.ReasonLeasesMissing
	case apierrors.IsForbidden(fault), apierrors.IsUnauthorized(fault):
		return breaker.ReasonLeasesForbidden
	}
	return breaker.ReasonAPIUnreachable
}

// observe records a watch event for the watchdog Lease. It ignores renewals by other controllers, because they may
// predate the watch.
func (c *watchdog) observe(lease *coordinationv1.Lease) {
	if lease.Spec.HolderIdentity == nil || *lease.Spec.HolderIdentity != c.holder || lease.Spec.RenewTime == nil {
		return
	}
	i := slices.IndexFunc(c.sent, func(at time.Time) bool {
		return lease.Spec.RenewTime.Equal(&metav1.MicroTime{Time: at.Truncate(time.Microsecond)})
	})
	if i >= 0 {
		c.seen = c.sent[i]
		c.sent = slices.Delete(c.sent, 0, i+1)
	}
}

// renewal is the outcome of one renewal of the watchdog Lease.
type renewal struct {
	at  time.Time
	err error
}

// startRenewal renews the watchdog Lease in the background if it is due, and stores the checkpoint in it. Until the
// policy is known no agent is marked, so the previous leader's checkpoint is kept.
func (m *Monitor) startRenewal(ctx context.Context, now time.Time) {
	c := &m.watchdog
	if c.renewing || now.Before(c.next) {
		return
	}
	c.renewing, c.next = true, now.Add(c.interval)
	c.sent = append(c.sent, now)
	if len(c.sent) > maxPendingRenewals {
		c.sent = c.sent[1:]
	}
	m.recording, m.reserved = m.reserved, nil
	var saved *string
	if policy := m.policy.Load(); policy != nil {
		encoded, err := m.buildCheckpoint(*policy, now).encode()
		if err != nil {
			m.Log.Error(err, "failed to encode liveness checkpoint")
		}
		saved = &encoded
	}
	holder, overdue := c.holder, c.age(now) > c.maxAge/2
	go func() {
		err := m.renew(ctx, holder, now, saved, overdue)
		select {
		case m.renewals <- renewal{at: now, err: err}:
		case <-ctx.Done():
		}
	}()
}

func (c *watchdog) finishRenewal(b renewal) {
	c.renewing = false
	c.lastErr = b.err
}

// renew updates the watchdog Lease and stores the given checkpoint; nil keeps the existing one. If renewals are
// arriving late, it also lists Leases to test the access that the watch needs.
func (m *Monitor) renew(ctx context.Context, holder string, at time.Time, saved *string, overdue bool) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	lease, err := m.readLive(ctx, fettlev1alpha1.CanaryLease)
	if err != nil {
		return fmt.Errorf("read lease %s: %w", fettlev1alpha1.CanaryLease, err)
	}
	renewed := metav1.NewMicroTime(at)
	fresh := lease == nil
	if fresh {
		lease = &coordinationv1.Lease{Namespace: fettlev1alpha1.LeaseNamespace, Name: fettlev1alpha1.CanaryLease}
	}
	lease.Spec.HolderIdentity, lease.Spec.RenewTime = &holder, &renewed
	lease.Spec.LeaseDurationSeconds = new(int32(max(m.watchdog.maxAge/time.Second, 1)))
	if lease.Annotations == nil {
		lease.Annotations = map[string]string{}
	}
	switch {
	case saved == nil:
	case *saved == "":
		delete(lease.Annotations, checkpointAnnotation)
	default:
		lease.Annotations[checkpointAnnotation] = *saved
	}
	if m.Annotate != nil {
		m.Annotate(lease.Annotations, at)
	}
	if err := m.storeGaps(lease); err != nil {
		return fmt.Errorf("encode annotation %s: %w", gapsAnnotation, err)
	}
	if fresh {
		err = m.Client.Create(ctx, lease)
	} else {
		err = m.Client.Update(ctx, lease)
	}
	if err != nil {
		return fmt.Errorf("renew lease %s: %w", fettlev1alpha1.CanaryLease, err)
	}
	if overdue {
		if err := m.Live.List(ctx, &coordinationv1.LeaseList{}, client.InNamespace(fettlev1alpha1.LeaseNamespace), client.Limit(1)); err != nil {
			return fmt.Errorf("list leases: %w", err)
		}
	}
	return nil
}
