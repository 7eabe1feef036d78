package heartbeat

import (
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Action is what to do with the Lease.
type Action string

const (
	// Create means that the Lease does not exist.
	Create Action = "create"
	// Renew means that this process holds the Lease.
	Renew Action = "renew"
	// TakeOver means that the Lease has no holder, or that its holder is a predecessor or has stopped renewing.
	TakeOver Action = "take over"
	// Yield means that another running agent holds the Lease.
	Yield Action = "yield"
)

// Self holds the current and previous identities of this agent.
type Self struct {
	// Holder is this process's holderIdentity. Each process has a new one.
	Holder string
	// Predecessors are the identities of earlier processes that used the same state directory.
	Predecessors []string
}

// Observation is the last observed renewal of a foreign holder.
type Observation struct {
	// Holder and RenewTime are copied from the Lease. They are only compared for equality.
	Holder    string
	RenewTime metav1.MicroTime
	// Since is when this pair was first observed, by the local clock.
	Since time.Time
}

// Decide returns the action for a Lease, which is nil if it does not exist, and the observation to pass to the next
// call. It trusts only the local clock, because the holder's may be wrong: a holder is silent if its renewTime does not
// change.
func Decide(lease *coordinationv1.Lease, self Self, prev Observation, now time.Time) (Action, Observation) {
	if lease == nil {
		return Create, Observation{}
	}
	holder := holderOf(lease)
	switch {
	case holder == self.Holder:
		return Renew, Observation{}
	case holder == "", slices.Contains(self.Predecessors, holder):
		return TakeOver, Observation{}
	}
	seen := Observation{Holder: holder, Since: now}
	if lease.Spec.RenewTime != nil {
		seen.RenewTime = *lease.Spec.RenewTime
	}
	if prev.Holder != seen.Holder || !prev.RenewTime.Equal(&seen.RenewTime) {
		return Yield, seen
	}
	if now.Sub(prev.Since) <= takeoverDelayOf(lease) {
		return Yield, prev
	}
	return TakeOver, prev
}

// takeoverDelayOf returns the takeover delay for the duration and interval that a foreign holder's Lease declares.
func takeoverDelayOf(lease *coordinationv1.Lease) time.Duration {
	duration := durationOf(lease)
	interval, err := time.ParseDuration(lease.Annotations[fettlev1alpha1.HeartbeatIntervalAnnotation])
	if err != nil || interval <= 0 || interval > duration {
		interval = duration / 4
	}
	return takeoverDelay(duration, interval)
}

// takeoverDelay returns how long a holder may go without renewing before its Lease is taken over. The holder stops
// publishing after the same time at the latest. The delay is the duration minus one interval, so that an observer that
// waits for the duration plus one interval sees no gap during a takeover. It is at least two intervals, so that a
// running holder never loses its Lease.
func takeoverDelay(duration, interval time.Duration) time.Duration {
	return max(duration-interval, 2*interval)
}

func holderOf(lease *coordinationv1.Lease) string {
	if lease.Spec.HolderIdentity == nil {
		return ""
	}
	return *lease.Spec.HolderIdentity
}

// durationOf returns the duration of a Lease, or the default if it is not set.
func durationOf(lease *coordinationv1.Lease) time.Duration {
	if s := lease.Spec.LeaseDurationSeconds; s != nil && *s > 0 {
		return time.Duration(*s) * time.Second
	}
	return DefaultLeaseDuration
}

// Owner is the Node that owns a Lease.
type Owner struct {
	Name string
	UID  types.UID
}

// renewed returns the Lease to write: a copy of last with our identity, a new renewTime, and the Node as owner, so that
// the Lease is garbage-collected with the Node. If last is nil, it returns a new Lease. Other owners, labels and
// annotations are kept.
func renewed(last *coordinationv1.Lease, namespace, holder string, node Owner, interval, duration time.Duration, now time.Time) *coordinationv1.Lease {
	next := &coordinationv1.Lease{Namespace: namespace, Name: node.Name}
	if last != nil {
		next = last.DeepCopy()
	}
	at := renewTime(last, now)
	if last == nil || holderOf(last) != holder {
		if last != nil {
			transitions := int32(1)
			if last.Spec.LeaseTransitions != nil {
				transitions += *last.Spec.LeaseTransitions
			}
			next.Spec.LeaseTransitions = &transitions
		}
		next.Spec.AcquireTime = &at
	}
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, fettlev1alpha1.HeartbeatIntervalAnnotation, interval.String())
	seconds := int32(duration / time.Second)
	next.Spec.HolderIdentity = &holder
	next.Spec.LeaseDurationSeconds = &seconds
	next.Spec.RenewTime = &at
	next.OwnerReferences = slices.DeleteFunc(next.OwnerReferences, func(r metav1.OwnerReference) bool {
		return r.Kind == "Node" && r.APIVersion == "v1"
	})
	next.OwnerReferences = append(next.OwnerReferences, metav1.OwnerReference{
		APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID,
	})
	return next
}

// renewTime returns now, plus a microsecond if that equals the last renewTime, because observers detect a renewal only
// by a changed value. A clock that stepped back is not corrected, because no reader compares two clocks.
func renewTime(last *coordinationv1.Lease, now time.Time) metav1.MicroTime {
	at := metav1.NewMicroTime(now.UTC().Truncate(time.Microsecond))
	if last != nil && last.Spec.RenewTime != nil && last.Spec.RenewTime.Equal(&at) {
		at = metav1.NewMicroTime(at.Add(time.Microsecond))
	}
	return at
}
