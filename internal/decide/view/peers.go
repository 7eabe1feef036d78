package view

import (
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

const (
	// LeaseNamespace holds the node Leases of medik8s, unless it is configured otherwise.
	LeaseNamespace = "medik8s-leases"
	// LeasePrefix precedes the node's name in the name of its Lease.
	LeasePrefix = "node-"
	// LeaseHolder is Fettle's identity in a Lease. It is the same for all replicas, so that a new leader keeps the Lease.
	LeaseHolder = "fettle"
)

// HolderOf returns the holder of a valid Lease and when it expires. lease may be nil.
func HolderOf(lease *coordinationv1.Lease, now time.Time) (holder string, until time.Time) {
	if lease == nil || lease.Spec.HolderIdentity == nil || lease.Spec.RenewTime == nil || lease.Spec.LeaseDurationSeconds == nil {
		return "", time.Time{}
	}
	until = lease.Spec.RenewTime.Add(time.Duration(*lease.Spec.LeaseDurationSeconds) * time.Second)
	if !now.Before(until) || lease.Spec.RenewTime.After(now.Add(nodemeta.MaxClockSkew)) {
		return "", time.Time{}
	}
	return *lease.Spec.HolderIdentity, until
}

// ForeignLease describes a node's Lease if another controller holds it, and returns when it expires. Otherwise it returns "".
func ForeignLease(lease *coordinationv1.Lease, now time.Time) (description string, until time.Time) {
	holder, until := HolderOf(lease, now)
	if holder == "" || holder == LeaseHolder {
		return "", time.Time{}
	}
	return fmt.Sprintf("%s holds the Lease %s/%s", holder, lease.Namespace, lease.Name), until
}
