// Package env defines what the parts of the work controller need from the rest of the program, and how they trigger each
// other. It holds no state of any work, and imports none of those parts.
package env

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/events"
	"github.com/fettle-dev/fettle/internal/decide/observed"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// StaleCacheRetry is how long to wait for the cache to catch up with an object.
const StaleCacheRetry = time.Second

// WriteRetry is the time between attempts of a blocked write. Polling is needed because Secrets are not watched.
const WriteRetry = 5 * time.Second

// API is the access to the cluster.
type API struct {
	// Cache reads from informers, and Live from the API server.
	Cache, Live client.Reader
	Client      client.Client
	// Namespace holds the ConfigMaps, and the Secrets that packages refer to.
	Namespace string
	Events    *events.Queue
}

// CachedHost returns the Host with a name, or nil.
func (a API) CachedHost(ctx context.Context, name string) *fettlev1alpha1.Host {
	host := &fettlev1alpha1.Host{}
	if a.Cache.Get(ctx, client.ObjectKey{Name: name}, host) != nil {
		return nil
	}
	return host
}

// Nodes is the writer of Nodes.
type Nodes interface {
	// LatestNode returns the latest known version of a node, or nil if it does not exist.
	LatestNode(ctx context.Context, name string) (*corev1.Node, error)
	// Enqueue schedules a write of a node's metadata.
	Enqueue(node string)
}

// Agents reports the liveness of the agents.
type Agents interface {
	// IsAgentSilent reports whether the heartbeat of a node's agent has been lost.
	IsAgentSilent(*corev1.Node) bool
	// IsAgentAbsent reports whether a node has no agent that reports, even if its grace period has not ended.
	IsAgentAbsent(*corev1.Node) bool
	// FleetStopReason returns why no node may be disrupted, or "" if disruption is allowed.
	FleetStopReason() string
	// Unobserved returns the times that no timeout counts, because no leader could observe the fleet.
	Unobserved() observed.Gaps
}

// Authority decides whether this replica may act.
type Authority interface {
	// IsLeader reports whether this replica is certain to be the leader. Nothing is disrupted while it is false.
	IsLeader() bool
	// Foreign returns why this controller must not manage NodeWrights, or "" if it may.
	Foreign() string
}

// Observer records metrics.
type Observer interface {
	// ObserveTransition is called when the state of a NodeWright on a node changes. since is when the previous phase
	// started, or zero if that is unknown.
	ObserveTransition(was, is planner.NodeSummary, since, now time.Time)
	// ObserveMaintenance is called after the status of a Maintenance was written.
	ObserveMaintenance(was, is *fettlev1alpha1.Maintenance)
}
