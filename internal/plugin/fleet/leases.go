package fleet

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// LeaderLease is the name of the controller's leader Lease.
const LeaderLease = "fettle-controller"

// ControllerLeases show whether a controller is active.
type ControllerLeases struct {
	// Leader and Watchdog are nil if they do not exist or were not read. A controller without leader election has only the second.
	Leader, Watchdog *coordinationv1.Lease
	// LeasesRead is when they were read, by the API server's clock.
	LeasesRead time.Time
	// LeaderError and WatchdogError are why they could not be read.
	LeaderError, WatchdogError error
}

// LoadLeases reads the controller's Leases.
func (l *Loader) LoadLeases(ctx context.Context) (leases ControllerLeases) {
	get := func(namespace, name string) (*coordinationv1.Lease, error) {
		lease, err := l.Kube.CoordinationV1().Leases(namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return nil, ignoreNotFound(err)
		}
		return lease, nil
	}
	var reading sync.WaitGroup
	reading.Go(func() { leases.Leader, leases.LeaderError = get(l.Namespace, LeaderLease) })
	leases.Watchdog, leases.WatchdogError = get(fettlev1alpha1.LeaseNamespace, fettlev1alpha1.CanaryLease)
	reading.Wait()
	leases.LeasesRead = l.Clock.Now()
	return leases
}

// ActiveLeader returns the holder of the leader Lease, or "" if that has expired.
func (o *Objects) ActiveLeader() string {
	if !o.isValid(o.Leader) {
		return ""
	}
	return ptr.Deref(o.Leader.Spec.HolderIdentity, "")
}

// HasActiveController reports whether a controller leads, or runs without leader election.
func (o *Objects) HasActiveController() bool {
	if o.ActiveLeader() != "" {
		return true
	}
	return o.isValid(o.Watchdog) && o.Watchdog.Spec.RenewTime.After(expiry(o.Leader)) // otherwise, the last leader has renewed it
}

func (o *Objects) isValid(lease *coordinationv1.Lease) bool {
	return o.leaseTime().Before(expiry(lease))
}

func (o *Objects) leaseTime() time.Time { return cmp.Or(o.LeasesRead, o.Now) }

func expiry(lease *coordinationv1.Lease) time.Time {
	if lease == nil || lease.Spec.RenewTime == nil {
		return time.Time{}
	}
	return lease.Spec.RenewTime.Add(time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0)) * time.Second)
}

// ServerClock follows the API server's clock, to a second. The user's own clock can be wrong by more than a Lease lasts.
type ServerClock struct{ offset atomic.Int64 }

// Now returns the API server's time. It returns the local time before the first response, or if the clock is nil.
func (c *ServerClock) Now() time.Time {
	if c == nil {
		return time.Now()
	}
	return time.Now().Add(time.Duration(c.offset.Load()))
}

// Wrap returns a transport that sets the clock from each response.
func (c *ServerClock) Wrap(next http.RoundTripper) http.RoundTripper { return &clockSetter{c, next} }

type clockSetter struct {
	clock *ServerClock
	next  http.RoundTripper
}

func (s *clockSetter) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := s.next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if date, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		s.clock.offset.Store(int64(time.Until(date)))
	}
	return response, nil
}
